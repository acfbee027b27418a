//! The acknowledgements of a request, checked and joined into ranges.

use klog_base::ErrorCode;

/// With the protocol's numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AckType {
    /// The offset has no record.
    Gap = 0,
    Accept = 1,
    /// The record shall be delivered again.
    Release = 2,
    Reject = 3,
    /// The member needs more time.
    Renew = 4,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AckRange {
    pub first: i64,
    pub last: i64,
    pub kind: AckType,
}

/// Reads batches of a first offset, a last offset, and one type for all or for each.
///
/// # Errors
/// INVALID_REQUEST if the offsets do not ascend, or a type is unknown or not allowed.
pub fn ack_ranges<'a>(
    batches: impl Iterator<Item = (i64, i64, &'a [i8])>,
    may_renew: bool,
) -> Result<Vec<AckRange>, ErrorCode> {
    use AckType::{Accept, Gap, Reject, Release, Renew};
    let mut ranges: Vec<AckRange> = Vec::new();
    for (first, last, types) in batches {
        let ascends = ranges.last().map_or(-1, |it| it.last) < first && first <= last;
        if !ascends
            || last == i64::MAX
            || types.len() != 1 && types.len() as i64 != last - first + 1
        {
            return Err(ErrorCode::InvalidRequest);
        }
        for (first, number) in (first..).zip(types) {
            let known = [Gap, Accept, Release, Reject, Renew].into_iter();
            let mut allowed = known.filter(|kind| may_renew || *kind != Renew);
            let kind = allowed.find(|it| *it as i8 == *number).ok_or(ErrorCode::InvalidRequest)?;
            let last = if types.len() == 1 { last } else { first };
            match ranges.last_mut().filter(|it| it.kind == kind && it.last + 1 == first) {
                Some(before) => before.last = last,
                None => ranges.push(AckRange { first, last, kind }),
            }
        }
    }
    Ok(ranges)
}
