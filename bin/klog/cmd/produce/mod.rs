//! `klog produce`: writes stdin to a topic.

mod any_producer;
mod args;
mod deliveries;
mod encode;
mod input;
mod rate_limiter;
mod record_parser;
mod retention;

use std::io::IsTerminal as _;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use bytes::Bytes;
use klog_client::{Admin, Client, ClientConfig, ProducerConfig, Role, Totals, partitioner_by_name};
use klog_registry::client::RegistryClient;

use crate::connect::{self, Properties, explain};
use crate::exit::{Ended, advise, usage};
use crate::logging::{self, LogArgs};
use crate::output::{Progress, count, message};
use crate::reach;
use crate::signals::{Signals, over_echo};
use klog_text::lines::Lines;

use any_producer::AnyProducer;
pub use args::Args;
use args::Input as Format;
use deliveries::{Deliveries, Tracker};
use input::{Block, Framing, Input, InputError, Limit};
use rate_limiter::RateLimiter;
use record_parser::RecordParser;
use retention::RetentionCheck;

/// Ends a record unless -D names another delimiter.
const LINE_END: Bytes = Bytes::from_static(b"\n");

/// Interval of the check for failed records while stdin is silent.
const FAILURE_CHECK: Duration = Duration::from_millis(200);

/// How long a transaction waits, at the end of its input, for a signal that ended the input too.
const SIGNAL_GRACE: Duration = Duration::from_millis(20);

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    logging::start(log);
    args.check()?;
    let shown = logging::wants_progress(log);
    klog_client::runtime()?.block_on(produce(args, shown))
}

async fn produce(args: Args, shown: bool) -> anyhow::Result<()> {
    let mut signals = Signals::install_for_command()?;
    let (client_config, config, registry) = settings(&args)?;
    let (bytes, property) = config.record_limit();
    let limit = Limit { bytes, property };
    let client = tokio::select! {
        client = connect::connect(client_config, args.client.patience()) => client?,
        kind = signals.wait() => return Err(Ended::Signal(kind).into()),
    };
    let encoders = tokio::select! {
        encoders = encode::encoders(&args.schemas, args.topic.as_str(), registry.as_ref()) => {
            encoders?
        }
        kind = signals.wait() => return Err(Ended::Signal(kind).into()),
    };
    let parser = RecordParser::new(&args, encoders, registry);
    let producer = tokio::select! {
        producer = AnyProducer::open(&client, config) => producer?,
        kind = signals.wait() => return Err(Ended::Signal(kind).into()),
    };
    let framing = match args.input {
        Format::Raw => Framing::Whole,
        Format::Lines | Format::Json => Framing::Delimited {
            delimiter: args.delimiter.clone().unwrap_or(LINE_END),
            text: args.input == Format::Json || parser.encodes_values() || args.delimiter.is_none(),
        },
    };
    if shown && std::io::stdin().is_terminal() {
        message(format!("{}; Ctrl-D ends the input", args.describe_input()));
    }
    let input = Input::start(framing, limit).context("cannot read stdin")?;
    let stopper = input.stopper().context("cannot watch stdin")?;
    let mut stopping = signals.clone();
    tokio::spawn(async move {
        stopping.wait().await;
        stopper.stop();
    });
    let session = Session::new(&args, parser, producer, &client, signals.clone(), shown);
    let tracker = session.deliveries.tracker();
    let unfinished = tracker.clone();
    signals.on_stop(move || unfinished.describe_unfinished());
    let written = tokio::select! {
        written = deliver(session, input, &signals) => written?,
        error = unreachable_leader(&tracker, &client, &args) => return Err(error),
    };
    if shown {
        let echo = written.signal.map_or("", |_| over_echo());
        let records = count(written.records, "record");
        message(format!("{echo}{records} written to {}", args.topic));
    }
    written.signal.map_or(Ok(()), |kind| Err(Ended::Signal(kind).into()))
}

/// What a command without errors has written.
struct Written {
    records: u64,
    /// The signal that ended the input early.
    signal: Option<crate::exit::Kind>,
}

async fn deliver(mut session: Session, input: Input, signals: &Signals) -> anyhow::Result<Written> {
    let ended = session.send_all(input).await;
    if session.deliveries.is_transaction() {
        return end_transaction(session, ended, signals).await;
    }
    let ended = ended?;
    let totals = session.finish().await?;
    conclude(&totals, ended, signals)
}

/// Fails if no record is delivered within --timeout and the leader refuses connections. A leader
/// that accepted records before may stay away for longer: `delivery.timeout.ms` bounds that.
async fn unreachable_leader(tracker: &Tracker, client: &Client, args: &Args) -> anyhow::Error {
    while tracker.undelivered() == 0 && !tracker.has_outcome() {
        tokio::time::sleep(FAILURE_CHECK).await;
    }
    tokio::time::sleep(args.client.timeout()).await;
    let undelivered = tracker.undelivered();
    if undelivered > 0 && !tracker.has_outcome() {
        let brokers = reach::unreachable_leaders(client.config(), &args.topic).await;
        if let Some(broker) = brokers.into_iter().next() {
            let error = advise(broker, reach::HINT);
            return error.context(format!("0 records delivered, {undelivered} not"));
        }
    }
    std::future::pending().await
}

/// Commits the transaction if all of the input was sent; else aborts it.
async fn end_transaction(
    session: Session,
    ended: anyhow::Result<InputEnd>,
    signals: &Signals,
) -> anyhow::Result<Written> {
    let failed = session.deliveries.totals().failed > 0;
    let is_complete = matches!(ended, Ok(InputEnd::Complete)) && !failed;
    // In a pipeline, Ctrl-C also stops the program that writes the input. The end of the input may
    // then arrive before the signal.
    let mut stopping = signals.clone();
    if is_complete && tokio::time::timeout(SIGNAL_GRACE, stopping.wait()).await.is_err() {
        let totals = session.finish().await?;
        return Ok(Written { records: totals.delivered, signal: None });
    }
    let totals = session.abort().await?;
    let ended = ended?;
    if let Some(error) = totals.first_error {
        return Err(explain(error)).context("transaction aborted: a record was not written");
    }
    message(format!("{}transaction aborted: nothing was committed", over_echo()));
    match ended {
        InputEnd::Invalid(error) => Err(error),
        InputEnd::Complete | InputEnd::RecordFailed => {
            signals.check()?;
            Ok(Written { records: 0, signal: None })
        }
    }
}

/// Merges properties and options; options win.
fn settings(args: &Args) -> anyhow::Result<(ClientConfig, ProducerConfig, Option<RegistryClient>)> {
    let mut properties = Properties::gather(&args.client, Role::Producer)?;
    args.sending.set(&mut properties);
    if let Some(id) = &args.transactional_id {
        properties.set("transactional.id", id);
    }
    if let Some(idempotent) = args.idempotent {
        properties.set("enable.idempotence", idempotent);
    }
    let (client, mut config) = properties.configs(
        Role::Producer,
        args.client.timeout(),
        ProducerConfig::from_properties,
    )?;
    args.sending.apply(&mut config);
    if let Some(name) = args.partitioner {
        config.partitioner = partitioner_by_name(name.name()).map_err(usage)?;
    }
    if !properties.has("max.block.ms") {
        config.max_block = args.client.timeout();
    }
    let registry = args.schemas.is_on().then(|| args.registry.client(&args.client, &properties));
    Ok((client, config, registry.transpose()?.flatten()))
}

/// Why the command stopped reading stdin.
enum InputEnd {
    /// At the end of the input, or after a signal.
    Complete,
    /// After a failed record.
    RecordFailed,
    /// At input that is not a record.
    Invalid(anyhow::Error),
}

/// Turns input into records and sends them.
struct Session {
    parser: RecordParser,
    /// `None`: all of stdin is one record.
    lines: Option<Lines>,
    warned_of_crlf: bool,
    /// Skips blank lines where they cannot be records: in JSON, and with -K.
    skips_blank: bool,
    rate: Option<RateLimiter>,
    deliveries: Deliveries,
    retention: RetentionCheck,
    signals: Signals,
    progress: Progress,
}

impl Session {
    fn new(
        args: &Args,
        parser: RecordParser,
        producer: AnyProducer,
        client: &Client,
        signals: Signals,
        shown: bool,
    ) -> Session {
        let lines = match &args.delimiter {
            Some(delimiter) => Lines::split_at(delimiter),
            None if args.input == Format::Json => Lines::split_at(&LINE_END),
            None => Lines::text(),
        };
        Session {
            // A CR is only space in JSON.
            warned_of_crlf: parser.encodes_values(),
            lines: (args.input != Format::Raw).then_some(lines),
            skips_blank: match args.input {
                Format::Json => true,
                // A blank line is a tombstone where the marker for null is empty.
                Format::Lines if parser.encodes_values() && args.key_separator.is_none() => {
                    args.null_marker.as_ref().is_none_or(|marker| !marker.is_empty())
                }
                Format::Lines => {
                    args.key_separator.as_ref().is_some_and(|s| !s.trim_ascii().is_empty())
                }
                Format::Raw => false,
            },
            parser,
            rate: args.rate.map(|rate| RateLimiter::new(rate, Instant::now())),
            deliveries: Deliveries::new(producer, args.print_offsets.then_some(args.format)),
            retention: RetentionCheck::new(Admin::new(client), args.topic.clone()),
            signals,
            progress: Progress::for_stdin(shown),
        }
    }

    /// Sends the input up to its end, the first invalid record or the first failure.
    async fn send_all(&mut self, mut input: Input) -> anyhow::Result<InputEnd> {
        loop {
            let block = tokio::select! {
                biased;
                block = input.next() => block,
                printed = self.deliveries.print_next() => {
                    printed?;
                    continue;
                }
                // Records can fail while stdin is silent.
                () = tokio::time::sleep(FAILURE_CHECK) => {
                    if self.deliveries.totals().failed > 0 {
                        return Ok(InputEnd::RecordFailed);
                    }
                    continue;
                }
            };
            match block {
                None => return Ok(InputEnd::Complete),
                Some(Err(error)) => return Ok(InputEnd::Invalid(invalid_input(error))),
                Some(Ok(block)) => {
                    if let Some(ended) = self.send_block(&block).await? {
                        return Ok(ended);
                    }
                }
            }
        }
    }

    async fn send_block(&mut self, block: &Block) -> anyhow::Result<Option<InputEnd>> {
        if self.lines.is_none() {
            // Empty input is one empty record here.
            return self.send_one(block.bytes.clone(), block.first).await;
        }
        let mut number = block.first;
        let mut rest = block.bytes.clone();
        while let Some(text) = self.lines.as_mut().and_then(|lines| lines.next(&mut rest)) {
            if let Some(ended) = self.send_one(text, number).await? {
                return Ok(Some(ended));
            }
            number += 1;
        }
        if !self.warned_of_crlf && self.lines.as_ref().is_some_and(Lines::have_crlf) {
            tracing::warn!(
                "stdin has CR LF line ends: klog removes the CR from each record; -D '\\n' keeps it"
            );
            self.warned_of_crlf = true;
        }
        self.deliveries.print_done()?;
        let totals = self.deliveries.totals();
        if totals.delivered > 0 {
            self.retention.warn().await;
        }
        self.progress.advance(block.bytes.len() as u64, totals.delivered);
        Ok((totals.failed > 0).then_some(InputEnd::RecordFailed))
    }

    async fn send_one(&mut self, text: Bytes, number: u64) -> anyhow::Result<Option<InputEnd>> {
        if self.skips_blank && text.trim_ascii().is_empty() {
            return Ok(None);
        }
        let mut parsed = self.parser.parse(text);
        while let Err(record_parser::InvalidRecord::Unfetched { side, id, line }) = parsed {
            if let Err(error) = Box::pin(self.parser.fetch(side, id)).await {
                return Ok(Some(InputEnd::Invalid(error)));
            }
            parsed = self.parser.parse(line);
        }
        let record = match parsed {
            Ok(record) => record,
            Err(error) => return Ok(Some(InputEnd::Invalid(invalid_record(number, error)))),
        };
        if let Some(pause) = self.rate.as_mut().and_then(|rate| rate.next(Instant::now())) {
            tokio::select! {
                () = tokio::time::sleep(pause) => {}
                // A record that is not due yet counts as unread.
                _ = self.signals.wait() => return Ok(Some(InputEnd::Complete)),
            }
        }
        self.retention.note(record.timestamp);
        let accepted = self.deliveries.send(record).await;
        Ok((!accepted).then_some(InputEnd::RecordFailed))
    }

    async fn finish(mut self) -> anyhow::Result<Totals> {
        let totals = self.deliveries.finish().await;
        self.progress.finish();
        if totals.as_ref().is_ok_and(|totals| totals.delivered > 0) {
            self.retention.warn().await;
        }
        totals
    }

    async fn abort(self) -> anyhow::Result<Totals> {
        let totals = self.deliveries.abort().await;
        self.progress.finish();
        totals
    }
}

fn invalid_input(error: InputError) -> anyhow::Error {
    let hint = match &error {
        InputError::Read(_) => return error.into(),
        InputError::NotText { .. } => {
            "save the input as UTF-8; with -D '\\n' klog sends the bytes as they are".to_owned()
        }
        InputError::TooLong { limit: Limit { property, .. }, .. } => format!(
            "raise the limit with -X {property}=BYTES and the topic's max.message.bytes, or set the delimiter with -D"
        ),
    };
    advise(error, hint)
}

fn invalid_record(number: u64, error: record_parser::InvalidRecord) -> anyhow::Error {
    let hint = match error {
        record_parser::InvalidRecord::NoSeparator { .. } => {
            "-K expects a key and a value on each line"
        }
        record_parser::InvalidRecord::Mismatch { .. }
        | record_parser::InvalidRecord::Unfetched { .. } => {
            "each line needs JSON in the shape that `klog consume TOPIC --decode` prints"
        }
        record_parser::InvalidRecord::Json(_) => {
            "`klog consume TOPIC --format json` shows the shape; --input lines accepts any line"
        }
    };
    let error = anyhow::Error::from(error).context(format!("line {number} is not a valid record"));
    advise(error, hint)
}

/// Ends the command with its first error, if there was one.
fn conclude(totals: &Totals, ended: InputEnd, signals: &Signals) -> anyhow::Result<Written> {
    let delivered = count(totals.delivered, "record");
    if let Some(error) = &totals.first_error {
        let counts = format!("{delivered} delivered, {} not", totals.failed);
        return Err(explain(error.clone())).context(counts);
    }
    if let InputEnd::Invalid(error) = ended {
        if totals.delivered > 0 {
            message(format!("klog: {delivered} written before the error"));
        }
        return Err(error);
    }
    Ok(Written { records: totals.delivered, signal: signals.received() })
}
