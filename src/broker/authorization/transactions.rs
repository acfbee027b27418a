//! APIs of transactions.

use std::collections::HashSet;

use super::rights::{
    ABORT_TRANSACTION, ADD_AS_BROKER, ADD_GROUP, ADD_OFFSETS_TO_TRANSACTION, ADD_TO_TRANSACTION,
    ADD_TOPIC, COMMIT_GROUP_IN_TRANSACTION, COMMIT_IN_TRANSACTION, COMMIT_OFFSET_IN_TRANSACTION,
    DESCRIBE_TRANSACTION, DESCRIBE_TRANSACTION_TOPIC, END_TRANSACTION, INIT_IDEMPOTENT,
    INIT_TRANSACTION, INIT_TWO_PHASES, LIST_TRANSACTION, PRODUCE, WRITE_MARKERS,
};
use super::{Access, Checked, Guarded, count_repetitions, take_refused};
use crate::auth::CLUSTER_NAME;
use crate::base::ErrorCode;
use crate::wire::add_offsets_to_txn::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse};
use crate::wire::add_partitions_to_txn::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    AddPartitionsToTxnTopic, AddPartitionsToTxnTopicResult,
};
use crate::wire::describe_transactions::{
    DescribeTransactionsRequest, DescribeTransactionsResponse, TransactionState,
};
use crate::wire::end_txn::{EndTxnRequest, EndTxnResponse};
use crate::wire::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use crate::wire::list_transactions::{ListTransactionsRequest, ListTransactionsResponse};
use crate::wire::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestTopic, TxnOffsetCommitResponse,
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use crate::wire::write_txn_markers::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopic,
    WritableTxnMarkerTopicResult, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};

impl Guarded for InitProducerIdRequest {
    fn authorize(&mut self, access: &Access) -> Checked<InitProducerIdResponse> {
        let refused = match &self.transactional_id {
            Some(id) if !access.allows(INIT_TRANSACTION, id) => INIT_TRANSACTION,
            Some(id) if self.enable2_pc && !access.allows(INIT_TWO_PHASES, id) => INIT_TWO_PHASES,
            None if !access.permits_any(PRODUCE) && !access.allows_cluster(INIT_IDEMPOTENT) => {
                INIT_IDEMPOTENT
            }
            _ => return Checked::Allowed,
        };
        Checked::Refused(InitProducerIdResponse {
            error_code: refused.error().to_wire(),
            producer_epoch: -1,
            ..Default::default()
        })
    }
}

impl Guarded for AddPartitionsToTxnRequest {
    fn authorize(&mut self, access: &Access) -> Checked<AddPartitionsToTxnResponse> {
        if access.version >= 4 {
            return match access.allows_cluster(ADD_AS_BROKER) {
                true => Checked::Allowed,
                false => Checked::Refused(AddPartitionsToTxnResponse {
                    error_code: ADD_AS_BROKER.error().to_wire(),
                    ..Default::default()
                }),
            };
        }
        let topics = std::mem::take(&mut self.v3_and_below_topics);
        let respond = |code: &dyn Fn(&AddPartitionsToTxnTopic, i32) -> ErrorCode| {
            let results = topics.iter().map(|topic| topic_result(topic, code)).collect();
            Checked::Refused(AddPartitionsToTxnResponse {
                results_by_topic_v3_and_below: results,
                ..Default::default()
            })
        };
        if !access.allows(ADD_TO_TRANSACTION, &self.v3_and_below_transactional_id) {
            return respond(&|_, _| ADD_TO_TRANSACTION.error());
        }
        let names = topics.iter().map(|topic| &*topic.name);
        let refused: HashSet<&str> = names.filter(|name| !access.allows(ADD_TOPIC, name)).collect();
        if refused.is_empty() {
            self.v3_and_below_topics = topics;
            return Checked::Allowed;
        }
        // All partitions are added, or none.
        respond(&|topic, index| {
            let partitions =
                access.image.topic(&topic.name).map_or(0, |topic| topic.partitions.len());
            let exists = usize::try_from(index).is_ok_and(|index| index < partitions);
            match refused.contains(&*topic.name) {
                true => ADD_TOPIC.error(),
                false if exists => ErrorCode::OperationNotAttempted,
                false => ErrorCode::UnknownTopicOrPartition,
            }
        })
    }
}

fn topic_result(
    topic: &AddPartitionsToTxnTopic,
    code: &dyn Fn(&AddPartitionsToTxnTopic, i32) -> ErrorCode,
) -> AddPartitionsToTxnTopicResult {
    let partitions = topic.partitions.iter().map(|index| AddPartitionsToTxnPartitionResult {
        partition_index: *index,
        partition_error_code: code(topic, *index).to_wire(),
        ..Default::default()
    });
    AddPartitionsToTxnTopicResult {
        name: topic.name.clone(),
        results_by_partition: partitions.collect(),
        ..Default::default()
    }
}

impl Guarded for AddOffsetsToTxnRequest {
    fn authorize(&mut self, access: &Access) -> Checked<AddOffsetsToTxnResponse> {
        let refused = if !access.allows(ADD_OFFSETS_TO_TRANSACTION, &self.transactional_id) {
            ADD_OFFSETS_TO_TRANSACTION
        } else if !access.allows(ADD_GROUP, &self.group_id) {
            ADD_GROUP
        } else {
            return Checked::Allowed;
        };
        let error_code = refused.error().to_wire();
        Checked::Refused(AddOffsetsToTxnResponse { error_code, ..Default::default() })
    }
}

impl Guarded for EndTxnRequest {
    fn authorize(&mut self, access: &Access) -> Checked<EndTxnResponse> {
        if access.allows(END_TRANSACTION, &self.transactional_id) {
            return Checked::Allowed;
        }
        let error_code = END_TRANSACTION.error().to_wire();
        Checked::Refused(EndTxnResponse { error_code, ..Default::default() })
    }
}

impl Guarded for TxnOffsetCommitRequest {
    fn authorize(&mut self, access: &Access) -> Checked<TxnOffsetCommitResponse> {
        let refusal = |(topic, error_code): (TxnOffsetCommitRequestTopic, i16)| {
            let partitions =
                topic.partitions.iter().map(|partition| TxnOffsetCommitResponsePartition {
                    partition_index: partition.partition_index,
                    error_code,
                    ..Default::default()
                });
            TxnOffsetCommitResponseTopic {
                partitions: partitions.collect(),
                name: topic.name,
                topic_id: topic.topic_id,
                ..Default::default()
            }
        };
        let whole = if !access.allows(COMMIT_IN_TRANSACTION, &self.transactional_id) {
            Some(COMMIT_IN_TRANSACTION)
        } else if !access.allows(COMMIT_GROUP_IN_TRANSACTION, &self.group_id) {
            Some(COMMIT_GROUP_IN_TRANSACTION)
        } else {
            None
        };
        if let Some(right) = whole {
            let topics = std::mem::take(&mut self.topics).into_iter();
            let topics = topics.map(|topic| refusal((topic, right.error().to_wire()))).collect();
            return Checked::Refused(TxnOffsetCommitResponse { topics, ..Default::default() });
        }
        let refused = take_refused(&mut self.topics, |topic| {
            let by_id = access.version >= 6;
            access.check_topic(COMMIT_OFFSET_IN_TRANSACTION, by_id, &topic.name, topic.topic_id)
        });
        if refused.is_empty() {
            return Checked::Allowed;
        }
        Checked::partly(move |response: &mut TxnOffsetCommitResponse| {
            response.topics.extend(refused.into_iter().map(refusal));
        })
    }
}

impl Guarded for WriteTxnMarkersRequest {
    fn authorize(&mut self, access: &Access) -> Checked<WriteTxnMarkersResponse> {
        if access.permits(ABORT_TRANSACTION, CLUSTER_NAME) || access.allows_cluster(WRITE_MARKERS) {
            return Checked::Allowed;
        }
        let topic = |topic: &WritableTxnMarkerTopic| {
            let partitions =
                topic.partition_indexes.iter().map(|index| WritableTxnMarkerPartitionResult {
                    partition_index: *index,
                    error_code: WRITE_MARKERS.error().to_wire(),
                    ..Default::default()
                });
            let partitions = partitions.collect();
            WritableTxnMarkerTopicResult {
                name: topic.name.clone(),
                partitions,
                ..Default::default()
            }
        };
        let markers = self.markers.iter().map(|marker| WritableTxnMarkerResult {
            producer_id: marker.producer_id,
            topics: marker.topics.iter().map(topic).collect(),
            ..Default::default()
        });
        let markers = markers.collect();
        Checked::Refused(WriteTxnMarkersResponse { markers, ..Default::default() })
    }
}

impl Guarded for DescribeTransactionsRequest {
    fn repetitions(&self) -> usize {
        count_repetitions(&self.transactional_ids)
    }

    fn authorize(&mut self, access: &Access) -> Checked<DescribeTransactionsResponse> {
        let refused =
            take_refused(&mut self.transactional_ids, |id| access.check(DESCRIBE_TRANSACTION, id));
        let access = access.clone();
        let refusal = |(transactional_id, error_code)| TransactionState {
            transactional_id,
            error_code,
            ..Default::default()
        };
        Checked::partly(move |response: &mut DescribeTransactionsResponse| {
            for transaction in &mut response.transaction_states {
                transaction
                    .topics
                    .retain(|topic| access.permits(DESCRIBE_TRANSACTION_TOPIC, &topic.topic));
            }
            response.transaction_states.extend(refused.into_iter().map(refusal));
        })
    }
}

impl Guarded for ListTransactionsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<ListTransactionsResponse> {
        let access = access.clone();
        Checked::partly(move |response: &mut ListTransactionsResponse| {
            let is_seen = |id: &str| access.permits(LIST_TRANSACTION, id);
            response.transaction_states.retain(|one| is_seen(&one.transactional_id));
        })
    }
}
