//! Sends a transactional producer's requests to the coordinators.

use std::sync::Arc;
use std::time::Duration;

use bytestring::ByteString;

use super::super::super::error::{ClientError, ConnectionError};
use super::super::super::group_offsets::{CommittedOffset, GroupOffsets};
use super::super::window::ProducerIdAndEpoch;
use super::GroupMetadata;
use super::manager::{CoordinatorFeatures, Step, StepResult, TransactionVersion};
use klog_base::{ErrorCode, TopicName, TopicPartition, group_by_topic};
use klog_net::RequestConnection;
use klog_wire::add_offsets_to_txn::AddOffsetsToTxnRequest;
use klog_wire::add_partitions_to_txn::{AddPartitionsToTxnRequest, AddPartitionsToTxnTopic};
use klog_wire::end_txn::EndTxnRequest;
use klog_wire::init_producer_id::InitProducerIdRequest;
use klog_wire::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};

/// Level of `transaction.version` from which brokers add partitions to transactions (KIP-890).
const TXN_V2_LEVEL: i16 = 2;
/// First versions of TxnOffsetCommit and EndTxn for this protocol.
const FIRST_COMMIT_FOR_TXN_V2: i16 = 5;
const FIRST_END_FOR_TXN_V2: i16 = 5;
/// Last version of TxnOffsetCommit with topic names; later ones have topic ids.
const LAST_COMMIT_BY_NAME: i16 = 5;
/// First version of InitProducerId that can increase an epoch (KIP-360).
const FIRST_WITH_EPOCH_BUMP: i16 = 3;
/// Last version of AddPartitionsToTxn for clients; later ones are for brokers.
const LAST_ADD_BY_CLIENTS: i16 = 3;
/// First version of TxnOffsetCommit with the group member (KIP-447).
const FIRST_COMMIT_WITH_MEMBER: i16 = 3;

pub(super) struct RequestContext<'a> {
    pub(super) transactional_id: &'a str,
    pub(super) transaction_timeout: Duration,
    pub(super) within: Duration,
}

/// The features of the coordinator at the other end of a connection.
pub(super) fn features(connection: &RequestConnection) -> CoordinatorFeatures {
    let ends =
        connection.version::<EndTxnRequest>().is_ok_and(|version| version >= FIRST_END_FOR_TXN_V2);
    let noted = ends && connection.transaction_version() >= TXN_V2_LEVEL;
    CoordinatorFeatures {
        txn_version: if noted { TransactionVersion::V2 } else { TransactionVersion::V1 },
        can_bump_epoch: connection
            .version::<InitProducerIdRequest>()
            .is_ok_and(|version| version >= FIRST_WITH_EPOCH_BUMP),
    }
}

/// Sends the request of a step to its coordinator.
pub(super) async fn send(
    context: &RequestContext<'_>,
    connection: &Arc<RequestConnection>,
    txn_version: TransactionVersion,
    step: &Step,
) -> StepResult {
    let result = match step {
        Step::Init { current } => init(context, connection, *current).await,
        Step::AddPartitions { producer, partitions } => {
            add_partitions(context, connection, *producer, partitions).await
        }
        Step::AddOffsets { producer, group } => {
            add_offsets(context, connection, *producer, group).await
        }
        Step::CommitOffsets { producer, group, offsets } => {
            commit_offsets(context, connection, txn_version, (*producer, group), offsets).await
        }
        Step::End { producer, commit } => {
            end(context, connection, txn_version, *producer, *commit).await
        }
    };
    result.unwrap_or_else(|cause| match cause.retriable() {
        true => {
            tracing::debug!(%cause, ?step, "request to a coordinator failed");
            StepResult::NoResponse
        }
        false => StepResult::Failed(cause),
    })
}

async fn init(
    context: &RequestContext<'_>,
    connection: &Arc<RequestConnection>,
    current: Option<ProducerIdAndEpoch>,
) -> Result<StepResult, ClientError> {
    let timeout_ms = i32::try_from(context.transaction_timeout.as_millis()).unwrap_or(i32::MAX);
    let request = InitProducerIdRequest {
        transactional_id: Some(context.transactional_id.into()),
        transaction_timeout_ms: timeout_ms,
        producer_id: current.map_or(-1, |current| current.id),
        producer_epoch: current.map_or(-1, |current| current.epoch),
        ..InitProducerIdRequest::default()
    };
    let response = connection.call(&request, context.within).await?;
    Ok(response_result(
        [response.error_code],
        identity(response.producer_id, response.producer_epoch),
    ))
}

async fn add_partitions(
    context: &RequestContext<'_>,
    connection: &Arc<RequestConnection>,
    producer: ProducerIdAndEpoch,
    partitions: &[TopicPartition],
) -> Result<StepResult, ClientError> {
    let topic = |(name, partitions): (&TopicName, Vec<i32>)| AddPartitionsToTxnTopic {
        name: name.as_str().into(),
        partitions,
        ..AddPartitionsToTxnTopic::default()
    };
    let topics = group_by_topic(partitions.iter().map(|key| (&key.topic, key.partition.get())));
    let request = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: context.transactional_id.into(),
        v3_and_below_producer_id: producer.id,
        v3_and_below_producer_epoch: producer.epoch,
        v3_and_below_topics: topics.into_iter().map(topic).collect(),
        ..AddPartitionsToTxnRequest::default()
    };
    let version = connection.version_up_to::<AddPartitionsToTxnRequest>(LAST_ADD_BY_CLIENTS)?;
    let response = connection.call_at(&request, version, context.within).await?;
    let results =
        response.results_by_topic_v3_and_below.iter().flat_map(|t| &t.results_by_partition);
    let codes: Vec<i16> = results.map(|result| result.partition_error_code).collect();
    complete(codes, partitions.len())
}

async fn add_offsets(
    context: &RequestContext<'_>,
    connection: &Arc<RequestConnection>,
    producer: ProducerIdAndEpoch,
    group: &GroupMetadata,
) -> Result<StepResult, ClientError> {
    let request = AddOffsetsToTxnRequest {
        transactional_id: context.transactional_id.into(),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        group_id: group.group_id.as_str().into(),
        ..AddOffsetsToTxnRequest::default()
    };
    let response = connection.call(&request, context.within).await?;
    Ok(response_result([response.error_code], None))
}

async fn commit_offsets(
    context: &RequestContext<'_>,
    connection: &Arc<RequestConnection>,
    txn_version: TransactionVersion,
    (producer, group): (ProducerIdAndEpoch, &GroupMetadata),
    offsets: &GroupOffsets,
) -> Result<StepResult, ClientError> {
    let (least, cap) = match txn_version {
        TransactionVersion::V2 => (FIRST_COMMIT_FOR_TXN_V2, LAST_COMMIT_BY_NAME),
        TransactionVersion::V1 if group.generation < 0 => (0, FIRST_COMMIT_FOR_TXN_V2 - 1),
        TransactionVersion::V1 => (FIRST_COMMIT_WITH_MEMBER, FIRST_COMMIT_FOR_TXN_V2 - 1),
    };
    let version = connection.version_up_to::<TxnOffsetCommitRequest>(cap)?;
    if version < least {
        return Err(ClientError::Refused {
            what: format!("offsets of group {}", group.group_id),
            code: ErrorCode::UnsupportedVersion,
            message: Some(format!(
                "needs version {least} of TxnOffsetCommit; the broker supports {version}"
            )),
        });
    }
    let mut request = TxnOffsetCommitRequest {
        transactional_id: context.transactional_id.into(),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        group_id: group.group_id.as_str().into(),
        topics: topics(offsets),
        ..TxnOffsetCommitRequest::default()
    };
    if version >= FIRST_COMMIT_WITH_MEMBER {
        request.generation_id_or_member_epoch = group.generation;
        request.member_id = group.member_id.as_str().into();
        request.group_instance_id = group.instance_id.as_deref().map(ByteString::from);
    }
    let response = connection.call_at(&request, version, context.within).await?;
    let results = response.topics.iter().flat_map(|topic| &topic.partitions);
    let codes: Vec<i16> = results.map(|result| result.error_code).collect();
    complete(codes, offsets.len())
}

fn topics(offsets: &GroupOffsets) -> Vec<TxnOffsetCommitRequestTopic> {
    let partition = |partition: i32, committed: &CommittedOffset| TxnOffsetCommitRequestPartition {
        partition_index: partition,
        committed_offset: committed.offset,
        committed_leader_epoch: committed.leader_epoch.unwrap_or(-1),
        committed_metadata: Some(committed.metadata.as_str().into()),
        ..TxnOffsetCommitRequestPartition::default()
    };
    let partitions =
        offsets.iter().map(|((topic, number), committed)| (topic, partition(*number, committed)));
    let topic = |(name, partitions): (&TopicName, _)| TxnOffsetCommitRequestTopic {
        name: name.as_str().into(),
        partitions,
        ..TxnOffsetCommitRequestTopic::default()
    };
    group_by_topic(partitions).into_iter().map(topic).collect()
}

async fn end(
    context: &RequestContext<'_>,
    connection: &Arc<RequestConnection>,
    txn_version: TransactionVersion,
    producer: ProducerIdAndEpoch,
    commit: bool,
) -> Result<StepResult, ClientError> {
    let request = EndTxnRequest {
        transactional_id: context.transactional_id.into(),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        committed: commit,
        ..EndTxnRequest::default()
    };
    let cap = match txn_version {
        TransactionVersion::V1 => FIRST_END_FOR_TXN_V2 - 1,
        TransactionVersion::V2 => i16::MAX,
    };
    let version = connection.version_up_to::<EndTxnRequest>(cap)?;
    if txn_version == TransactionVersion::V2 && version < FIRST_END_FOR_TXN_V2 {
        let address = connection.address().to_owned();
        return Err(ConnectionError::Unsupported { address, api: "EndTxn" }.into());
    }
    let response = connection.call_at(&request, version, context.within).await?;
    Ok(response_result(
        [response.error_code],
        identity(response.producer_id, response.producer_epoch),
    ))
}

/// `None` if the response has no producer id.
fn identity(id: i64, epoch: i16) -> Option<ProducerIdAndEpoch> {
    (id >= 0).then_some(ProducerIdAndEpoch { id, epoch })
}

fn response_result(
    codes: impl IntoIterator<Item = i16>,
    identity: Option<ProducerIdAndEpoch>,
) -> StepResult {
    let codes = codes.into_iter().map(ErrorCode::from_wire).collect();
    StepResult::Response { codes, identity }
}

/// A response must have a code for each of `wanted` partitions.
fn complete(codes: Vec<i16>, wanted: usize) -> Result<StepResult, ClientError> {
    if codes.len() < wanted {
        return Ok(response_result([ErrorCode::UnknownServerError.to_wire()], None));
    }
    Ok(response_result(codes, None))
}
