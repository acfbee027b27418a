//! The options of `klog consume`.

use bytes::Bytes;
use clap::ValueEnum;
use clap::builder::NonEmptyStringValueParser;
use klog_base::TopicName;
use klog_client::{Assignor, Isolation, OffsetReset};
use klog_console::client_args::ClientArgs;
use klog_console::exit::{Hint as _, usage};
use klog_console::logging::LogArgs;
use klog_console::output::{RecordFormat, local_time};
use klog_console::schemas::{DecodeArgs, RegistryArgs};
use klog_console::values;
use klog_text::Template;
use regex::bytes::Regex;

/// The options that -h shows.
const COMMON: [&str; 10] = [
    "topics",
    "from",
    "end",
    "max_messages",
    "tail",
    "idle",
    "group",
    "key_separator",
    "format",
    "bootstrap_server",
];

/// Print the records of topics
///
/// Without -e, --until, -n or --idle, klog waits for new records. klog writes records as soon as it has
/// them, so a pipe sees them at once.
#[derive(clap::Args, Clone, Debug)]
#[command(args = LogArgs::for_long_help_only())]
#[command(mut_args = |arg| { let is_common = COMMON.contains(&arg.get_id().as_str()); arg.hide_short_help(!is_common) })]
#[command(after_help = "--help also lists filters, templates, schemas, queues and logins.")]
#[command(after_long_help = "Examples:
  klog consume events --tail 10
  klog consume events -e > events.txt
  klog consume events --format json -e | klog produce copy --input json
  klog consume orders --decode --where '.value.total > 100' --select .value.id
  klog consume orders -g billing >> orders.txt")]
pub struct Args {
    /// The topics to read
    #[arg(required = true, value_name = "TOPIC")]
    pub topics: Vec<String>,

    /// Start at earliest, latest, OFFSET, -N or TIME
    ///
    /// The default is `earliest`, and with a group `stored`: its committed offsets. -N: the last N
    /// records of each partition. TIME: the first record since then, such as 9:00, today, -15m
    /// (ago), RFC 3339 or @UNIX_MS. With a group, a partition starts there when this command gets
    /// it for the first time.
    #[arg(short = 'o', long, value_name = "WHERE", value_parser = values::from, allow_hyphen_values = true)]
    pub from: Option<values::StartPosition>,

    /// Stop at the present end of each partition
    ///
    /// Like --until end. klog fails if it makes no progress for --timeout.
    #[arg(short = 'e', conflicts_with = "until")]
    pub end: bool,

    /// Stop after N printed records
    #[arg(short = 'n', long, value_name = "N")]
    pub max_messages: Option<u64>,

    /// Start with the newest N records, by time
    ///
    /// The N records with the newest timestamps in all partitions together, oldest first. Filters
    /// apply afterwards. klog then waits for new records, unless -e is given.
    #[arg(long, value_name = "N", conflicts_with_all = ["from", "until", "group", "share"])]
    pub tail: Option<u32>,

    /// Stop after this time without a new record
    ///
    /// Units: ms, s, m, h, d. A broker that does not answer is an error, not a quiet time.
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    pub idle: Option<std::time::Duration>,

    /// Where to stop: end, OFFSET, TIME; the record there is not read
    ///
    /// `end` is the end at the start of the command. klog stops in each partition separately. With
    /// a TIME, klog prints the records whose timestamps are between -o and --until, also late ones.
    /// A group skips none: it prints all records up to the first newer one in its partitions.
    #[arg(long, value_name = "WHERE", value_parser = values::until, allow_hyphen_values = true)]
    pub until: Option<values::EndPosition>,

    /// Read only these partitions; not with -g
    #[arg(short, long, value_name = "N[,…]", value_delimiter = ',', value_parser = clap::value_parser!(i32).range(0..))]
    pub partition: Vec<i32>,

    /// Read every topic that matches the regular expression TOPIC
    ///
    /// The expression must match the whole name. It matches internal topics only if it contains
    /// `__`.
    #[arg(short, long)]
    pub regex: bool,

    /// Consume as a member of this consumer group
    ///
    /// The members share the partitions, and continue at the committed offsets. klog commits a
    /// record only after the reader of stdout has taken it: `| head -2` consumes two records.
    #[arg(short, long, value_name = "GROUP", value_parser = NonEmptyStringValueParser::new())]
    pub group: Option<String>,

    /// Print the key and SEP before each value
    #[arg(short = 'K', long, value_name = "SEP", value_parser = values::text, allow_hyphen_values = true)]
    pub key_separator: Option<Bytes>,

    /// plain, json or table [default: plain]
    #[arg(
        long,
        value_enum,
        default_value = "plain",
        hide_default_value = true,
        hide_possible_values = true
    )]
    pub format: RecordFormat,

    /// Format records with a template
    ///
    /// %t topic, %p partition, %o offset, %T timestamp in ms, %d local time, %k key, %v value, %h
    /// headers, %K and %V sizes of key and value in bytes (-1: null), %% a percent sign. Escapes:
    /// \n \t \r \0 \\ \xHH. klog adds no line end.
    #[arg(long, value_name = "STR", value_parser = Template::parse, conflicts_with_all = ["key_separator", "delimiter", "format"], allow_hyphen_values = true)]
    pub template: Option<Template>,

    /// Print only records that a jq expression selects
    ///
    /// The expression sees the record as --format json prints it, with .key and .value parsed if
    /// they are JSON or decoded. If it fails for a record, klog reports that and exits 1 at the end;
    /// a group stops before the record.
    #[arg(
        long = "where",
        value_name = "EXPR",
        allow_hyphen_values = true,
        conflicts_with = "share"
    )]
    pub condition: Option<String>,

    /// Print the results of a jq expression instead of each record
    ///
    /// The expression sees the same as that of --where. Strings have no quotes, unless the format is
    /// json.
    #[arg(long, value_name = "EXPR", allow_hyphen_values = true, conflicts_with_all = ["template", "key_separator", "null_marker", "share"])]
    pub select: Option<String>,

    /// Print only records with a matching key; null does not match
    #[arg(long, value_name = "RE", value_parser = values::pattern, allow_hyphen_values = true)]
    pub key_regex: Option<Regex>,

    /// Print only records with a matching value; null does not match
    #[arg(long, value_name = "RE", value_parser = values::pattern, allow_hyphen_values = true)]
    pub value_regex: Option<Regex>,

    /// Print only records with a header NAME and a matching value
    #[arg(long, value_name = "NAME=RE", value_parser = header_pattern, allow_hyphen_values = true)]
    pub header_regex: Vec<(String, Regex)>,

    /// Print STR for null [default: an empty string]
    #[arg(long, value_name = "STR", default_value = "", hide_default_value = true, value_parser = values::text, allow_hyphen_values = true)]
    pub null_marker: Bytes,

    /// Print STR after each record
    ///
    /// Escapes: \n \t \r \0 \\ \xHH.
    #[arg(short = 'D', long, value_name = "STR", default_value = r"\n", value_parser = values::text, allow_hyphen_values = true)]
    pub delimiter: Bytes,

    /// Which transactional records to read [default: read_committed]
    #[arg(long, value_enum, value_name = "LEVEL")]
    pub isolation: Option<IsolationName>,

    /// Where to continue if an offset does not exist [default: earliest]
    ///
    /// Without --reset, an offset in -o that no partition has reached yet is an error, and a group
    /// whose next records are deleted exits 1 after it has read the rest.
    #[arg(long, value_enum, value_name = "WHERE")]
    pub reset: Option<Reset>,

    /// When to commit offsets [default: auto]
    #[arg(help_heading = "Groups and queues", long, value_enum, value_name = "WHEN")]
    pub commit: Option<Commit>,

    /// How the group assigns partitions [default: cooperative-sticky]
    ///
    /// All members of a group need one assignor in common. With -X group.protocol=consumer the
    /// broker assigns: by its `range` for range, and by `uniform` for the others.
    #[arg(help_heading = "Groups and queues", long, value_enum, value_name = "NAME")]
    pub assignor: Option<AssignorName>,

    /// Join as the static member ID, which keeps its partitions during a restart
    ///
    /// The group reassigns the partitions after session.timeout.ms (45 s).
    #[arg(help_heading = "Groups and queues", long, value_name = "ID", value_parser = NonEmptyStringValueParser::new())]
    pub static_id: Option<String>,

    /// Take records as from a queue: GROUP is a share group
    ///
    /// Any number of members can read one partition. klog accepts a record after the reader of
    /// stdout has taken it. -o counts only for a topic that the group has never read, and -e ends
    /// when the group has finished all records.
    #[arg(help_heading = "Groups and queues", long, conflicts_with_all = ["regex", "commit", "assignor", "static_id", "partition", "reset", "until", "key_regex", "value_regex", "header_regex"])]
    pub share: bool,

    /// Run a shell command for each record, with the value on stdin
    ///
    /// Exit code 0 accepts the record, 75 or a signal releases it for another attempt, and 65
    /// rejects it. Any other code rejects it once the command has proved to work; until then the
    /// record stays in the queue. The command gets KLOG_TOPIC, KLOG_PARTITION, KLOG_OFFSET,
    /// KLOG_DELIVERIES, KLOG_KEY and KLOG_HEADER_<NAME>.
    #[arg(help_heading = "Groups and queues", long, value_name = "COMMAND", requires = "share", value_parser = NonEmptyStringValueParser::new(), conflicts_with_all = ["template", "key_separator", "null_marker", "delimiter", "format", "decode", "schema", "key_schema", "key_format", "value_format"])]
    pub exec: Option<String>,

    /// End a command that runs longer, and release its record
    #[arg(help_heading = "Groups and queues", long, value_name = "DURATION", requires = "exec", value_parser = values::duration)]
    pub exec_timeout: Option<std::time::Duration>,

    /// Run up to N commands at the same time [default: 1]
    #[arg(help_heading = "Groups and queues", long, value_name = "N", requires = "exec", value_parser = clap::value_parser!(u16).range(1..=1000))]
    pub jobs: Option<u16>,

    /// `--reset`, or `auto.offset.reset` from the properties; `None` if neither is set.
    #[arg(skip)]
    pub explicit_reset: Option<OffsetReset>,

    /// The isolation, if an option or a property sets it.
    #[arg(skip)]
    pub explicit_isolation: Option<klog_client::Isolation>,

    #[command(flatten)]
    pub schemas: DecodeArgs,

    #[command(flatten)]
    pub registry: RegistryArgs,

    #[command(flatten)]
    pub client: ClientArgs,
}

impl Args {
    /// Whether each partition has an end.
    pub fn is_bounded(&self) -> bool {
        self.end || self.until.is_some()
    }

    /// Checks the topic names, or with -r the patterns.
    ///
    /// # Errors
    /// A usage error for an invalid one.
    pub fn check_topics(&self) -> anyhow::Result<()> {
        if self.regex { self.patterns().map(drop) } else { self.topic_names().map(drop) }
    }

    /// Refuses a range of time that ends before it starts.
    ///
    /// # Errors
    /// A usage error.
    pub fn check_times(&self) -> anyhow::Result<()> {
        let now = values::now();
        if let Some(values::StartPosition::Time(from)) = self.from
            && let Some(values::EndPosition::Time(until)) = self.until
            && from.at(now) > until.at(now)
        {
            let from = local_time(Some(from.at(now).0));
            let until = local_time(Some(until.at(now).0));
            return Err(usage(format!("-o {from} is after --until {until}")))
                .hint("a time of day alone is today's; add a date for another day");
        }
        Ok(())
    }

    /// Refuses options that need a group, or that contradict one.
    ///
    /// # Errors
    /// A usage error.
    pub fn check_group(&self, has_group: bool) -> anyhow::Result<()> {
        let group_options = [
            ("--share", self.share),
            ("--commit", self.commit.is_some()),
            ("--assignor", self.assignor.is_some()),
            ("--static-id", self.static_id.is_some()),
            ("-o stored", self.from == Some(values::StartPosition::Stored)),
        ];
        if has_group && !self.partition.is_empty() {
            return Err(usage("-p cannot be used with -g: the group assigns the partitions"));
        }
        if has_group && self.tail.is_some() {
            return Err(usage(
                "--tail cannot be used with a group, which continues at its offsets",
            ));
        }
        let invalid = group_options.iter().find(|(_, given)| *given && !has_group);
        invalid.map_or(Ok(()), |(name, _)| Err(usage(format!("{name} needs a group: -g GROUP"))))
    }

    /// The topic names, without -r.
    ///
    /// # Errors
    /// A usage error for an invalid name.
    pub fn topic_names(&self) -> anyhow::Result<Vec<TopicName>> {
        let names = self.topics.iter().map(|name| values::topic(name));
        names
            .collect::<Result<_, _>>()
            .map_err(|e| usage(e.to_string()))
            .hint("-r reads all topics that match a pattern")
    }

    /// The patterns, with -r.
    ///
    /// # Errors
    /// A usage error for an invalid regular expression.
    pub fn patterns(&self) -> anyhow::Result<Vec<regex::Regex>> {
        let pattern = |text: &String| {
            values::whole_name(text).map_err(|why| usage(format!("{text:?} is {why}")))
        };
        self.topics.iter().map(pattern).collect()
    }
}

/// `--commit`
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum Commit {
    /// Every 5 s (auto.commit.interval.ms) and at exit
    Auto,
    /// After each batch, before the next read
    Sync,
    /// After each batch, without waiting, and at exit
    Async,
    /// Never
    None,
}

/// `--assignor`
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum AssignorName {
    /// A range of partitions of each topic
    Range,
    /// All partitions in turn
    #[value(name = "roundrobin")]
    RoundRobin,
    /// Equal numbers of partitions, and few moves
    Sticky,
    /// Like sticky; members keep reading partitions that do not move
    CooperativeSticky,
}

impl AssignorName {
    /// The coordinator's assignor that replaces this one in the consumer protocol.
    pub fn remote_name(self) -> &'static str {
        if matches!(self, AssignorName::Range) { "range" } else { "uniform" }
    }
}

impl From<AssignorName> for Assignor {
    fn from(name: AssignorName) -> Assignor {
        match name {
            AssignorName::Range => Assignor::Range,
            AssignorName::RoundRobin => Assignor::RoundRobin,
            AssignorName::Sticky => Assignor::Sticky,
            AssignorName::CooperativeSticky => Assignor::CooperativeSticky,
        }
    }
}

/// `--reset`
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reset {
    /// The first record
    #[value(aliases = ["oldest", "start", "beginning"])]
    Earliest,
    /// The end
    #[value(aliases = ["newest", "end"])]
    Latest,
    /// Exit with an error
    Error,
}

/// `--isolation`
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
#[value(rename_all = "snake_case")]
pub enum IsolationName {
    /// Committed records, up to the first open transaction
    ReadCommitted,
    /// All records, also aborted ones
    ReadUncommitted,
}

impl From<IsolationName> for Isolation {
    fn from(name: IsolationName) -> Isolation {
        match name {
            IsolationName::ReadCommitted => Isolation::ReadCommitted,
            IsolationName::ReadUncommitted => Isolation::ReadUncommitted,
        }
    }
}

impl From<Reset> for OffsetReset {
    fn from(reset: Reset) -> OffsetReset {
        match reset {
            Reset::Earliest => OffsetReset::Earliest,
            Reset::Latest => OffsetReset::Latest,
            Reset::Error => OffsetReset::Error,
        }
    }
}

fn header_pattern(text: &str) -> Result<(String, Regex), String> {
    let (name, pattern) = values::key_value(text).map_err(|_| "the form is NAME=RE")?;
    Ok((name, values::pattern(&pattern)?))
}
