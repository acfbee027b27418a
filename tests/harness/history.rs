//! Compares the acknowledgements of a producer with the records that a consumer finds.
//!
//! Records are numbered in the order in which the producer sent them, over all partitions.

use std::collections::BTreeMap;

/// A record's number and location. Offset −1: acknowledged without an offset, because a retry was a
/// duplicate.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RecordLocation {
    pub number: u64,
    pub partition: i32,
    pub offset: i64,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Finding {
    /// Acknowledged, but missing.
    Lost(RecordLocation),
    /// Found at another location than acknowledged.
    Moved { acked: RecordLocation, found: RecordLocation },
    /// Found more than once.
    Duplicate { first: RecordLocation, again: RecordLocation },
    /// Found after a record that was sent later to the same partition.
    OutOfOrder { earlier: RecordLocation, later: RecordLocation },
}

impl Finding {
    /// Another record may have taken the offset of a lost one.
    pub fn is_loss(&self) -> bool {
        matches!(self, Finding::Lost(_) | Finding::Moved { .. })
    }
}

/// The guarantee of a producer.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Promise {
    /// Idempotent: every record exactly once.
    Once,
    /// Not idempotent: a record whose acknowledgement was lost is sent again.
    AtLeastOnce,
}

/// Returns all violations. `found` is ordered by partition and offset; the first occurrence of a
/// record determines its order.
pub fn check(promise: Promise, acked: &[RecordLocation], found: &[RecordLocation]) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut seen: BTreeMap<u64, Vec<RecordLocation>> = BTreeMap::new();
    let mut newest: BTreeMap<i32, RecordLocation> = BTreeMap::new();
    for place in found {
        let again = seen.entry(place.number).or_default();
        again.push(*place);
        if let [first, _, ..] = again[..] {
            if promise == Promise::Once {
                findings.push(Finding::Duplicate { first, again: *place });
            }
            continue;
        }
        let newest = newest.entry(place.partition).or_insert(*place);
        if newest.number > place.number {
            findings.push(Finding::OutOfOrder { earlier: *newest, later: *place });
        } else {
            *newest = *place;
        }
    }
    for ack in acked {
        match seen.get(&ack.number).map(Vec::as_slice) {
            None | Some([]) => findings.push(Finding::Lost(*ack)),
            Some(found) if !found.iter().any(|found| agree(ack, found)) => {
                findings.push(Finding::Moved { acked: *ack, found: found[0] });
            }
            Some(_) => {}
        }
    }
    findings
}

/// Panics with the first findings.
pub fn assert_none(findings: &[Finding]) {
    let first: Vec<String> = findings.iter().take(10).map(|f| format!("{f:?}")).collect();
    assert!(findings.is_empty(), "{} findings, first\n{}", findings.len(), first.join("\n"));
}

fn agree(ack: &RecordLocation, found: &RecordLocation) -> bool {
    ack.partition == found.partition && (ack.offset == found.offset || ack.offset == -1)
}

#[cfg(test)]
fn places(numbers: &[u64]) -> Vec<RecordLocation> {
    let place =
        |(offset, number): (i64, &u64)| RecordLocation { number: *number, partition: 0, offset };
    (0..).zip(numbers).map(place).collect()
}

#[test]
fn correct_history_has_no_findings() {
    let acked = places(&[1, 2, 3]);
    assert_eq!(check(Promise::Once, &acked, &acked), []);
    let more = "a record may be there without having been acked";
    assert_eq!(check(Promise::Once, &acked[..2], &acked), [], "{more}");
    let mut unsaid = acked.clone();
    unsaid[1].offset = -1;
    assert_eq!(check(Promise::Once, &unsaid, &acked), [], "an acked need not say where");
    let again = places(&[1, 2, 1, 2, 3]);
    let acked = [again[0], again[3], again[4]];
    assert_eq!(
        check(Promise::AtLeastOnce, &acked, &again),
        [],
        "an acked names one of several places"
    );
}

#[test]
fn lost_moved_and_duplicate_records_are_found() {
    let acked = places(&[1, 2, 3]);
    for promise in [Promise::Once, Promise::AtLeastOnce] {
        assert_eq!(check(promise, &acked, &acked[..2]), [Finding::Lost(acked[2])]);

        let swapped = places(&[1, 3, 2]);
        let out_of_order = Finding::OutOfOrder { earlier: swapped[1], later: swapped[2] };
        assert_eq!(check(promise, &[], &swapped), [out_of_order]);

        let elsewhere = RecordLocation { partition: 1, ..acked[0] };
        let moved = Finding::Moved { acked: acked[0], found: elsewhere };
        assert_eq!(check(promise, &acked[..1], &[elsewhere]), [moved]);
    }
    let twice = places(&[1, 2, 3, 3]);
    let duplicate = Finding::Duplicate { first: twice[2], again: twice[3] };
    assert_eq!(check(Promise::Once, &twice[..3], &twice), [duplicate]);
}
