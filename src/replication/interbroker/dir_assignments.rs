//! Reports the log directories of replicas to the controller (KIP-858), if this broker has chosen
//! them itself: the controller leaves the choice to brokers with several directories. When a
//! directory fails, the controller knows from this which replicas are lost.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;

use super::fetcher::TopicIdPartition;
use klog_base::{HashMap, TopicId, with_causes};
use klog_image::{ClusterCommand, Command, ReplicaDir};
use klog_partition::Storage;
use klog_wire::assign_replicas_to_dirs::{AssignReplicasToDirsRequest, request};

/// Assignments in one request, as in Kafka.
const AT_MOST: usize = 2000;
/// The pause before a failed request is repeated.
const PAUSE: Duration = Duration::from_millis(500);

/// Sends the assignments until the broker stops. Those that arrive meanwhile share the next request.
pub async fn report_dirs(
    storage: Arc<Storage>,
    broker_epoch: impl Fn() -> i64,
    mut chosen: mpsc::UnboundedReceiver<ReplicaDir>,
) {
    let mut open: HashMap<TopicIdPartition, TopicId> = HashMap::default();
    loop {
        if open.is_empty() {
            let next = chosen.recv().await;
            let Some(ReplicaDir { topic, partition, dir }) = next else { return };
            open.insert(TopicIdPartition { topic, partition }, dir);
        }
        while open.len() < AT_MOST
            && let Ok(ReplicaDir { topic, partition, dir }) = chosen.try_recv()
        {
            open.insert(TopicIdPartition { topic, partition }, dir);
        }
        // Older metadata do not name directories, and the controller refuses them.
        if !storage.image().has_replica_dirs() {
            open.clear();
            continue;
        }
        let request = build(storage.config.node_id, broker_epoch(), &open);
        match storage.store.submit(Command::Cluster(ClusterCommand::AssignDirs(request))).await {
            Ok(_) => open.clear(),
            Err(error) => {
                let error = with_causes(&error);
                tracing::debug!(error, "cannot report the log directories of replicas; retrying");
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
}

fn build(
    broker_id: i32,
    broker_epoch: i64,
    open: &HashMap<TopicIdPartition, TopicId>,
) -> AssignReplicasToDirsRequest {
    let mut dirs: BTreeMap<TopicId, BTreeMap<TopicId, Vec<request::PartitionData>>> =
        BTreeMap::new();
    for (key, dir) in open {
        let partition =
            request::PartitionData { partition_index: key.partition, ..Default::default() };
        dirs.entry(*dir).or_default().entry(key.topic).or_default().push(partition);
    }
    let topic =
        |(topic_id, partitions)| request::TopicData { topic_id, partitions, ..Default::default() };
    let directories = dirs.into_iter().map(|(id, topics)| request::DirectoryData {
        id,
        topics: topics.into_iter().map(topic).collect(),
        ..Default::default()
    });
    AssignReplicasToDirsRequest {
        broker_id,
        broker_epoch,
        directories: directories.collect(),
        ..Default::default()
    }
}
