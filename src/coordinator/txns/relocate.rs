//! Moves transactional ids to the partition of `__transaction_state` where Kafka looks for them.
//! See [`crate::coordinator::relocation`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytestring::ByteString;

use super::loaded_partition::LoadedPartition;
use super::partition::ids_of;
use super::{SharedTxn, TransactionCoordinator, TxnPartition};
use crate::base::{ErrorCode, PartitionIndex, TopicPartition, with_causes};
use crate::coordinator::groups::{GroupCoordinator, MisplacedOffsets};
use crate::coordinator::id_partitioner::IdPartitioner;
use crate::coordinator::relocation::{MoveError, append_moved, remove_misplaced, some_of};
use crate::coordinator::topic::{CoordinatorTopic, Unwritable};
use crate::txn::{Transaction, TxnState, encode};

/// Writes the newest state of each misplaced id to the right partition. An open transaction that
/// this state does not know is ended by [`super::orphaned`]. Blocking.
pub(super) fn relocate(
    coordinator: &TransactionCoordinator,
    partitioner: IdPartitioner,
    loaded: &mut BTreeMap<i32, LoadedPartition>,
) {
    let ids: BTreeSet<ByteString> =
        loaded.values().flat_map(|partition| partition.misplaced.ids()).cloned().collect();
    if ids.is_empty() {
        return;
    }
    let misplaced: Vec<(ByteString, Transaction)> = loaded
        .values_mut()
        .flat_map(|partition| std::mem::take(&mut partition.misplaced_transactions))
        .collect();
    let mut written = Ok(());
    let mut changed = BTreeSet::new();
    for (id, state) in misplaced {
        let right_index = partitioner.partition_for(&id);
        let Some(right) = loaded.get_mut(&right_index) else { continue };
        if right.transactions.get(&id).is_some_and(|own| own.updated_at >= state.updated_at) {
            continue;
        }
        written = written.and(write(coordinator, right, &id, &state));
        right.transactions.insert(id, state);
        changed.insert(right_index);
    }
    let done = written.and_then(|()| {
        for partition in changed.iter().filter_map(|index| loaded.get(index)) {
            partition.leadership.partition.flush_now()?;
        }
        let is_moved = |id: &ByteString| loaded.contains_key(&partitioner.partition_for(id));
        loaded.values().try_for_each(|loaded| {
            let partition = &loaded.leadership.partition;
            remove_misplaced(&coordinator.storage, partition, &loaded.misplaced, is_moved)
        })
    });
    let (count, names) = (ids.len(), some_of(ids.iter().collect()));
    match done {
        Ok(()) => tracing::info!(
            transactional_ids = count,
            names,
            "moved transactional ids to the partitions of __transaction_state where Kafka looks for \
             them"
        ),
        Err(error) => tracing::error!(
            transactional_ids = count,
            names,
            error = %with_causes(&error),
            "could not move transactional ids to the partitions of __transaction_state where Kafka \
             looks for them; klog serves them, and the next start tries again"
        ),
    }
}

fn write(
    coordinator: &TransactionCoordinator,
    loaded: &LoadedPartition,
    id: &ByteString,
    transaction: &Transaction,
) -> Result<(), MoveError> {
    let record = encode(id, transaction, coordinator.version());
    let (key, value) = record.map_err(Unwritable::from)?;
    append_moved(
        &coordinator.storage,
        &loaded.leadership.partition,
        &[(key, Some(value), transaction.updated_at)],
    )
    .map(drop)
}

/// Moves the misplaced group offsets of open transactions, and adds the right partitions of
/// `__consumer_offsets` to the transactions, so that any broker that ends them finds the offsets.
pub(super) fn move_misplaced_offsets(
    coordinator: &TransactionCoordinator,
    groups: &GroupCoordinator,
    loaded: &[Arc<TxnPartition>],
) {
    let misplaced = groups.misplaced_offsets();
    if misplaced.is_empty() {
        return;
    }
    for (partition, id, found) in ids_of(loaded) {
        let state = found.lock().state.clone();
        let Some(state) = state.filter(|state| state.state == TxnState::Ongoing) else { continue };
        for offsets in misplaced.iter().filter(|it| it.producer_id == state.producer_id) {
            if let Err(error) =
                move_offsets(coordinator, groups, (&partition, &id, &found), offsets)
            {
                tracing::warn!(
                    transactional_id = %id,
                    group = %offsets.group,
                    %error,
                    "could not move the group offsets of an open transaction; they move when it ends"
                );
            }
        }
    }
}

fn move_offsets(
    coordinator: &TransactionCoordinator,
    groups: &GroupCoordinator,
    (partition, id, found): (&TxnPartition, &ByteString, &SharedTxn),
    offsets: &MisplacedOffsets,
) -> Result<(), ErrorCode> {
    let mut coordinated = found.lock();
    let Some(state) = coordinated.state.clone() else { return Ok(()) };
    let producer = state.producer();
    let topic = coordinator.storage.partitions.topic(CoordinatorTopic::Offsets.name());
    let topic = topic.ok_or(ErrorCode::CoordinatorNotAvailable)?.name.clone();
    let right = PartitionIndex::new(offsets.right_partition);
    let right = TopicPartition { topic, partition: right };
    if let Some(next) =
        state.add(producer, &[right], state.client_version, coordinator.storage.now().0)?
    {
        coordinator.store(partition, id, &mut coordinated, next)?;
    }
    // A transaction's lock is never held while a group's lock is requested.
    drop(coordinated);
    groups.move_misplaced_offsets(offsets, (producer, state.client_version))
}
