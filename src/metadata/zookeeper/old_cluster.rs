//! Turns the znodes of a cluster into records of the metadata log.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::{configs, topics, users};
use klog_base::TopicId;
use klog_image::records::cluster::ProducerIdsRecord;
use klog_image::{MetadataRecord, ResourceKind};

/// A znode's content.
#[derive(Clone, Debug, Default)]
pub struct Znode {
    pub data: Vec<u8>,
    /// The number of its changes.
    pub version: i32,
}

/// The znodes of a cluster, by path.
#[derive(Clone, Debug, Default)]
pub struct Znodes {
    all: BTreeMap<String, Znode>,
    /// The paths that only Kafka itself may read.
    pub hidden: Vec<String>,
}

impl Znodes {
    pub fn insert(&mut self, path: &str, znode: Znode) {
        self.all.insert(path.to_owned(), znode);
    }

    pub fn contains(&self, path: &str) -> bool {
        self.all.contains_key(path)
    }

    /// The names of the znodes directly below a path.
    pub(super) fn children<'a>(&'a self, path: &'a str) -> impl Iterator<Item = &'a str> {
        let folder = format!("{path}/");
        let below = self.all.range(folder.clone()..).map(|(path, _)| path.as_str());
        let names = below.map_while(move |path| path.strip_prefix(&*folder));
        names.filter(|name| !name.contains('/'))
    }

    /// The JSON of a znode. `None` if it does not exist or is empty, as Kafka makes those of folders.
    pub(super) fn json<T: DeserializeOwned>(
        &self,
        path: &str,
    ) -> Result<Option<(T, i32)>, InvalidZnode> {
        let Some(znode) = self.all.get(path) else { return Ok(None) };
        if znode.data.is_empty() || znode.data == b"null" {
            return Ok(None);
        }
        let value = serde_json::from_slice(&znode.data);
        let value = value.map_err(|error| InvalidZnode::new(path, error))?;
        Ok(Some((value, znode.version)))
    }
}

/// A znode that klog cannot read.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{path} in ZooKeeper is not valid: {detail}")]
pub struct InvalidZnode {
    pub path: String,
    pub detail: String,
}

impl InvalidZnode {
    pub(super) fn new(path: &str, detail: impl fmt::Display) -> InvalidZnode {
        InvalidZnode { path: path.to_owned(), detail: detail.to_string() }
    }
}

/// A cluster of Kafka 2 or 3, as records of the metadata log.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct OldCluster {
    pub id: String,
    /// The brokers that still run, or whose sessions have not ended yet.
    pub running: Vec<i32>,
    pub records: Vec<MetadataRecord>,
    /// Topics whose deletion had begun.
    pub deleted_topics: BTreeSet<String>,
    /// Metadata without a place in the metadata log, with the reasons.
    pub left_out: Vec<String>,
}

#[derive(Deserialize)]
struct ClusterId {
    id: String,
}

/// The newest block of producer ids that a broker has reserved.
#[derive(Deserialize)]
struct ProducerIds {
    block_end: String,
}

impl OldCluster {
    /// Reads all znodes. `new_id` makes random ids, for topics and ACLs that have none.
    ///
    /// # Errors
    /// A znode is missing or damaged.
    pub fn new(
        znodes: &Znodes,
        mut new_id: impl FnMut() -> TopicId,
    ) -> Result<OldCluster, InvalidZnode> {
        let missing = || InvalidZnode::new("/cluster/id", "it has no id");
        let (ClusterId { id }, _) = znodes.json("/cluster/id")?.ok_or_else(missing)?;
        let running = znodes.children("/brokers/ids").filter_map(|id| id.parse().ok()).collect();
        let deleted_topics = znodes.children("/admin/delete_topics").map(str::to_owned).collect();
        let mut this = OldCluster { id, running, deleted_topics, ..OldCluster::default() };
        topics::read(znodes, &mut this, &mut new_id)?;
        configs::read(znodes, &mut this)?;
        users::read(znodes, &mut this, &mut new_id)?;
        if let Some((ProducerIds { block_end }, _)) = znodes.json(PRODUCER_IDS)? {
            let end: i64 =
                block_end.parse().map_err(|error| InvalidZnode::new(PRODUCER_IDS, error))?;
            let next_producer_id = end.saturating_add(1);
            let record = ProducerIdsRecord { next_producer_id, ..ProducerIdsRecord::default() };
            this.records.push(record.into());
        }
        let hidden =
            |path: &String| format!("{path}: ZooKeeper shows it only to Kafka (zookeeper.set.acl)");
        this.left_out.extend(znodes.hidden.iter().map(hidden));
        Ok(this)
    }

    /// The configs that were set at run time for all brokers, and over them those for this one.
    pub fn broker_configs(&self, id: i32) -> BTreeMap<String, String> {
        let of = |name: String| {
            self.records.iter().filter_map(move |record| match record {
                MetadataRecord::Config(it)
                    if it.resource_type == ResourceKind::Broker as i8
                        && *it.resource_name == *name =>
                {
                    Some((it.name.to_string(), it.value.as_ref()?.to_string()))
                }
                _ => None,
            })
        };
        of(String::new()).chain(of(id.to_string())).collect()
    }

    /// The brokers that have replicas, without this one.
    pub fn others(&self, id: i32) -> BTreeSet<i32> {
        let replicas = self.records.iter().filter_map(|record| match record {
            MetadataRecord::Partition(partition) => Some(&partition.replicas),
            _ => None,
        });
        replicas.flatten().copied().filter(|other| *other != id).collect()
    }

    /// The number of records of some types.
    fn count(&self, is_wanted: impl Fn(&MetadataRecord) -> bool) -> usize {
        self.records.iter().filter(|record| is_wanted(record)).count()
    }
}

const PRODUCER_IDS: &str = "/latest_producer_id_block";

/// Counts the metadata that is taken over.
impl fmt::Display for OldCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use MetadataRecord as R;
        let counts = [
            (self.count(|record| matches!(record, R::Topic(_))), "topics"),
            (self.count(|record| matches!(record, R::Partition(_))), "partitions"),
            (self.count(|record| matches!(record, R::Config(_))), "configs"),
            (self.count(|record| matches!(record, R::AccessControlEntry(_))), "ACLs"),
            (self.count(|record| matches!(record, R::UserScramCredential(_))), "passwords"),
            (self.count(|record| matches!(record, R::ClientQuota(_))), "quotas"),
        ];
        let some = counts.iter().filter(|(count, _)| *count > 0);
        let some: Vec<String> = some.map(|(count, what)| format!("{count} {what}")).collect();
        if some.is_empty() { f.write_str("no topics") } else { f.write_str(&some.join(", ")) }
    }
}

#[cfg(test)]
#[path = "tests.rs"]
mod tests;
