//! `klog consume`: prints the records of topics.

mod args;
mod filter;
mod ledger;
mod losses;
mod member;
mod open_ranges;
mod outlet;
mod print;
mod range;
mod reader;
mod share_reader;
mod table;
mod tail;
mod topics;

use std::time::Duration;

use klog_client::{ClientConfig, ConsumerConfig, Role};
use klog_console::connect::{self, Properties};
use klog_console::exit::{Ended, usage};
use klog_console::logging::{self, LogArgs};
use klog_console::output::{RecordFormat, note};
use klog_console::schemas::Decoder;
use klog_console::signals::Signals;
use klog_query::Query;
use klog_registry::client::RegistryClient;
use klog_text::Plain;

pub use args::Args;
use args::{Commit, IsolationName, Reset};
use filter::Filter;
use outlet::Proof;
use print::{Choice, Printer, Style};
use reader::Reader;
use share_reader::ShareReader;
use topics::Planner;

/// How soon klog finds new partitions and new topics that match a pattern.
const METADATA_MAX_AGE: Duration = Duration::from_secs(5);

/// Records that one poll returns at most. klog prints them together.
const MAX_POLL_RECORDS: usize = 20_000;

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    logging::start(log);
    let shown = logging::wants_progress(log);
    let runtime = klog_client::runtime()?;
    let ended = runtime.block_on(consume(args, shown));
    // A task may be stuck in a message, if stderr is the same full pipe as stdout.
    runtime.shutdown_background();
    ended
}

async fn consume(mut args: Args, shown: bool) -> anyhow::Result<()> {
    let mut signals = Signals::install_for_command()?;
    let (client_config, config, registry) = settings(&mut args)?;
    // Usage errors come before the search for a broker.
    args.check_topics()?;
    args.check_times()?;
    let starting = async {
        let printer = printer(&args, proof(&args, &config), registry).await?;
        let client = connect::connect(client_config).await?;
        let reader = match &config.group.id {
            Some(group) if args.share => {
                AnyReader::Queue(Box::new(ShareReader::start(&args, &client, group).await?))
            }
            _ => {
                let planner = Planner::new(&args, client, config);
                AnyReader::Log(Box::new(Reader::start(planner, shown).await?))
            }
        };
        anyhow::Ok((printer, reader))
    };
    let (mut printer, reader) = tokio::select! {
        started = starting => started?,
        kind = signals.wait() => return Err(Ended::Signal(kind).into()),
    };
    let ended = match reader {
        AnyReader::Log(reader) => reader.run(&mut printer, &mut signals).await,
        AnyReader::Queue(reader) => reader.run(&mut printer, &signals).await,
    };
    let has_failed = ended.as_ref().is_err_and(|error| !error.is::<Ended>());
    if shown && !has_failed && args.exec.is_none() && signals.received().is_none() {
        printer.summary().inspect(|summary| note(summary));
    }
    printer.report_omissions();
    // Ctrl-C also ends the reader of a pipe.
    reader::first_failure(ended, signals.check().map_err(Into::into))
}

enum AnyReader {
    Log(Box<Reader>),
    Queue(Box<ShareReader>),
}

/// A run that commits or accepts records must know that they are read.
fn proof(args: &Args, config: &ConsumerConfig) -> Proof {
    let commits = config.group.auto_commit.is_some()
        || matches!(args.commit, Some(Commit::Sync | Commit::Async));
    if config.group.id.is_none() || !(args.share || commits) {
        Proof::Written
    } else if args.is_bounded() || args.max_messages.is_some() || args.idle.is_some() {
        Proof::ReadUnlessAwaited
    } else {
        Proof::Read
    }
}

/// Merges properties and options; options win. Sets `args.explicit_reset` and `args.explicit_isolation`.
fn settings(
    args: &mut Args,
) -> anyhow::Result<(ClientConfig, ConsumerConfig, Option<RegistryClient>)> {
    let mut properties = Properties::gather(&args.client, Role::Consumer)?;
    if let Some(group) = &args.group {
        properties.set("group.id", group);
    }
    if let Some(id) = &args.static_id {
        properties.set("group.instance.id", id);
    }
    let (mut client, mut config) = properties.configs(
        Role::Consumer,
        args.client.timeout(),
        ConsumerConfig::from_properties,
    )?;
    if !properties.has("metadata.max.age.ms") {
        client.metadata_max_age = METADATA_MAX_AGE;
    }
    if !properties.has("isolation.level") || args.isolation.is_some() {
        config.isolation = args.isolation.unwrap_or(IsolationName::ReadCommitted).into();
    }
    let is_explicit = properties.has("isolation.level") || args.isolation.is_some();
    args.explicit_isolation = is_explicit.then_some(config.isolation);
    let has_reset = properties.has("auto.offset.reset");
    if !has_reset || args.reset.is_some() {
        config.offset_reset = args.reset.unwrap_or(Reset::Earliest).into();
    }
    args.explicit_reset = (has_reset || args.reset.is_some()).then_some(config.offset_reset);
    if !properties.has("max.poll.records") {
        config.max_poll_records = MAX_POLL_RECORDS;
    }
    if let Some(assignor) = args.assignor {
        config.group.assignors = vec![assignor.into()];
        config.group.remote_assignor = Some(assignor.remote_name().into());
    }
    // klog stores the offset of a record only after the reader of stdout has taken it.
    config.group.auto_store = false;
    match args.commit {
        Some(Commit::Auto) if config.group.auto_commit.is_none() => {
            return Err(usage("--commit auto contradicts enable.auto.commit=false"));
        }
        None | Some(Commit::Auto) => {}
        Some(Commit::Sync | Commit::Async | Commit::None) => config.group.auto_commit = None,
    }
    let is_typed =
        args.group.is_some() || args.client.properties.iter().any(|(name, _)| name == "group.id");
    if args.tail.is_some() && !is_typed {
        config.group.id = None;
    }
    args.check_group(config.group.id.is_some())?;
    if let Some(group) = config.group.id.as_ref().filter(|_| !is_typed)
        && proof(args, &config) != Proof::Written
    {
        tracing::warn!(
            "consuming as group {group}, which the properties file names; --commit none leaves its offsets alone"
        );
    }
    let registry = args.schemas.is_on().then(|| args.registry.client(&args.client, &properties));
    Ok((client, config, registry.transpose()?.flatten()))
}

async fn printer(
    args: &Args,
    proof: Proof,
    registry: Option<RegistryClient>,
) -> anyhow::Result<Printer> {
    let compile = |option: &str, code: &String| {
        Query::compile(code)
            .map_err(|fault| usage(format!("{option} is not a jq expression: {fault}")))
    };
    let null = args.null_marker.clone();
    let style = match (&args.template, args.format) {
        (_, RecordFormat::Table) if args.select.is_some() => {
            return Err(usage("--select cannot be used with --format table"));
        }
        (_, format) if let Some(code) = &args.select => Style::Selection {
            query: compile("--select", code)?,
            raw: format == RecordFormat::Plain,
            delimiter: args.delimiter.clone(),
        },
        (Some(template), _) => Style::Template(template.clone(), null),
        (None, RecordFormat::Json) if args.key_separator.is_some() => {
            return Err(usage("-K cannot be used with --format json: the JSON has a `key` field"));
        }
        (None, RecordFormat::Json) => Style::Json,
        (None, RecordFormat::Table) => Style::Table(table::Table::default()),
        (None, RecordFormat::Plain) => Style::Plain(Plain {
            key_separator: args.key_separator.clone(),
            null_marker: null,
            delimiter: args.delimiter.clone(),
        }),
    };
    let filter = Filter {
        key: args.key_regex.clone(),
        value: args.value_regex.clone(),
        headers: args.header_regex.clone(),
    };
    let condition = args.condition.as_ref().map(|code| compile("--where", code)).transpose()?;
    let mut decoder = None;
    if args.schemas.is_on() {
        let schemas = args.schemas.for_topics(args.topics.iter().map(String::as_str));
        decoder = Some(Decoder::new(&schemas, registry).await?);
    }
    let choice = Choice { filter, condition, max_records: args.max_messages };
    Printer::new(style, choice, decoder, proof)
}
