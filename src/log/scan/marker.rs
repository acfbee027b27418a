//! Decodes the markers that end transactions.

use klog_record::control::ControlRecord;
use klog_record::{Batch, BatchError, records};

/// A marker's record is smaller than this.
const MARKER_BYTES_AT_MOST: usize = 4096;

/// A transaction marker in a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TxnMarker {
    pub producer_id: i64,
    pub producer_epoch: i16,
    /// `None` if compaction has removed the marker's record.
    pub coordinator_epoch: Option<i32>,
    /// The marker aborts its transaction; otherwise it commits.
    pub aborts: bool,
    pub offset: i64,
    pub timestamp: i64,
}

impl TxnMarker {
    /// Decodes a control batch; `None` if it is not a transaction marker.
    ///
    /// # Errors
    /// The batch is damaged.
    pub fn read(batch: &Batch) -> Result<Option<TxnMarker>, BatchError> {
        let header = batch.header();
        batch.check_crc()?;
        let marker = |coordinator_epoch, aborts| TxnMarker {
            producer_id: header.producer_id,
            producer_epoch: header.producer_epoch,
            coordinator_epoch,
            aborts,
            offset: header.base_offset,
            timestamp: header.max_timestamp,
        };
        if !header.has_producer_id() || !header.is_control() {
            return Ok(None);
        }
        if header.record_count == 0 {
            // Compaction removed the record once no batch of the transaction was left.
            return Ok(Some(marker(None, false)));
        }
        let mut all = records(batch, MARKER_BYTES_AT_MOST).ok();
        let record = all.as_mut().and_then(|all| all.next()?.ok());
        let control =
            record.and_then(|it| ControlRecord::parse(it.key.as_ref(), it.value.as_ref()).ok());
        Ok(match control {
            Some(ControlRecord::Abort { coordinator_epoch }) => {
                Some(marker(Some(coordinator_epoch), true))
            }
            Some(ControlRecord::Commit { coordinator_epoch }) => {
                Some(marker(Some(coordinator_epoch), false))
            }
            _ => None,
        })
    }
}
