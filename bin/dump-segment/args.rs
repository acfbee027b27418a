//! The options of `klog dump-segment`.

use std::path::PathBuf;
use std::sync::Arc;

use clap::ValueEnum;
use klog_base::TopicName;
use klog_console::bucket::BucketArgs;
use klog_console::exit::usage;
use klog_console::output::ListFormat;
use klog_console::schemas::{DecodeArgs, RegistryOnlyArgs};
use klog_console::values::{self, Span, TimeSpec};
use klog_forensics::{PartitionDir, ReadAheadOptions};
use klog_os::{Disk, Os};
use regex::bytes::Regex;

/// Show, verify and repair log files; needs no broker
///
/// Reads the files of klog and of Apache Kafka. Shows the batches of a partition, a summary of a
/// data directory, and the content of any other file. Only --repair writes anything. A broker may
/// be running. The exit code is 1 if anything is damaged.
#[derive(clap::Args, Clone, Debug)]
#[command(
    after_long_help = "Tables show local time with its zone; JSON has milliseconds since 1970. Sizes are in bytes.

Examples:
  klog dump-segment klog-data/                         topics, partitions, groups, damage
  klog dump-segment klog-data/orders-0/                the batches of a partition
  klog dump-segment --verify --deep klog-data/         all damage, with repair commands
  klog dump-segment --records --times -2h.. orders-0/  the records of the last two hours
  klog dump-segment --records --format json dead-disk/orders-0/ | klog produce orders --input json"
)]
pub struct Args {
    /// Data directories, partition directories, single files, or s3://BUCKET/PREFIX
    ///
    /// Accepts every file in a Kafka data directory: .log, .index, .timeindex, .txnindex,
    /// .snapshot, checkpoints and others. The directory TOPIC-N is partition N of a topic.
    ///
    /// s3://… and file:///… name the bucket of tiered storage, or the directory of a cluster, a
    /// topic or a partition in it.
    #[arg(required = true, value_name = "PATH")]
    pub paths: Vec<PathBuf>,

    /// Also decompress and check every record; with --batches, --stats and --verify
    ///
    /// Compares the records with the header of their batch. For message formats 0 and 1, also shows
    /// first offsets and record counts.
    #[arg(long, conflicts_with_all = ["records", "index", "repair"])]
    pub deep: bool,

    /// In a bucket: the records that a restored backup or an unclean election has set aside
    #[arg(long, conflicts_with = "repair")]
    pub strays: bool,

    /// Wait for new data until Ctrl-C or -n; with --batches and --records of one partition
    #[arg(long, conflicts_with_all = ["index", "stats", "verify", "repair"])]
    pub follow: bool,

    /// Output format [default: table; plain with --records]
    ///
    /// Plain prints one record value per line with --records, and tab-separated columns otherwise.
    #[arg(long, value_enum, value_name = "FORMAT")]
    pub format: Option<ListFormat>,

    #[command(flatten)]
    pub bucket: BucketArgs,
    /// Takes the place of the machine's disk.
    #[arg(skip)]
    pub bucket_disk: Option<Arc<dyn Disk>>,
    #[command(flatten)]
    pub mode: Mode,

    #[command(flatten)]
    pub records: RecordOptions,

    #[command(flatten)]
    pub filters: Filters,

    #[command(flatten)]
    pub repair: RepairOptions,

    #[command(flatten)]
    pub schemas: DecodeArgs,

    #[command(flatten)]
    pub registry: RegistryOnlyArgs,
}

/// What to show or do. The default is `--batches`, or a summary for a data directory.
#[derive(clap::Args, Clone, Debug)]
#[group(multiple = false)]
pub struct Mode {
    /// Show every batch; the default for partitions and .log files
    #[arg(long, help_heading = "What to show")]
    pub batches: bool,

    /// Show every record
    ///
    /// The JSON format is that of `klog consume` with "file" and "position", and `klog produce
    /// --input json` accepts it. Keys and values of __consumer_offsets, __transaction_state,
    /// __share_group_state and __cluster_metadata are decoded.
    #[arg(long, help_heading = "What to show")]
    pub records: bool,

    /// Show index entries, and whether each one points to its batch
    #[arg(long, help_heading = "What to show")]
    pub index: bool,

    /// Show statistics: records, bytes, codecs, batch sizes, times, producers, gaps
    #[arg(long, help_heading = "What to show")]
    pub stats: bool,

    /// Find damage and print the command that repairs it
    ///
    /// Checks checksums, lengths, the order of offsets and epochs, indexes, producer snapshots and
    /// checkpoints. The exit code is 1 if anything is damaged.
    #[arg(long, help_heading = "What to do")]
    pub verify: bool,

    /// Save all valid batches of damaged partitions, with --to DIR or --in-place
    ///
    /// In a bucket, --in-place rebuilds a lost, damaged or outdated partition.json from the segments.
    #[arg(long, help_heading = "What to do")]
    pub repair: bool,
}

/// Options of `--records`.
#[derive(clap::Args, Clone, Debug)]
#[command(next_help_heading = "With --records")]
pub struct RecordOptions {
    /// Which transactional records to show [default: read_committed]
    ///
    /// klog finds aborted transactions by the markers in the segments, because .txnindex files have
    /// no checksum. With read_committed, the output ends at the first open transaction.
    #[arg(long, value_enum, value_name = "LEVEL", requires = "records")]
    pub isolation: Option<Isolation>,

    /// Also show control records: transaction markers, leader changes, snapshot headers
    #[arg(long, requires = "records")]
    pub control: bool,

    /// Do not decode the records of internal topics
    #[arg(long, requires = "records")]
    pub raw: bool,

    /// Show the SCRAM keys and passwords in the metadata log, as --raw does too
    #[arg(long, requires = "records")]
    pub secrets: bool,

    /// Show only records with a matching key
    #[arg(long, value_name = "RE", value_parser = values::pattern, allow_hyphen_values = true, requires = "records")]
    pub key_regex: Option<Regex>,
}

/// Selects batches and records.
#[derive(clap::Args, Clone, Debug)]
#[command(next_help_heading = "Filters")]
pub struct Filters {
    /// Show only offsets from A up to but excluding B
    ///
    /// A and B are optional. A batch is shown if it contains such an offset.
    #[arg(long, value_name = "A..B", value_parser = values::offsets)]
    pub offsets: Option<Span<i64>>,

    /// Show only timestamps from A up to but excluding B
    ///
    /// A and B are optional. Each is a time in RFC 3339 (local time without a zone), @UNIX_MS, or
    /// an age such as -15m. A batch is shown if it may contain such a timestamp.
    #[arg(long, value_name = "A..B", value_parser = values::times, allow_hyphen_values = true)]
    pub times: Option<Span<TimeSpec>>,

    /// Show only batches of this idempotent producer
    #[arg(long, value_name = "ID")]
    pub producer_id: Option<i64>,

    /// Stop after N batches or records
    #[arg(short = 'n', long = "max", value_name = "N")]
    pub most: Option<u64>,

    /// Only this topic, in a data directory or a bucket
    #[arg(long, value_name = "TOPIC", value_parser = values::topic)]
    pub topic: Option<TopicName>,

    /// Only these partitions, in a data directory or a bucket
    #[arg(short, long, value_name = "N[,…]", value_delimiter = ',', value_parser = clap::value_parser!(i32).range(0..))]
    pub partition: Vec<i32>,
}

impl Filters {
    /// True if the partition is selected.
    pub fn selects(&self, folder: &PartitionDir) -> bool {
        let number = folder.number().is_some_and(|number| self.partition.contains(&number));
        let named = |topic: &TopicName| folder.topic() == topic.as_str();
        self.topic.as_ref().is_none_or(named) && (self.partition.is_empty() || number)
    }
}

/// Options of `--repair`.
#[derive(clap::Args, Clone, Debug)]
#[command(next_help_heading = "With --repair")]
pub struct RepairOptions {
    /// Write clean copies of the partitions into this directory
    #[arg(long, value_name = "DIR", requires = "repair", conflicts_with = "in_place")]
    pub to: Option<PathBuf>,

    /// Replace the partition; the damaged files are kept in PARTITION/damaged-TIME/
    #[arg(long, requires = "repair")]
    pub in_place: bool,

    /// Only show what the repair would do, and which offsets are lost
    #[arg(long, requires = "repair")]
    pub dry_run: bool,
}

/// `--isolation`
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
#[value(rename_all = "snake_case")]
pub enum Isolation {
    /// Committed transactions, up to the first open one
    ReadCommitted,
    /// All records, including those of aborted transactions
    ReadUncommitted,
}

impl Args {
    /// The machine on which the paths are.
    pub fn os(&self) -> Os {
        let real = Os::real();
        Os { disk: self.bucket_disk.clone().unwrap_or(real.disk), ..real }
    }

    pub fn list_format(&self) -> ListFormat {
        self.format.unwrap_or(ListFormat::Table)
    }

    pub fn record_format(&self) -> ListFormat {
        self.format.unwrap_or(ListFormat::Plain)
    }

    /// Records are decoded ahead only if the filters need no timestamp or producer id.
    pub fn read_ahead(&self, threads: usize) -> ReadAheadOptions {
        let Filters { offsets, times, producer_id, .. } = &self.filters;
        let span = offsets.unwrap_or(Span { from: None, to: None });
        let all = span.from.unwrap_or(i64::MIN)..span.to.unwrap_or(i64::MAX);
        let ready = self.deep && times.is_none() && producer_id.is_none();
        ReadAheadOptions { threads, content: if ready { all } else { 0..0 } }
    }

    /// Refuses combinations of options that clap cannot check.
    pub fn check(&self) -> anyhow::Result<()> {
        if self.mode.repair && self.repair.to.is_none() && !self.repair.in_place {
            return Err(usage("--repair needs --to DIR or --in-place"));
        }
        if self.schemas.is_on() && !self.mode.records {
            return Err(usage("--decode, schemas, --key-format and --value-format need --records"));
        }
        if self.follow && self.paths.len() > 1 {
            return Err(usage("--follow accepts only one partition"));
        }
        Ok(())
    }
}
