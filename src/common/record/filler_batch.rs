//! A batch without records that stands in for lost offsets. Readers skip it, as they skip batches
//! that compaction has emptied. Without it the log would have a gap, and recovery after a crash
//! would cut the log there.

use crate::layout::{ATTRIBUTES_AT, LOG_OVERHEAD};
use crate::{Attributes, BatchHeader, HEADER_LEN};

/// Returns a batch for offsets `first` to `last`, which must lie in one segment.
pub fn filler_batch(first: i64, last: i64, epoch: i32) -> [u8; HEADER_LEN] {
    let mut header = BatchHeader {
        base_offset: first,
        batch_length: (HEADER_LEN - LOG_OVERHEAD) as i32,
        partition_leader_epoch: epoch,
        magic: 2,
        crc: 0,
        attributes: Attributes::default(),
        last_offset_delta: i32::try_from(last - first).unwrap_or(i32::MAX),
        base_timestamp: -1,
        // Batches emptied by compaction keep their timestamp; this value tells the two apart.
        max_timestamp: -1,
        producer_id: -1,
        producer_epoch: -1,
        base_sequence: -1,
        record_count: 0,
    };
    header.crc = crc32c::crc32c(&header.to_bytes()[ATTRIBUTES_AT..]);
    header.to_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Batch, records};

    #[test]
    fn filler_batch_is_valid_and_has_no_records() {
        let batch = Batch::new(filler_batch(70, 2_000_000_000, 5).to_vec().into()).unwrap();
        batch.check_crc().unwrap();
        assert_eq!((batch.header().base_offset, batch.header().last_offset()), (70, 2_000_000_000));
        assert_eq!(records(&batch, 0).unwrap().count(), 0);
    }
}
