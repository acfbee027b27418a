//! Ends orphaned transactions: transactions that are open in a partition but unknown to the
//! coordinator. A power cut leaves one behind if it takes a marker but not the record that says
//! that all markers are written, or if it takes the record that adds a partition to a transaction
//! but not the batches in that partition. Either would block consumers of committed records
//! forever. A broker that is the whole cluster can tell: it has loaded every transaction.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::Arc;

use super::loaded_partition::Outcome;
use super::markers::Marker;
use super::partition::ids_of;
use super::trashed::hidden_topic;
use super::{TransactionCoordinator, TxnPartition};
use crate::loader::is_single_node;
use crate::topic::{LoadError, read_between};
use klog_base::{HashMap, Millis, Offset, TopicPartition, with_causes};
use klog_partition::Partition;
use klog_txn::{RecordError, TxnState, TxnVersion};

/// A transaction that is open in a partition.
struct OpenTransaction {
    producer_id: i64,
    epoch: i16,
    first_offset: i64,
}

/// The coordinator's state of a producer.
struct KnownProducer {
    epoch: i16,
    /// The partitions in its open or ending transaction.
    partitions: BTreeSet<TopicPartition>,
}

/// Ends each orphaned transaction by its recorded outcome, or aborts it if there is none. Blocking;
/// no transaction may begin meanwhile.
pub(super) fn end_orphaned(
    coordinator: &TransactionCoordinator,
    loaded: &[Arc<TxnPartition>],
    outcomes: &HashMap<i64, Outcome>,
) {
    if !is_single_node(&coordinator.storage) {
        return;
    }
    raise_epochs(coordinator, loaded);
    let producers = known_producers(loaded);
    for partition in coordinator.storage.partitions.online() {
        for open in open_transactions(&partition) {
            let producer = producers.get(&open.producer_id);
            if producer.is_some_and(|producer| producer.partitions.contains(&partition.id)) {
                continue;
            }
            let outcome = outcomes.get(&open.producer_id);
            let outcome = outcome.filter(|outcome| outcome.partitions.contains(&partition.id));
            let outcome = outcome.filter(|outcome| is_outcome_of(&partition, &open, outcome));
            // The newest epoch also fences a producer that still writes with an older one.
            let newest = producer.map_or(open.epoch, |producer| producer.epoch.max(open.epoch));
            let marker = Marker {
                producer_id: open.producer_id,
                producer_epoch: outcome.map_or(newest, |outcome| outcome.epoch),
                coordinator_epoch: coordinator_epoch(&partition, open.producer_id),
                commit: outcome.is_some_and(|outcome| outcome.commit),
                transaction_version: TxnVersion::V0.level(),
            };
            let TopicPartition { topic, partition: index } = &partition.id;
            match coordinator.markers.write(topic, index.get(), marker) {
                Ok(_) => tracing::warn!(
                    partition = %partition.id,
                    producer_id = open.producer_id,
                    first_offset = open.first_offset,
                    commit = marker.commit,
                    "ended an orphaned transaction"
                ),
                Err(code) => tracing::error!(
                    partition = %partition.id,
                    producer_id = open.producer_id,
                    first_offset = open.first_offset,
                    error = code.name(),
                    "could not end an orphaned transaction; consumers of committed records wait at \
                     its first offset until `klog transactions abort` or a restart ends it"
                ),
            }
        }
    }
}

/// Whether a recorded outcome belongs to this open transaction, whose marker was lost then. It may
/// also belong to the previous transaction, whose marker is present. A power cut takes only the end
/// of a log, so no records follow a lost marker.
fn is_outcome_of(partition: &Arc<Partition>, open: &OpenTransaction, outcome: &Outcome) -> bool {
    match outcome.epoch.cmp(&open.epoch) {
        Ordering::Less => false,
        Ordering::Greater => true,
        Ordering::Equal if outcome.bumps_epoch => false,
        Ordering::Equal => match has_marker_since(partition, open, outcome.at) {
            Ok(has_marker) => !has_marker,
            Err(error) => {
                tracing::error!(
                    partition = %partition.id,
                    producer_id = open.producer_id,
                    error = %with_causes(&error),
                    "cannot determine the outcome of an orphaned transaction; aborting it"
                );
                false
            }
        },
    }
}

/// Whether the producer has a marker with a timestamp of `since` or later before its open
/// transaction.
fn has_marker_since(
    partition: &Arc<Partition>,
    open: &OpenTransaction,
    since: i64,
) -> Result<bool, LoadError<RecordError>> {
    let first = partition.read(|log| log.offset_for_timestamp(Millis(since)))?;
    let Some(first) = first.filter(|first| first.offset.get() < open.first_offset) else {
        return Ok(false);
    };
    let mut found = false;
    read_between(partition, first.offset, Offset::new(open.first_offset), |batch| {
        let header = batch.header();
        let is_marker = header.is_control() && header.producer_id == open.producer_id;
        found |= is_marker && header.max_timestamp >= since;
        Ok(())
    })?;
    Ok(found)
}

/// Raises the epochs of transactional ids to the newest ones in the partitions' logs. No epoch is
/// assigned twice, whatever coordinator's records a power cut took.
fn raise_epochs(coordinator: &TransactionCoordinator, loaded: &[Arc<TxnPartition>]) {
    let mut newest: HashMap<i64, i16> = HashMap::default();
    for partition in coordinator.storage.partitions.online() {
        for (producer_id, producer) in partition.log().producers() {
            let epoch = newest.entry(producer_id).or_default();
            *epoch = producer.epoch.max(*epoch);
        }
    }
    for (partition, id, found) in ids_of(loaded).filter(|(_, id, _)| hidden_topic(id).is_none()) {
        let mut coordinated = found.lock();
        let Some(state) = &coordinated.state else { continue };
        let newest = newest.get(&state.producer_id).copied().unwrap_or(0);
        if newest <= state.epoch {
            continue;
        }
        let next = state.recover_at_epoch(newest, coordinator.storage.now().0);
        tracing::warn!(
            transactional_id = %id,
            producer_id = state.producer_id,
            recorded_epoch = state.epoch,
            newest_epoch = newest,
            "records of a transactional id were lost; continuing at the newest epoch in the logs"
        );
        partition.unfinished.lock().remove(&id);
        if let Err(code) = coordinator.store(&partition, &id, &mut coordinated, next) {
            tracing::error!(
                transactional_id = %id,
                code = code.name(),
                "could not store the newest epoch of a transactional id"
            );
        }
    }
}

fn known_producers(loaded: &[Arc<TxnPartition>]) -> HashMap<i64, KnownProducer> {
    let all = loaded.iter().flat_map(|partition| partition.all());
    let states = all.filter_map(|(_, found)| found.lock().state.clone());
    let mut producers = HashMap::default();
    // A producer has further ids while topics in the trash wait for its markers.
    for state in states {
        let new = KnownProducer { epoch: state.epoch, partitions: BTreeSet::new() };
        let producer: &mut KnownProducer = producers.entry(state.producer_id).or_insert(new);
        producer.epoch = producer.epoch.max(state.epoch);
        if state.state == TxnState::Ongoing || state.state.is_ending() {
            producer.partitions.extend(state.partitions);
        }
    }
    producers
}

fn open_transactions(partition: &Partition) -> Vec<OpenTransaction> {
    let log = partition.log();
    let open = log.open_transactions().map(|(producer_id, producer)| OpenTransaction {
        producer_id,
        epoch: producer.epoch,
        first_offset: producer.transaction_start.unwrap_or(-1),
    });
    open.collect()
}

/// The epoch of the last coordinator that wrote a marker for the producer there. The partition
/// refuses markers with an older one.
fn coordinator_epoch(partition: &Partition, producer_id: i64) -> i32 {
    let log = partition.log();
    let mut producers = log.producers();
    let producer = producers.find(|(id, _)| *id == producer_id);
    producer.map_or(0, |(_, producer)| producer.coordinator_epoch.max(0))
}
