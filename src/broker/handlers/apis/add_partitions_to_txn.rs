//! AddPartitionsToTxn (key 24), v0 to v5. Adds partitions to a transaction: all of them or none.
//!
//! - v2: PRODUCER_FENCED
//! - v4: several transactions, and `verify_only`, with which leaders ask whether partitions belong
//!   to a transaction (KIP-890)
//! - v5: TRANSACTION_ABORTABLE

use crate::authorization::{Access, Checked, Guarded};
use crate::table::{ADD_AS_BROKER, ADD_TO_TRANSACTION, ADD_TOPIC};
use klog_base::{ErrorCode, HashSet, PartitionIndex, TopicName, TopicPartition};
use klog_connections::Reply;
use klog_coordinator::{Durable, InTransaction, until_durable};
use klog_dispatch::{Call, Node};
use klog_txn::{ProducerIdAndEpoch, TxnVersion};
use klog_wire::Fields as _;
use klog_wire::add_partitions_to_txn::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    AddPartitionsToTxnResult, AddPartitionsToTxnTopic, AddPartitionsToTxnTopicResult,
    AddPartitionsToTxnTransaction,
};

/// The topics of the request and the result for each of their partitions.
struct Outcomes {
    topics: Vec<AddPartitionsToTxnTopic>,
    codes: Vec<ErrorCode>,
}

pub fn handle(call: Call<AddPartitionsToTxnRequest>) -> Reply<AddPartitionsToTxnResponse> {
    let Call { node, version, request, .. } = call;
    if version >= 4 {
        let transactions = request.transactions.into_iter();
        let done: Vec<_> = transactions
            .map(|one| (one.transactional_id.clone(), serve(&node, version, one)))
            .collect();
        return Reply::later(async move {
            let mut results = Vec::with_capacity(done.len());
            for (transactional_id, (outcomes, durable)) in done {
                let topic_results = by_topic(wait(outcomes, durable).await);
                results.push(AddPartitionsToTxnResult {
                    transactional_id,
                    topic_results,
                    ..Default::default()
                });
            }
            AddPartitionsToTxnResponse { results_by_transaction: results, ..Default::default() }
        });
    }
    let only = AddPartitionsToTxnTransaction {
        transactional_id: request.v3_and_below_transactional_id,
        producer_id: request.v3_and_below_producer_id,
        producer_epoch: request.v3_and_below_producer_epoch,
        topics: request.v3_and_below_topics,
        ..Default::default()
    };
    let (outcomes, durable) = serve(&node, version, only);
    Reply::later(async move {
        let results = by_topic(wait(outcomes, durable).await);
        AddPartitionsToTxnResponse { results_by_topic_v3_and_below: results, ..Default::default() }
    })
}

fn serve(node: &Node, version: i16, request: AddPartitionsToTxnTransaction) -> (Outcomes, Durable) {
    let topics = request.topics;
    let partitions = partitions(&topics);
    let transaction = InTransaction {
        id: request.transactional_id,
        producer: ProducerIdAndEpoch { id: request.producer_id, epoch: request.producer_epoch },
        version: if version >= 4 { TxnVersion::V2 } else { TxnVersion::V0 },
    };
    if request.verify_only {
        let mut last = None;
        let verify = |partition: &Option<TopicPartition>| match partition {
            Some(partition) => match node.transactions.verify(&transaction, partition) {
                Ok(durable) => {
                    last = durable;
                    ErrorCode::None
                }
                Err(code) => error_for_version(code, version),
            },
            None => ErrorCode::UnknownTopicOrPartition,
        };
        let codes = partitions.iter().map(verify).collect();
        return (Outcomes { topics, codes }, last);
    }
    let existing: Vec<TopicPartition> =
        partitions.iter().flatten().filter(|partition| exists(node, partition)).cloned().collect();
    if existing.len() < partitions.len() {
        let judge = |partition: &Option<TopicPartition>| match partition {
            Some(partition) if exists(node, partition) => ErrorCode::OperationNotAttempted,
            _ => ErrorCode::UnknownTopicOrPartition,
        };
        let codes = partitions.iter().map(judge).collect();
        return (Outcomes { topics, codes }, None);
    }
    let (code, durable) = match node.transactions.add(&transaction, &existing) {
        Ok(durable) => (ErrorCode::None, durable),
        Err(code) => (error_for_version(code, version), None),
    };
    (Outcomes { topics, codes: vec![code; existing.len()] }, durable)
}

fn error_for_version(code: ErrorCode, version: i16) -> ErrorCode {
    match code {
        ErrorCode::ProducerFenced if version < 2 => ErrorCode::InvalidProducerEpoch,
        ErrorCode::TransactionAbortable if version < 5 => ErrorCode::InvalidTxnState,
        code => code,
    }
}

/// The partitions in the order of the request; `None` for an invalid topic name or index.
fn partitions(topics: &[AddPartitionsToTxnTopic]) -> Vec<Option<TopicPartition>> {
    let of_topic = |topic: &AddPartitionsToTxnTopic| {
        let name = TopicName::new(&topic.name).ok();
        let partition = |index: &i32| {
            let partition = PartitionIndex::from_wire(*index)?;
            Some(TopicPartition { topic: name.clone()?, partition })
        };
        topic.partitions.iter().map(partition).collect::<Vec<_>>()
    };
    topics.iter().flat_map(of_topic).collect()
}

fn exists(node: &Node, partition: &TopicPartition) -> bool {
    let logs = node.partitions.topic(&partition.topic);
    let index = usize::try_from(partition.partition.get());
    logs.is_some_and(|logs| index.is_ok_and(|index| index < logs.slots.len()))
}

async fn wait(mut outcomes: Outcomes, durable: Durable) -> Outcomes {
    if let Err(code) = until_durable(durable).await {
        outcomes.codes.fill(code);
    }
    outcomes
}

fn by_topic(outcomes: Outcomes) -> Vec<AddPartitionsToTxnTopicResult> {
    let mut codes = outcomes.codes.into_iter();
    let topics = outcomes.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.into_iter();
        let results = partitions.zip(&mut codes).map(|(partition_index, code)| {
            AddPartitionsToTxnPartitionResult {
                partition_index,
                partition_error_code: code.to_wire(),
                ..Default::default()
            }
        });
        AddPartitionsToTxnTopicResult {
            name: topic.name,
            results_by_partition: results.collect(),
            ..Default::default()
        }
    });
    topics.collect()
}

impl Guarded for AddPartitionsToTxnRequest {
    fn authorize(&mut self, access: &Access) -> Checked<AddPartitionsToTxnResponse> {
        if access.version >= 4 {
            return match access.allows_cluster(ADD_AS_BROKER) {
                true => Checked::Allowed,
                false => {
                    Checked::Refused(AddPartitionsToTxnResponse::failed(ADD_AS_BROKER.error()))
                }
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
