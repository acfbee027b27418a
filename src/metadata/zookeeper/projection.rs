//! Writes the znodes that Kafka had, for tools that still read ZooKeeper. klog never reads them back,
//! and writes only into a tree that is its own or unused.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::client::CreateMode::{Ephemeral, Persistent};
use super::client::{CallError, Patience, ZooKeeperClient};
use super::{Ensemble, Znode, znodes};
use klog_image::records::topics::PartitionRecord;
use klog_image::{Image, Topic};

/// ZooKeeper removes the znodes of a dead node after this time.
const SESSION: Duration = Duration::from_secs(6);
/// Writes that wait for their answers together.
const WRITES: usize = 500;
const CLUSTER_ID: &str = "/cluster/id";
const CONTROLLER: &str = "/controller";
const CONTROLLER_EPOCH: &str = "/controller_epoch";

/// The reason why a node does not update ZooKeeper.
#[derive(Debug, thiserror::Error)]
pub enum ProjectionError {
    #[error(
        "the znodes belong to the cluster {owner}; end zookeeper.connect with a path of this cluster's own, as in host:2181/klog"
    )]
    Foreign { owner: String },
    #[error(
        "ZooKeeper has brokers or topics, but no {CLUSTER_ID}; if they are this cluster's, create that znode with {own}"
    )]
    Unnamed { own: String },
    #[error(transparent)]
    ZooKeeper(#[from] CallError),
}

/// A node's session with ZooKeeper.
#[derive(Debug)]
pub struct Projection {
    client: ZooKeeperClient,
    /// While this node is the active controller.
    written: Option<Written>,
}

/// The state that the active controller has written.
#[derive(Debug)]
struct Written {
    controller_epoch: i32,
    image: Arc<Image>,
}

/// The data of a znode, and the znodes above it that may be missing too.
struct Write {
    path: String,
    data: String,
    parents: Vec<String>,
}

impl Projection {
    /// Connects, and creates the path at the end of `zookeeper.connect`.
    ///
    /// # Errors
    /// ZooKeeper does not answer, or the znodes there are not those of this cluster.
    pub async fn connect(
        ensemble: &Ensemble,
        cluster_id: &str,
    ) -> Result<Projection, ProjectionError> {
        let client = ZooKeeperClient::connect(ensemble, SESSION, Patience::SessionTimeout).await?;
        client.create_chroot().await?;
        let this = Projection { client, written: None };
        this.claim_tree(cluster_id).await?;
        Ok(this)
    }

    /// Marks an unused tree as this cluster's. Every Kafka since 0.10.1 marks its own.
    async fn claim_tree(&self, cluster_id: &str) -> Result<(), ProjectionError> {
        if self.owner().await?.is_none() {
            for path in ["/brokers/ids", "/brokers/topics"] {
                match self.client.get_children(path).await {
                    // Another node of this cluster may have been quicker.
                    Ok(names) if !names.is_empty() && self.owner().await?.is_none() => {
                        return Err(ProjectionError::Unnamed {
                            own: znodes::cluster_id(cluster_id),
                        });
                    }
                    Ok(_) | Err(CallError::NoNode) => {}
                    Err(error) => return Err(error.into()),
                }
            }
            self.client.create_with_parents("/cluster").await?;
            let own = znodes::cluster_id(cluster_id);
            match self.client.create(CLUSTER_ID, own.as_bytes(), Persistent).await {
                Ok(()) | Err(CallError::NodeExists) => {}
                Err(error) => return Err(error.into()),
            }
        }
        match self.owner().await?.unwrap_or_default() {
            owner if owner == cluster_id => Ok(()),
            owner => Err(ProjectionError::Foreign { owner }),
        }
    }

    /// The id of the cluster that uses the tree.
    async fn owner(&self) -> Result<Option<String>, CallError> {
        match self.client.get_data(CLUSTER_ID).await {
            Ok(Znode { data, .. }) => {
                let json: serde_json::Value = serde_json::from_slice(&data).unwrap_or_default();
                Ok(Some(json["id"].as_str().unwrap_or_default().to_owned()))
            }
            Err(CallError::NoNode) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Waits until the session ends.
    pub async fn ended(&self) {
        self.client.ended().await;
    }

    /// Shows a broker as long as this session lasts.
    ///
    /// # Errors
    /// The session has ended, or ZooKeeper refuses the znode.
    pub async fn show_broker(&self, id: i32, image: &Image, now_ms: i64) -> Result<(), CallError> {
        let Some(broker) = image.broker(id) else { return Ok(()) };
        self.client.create_with_parents("/brokers/ids").await?;
        self.claim(&format!("/brokers/ids/{id}"), &znodes::broker(broker, now_ms)).await
    }

    /// Shows this node as the active controller, or stops that.
    ///
    /// # Errors
    /// As [`Self::show_broker`].
    pub async fn show_controller(
        &mut self,
        id: i32,
        is_active: bool,
        now_ms: i64,
    ) -> Result<(), CallError> {
        if is_active == self.written.is_some() {
            return Ok(());
        }
        if self.written.take().is_some() {
            return match self.client.delete(CONTROLLER).await {
                Ok(()) | Err(CallError::NoNode) => Ok(()),
                Err(error) => Err(error),
            };
        }
        self.claim(CONTROLLER, &znodes::controller(id, now_ms)).await?;
        let controller_epoch = match self.client.get_data(CONTROLLER_EPOCH).await {
            Ok(Znode { data, .. }) => {
                let epoch: i32 = String::from_utf8_lossy(&data).trim().parse().unwrap_or_default();
                epoch.saturating_add(1)
            }
            Err(CallError::NoNode) => 1,
            Err(error) => return Err(error),
        };
        let (path, data) = (CONTROLLER_EPOCH.to_owned(), controller_epoch.to_string());
        self.write_all(vec![Write { path, data, parents: Vec::new() }]).await?;
        self.written = Some(Written { controller_epoch, image: Arc::default() });
        Ok(())
    }

    /// Writes the topics that have changed, if this node is the active controller.
    ///
    /// # Errors
    /// As [`Self::show_broker`].
    pub async fn write(&mut self, image: &Arc<Image>) -> Result<(), CallError> {
        let Some(written) = &self.written else { return Ok(()) };
        let before = written.image.clone();
        let epoch = written.controller_epoch;
        let changes = image.topic_changes(&before);
        let mut deleted: BTreeSet<String> =
            changes.deleted.iter().map(|topic| topic.name.to_string()).collect();
        if *before == Image::default() {
            self.client.create_with_parents("/brokers/topics").await?;
            self.client.create_with_parents("/config/topics").await?;
            deleted.extend(self.client.get_children("/brokers/topics").await?);
            deleted.retain(|name| image.topic(name).is_none());
        }
        for name in &deleted {
            self.delete(name).await?;
        }
        let mut writes = Vec::new();
        for topic in &changes.changed {
            let old = before.topic(&topic.name).filter(|old| old.id == topic.id);
            writes.extend(topic_writes(topic, old.map(|old| &**old), image, epoch));
        }
        self.write_all(writes).await?;
        if let Some(written) = &mut self.written {
            written.image = image.clone();
        }
        Ok(())
    }

    /// Creates a znode that lasts as long as this session. One from an earlier session is replaced.
    async fn claim(&self, path: &str, data: &str) -> Result<(), CallError> {
        loop {
            match self.client.create(path, data.as_bytes(), Ephemeral).await {
                Ok(()) => return Ok(()),
                Err(CallError::NodeExists) => match self.client.delete(path).await {
                    Ok(()) | Err(CallError::NoNode) => {}
                    Err(error) => return Err(error),
                },
                Err(error) => return Err(error),
            }
        }
    }

    async fn write_all(&self, writes: Vec<Write>) -> Result<(), CallError> {
        for some in writes.chunks(WRITES) {
            // Each request is sent when its future is made, and ZooKeeper keeps their order.
            let set = |write: &Write| self.client.set_data(&write.path, write.data.as_bytes());
            let sent: Vec<_> = some.iter().map(set).collect();
            let mut missing = Vec::new();
            for (write, answer) in some.iter().zip(sent) {
                match answer.await {
                    Ok(()) => {}
                    Err(CallError::NoNode) => missing.push(write),
                    Err(error) => return Err(error),
                }
            }
            let mut created = Vec::new();
            for write in missing {
                let parents = write.parents.iter();
                created.extend(parents.map(|path| self.client.create(path, b"", Persistent)));
                created.push(self.client.create(&write.path, write.data.as_bytes(), Persistent));
            }
            for answer in created {
                match answer.await {
                    Ok(()) | Err(CallError::NodeExists) => {}
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(())
    }

    /// Deletes the znodes of a topic.
    async fn delete(&self, topic: &str) -> Result<(), CallError> {
        let partitions = format!("/brokers/topics/{topic}/partitions");
        let numbers = match self.client.get_children(&partitions).await {
            Ok(numbers) => numbers,
            Err(CallError::NoNode) => Vec::new(),
            Err(error) => return Err(error),
        };
        let mut paths = Vec::new();
        for number in numbers {
            paths.push(format!("{partitions}/{number}/state"));
            paths.push(format!("{partitions}/{number}"));
        }
        paths.extend([partitions, format!("/brokers/topics/{topic}")]);
        paths.push(format!("/config/topics/{topic}"));
        for path in paths {
            match self.client.delete(&path).await {
                Ok(()) | Err(CallError::NoNode) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

/// The writes for the changes of a topic.
fn topic_writes(
    topic: &Topic,
    old: Option<&Topic>,
    image: &Image,
    controller_epoch: i32,
) -> Vec<Write> {
    let name = &topic.name;
    let folder = format!("/brokers/topics/{name}");
    let mut writes = Vec::new();
    let replicas = |partition: &PartitionRecord| {
        let PartitionRecord { replicas, adding_replicas, removing_replicas, .. } = partition;
        (replicas.clone(), adding_replicas.clone(), removing_replicas.clone())
    };
    let has_moved = old.is_none_or(|old| {
        !old.partitions.iter().map(replicas).eq(topic.partitions.iter().map(replicas))
    });
    if has_moved {
        let (path, data) = (folder.clone(), znodes::topic(topic));
        writes.push(Write { path, data, parents: Vec::new() });
    }
    let (path, data) = (format!("/config/topics/{name}"), znodes::topic_configs(image, name));
    writes.push(Write { path, data, parents: Vec::new() });
    for (at, partition) in topic.partitions.iter().enumerate() {
        if old.and_then(|old| old.partitions.get(at)) == Some(partition) {
            continue;
        }
        let above = format!("{folder}/partitions");
        let own = format!("{above}/{}", partition.partition_id);
        writes.push(Write {
            path: format!("{own}/state"),
            data: znodes::state(partition, controller_epoch),
            parents: vec![above, own],
        });
    }
    writes
}
