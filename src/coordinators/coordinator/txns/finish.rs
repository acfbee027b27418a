//! Writes the markers of a transaction whose outcome is decided, and then completes it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytestring::ByteString;
use tokio::task::JoinHandle;

use super::markers::Marker;
use super::trashed::hidden_topic;
use super::{TransactionCoordinator, TxnPartition};
use crate::leadership::{Durable, until_durable};
use klog_base::{ErrorCode, Protection, TopicPartition};
use klog_partition::Unacknowledged;
use klog_txn::Transaction;

/// A transaction with more partitions writes its markers on the blocking pool.
const PARTITIONS_WRITTEN_INLINE: usize = 32;

/// The longest wait for markers on other brokers before an answer. They are written all the same.
const MARKERS_TIMEOUT: Duration = Duration::from_secs(1);

impl TransactionCoordinator {
    /// Writes the missing markers of an ending transaction, even if the caller stops waiting.
    /// Returns whether the transaction is complete: not if a partition is offline or another task
    /// is writing the markers.
    pub(super) async fn finish(
        self: &Arc<Self>,
        partition: &Arc<TxnPartition>,
        id: &ByteString,
    ) -> bool {
        let Some(task) = self.finish_in_task(partition, id) else { return false };
        if self.remote_markers.is_none() {
            return task.await.unwrap_or(false);
        }
        let done = tokio::time::timeout(MARKERS_TIMEOUT, task).await;
        done.is_ok_and(|done| done.unwrap_or(false))
    }

    fn finish_in_task(
        self: &Arc<Self>,
        partition: &Arc<TxnPartition>,
        id: &ByteString,
    ) -> Option<JoinHandle<bool>> {
        let is_returned = match hidden_topic(id) {
            Some(topic) if self.storage.image().trashed(topic).is_some() => return None,
            topic => topic.map(|topic| self.storage.image().topic_by_id(topic).is_some()),
        };
        let (ending, outcome_durable) = begin_to_finish(partition, id)?;
        let (coordinator, partition, id) = (self.clone(), partition.clone(), id.clone());
        Some(klog_os::spawn(async move {
            let written = match until_durable(outcome_durable).await {
                // The topic is gone for good.
                Ok(()) if is_returned == Some(false) => Ok(()),
                Ok(()) => coordinator.write_all_markers(&partition, &id, &ending).await,
                Err(code) => Err(code),
            };
            let written =
                written.and_then(|()| coordinator.keep_for_trash(&partition, &id, &ending));
            let all_written = written.is_ok() || Protection::Markers.is_off();
            let completed = coordinator.complete(&partition, &id, &ending, all_written);
            if let Err(code) = written.and(completed) {
                tracing::debug!(
                    transactional_id = %id,
                    code = code.name(),
                    "could not write all markers of a transaction; retrying"
                );
            }
            completed.is_ok() && written.is_ok()
        }))
    }

    fn complete(
        &self,
        partition: &TxnPartition,
        id: &ByteString,
        ending: &Transaction,
        all_written: bool,
    ) -> Result<(), ErrorCode> {
        let Some(found) = partition.find(id) else { return Ok(()) };
        let mut coordinated = found.lock();
        coordinated.is_finishing = false;
        if !all_written || coordinated.state.as_ref() != Some(ending) {
            return Ok(());
        }
        let completed = ending.complete(self.storage.now().0);
        self.store(partition, id, &mut coordinated, completed)?;
        coordinated.outcome_durable = None;
        partition.unfinished.lock().remove(id);
        Ok(())
    }

    /// Writes a marker to each partition in the transaction, and waits until the markers are
    /// durable where their topics require that. A repeated marker has no effect.
    async fn write_all_markers(
        self: &Arc<Self>,
        partition: &Arc<TxnPartition>,
        id: &ByteString,
        ending: &Transaction,
    ) -> Result<(), ErrorCode> {
        let marker = Marker {
            producer_id: ending.producer_id,
            producer_epoch: ending.epoch,
            coordinator_epoch: partition.leadership.epoch.get(),
            commit: ending.state.commits(),
            transaction_version: ending.client_version.level(),
        };
        let Some(remote_markers) = &self.remote_markers else {
            return self.write_own_markers(id, marker, ending.partitions.iter()).await;
        };
        let Leaders { here, elsewhere, missing } = self.leaders_of(&ending.partitions);
        let others: Vec<_> = elsewhere
            .into_iter()
            .map(|(broker, partitions)| {
                (partitions.len(), remote_markers.write(broker, marker, partitions))
            })
            .collect();
        let mut done = self.write_own_markers(id, marker, here.iter()).await;
        for (count, results) in others {
            let results = results.await.unwrap_or_default();
            if results.len() < count {
                done = Err(ErrorCode::BrokerNotAvailable);
            }
            let refused = results.iter().filter(|(_, code)| *code != ErrorCode::None);
            done = refused.fold(done, |done, (at, code)| done.and(judge(id, at, *code)));
        }
        if missing { Err(ErrorCode::LeaderNotAvailable) } else { done }
    }

    /// Sorts partitions by their leader.
    fn leaders_of(&self, partitions: &BTreeSet<TopicPartition>) -> Leaders {
        let (image, mut leaders) = (self.storage.image(), Leaders::default());
        for at in partitions {
            // A partition that does not exist was deleted with its topic.
            let Some(topic) = image.topic(&at.topic) else { continue };
            let index = at.partition.get();
            let record = topic.partitions.iter().find(|record| record.partition_id == index);
            match record.map(|record| record.leader) {
                None => {}
                Some(leader) if leader == self.storage.config.node_id => {
                    leaders.here.push(at.clone());
                }
                Some(..0) => leaders.missing = true,
                Some(leader) => leaders.elsewhere.entry(leader).or_default().push(at.clone()),
            }
        }
        leaders
    }

    /// Writes markers to partitions that this broker leads.
    async fn write_own_markers<'a>(
        self: &Arc<Self>,
        id: &ByteString,
        marker: Marker,
        partitions: impl ExactSizeIterator<Item = &'a TopicPartition>,
    ) -> Result<(), ErrorCode> {
        let waits = if partitions.len() <= PARTITIONS_WRITTEN_INLINE {
            self.write_markers(id, marker, partitions)
        } else {
            let (coordinator, id) = (self.clone(), id.clone());
            let partitions: Vec<TopicPartition> = partitions.cloned().collect();
            let write = move || coordinator.write_markers(&id, marker, partitions.iter());
            let written = klog_os::blocking(write).await;
            written.unwrap_or(Err(ErrorCode::UnknownServerError))
        }?;
        for records in waits {
            records.acknowledged().await.map_err(|error| error.code())?;
        }
        Ok(())
    }

    fn write_markers<'a>(
        &self,
        id: &ByteString,
        marker: Marker,
        partitions: impl Iterator<Item = &'a TopicPartition>,
    ) -> Result<Vec<Unacknowledged>, ErrorCode> {
        let (mut waits, mut done) = (Vec::new(), Ok(()));
        for at in partitions {
            match self.markers.write(&at.topic, at.partition.get(), marker) {
                Ok(durable) => waits.extend(durable),
                // The topic was deleted. In a cluster, the replica may have moved to another broker
                // instead; the metadata tells at the next attempt.
                Err(ErrorCode::UnknownTopicOrPartition)
                    if self.peers.is_none() && !self.has_partition(at) => {}
                Err(code) => done = done.and(judge(id, at, code)),
            }
        }
        done.map(|()| waits)
    }

    /// A topic that returns from the trash is in the metadata before its logs are open.
    fn has_partition(&self, at: &TopicPartition) -> bool {
        let image = self.storage.image();
        image.topic(&at.topic).is_some_and(|it| (at.partition.get() as usize) < it.partitions.len())
    }

    /// Retries every transaction that misses markers.
    pub(super) async fn finish_unfinished(self: &Arc<Self>) {
        for partition in self.partitions.all() {
            let ids: Vec<ByteString> = partition.unfinished.lock().iter().cloned().collect();
            for id in ids {
                let task = self.finish_in_task(&partition, &id);
                // Another broker may take long to answer, and must not delay other transactions.
                if let Some(task) = task.filter(|_| self.remote_markers.is_none()) {
                    let _ = task.await;
                }
            }
        }
    }
}

/// Partitions by their leader.
#[derive(Default)]
struct Leaders {
    here: Vec<TopicPartition>,
    elsewhere: BTreeMap<i32, Vec<TopicPartition>>,
    /// Whether some partitions have no leader now.
    missing: bool,
}

/// Decides whether a refused marker needs another attempt; an error if it does.
fn judge(id: &ByteString, partition: &TopicPartition, code: ErrorCode) -> Result<(), ErrorCode> {
    match code {
        ErrorCode::InvalidProducerEpoch | ErrorCode::TransactionCoordinatorFenced => {
            tracing::warn!(
                transactional_id = %id,
                partition = %partition,
                code = code.name(),
                "marker not written: a newer epoch or coordinator has already ended the transaction"
            );
            Ok(())
        }
        code => Err(code),
    }
}

/// Returns the transaction to finish, unless there is none or another task is at it.
fn begin_to_finish(partition: &TxnPartition, id: &ByteString) -> Option<(Transaction, Durable)> {
    let found = partition.find(id)?;
    let mut coordinated = found.lock();
    let ending = coordinated.state.clone().filter(|state| state.state.is_ending())?;
    if std::mem::replace(&mut coordinated.is_finishing, true) {
        return None;
    }
    Some((ending, coordinated.outcome_durable.clone()))
}
