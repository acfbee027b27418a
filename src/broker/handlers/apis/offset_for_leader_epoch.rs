//! OffsetForLeaderEpoch (key 23), v2 to v4. The end offset of the largest epoch up to the requested
//! one (KIP-101, KIP-279); -1 if there is none.

use crate::authorization::{Access, Checked, Guarded, take_refused};
use crate::table::{FIND_EPOCH, FIND_EPOCH_AS_REPLICA};
use klog_auth::CLUSTER_NAME;
use klog_base::{ErrorCode, LeaderEpoch};
use klog_connections::Reply;
use klog_dispatch::{Call, partition_lookup};
use klog_wire::offset_for_leader_epoch::{
    EpochEndOffset, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
    OffsetForLeaderPartition, OffsetForLeaderTopic, OffsetForLeaderTopicResult,
};

pub fn handle(call: Call<OffsetForLeaderEpochRequest>) -> Reply<OffsetForLeaderEpochResponse> {
    let Call { node, request, .. } = call;
    let topics = request.topics.into_iter().map(|topic| {
        let logs = node.partitions.topic(&topic.topic);
        let one = |wanted: &OffsetForLeaderPartition| {
            let found = partition_lookup::find_led(
                logs.as_ref(),
                wanted.partition,
                ErrorCode::UnknownTopicOrPartition,
                wanted.current_leader_epoch,
            )
            .map(|partition| {
                let epoch = LeaderEpoch::from_wire(wanted.leader_epoch);
                epoch.and_then(|epoch| partition.replica().epoch_end(epoch))
            });
            respond(wanted.partition, found)
        };
        let partitions = topic.partitions.iter().map(one).collect();
        OffsetForLeaderTopicResult { topic: topic.topic, partitions, ..Default::default() }
    });
    Reply::ready(OffsetForLeaderEpochResponse { topics: topics.collect(), ..Default::default() })
}

fn respond(
    partition: i32,
    found: Result<Option<(LeaderEpoch, klog_base::Offset)>, ErrorCode>,
) -> EpochEndOffset {
    match found {
        Ok(Some((epoch, end))) => EpochEndOffset {
            partition,
            leader_epoch: epoch.get(),
            end_offset: end.get(),
            ..Default::default()
        },
        Ok(None) => EpochEndOffset { partition, ..Default::default() },
        Err(code) => EpochEndOffset { partition, error_code: code.to_wire(), ..Default::default() },
    }
}

impl Guarded for OffsetForLeaderEpochRequest {
    fn authorize(&mut self, access: &Access) -> Checked<OffsetForLeaderEpochResponse> {
        // Kafka's brokers ask with the right of a replica, and clients without it.
        if access.permits(FIND_EPOCH_AS_REPLICA, CLUSTER_NAME) {
            return Checked::Allowed;
        }
        let refused =
            take_refused(&mut self.topics, |topic| access.check(FIND_EPOCH, &topic.topic));
        let refusal = |(topic, error_code): (OffsetForLeaderTopic, i16)| {
            let partitions = topic.partitions.iter().map(|partition| EpochEndOffset {
                partition: partition.partition,
                error_code,
                ..Default::default()
            });
            let partitions = partitions.collect();
            OffsetForLeaderTopicResult { topic: topic.topic, partitions, ..Default::default() }
        };
        Checked::except(refused, refusal, |response| &mut response.topics)
    }
}
