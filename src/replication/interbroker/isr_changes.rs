//! Asks the active controller for the changes of in-sync replicas that this broker's leaders want.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::mpsc;

use super::ClusterContext;
use super::fetcher::TopicIdPartition;
use klog_base::{ErrorCode, HashMap, TopicId, with_causes};
use klog_partition::WantedIsr;
use klog_quorum::ControllerLink;
use klog_replica::IsrAnswer;
use klog_wire::alter_partition::{AlterPartitionRequest, request};

/// Time limit of a request.
const TIMEOUT: Duration = Duration::from_secs(30);
/// Changes in one request.
const AT_MOST: usize = 10_000;
/// The pause before a failed request is repeated.
const PAUSE: Duration = Duration::from_millis(50);

/// Sends the changes until the broker stops. Those that arrive meanwhile share the next request.
pub(crate) async fn run(
    context: Arc<ClusterContext>,
    controller: ControllerLink,
    mut wanted: mpsc::UnboundedReceiver<WantedIsr>,
) {
    let mut open: HashMap<TopicIdPartition, WantedIsr> = HashMap::default();
    loop {
        if open.is_empty() {
            let next = wanted.recv().await;
            let Some(next) = next else { return };
            open.insert(key(&next), next);
        }
        while open.len() < AT_MOST
            && let Ok(next) = wanted.try_recv()
        {
            open.insert(key(&next), next);
        }
        let request = build(&context, open.values());
        let response = controller.call(&request, TIMEOUT).await;
        match response {
            Ok(response) if response.error_code == 0 => {
                for topic in response.topics {
                    for data in topic.partitions {
                        let partition = data.partition_index;
                        let key = TopicIdPartition { topic: topic.topic_id, partition };
                        let Some(answer) = IsrAnswer::from_wire(&data) else { continue };
                        if let Some(asked) = open.remove(&key) {
                            settle(&context, &asked, answer);
                        }
                    }
                }
            }
            Ok(response) => {
                let error = ErrorCode::from_wire(response.error_code);
                tracing::debug!(%error, "the controller refused to change in-sync replicas; retrying");
            }
            Err(error) => {
                let error = with_causes(&error);
                tracing::debug!(error, "cannot change in-sync replicas; retrying");
            }
        }
        // Leaders that were replaced meanwhile want nothing any more.
        open.retain(|_, wanted| {
            let replica = wanted.partition.replica();
            replica.leader().is_some_and(|leader| {
                leader.epoch() == wanted.change.leader_epoch
                    && leader.partition_epoch() == wanted.change.partition_epoch
            })
        });
        if !open.is_empty() {
            tokio::time::sleep(PAUSE).await;
        }
    }
}

fn key(wanted: &WantedIsr) -> TopicIdPartition {
    let partition = &wanted.partition;
    TopicIdPartition { topic: partition.topic_id, partition: partition.id.partition.get() }
}

fn build<'a>(
    context: &ClusterContext,
    wanted: impl Iterator<Item = &'a WantedIsr>,
) -> AlterPartitionRequest {
    let mut topics: BTreeMap<TopicId, Vec<request::PartitionData>> = BTreeMap::new();
    for WantedIsr { partition, change } in wanted {
        let data = change.to_wire(partition.id.partition.get());
        topics.entry(partition.topic_id).or_default().push(data);
    }
    let topics = topics.into_iter().map(|(topic_id, partitions)| request::TopicData {
        topic_id,
        partitions,
        ..Default::default()
    });
    AlterPartitionRequest {
        broker_id: context.config.node_id,
        broker_epoch: context.broker_epoch(),
        topics: topics.collect(),
        ..Default::default()
    }
}

fn settle(context: &ClusterContext, asked: &WantedIsr, answer: IsrAnswer) {
    let WantedIsr { partition, change } = asked;
    let mut replica = partition.replica();
    if let IsrAnswer::Changed { isr, .. } = &answer {
        tracing::info!(partition = %partition.id, in_sync_replicas = ?isr, "in-sync replicas changed");
        let known = replica.leader().map_or(0, |leader| leader.isr().len());
        let count = if isr.len() < known { &context.isr_shrinks } else { &context.isr_expands };
        count.fetch_add(1, Ordering::Relaxed);
    }
    replica.isr_answered(change, answer);
    context.partitions.replication.advance(partition, &mut replica);
}
