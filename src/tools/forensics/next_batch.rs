//! Finds the next whole batch after a damaged range.

use std::io;

use klog_log::ChecksumScan;
use klog_os::DiskFile;
use klog_record::layout::MAGIC_AT;
use klog_record::{BatchHeader, HEADER_LEN, Prefix};

/// Bytes per read.
const WINDOW: usize = 256 << 10;

/// Offsets that belong to the segment. A batch with other offsets may be the content of a record.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OffsetRange {
    /// Lowest allowed offset.
    pub first: i64,
    /// First offset that is too high.
    pub limit: i64,
}

/// Returns the first position at or after `from` with a whole batch whose offsets are in range.
pub(crate) fn next_batch(
    file: &dyn DiskFile,
    from: u64,
    end: u64,
    wanted: OffsetRange,
) -> io::Result<Option<u64>> {
    let mut window = vec![0; WINDOW];
    let mut at = from;
    while at + MAGIC_AT as u64 <= end {
        let length = usize::try_from(end - at).unwrap_or(usize::MAX).min(WINDOW);
        file.read_exact_at(&mut window[..length], at)?;
        let bytes = &window[..length];
        // The next window covers a header that crosses the end of this one.
        let is_last = at + length as u64 == end;
        let whole = if is_last { length } else { length - HEADER_LEN };
        // All message formats (0 to 2) store their number at the same position.
        let magics = memchr::memchr3_iter(0, 1, 2, bytes.get(MAGIC_AT..).unwrap_or_default());
        for start in magics.take_while(|start| *start < whole) {
            if is_plausible(&bytes[start..], end - at - start as u64, wanted)
                && is_whole_batch_at(file, at + start as u64, end, wanted)?
            {
                return Ok(Some(at + start as u64));
            }
        }
        if is_last {
            break;
        }
        at += whole as u64;
    }
    Ok(None)
}

/// True if a batch with a correct checksum and offsets in range begins at `position`.
pub(crate) fn is_whole_batch_at(
    file: &dyn DiskFile,
    position: u64,
    end: u64,
    wanted: OffsetRange,
) -> io::Result<bool> {
    let (head, length) = head_at(file, position, end)?;
    if !is_plausible(&head[..length], end.saturating_sub(position), wanted) {
        return Ok(false);
    }
    Ok(matches!(ChecksumScan::new(file, position, end).next(), Ok(Some(_))))
}

/// True if a batch header with exactly this base offset begins at `position`. Its checksum is not
/// verified.
pub(crate) fn is_header_at(
    file: &dyn DiskFile,
    position: u64,
    end: u64,
    offset: i64,
) -> io::Result<bool> {
    let (head, length) = head_at(file, position, end)?;
    let wanted = OffsetRange { first: offset, limit: i64::MAX };
    let is_plausible = is_plausible(&head[..length], end.saturating_sub(position), wanted);
    Ok(is_plausible && Prefix::parse(&head[..length]).is_ok_and(|prefix| prefix.offset == offset))
}

/// Reads up to one header at `position`; returns its length too, which is shorter at the end of the
/// file.
fn head_at(file: &dyn DiskFile, position: u64, end: u64) -> io::Result<([u8; HEADER_LEN], usize)> {
    let mut head = [0; HEADER_LEN];
    let length = usize::try_from(end.saturating_sub(position)).unwrap_or(usize::MAX);
    let length = length.min(HEADER_LEN);
    file.read_exact_at(&mut head[..length], position)?;
    Ok((head, length))
}

/// True if all bytes from `position` to `end` are zero.
pub(crate) fn is_zero(file: &dyn DiskFile, position: u64, end: u64) -> io::Result<bool> {
    let mut window = vec![0; WINDOW];
    let mut at = position;
    while at < end {
        let length = usize::try_from(end - at).unwrap_or(usize::MAX).min(WINDOW);
        file.read_exact_at(&mut window[..length], at)?;
        if window[..length].iter().any(|byte| *byte != 0) {
            return Ok(false);
        }
        at += length as u64;
    }
    Ok(true)
}

/// A cheap test before the checksum is computed: a valid header whose batch fits into the `left`
/// bytes.
fn is_plausible(bytes: &[u8], left: u64, wanted: OffsetRange) -> bool {
    let Some(magic) = bytes.get(MAGIC_AT).filter(|magic| **magic <= 2) else { return false };
    let Ok(prefix) = Prefix::parse(bytes) else { return false };
    if prefix.size as u64 > left || !(wanted.first..wanted.limit).contains(&prefix.offset) {
        return false;
    }
    match magic {
        2 => BatchHeader::parse(bytes).is_ok_and(|header| {
            is_plausible_header(&header) && header.last_offset() < wanted.limit
        }),
        _ => adds_up(bytes, &prefix),
    }
}

fn is_plausible_header(header: &BatchHeader) -> bool {
    let last = header.base_offset.checked_add(i64::from(header.last_offset_delta));
    // Bits 7 to 15 are undefined.
    let known = header.attributes.0 & !0x7f == 0 && header.codec().is_ok();
    known && header.last_offset_delta >= 0 && last.is_some() && header.record_count >= 0
}

/// Formats 0 and 1: checks that the lengths of key and value add up to the length of the message.
fn adds_up(bytes: &[u8], prefix: &Prefix) -> bool {
    const ATTRIBUTES_AT: usize = MAGIC_AT + 1;
    let number = |at: usize| {
        let four = bytes.get(at..at + 4)?.first_chunk::<4>()?;
        Some(i64::from(i32::from_be_bytes(*four)))
    };
    let key_at = ATTRIBUTES_AT + 1 + if prefix.magic == 1 { 8 } else { 0 };
    let Some(key) = number(key_at).filter(|key| *key >= -1) else { return false };
    let value_at = key_at as i64 + 4 + key.max(0);
    let size = prefix.size as i64;
    if bytes[ATTRIBUTES_AT] & !0x0f != 0 || value_at + 4 > size {
        return false;
    }
    let value = usize::try_from(value_at).ok().and_then(number);
    value.is_none_or(|value| value >= -1 && value_at + 4 + value.max(0) == size)
}
