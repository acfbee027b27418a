//! The commands, and how the command line selects one: `klog consume …`, or a link named exactly
//! `klog-consume`.

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use klog_console::admin_args;
use klog_console::client_args::{names_servers, words_of_option};
use klog_console::exit::{self, Hint as _, usage};
use klog_console::invocation::Invocation;
use klog_console::logging::{self, Color, LogArgs, set_color};

use crate::cmd::{
    acls, apply, cluster, completions, consume, doctor, export, groups, help, init, man, mirror,
    perf_test, produce, profiles, quotas, schemas, serve, simulate, tokens, top, topics,
    transactions, users,
};
use crate::{complete, refusal};

/// A Kafka-compatible log: broker and clients in one binary
///
/// Every Kafka client works with the broker, and the data directory has Kafka's own format.
#[derive(Parser, Debug)]
#[command(
    name = "klog",
    bin_name = "klog",
    version = env!("KLOG_VERSION"),
    propagate_version = false,
    disable_help_subcommand = true,
    max_term_width = 100,
    arg_required_else_help = true,
    after_long_help = "The options -b, -X, --command-config and --profile may also stand before the command.
A link to klog that is named klog-consume runs `klog consume`. The same holds for every command.

Examples:
  klog serve                               start a broker on localhost:9092
  klog produce events < /var/log/dpkg.log  write one record per line
  klog consume events -e                   print all records, then stop
  klog help topics create                  explain a command"
)]
pub struct Cli {
    #[command(flatten)]
    log: LogArgs,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    Serve(serve::Args),
    Produce(produce::Args),
    Consume(consume::Args),
    #[command(alias = "topic")]
    Topics(topics::Args),
    #[command(alias = "group")]
    Groups(groups::Args),
    Transactions(transactions::Args),
    Schemas(schemas::Args),
    #[command(alias = "acl")]
    Acls(acls::Args),
    Cluster(cluster::Args),
    Users(users::Args),
    Tokens(tokens::Args),
    Quotas(quotas::Args),
    Doctor(doctor::Args),
    Top(top::Args),
    Export(export::Args),
    Apply(apply::Args),
    Mirror(mirror::Args),
    Init(init::Args),
    Profiles(profiles::Args),
    DumpSegment(klog_dump_segment::Args),
    PerfTest(perf_test::Args),
    Simulate(simulate::Args),
    Help(help::Args),
    Man(man::Args),
    Completions(completions::Args),
}

impl Command {
    /// Whether the output may be long or endless, so that a reader ends the command by leaving.
    fn streams(&self) -> bool {
        use Command::{Consume, DumpSegment, Simulate, Top};
        matches!(self, Consume(_) | DumpSegment(_) | Simulate(_) | Top(_))
    }
}

/// Runs a command line, which begins with the program's name.
pub fn run(args: impl IntoIterator<Item = OsString>) -> ExitCode {
    let args: Vec<OsString> = args.into_iter().collect();
    if let Some(shell) = complete::shell() {
        return complete::answer(shell, &args);
    }
    let args = with_early_options(with_link_command(args));
    // The options are not parsed yet, and errors about them have colours too.
    if args.windows(2).any(|w| w[0] == "--color" && w[1] == "never")
        || args.iter().any(|a| a == "--color=never")
    {
        set_color(Color::Never);
    }
    if let [_] | [_, _] = &args[..]
        && args.get(1).is_none_or(|word| word == "--help" || word == "-h")
    {
        return crate::help::print_overview(&Cli::command(), args.len() == 1);
    }
    let cli = match parse(&args) {
        Ok(cli) => cli,
        Err(error) => return refusal::print(error, &args),
    };
    logging::apply(&cli.log);
    if !cli.command.streams() {
        klog_console::output::Stdout::outlive_reader();
    }
    let result = match cli.command {
        Command::Serve(args) => serve::run(args, &cli.log),
        Command::Produce(args) => produce::run(args, &cli.log),
        Command::Consume(args) => consume::run(args, &cli.log),
        Command::Topics(args) => admin_args::run(&cli.log, topics::run(args)),
        Command::Groups(args) => admin_args::run(&cli.log, groups::run(args)),
        Command::Transactions(args) => admin_args::run(&cli.log, transactions::run(args)),
        Command::Schemas(args) => admin_args::run(&cli.log, schemas::run(args)),
        Command::Acls(args) => admin_args::run(&cli.log, acls::run(args)),
        Command::Cluster(args) => admin_args::run(&cli.log, cluster::run(args, &cli.log)),
        Command::Tokens(args) => admin_args::run(&cli.log, tokens::run(args)),
        Command::Users(args) => admin_args::run(&cli.log, users::run(args)),
        Command::Quotas(args) => admin_args::run(&cli.log, quotas::run(args)),
        Command::Doctor(args) => doctor::run(args, &cli.log),
        Command::Top(args) => top::run(args, &cli.log),
        Command::Export(args) => export::run(args, &cli.log),
        Command::Apply(args) => apply::run(args, &cli.log),
        Command::Mirror(args) => mirror::run(args, &cli.log),
        Command::Init(args) => init::run(&args),
        Command::Profiles(args) => admin_args::run(&cli.log, profiles::run(args)),
        Command::DumpSegment(args) => klog_dump_segment::run(args, &cli.log),
        Command::PerfTest(args) => perf_test::run(args, &cli.log),
        Command::Simulate(args) => simulate::run(args, &cli.log),
        Command::Help(args) => help::run(&args),
        Command::Man(args) => man::run(&args),
        Command::Completions(args) => completions::run(&args),
    };
    exit::conclude(result)
}

/// Parses the command line, and makes it the current [`Invocation`].
fn parse(args: &[OsString]) -> Result<Cli, clap::Error> {
    let mut klog = Cli::command();
    let matches = klog.try_get_matches_from_mut(args)?;
    Invocation::new(&klog, &matches).install();
    Cli::from_arg_matches(&matches).map_err(|error| error.format(&mut klog))
}

/// Finds the command for `topics create`, `topics-create` or `klog-topics-create`; klog itself for
/// no words.
///
/// # Errors
/// If there is no such command.
pub fn find_command(words: &[String]) -> anyhow::Result<clap::Command> {
    let mut command = Cli::command();
    command.build();
    let name = words.join("-");
    let mut rest = name.strip_prefix("klog-").unwrap_or(&name);
    if rest == "klog" {
        rest = "";
    }
    while !rest.is_empty() {
        let after = |sub: &clap::Command| {
            let names = std::iter::once(sub.get_name()).chain(sub.get_all_aliases());
            let mut ends = names.filter_map(|name| rest.strip_prefix(name));
            let after = ends.find(|after| after.is_empty() || after.starts_with('-'))?;
            Some(after.trim_start_matches('-'))
        };
        // `delete-offsets` also begins with `delete`.
        let found = command.get_subcommands().filter_map(|sub| Some((sub, after(sub)?)));
        let Some((sub, after)) = found.min_by_key(|(_, after)| after.len()) else {
            let known: Vec<&str> = command.get_subcommands().map(clap::Command::get_name).collect();
            let path = command.get_bin_name().unwrap_or("klog");
            let error = Err(usage(format!("{path} has no command {rest}")));
            return match known.as_slice() {
                [] => error,
                known => error.hint(format!("commands are {}", known.join(", "))),
            };
        };
        rest = after;
        command = sub.clone();
    }
    Ok(command)
}

/// `klog-consume -e` is `klog consume -e`, if `consume` is a command.
fn with_link_command(mut args: Vec<OsString>) -> Vec<OsString> {
    let link = args.first().map(Path::new).and_then(Path::file_name).and_then(|name| name.to_str());
    let command = link.and_then(|name| name.strip_prefix("klog-")).map(str::to_owned);
    let known = |name: &String| Cli::command().get_subcommands().any(|c| c.get_name() == name);
    if let Some(command) = command.filter(known) {
        args.splice(0..1, [OsString::from("klog"), OsString::from(command)]);
    }
    args
}

/// `klog -b HOST:PORT topics list` is `klog topics list -b HOST:PORT`: options for the connection
/// move behind the command.
fn with_early_options(args: Vec<OsString>) -> Vec<OsString> {
    let root = Cli::command();
    let mut command = &root;
    let (mut front, mut moved) = (Vec::new(), Vec::new());
    // The first word that belongs to the command itself.
    let mut first = None;
    let mut words = args.iter();
    front.extend(words.next());
    while command.has_subcommands() {
        // klog shows its help without a command; `klog cluster` shows the cluster.
        let may_end = !command.is_arg_required_else_help_set();
        let word = match words.next() {
            Some(word) => word,
            None if may_end => break,
            None => return args,
        };
        let text = word.to_string_lossy();
        if let Some(found) = command.find_subcommand(word) {
            command = found;
            front.push(word);
        } else if let Some(count) = words_of_option(&text).or(log_option(&text, may_end)) {
            let option: Vec<_> =
                std::iter::once(word).chain(words.by_ref().take(count - 1)).collect();
            moved.push(option);
        } else if may_end {
            first = Some(word);
            break;
        } else if text.starts_with('-') {
            front.push(word);
            if text == "--color" {
                front.extend(words.next());
            }
        } else {
            return args;
        }
    }
    // Servers that are given behind the command replace those before it.
    if words.clone().any(|word| names_servers(word)) {
        moved.retain(|option| !names_servers(option[0]));
    }
    front
        .into_iter()
        .chain(moved.into_iter().flatten())
        .chain(first)
        .chain(words)
        .cloned()
        .collect()
}

/// `klog cluster -q features` is `klog cluster features -q`: clap takes options before a command that may
/// be missing for those of `klog cluster` alone.
fn log_option(text: &str, may_end: bool) -> Option<usize> {
    LogArgs::words_of_option(text).filter(|_| may_end)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<OsString> {
        line.split(' ').map(OsString::from).collect()
    }

    #[test]
    fn declarations_are_consistent() {
        Cli::command().debug_assert();
    }

    #[test]
    fn only_a_link_named_exactly_after_a_command_runs_it() {
        assert_eq!(with_link_command(words("/usr/bin/klog-consume t")), words("klog consume t"));
        for other in ["klog", "xklog-consume", "klog-consume2", "klog-", "consume"] {
            let line = words(&format!("{other} t"));
            assert_eq!(with_link_command(line.clone()), line);
        }
    }

    #[test]
    fn connection_options_may_stand_before_the_command() {
        for (typed, wanted) in [
            ("klog -b a:1 topics list x", "klog topics list -b a:1 x"),
            ("klog -v -ba:1 topics -X k=v list", "klog -v topics list -ba:1 -X k=v"),
            ("klog --command-config=f consume t", "klog consume --command-config=f t"),
            ("klog -b a:1 consume t -b b:2", "klog consume t -b b:2"),
            ("klog --color never -b a:1 consume t", "klog --color never consume -b a:1 t"),
            ("klog -b a:1", "klog -b a:1"),
            ("klog -b a:1 cluster", "klog cluster -b a:1"),
            ("klog cluster -q -b a:1 features", "klog cluster features -q -b a:1"),
            ("klog cluster --color never -vv features", "klog cluster features --color never -vv"),
            ("klog -b a:1 cluster --format json", "klog cluster -b a:1 --format json"),
            ("klog -b a:1 unknown t", "klog -b a:1 unknown t"),
            ("klog consume -b a:1 t", "klog consume -b a:1 t"),
        ] {
            assert_eq!(with_early_options(words(typed)), words(wanted), "{typed}");
        }
    }

    #[test]
    fn commands_are_found_by_words_and_by_the_names_of_their_manual_pages() {
        let found = |line: &str| {
            let words: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
            find_command(&words).map(|c| c.get_bin_name().unwrap_or_default().to_owned()).ok()
        };
        assert_eq!(found("").as_deref(), Some("klog"));
        for name in ["topics create", "topics-create", "klog-topics-create", "klog topics create"] {
            assert_eq!(found(name).as_deref(), Some("klog topics create"), "{name}");
        }
        assert_eq!(found("groups delete-offsets").as_deref(), Some("klog groups delete-offsets"));
        assert_eq!(found("dump-segment").as_deref(), Some("klog dump-segment"));
        assert_eq!(found("topics nope"), None);
        assert_eq!(found("topic list").as_deref(), Some("klog topics list"));
        assert_eq!(found("topi"), None);
    }

    #[test]
    fn every_option_has_a_help_text_of_one_line() {
        fn check(command: &clap::Command) {
            for arg in command.get_arguments() {
                let help = arg.get_help().map(ToString::to_string).unwrap_or_default();
                let name = format!("{} {}", command.get_name(), arg.get_id());
                assert!(!help.is_empty(), "{name} has no help");
                assert!(help.len() <= 90, "{name}: {help:?} is long");
                assert!(!help.ends_with('.'), "{name}: {help:?}");
            }
            command.get_subcommands().for_each(check);
        }
        let mut cli = Cli::command();
        cli.build();
        check(&cli);
    }

    #[test]
    fn every_command_shows_two_examples() {
        fn check(command: &clap::Command) {
            let help = command.get_after_long_help().map(ToString::to_string).unwrap_or_default();
            let examples =
                help.lines().filter(|line| line.trim_start().starts_with("klog ")).count();
            assert!(examples >= 2, "{} has {examples} examples", command.get_name());
            command.get_subcommands().for_each(check);
        }
        Cli::command().get_subcommands().for_each(check);
    }
}
