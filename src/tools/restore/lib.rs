//! `klog topics restore`

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::ops::Range;

use anyhow::{Context as _, anyhow};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use klog_base::TopicName;
use klog_client::{
    Admin, ClusterDescription, CommittedOffset, ConfigResource, GroupOffsets, Isolation, NewTopic,
    OffsetSpec, Role,
};
use klog_config::{BucketUrl, REMOTE_STORAGE_ENABLE, RESTORE_FROM};
use klog_remote::catalog::{
    Catalog, FoundTopic, GroupOffset, cluster_folder, load_offsets, offset_copies,
};
use klog_remote::{Limits, Manifest, RemoteFolder};
use klog_survey::settings;
use serde::Serialize;

use crate::admin_args::{Change, Common};
use crate::bucket::BucketArgs;
use crate::connect::{Properties, connect, explain};
use crate::exit::advise;
use crate::output::{Outcome, count, local_time, note};
use crate::{cluster, omissions, values};

const PARALLEL_REQUESTS: usize = 16;
/// Ends the name of the folder of `--copy`.
const COPIES: &str = "-restored";

/// Bring tiered topics from a bucket into this cluster
///
/// A topic returns with its partitions, its configs, each uploaded record at its offset, and the
/// offsets of its groups as of their last copy. Records that were only on the old cluster's disks
/// are missing. The brokers need klog.remote.url. They read the old records where they are, and
/// never write or delete there. With ACLs, a restore needs permission to alter the cluster.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog topics restore orders --from s3://backups/klog --dry-run
  klog topics restore --all --from s3://backups/klog")]
pub struct Args {
    /// The topics
    #[arg(value_name = "NAME", value_parser = values::topic, required_unless_present = "all")]
    names: Vec<TopicName>,
    /// All topics of other clusters, except deleted ones
    #[arg(long, conflicts_with = "names")]
    all: bool,
    /// The old cluster's klog.remote.url, or the directory of a cluster or a topic in it
    #[arg(long, value_name = "URL", value_parser = BucketUrl::parse)]
    from: BucketUrl,
    /// Replicas per partition [default: as before, as far as there are brokers]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
    replication_factor: Option<i16>,
    /// First copy the objects into this cluster's bucket, so that the old directory can go
    ///
    /// The command needs keys that can write there.
    #[arg(long)]
    copy: bool,
    #[command(flatten)]
    bucket: BucketArgs,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize)]
struct RestoredTopic {
    topic: String,
    change: &'static str,
    from: String,
    partitions: Vec<RestoredPartition>,
    groups: Vec<String>,
}

#[derive(Serialize)]
struct RestoredPartition {
    partition: i32,
    earliest: i64,
    end: i64,
    newest_at: Option<i64>,
    /// The old partition has had at least so many offsets more.
    missing: i64,
    /// The offsets whose objects are gone.
    #[serde(skip)]
    lost: Vec<Range<i64>>,
    #[serde(skip)]
    limits: Option<Limits>,
}

pub async fn run(mut args: Args) -> anyhow::Result<()> {
    let client = &args.common.client;
    let properties = Properties::gather(client, Role::Admin)?;
    let (config, ()) = properties.configs(Role::Admin, client.timeout(), |_| Ok(()))?;
    args.bucket.inherit_tunnel(properties.entries);
    let catalog = args.bucket.catalog(&args.from).await?;
    let admin = Admin::new(&connect(config).await?);
    let target = admin.describe_cluster().await.map_err(explain)?;
    let live = admin.list_topics().await.map_err(explain)?;
    let names: HashMap<_, _> =
        live.iter().map(|topic| (topic.name.as_str(), &topic.name)).collect();
    let live = HashSet::from_iter(live.iter().map(|topic| topic.id.to_string()));
    let topics = choose(&args, &catalog, &target.cluster_id, &live)?;
    let mut outcome = Outcome::new(args.change.dry_run, args.common.format);
    for error in catalog.damage.iter().filter(|_| args.all) {
        omissions::add(error.clone().into());
    }
    let offsets = group_offsets(&topics).await?;
    let brokers = i16::try_from(target.brokers.len()).unwrap_or(i16::MAX);
    let copies = match args.copy {
        true => Some(folder_for_copies(&admin, &args, &target).await?),
        false => None,
    };
    let mut partitions = Vec::new();
    for topic in &topics {
        let offsets = offsets.get(&topic.document.id).map_or(&[][..], Vec::as_slice);
        let replicas =
            args.replication_factor.unwrap_or(topic.document.replication_factor.min(brokers));
        let restored = async {
            if let Some(name) = names.get(topic.document.name.as_str()) {
                return Err(in_the_way(&admin, name, offsets).await);
            }
            check_manifests(topic).await?;
            let copy = match copies.as_ref().filter(|_| !args.change.dry_run) {
                Some(folder) => Some(copy(&admin, topic, replicas, folder).await?),
                None => None,
            };
            let topic = copy.as_ref().unwrap_or(topic);
            restore(&admin, topic, (replicas, offsets), &args).await
        };
        match restored.await {
            Ok(restored) => {
                report(&restored, &mut outcome)?;
                partitions.extend(restored.partitions);
            }
            Err(error) => omissions::add(error),
        }
    }
    // The bucket cannot tell an empty topic from one without a sealed segment.
    if !partitions.is_empty() && partitions.iter().all(|it| it.earliest == it.end) {
        let hint = "brokers upload only sealed segments; `klog mirror` copies all records of a running cluster";
        omissions::add(advise(anyhow!("the bucket has no record of these topics"), hint));
    }
    for (folder, cluster) in catalog.clusters.iter().filter(|_| args.all) {
        let is_source = topics.iter().any(|topic| topic.cluster.url() == folder.url());
        if is_source && !cluster.local_topics.is_empty() {
            let names = cluster.local_topics.join(", ");
            tracing::warn!("these topics were not tiered, and are not in the bucket: {names}");
        }
    }
    Ok(())
}

/// The error for a name that is taken. An interrupted restore may have left groups out.
async fn in_the_way(admin: &Admin, name: &TopicName, offsets: &[GroupOffset]) -> anyhow::Error {
    let groups = Vec::from_iter(BTreeSet::from_iter(offsets.iter().map(|it| it.group.clone())));
    let mut found = admin.list_group_offsets(&groups, false).await;
    found.retain(|(_, it)| it.as_ref().is_ok_and(|it| it.keys().all(|(topic, _)| topic != name)));
    let lacking = Vec::from_iter(found.iter().map(|(group, _)| group.as_str())).join(", ");
    let error = match lacking.is_empty() {
        true => anyhow!("topic {name} already exists"),
        false => {
            anyhow!("topic {name} already exists, without the offsets of these groups: {lacking}")
        }
    };
    advise(
        error,
        "an earlier restore or a client has created it. `klog topics describe` shows its offsets; a new restore needs the name free",
    )
}

/// Reports the partitions whose manifest is gone or outdated. The others return all the same.
async fn check_manifests(topic: &FoundTopic) -> anyhow::Result<()> {
    let check = async |at| (at, Manifest::check_is_current(&topic.partition(at)).await);
    let mut checks =
        stream::iter(0..topic.document.partitions).map(check).buffered(PARALLEL_REQUESTS);
    let (name, url) = (&topic.document.name, klog_base::quoted(topic.folder.url().to_string()));
    while let Some((at, checked)) = checks.next().await {
        match checked {
            Err(error) if error.is_damage() => omissions::add(advise(
                anyhow!(error).context(format!("{name}-{at} may lack uploaded records")),
                format!(
                    "`klog dump-segment --repair --in-place {url} -p {at}` adds intact segments for the next restore"
                ),
            )),
            checked => checked?,
        }
    }
    Ok(())
}

/// The folder beside this cluster's own. Its brokers only read there, as in any source of a restore.
async fn folder_for_copies(
    admin: &Admin,
    args: &Args,
    target: &ClusterDescription,
) -> anyhow::Result<RemoteFolder> {
    let broker = target.brokers.first().map(|broker| ConfigResource::Broker(Some(broker.id)));
    let configs = settings::configs(admin, broker.into_iter()).await.into_values().next();
    let configs = configs.transpose().map_err(explain)?.unwrap_or_default();
    let url = settings::value(&configs, "klog.remote.url").and_then(|it| BucketUrl::parse(it).ok());
    let url = url.context("the brokers have no klog.remote.url to copy the records to")?;
    Ok(cluster_folder(&args.bucket.open(&url)?, &format!("{}{COPIES}", target.cluster_id)))
}

async fn copy(
    admin: &Admin,
    topic: &FoundTopic,
    replicas: i16,
    folder: &RemoteFolder,
) -> anyhow::Result<FoundTopic> {
    let name = TopicName::new(&topic.document.name)?;
    // A topic that is in the way may read an earlier copy.
    create(admin, &name, topic, topic.document.configs.clone(), replicas, true).await?;
    note(format!("copying topic {name} to {}", folder.url()));
    topic.copy_to(folder).await.with_context(|| format!("cannot copy topic {name}"))
}

/// Chooses one topic of the bucket for each name. `live` has the ids of this cluster's topics: new
/// disks may have got the id of the old cluster.
fn choose<'a>(
    args: &Args,
    catalog: &'a Catalog,
    own: &str,
    live: &HashSet<String>,
) -> anyhow::Result<Vec<&'a FoundTopic>> {
    let mut by_name: BTreeMap<&str, Vec<&FoundTopic>> = BTreeMap::new();
    for topic in &catalog.topics {
        let (name, is_addressed) = (&topic.document.name, topic.folder.url().contains(&args.from));
        let is_meant = args.all || args.names.iter().any(|it| it.as_str() == name);
        // The objects of a deleted topic go with its entry in the trash.
        let is_own = live.contains(&topic.document.id)
            || topic.document.is_deleted && topic.cluster.url().name() == own;
        if is_meant && !is_own && (is_addressed || !topic.document.is_deleted) {
            by_name.entry(name).or_default().push(topic);
        }
    }
    let unknown = args.names.iter().find(|name| !by_name.contains_key(name.as_str()));
    if unknown.is_some() || by_name.is_empty() {
        catalog.damage.iter().for_each(|error| tracing::warn!("{error}"));
        let what = unknown.map_or("topic".to_owned(), |name| format!("topic {name}"));
        let error = anyhow!("{} has no {what} of another cluster", args.from);
        let hint = format!(
            "`klog dump-segment {}` lists the topics; `klog topics undelete` brings back those of this cluster",
            klog_base::quoted(args.from.to_string())
        );
        return Err(advise(error, hint));
    }
    // The topic that continues a copy has its records too.
    let is_copy = |topic: &&FoundTopic| topic.cluster.url().name().ends_with(COPIES);
    for found in by_name.values_mut().filter(|found| !found.iter().all(is_copy)) {
        found.retain(|topic| !is_copy(topic));
    }
    let only = |(name, found): (&str, Vec<&'a FoundTopic>)| match found[..] {
        [only] => Ok(only),
        _ => {
            let urls = Vec::from_iter(found.iter().map(|topic| topic.folder.url().to_string()));
            let error = anyhow!("several topics have the name {name}: {}", urls.join(", "));
            Err(advise(error, "--from with the directory of a cluster or of a topic selects one"))
        }
    };
    by_name.into_iter().map(only).collect()
}

/// The copied offsets, by the id of their topic. A damaged copy does not stop the restore.
async fn group_offsets(
    topics: &[&FoundTopic],
) -> anyhow::Result<HashMap<String, Vec<GroupOffset>>> {
    let clusters: HashMap<_, _> = topics.iter().map(|it| (it.cluster.url(), &it.cluster)).collect();
    let mut by_topic: HashMap<String, Vec<GroupOffset>> = HashMap::new();
    for cluster in clusters.into_values() {
        let copies = stream::iter(offset_copies(cluster).await?);
        let mut copies = copies.map(|it| load_offsets(cluster, it)).buffered(PARALLEL_REQUESTS);
        while let Some(copy) = copies.next().await {
            match copy {
                Ok(offsets) => offsets.into_iter().for_each(|offset| {
                    by_topic.entry(offset.topic_id.clone()).or_default().push(offset);
                }),
                Err(error) if error.is_damage() => {
                    omissions::add(
                        anyhow!(error).context("cannot restore the offsets of some groups"),
                    );
                }
                Err(error) => return Err(error.into()),
            }
        }
    }
    Ok(by_topic)
}

async fn restore(
    admin: &Admin,
    topic: &FoundTopic,
    (replicas, offsets): (i16, &[GroupOffset]),
    args: &Args,
) -> anyhow::Result<RestoredTopic> {
    let (name, dry_run) = (TopicName::new(&topic.document.name)?, args.change.dry_run);
    let failed = || format!("cannot restore topic {name}");
    let load = async |partition: i32| {
        let folder = topic.partition(partition);
        let manifest = Manifest::of_partition(&folder).await?;
        let mut lost = manifest.missing_offsets(&folder).await?;
        if !lost.is_empty() {
            // The retention of a running cluster may have deleted them meanwhile.
            let start = Manifest::of_partition(&folder).await?.start;
            lost.retain(|offsets| offsets.end > start);
        }
        if !manifest.strays.is_empty() {
            let url = klog_base::quoted(folder.url().to_string());
            tracing::warn!(
                "{name}-{partition} has records of another branch, which the topic does not get; `klog dump-segment --strays --records {url}` reads them"
            );
        }
        let (earliest, end) = (manifest.start, manifest.end().get());
        let newest_at = manifest.entries.last().map(|last| last.newest_ms);
        let missing = manifest.known_end.saturating_sub(end).max(0);
        let limits = manifest.limits;
        anyhow::Ok(RestoredPartition { partition, earliest, end, newest_at, missing, lost, limits })
    };
    let partitions =
        stream::iter(0..topic.document.partitions).map(load).buffered(PARALLEL_REQUESTS);
    let mut partitions: Vec<RestoredPartition> =
        partitions.try_collect().await.with_context(failed)?;
    let mut configs = topic.document.configs.clone();
    if !add_retention(&mut configs, &partitions) {
        tracing::warn!(
            "the bucket does not have the retention that topic {name} inherited, so the topic gets none; `klog topics alter` sets retention.ms and retention.bytes"
        );
    }
    create(admin, &name, topic, configs, replicas, dry_run).await?;
    for RestoredPartition { partition, lost, .. } in
        partitions.iter().filter(|it| !it.lost.is_empty())
    {
        let offsets = Vec::from_iter(lost.iter().map(|offsets| format!("{offsets:?}"))).join(", ");
        let url = klog_base::quoted(topic.partition(*partition).url().to_string());
        omissions::add(advise(
            anyhow!("the bucket lacks the objects of {name}-{partition} for the offsets {offsets}"),
            format!("`klog dump-segment --verify {url}` lists the objects to bring back"),
        ));
    }
    let mut served = Ok(());
    if !dry_run {
        served = until_served(admin, &name, &mut partitions).await.with_context(|| {
            format!("topic {name} is created, but its brokers do not read the bucket yet; their logs say why")
        });
    }
    let mut groups: BTreeMap<&str, GroupOffsets> = BTreeMap::new();
    for GroupOffset { group, partition, offset, metadata, .. } in offsets {
        let at = usize::try_from(*partition).ok().and_then(|at| partitions.get_mut(at));
        let Some(restored) = at else { continue };
        restored.missing = restored.missing.max(offset.saturating_sub(restored.end));
        // New records get the offsets of the missing ones, and the group must not skip them.
        let committed = CommittedOffset {
            metadata: metadata.clone(),
            ..CommittedOffset::at(restored.end.min(*offset))
        };
        groups.entry(group).or_default().insert((name.clone(), *partition), committed);
    }
    if !args.copy && partitions.iter().any(|it| it.end > it.earliest) {
        note(format!(
            "topic {name} reads its old records in {}; they are lost if the old cluster deletes them",
            topic.folder.url()
        ));
    }
    let mut committed = Vec::new();
    for (group, offsets) in groups {
        let commit = async {
            admin.alter_group_offsets(group, &offsets).await?.into_iter().try_for_each(|(_, it)| it)
        };
        match if dry_run { Ok(()) } else { commit.await } {
            Ok(()) => committed.push(group.to_owned()),
            Err(error) => {
                let lines =
                    offsets.iter().map(|((_, at), it)| format!("partition {at} at {}", it.offset));
                let was = Vec::from_iter(lines).join(", ");
                let error = explain(error)
                    .context(format!("cannot restore group {group} in topic {name}: {was}"));
                omissions::add(advise(
                    error,
                    "stop its members; `klog groups reset` then sets the offsets",
                ));
            }
        }
    }
    let (topic, from) = (name.to_string(), topic.folder.url().to_string());
    served.map(|()| RestoredTopic { topic, change: "restore", from, partitions, groups: committed })
}

/// Gives a topic the longest retention that it had, so that this cluster's defaults delete nothing.
/// Returns false if a limit is unknown, and was lifted therefore.
fn add_retention(configs: &mut BTreeMap<String, String>, partitions: &[RestoredPartition]) -> bool {
    let longest = |limits: Vec<i64>| limits.into_iter().max_by_key(|it| (*it < 0, *it));
    let has_records = partitions.iter().any(|it| it.end > it.earliest);
    let mut is_known = true;
    for (unit, of) in [("ms", (|it| it.0) as fn((i64, i64)) -> i64), ("bytes", |it| it.1)] {
        let limits = || partitions.iter().filter_map(|it| it.limits);
        let (key, local_key) = (format!("retention.{unit}"), format!("local.retention.{unit}"));
        let own = configs.get(&key).and_then(|it| it.trim().parse().ok());
        let total = longest(limits().map(|it| of(it.total)).chain(own).collect());
        is_known &= total.is_some() || !has_records;
        let Some(total) = total.or(has_records.then_some(-1)) else { continue };
        configs.insert(key, total.to_string());
        if let Some(local) = longest(limits().map(|it| of(it.local)).collect()) {
            // -2 follows the total retention.
            let local = if local == total { -2 } else { local };
            configs.entry(local_key).or_insert(local.to_string());
        }
    }
    is_known
}

async fn create(
    admin: &Admin,
    name: &TopicName,
    topic: &FoundTopic,
    mut configs: BTreeMap<String, String>,
    replicas: i16,
    dry_run: bool,
) -> anyhow::Result<()> {
    // These name brokers of the old cluster.
    configs.retain(|key, _| !key.ends_with(".replication.throttled.replicas"));
    configs.insert(REMOTE_STORAGE_ENABLE.to_owned(), "true".to_owned());
    configs.insert(RESTORE_FROM.to_owned(), topic.folder.url().to_string());
    let new = NewTopic {
        name: name.clone(),
        partitions: Some(topic.document.partitions),
        assignments: Vec::new(),
        replication_factor: Some(replicas),
        configs: configs.into_iter().collect(),
    };
    let created = admin.create_topics(&[new], dry_run).await.map_err(explain)?;
    match created.into_iter().find_map(|(_, created)| created.err()) {
        None => Ok(()),
        Some(error) => Err(explain(error).context(format!("cannot restore topic {name}"))),
    }
}

/// Waits until the leaders have read the bucket. A cluster that is alive may have uploaded more by
/// then.
async fn until_served(
    admin: &Admin,
    name: &TopicName,
    partitions: &mut [RestoredPartition],
) -> anyhow::Result<()> {
    let all = Vec::from_iter(partitions.iter().map(|it| (name.clone(), it.partition)));
    let ends =
        cluster::offsets(admin, &all, OffsetSpec::Latest, Isolation::ReadUncommitted).await?;
    for (partition, key) in partitions.iter_mut().zip(&all) {
        let end = ends.get(key).and_then(|found| found.offset).unwrap_or(0);
        anyhow::ensure!(end >= partition.end, "partition {} ends at offset {end}", key.1);
        if end > partition.end {
            note(format!(
                "{name}-{} has grown to offset {end}: a producer or the old cluster is running",
                key.1
            ));
        }
    }
    Ok(())
}

fn report(restored: &RestoredTopic, outcome: &mut Outcome) -> anyhow::Result<()> {
    let RestoredTopic { topic, partitions, groups, .. } = restored;
    let offsets: i64 =
        partitions.iter().fold(0, |sum, it| sum.saturating_add(it.end - it.earliest));
    let (of, groups) = (count(partitions.len(), "partition"), count(groups.len(), "group"));
    let what = format!("topic {topic} with {} in {of}, and {groups}", count(offsets, "offset"));
    outcome.done(restored, format!("restore {what}"), format!("restored {what}"))?;
    for RestoredPartition { partition, end, newest_at, missing, .. } in partitions {
        let newest =
            newest_at.map_or(String::new(), |at| format!(", after {}", local_time(Some(at))));
        let known = match missing {
            0 => String::new(),
            _ => format!(": at least {}", count(*missing, "offset")),
        };
        note(format!("{topic}-{partition} lacks any records from offset {end} on{newest}{known}"));
    }
    Ok(())
}
