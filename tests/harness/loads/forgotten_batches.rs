//! Duplicates that Apache Kafka causes.
//!
//! After kill -9, a leader of Apache Kafka remembers only the last batch of each producer. If a
//! producer repeats an earlier one, because it has not seen the response, the leader refuses it as
//! out of order. Kafka's own producer then sends this batch and all behind it again, in a new epoch.
//! The broker's log has a line about each refusal.

use std::ops::RangeInclusive;

use klog::record::{Batch, BatchHeader};

use crate::history::Finding;

/// What a leader had of a producer when it refused a batch that was among it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForgottenBatches {
    /// Topic and partition, as in the name of a folder.
    partition: String,
    producer_id: i64,
    /// From the refused batch on.
    sequences: RangeInclusive<i32>,
}

/// Finds the batches that a broker of Apache Kafka has forgotten, according to its log.
pub fn forgotten(log: &str) -> Vec<ForgottenBatches> {
    log.lines().filter_map(forgotten_in).collect()
}

fn forgotten_in(line: &str) -> Option<ForgottenBatches> {
    let (_, refusal) = line.split_once("Out of order sequence number for producer ")?;
    let (producer_id, refusal) = refusal.split_once(" at offset ")?;
    let (_, refusal) = refusal.split_once(" in partition ")?;
    let (partition, refusal) = refusal.split_once(": ")?;
    let (sequence, refusal) = refusal.split_once(" (incoming seq. number), ")?;
    let (last, _) = refusal.split_once(" (current end sequence number)")?;
    let (sequence, last): (i32, i32) = (sequence.parse().ok()?, last.parse().ok()?);
    // A leader accepts batches only in sequence, so it has all up to the last one.
    (sequence <= last).then_some(ForgottenBatches {
        partition: partition.to_owned(),
        producer_id: producer_id.parse().ok()?,
        sequences: sequence..=last,
    })
}

/// The headers of the batches in this partition that have duplicate records.
pub fn copies(findings: &[Finding], partition: i32, batches: &[Batch]) -> Vec<BatchHeader> {
    let places = findings.iter().filter_map(|finding| match finding {
        Finding::Duplicate { first, again } => Some([first, again]),
        _ => None,
    });
    let offsets: Vec<i64> =
        places.flatten().filter(|it| it.partition == partition).map(|it| it.offset).collect();
    let has_one = |header: &BatchHeader| offsets.iter().any(|offset| has(header, *offset));
    batches.iter().map(|batch| *batch.header()).filter(has_one).collect()
}

fn has(header: &BatchHeader, offset: i64) -> bool {
    (header.base_offset..=header.last_offset()).contains(&offset)
}

/// Whether the finding is a second copy of a forgotten batch in this partition, which has `batches`.
pub fn explains(
    forgotten: &[ForgottenBatches],
    finding: &Finding,
    topic: &str,
    partition: i32,
    batches: &[Batch],
) -> bool {
    let Finding::Duplicate { first, again } = finding else { return false };
    if (first.partition, again.partition) != (partition, partition) {
        return false;
    }
    let header_at = |offset| batches.iter().map(Batch::header).find(|it| has(it, offset));
    let (Some(original), Some(copy)) = (header_at(first.offset), header_at(again.offset)) else {
        return false;
    };
    let partition = format!("{topic}-{}", partition);
    let is_forgotten = forgotten.iter().any(|known| {
        known.partition == partition
            && known.producer_id == original.producer_id
            && known.sequences.contains(&original.base_sequence)
    });
    let epoch = |header: &BatchHeader| (header.producer_id, header.producer_epoch);
    is_forgotten && epoch(original) != epoch(copy)
}

#[test]
fn only_refusals_of_stored_batches_are_forgotten_ones() {
    let line = |sequence, last| {
        format!(
            "org.apache.kafka.common.errors.OutOfOrderSequenceException: Out of order sequence number for producer 5 \
             at offset 30 in partition a-b-2: {sequence} (incoming seq. number), {last} (current end sequence number)"
        )
    };
    let wanted = ForgottenBatches { partition: "a-b-2".into(), producer_id: 5, sequences: 10..=29 };
    assert_eq!(forgotten(&format!("x\n{}\ny", line(10, 29))), [wanted]);
    assert_eq!(forgotten(&line(30, 19)), []);
}
