//! Transaction markers (KIP-98, KIP-890).

use super::TxnMarker;
use super::state::ProducerStateEntry;
use crate::Log;
use crate::append::AppendInfo;
use crate::error::AppendError;
use klog_base::{LeaderEpoch, Millis};
use klog_record::control::ControlRecord;
use klog_record::{Batch, BatchProducer};

/// The end of a producer's transaction, as decided by the transaction coordinator.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EndTxn {
    pub producer_id: i64,
    /// The epoch of the marker, which becomes the producer's epoch.
    pub producer_epoch: i16,
    pub coordinator_epoch: i32,
    /// Commit; otherwise abort.
    pub commit: bool,
    /// From version 2 on, the epoch of the marker is newer than that of its transaction (KIP-890).
    pub transaction_version: i16,
}

impl EndTxn {
    pub fn bumps_epoch(&self) -> bool {
        self.transaction_version >= 2
    }
}

impl Log {
    /// Appends a marker that ends a producer's transaction. Without an open transaction the marker
    /// is written too, because it sets the producer's epoch.
    ///
    /// # Errors
    /// `Fenced` and `CoordinatorFenced` for old epochs; others as [`Log::append`].
    pub fn append_marker(
        &mut self,
        end: EndTxn,
        epoch: LeaderEpoch,
        now: Millis,
    ) -> Result<AppendInfo, AppendError> {
        self.require_online()?;
        self.producers.check_end(&end)?;
        let EndTxn { producer_id: id, producer_epoch, coordinator_epoch, commit, .. } = end;
        let record = match commit {
            true => ControlRecord::Commit { coordinator_epoch },
            false => ControlRecord::Abort { coordinator_epoch },
        };
        let producer = BatchProducer { id, epoch: producer_epoch, base_sequence: -1 };
        let marker = record.batch(0, 0, now, producer).expect("a marker fits into a batch");
        let marker = Batch::new(marker).expect("a built batch is valid");
        let (placed, timestamp) = self.write_batch(&marker, now, epoch, now)?;
        self.complete_txn(&TxnMarker {
            producer_id: id,
            producer_epoch,
            coordinator_epoch: Some(coordinator_epoch),
            aborts: !commit,
            offset: placed.base_offset.get(),
            timestamp,
        });
        self.verifications.ended(&end);
        self.assert_invariants();
        Ok(placed)
    }

    /// Applies a marker that was appended to the active segment.
    pub(crate) fn complete_txn(&mut self, marker: &TxnMarker) {
        let began = self.producers.started(marker.producer_id);
        if let Some(aborted) = self.producers.complete_txn(marker) {
            self.active().txn_index.push(aborted);
        }
        if let Some(began) = began {
            let high_watermark = self.high_watermark().get();
            self.unsettled_markers.push(marker.offset, began, high_watermark);
        }
    }

    /// The earliest open transaction, with its producer id.
    pub fn open_transaction(&self) -> Option<(i64, &ProducerStateEntry)> {
        self.producers.open().next()
    }

    /// All open transactions by first offset, with their producer ids.
    pub fn open_transactions(&self) -> impl Iterator<Item = (i64, &ProducerStateEntry)> {
        self.producers.open()
    }
}

#[cfg(test)]
#[path = "transactions_tests.rs"]
pub(crate) mod tests;
