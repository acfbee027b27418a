//! `klog consume`: prints the records of topics.

mod args;
mod filter;
mod group_reader;
mod job;
mod open_ranges;
mod outlet;
mod partition_reader;
mod print;
mod range;
mod share_group;
mod share_member;
mod share_reader;
mod topics;
mod worker;

use std::time::Duration;

use klog_client::{Client, ClientConfig, ConsumerConfig, Role};
use klog_registry::client::RegistryClient;

use crate::connect::{self, Properties};
use crate::exit::{Ended, usage};
use crate::logging::{self, LogArgs};
use crate::output::RecordFormat;
use crate::schemas::Decoder;
use crate::signals::Signals;
use klog_query::Query;
use klog_text::Plain;

pub use args::Args;
use args::{Commit, IsolationName, Reset};
use filter::Filter;
use group_reader::GroupReader;
use partition_reader::PartitionReader;
use print::{Printer, Style};
use share_reader::ShareReader;

/// How soon klog finds new partitions and new topics that match a pattern.
const METADATA_MAX_AGE: Duration = Duration::from_secs(5);

/// Records that one poll returns at most. klog prints them together.
const MAX_POLL_RECORDS: usize = 20_000;

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    logging::start(log);
    let shown = logging::wants_progress(log);
    klog_client::runtime()?.block_on(consume(args, shown))
}

async fn consume(mut args: Args, shown: bool) -> anyhow::Result<()> {
    let mut signals = Signals::install_for_command()?;
    let (client_config, config, registry) = settings(&mut args)?;
    // Usage errors come before the search for a broker.
    args.check_topics()?;
    let mut printer = tokio::select! {
        printer = printer(&args, registry) => printer?,
        kind = signals.wait() => return Err(Ended::Signal(kind).into()),
    };
    let reader = tokio::select! {
        reader = Reader::start(&args, client_config, config) => reader?,
        kind = signals.wait() => return Err(Ended::Signal(kind).into()),
    };
    match reader {
        Reader::Share(reader) => reader.run(&mut printer, &signals).await?,
        Reader::Partitions(mut reader) => {
            let ended = reader.print_all(&mut printer, &mut signals).await;
            printer.finish()?;
            ended?;
        }
        Reader::Group(mut reader) => {
            let ended = reader.print_all(&mut printer, &mut signals, shown).await;
            let left = reader.leave(&mut printer, ended.is_err()).await;
            ended.and(left)?;
        }
    }
    signals.check()?;
    printer.verdict()
}

/// Reads records, with or without a group.
enum Reader {
    /// Reads the partitions that the arguments name.
    Partitions(PartitionReader),
    /// Reads the partitions that a group assigns.
    Group(Box<GroupReader>),
    /// Takes the records that a share group gives it.
    Share(Box<ShareReader>),
}

impl Reader {
    async fn start(
        args: &Args,
        client: ClientConfig,
        config: ConsumerConfig,
    ) -> anyhow::Result<Reader> {
        let client: Client = connect::connect(client, args.client.patience()).await?;
        Ok(match &config.group.id {
            Some(group) if args.share => {
                Reader::Share(Box::new(ShareReader::start(args, &client, group).await?))
            }
            None => Reader::Partitions(PartitionReader::start(args, &client, config).await?),
            Some(_) => Reader::Group(Box::new(GroupReader::start(args, &client, config).await?)),
        })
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
    // klog stores the offset of a record only after printing the record.
    config.group.auto_store = false;
    match args.commit {
        Some(Commit::Auto) if config.group.auto_commit.is_none() => {
            return Err(usage("--commit auto contradicts enable.auto.commit=false"));
        }
        None | Some(Commit::Auto) => {}
        Some(Commit::Sync | Commit::Async | Commit::None) => config.group.auto_commit = None,
    }
    args.check_group(config.group.id.is_some())?;
    let registry = args.schemas.is_on().then(|| args.registry.client(&args.client, &properties));
    Ok((client, config, registry.transpose()?.flatten()))
}

async fn printer(args: &Args, registry: Option<RegistryClient>) -> anyhow::Result<Printer> {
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
        (None, RecordFormat::Table) => Style::Table(Vec::new()),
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
    let decoder = match args.schemas.is_on() {
        true => Some(Decoder::new(&args.schemas, registry).await?),
        false => None,
    };
    Ok(Printer::new(style, (filter, condition), decoder, args.max_messages))
}
