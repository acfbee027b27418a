//! Compares the replicas of a partition by their segment files.
//!
//! Each broker rolls its segments by itself, so batches are compared, not files.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use klog::record::control::ControlRecord;
use klog::record::{Batch, Record, records, split_batches};

/// Where two replicas differ.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Difference {
    /// The replica ends before the high watermark.
    Short { replica: i32, end: i64 },
    /// The replica has other bytes than the first one from this offset on.
    Parted { replica: i32, offset: i64 },
}

/// The newest offset and value of each key.
pub type Newest = BTreeMap<Bytes, (i64, Option<Bytes>)>;

/// The segment files in a partition's folder, in order.
pub fn segments(folder: &Path) -> Option<Vec<PathBuf>> {
    let files = fs::read_dir(folder).ok()?;
    let mut segments: Vec<PathBuf> = files.filter_map(|file| Some(file.ok()?.path())).collect();
    segments.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
    segments.sort();
    Some(segments)
}

/// The batches in a partition's folder. `None` if the broker swaps or deletes a segment meanwhile.
pub fn batches(folder: &Path) -> Option<Vec<Batch>> {
    let mut all = Vec::new();
    for segment in segments(folder)? {
        // A batch at the end may be half written.
        all.extend(split_batches(fs::read(segment).ok()?.into()).map_while(Result::ok));
    }
    Some(all)
}

/// Compares the replicas below the high watermark with the first of them, byte by byte.
pub fn differences(replicas: &[(i32, Vec<Batch>)], high_watermark: i64) -> Vec<Difference> {
    let mut found = Vec::new();
    let committed = |batches: &[Batch]| -> Vec<Batch> {
        let is_committed = |batch: &&Batch| batch.header().base_offset < high_watermark;
        batches.iter().filter(is_committed).cloned().collect()
    };
    let first = committed(&replicas[0].1);
    for (replica, batches) in replicas {
        let (replica, own) = (*replica, committed(batches));
        let end = own.last().map_or(0, |batch| batch.header().last_offset() + 1);
        if end < high_watermark {
            found.push(Difference::Short { replica, end });
        }
        let same = first.iter().zip(&own).take_while(|(a, b)| a.bytes() == b.bytes()).count();
        if let Some(parted) = own.get(same).or(first.get(same)) {
            found.push(Difference::Parted { replica, offset: parted.header().base_offset });
        }
    }
    found
}

/// The records that compaction must keep. Those of a transaction count from its commit on.
pub fn newest(batches: &[Batch], high_watermark: i64) -> Newest {
    let mut newest = Newest::new();
    let mut open: BTreeMap<i64, Vec<Record>> = BTreeMap::new();
    for batch in batches {
        let header = batch.header();
        let all = records(batch, 1 << 30).expect("records").map(|it| it.expect("a whole record"));
        let all = all.filter(|record| record.offset < high_watermark);
        if header.is_control() {
            let ended = open.remove(&header.producer_id).unwrap_or_default();
            if all.last().is_some_and(|marker| commits(&marker)) {
                ended.into_iter().for_each(|record| note(&mut newest, record));
            }
        } else if header.is_transactional() {
            open.entry(header.producer_id).or_default().extend(all);
        } else {
            all.for_each(|record| note(&mut newest, record));
        }
    }
    newest
}

fn commits(marker: &Record) -> bool {
    let marker = ControlRecord::parse(marker.key.as_ref(), marker.value.as_ref());
    matches!(marker, Ok(ControlRecord::Commit { .. }))
}

fn note(newest: &mut Newest, record: Record) {
    let Some(key) = record.key else { return };
    // While a broker swaps segments, a record may be in two of them.
    if newest.get(&key).is_none_or(|(known, _)| *known < record.offset) {
        newest.insert(key, (record.offset, record.value));
    }
}

#[cfg(test)]
mod tests {
    use klog::base::Millis;
    use klog::record::{BatchBuilder, BatchOptions, BatchProducer};

    use super::*;

    /// A log with a batch for each value, each with the key `k`.
    fn log(values: &[&str]) -> Vec<Batch> {
        let batch = |(offset, value): (i64, &&str)| {
            let mut builder = BatchBuilder::new(BatchOptions::default());
            builder.append(7, Some(b"k"), Some(value.as_bytes()), []).expect("a record");
            let mut bytes = builder.build().expect("a batch").to_vec();
            bytes[..8].copy_from_slice(&offset.to_be_bytes());
            Batch::new(bytes.into()).expect("a batch")
        };
        (0..).zip(values).map(batch).collect()
    }

    #[test]
    fn equal_replicas_have_no_difference() {
        let longer = log(&["a", "b", "c", "not committed"]);
        assert_eq!(differences(&[(1, log(&["a", "b", "c"])), (2, longer)], 3), []);
    }

    #[test]
    fn changed_byte_is_a_difference() {
        let changed = [(1, log(&["a", "b", "c"])), (2, log(&["a", "x", "c"]))];
        assert_eq!(differences(&changed, 3), [Difference::Parted { replica: 2, offset: 1 }]);
    }

    #[test]
    fn missing_and_doubled_records_are_differences() {
        let whole = log(&["a", "b", "c"]);
        let mut missing = whole.clone();
        missing.remove(1);
        let parted = Difference::Parted { replica: 2, offset: 2 };
        assert_eq!(differences(&[(1, whole.clone()), (2, missing)], 3), [parted]);
        let mut doubled = whole.clone();
        doubled.insert(1, whole[1].clone());
        let parted = Difference::Parted { replica: 2, offset: 1 };
        assert_eq!(differences(&[(1, whole.clone()), (2, doubled)], 3), [parted]);
        let short = differences(&[(1, whole.clone()), (2, whole[..2].to_vec())], 3);
        let parted = Difference::Parted { replica: 2, offset: 2 };
        assert_eq!(short, [Difference::Short { replica: 2, end: 2 }, parted]);
    }

    #[test]
    fn newest_value_of_a_key_counts() {
        let all = newest(&log(&["old", "new", "not committed"]), 2);
        assert_eq!(all, Newest::from([("k".into(), (1, Some("new".into())))]));
        assert_ne!(all, newest(&log(&["old"]), 2));
    }

    #[test]
    fn value_of_an_aborted_transaction_does_not_count() {
        let producer = BatchProducer { id: 5, epoch: 0, base_sequence: 0 };
        let options = BatchOptions { producer, transactional: true, ..BatchOptions::default() };
        let mut builder = BatchBuilder::new(options);
        builder.append(7, Some(b"k"), Some(b"new"), []).expect("a record");
        let mut changed = builder.build().expect("a batch").to_vec();
        changed[..8].copy_from_slice(&1_i64.to_be_bytes());
        let changed = Batch::new(changed.into()).expect("a batch");
        for (commits, value) in [(false, "old"), (true, "new")] {
            let end = match commits {
                true => ControlRecord::Commit { coordinator_epoch: 0 },
                false => ControlRecord::Abort { coordinator_epoch: 0 },
            };
            let marker = end.batch(2, 0, Millis(7), producer).expect("a marker");
            let marker = Batch::new(marker).expect("a batch");
            let all = newest(&[&log(&["old"])[..], &[changed.clone(), marker]].concat(), 3);
            assert_eq!(all[&b"k"[..]].1.as_deref(), Some(value.as_bytes()));
        }
    }
}
