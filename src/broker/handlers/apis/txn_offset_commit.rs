//! TxnOffsetCommit (key 28), v0 to v6. Stores offsets of a group that take effect when their
//! transaction commits.
//!
//! - v2: leader epochs
//! - v3: members are fenced by their group's generation (KIP-447)
//! - v5: adds the offsets to the transaction (KIP-890)
//! - v6: topic ids (KIP-1319)

use std::cell::Cell;
use std::iter::repeat;

use super::offset_commit::find_partition;
use crate::authorization::{Access, Checked, Guarded, take_refused};
use crate::table::{
    COMMIT_GROUP_IN_TRANSACTION, COMMIT_IN_TRANSACTION, COMMIT_OFFSET_IN_TRANSACTION,
};
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_coordinator::{
    Admission, Durable, InTransaction, OffsetCommit, OffsetsTransaction, PendingAdmission,
    copy_text, until_durable,
};
use klog_dispatch::{Call, Node};
use klog_group::{CommittedOffset, Committer};
use klog_log::VerificationGuard;
use klog_txn::{ProducerIdAndEpoch, TxnVersion};
use klog_wire::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
    TxnOffsetCommitResponse, TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};

pub fn handle(call: Call<TxnOffsetCommitRequest>) -> Reply<TxnOffsetCommitResponse> {
    let Call { node, version, request, .. } = call;
    let topics = request.topics.clone();
    let refused = move |topics: &[TxnOffsetCommitRequestTopic], code| {
        let count = topics.iter().map(|topic| topic.partitions.len()).sum();
        respond(topics, vec![error_for_version(code, version); count])
    };
    let (codes, commit, transaction) = match read(&node, version, request) {
        Ok(read) => read,
        Err(code) => return Reply::ready(refused(&topics, code)),
    };
    if commit.offsets.is_empty() {
        return Reply::ready(respond(&topics, codes));
    }
    // On a single node the transaction's coordinator answers at once.
    let again = node.cluster.is_some().then(|| commit.clone());
    let first = commit_offsets(&node, commit, &transaction, None);
    if let Attempt::Done(Err(code)) = first {
        return Reply::ready(refused(&topics, code));
    }
    Reply::later(async move {
        let done = match (first, again) {
            (Attempt::Done(done), _) => done,
            (Attempt::Asked(guard, answer), Some(commit)) => match answer.await {
                Ok(()) => match commit_offsets(&node, commit, &transaction, Some(guard)) {
                    Attempt::Done(done) => done,
                    Attempt::Asked(..) => Err(ErrorCode::ConcurrentTransactions),
                },
                Err(code) => Err(code),
            },
            (Attempt::Asked(..), None) => Err(ErrorCode::CoordinatorNotAvailable),
        };
        let durable = match done {
            Ok(durable) => durable,
            Err(code) => return refused(&topics, code),
        };
        let failed = until_durable(durable).await.err();
        let codes = codes.into_iter().map(|code| match (code, failed) {
            (ErrorCode::None, Some(failed)) => failed,
            (code, _) => code,
        });
        respond(&topics, codes)
    })
}

/// The error codes of the partitions, in their order. Only offsets without an error are stored.
type Codes = Vec<ErrorCode>;

/// An attempt to commit offsets in a transaction.
enum Attempt {
    Done(Result<Durable, ErrorCode>),
    /// The transaction's coordinator was asked. Once it has agreed, the offsets can be committed with
    /// this guard.
    Asked(VerificationGuard, PendingAdmission),
}

fn commit_offsets(
    node: &Node,
    commit: OffsetCommit,
    transaction: &InTransaction,
    guard: Option<VerificationGuard>,
) -> Attempt {
    let asked = Cell::new(None);
    let admit = |partition, guard| match node.transactions.admit(transaction, &[partition]) {
        Admission::Decided(answer) => answer,
        Admission::Pending(answer) => {
            asked.set(Some((guard, answer)));
            Err(ErrorCode::ConcurrentTransactions)
        }
    };
    let (producer, version) = (transaction.producer, transaction.version);
    let by = OffsetsTransaction { producer, version, guard, admit: &admit };
    let done = node.groups.commit_offsets(commit, Some(by));
    match asked.take() {
        Some((guard, answer)) => Attempt::Asked(guard, answer),
        None => Attempt::Done(done),
    }
}

fn read(
    node: &Node,
    version: i16,
    request: TxnOffsetCommitRequest,
) -> Result<(Codes, OffsetCommit, InTransaction), ErrorCode> {
    if request.group_id.is_empty() {
        return Err(ErrorCode::InvalidGroupId);
    }
    node.groups.check(&request.group_id)?;
    let (image, mut offsets, mut codes) = (node.image(), Vec::new(), Codes::new());
    for topic in &request.topics {
        for partition in &topic.partitions {
            let named = if version >= 6 { Err(topic.topic_id) } else { Ok(&topic.name) };
            let metadata = partition.committed_metadata.as_ref();
            let found = find_partition(node, &image, named, partition.partition_index, metadata);
            codes.push(found.as_ref().err().copied().unwrap_or_default());
            offsets.extend(found.ok().map(|found| (found, offset(node, partition))));
        }
    }
    let transaction = InTransaction {
        id: request.transactional_id,
        producer: ProducerIdAndEpoch { id: request.producer_id, epoch: request.producer_epoch },
        version: if version >= 5 { TxnVersion::V2 } else { TxnVersion::V0 },
    };
    let commit = OffsetCommit {
        group: copy_text(&request.group_id),
        by: Committer {
            member_id: request.member_id,
            instance_id: request.group_instance_id,
            generation: request.generation_id_or_member_epoch,
            transactional: true,
        },
        // The first version of OffsetCommit for members of consumer groups, whose checks apply here
        // too.
        version: 9,
        offsets,
    };
    Ok((codes, commit, transaction))
}

fn offset(node: &Node, partition: &TxnOffsetCommitRequestPartition) -> CommittedOffset {
    CommittedOffset {
        offset: partition.committed_offset,
        leader_epoch: partition.committed_leader_epoch,
        metadata: partition.committed_metadata.as_ref().map(copy_text).unwrap_or_default(),
        committed_at: node.now().0,
        expires_at: None,
    }
}

/// Replaces error codes that older clients do not know.
fn error_for_version(code: ErrorCode, version: i16) -> ErrorCode {
    match code {
        ErrorCode::GroupIdNotFound | ErrorCode::StaleMemberEpoch if version < 6 => {
            ErrorCode::IllegalGeneration
        }
        ErrorCode::TransactionAbortable if version < 4 => ErrorCode::InvalidTxnState,
        ErrorCode::ProducerFenced => ErrorCode::InvalidProducerEpoch,
        code => code,
    }
}

fn respond(
    topics: &[TxnOffsetCommitRequestTopic],
    codes: impl IntoIterator<Item = ErrorCode>,
) -> TxnOffsetCommitResponse {
    let mut codes = codes.into_iter();
    let topics = topics.iter().map(|topic| {
        let one = |partition: &TxnOffsetCommitRequestPartition| TxnOffsetCommitResponsePartition {
            partition_index: partition.partition_index,
            error_code: codes.next().unwrap_or_default().to_wire(),
            ..Default::default()
        };
        let partitions = topic.partitions.iter().map(one).collect();
        let (name, topic_id) = (topic.name.clone(), topic.topic_id);
        TxnOffsetCommitResponseTopic { name, topic_id, partitions, ..Default::default() }
    });
    TxnOffsetCommitResponse { topics: topics.collect(), ..Default::default() }
}

impl Guarded for TxnOffsetCommitRequest {
    fn authorize(&mut self, access: &Access) -> Checked<TxnOffsetCommitResponse> {
        let whole = if !access.allows(COMMIT_IN_TRANSACTION, &self.transactional_id) {
            Some(COMMIT_IN_TRANSACTION)
        } else if !access.allows(COMMIT_GROUP_IN_TRANSACTION, &self.group_id) {
            Some(COMMIT_GROUP_IN_TRANSACTION)
        } else {
            None
        };
        if let Some(right) = whole {
            return Checked::Refused(respond(&self.topics, repeat(right.error())));
        }
        let refused = take_refused(&mut self.topics, |topic| {
            let by_id = access.version >= 6;
            access.check_topic(COMMIT_OFFSET_IN_TRANSACTION, by_id, &topic.name, topic.topic_id)
        });
        if refused.is_empty() {
            return Checked::Allowed;
        }
        Checked::partly(move |response: &mut TxnOffsetCommitResponse| {
            for (topic, code) in refused {
                response
                    .topics
                    .extend(respond(&[topic], repeat(ErrorCode::from_wire(code))).topics);
            }
        })
    }
}
