//! APIs that read or delete records by offset: each topic alone.

use super::rights::{
    DELETE_RECORDS, DESCRIBE_PRODUCERS, FIND_EPOCH, FIND_EPOCH_AS_REPLICA, LIST_OFFSETS,
};
use super::{Access, Checked, Guarded, count_repetitions, take_refused};
use crate::auth::CLUSTER_NAME;
use crate::wire::delete_records::{
    DeleteRecordsPartitionResult, DeleteRecordsRequest, DeleteRecordsResponse, DeleteRecordsTopic,
    DeleteRecordsTopicResult,
};
use crate::wire::describe_producers::{
    DescribeProducersRequest, DescribeProducersResponse, PartitionResponse, TopicRequest,
    TopicResponse,
};
use crate::wire::list_offsets::{
    ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
    ListOffsetsTopicResponse,
};
use crate::wire::offset_for_leader_epoch::{
    EpochEndOffset, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
    OffsetForLeaderTopic, OffsetForLeaderTopicResult,
};

impl Guarded for ListOffsetsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<ListOffsetsResponse> {
        let refused =
            take_refused(&mut self.topics, |topic| access.check(LIST_OFFSETS, &topic.name));
        if refused.is_empty() {
            return Checked::Allowed;
        }
        let refusal = |(topic, error_code): (ListOffsetsTopic, i16)| {
            let partitions =
                topic.partitions.iter().map(|partition| ListOffsetsPartitionResponse {
                    partition_index: partition.partition_index,
                    error_code,
                    ..Default::default()
                });
            let partitions = partitions.collect();
            ListOffsetsTopicResponse { name: topic.name, partitions, ..Default::default() }
        };
        Checked::partly(move |response: &mut ListOffsetsResponse| {
            response.topics.extend(refused.into_iter().map(refusal));
        })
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
        if refused.is_empty() {
            return Checked::Allowed;
        }
        let refusal = |(topic, error_code): (OffsetForLeaderTopic, i16)| {
            let partitions = topic.partitions.iter().map(|partition| EpochEndOffset {
                partition: partition.partition,
                error_code,
                ..Default::default()
            });
            let partitions = partitions.collect();
            OffsetForLeaderTopicResult { topic: topic.topic, partitions, ..Default::default() }
        };
        Checked::partly(move |response: &mut OffsetForLeaderEpochResponse| {
            response.topics.extend(refused.into_iter().map(refusal));
        })
    }
}

impl Guarded for DeleteRecordsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<DeleteRecordsResponse> {
        let refused =
            take_refused(&mut self.topics, |topic| access.check(DELETE_RECORDS, &topic.name));
        if refused.is_empty() {
            return Checked::Allowed;
        }
        let refusal = |(topic, error_code): (DeleteRecordsTopic, i16)| {
            let partitions =
                topic.partitions.iter().map(|partition| DeleteRecordsPartitionResult {
                    partition_index: partition.partition_index,
                    low_watermark: -1,
                    error_code,
                    ..Default::default()
                });
            let partitions = partitions.collect();
            DeleteRecordsTopicResult { name: topic.name, partitions, ..Default::default() }
        };
        Checked::partly(move |response: &mut DeleteRecordsResponse| {
            response.topics.extend(refused.into_iter().map(refusal));
        })
    }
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
        if refused.is_empty() {
            return Checked::Allowed;
        }
        let refusal = |(topic, error_code): (TopicRequest, i16)| {
            let partitions = topic.partition_indexes.iter().map(|index| PartitionResponse {
                partition_index: *index,
                error_code,
                ..Default::default()
            });
            let partitions = partitions.collect();
            TopicResponse { name: topic.name, partitions, ..Default::default() }
        };
        Checked::partly(move |response: &mut DescribeProducersResponse| {
            response.topics.extend(refused.into_iter().map(refusal));
        })
    }
}
