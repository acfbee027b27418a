//! The documents that describe a cluster's topics and groups, and the search for them in a bucket.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Condition, Listing, RemoteError, RemoteFolder};
use klog_base::{Order as _, TopicId, TopicName};
use klog_config::BucketUrl;
use klog_image::MAX_NEW_PARTITIONS;

const CLUSTER: &str = "cluster.json";
const TOPIC: &str = "topic.json";
const GROUPS: &str = "groups";
/// With the id, a folder's name then fits the 255 bytes of file systems.
const MAX_NAME_BYTES: usize = 200;
const MAX_PARTITIONS: i32 = 100 * MAX_NEW_PARTITIONS;
/// The length of a topic id as text.
const ID_BYTES: usize = 22;

/// The folder of a cluster in `klog.remote.url`. Kafka allows any text as the id.
pub fn cluster_folder(bucket: &RemoteFolder, cluster_id: &str) -> RemoteFolder {
    bucket.join(&cluster_id.replace(|c| !is_in_cluster_folder(c), "_"))
}

fn is_in_cluster_folder(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-_".contains(c)
}

fn is_topic_folder(name: &str) -> bool {
    let parts = name.split_at_checked(name.len().saturating_sub(ID_BYTES));
    parts.is_some_and(|(topic, id)| topic.ends_with('-') && TopicId::parse(id).is_some())
}

/// Whether the folder of a cluster has that of a topic.
pub(super) async fn has_topics(cluster: &RemoteFolder) -> Result<bool, RemoteError> {
    Ok(cluster.list().await?.folders.iter().any(|name| is_topic_folder(name)))
}

/// The folder of a topic in that of its cluster.
pub fn topic_folder(cluster: &RemoteFolder, name: &str, id: TopicId) -> RemoteFolder {
    cluster.join(&format!("{}-{id}", name.get(..MAX_NAME_BYTES).unwrap_or(name)))
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ClusterDocument {
    pub id: String,
    /// The topics without `remote.storage.enable`, apart from Kafka's internal ones.
    pub local_topics: Vec<String>,
    /// The folders of the other topics, so that a reader misses a lost one.
    #[serde(default)]
    pub folders: Vec<String>,
}

impl ClusterDocument {
    pub async fn store(&self, cluster: &RemoteFolder) -> Result<(), RemoteError> {
        cluster.write(CLUSTER, self, Condition::Always).await.map(drop)
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TopicDocument {
    pub name: String,
    pub id: String,
    pub partitions: i32,
    pub replication_factor: i16,
    /// The configs that the topic sets itself.
    pub configs: BTreeMap<String, String>,
    /// The topic is in the trash.
    pub is_deleted: bool,
    /// How often it has returned from there.
    #[serde(default)]
    pub undeletes: i64,
}

impl TopicDocument {
    pub async fn load(topic: &RemoteFolder) -> Result<TopicDocument, RemoteError> {
        let found: TopicDocument = topic.require(TOPIC).await?;
        let has_partitions = (1..=MAX_PARTITIONS).contains(&found.partitions);
        match TopicName::new(&found.name).is_ok() && has_partitions {
            true => Ok(found),
            false => Err(topic.damaged(TOPIC, "the name or the number of partitions is invalid")),
        }
    }

    pub async fn store(&self, topic: &RemoteFolder) -> Result<(), RemoteError> {
        topic.write(TOPIC, self, Condition::Always).await.map(drop)
    }
}

/// The committed offset of a group in a tiered partition.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct GroupOffset {
    pub group: String,
    pub topic_id: String,
    pub partition: i32,
    pub offset: i64,
    pub metadata: String,
    pub committed_at: i64,
}

/// Replaces the copy of one partition of `__consumer_offsets`.
pub async fn store_offsets(
    cluster: &RemoteFolder,
    partition: i32,
    offsets: &[GroupOffset],
) -> Result<(), RemoteError> {
    let (folder, name) = (cluster.join(GROUPS), format!("{partition}.json"));
    folder.write(&name, &offsets, Condition::Always).await.map(drop)
}

/// The partitions of `__consumer_offsets` that have a copy.
pub async fn offset_copies(cluster: &RemoteFolder) -> Result<Vec<i32>, RemoteError> {
    let names = cluster.join(GROUPS).list().await?.objects;
    Ok(names.iter().filter_map(|name| name.strip_suffix(".json")?.parse().ok()).collect())
}

/// The offsets in one of the [`offset_copies`].
pub async fn load_offsets(
    cluster: &RemoteFolder,
    partition: i32,
) -> Result<Vec<GroupOffset>, RemoteError> {
    cluster.join(GROUPS).require(&format!("{partition}.json")).await
}

#[derive(Clone, Debug)]
pub struct FoundTopic {
    pub folder: RemoteFolder,
    pub cluster: RemoteFolder,
    pub document: TopicDocument,
}

impl FoundTopic {
    pub fn partition(&self, number: i32) -> RemoteFolder {
        self.folder.join(&number.to_string())
    }
}

/// The contents of a bucket.
#[derive(Clone, Debug, Default)]
pub struct Catalog {
    /// By name.
    pub topics: Vec<FoundTopic>,
    pub clusters: Vec<(RemoteFolder, ClusterDocument)>,
    /// The partition that the address names.
    pub partition: Option<i32>,
    /// The documents that are damaged or missing.
    pub damage: Vec<RemoteError>,
}

impl Catalog {
    /// Reads a folder with clusters, or that of a cluster, a topic or a partition.
    ///
    /// # Errors
    /// The store fails.
    pub async fn read(folder: &RemoteFolder) -> Result<Catalog, RemoteError> {
        let mut catalog = Catalog::default();
        let listing = folder.list().await?;
        let has = |name: &str| listing.objects.iter().any(|it| it == name);
        let above = |url: &BucketUrl| folder.other(&url.parent().to_string());
        if has(super::manifest::MANIFEST) {
            catalog.partition = folder.url().name().parse().ok();
            let topic = above(folder.url())?;
            catalog.add_topic(&above(topic.url())?, topic, true).await?;
        } else if has(TOPIC) {
            catalog.add_topic(&above(folder.url())?, folder.clone(), true).await?;
        } else {
            catalog.add_cluster(folder, &listing).await?;
            let is_cluster = has(CLUSTER) || !catalog.topics.is_empty();
            // Leaves out `lost+found`, which only root may read.
            let names =
                listing.folders.iter().filter(|name| name.chars().all(is_in_cluster_folder));
            for name in names.filter(|_| !is_cluster) {
                let cluster = folder.join(name);
                catalog.add_cluster(&cluster, &cluster.list().await?).await?;
            }
        }
        catalog.topics.order_by(|a, b| a.document.name.cmp(&b.document.name));
        Ok(catalog)
    }

    /// Ignores the folders of other programs. A cluster's topics need no `cluster.json`.
    async fn add_cluster(
        &mut self,
        cluster: &RemoteFolder,
        listing: &Listing,
    ) -> Result<(), RemoteError> {
        let mut listed = BTreeSet::new();
        if listing.objects.iter().any(|name| name == CLUSTER) {
            match cluster.require::<ClusterDocument>(CLUSTER).await {
                Ok(document) => {
                    listed.extend(document.folders.iter().filter(|it| !it.contains('/')).cloned());
                    self.clusters.push((cluster.clone(), document));
                }
                Err(error) if error.is_damage() => self.damage.push(error),
                Err(error) => return Err(error),
            }
        }
        let names = BTreeSet::from_iter(listing.folders.iter().chain(&listed));
        for name in names.into_iter().filter(|name| is_topic_folder(name)) {
            self.add_topic(cluster, cluster.join(name), listed.contains(name)).await?;
        }
        Ok(())
    }

    async fn add_topic(
        &mut self,
        cluster: &RemoteFolder,
        folder: RemoteFolder,
        must_exist: bool,
    ) -> Result<(), RemoteError> {
        match TopicDocument::load(&folder).await {
            Ok(mut document) => {
                // The controller describes the topic, and may lag behind the brokers' uploads.
                let uploaded = partition_numbers(&folder).await?.into_iter().max();
                document.partitions = document.partitions.max(uploaded.map_or(0, |last| last + 1));
                self.topics.push(FoundTopic { folder, cluster: cluster.clone(), document })
            }
            // Some stores list a folder for a while after its last object is gone.
            Err(RemoteError::Missing { .. }) if !must_exist && !has_manifest(&folder).await? => {}
            Err(error) if error.is_damage() => self.damage.push(error),
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

async fn partition_numbers(topic: &RemoteFolder) -> Result<Vec<i32>, RemoteError> {
    let numbers = topic.list().await?.folders.into_iter().filter_map(|name| name.parse().ok());
    Ok(numbers.filter(|number| (0..MAX_PARTITIONS).contains(number)).collect())
}

async fn has_manifest(topic: &RemoteFolder) -> Result<bool, RemoteError> {
    let Some(first) = partition_numbers(topic).await?.into_iter().min() else { return Ok(false) };
    Ok(!topic.join(&first.to_string()).list().await?.objects.is_empty())
}
