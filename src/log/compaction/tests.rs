use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use proptest::prelude::*;

use super::{CleanError, CleanLimits, Replacement};
use crate::tests::data;
use crate::{FileCache, Log, LogDir};
use klog_base::{
    HashMap, LeaderEpoch, Millis, Offset, PartitionIndex, TopicId, TopicName, TopicPartition,
};
use klog_config::TopicConfig;
use klog_os::Os;
use klog_record::{
    Batch, BatchBuilder, BatchOptions, BatchProducer, Checked, Codec, records, split_batches,
};

pub(super) const DAY: i64 = 86_400_000;

pub(super) fn config() -> TopicConfig {
    TopicConfig {
        compact: true,
        delete: false,
        segment_bytes: 1500,
        index_interval_bytes: 200,
        min_cleanable_dirty_ratio: 0.0,
        ..TopicConfig::default()
    }
}

pub(super) struct Fixture {
    pub dir: LogDir,
    pub log: Log,
}

pub(super) fn open(folder: &Path, config: TopicConfig) -> Fixture {
    let os = Os::real();
    let files = Arc::new(FileCache::new(os.disk.clone(), 16));
    let dir = LogDir::open(&os, folder, files).unwrap();
    let (log, recovered) = dir.open_log(&partition(), TopicId([7; 16]), config.into()).unwrap();
    assert_eq!(recovered.truncated_bytes, 0);
    Fixture { dir, log }
}

pub(super) fn partition() -> TopicPartition {
    TopicPartition { topic: TopicName::new("t").unwrap(), partition: PartitionIndex::ZERO }
}

pub(super) type Write = (u8, Option<Vec<u8>>);

impl Fixture {
    pub(crate) fn append(
        &mut self,
        writes: &[Write],
        codec: Codec,
        producer: BatchProducer,
    ) -> i64 {
        let options = BatchOptions { codec, producer, ..BatchOptions::default() };
        let mut builder = BatchBuilder::new(options);
        for (key, value) in writes {
            builder.append(1000, Some(&[*key]), value.as_deref(), []).unwrap();
        }
        let batch = Batch::new(builder.build().unwrap()).unwrap();
        let checked =
            Checked { max_timestamp: Millis(1000), decompressed_bytes: batch.size_in_bytes() };
        let placed = self.log.append(&batch, &checked, LeaderEpoch::ZERO, Millis(1000)).unwrap();
        placed.base_offset.get()
    }

    pub(crate) fn flush(&mut self) {
        if let Some(plan) = self.log.flush_plan().unwrap() {
            plan.run().unwrap();
            self.log.flushed(plan.up_to());
        }
    }

    /// Compacts the whole log again.
    pub(crate) fn clean_again(&mut self, now: i64) {
        self.dir.set_cleaner_offset(&partition(), Offset::ZERO).unwrap();
        self.clean(now, 100);
    }

    /// Compacts once. Returns the number of replaced groups.
    pub(crate) fn clean(&mut self, now: i64, keys: u64) -> usize {
        self.flush();
        self.log.check_all().unwrap();
        let cleaned = self.dir.cleaner_offset(&partition());
        let Some(dirty_range) = self.log.dirty_range(cleaned, Millis(now)).unwrap() else {
            return 0;
        };
        let plan = data(self.log.clean_plan(&dirty_range, Millis(now)));
        let limits = CleanLimits { map_bytes: keys * 24, load_factor: 1.0 };
        let mut mapped = plan.build_offset_map(&limits, &mut |_| true).unwrap();
        let mut swapped = 0;
        for group in plan.groups(&mapped) {
            let Some(cleaned) = plan.clean(&group, &mut mapped, &mut |_| true).unwrap() else {
                continue;
            };
            assert_eq!(
                self.log.replace_segments(&cleaned, Millis(now)).unwrap(),
                Replacement::Done
            );
            swapped += 1;
        }
        self.dir.set_cleaner_offset(&partition(), mapped.end()).unwrap();
        swapped
    }

    /// All records by offset.
    fn read(&self) -> BTreeMap<i64, Write> {
        let mut out = BTreeMap::new();
        let slice = data(self.log.slice(self.log.start(), self.log.end(), usize::MAX, true));
        for part in &slice.slices {
            for batch in split_batches(part.read().unwrap()) {
                let batch = batch.unwrap();
                batch.check_crc().unwrap();
                for record in records(&batch, 1 << 20).unwrap() {
                    let record = record.unwrap();
                    let value = record.value.map(|value| value.to_vec());
                    out.insert(record.offset, (record.key.unwrap()[0], value));
                }
            }
        }
        out
    }
}

/// The last record of each key that is not a tombstone.
fn last_values(all: &BTreeMap<i64, Write>) -> HashMap<u8, (i64, Vec<u8>)> {
    let mut last = HashMap::default();
    for (offset, (key, value)) in all {
        match value {
            Some(value) => drop(last.insert(*key, (*offset, value.clone()))),
            None => drop(last.remove(key)),
        }
    }
    last
}

fn value() -> impl Strategy<Value = Option<Vec<u8>>> {
    prop_oneof![1 => Just(None), 4 => prop::collection::vec(any::<u8>(), 0..80).prop_map(Some)]
}

#[derive(Clone, Debug)]
enum Step {
    Append(Vec<Write>, u8),
    Clean { later_ms: i64, keys: u64 },
    Reopen,
    DeleteRecords(u8),
}

fn step() -> impl Strategy<Value = Step> {
    let writes = prop::collection::vec((0u8..12, value()), 1..6);
    prop_oneof![
        12 => (writes, 0u8..5).prop_map(|(writes, codec)| Step::Append(writes, codec)),
        3 => (0..2 * DAY, 1u64..20).prop_map(|(later_ms, keys)| Step::Clean { later_ms, keys }),
        1 => Just(Step::Reopen),
        1 => (0u8..40).prop_map(Step::DeleteRecords),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(if std::env::var_os("KLOG_LONG").is_some() { 2000 } else { 25 }))]

    #[test]
    fn last_record_of_every_key_stays_at_its_offset(steps in prop::collection::vec(step(), 10..80)) {
        let folder = tempfile::tempdir().unwrap();
        let mut at = open(folder.path(), config());
        let (mut all, mut now) = (BTreeMap::new(), 1000);
        for step in steps {
            match step {
                Step::Append(writes, codec) => {
                    let base = at.append(&writes, Codec::from_id(codec).unwrap(), BatchProducer::NONE);
                    all.extend((base..).zip(writes));
                }
                Step::Clean { later_ms, keys } => {
                    now += later_ms;
                    at.clean(now, keys);
                }
                Step::Reopen => {
                    at.flush();
                    drop(at);
                    at = open(folder.path(), config());
                    at.log.check_all().unwrap();
                }
                Step::DeleteRecords(more) => {
                    let before = at.log.start().get() + i64::from(more);
                    at.log.delete_records(Offset::new(before.min(at.log.end().get())), Millis(now)).unwrap();
                }
            }
            let start = at.log.start().get();
            let found: BTreeMap<i64, Write> = at.read().into_iter().filter(|(offset, _)| *offset >= start).collect();
            let wanted: BTreeMap<i64, Write> = all.range(start..).map(|(at, write)| (*at, write.clone())).collect();
            prop_assert_eq!(last_values(&found), last_values(&wanted));
            prop_assert!(found.iter().all(|(offset, write)| wanted.get(offset) == Some(write)));
        }
    }
}

#[test]
fn tombstone_below_the_log_start_outlives_the_deleted_record() {
    let folder = tempfile::tempdir().unwrap();
    let mut at = open(folder.path(), config());
    let writes = [(3, Some(vec![3])), (3, None), (4, Some(vec![4]))];
    at.append(&writes, Codec::None, BatchProducer::NONE);
    at.log.delete_records(Offset::new(2), Millis(1000)).unwrap();
    for now in [5000, 5000 + DAY] {
        at.log.roll().unwrap();
        at.append(&[(5, Some(vec![5]))], Codec::None, BatchProducer::NONE);
        at.clean(now, 100);
    }
    // The next start has no log start checkpoint.
    drop(at);
    let mut at = open(folder.path(), config());
    at.log.check_all().unwrap();
    assert!(at.log.start() < Offset::new(2), "the test sees what was below the start");
    assert!(!last_values(&at.read()).contains_key(&3));
}

#[test]
fn tombstone_is_removed_after_delete_retention() {
    let folder = tempfile::tempdir().unwrap();
    let mut at = open(folder.path(), config());
    for round in 0..40u8 {
        at.append(
            &[(1, Some(vec![round; 60])), (2, Some(vec![round; 60]))],
            Codec::None,
            BatchProducer::NONE,
        );
    }
    at.append(&[(2, None)], Codec::None, BatchProducer::NONE);
    at.log.roll().unwrap();
    at.append(&[(3, Some(vec![3]))], Codec::None, BatchProducer::NONE);
    let before = at.log.size_bytes();
    assert!(at.clean(5000, 100) > 1);
    assert!(at.log.size_bytes() < before / 4, "{} of {before}", at.log.size_bytes());
    assert_eq!(at.read().into_values().filter(|(_, value)| value.is_none()).count(), 1);
    at.append(&[(4, Some(vec![4]))], Codec::None, BatchProducer::NONE);
    at.log.roll().unwrap();
    at.append(&[(5, Some(vec![5]))], Codec::None, BatchProducer::NONE);
    at.clean(5000 + DAY - 1, 100);
    assert_eq!(at.read().into_values().filter(|(_, value)| value.is_none()).count(), 1);
    at.log.roll().unwrap();
    at.append(&[(6, Some(vec![6]))], Codec::None, BatchProducer::NONE);
    at.clean(5000 + DAY, 100);
    let left = at.read();
    assert_eq!(left.keys().copied().collect::<Vec<_>>(), [78, 81, 82, 83, 84]);
    // A fetch from a removed offset begins with the next record.
    assert_eq!(at.log.start(), Offset::ZERO);
    assert_eq!(data(at.log.slice(Offset::ZERO, at.log.end(), 1, true)).slices.len(), 1);
}

#[test]
fn producer_states_survive_compaction_without_snapshots() {
    let folder = tempfile::tempdir().unwrap();
    let mut at = open(folder.path(), config());
    for sequence in 0..7 {
        let producer = BatchProducer { id: 9, epoch: 0, base_sequence: sequence };
        at.append(&[(1, Some(vec![0; 100]))], Codec::None, producer);
    }
    for _ in 0..30 {
        at.append(&[(1, Some(vec![1; 100]))], Codec::None, BatchProducer::NONE);
    }
    let known = |log: &Log| log.producers().map(|(id, it)| (id, it.clone())).collect::<Vec<_>>();
    let before = known(&at.log);
    assert!(at.clean(5000, 100) > 0);
    assert_eq!(known(&at.log), before);
    at.flush();
    drop(at);
    // The producer states do not depend on snapshots.
    let inside = folder.path().join("t-0");
    for entry in std::fs::read_dir(&inside).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_some_and(|end| end == "snapshot") {
            std::fs::remove_file(path).unwrap();
        }
    }
    assert_eq!(known(&open(folder.path(), config()).log), before);
}

#[test]
fn compaction_lag_limits_bound_the_dirty_range() {
    let folder = tempfile::tempdir().unwrap();
    let lag =
        TopicConfig { min_compaction_lag_ms: 500, min_cleanable_dirty_ratio: 1.0, ..config() };
    let mut at = open(folder.path(), lag.clone());
    at.append(&[(1, Some(vec![0; 9]))], Codec::None, BatchProducer::NONE);
    at.flush();
    assert_eq!(at.log.dirty_range(Offset::ZERO, Millis(9000)).unwrap(), None, "it is active");
    at.log.roll().unwrap();
    at.append(&[(1, Some(vec![0; 9]))], Codec::None, BatchProducer::NONE);
    at.flush();
    assert_eq!(at.log.dirty_range(Offset::ZERO, Millis(1499)).unwrap(), None, "it is young");
    let dirty_range = at.log.dirty_range(Offset::ZERO, Millis(1500)).unwrap().unwrap();
    assert!(!dirty_range.due && dirty_range.to == Offset::new(1), "{dirty_range:?}");
    at.log.set_config(TopicConfig { max_compaction_lag_ms: 600, ..lag }.into());
    assert!(!at.log.dirty_range(Offset::ZERO, Millis(1600)).unwrap().unwrap().due);
    assert!(at.log.dirty_range(Offset::ZERO, Millis(1601)).unwrap().unwrap().due);
}

#[test]
fn outdated_replacement_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let mut at = open(folder.path(), config());
    for _ in 0..40 {
        at.append(&[(1, Some(vec![1; 100]))], Codec::None, BatchProducer::NONE);
    }
    at.flush();
    let dirty_range = at.log.dirty_range(Offset::ZERO, Millis(5000)).unwrap().unwrap();
    let plan = data(at.log.clean_plan(&dirty_range, Millis(5000)));
    let mut mapped = plan
        .build_offset_map(&CleanLimits { map_bytes: 2400, load_factor: 0.9 }, &mut |_| true)
        .unwrap();
    let first = plan.groups(&mapped)[0].clone();
    let cleaned = plan.clean(&first, &mut mapped, &mut |_| true).unwrap().unwrap();
    at.log.segments[0].version += 1;
    assert_eq!(
        at.log.replace_segments(&cleaned, Millis(5000)).unwrap(),
        Replacement::Outdated,
        "it was replaced"
    );
    at.log.segments[0].version -= 1;
    at.log.delete_records(Offset::new(30), Millis(5000)).unwrap();
    assert_eq!(at.log.replace_segments(&cleaned, Millis(5000)).unwrap(), Replacement::Outdated);
    plan.discard(&cleaned);
    assert!(at.log.start() == Offset::new(30) && at.read().keys().all(|offset| *offset > 20));
}

#[test]
fn truncation_voids_a_running_compaction() {
    let folder = tempfile::tempdir().unwrap();
    let mut at = open(folder.path(), config());
    let fill = |at: &mut Fixture, value: u8| {
        for _ in 0..40 {
            at.append(&[(1, Some(vec![value; 100]))], Codec::None, BatchProducer::NONE);
        }
        at.flush();
    };
    fill(&mut at, 1);
    let dirty_range = at.log.dirty_range(Offset::ZERO, Millis(5000)).unwrap().unwrap();
    let plan = data(at.log.clean_plan(&dirty_range, Millis(5000)));
    let limits = CleanLimits { map_bytes: 2400, load_factor: 0.9 };
    let mut mapped = plan.build_offset_map(&limits, &mut |_| true).unwrap();
    let first = plan.groups(&mapped)[0].clone();
    let cleaned = plan.clean(&first, &mut mapped, &mut |_| true).unwrap().unwrap();
    at.log.truncate_to(Offset::ZERO).unwrap();
    // The new segments have the same base offsets and sizes.
    fill(&mut at, 2);
    assert_eq!(at.log.replace_segments(&cleaned, Millis(5000)).unwrap(), Replacement::Outdated);
    plan.discard(&cleaned);
    assert!(at.read().values().all(|(_, value)| value.as_deref() == Some(&[2; 100])));
    at.dir.set_cleaner_offset(&partition(), mapped.end()).unwrap();
    assert_eq!(at.dir.cleaner_offset(&partition()), Offset::ZERO, "nothing is clean yet");
}

#[test]
fn compaction_keeps_the_age_of_records_without_timestamps() {
    let folder = tempfile::tempdir().unwrap();
    let both = TopicConfig { delete: true, retention_ms: 10_000, ..config() };
    let mut at = open(folder.path(), both);
    for _ in 0..40 {
        at.append(&[(1, Some(vec![1; 100]))], Codec::None, BatchProducer::NONE);
    }
    let files = at.log.files.clone();
    for segment in &at.log.segments {
        segment.file(&files).unwrap().set_modified(Millis(1000)).unwrap();
    }
    assert!(at.clean(5000, 100) > 0);
    assert_eq!(at.log.segments[0].max_timestamp.timestamp, -1, "all that it had is gone");
    let mut retain = |now| at.log.enforce_retention(Millis(now), usize::MAX).unwrap().segments;
    assert_eq!(retain(11_000), 0);
    assert!(retain(11_001) > 1);
    assert_eq!(at.log.start(), Offset::new(40));
}

/// CVE-2026-114349: such a record ends the cleaner of Kafka.
#[test]
fn record_that_claims_two_gibibytes_is_reported() {
    use std::io::Write as _;

    let folder = tempfile::tempdir().unwrap();
    let mut at = open(folder.path(), config());
    let options = BatchOptions { codec: Codec::Gzip, ..BatchOptions::default() };
    let mut builder = BatchBuilder::new(options);
    builder.append(1000, Some(b"k"), Some(b"v"), []).unwrap();
    // The header stays, and the record's length becomes i32::MAX.
    let mut bytes = builder.build().unwrap()[..61].to_vec();
    let mut payload = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    payload.write_all(b"\xfe\xff\xff\xff\x0f\0\0\0\x02k\x02v\0").unwrap();
    bytes.extend(payload.finish().unwrap());
    let length = i32::try_from(bytes.len() - 12).unwrap();
    bytes[8..12].copy_from_slice(&length.to_be_bytes());
    let crc = crc32c::crc32c(&bytes[21..]);
    bytes[17..21].copy_from_slice(&crc.to_be_bytes());
    assert!(bytes.len() < 100);
    let batch = Batch::new(bytes.into()).unwrap();
    let checked = Checked { max_timestamp: Millis(1000), decompressed_bytes: 20 };
    at.log.append(&batch, &checked, LeaderEpoch::ZERO, Millis(1000)).unwrap();
    for key in 0..20 {
        at.append(&[(key, Some(vec![b'v'; 200]))], Codec::None, BatchProducer::NONE);
    }
    at.flush();
    at.log.check_all().unwrap();

    at.log.offset_for_timestamp(Millis(1000)).expect_err("the record cannot be read");
    let dirty_range = at.log.dirty_range(Offset::ZERO, Millis(1000)).unwrap().unwrap();
    let plan = data(at.log.clean_plan(&dirty_range, Millis(1000)));
    let limits = CleanLimits { map_bytes: 2400, load_factor: 1.0 };
    let refused = plan.build_offset_map(&limits, &mut |_| true).map(drop).unwrap_err();
    assert!(matches!(refused, CleanError::Unfit { offset: 0, .. }), "{refused}");
}
