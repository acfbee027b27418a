//! The documents that describe a cluster's topics and groups, and the search for them in a bucket.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Condition, RemoteError, RemoteFolder};
use klog_base::{TopicId, TopicName};
use klog_config::BucketUrl;
use klog_meta::MAX_NEW_PARTITIONS;

const CLUSTER: &str = "cluster.json";
const TOPIC: &str = "topic.json";
const GROUPS: &str = "groups";
/// With the id, a folder's name then fits the 255 bytes of file systems.
const MAX_NAME_BYTES: usize = 200;

/// The folder of a topic in that of its cluster.
pub fn topic_folder(cluster: &RemoteFolder, name: &str, id: TopicId) -> RemoteFolder {
    cluster.join(&format!("{}-{id}", name.get(..MAX_NAME_BYTES).unwrap_or(name)))
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ClusterDocument {
    pub id: String,
    /// The topics without `remote.storage.enable`, apart from Kafka's internal ones.
    pub local_topics: Vec<String>,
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
}

impl TopicDocument {
    pub async fn load(topic: &RemoteFolder) -> Result<TopicDocument, RemoteError> {
        let found: TopicDocument = topic.require(TOPIC).await?;
        let has_partitions = (1..=100 * MAX_NEW_PARTITIONS).contains(&found.partitions);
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
            catalog.add_topic(&above(topic.url())?, topic).await?;
        } else if has(TOPIC) {
            catalog.add_topic(&above(folder.url())?, folder.clone()).await?;
        } else if has(CLUSTER) {
            catalog.add_cluster(folder).await?;
        } else {
            for name in &listing.folders {
                catalog.add_cluster(&folder.join(name)).await?;
            }
        }
        catalog.topics.sort_by(|a, b| a.document.name.cmp(&b.document.name));
        Ok(catalog)
    }

    /// Ignores the folders of other programs.
    async fn add_cluster(&mut self, cluster: &RemoteFolder) -> Result<(), RemoteError> {
        match cluster.read(CLUSTER).await {
            Ok(Some((document, _))) => self.clusters.push((cluster.clone(), document)),
            Ok(None) => return Ok(()),
            Err(error) if error.is_damage() => self.damage.push(error),
            Err(error) => return Err(error),
        }
        for name in cluster.list().await?.folders {
            if name != GROUPS && name != super::claim::FOLDER {
                self.add_topic(cluster, cluster.join(&name)).await?;
            }
        }
        Ok(())
    }

    async fn add_topic(
        &mut self,
        cluster: &RemoteFolder,
        folder: RemoteFolder,
    ) -> Result<(), RemoteError> {
        match TopicDocument::load(&folder).await {
            Ok(document) => {
                self.topics.push(FoundTopic { folder, cluster: cluster.clone(), document })
            }
            // Some stores list a folder for a while after its last object is gone.
            Err(RemoteError::Missing { .. }) if !has_manifest(&folder).await? => {}
            Err(error) if error.is_damage() => self.damage.push(error),
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

async fn has_manifest(topic: &RemoteFolder) -> Result<bool, RemoteError> {
    let Some(first) = topic.list().await?.folders.into_iter().next() else { return Ok(false) };
    Ok(!topic.join(&first).list().await?.objects.is_empty())
}
