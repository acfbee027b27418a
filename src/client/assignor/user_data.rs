//! User data of the sticky assignors: v0 and v1 of Kafka's `StickyAssignor`, and v0 of
//! `CooperativeStickyAssignor`.

use bytes::{BufMut, Bytes, BytesMut};

use klog_assignment::protocol::{PartitionsByName, put_partitions, read_partitions};
use klog_base::Cursor;

pub(super) const NO_GENERATION: i32 = -1;

/// Writes v1: the member's last assignment and its generation. `None` for a member without one.
pub(super) fn sticky(last_assignment: &PartitionsByName, generation: i32) -> Option<Bytes> {
    if last_assignment.is_empty() && generation < 0 {
        return None;
    }
    let mut out = BytesMut::new();
    put_partitions(&mut out, last_assignment);
    out.put_i32(generation);
    Some(out.freeze())
}

/// Reads v0, which has no generation, or v1. Invalid data counts as no assignment, as in Kafka.
pub(super) fn read_sticky(bytes: Option<&Bytes>) -> (PartitionsByName, i32) {
    let mut input = Cursor::new(bytes.cloned().unwrap_or_default());
    let Ok(last_assignment) = read_partitions(&mut input) else {
        return (PartitionsByName::new(), NO_GENERATION);
    };
    let generation = input.i32().unwrap_or(NO_GENERATION);
    (last_assignment, generation)
}

/// Writes v0: the generation alone. The subscription has the owned partitions.
pub(super) fn cooperative(generation: i32) -> Bytes {
    Bytes::copy_from_slice(&generation.to_be_bytes())
}

/// Reads the generation; invalid data counts as none.
pub(super) fn read_cooperative(bytes: Option<&Bytes>) -> i32 {
    let mut input = Cursor::new(bytes.cloned().unwrap_or_default());
    input.i32().unwrap_or(NO_GENERATION)
}
