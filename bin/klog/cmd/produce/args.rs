//! The options of `klog produce`.

use bytes::Bytes;
use clap::ValueEnum;
use klog_base::TopicName;

use super::encode::EncodeArgs;
use crate::client_args::ClientArgs;
use crate::exit::usage;
use crate::output::LineFormat;
use crate::producer_args::ProducerArgs;
use crate::schemas::RegistryArgs;
use crate::values;

/// Write records to a topic, one per line of stdin
///
/// While the broker is slow, klog stops reading once its buffer is full (`-X buffer.memory`, 32
/// MiB). On Ctrl-C, klog stops reading, delivers the records that it has read, and exits 130. If a
/// record fails, klog exits 1 and reports how many records were delivered, how many were not, and
/// the first error.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog produce events < /var/log/dpkg.log
  klog produce events -K : --print-offsets < pairs.txt
  klog produce orders --schema orders-value < orders.jsonl
  klog produce events --transactional-id nightly-import < day.txt")]
pub struct Args {
    /// The topic to write to
    #[arg(value_parser = values::topic)]
    pub topic: TopicName,

    /// Give every record this key
    #[arg(
        short,
        long,
        value_name = "KEY",
        conflicts_with = "key_separator",
        allow_hyphen_values = true
    )]
    pub key: Option<String>,

    /// Split each line into key and value at the first SEP
    ///
    /// Escapes: \n \t \r \0 \\ \xHH. klog stops at a line without SEP and reports its number. Blank
    /// lines are ignored.
    #[arg(short = 'K', long, value_name = "SEP", value_parser = separator, allow_hyphen_values = true)]
    pub key_separator: Option<Bytes>,

    /// Add a header to every record; may be repeated
    #[arg(short = 'H', long = "header", value_name = "NAME=VALUE", value_parser = values::key_value, allow_hyphen_values = true)]
    pub headers: Vec<(String, String)>,

    /// Write to this partition
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i32).range(0..))]
    pub partition: Option<i32>,

    /// How to choose the partition [default: murmur2]
    #[arg(long, value_enum, value_name = "NAME")]
    pub partitioner: Option<PartitionerName>,

    #[command(flatten)]
    pub sending: ProducerArgs,

    /// The delimiter that ends each record [default: the end of a line]
    ///
    /// Escapes: \n \t \r \0 \\ \xHH. The last record may lack the delimiter. With -D, all other
    /// bytes are data. Without -D, stdin is text: klog removes a byte-order mark, converts UTF-16
    /// with such a mark to UTF-8, and removes the CR of each CR LF if the first line ends with CR
    /// LF.
    #[arg(short = 'D', long, value_name = "STR", value_parser = separator, allow_hyphen_values = true)]
    pub delimiter: Option<Bytes>,

    /// The format of stdin
    ///
    /// `json` reads the output of `klog consume --format json`: exactly one of `value` and
    /// `value_base64`, at most one of `key` and `key_base64`, and optionally `headers`, `partition`
    /// and `timestamp` (null: the record has none; missing: the current time). Other fields are
    /// ignored.
    #[arg(long, value_enum, value_name = "FORMAT", default_value = "lines")]
    pub input: Input,

    /// With --input json: ignore `partition`, use the partitioner
    #[arg(long)]
    pub ignore_partition: bool,

    /// With --input json: ignore `timestamp`, use the current time
    #[arg(long)]
    pub ignore_timestamp: bool,

    /// Write null for each value equal to STR
    #[arg(long, value_name = "STR", value_parser = values::text, allow_hyphen_values = true)]
    pub null_marker: Option<Bytes>,

    /// Give every record this timestamp [default: the current time]
    ///
    /// RFC 3339 (without a zone: local time), @UNIX_MS, or -15m (ago).
    #[arg(long, value_name = "TIME", value_parser = values::when, allow_hyphen_values = true)]
    pub timestamp: Option<values::TimeSpec>,

    /// Write at most N records a second
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub rate: Option<u64>,

    /// Avoid duplicates when a request is retried [default: true]
    ///
    /// Needs --acks all; with another --acks the default is false.
    #[arg(long, value_name = "BOOL")]
    pub idempotent: Option<bool>,

    /// Write all of the input in one transaction with this transactional id
    ///
    /// klog commits at the end of the input, and aborts on an error or Ctrl-C: consumers with
    /// read_committed see all records or none. The transaction may last for
    /// `-X transaction.timeout.ms` (60000 ms). klog fences an earlier producer with the same id.
    #[arg(long, value_name = "ID", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub transactional_id: Option<String>,

    /// Print topic[partition]@offset for each record
    ///
    /// With --transactional-id, klog prints the lines after the commit.
    #[arg(long)]
    pub print_offsets: bool,

    /// The format of --print-offsets
    #[arg(long, value_enum, default_value = "plain")]
    pub format: LineFormat,

    #[command(flatten)]
    pub schemas: EncodeArgs,

    #[command(flatten)]
    pub registry: RegistryArgs,

    #[command(flatten)]
    pub client: ClientArgs,
}

impl Args {
    /// Refuses options that have no effect together.
    ///
    /// # Errors
    /// A usage error.
    pub fn check(&self) -> anyhow::Result<()> {
        let json = self.input == Input::Json;
        if json && self.key_separator.is_some() {
            return Err(usage("-K cannot be used with --input json: the JSON has a `key` field"));
        }
        if !json && (self.ignore_partition || self.ignore_timestamp) {
            return Err(usage("--ignore-partition and --ignore-timestamp need --input json"));
        }
        if !self.print_offsets && self.format == LineFormat::Json {
            return Err(usage("--format needs --print-offsets"));
        }
        self.schemas.check()
    }

    /// Tells a user who types the input how klog splits it.
    pub fn describe_input(&self) -> String {
        let quoted = |bytes: &Bytes| format!("{:?}", String::from_utf8_lossy(bytes));
        match (self.input, &self.key_separator, &self.delimiter) {
            (Input::Raw, ..) => "type one record".to_owned(),
            (_, _, Some(delimiter)) => format!("type records, {} ends each", quoted(delimiter)),
            (Input::Json, ..) => "type one JSON record per line".to_owned(),
            (Input::Lines, Some(separator), _) => {
                format!("type one record per line, {} after the key", quoted(separator))
            }
            (Input::Lines, None, _) => "type one record per line".to_owned(),
        }
    }
}

/// `--input`
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum Input {
    /// One record per line
    Lines,
    /// One JSON record per line
    Json,
    /// All of stdin is one record
    Raw,
}

/// `--partitioner`
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum PartitionerName {
    /// By the key's murmur2 hash, like the Java client; records without a key: sticky
    Murmur2,
    /// One partition per batch, also for records with a key
    Sticky,
    /// Each partition in turn
    RoundRobin,
    /// A random partition
    Random,
    /// By the key's CRC-32 hash, like librdkafka
    Crc32,
}

impl PartitionerName {
    /// The library's name for the partitioner.
    pub fn name(self) -> &'static str {
        match self {
            PartitionerName::Murmur2 => "murmur2",
            PartitionerName::Sticky => "sticky",
            PartitionerName::RoundRobin => "round-robin",
            PartitionerName::Random => "random",
            PartitionerName::Crc32 => "crc32",
        }
    }
}

fn separator(text: &str) -> Result<Bytes, String> {
    let bytes = values::text(text)?;
    if bytes.is_empty() { Err("it must have at least one byte".to_owned()) } else { Ok(bytes) }
}
