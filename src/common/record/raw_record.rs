//! Parses encoded records of format 2 without allocation. Used by validation and by the record
//! iterator.

use std::ops::Range;

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum RecordFault {
    /// The bytes end inside the record.
    #[error("the record is incomplete")]
    Short,
    /// A varint that is too long for its type.
    #[error("a varint is too long")]
    Varint,
    /// A length below -1, or null where null is not allowed.
    #[error("invalid length {length}")]
    Length { length: i32 },
    /// The length field differs from the size of the fields.
    #[error("{actual} bytes of fields, but a length of {declared}")]
    Size {
        /// The length field.
        declared: usize,
        /// The size of the fields.
        actual: usize,
    },
    /// A negative count, or more headers than the record can contain.
    #[error("invalid header count {count}")]
    HeaderCount { count: i32 },
    /// An offset delta that differs from the record's index.
    #[error("offset delta {found}, expected {expected}")]
    OffsetDelta {
        found: i32,
        /// Index in the batch, from 0.
        expected: i32,
    },
    /// A timestamp that exceeds 64 bits.
    #[error("timestamp out of range")]
    Timestamp,
}

/// Positions of a record's fields in the parsed bytes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct RawRecord {
    pub timestamp_delta: i64,
    pub offset_delta: i32,
    pub key: Option<Range<usize>>,
    pub value: Option<Range<usize>>,
    pub header_count: usize,
    /// The encoded headers, for [`next_header`].
    pub headers: Range<usize>,
}

/// Parses the record at `at` and moves `at` to the next one. Header keys may be any bytes, because
/// clients in C and Go send such keys.
#[inline]
pub(crate) fn next_record(bytes: &[u8], at: &mut usize) -> Result<RawRecord, RecordFault> {
    let mut here = *at;
    let declared = varint(bytes, &mut here)?;
    let declared =
        usize::try_from(declared).map_err(|_| RecordFault::Length { length: declared })?;
    let start = here;
    let end = start.checked_add(declared).filter(|end| *end <= bytes.len());
    let end = end.ok_or(RecordFault::Short)?;
    // Limit parsing to this record, so that a wrong length cannot reach into the next one.
    let own = &bytes[..end];
    byte(own, &mut here)?; // attributes: no bit is defined
    let timestamp_delta = varlong(own, &mut here)?;
    let offset_delta = varint(own, &mut here)?;
    let key = nullable(own, &mut here)?;
    let value = nullable(own, &mut here)?;
    let count = varint(own, &mut here)?;
    // A header has at least two bytes.
    let header_count = usize::try_from(count)
        .ok()
        .filter(|count| *count <= (end - here) / 2)
        .ok_or(RecordFault::HeaderCount { count })?;
    let headers_at = here;
    for _ in 0..header_count {
        next_header(own, &mut here)?;
    }
    if here != end {
        return Err(RecordFault::Size { declared, actual: here - start });
    }
    *at = end;
    let headers = headers_at..here;
    Ok(RawRecord { timestamp_delta, offset_delta, key, value, header_count, headers })
}

/// Parses the key and value of the header at `at`.
pub(crate) fn next_header(
    bytes: &[u8],
    at: &mut usize,
) -> Result<(Range<usize>, Option<Range<usize>>), RecordFault> {
    let key = nullable(bytes, at)?.ok_or(RecordFault::Length { length: -1 })?;
    Ok((key, nullable(bytes, at)?))
}

/// Parses a length and that many bytes; length -1 is null.
#[inline]
fn nullable(bytes: &[u8], at: &mut usize) -> Result<Option<Range<usize>>, RecordFault> {
    let length = varint(bytes, at)?;
    let Ok(len) = usize::try_from(length) else {
        return if length == -1 { Ok(None) } else { Err(RecordFault::Length { length }) };
    };
    let start = *at;
    if len > bytes.len() - start {
        return Err(RecordFault::Short);
    }
    *at = start + len;
    Ok(Some(start..start + len))
}

#[inline]
fn byte(bytes: &[u8], at: &mut usize) -> Result<u8, RecordFault> {
    let byte = *bytes.get(*at).ok_or(RecordFault::Short)?;
    *at += 1;
    Ok(byte)
}

/// Parses a zigzag varint, which nearly always has one byte.
#[inline]
fn varint(bytes: &[u8], at: &mut usize) -> Result<i32, RecordFault> {
    let first = byte(bytes, at)?;
    let raw = if first < 0x80 {
        u32::from(first)
    } else {
        u32::try_from(leb128_rest(bytes, at, first, 5)?).map_err(|_| RecordFault::Varint)?
    };
    Ok((raw >> 1) as i32 ^ -((raw & 1) as i32))
}

#[inline]
fn varlong(bytes: &[u8], at: &mut usize) -> Result<i64, RecordFault> {
    let first = byte(bytes, at)?;
    let raw = if first < 0x80 { u64::from(first) } else { leb128_rest(bytes, at, first, 10)? };
    Ok((raw >> 1) as i64 ^ -((raw & 1) as i64))
}

/// Parses the remaining bytes of a varint with at most `max` bytes.
fn leb128_rest(bytes: &[u8], at: &mut usize, first: u8, max: usize) -> Result<u64, RecordFault> {
    let mut value = u64::from(first & 0x7f);
    for place in 1..max {
        let next = byte(bytes, at)?;
        let bits = u64::from(next & 0x7f);
        let shifted = bits << (7 * place);
        if shifted >> (7 * place) != bits {
            return Err(RecordFault::Varint);
        }
        value |= shifted;
        if next < 0x80 {
            return Ok(value);
        }
    }
    Err(RecordFault::Varint)
}
