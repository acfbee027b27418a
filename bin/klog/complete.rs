//! Answers the completion scripts of bash, zsh and fish: `KLOG_COMPLETE=SHELL klog WORD…` prints
//! the candidates for the last word. Names of topics and groups come from the broker.

use std::ffi::{OsStr, OsString};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use clap::{Arg, Command, CommandFactory as _};
use clap_complete::engine::{ArgValueCompleter, CompletionCandidate, complete};
use klog_base::Order as _;
use klog_client::{Admin, ClientError};
use klog_config::TOPIC_KEYS;
use klog_console::admin_args::client;
use klog_console::client_args::ClientArgs;
use klog_console::invocation::Invocation;
use klog_console::output::Stdout;
use klog_console::profile;

use crate::cli::Cli;

/// Set by the scripts in `completions/`.
const VARIABLE: &str = "KLOG_COMPLETE";
/// A shell does not wait longer for a broker.
const PATIENCE: Duration = Duration::from_millis(700);

/// A shell with a script that asks klog.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shell {
    /// Passes the line up to the cursor as one word.
    Bash,
    /// Shows descriptions after a colon.
    Zsh,
    /// Shows descriptions after a tab.
    Fish,
}

/// The shell that asks for candidates; `None` if klog was started to run a command.
pub fn shell() -> Option<Shell> {
    match std::env::var(VARIABLE).ok()?.as_str() {
        "bash" => Some(Shell::Bash),
        "zsh" => Some(Shell::Zsh),
        "fish" => Some(Shell::Fish),
        _ => None,
    }
}

/// Prints the candidates, one per line. Errors are silent: they would disturb the command line.
pub fn answer(shell: Shell, args: &[OsString]) -> ExitCode {
    let words = match shell {
        Shell::Bash => {
            words_of(&args.get(1).map(|line| line.to_string_lossy()).unwrap_or_default())
        }
        Shell::Zsh | Shell::Fish => args.iter().skip(1).cloned().collect(),
    };
    let mut out = Stdout::new();
    for candidate in candidates(words.clone()) {
        out.buffer().extend_from_slice(line(shell, &words, &candidate).as_bytes());
        out.buffer().push(b'\n');
    }
    let _ = out.flush();
    ExitCode::SUCCESS
}

/// Splits a line at its spaces. The last word is the one to complete, and may be empty.
fn words_of(line: &str) -> Vec<OsString> {
    let mut words: Vec<OsString> = line.split_whitespace().map(OsString::from).collect();
    if line.ends_with(char::is_whitespace) || words.is_empty() {
        words.push(OsString::new());
    }
    words
}

fn candidates(words: Vec<OsString>) -> Vec<CompletionCandidate> {
    let Some(last) = words.len().checked_sub(1) else { return Vec::new() };
    let wants_option = words[last].to_string_lossy().starts_with('-');
    let mut command = with_names(Cli::command(), &Arc::new(words.clone()));
    let folder = std::env::current_dir().ok();
    let mut found = complete(&mut command, words, last, folder.as_deref()).unwrap_or_default();
    let is_option =
        |candidate: &CompletionCandidate| candidate.get_value().to_string_lossy().starts_with('-');
    // Options appear once a hyphen is typed, or where nothing else fits.
    if !wants_option && found.iter().any(|candidate| !is_option(candidate)) {
        found.retain(|candidate| !is_option(candidate));
    }
    found
}

fn line(shell: Shell, words: &[OsString], candidate: &CompletionCandidate) -> String {
    let value = candidate.get_value().to_string_lossy();
    let help = candidate.get_help().map(ToString::to_string).unwrap_or_default();
    let help = help.lines().next().unwrap_or_default();
    match shell {
        Shell::Bash => {
            // bash only replaces the part of a word after the last `:` or `=`.
            let word = words.last().map(|word| word.to_string_lossy()).unwrap_or_default();
            let kept = word.rfind([':', '=']).map_or(0, |at| at + 1);
            value.get(kept..).unwrap_or_default().to_owned()
        }
        Shell::Zsh if help.is_empty() => value.replace('\\', "\\\\").replace(':', "\\:"),
        Shell::Zsh => format!("{}:{help}", value.replace('\\', "\\\\").replace(':', "\\:")),
        Shell::Fish if help.is_empty() => value.into_owned(),
        Shell::Fish => format!("{value}\t{help}"),
    }
}

/// Gives the arguments for topics, groups and configs their candidates.
fn with_names(command: Command, words: &Arc<Vec<OsString>>) -> Command {
    // A new topic needs a new name.
    let creates = command.get_name() == "create";
    command
        .mut_args(
            |arg| if creates && arg.is_positional() { arg } else { with_candidates(arg, words) },
        )
        .mut_subcommands(|command| with_names(command, words))
}

fn with_candidates(arg: Arg, words: &Arc<Vec<OsString>>) -> Arg {
    let value_name = arg.get_value_names().and_then(|names| names.first()).map(ToString::to_string);
    let words = words.clone();
    let config = |end: &'static str| {
        let key = move |name: &str| CompletionCandidate::new(format!("{name}{end}"));
        move |typed: &OsStr| {
            matching(typed, TOPIC_KEYS.iter().map(|known| key(known.name)).collect())
        }
    };
    match (value_name.as_deref().unwrap_or_default(), arg.get_id().as_str()) {
        ("PROFILE", _) | (_, "profile") => arg.add(ArgValueCompleter::new(|typed: &OsStr| {
            matching(typed, profile::names().into_iter().map(CompletionCandidate::new).collect())
        })),
        ("TOPIC" | "T" | "T[:P,…]" | "FROM", _) | ("NAME", "name" | "names" | "topic") => {
            arg.add(ArgValueCompleter::new(move |typed: &OsStr| names(typed, &words, topics)))
        }
        ("GROUP", _) => {
            arg.add(ArgValueCompleter::new(move |typed: &OsStr| names(typed, &words, groups)))
        }
        ("KEY=VALUE", "configs") => arg.add(ArgValueCompleter::new(config("="))),
        ("KEY", "unset") => arg.add(ArgValueCompleter::new(config(""))),
        _ => arg,
    }
}

fn matching(typed: &OsStr, mut all: Vec<CompletionCandidate>) -> Vec<CompletionCandidate> {
    let typed = typed.to_string_lossy();
    all.retain(|candidate| candidate.get_value().to_string_lossy().starts_with(&*typed));
    all
}

async fn topics(admin: Admin) -> Result<Vec<String>, ClientError> {
    let mut topics = admin.list_topics().await?;
    topics.retain(|topic| !topic.internal);
    Ok(topics.into_iter().map(|topic| topic.name.to_string()).collect())
}

async fn groups(admin: Admin) -> Result<Vec<String>, ClientError> {
    Ok(admin.list_groups(&[], &[]).await?.into_iter().map(|group| group.group).collect())
}

/// Asks the broker that the command line names. Without a quick answer there are no candidates.
fn names<F: Future<Output = Result<Vec<String>, ClientError>>>(
    typed: &OsStr,
    words: &[OsString],
    list: fn(Admin) -> F,
) -> Vec<CompletionCandidate> {
    if typed.to_string_lossy().starts_with('-') {
        return Vec::new();
    }
    let (Some(args), Ok(runtime)) = (connection(words), klog_client::runtime()) else {
        return Vec::new();
    };
    let answer = runtime.block_on(async {
        let answer = async { list(Admin::new(&client(&args).await.ok()?)).await.ok() };
        tokio::time::timeout(PATIENCE, answer).await
    });
    // A search for an address may still run, and dropping the runtime would wait for it.
    runtime.shutdown_background();
    let mut names = answer.ok().flatten().unwrap_or_default();
    names.order();
    matching(typed, names.into_iter().map(CompletionCandidate::new).collect())
}

/// The options for the connection, from anywhere in the command line.
fn connection(words: &[OsString]) -> Option<ClientArgs> {
    let (invocation, client) = Invocation::of_connection(words)?;
    invocation.install();
    Some(ClientArgs { timeout: Some(PATIENCE), ..client })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answers(shell: Shell, text: &str) -> Vec<String> {
        let words = words_of(text);
        candidates(words.clone()).iter().map(|found| line(shell, &words, found)).collect()
    }

    #[test]
    fn commands_options_and_values_are_completed() {
        assert_eq!(answers(Shell::Bash, "klog topics cre"), ["create"]);
        assert_eq!(answers(Shell::Bash, "klog -b a:1 groups des"), ["describe"]);
        assert_eq!(answers(Shell::Bash, "klog topics list --format js"), ["json"]);
        assert_eq!(answers(Shell::Bash, "klog topics list --format=js"), ["json"]);
        assert_eq!(answers(Shell::Bash, "klog topics create t -c retention.m"), ["retention.ms="]);
        assert_eq!(
            answers(Shell::Bash, "klog topics alter t --unset flush.me"),
            ["flush.messages"]
        );
        let commands = answers(Shell::Fish, "klog ");
        assert!(commands.iter().any(|line| line.starts_with("topics\tList")), "{commands:?}");
        assert!(commands.iter().all(|line| !line.starts_with('-')), "{commands:?}");
        let options = answers(Shell::Zsh, "klog topics list --boo");
        assert_eq!(options.len(), 1);
        assert!(options[0].starts_with("--bootstrap-server:Brokers"), "{options:?}");
    }

    #[test]
    fn colons_in_values_are_escaped_for_zsh() {
        let candidate = CompletionCandidate::new("a:b");
        assert_eq!(line(Shell::Zsh, &[], &candidate), "a\\:b");
        assert_eq!(line(Shell::Bash, &["a:".into()], &candidate), "b");
    }
}
