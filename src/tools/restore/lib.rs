//! Brings tiered topics from a bucket into a cluster, with their configs and the offsets of their
//! groups. The brokers read the old objects where they are, so a [`Restore`] only creates each topic
//! with the address of its objects, and waits until the leaders serve them.

mod error;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::ops::Range;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use klog_base::TopicName;
use klog_client::{
    Admin, ClientError, ClusterDescription, CommittedOffset, ConfigResource, GroupOffsets,
    Isolation, NewTopic, OffsetSpec,
};
use klog_config::{BucketUrl, REMOTE_STORAGE_ENABLE, RESTORE_FROM};
use klog_remote::catalog::{
    Catalog, FoundTopic, GroupOffset, cluster_folder, load_offsets, offset_copies,
};
use klog_remote::{Limits, Manifest, RemoteError, RemoteFolder};
use klog_survey::{lookup, settings};
use serde::Serialize;

pub use error::{RestoreError, RestoreNote, ServeFault};

const PARALLEL_REQUESTS: usize = 16;
/// Ends the name of the directory with the copied objects.
const COPIES: &str = "-restored";

pub struct RestoreOptions {
    /// A bucket, or the directory of a cluster or a topic in it.
    pub from: BucketUrl,
    /// Without names, all topics of other clusters, except deleted ones.
    pub names: Vec<TopicName>,
    /// `None` keeps the old number, as far as there are brokers.
    pub replication_factor: Option<i16>,
    pub dry_run: bool,
    pub on_note: fn(RestoreNote),
    /// Gets the failures that do not stop the restore of a topic.
    pub on_omission: fn(RestoreError),
}

/// A restore into one cluster.
pub struct Restore {
    admin: Admin,
    options: RestoreOptions,
    target: ClusterDescription,
    /// The cluster's topics.
    names: HashMap<String, TopicName>,
    /// The ids of these topics: new disks may have got the id of the old cluster.
    ids: HashSet<String>,
    /// The copied offsets, by the id of their topic.
    offsets: HashMap<String, Vec<GroupOffset>>,
    /// The directory that gets a copy of the objects.
    copies: Option<RemoteFolder>,
}

#[derive(Serialize)]
pub struct RestoredTopic {
    pub topic: String,
    pub change: &'static str,
    pub from: String,
    pub partitions: Vec<RestoredPartition>,
    pub groups: Vec<String>,
}

#[derive(Serialize)]
pub struct RestoredPartition {
    pub partition: i32,
    pub earliest: i64,
    pub end: i64,
    pub newest_at: Option<i64>,
    /// The old partition has had at least so many offsets more.
    pub missing: i64,
    /// The offsets whose objects are gone.
    #[serde(skip)]
    lost: Vec<Range<i64>>,
    #[serde(skip)]
    limits: Option<Limits>,
}

impl Restore {
    /// # Errors
    /// If the cluster does not list its brokers and topics.
    pub async fn new(admin: Admin, options: RestoreOptions) -> Result<Restore, ClientError> {
        let target = admin.describe_cluster().await?;
        let live = admin.list_topics().await?;
        let ids = live.iter().map(|topic| topic.id.to_string()).collect();
        let names = live.into_iter().map(|topic| (topic.name.to_string(), topic.name)).collect();
        Ok(Restore { admin, options, target, names, ids, offsets: HashMap::new(), copies: None })
    }

    /// Chooses one topic of the bucket for each name.
    ///
    /// # Errors
    /// If a name has no topic, or several.
    pub fn choose<'a>(&self, catalog: &'a Catalog) -> Result<Vec<&'a FoundTopic>, RestoreError> {
        let RestoreOptions { from, names, .. } = &self.options;
        let mut by_name: BTreeMap<&str, Vec<&FoundTopic>> = BTreeMap::new();
        for topic in &catalog.topics {
            let name = &topic.document.name;
            let is_addressed = topic.folder.url().contains(from);
            let is_meant = names.is_empty() || names.iter().any(|it| it.as_str() == name);
            // The objects of a deleted topic go with its entry in the trash.
            let is_own = self.ids.contains(&topic.document.id)
                || topic.document.is_deleted
                    && topic.cluster.url().name() == self.target.cluster_id;
            if is_meant && !is_own && (is_addressed || !topic.document.is_deleted) {
                by_name.entry(name).or_default().push(topic);
            }
        }
        let unknown = names.iter().find(|name| !by_name.contains_key(name.as_str()));
        if unknown.is_some() || by_name.is_empty() {
            catalog.damage.iter().for_each(|error| tracing::warn!("{error}"));
            let what = unknown.map_or("topic".to_owned(), |name| format!("topic {name}"));
            return Err(RestoreError::NotFound { from: from.to_string(), what });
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
                Err(RestoreError::Ambiguous { topic: name.to_owned(), urls })
            }
        };
        by_name.into_iter().map(only).collect()
    }

    /// Reads the copied offsets of the groups of these topics. A damaged copy is an omission.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn read_group_offsets(&mut self, topics: &[&FoundTopic]) -> Result<(), RemoteError> {
        let clusters: HashMap<_, _> =
            topics.iter().map(|it| (it.cluster.url(), &it.cluster)).collect();
        for cluster in clusters.into_values() {
            let copies = stream::iter(offset_copies(cluster).await?);
            let mut copies = copies.map(|it| load_offsets(cluster, it)).buffered(PARALLEL_REQUESTS);
            while let Some(copy) = copies.next().await {
                match copy {
                    Ok(offsets) => offsets.into_iter().for_each(|offset| {
                        self.offsets.entry(offset.topic_id.clone()).or_default().push(offset);
                    }),
                    Err(error) if error.is_damage() => {
                        (self.options.on_omission)(RestoreError::DamagedOffsets(error));
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(())
    }

    /// The bucket of the cluster's brokers.
    ///
    /// # Errors
    /// If they have none, or do not show their configs.
    pub async fn own_bucket(&self) -> Result<BucketUrl, RestoreError> {
        let broker =
            self.target.brokers.first().map(|broker| ConfigResource::Broker(Some(broker.id)));
        let configs = settings::configs(&self.admin, broker.into_iter()).await.into_values().next();
        let configs = configs.transpose()?.unwrap_or_default();
        let url =
            settings::value(&configs, "klog.remote.url").and_then(|it| BucketUrl::parse(it).ok());
        url.ok_or(RestoreError::NoBucket)
    }

    /// Copies the objects of each topic first, into a directory beside the cluster's own. Its brokers
    /// only read there, as in any source of a restore.
    pub fn copy_into(&mut self, bucket: &RemoteFolder) {
        self.copies = Some(cluster_folder(bucket, &format!("{}{COPIES}", self.target.cluster_id)));
    }

    /// Restores one of the chosen topics.
    ///
    /// # Errors
    /// If the topic is not created, or not served.
    pub async fn topic(&self, topic: &FoundTopic) -> Result<RestoredTopic, RestoreError> {
        let offsets = self.offsets.get(&topic.document.id).map_or(&[][..], Vec::as_slice);
        if let Some(name) = self.names.get(topic.document.name.as_str()) {
            return Err(self.in_the_way(name, offsets).await);
        }
        self.check_manifests(topic).await?;
        let copy = match self.copies.as_ref().filter(|_| !self.options.dry_run) {
            Some(folder) => Some(self.copy(topic, folder).await?),
            None => None,
        };
        self.restore(copy.as_ref().unwrap_or(topic), offsets).await
    }

    /// The error for a name that is taken. An interrupted restore may have left groups out.
    async fn in_the_way(&self, name: &TopicName, offsets: &[GroupOffset]) -> RestoreError {
        let groups = Vec::from_iter(BTreeSet::from_iter(offsets.iter().map(|it| it.group.clone())));
        let mut found = self.admin.list_group_offsets(&groups, false).await;
        found.retain(|(_, it)| {
            it.as_ref().is_ok_and(|it| it.keys().all(|(topic, _)| topic != name))
        });
        let lacking = Vec::from_iter(found.iter().map(|(group, _)| group.as_str())).join(", ");
        if lacking.is_empty() {
            RestoreError::Exists(name.clone())
        } else {
            RestoreError::ExistsWithoutGroups { topic: name.clone(), groups: lacking }
        }
    }

    /// Reports the partitions whose manifest is gone or outdated. The others return all the same.
    async fn check_manifests(&self, topic: &FoundTopic) -> Result<(), RemoteError> {
        let check = async |at| (at, Manifest::check_is_current(&topic.partition(at)).await);
        let mut checks =
            stream::iter(0..topic.document.partitions).map(check).buffered(PARALLEL_REQUESTS);
        while let Some((partition, checked)) = checks.next().await {
            match checked {
                Err(source) if source.is_damage() => {
                    (self.options.on_omission)(RestoreError::OutdatedManifest {
                        topic: topic.document.name.clone(),
                        partition,
                        url: topic.folder.url().to_string(),
                        source: Box::new(source),
                    })
                }
                checked => checked?,
            }
        }
        Ok(())
    }

    async fn copy(
        &self,
        topic: &FoundTopic,
        folder: &RemoteFolder,
    ) -> Result<FoundTopic, RestoreError> {
        let name = TopicName::new(&topic.document.name)?;
        // A topic that is in the way may read an earlier copy.
        self.create(&name, topic, topic.document.configs.clone(), true).await?;
        let to = folder.url().to_string();
        (self.options.on_note)(RestoreNote::Copying { topic: name.clone(), to });
        topic.copy_to(folder).await.map_err(|source| RestoreError::Copy { topic: name, source })
    }

    async fn restore(
        &self,
        topic: &FoundTopic,
        offsets: &[GroupOffset],
    ) -> Result<RestoredTopic, RestoreError> {
        let RestoreOptions { dry_run, on_note, on_omission, .. } = self.options;
        let name = TopicName::new(&topic.document.name)?;
        let failed = |source| RestoreError::Unreadable { topic: name.clone(), source };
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
            let earliest = manifest.start;
            let end = manifest.end().get();
            let newest_at = manifest.entries.last().map(|last| last.newest_ms);
            let missing = manifest.known_end.saturating_sub(end).max(0);
            let limits = manifest.limits;
            Ok::<_, RemoteError>(RestoredPartition {
                partition,
                earliest,
                end,
                newest_at,
                missing,
                lost,
                limits,
            })
        };
        let partitions =
            stream::iter(0..topic.document.partitions).map(load).buffered(PARALLEL_REQUESTS);
        let mut partitions: Vec<RestoredPartition> =
            partitions.try_collect().await.map_err(failed)?;
        let mut configs = topic.document.configs.clone();
        if !add_retention(&mut configs, &partitions) {
            tracing::warn!(
                "the bucket does not have the retention that topic {name} inherited, so the topic gets none; `klog topics alter` sets retention.ms and retention.bytes"
            );
        }
        self.create(&name, topic, configs, dry_run).await?;
        for RestoredPartition { partition, lost, .. } in
            partitions.iter().filter(|it| !it.lost.is_empty())
        {
            let offsets =
                Vec::from_iter(lost.iter().map(|offsets| format!("{offsets:?}"))).join(", ");
            let url = topic.partition(*partition).url().to_string();
            on_omission(RestoreError::MissingObjects {
                topic: name.clone(),
                partition: *partition,
                offsets,
                url,
            });
        }
        let mut served = Ok(());
        if !dry_run {
            served = self.until_served(&name, &partitions).await.map_err(Box::new);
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
        let from = topic.folder.url().to_string();
        if self.copies.is_none() && partitions.iter().any(|it| it.end > it.earliest) {
            on_note(RestoreNote::ReadsOldRecords { topic: name.clone(), from: from.clone() });
        }
        let mut committed = Vec::new();
        for (group, offsets) in groups {
            let commit = async {
                let altered = self.admin.alter_group_offsets(group, &offsets).await?;
                altered.into_iter().try_for_each(|(_, it)| it)
            };
            match if dry_run { Ok(()) } else { commit.await } {
                Ok(()) => committed.push(group.to_owned()),
                Err(source) => {
                    let lines = offsets
                        .iter()
                        .map(|((_, at), it)| format!("partition {at} at {}", it.offset));
                    on_omission(RestoreError::Group {
                        group: group.to_owned(),
                        topic: name.clone(),
                        offsets: Vec::from_iter(lines).join(", "),
                        source: Box::new(source),
                    });
                }
            }
        }
        served.map_err(|source| RestoreError::Unserved { topic: name.clone(), source })?;
        let topic = name.to_string();
        Ok(RestoredTopic { topic, change: "restore", from, partitions, groups: committed })
    }

    async fn create(
        &self,
        name: &TopicName,
        topic: &FoundTopic,
        mut configs: BTreeMap<String, String>,
        dry_run: bool,
    ) -> Result<(), RestoreError> {
        let brokers = i16::try_from(self.target.brokers.len()).unwrap_or(i16::MAX);
        let as_before = topic.document.replication_factor.min(brokers);
        // These name brokers of the old cluster.
        configs.retain(|key, _| !key.ends_with(".replication.throttled.replicas"));
        configs.insert(REMOTE_STORAGE_ENABLE.to_owned(), "true".to_owned());
        configs.insert(RESTORE_FROM.to_owned(), topic.folder.url().to_string());
        let new = NewTopic {
            name: name.clone(),
            partitions: Some(topic.document.partitions),
            assignments: Vec::new(),
            replication_factor: Some(self.options.replication_factor.unwrap_or(as_before)),
            configs: configs.into_iter().collect(),
        };
        let created = self.admin.create_topics(&[new], dry_run).await?;
        match created.into_iter().find_map(|(_, created)| created.err()) {
            None => Ok(()),
            Some(source) => Err(RestoreError::Refused { topic: name.clone(), source }),
        }
    }

    /// Waits until the leaders have read the bucket. A cluster that is alive may have uploaded more by
    /// then.
    async fn until_served(
        &self,
        name: &TopicName,
        partitions: &[RestoredPartition],
    ) -> Result<(), ServeFault> {
        let all = Vec::from_iter(partitions.iter().map(|it| (name.clone(), it.partition)));
        let ends =
            lookup::offsets(&self.admin, &all, OffsetSpec::Latest, Isolation::ReadUncommitted)
                .await?;
        for (partition, key) in partitions.iter().zip(&all) {
            let end = ends.get(key).and_then(|found| found.offset).unwrap_or(0);
            if end < partition.end {
                return Err(ServeFault::Short { partition: key.1, end });
            }
            if end > partition.end {
                (self.options.on_note)(RestoreNote::Grown {
                    topic: name.clone(),
                    partition: key.1,
                    end,
                });
            }
        }
        Ok(())
    }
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
