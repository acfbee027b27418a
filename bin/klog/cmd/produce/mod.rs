//! `klog produce`: writes files or stdin to a topic.

mod any_producer;
mod args;
mod deliveries;
mod encode;
mod input;
mod ledger;
mod precheck;
mod probes;
mod rate_limiter;
mod record_parser;
mod record_reader;
mod resume;
mod retention;
mod session;
mod source;
mod stall;

use std::io::IsTerminal as _;
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow};
use clap::ValueEnum as _;
use klog_client::{Admin, ClientConfig, ProducerConfig, Role, partitioner_by_name};
use klog_console::connect::{self, Properties};
use klog_console::exit::{Ended, usage};
use klog_console::logging::{self, LogArgs};
use klog_console::omissions;
use klog_console::output::{Progress, count, message};
use klog_console::signals::{Signals, over_echo};
use klog_registry::client::RegistryClient;

use any_producer::AnyProducer;
pub use args::Args;
use deliveries::Deliveries;
use input::Input;
use precheck::Precheck;
use probes::Probes;
use rate_limiter::RateLimiter;
use record_parser::RecordParser;
use record_reader::{Limit, RecordReader};
use retention::RetentionCheck;
use session::Session;
use source::Source;

/// Lets the producer's own limits, whose errors say more, come before the deadline.
const DEADLINE_MARGIN: Duration = Duration::from_secs(1);

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    logging::start(log);
    args.check()?;
    let shown = logging::wants_progress(log);
    klog_client::runtime()?.block_on(produce(&args, shown))
}

async fn produce(args: &Args, shown: bool) -> anyhow::Result<()> {
    let signals = Signals::install_for_command()?;
    let Settings { client, producer: config, registry, deadline } = settings(args)?;
    let sources = Source::all(&args.files)?;
    let (bytes, property) = config.record_limit();
    let prepare = async {
        let client = connect::connect(client).await?;
        let encoders =
            encode::encoders(&args.schemas, args.topic.as_str(), registry.as_ref()).await?;
        let parser = RecordParser::new(args, encoders, registry);
        let mut reader = RecordReader::new(args, parser, &sources, Limit { bytes, property });
        let precheck = Precheck { args, sources: &sources, admin: Admin::new(&client) };
        let checked = precheck.files(&mut reader, &signals, shown).await;
        checked.inspect_err(|_| omit_all())?;
        let producer = AnyProducer::open(&client, config).await?;
        anyhow::Ok((client, reader, precheck, producer))
    };
    let mut stopping = signals.clone();
    let (client, mut reader, precheck, producer) = tokio::select! {
        prepared = Box::pin(prepare) => prepared?,
        kind = stopping.wait() => return Err(Ended::Signal(kind).into()),
    };
    let is_typed = sources.contains(&Source::Stdin) && std::io::stdin().is_terminal();
    if shown && is_typed {
        message(format!("{}; Ctrl-D ends the input", args.describe_input()));
    }
    let input = Input::start(&sources, reader.framing(), bytes, &signals);
    let mut input = input.context("cannot read the input")?;
    precheck.stream(&mut reader, &mut input).await.inspect_err(|_| omit_all())?;
    let mut session = Session {
        args,
        reader,
        rate: args.rate.map(|rate| RateLimiter::new(rate, Instant::now())),
        probes: producer.transactional_id().is_none().then(Probes::new),
        deliveries: Deliveries::new(producer, args.print_offsets.then_some(args.format)),
        retention: RetentionCheck::new(Admin::new(&client), args.topic.clone()),
        signals: signals.clone(),
        progress: progress(&sources, shown && !is_typed),
    };
    let tracker = session.deliveries.tracker();
    let unfinished = tracker.clone();
    signals.on_stop(move || unfinished.describe_unfinished());
    let ended = tokio::select! {
        ended = session.deliver(input) => ended,
        error = stall::stalled(&tracker, &client, args, deadline) => Err(error),
    };
    let written = session.conclude(ended, is_typed)?;
    if shown {
        let echo = signals.received().map_or("", |_| over_echo());
        message(format!("{echo}{} written to {}", count(written, "record"), args.topic));
    }
    Ok(signals.check()?)
}

fn omit_all() {
    omissions::add(anyhow!("nothing was written"));
}

fn progress(sources: &[Source], shown: bool) -> Progress {
    if sources == [Source::Stdin] {
        Progress::for_stdin(shown)
    } else {
        Progress::bytes(shown, sources.iter().map(Source::size).sum())
    }
}

struct Settings {
    client: ClientConfig,
    producer: ProducerConfig,
    registry: Option<RegistryClient>,
    /// How long records may wait without any outcome, if the user has given --timeout.
    deadline: Option<Duration>,
}

/// Merges properties and options; options win.
fn settings(args: &Args) -> anyhow::Result<Settings> {
    let mut properties = Properties::gather(&args.client, Role::Producer)?;
    args.sending.set(&mut properties);
    if let Some(id) = &args.transactional_id {
        properties.set("transactional.id", id);
    }
    if let Some(idempotent) = args.idempotent {
        properties.set("enable.idempotence", idempotent);
    }
    let (client, mut producer) = properties.configs(
        Role::Producer,
        args.client.timeout(),
        ProducerConfig::from_properties,
    )?;
    args.sending.apply(&mut producer);
    if let Some(name) = args.partitioner.and_then(|name| name.to_possible_value()) {
        producer.partitioner = partitioner_by_name(name.get_name()).map_err(usage)?;
    }
    if !properties.has("max.block.ms") {
        producer.max_block = args.client.timeout();
    }
    let has_own_limit = producer.delivery_timeout != ProducerConfig::default().delivery_timeout;
    let deadline = args.client.timeout.filter(|_| !has_own_limit).map(|timeout| {
        timeout.max(producer.max_block).saturating_add(producer.linger + DEADLINE_MARGIN)
    });
    let registry = args.schemas.is_on().then(|| args.registry.client(&args.client, &properties));
    Ok(Settings { client, producer, registry: registry.transpose()?.flatten(), deadline })
}
