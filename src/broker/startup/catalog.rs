//! Keeps the bucket's description of the cluster current, so that `klog topics restore` needs nothing
//! else. The active controller describes the topics and deletes the objects of deleted ones; each
//! coordinator copies the offsets of its groups.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, RandomState};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::start_error::StartError;
use klog_base::{HashMap, HashSet, LeaderEpoch, Order as _, TopicId, count, millis, quoted};
use klog_config::{BrokerConfig, Topology};
use klog_dispatch::Node;
use klog_image::records::topics::PartitionRecord;
use klog_image::{Command, ConfigResource, Image, Tiered};
use klog_partition::Tiering;
use klog_remote::catalog::{
    ClusterDocument, GroupOffset, TopicDocument, offset_copies, store_offsets, topic_folder,
};
use klog_remote::{RemoteError, RemoteFolder, bucket_id};

/// The least time between two rounds that changes of the metadata cause.
const GATHER: Duration = Duration::from_millis(50);
/// All documents are written again after so many rounds: a lifecycle rule may expire old objects.
const ROUNDS_PER_REWRITE: u64 = 100;

/// The bucket of `klog.remote.url`, if it is set. Sends no request.
pub(crate) fn open_bucket(config: &BrokerConfig) -> Result<Option<RemoteFolder>, StartError> {
    let url = config.remote.url.as_ref();
    Ok(url.map(|url| RemoteFolder::open(url, &config.remote)).transpose()?)
}

/// Lists the bucket, and changes nothing. Returns a line about it; `None` without a bucket.
///
/// # Errors
/// The store does not answer, or refuses the key.
pub async fn check_bucket(config: &BrokerConfig) -> Result<Option<String>, StartError> {
    let Some(bucket) = open_bucket(config)? else { return Ok(None) };
    let url = bucket.url();
    if url.bucket().is_none() && !Path::new("/").join(url.path()).exists() {
        return Ok(Some(format!(
            "{url} does not exist; a node creates it unless topics are tiered"
        )));
    }
    let clusters = bucket.list().await?.folders.len();
    Ok(Some(format!("{url} can be listed, and has {}", count(clusters, "folder"))))
}

/// Refuses to host tiered partitions without a bucket. Creates the folder that serves as the bucket,
/// until topics rely on it: its absence is an outage then.
pub(crate) fn prepare(config: &BrokerConfig, image: &Image) -> Result<(), StartError> {
    let tiered =
        image.tiered_topics().filter(|it| config.remote.url.is_none() && !it.is_discarded());
    let mut topics = tiered.filter_map(|it| image.topic_by_id(it.id));
    let is_here = |partition: &PartitionRecord| partition.replicas.contains(&config.node_id);
    if let Some(topic) = topics.find(|topic| topic.partitions.iter().any(is_here)) {
        return Err(StartError::NoBucket(topic.name.clone()));
    }
    let url = config.remote.url.as_ref().filter(|url| url.bucket().is_none());
    let Some(url) = url.filter(|_| image.tiered_topics().next().is_none()) else { return Ok(()) };
    let created = std::fs::create_dir_all(format!("/{}", url.path()));
    let failed = |error: std::io::Error| RemoteError::Settings {
        url: url.to_string(),
        detail: error.to_string(),
    };
    Ok(created.map_err(failed)?)
}

pub(crate) fn start(node: &Arc<Node>) {
    let Some(tiering) = node.tiering.as_ref().filter(|it| !it.only_reads) else { return };
    let catalog = Catalog {
        node: node.clone(),
        tiering: tiering.clone(),
        cluster: None,
        topics: HashMap::default(),
        emptied: HashSet::default(),
        offsets: HashMap::default(),
        hasher: RandomState::new(),
    };
    tiering.spawn(catalog.run());
}

/// Whether the bucket knows of a later life of a topic that these metadata have discarded.
fn has_returned(stored: &TopicDocument, entry: Tiered<'_>) -> bool {
    stored.undeletes > entry.undeletes() || entry.is_discarded_before_fork() && !stored.is_deleted
}

/// The documents as this node has written them.
struct Catalog {
    node: Arc<Node>,
    tiering: Arc<Tiering>,
    cluster: Option<ClusterDocument>,
    topics: HashMap<TopicId, TopicDocument>,
    /// The discarded topics whose folders were empty in the last round.
    emptied: HashSet<TopicId>,
    /// For each partition of `__consumer_offsets`: its leader epoch, and the hash of its copy.
    offsets: HashMap<i32, (LeaderEpoch, u64)>,
    hasher: RandomState,
}

impl Catalog {
    async fn run(mut self) {
        let (interval, mut changes) =
            (millis(self.node.config.remote.interval_ms), self.node.store.changes());
        let (mut due, mut rounds) = (Instant::now(), 0_u64);
        loop {
            let is_due = Instant::now() >= due;
            // The replicas report a twin.
            let done = self.round(is_due).await;
            if let Some(error) = done.err().filter(|it| !matches!(it, RemoteError::Twin { .. })) {
                self.tiering.report(
                    &error,
                    "cannot describe the cluster in the bucket",
                    "; retrying",
                );
            }
            if is_due {
                self.tiering.reader.expire();
                (due, rounds) = (Instant::now() + interval, rounds + 1);
                if rounds % ROUNDS_PER_REWRITE == 0 {
                    (self.cluster, self.topics, self.offsets) = Default::default();
                }
            }
            tokio::time::sleep(GATHER).await;
            let _ = tokio::time::timeout_at(due, changes.changed()).await; // either begins a round
        }
    }

    async fn round(&mut self, is_due: bool) -> Result<(), RemoteError> {
        let (node, image) = (self.node.clone(), self.node.image());
        let is_in_charge =
            node.config.topology() == Topology::Standalone || node.active_controller().is_some();
        let is_used = image.tiered_topics().next().is_some() || self.cluster.is_some();
        if is_in_charge {
            self.note_bucket_id(&image).await?;
        }
        self.tiering.follow_bucket_id(&node.image());
        match is_used {
            true => self.tiering.claim().await?,
            false => self.tiering.check_store().await?,
        }
        let mut done = Ok(());
        if is_in_charge && is_used {
            done = self.describe_topics(&image).await;
        } else {
            (self.cluster, self.topics) = Default::default();
        }
        if is_due && is_used {
            done = done.and(self.copy_offsets(&image).await);
        }
        if is_due && is_in_charge {
            done = done.and(self.sweep(&image).await);
        }
        done
    }

    async fn note_bucket_id(&self, image: &Image) -> Result<(), RemoteError> {
        let id = match (image.tiered_topics().next(), image.bucket_id()) {
            (Some(_), None) => {
                let new = TopicId(self.node.os.random_id()).to_string();
                Some(bucket_id::find_or_write(&self.tiering.folder, new).await?)
            }
            (None, Some(_)) => None,
            (Some(_), Some(_)) | (None, None) => return Ok(()),
        };
        if let Err(error) = self.node.store.submit(Command::SetBucketId(id)).await {
            tracing::debug!(%error, "cannot note the id of the bucket; retrying later");
        }
        Ok(())
    }

    async fn describe_topics(&mut self, image: &Image) -> Result<(), RemoteError> {
        self.topics.retain(|id, _| image.tiered(*id).is_some() || image.trashed(*id).is_some());
        for entry in image.tiered_topics() {
            let folder = self.folder_of(entry);
            let known = self.topics.get(&entry.id);
            let document = match image.topic_by_id(entry.id) {
                Some(topic) if !entry.is_discarded() => {
                    let configs = image.configs(&ConfigResource::topic(topic.name.as_str()));
                    let replicas = |it: &PartitionRecord| {
                        it.replicas.len().saturating_sub(it.adding_replicas.len())
                    };
                    TopicDocument {
                        name: topic.name.to_string(),
                        id: topic.id.to_string(),
                        partitions: topic.partitions.len() as i32,
                        replication_factor: topic.partitions.first().map_or(1, replicas) as i16,
                        configs: configs.cloned().unwrap_or_default(),
                        is_deleted: false,
                        undeletes: entry.undeletes(),
                    }
                }
                None if image.trashed(entry.id).is_some()
                    && known.is_none_or(|it| !it.is_deleted) =>
                {
                    match TopicDocument::load(&folder).await {
                        Err(error) if error.is_damage() => continue,
                        Ok(stored) if has_returned(&stored, entry) => continue,
                        stored => TopicDocument { is_deleted: true, ..stored? },
                    }
                }
                _ => continue,
            };
            if known != Some(&document) {
                self.topics.remove(&entry.id);
                document.store(&folder).await?;
                self.topics.insert(entry.id, document);
            }
        }
        self.describe_cluster(image).await
    }

    /// Call this after the topics are described: a reader takes a listed topic without a document for lost.
    async fn describe_cluster(&mut self, image: &Image) -> Result<(), RemoteError> {
        let (mut local_topics, mut folders) = (Vec::new(), Vec::new());
        for topic in image.topics().filter(|it| !it.name.is_internal()) {
            match image.tiered(topic.id) {
                Some(entry) => folders.push(self.folder_of(entry).url().name().to_owned()),
                None => local_topics.push(topic.name.to_string()),
            }
        }
        let cluster = ClusterDocument { id: self.node.cluster_id.clone(), local_topics, folders };
        if self.cluster.as_ref() != Some(&cluster) {
            cluster.store(&self.tiering.folder).await?;
            self.cluster = Some(cluster);
        }
        Ok(())
    }

    fn folder_of(&self, entry: Tiered<'_>) -> RemoteFolder {
        topic_folder(&self.tiering.folder, entry.name(), entry.id)
    }

    /// A folder has to be empty in two rounds: leaders learn of a deletion a little later.
    async fn sweep(&mut self, image: &Image) -> Result<(), RemoteError> {
        let emptied = std::mem::take(&mut self.emptied);
        for entry in image
            .tiered_topics()
            .filter(|entry| self.node.image().may_sweep(entry.id))
            .collect::<Vec<_>>()
        {
            let folder = self.folder_of(entry);
            let has_returned = match TopicDocument::load(&folder).await {
                Err(error) if error.is_damage() => false,
                stored => has_returned(&stored?, entry),
            };
            if has_returned && !emptied.contains(&entry.id) {
                tracing::warn!(
                    "topic {0} was in use after these metadata were copied, so its objects stay; `klog topics restore {0} --from {1}` brings it back",
                    entry.name(),
                    quoted(folder.url().to_string())
                );
            }
            let objects = if has_returned { 0 } else { folder.delete_all().await? };
            if objects > 0 {
                tracing::info!(topic = entry.name(), objects, "deleted {}", folder.url());
            } else if !emptied.contains(&entry.id) {
                self.emptied.insert(entry.id);
            } else if let Err(error) = self.node.store.submit(Command::ForgetTiered(entry.id)).await
            {
                tracing::debug!(%error, "cannot note that a topic's objects are deleted; retrying later");
            }
        }
        Ok(())
    }

    async fn copy_offsets(&mut self, image: &Image) -> Result<(), RemoteError> {
        let tiered = image.tiered_topics().filter(|entry| !entry.is_discarded());
        let ids: BTreeMap<&str, TopicId> = tiered.map(|entry| (entry.name(), entry.id)).collect();
        let mut copies = None;
        for (partition, epoch) in self.node.groups.loaded_partitions() {
            let Some(all) = self.node.groups.offsets_in(partition, |it| ids.contains_key(it))
            else {
                continue;
            };
            let mut offsets =
                Vec::from_iter(all.into_iter().map(|(group, at, committed)| GroupOffset {
                    group: group.to_string(),
                    topic_id: ids[at.topic.as_str()].to_string(),
                    partition: at.partition.get(),
                    offset: committed.offset,
                    metadata: committed.metadata.to_string(),
                    committed_at: committed.committed_at,
                }));
            offsets.order();
            let state = (epoch, self.hasher.hash_one(&offsets));
            if self.offsets.get(&partition) == Some(&state) {
                continue;
            }
            self.offsets.remove(&partition);
            if offsets.is_empty() && copies.is_none() {
                copies = Some(offset_copies(&self.tiering.folder).await?);
            }
            if !offsets.is_empty() || copies.iter().flatten().any(|it| *it == partition) {
                store_offsets(&self.tiering.folder, partition, &offsets).await?;
            }
            self.offsets.insert(partition, state);
        }
        Ok(())
    }
}
