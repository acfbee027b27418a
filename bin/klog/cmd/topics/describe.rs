//! `klog topics describe`

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use klog_base::{Order as _, TopicName};
use klog_client::{Admin, ConfigEntry, PartitionDescription, TopicDescription};
use klog_config::REMOTE_STORAGE_ENABLE;
use klog_console::admin_args::{Common, admin};
use klog_console::cluster::{self, Offsets, Partition};
use klog_console::connect::explain;
use klog_console::omissions;
use klog_console::output::{ListFormat, Row, Rows, Stdout, items, local_time, note, or_dash};
use klog_survey::PATIENCE;
use klog_survey::activity::{self, Readers};
use serde::Serialize;

use super::matching::{NameOrPattern, Purpose, name_or_pattern, resolve};
use super::{known_id, none_seen, own_configs};

/// Show the configs, partitions and readers of topics
#[derive(clap::Args, Debug)]
#[command(after_long_help = "A table begins with the configs that the topics set themselves.
It ends with the time of each topic's last record and the groups that read it; JSON has them as
last_timestamp and groups. JSON and plain output have no configs: see `klog topics configs`.
For tiered topics, a second table shows the offsets in the bucket and those on the leader's disk;
JSON has them as local_start and remote_end.

Examples:
  klog topics describe events
  klog topics describe events 'orders-.*' --format json")]
pub struct Args {
    /// The topics, or regular expressions with *, +, ?, | or [ [default: all but internal ones]
    #[arg(value_name = "NAME", value_parser = name_or_pattern)]
    names: Vec<NameOrPattern>,
    /// Only partitions with fewer in-sync replicas than replicas
    #[arg(long, hide = true)]
    under_replicated: bool,
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize)]
struct DescribedPartition {
    topic: String,
    topic_id: Option<String>,
    partition: i32,
    leader: Option<i32>,
    leader_epoch: Option<i32>,
    replicas: Vec<i32>,
    isr: Vec<i32>,
    offline: Vec<i32>,
    earliest: Option<i64>,
    latest: Option<i64>,
    size_bytes: Option<i64>,
    local_start: Option<i64>,
    /// The offset after the last uploaded one.
    remote_end: Option<i64>,
    last_timestamp: Option<i64>,
    /// `None` if they are unknown.
    groups: Option<BTreeSet<String>>,
}

/// The last record and the readers of a topic.
#[derive(Serialize, Default)]
struct TopicActivity {
    topic: String,
    last_record: Option<i64>,
    groups: BTreeSet<String>,
}

impl Row for TopicActivity {
    const HEADER: &'static [&'static str] = &["topic", "last_record", "groups"];
    const TEXT: &'static [&'static str] = &["groups"];

    fn cells(&self) -> Vec<String> {
        let groups = self.groups.iter().cloned().reduce(|all, next| all + ", " + &next);
        vec![self.topic.clone(), local_time(self.last_record), or_dash(&groups)]
    }
}

/// The offsets in each tier of a partition.
#[derive(Serialize)]
struct Tiers {
    topic: String,
    partition: i32,
    remote: String,
    local: String,
}

impl Row for Tiers {
    const HEADER: &'static [&'static str] = &["topic", "partition", "remote", "local"];
    const NUMBERS: &'static [&'static str] = &["partition"];
}

impl DescribedPartition {
    fn tiers(&self) -> Option<Tiers> {
        let range = |from: Option<i64>, to: Option<i64>| {
            or_dash(&from.zip(to).map(|(from, to)| format!("{from}..{to}")))
        };
        Some(Tiers {
            topic: self.topic.clone(),
            partition: self.partition,
            remote: range(self.earliest, self.remote_end),
            local: range(Some(self.local_start?), self.latest),
        })
    }
}

impl Row for DescribedPartition {
    const HEADER: &'static [&'static str] = &[
        "topic",
        "topic_id",
        "partition",
        "leader",
        "leader_epoch",
        "replicas",
        "isr",
        "offline",
        "earliest",
        "latest",
        "size_bytes",
    ];
    const NUMBERS: &'static [&'static str] =
        &["partition", "leader", "leader_epoch", "earliest", "latest", "size_bytes"];
    const WIDE_ONLY: &'static [&'static str] =
        &["topic_id", "leader_epoch", "replicas", "leader", "size_bytes", "isr", "earliest"];

    fn is_bad(&self) -> bool {
        self.leader.is_none() || self.isr.len() < self.replicas.len()
    }
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let names = if args.names.is_empty() {
        let mut all = admin.list_topics().await.map_err(explain)?;
        all.retain(|topic| !topic.internal);
        all.into_iter().map(|topic| topic.name).collect()
    } else {
        resolve(&admin, &args.names, Purpose::Show).await?
    };
    let mut topics = Vec::new();
    for (_, described) in admin.describe_topics(&names).await.map_err(explain)? {
        match described {
            Ok(topic) => topics.push(topic),
            Err(error) => omissions::add(explain(error)),
        }
    }
    if topics.is_empty() && !args.names.is_empty() {
        return Ok(());
    }
    topics.order_by(|a, b| a.name.cmp(&b.name));
    // A user without the right to see configs still sees the partitions.
    let configs = match names.is_empty() {
        true => Vec::new(),
        false => own_configs(&admin, &Vec::from_iter(topics.iter().map(|it| it.name.clone())))
            .await
            .inspect_err(|error| note(format!("cannot show configs: {error}")))
            .unwrap_or_default(),
    };
    let mut contents = Contents::find(&admin, &topics, &configs).await?;
    if args.common.format != ListFormat::Plain && !args.under_replicated && !topics.is_empty() {
        contents.find_activity(&admin, args.common.client.timeout.unwrap_or(PATIENCE)).await;
    }
    if args.common.format == ListFormat::Table && !args.under_replicated {
        print_configs(configs)?;
    }
    let (mut rows, mut tiers) = (Rows::new(args.common.format), Vec::new());
    let mut activities = Vec::new();
    for topic in &topics {
        let mut activity = TopicActivity { topic: topic.name.to_string(), ..Default::default() };
        for partition in &topic.partitions {
            if !args.under_replicated || partition.isr.len() < partition.replicas.len() {
                let row = contents.row(topic, partition);
                tiers.extend(row.tiers());
                activity.last_record = activity.last_record.max(row.last_timestamp);
                activity.groups.extend(row.groups.iter().flatten().cloned());
                rows.push(row)?;
            }
        }
        if activity.last_record.is_some() || !activity.groups.is_empty() {
            activities.push(activity);
        }
    }
    let none = match topics.is_empty() {
        true => &none_seen(&admin).await?,
        false => "all partitions have all their replicas in sync",
    };
    rows.finish_or(|| none.to_owned())?;
    if args.common.format != ListFormat::Table {
        return Ok(());
    }
    print_table("\ntiered storage", tiers)?;
    print_table("\nactivity", activities)
}

fn print_table<R: Row>(title: &str, all: Vec<R>) -> anyhow::Result<()> {
    if all.is_empty() {
        return Ok(());
    }
    let mut rows = Rows::new(ListFormat::Table);
    rows.title(title)?;
    all.into_iter().try_for_each(|row| rows.push(row))?;
    rows.finish()
}

/// `orders: retention.ms=86400000`, for topics with configs of their own.
fn print_configs(configs: Vec<(TopicName, Vec<ConfigEntry>)>) -> anyhow::Result<()> {
    let mut out = Stdout::new();
    for (name, configs) in configs.into_iter().filter(|(_, configs)| !configs.is_empty()) {
        let text =
            |config: ConfigEntry| format!("{}={}", config.name, config.value.unwrap_or_default());
        let mut line = vec![format!("{name}:")];
        line.extend(configs.into_iter().map(text));
        out.buffer().extend_from_slice(items(&line).as_bytes());
    }
    out.flush()
}

/// Offsets and sizes of partitions.
#[derive(Default)]
struct Contents {
    earliest: Offsets,
    latest: Offsets,
    sizes: BTreeMap<Partition, i64>,
    /// The local start and the last uploaded offset of tiered partitions.
    tiers: BTreeMap<Partition, (Option<i64>, Option<i64>)>,
    readers: Option<Readers>,
    last_timestamps: BTreeMap<Partition, Option<i64>>,
}

impl Contents {
    async fn find(
        admin: &Admin,
        topics: &[TopicDescription],
        configs: &[(TopicName, Vec<ConfigEntry>)],
    ) -> anyhow::Result<Contents> {
        // A request for a partition without a leader, or on a failed disk, would fail or wait.
        let online: Vec<Partition> = topics
            .iter()
            .flat_map(|t| t.partitions.iter().map(|p| (t.name.clone(), p)))
            .filter(|(_, p)| p.leader.is_some_and(|leader| !p.offline.contains(&leader)))
            .map(|(name, p)| (name, p.partition))
            .collect();
        let (earliest, latest) = cluster::readable_ends(admin, &online).await?;
        let enables = |it: &ConfigEntry| {
            it.name == REMOTE_STORAGE_ENABLE
                && it.value.as_ref().is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
        };
        let tiered = configs.iter().filter(|(_, configs)| configs.iter().any(enables));
        let tiered = BTreeSet::from_iter(tiered.map(|(name, _)| name));
        let tiered =
            Vec::from_iter(latest.keys().filter(|(name, _)| tiered.contains(name)).cloned());
        // Kafka knows these offsets from 3.9 on.
        let tiers = match tiered.is_empty() {
            true => BTreeMap::new(),
            false => admin.list_tier_offsets(&tiered).await.unwrap_or_default(),
        };
        Ok(Contents { earliest, latest, sizes: sizes(admin).await?, tiers, ..Default::default() })
    }

    async fn find_activity(&mut self, admin: &Admin, within: Duration) {
        self.readers = activity::readers(admin, within).await;
        if self.readers.is_none() {
            note("cannot determine the groups that read these topics");
        }
        let start = |key| self.earliest.get(key).and_then(|it| it.offset);
        let filled = self.latest.iter().filter(|(key, end)| end.offset > start(*key));
        let filled = Vec::from_iter(filled.map(|(key, _)| key.clone()));
        self.last_timestamps = activity::last_timestamps(admin, &filled, within).await;
        if self.last_timestamps.len() < filled.len() {
            note("cannot determine the time of the last record in every partition");
        }
    }

    fn row(
        &self,
        topic: &TopicDescription,
        partition: &PartitionDescription,
    ) -> DescribedPartition {
        let key = (topic.name.clone(), partition.partition);
        let offset = |found: &Offsets| found.get(&key).and_then(|found| found.offset);
        DescribedPartition {
            topic: topic.name.to_string(),
            topic_id: known_id(topic.id),
            partition: partition.partition,
            leader: partition.leader,
            leader_epoch: partition.leader_epoch,
            replicas: partition.replicas.clone(),
            isr: partition.isr.clone(),
            offline: partition.offline.clone(),
            earliest: offset(&self.earliest),
            latest: offset(&self.latest),
            size_bytes: self.sizes.get(&key).copied(),
            last_timestamp: self.last_timestamps.get(&key).copied().flatten(),
            groups: self.readers.as_ref().map(|all| all.get(&key).cloned().unwrap_or_default()),
            local_start: self.tiers.get(&key).and_then(|(start, _)| *start),
            remote_end: self
                .tiers
                .get(&key)
                .and_then(|(_, last)| last.map(|last| last.saturating_add(1))),
        }
    }
}

/// The size of the largest replica of each partition.
async fn sizes(admin: &Admin) -> anyhow::Result<BTreeMap<Partition, i64>> {
    let dirs = match admin.describe_log_dirs().await {
        Err(error) if let Some(reason) = error.withheld() => {
            cluster::note_withheld("sizes", reason);
            Vec::new()
        }
        dirs => dirs.map_err(explain)?,
    };
    Ok(klog_placement::largest_replicas(&dirs))
}
