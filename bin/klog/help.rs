//! The overview of `klog --help`, and the long help for `klog help` and for `klog man` without a pager.

use std::fmt::Write as _;
use std::process::ExitCode;

use klog_console::exit::{self, Kind};
use klog_console::output::{Stdout, message};

/// The commands of the overview, under their headings. `klog help` also has the rare ones.
const HEADINGS: [(&str, &[&str]); 5] = [
    ("Records", &["produce", "consume", "mirror", "schemas"]),
    ("Topics and groups", &["topics", "groups", "transactions", "export", "apply"]),
    ("Cluster", &["serve", "cluster", "doctor", "top", "quotas"]),
    ("Security", &["init", "users", "acls", "tokens", "profiles"]),
    ("Files and tests", &["dump-segment", "perf-test"]),
];

/// Prints one screen about klog: to stderr if the command is missing.
pub fn print_overview(klog: &clap::Command, is_mistake: bool) -> ExitCode {
    let about =
        |command: &clap::Command| command.get_about().map(ToString::to_string).unwrap_or_default();
    let mut text = format!("{}\n\nUsage: klog [OPTIONS] <COMMAND>\n", about(klog));
    // Writing to a string cannot fail.
    for (heading, names) in HEADINGS {
        let _ = writeln!(text, "\n{heading}:");
        for command in names.iter().filter_map(|name| klog.find_subcommand(name)) {
            let _ = writeln!(text, "  {:<13} {}", command.get_name(), about(command));
        }
    }
    text += "\n`klog help COMMAND` explains a command. `klog help` lists all, and the options.";
    if is_mistake {
        message(text);
        return Kind::Usage.into();
    }
    Stdout::new()
        .print(format!("{text}\n"))
        .map_or_else(|error| exit::report(&error), |()| ExitCode::SUCCESS)
}

/// Prints the long help of a command.
///
/// # Errors
/// If stdout cannot be written.
pub fn print(command: &mut clap::Command) -> anyhow::Result<()> {
    let help = command.render_long_help();
    let is_coloured = Stdout::is_coloured();
    let text = if is_coloured { help.ansi().to_string() } else { help.to_string() };
    Stdout::new().print(text)
}
