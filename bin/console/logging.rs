//! The log, on stderr, and the options that all commands share.

use std::fmt::Debug;
use std::io::IsTerminal as _;

use clap::{ArgAction, Args, ValueEnum};
use klog_base::{printable, shortened};
use klog_startup::{Loggers, ROOT_LOGGER};
use tracing::Subscriber;
use tracing::field::Field;
use tracing::level_filters::LevelFilter;
use tracing_subscriber::field::MakeExt as _;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::FormatFields;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{fmt, reload};

use crate::output::{self, LogWriter};

/// Options of all commands.
#[derive(Args, Debug, Clone)]
#[command(next_help_heading = "Output")]
pub struct LogArgs {
    /// Log more to stderr; -vv logs even more
    #[arg(short, long, global = true, action = ArgAction::Count, display_order = 900)]
    pub verbose: u8,
    /// Log only errors, and show no progress or notes
    #[arg(short, long, global = true, conflicts_with = "verbose", display_order = 901)]
    pub quiet: bool,
    /// When to use colours
    ///
    /// `auto` colours the output on a terminal, unless NO_COLOR is set.
    #[arg(
        long,
        global = true,
        value_enum,
        value_name = "WHEN",
        default_value = "auto",
        display_order = 902
    )]
    pub color: Color,
    /// Show all columns of tables that do not fit
    ///
    /// Without it a table that is too wide leaves out its least useful columns. Pipes and files
    /// always get all columns.
    #[arg(long, global = true, display_order = 903)]
    pub wide: bool,
}

impl LogArgs {
    /// These options, for a command whose -h has no room for them.
    pub fn for_long_help_only() -> Vec<clap::Arg> {
        let command = LogArgs::augment_args(clap::Command::new("klog"));
        command.get_arguments().map(|arg| arg.clone().hide_short_help(true)).collect()
    }

    /// The length of one of these options that begins with `word`: 2 words if its value follows, else 1.
    /// `None` for any other word.
    pub fn words_of_option(word: &str) -> Option<usize> {
        let is_verbose =
            word.len() > 1 && word.strip_prefix('-') == Some(&"v".repeat(word.len() - 1));
        match word {
            "--color" => Some(2),
            "-q" | "--quiet" | "--verbose" | "--wide" => Some(1),
            _ => (is_verbose || word.starts_with("--color=")).then_some(1),
        }
    }
}

/// When to use colours.
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum Color {
    /// On a terminal, unless NO_COLOR is set
    Auto,
    /// Always
    Always,
    /// Never
    Never,
}

const MAX_FIELD_BYTES: usize = 4096;

/// The loggers that an operator can set, named as Kafka's tools expect, each with its crates.
const LOGGERS: [(&str, &[&str]); 6] = [
    ("klog.audit", &["audit"]),
    (
        "klog.broker",
        &[
            "connections",
            "controller",
            "coordinator",
            "dispatch",
            "handlers",
            "interbroker",
            "partition",
            "startup",
        ],
    ),
    ("klog.log", &["log"]),
    ("klog.net", &["http_client", "net", "oauth", "tls"]),
    ("klog.quorum", &["quorum"]),
    ("klog.cmd", &["cli::", "console", "dump_segment", "queue", "restore"]),
];

/// Applies the options to all output.
pub fn apply(args: &LogArgs) {
    set_color(args.color);
    output::set_quiet(args.quiet);
    output::set_wide(args.wide);
}

/// Starts the log of a command.
pub fn start(args: &LogArgs) {
    let own = match (args.quiet, args.verbose) {
        (true, _) => LevelFilter::ERROR,
        (false, 0) => LevelFilter::WARN,
        (false, 1) => LevelFilter::INFO,
        (false, 2) => LevelFilter::DEBUG,
        (false, _) => LevelFilter::TRACE,
    };
    let lines = lines().without_time().with_target(args.verbose > 0);
    tracing_subscriber::registry().with(lines).with(filter(&levels(own))).init();
}

/// Starts the log of a broker. An operator reads it later, so each line has a time, and the default
/// level is INFO. The levels can be changed while the broker runs.
pub fn start_broker(args: &LogArgs) -> Loggers {
    let own = match (args.quiet, args.verbose) {
        (true, _) => LevelFilter::ERROR,
        (false, 0) => LevelFilter::INFO,
        (false, 1) => LevelFilter::DEBUG,
        (false, _) => LevelFilter::TRACE,
    };
    let levels = levels(own);
    let (filter_now, handle) = reload::Layer::new(filter(&levels));
    tracing_subscriber::registry().with(lines()).with(filter_now).init();
    let own = levels.map(|(logger, level)| (logger, Some(level)));
    let inherited = LOGGERS.map(|(logger, _)| (logger, None));
    Loggers::new(own.into_iter().chain(inherited), move |levels| {
        if let Err(error) = handle.reload(filter(levels)) {
            tracing::error!(%error, "cannot change the log levels");
        }
    })
}

/// Libraries log from WARN on, klog from `own` on.
fn levels(own: LevelFilter) -> [(&'static str, LevelFilter); 2] {
    [(ROOT_LOGGER, LevelFilter::WARN.min(own)), ("klog", own)]
}

fn filter(levels: &[(&'static str, LevelFilter)]) -> Targets {
    levels.iter().fold(Targets::new(), |filter, &(logger, level)| {
        match LOGGERS.iter().find(|(name, _)| *name == logger) {
            Some((_, crates)) => {
                filter.with_targets(crates.iter().map(|it| (format!("klog::{it}"), level)))
            }
            None if logger == ROOT_LOGGER => filter.with_default(level),
            None => filter.with_target(logger, level),
        }
    })
}

fn lines<S: Subscriber + for<'a> LookupSpan<'a>>()
-> fmt::Layer<S, impl for<'a> FormatFields<'a>, fmt::format::Format, fn() -> LogWriter> {
    let coloured = anstream::AutoStream::choice(&std::io::stderr()) != anstream::ColorChoice::Never;
    let writer: fn() -> LogWriter = || LogWriter;
    let fields = fmt::format::debug_fn(write_field).delimited(" ");
    fmt::layer().fmt_fields(fields).with_writer(writer).with_ansi(coloured)
}

/// Clients choose many of the names in the log, so no field can end its line or fill the disk.
fn write_field(out: &mut Writer<'_>, field: &Field, value: &dyn Debug) -> std::fmt::Result {
    let text = printable(shortened(&format!("{value:?}"), MAX_FIELD_BYTES).as_bytes());
    match field.name() {
        "message" => out.write_str(&text),
        name => write!(out, "{name}={text}"),
    }
}

/// Applies `--color` to all output.
pub fn set_color(color: Color) {
    match color {
        Color::Auto => {}
        Color::Always => anstream::ColorChoice::Always.write_global(),
        Color::Never => anstream::ColorChoice::Never.write_global(),
    }
}

/// Whether the user wants no notes.
pub fn is_quiet(args: &LogArgs) -> bool {
    args.quiet
}

/// Whether to show progress: only on a terminal, and not with `--quiet`.
pub fn wants_progress(args: &LogArgs) -> bool {
    !args.quiet && std::io::stderr().is_terminal()
}
