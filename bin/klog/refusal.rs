//! Explains a command line that clap refuses. A suggestion does what the user meant, or there is
//! none.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Command, CommandFactory as _};
use klog_base::{printable_message, quoted};
use klog_console::client_args::{names_servers, words_of_option};
use klog_console::exit::{self, Kind};
use klog_console::invocation::Invocation;
use klog_console::other_tools::{self, TypedLine};
use klog_console::output::message;
use strsim::osa_distance;

use crate::cli::Cli;

/// Prints clap's answer: help to stdout, errors in klog's own form to stderr.
pub fn print(error: clap::Error, args: &[OsString]) -> ExitCode {
    if !error.use_stderr() {
        return match error.print() {
            Err(e) if e.kind() != std::io::ErrorKind::BrokenPipe => {
                exit::report(&anyhow::Error::from(e).context("cannot write to stdout"))
            }
            _ => ExitCode::SUCCESS,
        };
    }
    if error.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand {
        let _ = error.print();
        return Kind::Usage.into();
    }
    if let Some((invocation, _)) = Invocation::of_connection(&other_tools::with_own_options(args)) {
        invocation.install();
    }
    let lines: Vec<String> = lines(error, args).iter().map(|it| printable_message(it)).collect();
    message(exit::styled(&lines));
    Kind::Usage.into()
}

/// `klog: …`, `usage: …` and `hint: …`.
fn lines(error: clap::Error, args: &[OsString]) -> Vec<String> {
    let mut klog = Cli::command();
    klog.build();
    let typed = TypedLine::new(&klog, args);
    let error = first_fault(error, &typed);
    let mut lines = own_lines(&error, args);
    let foreign = typed.translations();
    let mut hints = Vec::from_iter(foreign.iter().map(|it| it.hint.clone()));
    let refused = refused_word(&error);
    // clap would ask for the options that the foreign word seems to need.
    if let Some(first) = foreign.first().filter(|it| it.word.starts_with('-'))
        && error.kind() == ErrorKind::MissingRequiredArgument
    {
        lines = vec![format!("klog: unexpected argument '{}' found", first.word)];
    }
    // clap would show the usage of the option that it guesses.
    if !foreign.is_empty() || refused.as_ref().is_some_and(|word| word.starts_with('-')) {
        lines.truncate(lines.iter().take_while(|line| !line.starts_with("usage: ")).count());
    }
    if is_about_environment(&error, args) {
        hints = vec!["the value comes from KLOG_BOOTSTRAP_SERVERS".to_owned()];
    } else if let Some(word) = refused.filter(|word| foreign.iter().all(|it| it.word != *word)) {
        hints.splice(..0, suggestion(&error, &word, &typed));
    }
    if hints.is_empty() {
        let has_commands = typed.command.has_subcommands();
        let what = if has_commands { "lists the commands" } else { "explains the options" };
        hints.push(format!("--help {what}"));
    }
    lines.extend(hints.iter().map(|hint| format!("hint: {hint}")));
    lines
}

/// In `klog -b HOST get topics`, clap blames -b, which may stand before any command that exists.
fn first_fault(error: clap::Error, typed: &TypedLine<'_>) -> clap::Error {
    let blames_connection = refused_word(&error).is_some_and(|it| words_of_option(&it).is_some());
    if !blames_connection || !typed.command.has_subcommands() {
        return error;
    }
    let words = ["klog"].into_iter().chain(typed.without_connection());
    let other = Cli::command().try_get_matches_from(words).err();
    other.filter(|other| refused_word(other).is_some()).unwrap_or(error)
}

/// The option, command or value that klog does not know.
fn refused_word(error: &clap::Error) -> Option<String> {
    let context = match error.kind() {
        ErrorKind::UnknownArgument => ContextKind::InvalidArg,
        ErrorKind::InvalidSubcommand => ContextKind::InvalidSubcommand,
        ErrorKind::InvalidValue => ContextKind::InvalidValue,
        _ => return None,
    };
    Some(error.get(context)?.to_string())
}

/// A hint for a word that no other tool has either.
fn suggestion(error: &clap::Error, word: &str, typed: &TypedLine<'_>) -> Option<String> {
    let command = typed.command;
    let meant = if let Some(ContextValue::Strings(values)) = error.get(ContextKind::ValidValue) {
        typo_of(word, values.iter().map(String::as_str))
    } else if command.has_subcommands() && words_of_option(word).is_some() {
        return Some("add a command, for example `klog topics list`".to_owned());
    } else if !word.starts_with('-') && !command.has_subcommands() {
        let takes_topic = command.get_arguments().any(|arg| arg.get_long() == Some("topic"));
        return takes_topic.then(|| format!("--topic {} names a topic", quoted(word)));
    } else if let Some(name) = word.strip_prefix("--") {
        let shown = command.get_arguments().filter(|arg| !arg.is_hide_set());
        typo_of(name, shown.filter_map(clap::Arg::get_long))
    } else {
        let shown = command.get_subcommands().filter(|it| !it.is_hide_set());
        typo_of(word, shown.map(Command::get_name))
    };
    let dashes = if word.starts_with("--") { "--" } else { "" };
    let meant: Vec<String> = meant.iter().map(|name| format!("'{dashes}{name}'")).collect();
    (!meant.is_empty()).then(|| format!("did you mean {}?", meant.join(" or ")))
}

/// The names that `word` misspells or abbreviates. clap's own measure also accepts words that only
/// look alike, such as `brokers` and `tokens`.
fn typo_of<'a>(word: &str, known: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let word = word.to_lowercase();
    let most = if word.len() < 9 { 1 } else { 2 };
    let is_near = |name: &&str| name.starts_with(&word) || osa_distance(&word, name) <= most;
    if word.len() < 3 { Vec::new() } else { known.filter(is_near).collect() }
}

/// Whether the error is about servers that come from the environment.
fn is_about_environment(error: &clap::Error, args: &[OsString]) -> bool {
    let about_servers = error.context().any(|(kind, value)| {
        kind == ContextKind::InvalidArg && value.to_string().starts_with("--bootstrap-server <")
    });
    let typed = args.iter().any(|arg| names_servers(arg));
    about_servers && !typed && std::env::var_os("KLOG_BOOTSTRAP_SERVERS").is_some()
}

/// clap's message without its tips, with `klog: …` and `usage: …` for `error: …` and `Usage: …`.
fn own_lines(error: &clap::Error, args: &[OsString]) -> Vec<String> {
    let mut rendered = error.render().to_string();
    if !args.iter().any(|arg| names_servers(arg)) {
        // clap shows an option as required if the environment sets it.
        rendered = rendered.replace(" --bootstrap-server <HOST:PORT[,…]>", "");
    }
    let is_advice = |line: &str| line.starts_with("tip: ") || line.starts_with("For more info");
    let lines = rendered.lines().filter(|line| !line.is_empty() && !is_advice(line.trim_start()));
    let own = |line: &str| match line.strip_prefix("error: ") {
        Some(what) => format!("klog: {what}"),
        None => line.replacen("Usage: ", "usage: ", 1),
    };
    lines.map(own).collect()
}
