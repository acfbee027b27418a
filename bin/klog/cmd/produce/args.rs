//! The options of `klog produce`.

use std::path::PathBuf;

use bytes::Bytes;
use clap::ValueEnum;
use klog_base::TopicName;
use klog_console::byte_formats::ByteFormatArgs;
use klog_console::client_args::ClientArgs;
use klog_console::exit::{advise, usage};
use klog_console::output::LineFormat;
use klog_console::producer_args::ProducerArgs;
use klog_console::schemas::RegistryArgs;
use klog_console::values;

use super::encode::EncodeArgs;

/// Write records to a topic, one per line of files or stdin
///
/// While the broker is slow, klog stops reading once its buffer is full (`-X buffer.memory`, 32
/// MiB). On Ctrl-C, klog stops reading, delivers the records that it has read, and exits 130. If a
/// record fails, klog exits 1, names the first undelivered line, and says how --skip continues
/// there. klog waits 2 minutes for a broker that is down (`-X delivery.timeout.ms`), or for
/// --timeout if that is given.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog produce events < /var/log/dpkg.log
  klog produce events -K : --print-offsets pairs.txt
  klog produce people --input csv --key-field id people.csv
  klog produce orders --schema orders-value orders.jsonl
  klog produce events --transactional-id nightly-import day.txt")]
pub struct Args {
    /// The topic to write to
    #[arg(value_parser = values::topic)]
    pub topic: TopicName,

    /// The files to read, in order; - is stdin [default: stdin]
    ///
    /// klog reads each file twice: it checks all lines before it writes the first record. A pipe is
    /// read once, so the lines before an invalid one are written.
    #[arg(value_name = "FILE")]
    pub files: Vec<PathBuf>,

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

    /// Take the key from a field of each JSON value, or a column of CSV
    ///
    /// A string loses its quotes, a number keeps its digits, and null makes a null key. `user.id` is
    /// the field `id` in the object `user`. The value keeps the field.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["key", "key_separator", "value_format"])]
    pub key_field: Option<String>,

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
    /// bytes are data. Without -D, the input is text: klog removes a byte-order mark, converts
    /// UTF-16 with such a mark to UTF-8, and removes the CR of each CR LF if the first line ends with
    /// CR LF. In text without any LF, a CR ends a record.
    #[arg(short = 'D', long, value_name = "STR", value_parser = separator, allow_hyphen_values = true)]
    pub delimiter: Option<Bytes>,

    /// The format of the input
    ///
    /// `json` reads the output of `klog consume --format json` and of `kcat -J`: one of `value`,
    /// `value_base64` and `payload`, and optionally `key` or `key_base64`, `headers` as a list or a
    /// map, `partition` and `timestamp` (null: the record has none; missing: the current time). A key
    /// or value that is no string is written as JSON. klog reports other fields.
    ///
    /// `csv` takes the names from the first row of each file, and leaves out empty rows. Each cell
    /// is a string, and a line break in a cell becomes LF.
    #[arg(long, value_enum, value_name = "FORMAT", default_value = "lines")]
    pub input: InputFormat,

    /// Leave out the first N lines, to continue an import
    ///
    /// The lines count through all files, with blank lines and the header of CSV, which klog still
    /// reads. With -D or --input raw, N counts records.
    #[arg(
        long,
        value_name = "N",
        default_value = "0",
        hide_default_value = true,
        overrides_with = "skip"
    )]
    pub skip: u64,

    /// With --input csv: the separator [default: that of the header]
    ///
    /// klog recognises comma, semicolon, tab and |, and Excel's line `sep=;`.
    #[arg(long, value_name = "CHAR", value_parser = cell_separator)]
    pub csv_separator: Option<u8>,

    /// With --input csv: the columns with numbers, booleans or other JSON
    ///
    /// An empty cell is null. klog stops at a cell that is not JSON, such as 007 or 1,5.
    #[arg(long, value_name = "NAME[,…]", value_delimiter = ',')]
    pub json_columns: Vec<String>,

    /// With --input json: ignore `partition`, use the partitioner
    #[arg(long)]
    pub ignore_partition: bool,

    /// With --input json: ignore `timestamp`, use the current time
    #[arg(long)]
    pub ignore_timestamp: bool,

    /// Write null for each value or cell of CSV equal to STR
    #[arg(long, value_name = "STR", value_parser = values::text, allow_hyphen_values = true)]
    pub null_marker: Option<Bytes>,

    /// With -K: write null for each key equal to STR
    #[arg(long, value_name = "STR", value_parser = values::text, allow_hyphen_values = true, requires = "key_separator")]
    pub null_key_marker: Option<Bytes>,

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
    pub formats: ByteFormatArgs,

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
        let json = self.input == InputFormat::Json;
        let csv = self.input == InputFormat::Csv;
        if json && self.key_separator.is_some() {
            return Err(usage("-K cannot be used with --input json: the JSON has a `key` field"));
        }
        if !json && (self.ignore_partition || self.ignore_timestamp) {
            return Err(usage("--ignore-partition and --ignore-timestamp need --input json"));
        }
        if csv && (self.key_separator.is_some() || self.delimiter.is_some()) {
            let error = usage("-K and -D cannot be used with --input csv");
            return Err(advise(
                error,
                "--key-field names the key's column, and --csv-separator the separator",
            ));
        }
        if csv && self.formats.value_format.is_some() {
            return Err(usage(
                "--value-format cannot be used with --input csv: each value is JSON",
            ));
        }
        if !csv && (self.csv_separator.is_some() || !self.json_columns.is_empty()) {
            return Err(usage("--csv-separator and --json-columns need --input csv"));
        }
        let has_keys =
            self.key.is_some() || self.key_separator.is_some() || self.key_field.is_some();
        if self.formats.key_format.is_some() && !has_keys && !json {
            return Err(usage("--key-format needs keys: -k, -K, --key-field or --input json"));
        }
        if !self.print_offsets && self.format == LineFormat::Json {
            return Err(usage("--format needs --print-offsets"));
        }
        self.schemas.check()
    }

    /// Whether each record goes to the partition that its line names.
    pub fn keeps_partitions(&self) -> bool {
        self.input == InputFormat::Json && !self.ignore_partition && self.partition.is_none()
    }

    /// Whether whole lines are JSON or CSV, in which a CR at the end is never data.
    pub fn has_documents(&self) -> bool {
        match self.input {
            InputFormat::Json | InputFormat::Csv => true,
            InputFormat::Lines => {
                self.key_field.is_some()
                    || (self.schemas.has_value() && self.key_separator.is_none())
            }
            InputFormat::Raw => false,
        }
    }

    /// Whether a blank line cannot be a record.
    pub fn skips_blank_lines(&self) -> bool {
        let is_never_empty =
            self.has_documents() || self.formats.value_format.is_some_and(|it| !it.may_be_empty());
        match (self.input, &self.key_separator) {
            (InputFormat::Json | InputFormat::Csv, _) => true,
            (InputFormat::Lines, Some(separator)) => !separator.trim_ascii().is_empty(),
            // A blank line is a tombstone where the marker for null is empty.
            (InputFormat::Lines, None) => {
                is_never_empty && self.null_marker.as_ref().is_none_or(|marker| !marker.is_empty())
            }
            (InputFormat::Raw, _) => false,
        }
    }

    /// Tells a user who types the input how klog splits it.
    pub fn describe_input(&self) -> String {
        let quoted = |bytes: &Bytes| format!("{:?}", String::from_utf8_lossy(bytes));
        match (self.input, &self.key_separator, &self.delimiter) {
            (InputFormat::Raw, ..) => "type one record".to_owned(),
            (_, _, Some(delimiter)) => format!("type records, {} ends each", quoted(delimiter)),
            (InputFormat::Csv, ..) => "type the header, and one row per line".to_owned(),
            (InputFormat::Json, ..) => "type one JSON record per line".to_owned(),
            (InputFormat::Lines, Some(separator), _) => {
                format!("type one record per line, {} after the key", quoted(separator))
            }
            (InputFormat::Lines, None, _) => "type one record per line".to_owned(),
        }
    }
}

/// `--input`
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum InputFormat {
    /// One record per line
    Lines,
    /// One JSON record per line
    Json,
    /// A header, and one JSON object for each row
    Csv,
    /// Each file, or all of stdin, is one record
    Raw,
}

/// `--partitioner`, with the names of the library.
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

fn cell_separator(text: &str) -> Result<u8, String> {
    match *values::text(text)? {
        [byte] if byte.is_ascii() && !b"\" \r\n".contains(&byte) => Ok(byte),
        _ => Err(r"it must be one character, such as ';' or '\t'".to_owned()),
    }
}

fn separator(text: &str) -> Result<Bytes, String> {
    let bytes = values::text(text)?;
    if bytes.is_empty() { Err("it must have at least one byte".to_owned()) } else { Ok(bytes) }
}
