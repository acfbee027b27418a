//! `klog man`: manual pages, made from the declared options.

use std::io::{IsTerminal as _, Write as _};
use std::process::Command;

use anyhow::Context as _;
use clap_mangen::Man;
use clap_mangen::roff::{Roff, roman};
use klog_console::output::Stdout;

use crate::cli::find_command;
use crate::help;

/// Show the manual page of a command
#[derive(clap::Args, Debug)]
#[command(
    after_long_help = "On a terminal klog opens the page with `man`. A pipe or file gets the source, in roff.

Examples:
  klog man topics create
  klog man produce > /usr/local/share/man/man1/klog-produce.1"
)]
pub struct Args {
    /// The command and its subcommand; without them, klog itself
    #[arg(value_name = "COMMAND")]
    command: Vec<String>,
}

pub fn run(args: &Args) -> anyhow::Result<()> {
    let mut command = find_command(&args.command)?;
    let page = page(&command)?;
    if std::io::stdout().is_terminal() {
        // Without `man` the help has the same texts.
        return if open(&page)? { Ok(()) } else { help::print(&mut command) };
    }
    Stdout::new().print(&page)
}

/// Shows a page with the pager of `man`; false if there is no such program.
fn open(page: &[u8]) -> anyhow::Result<bool> {
    let mut file = tempfile::Builder::new().prefix("klog").suffix(".1").tempfile()?;
    file.write_all(page).context("cannot write a temporary file")?;
    // A path with a slash is a file to every `man`; the option -l is not known to all of them.
    Ok(Command::new("man").arg(file.path()).status().is_ok())
}

/// clap_mangen and roff begin each section with these definitions; a page needs them once.
const DEFINITIONS: &str = ".ie \\n(.g .ds Aq \\(aq\n.el .ds Aq '\n";

fn page(command: &clap::Command) -> anyhow::Result<Vec<u8>> {
    let version = concat!("klog ", env!("CARGO_PKG_VERSION"));
    // Both builds print the same pages.
    let page = match command.get_version() {
        Some(_) => command.clone().version(env!("CARGO_PKG_VERSION")),
        None => command.clone(),
    };
    let man = Man::new(page).source(version).manual("klog manual");
    let mut page = Vec::new();
    man.render_title(&mut page)?;
    man.render_name_section(&mut page)?;
    man.render_synopsis_section(&mut page)?;
    man.render_description_section(&mut page)?;
    if command.get_arguments().next().is_some() {
        man.render_options_section(&mut page)?;
    }
    if command.has_subcommands() {
        man.render_subcommands_section(&mut page)?;
    }
    let notes = command.get_after_long_help().map(ToString::to_string).unwrap_or_default();
    let (notes, examples) = notes.split_once("Examples:\n").unwrap_or((&notes, ""));
    section(&mut page, "NOTES", notes)?;
    section(&mut page, "EXAMPLES", examples)?;
    Ok([DEFINITIONS, &String::from_utf8(page)?.replace(DEFINITIONS, "")].concat().into_bytes())
}

/// A section of text. Indented lines stay as they are.
fn section(page: &mut Vec<u8>, title: &str, text: &str) -> std::io::Result<()> {
    if text.trim().is_empty() {
        return Ok(());
    }
    let mut roff = Roff::default();
    roff.control("SH", [title]);
    let mut is_verbatim = false;
    for line in text.trim_end().lines() {
        let is_indented = line.starts_with("  ");
        if is_indented != is_verbatim {
            if is_indented {
                roff.control("RS", ["4"]).control("nf", []);
            } else {
                roff.control("fi", []).control("RE", []);
            }
            is_verbatim = is_indented;
        }
        match line.strip_prefix("  ").unwrap_or(line) {
            "" => roff.control("PP", []),
            line => roff.text([roman(line)]),
        };
    }
    if is_verbatim {
        roff.control("fi", []).control("RE", []);
    }
    roff.to_writer(page)
}
