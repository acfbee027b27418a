//! Options that several tests share.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use bytes::Bytes;
use klog_base::TopicName;
use klog_client::{ClientConfig, Compression, ProducerConfig, Role};
use klog_console::connect::Properties;
use klog_console::exit::{Hint as _, usage};
use klog_console::output::ListFormat;
use klog_console::producer_args::ProducerArgs;
use klog_console::values;
use klog_perf::{Payload, RunLength, SendRate};
use klog_text::lines::{Lines, TextStream};

use super::page::Settings;
use super::report::Test;

/// The duration of a test without --records and --duration.
const DEFAULT_DURATION: Duration = Duration::from_secs(10);

/// The size of a record's value.
const DEFAULT_SIZE: usize = 1024;

/// The records to send, and the producers.
#[derive(clap::Args, Debug, Clone)]
pub struct RecordArgs {
    /// The size of each record's value [default: 1KiB]
    ///
    /// The bytes are random, so compression has no effect. Records have no key.
    #[arg(long, value_name = "SIZE", value_parser = values::size_in_memory, conflicts_with = "payload")]
    record_size: Option<usize>,

    /// Send the lines of a file repeatedly, instead of random bytes
    ///
    /// Use this to measure compression (-z) with realistic records.
    #[arg(long, value_name = "FILE")]
    payload: Option<PathBuf>,

    /// The number of producers, each with its own connections
    #[arg(long, value_name = "N", default_value = "1", value_parser = clap::value_parser!(u16).range(1..))]
    pub producers: u16,

    #[command(flatten)]
    sending: ProducerArgs,
}

impl RecordArgs {
    /// The values of the records.
    ///
    /// # Errors
    /// If the file cannot be read, or is empty.
    pub fn payload(&self) -> anyhow::Result<Payload> {
        let Some(path) = &self.payload else {
            return Ok(Payload::Random(self.record_size.unwrap_or(DEFAULT_SIZE)));
        };
        let mut text =
            std::fs::read(path).with_context(|| format!("cannot read {}", path.display()))?;
        let decoded = TextStream::Undetected.decode(&mut text, 0, true);
        decoded
            .map_err(|why| usage(format!("{} {why}", path.display())))
            .hint("save the file as UTF-8")?;
        let (mut lines, mut text) = (Lines::text(), Bytes::from(text));
        let lines: Vec<Bytes> = std::iter::from_fn(|| lines.next(&mut text)).collect();
        if lines.iter().all(Bytes::is_empty) {
            return Err(usage(format!("{} is empty", path.display())))
                .hint("--payload takes a file of records, one per line");
        }
        Ok(Payload::Lines(lines.into()))
    }

    /// Merges properties and options; options win.
    ///
    /// # Errors
    /// A usage error.
    pub fn configs(
        &self,
        mut properties: Properties,
        transaction_size: Option<u64>,
        timeout: Duration,
    ) -> anyhow::Result<(ClientConfig, ProducerConfig)> {
        self.sending.set(&mut properties);
        if transaction_size.is_some() && !properties.has("transactional.id") {
            properties.set("transactional.id", format!("klog-perf-{}", std::process::id()));
        }
        let (config, mut producer) =
            properties.configs(Role::Producer, timeout, ProducerConfig::from_properties)?;
        self.sending.apply(&mut producer);
        producer.may_reorder = true; // The order of a load does not matter.
        if transaction_size.is_none() && producer.transactional_id.is_some() {
            return Err(usage("transactional.id needs --transaction-size"));
        }
        let (size, limit) = (self.record_size.unwrap_or_default(), producer.max_request_bytes);
        if size > limit {
            let error = usage(format!(
                "a record of {size} bytes is larger than max.request.size, {limit} bytes"
            ));
            return Err(error).hint(
                "raise the limit with -X max.request.size=BYTES and the topic's max.message.bytes",
            );
        }
        if !properties.has("max.block.ms") {
            producer.max_block = timeout;
        }
        Ok((config, producer))
    }
}

impl RecordArgs {
    /// Describes the records and producers for a page.
    pub fn describe(&self, producer: &ProducerConfig) -> Settings {
        let value = match &self.payload {
            Some(path) => format!("the lines of {}", path.display()),
            None => format!("{} random bytes", self.record_size.unwrap_or(DEFAULT_SIZE)),
        };
        vec![
            named("records", value),
            named("producers", self.producers),
            named("acks", format!("{:?}", producer.acks).to_lowercase()),
            named("idempotent", producer.idempotent),
            named("compression", describe_compression(producer.compression)),
            named("batch size", klog_console::output::size(producer.batch_bytes as u64)),
            named("linger", format!("{:?}", producer.linger)),
            named("buffer", klog_console::output::size(producer.buffer_bytes as u64)),
        ]
    }
}

/// The topic to write to.
#[derive(clap::Args, Debug, Clone)]
pub struct TargetArgs {
    /// The topic to write to
    #[arg(long, value_name = "NAME", value_parser = values::topic)]
    pub topic: TopicName,

    /// Create the topic with N partitions if it does not exist
    ///
    /// An existing topic must have N partitions.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    pub partitions: Option<i32>,

    /// Send N records per transaction
    ///
    /// A record counts after the commit of its transaction.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub transaction_size: Option<u64>,
}

/// When a test ends.
#[derive(clap::Args, Debug, Clone)]
pub struct LengthArgs {
    /// Stop after N records
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub records: Option<u64>,

    /// Stop after this time [default: 10s, or no limit with --records]
    ///
    /// Records that are late or in flight get up to 3 more seconds.
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    pub duration: Option<Duration>,

    /// Exclude this time at the start from the results
    ///
    /// It comes on top of --records and --duration.
    #[arg(long, value_name = "DURATION", default_value = "0s", value_parser = values::duration)]
    pub warmup: Duration,
}

/// Describes the length of a test for a page.
pub fn describe_length(length: RunLength) -> Settings {
    let duration = length.duration.map(|duration| named("duration", format!("{duration:?}")));
    let records = length.records.map(|records| named("records to send", records));
    let warm_up = Some(length.warm_up).filter(|warm_up| !warm_up.is_zero());
    let warm_up = warm_up.map(|warm_up| named("warm-up", format!("{warm_up:?}")));
    duration.into_iter().chain(records).chain(warm_up).collect()
}

impl TargetArgs {
    /// Describes the target for a page.
    pub fn describe(&self, servers: &[String], partitions: i32) -> Settings {
        let size = self.transaction_size.map(|size| named("records per transaction", size));
        let servers = named("servers", servers.join(", "));
        let target = [servers, named("topic", &self.topic), named("partitions", partitions)];
        target.into_iter().chain(size).collect()
    }
}

impl LengthArgs {
    /// The length of the run, which always has an end.
    pub fn length(&self) -> RunLength {
        let duration = self.duration.or(self.records.is_none().then_some(DEFAULT_DURATION));
        RunLength { warm_up: self.warmup, records: self.records, duration }
    }
}

/// Where to write the results.
#[derive(clap::Args, Debug, Clone)]
pub struct OutArgs {
    /// The output format
    #[arg(long, value_enum, default_value = "table", display_order = 700)]
    pub format: ListFormat,

    /// Write the latencies of each second to an HdrHistogram log
    ///
    /// HdrHistogram's own tools can read the file. Latencies are in nanoseconds.
    #[arg(long, value_name = "FILE", display_order = 701)]
    pub hdr: Option<PathBuf>,

    /// Write an HTML page with charts
    ///
    /// The page shows throughput and latency over time, latency by percentile, the settings and
    /// this machine. It is one file without external content.
    #[arg(long, value_name = "FILE", display_order = 702)]
    pub html: Option<PathBuf>,
}

impl OutArgs {
    /// Describes a test that writes its results there.
    pub fn test(
        &self,
        name: &'static str,
        rate: SendRate,
        length: RunLength,
        settings: &[Settings],
    ) -> Test {
        let described = match rate {
            SendRate::PerSecond(rate) => format!("{rate} records/s"),
            SendRate::Max => "as fast as possible".to_owned(),
        };
        let (format, html) = (self.format, self.html.clone());
        let mut all = settings.concat();
        all.push(named("rate", described));
        all.extend(describe_length(length));
        Test { name, rate: Some(rate), length, join_time: None, format, html, settings: all }
    }
}

fn describe_compression(compression: Compression) -> String {
    let (codec, level) = match compression {
        Compression::None => ("none", None),
        Compression::Snappy => ("snappy", None),
        Compression::Gzip(level) => ("gzip", level),
        Compression::Lz4(level) => ("lz4", level),
        Compression::Zstd(level) => ("zstd", level),
    };
    level.map_or(codec.to_owned(), |level| format!("{codec}, level {level}"))
}

/// A setting for a page.
pub fn named(name: &str, value: impl ToString) -> (String, String) {
    (name.to_owned(), value.to_string())
}

/// Parses `--rate N|max`.
pub fn send_rate(text: &str) -> Result<SendRate, String> {
    match text {
        "max" => Ok(SendRate::Max),
        number => rate(number).map(SendRate::PerSecond),
    }
}

/// Parses a number of records per second.
pub fn rate(text: &str) -> Result<u64, String> {
    let rate = text.parse().ok().filter(|rate| *rate > 0);
    rate.ok_or_else(|| "the rate is a number of records per second, or max".to_owned())
}
