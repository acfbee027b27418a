//! DescribeProducers (key 61), v0. The active producers of a partition, with their last sequence
//! numbers (KIP-664). Followers answer too.

use crate::authorization::{Access, Checked, Guarded, count_repetitions, take_refused};
use crate::table::DESCRIBE_PRODUCERS;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::{Call, partition_lookup};
use klog_partition::Partition;
use klog_wire::describe_producers::{
    DescribeProducersRequest, DescribeProducersResponse, PartitionResponse, ProducerState,
    TopicRequest, TopicResponse,
};

pub fn handle(call: Call<DescribeProducersRequest>) -> Reply<DescribeProducersResponse> {
    let Call { node, request, .. } = call;
    let topics = request.topics.into_iter().map(|topic| {
        let logs = node.partitions.topic(&topic.name);
        let one = |index: &i32| {
            let unknown = ErrorCode::UnknownTopicOrPartition;
            match partition_lookup::find(logs.as_ref(), *index, unknown) {
                Ok(partition) => describe(*index, &partition),
                Err(code) => PartitionResponse {
                    partition_index: *index,
                    error_code: code.to_wire(),
                    ..Default::default()
                },
            }
        };
        let partitions = topic.partition_indexes.iter().map(one).collect();
        TopicResponse { name: topic.name, partitions, ..Default::default() }
    });
    Reply::ready(DescribeProducersResponse { topics: topics.collect(), ..Default::default() })
}

fn describe(partition_index: i32, partition: &Partition) -> PartitionResponse {
    let log = partition.log();
    let state = |(id, producer): (i64, &klog_log::ProducerStateEntry)| ProducerState {
        producer_id: id,
        producer_epoch: i32::from(producer.epoch),
        last_sequence: producer.last_sequence(),
        last_timestamp: producer.last_timestamp,
        coordinator_epoch: producer.coordinator_epoch,
        current_txn_start_offset: producer.transaction_start.unwrap_or(-1),
        ..Default::default()
    };
    let active_producers = log.producers().map(state).collect();
    PartitionResponse { partition_index, active_producers, ..Default::default() }
}

impl Guarded for DescribeProducersRequest {
    fn repetitions(&self) -> usize {
        let topics = self.topics.iter();
        count_repetitions(
            topics.flat_map(|it| it.partition_indexes.iter().map(|at| (&it.name, at))),
        )
    }

    fn authorize(&mut self, access: &Access) -> Checked<DescribeProducersResponse> {
        let refused =
            take_refused(&mut self.topics, |topic| access.check(DESCRIBE_PRODUCERS, &topic.name));
        let refusal = |(topic, error_code): (TopicRequest, i16)| {
            let partitions = topic.partition_indexes.iter().map(|index| PartitionResponse {
                partition_index: *index,
                error_code,
                ..Default::default()
            });
            let partitions = partitions.collect();
            TopicResponse { name: topic.name, partitions, ..Default::default() }
        };
        Checked::except(refused, refusal, |response| &mut response.topics)
    }
}
