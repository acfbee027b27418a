//! Offsets of open transactions in a partition of `__consumer_offsets` to which their group does
//! not belong; see [`crate::coordinator::relocation`].

use bytestring::ByteString;

use super::{GroupCoordinator, OffsetsTransaction};
use crate::base::{ErrorCode, TopicPartition};
use crate::coordinator::leadership::Leadership;
use crate::group::{CommittedOffset, CoordinatorRecord};
use crate::txn::{ProducerIdAndEpoch, TxnVersion};

/// The misplaced offsets of one group in one transaction.
#[derive(Debug)]
pub struct MisplacedOffsets {
    /// The partition of `__consumer_offsets` that has them.
    pub partition: i32,
    pub producer_id: i64,
    pub group: ByteString,
    /// The partition of `__consumer_offsets` to which the group belongs.
    pub right_partition: i32,
}

impl GroupCoordinator {
    pub fn misplaced_offsets(&self) -> Vec<MisplacedOffsets> {
        let mut misplaced = Vec::new();
        for held_by in self.partitions.all() {
            let partition = held_by.leadership.index();
            for (producer_id, groups) in &*held_by.pending.lock() {
                for group in groups {
                    let right = self.partitions.partition_for(group);
                    misplaced.extend(right.filter(|right| *right != partition).map(|right| {
                        let (producer_id, group) = (*producer_id, group.clone());
                        MisplacedOffsets { partition, producer_id, group, right_partition: right }
                    }));
                }
            }
        }
        misplaced
    }

    /// Writes such offsets to the right partition, which the caller has added to the transaction.
    ///
    /// # Errors
    /// COORDINATOR_NOT_AVAILABLE if the disk failed. The offsets then move when the transaction
    /// ends.
    pub fn move_misplaced_offsets(
        &self,
        misplaced: &MisplacedOffsets,
        by: (ProducerIdAndEpoch, TxnVersion),
    ) -> Result<(), ErrorCode> {
        let (id, producer_id) = (&misplaced.group, misplaced.producer_id);
        let right = self.partitions.at(misplaced.right_partition)?;
        let Some(found) = right.find(id) else { return Ok(()) };
        let mut coordinated = found.lock();
        let offsets: Vec<(TopicPartition, CommittedOffset)> = coordinated
            .offsets
            .pending_from(producer_id)
            .map(|(partition, offset)| (partition.clone(), offset.clone()))
            .collect();
        let records = offset_records(id, offsets.iter().cloned());
        let leadership = &right.leadership;
        let (producer, version) = by;
        let admit = |_, _| Ok(());
        let by = OffsetsTransaction { producer, version, guard: None, admit: &admit };
        let appended = self.append_pending_offsets(leadership, id, &records, &by)?;
        for (partition, offset) in offsets {
            coordinated.offsets.set_pending(producer_id, partition, offset, appended.at);
        }
        right.add_pending(producer_id, id);
        self.partitions.at(misplaced.partition)?.remove_pending(producer_id, id);
        Ok(())
    }

    /// Writes the offsets of a transaction that committed in the wrong partition to the right one.
    /// If that fails, the next start finds them in the wrong partition.
    pub(super) fn store_in_right_partition(
        &self,
        right: &Leadership,
        id: &ByteString,
        offsets: Vec<(TopicPartition, CommittedOffset)>,
    ) {
        let records = offset_records(id, offsets.into_iter());
        if let Err(error) = self.store_records(right, id, &records) {
            tracing::warn!(
                group = %id,
                %error,
                "could not move a transaction's offsets to the group's partition of \
                 __consumer_offsets; the next start tries again"
            );
        }
    }
}

fn offset_records(
    id: &ByteString,
    offsets: impl Iterator<Item = (TopicPartition, CommittedOffset)>,
) -> Vec<CoordinatorRecord> {
    offsets
        .map(|(partition, offset)| CoordinatorRecord::Offset(id.clone(), partition, Some(offset)))
        .collect()
}
