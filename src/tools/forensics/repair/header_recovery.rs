//! Repairs a batch with damage in its first 17 bytes only, which the checksum does not cover. The
//! neighbouring batches determine its length and its offset.

use std::io;

use crate::salvage_scan::{Gap, ScannedBatch};
use klog_log::FileBatch;
use klog_os::DiskFile;
use klog_record::layout::{LENGTH_AT, LOG_OVERHEAD, MAGIC_AT};
use klog_record::{BatchHeader, Checksum, HEADER_LEN};

/// Bytes per read.
const PIECE: usize = 256 << 10;

/// Returns the batch that fills `gap` if its checksum is correct and its number of offsets equals
/// the number that is missing: from `first` up to `next`, exclusive.
pub(crate) fn recover_batch(
    file: &dyn DiskFile,
    gap: &Gap,
    (first, next): (i64, i64),
) -> io::Result<Option<ScannedBatch>> {
    let size = gap.end - gap.position;
    if size < HEADER_LEN as u64 {
        return Ok(None);
    }
    let Ok(length) = i32::try_from(size - LOG_OVERHEAD as u64) else { return Ok(None) };
    let mut head = [0; HEADER_LEN];
    file.read_exact_at(&mut head, gap.position)?;
    head[LENGTH_AT..LENGTH_AT + 4].copy_from_slice(&length.to_be_bytes());
    head[MAGIC_AT] = 2;
    let Ok(header) = BatchHeader::parse(&head) else { return Ok(None) };
    let count = i64::from(header.last_offset_delta) + 1;
    let is_consistent = header.base_offset == first && count <= next.saturating_sub(first);
    if !is_consistent && (count < 1 || next.checked_sub(first) != Some(count)) {
        return Ok(None);
    }
    let Ok(mut sum) = Checksum::of(&head) else { return Ok(None) };
    sum.update(&head);
    let mut buffer = vec![0; PIECE];
    let mut at = gap.position + HEADER_LEN as u64;
    while at < gap.end {
        let piece = usize::try_from(gap.end - at).unwrap_or(usize::MAX).min(PIECE);
        file.read_exact_at(&mut buffer[..piece], at)?;
        sum.update(&buffer[..piece]);
        at += piece as u64;
    }
    let last_offset = first + count - 1;
    let size = usize::try_from(size).unwrap_or(usize::MAX);
    let found = FileBatch { position: gap.position, size, last_offset, header: Some(header) };
    Ok(sum.finish().is_ok().then_some(ScannedBatch { found, head, crc: Ok(()), content: None }))
}
