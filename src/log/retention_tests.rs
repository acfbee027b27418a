use std::path::PathBuf;
use std::sync::Arc;

use super::*;
use crate::file_names::LEADER_EPOCH_CHECKPOINT;
use crate::tests::{NOW, append, batch, config, partition};
use crate::{Checkpoint, FileCache, RecoveryStart, read_epochs};
use klog_base::LeaderEpoch;
use klog_config::TopicConfig;
use klog_os::sim::SimOs;
use klog_os::{Clock, Os};
use klog_record::Checked;

const SECOND: i64 = 1000;

/// A log on a simulated disk, with the simulated clock.
struct Fixture {
    sim: SimOs,
    log: Log,
}

impl Fixture {
    fn new(config: TopicConfig) -> Fixture {
        let sim = SimOs::new(1, NOW);
        let log = open(&sim.os(), config);
        Fixture { sim, log }
    }

    fn now(&self) -> Millis {
        self.sim.clock.now()
    }

    fn wait(&self, ms: i64) {
        self.sim.clock.advance_us(ms as u64 * 1000);
    }

    fn append(&mut self, timestamp: i64) {
        let batch = batch(&["v".to_owned()], timestamp, None);
        let checked =
            Checked { max_timestamp: Millis(timestamp), decompressed_bytes: batch.size_in_bytes() };
        self.log.append(&batch, &checked, LeaderEpoch::ZERO, self.now()).unwrap();
    }

    /// Enforces retention once. Returns the new log start offset and the reason.
    fn retain(&mut self) -> (i64, String) {
        let deletion = self.log.enforce_retention(self.now(), usize::MAX).unwrap();
        assert_eq!(deletion.to, self.log.start());
        (self.log.start().get(), deletion.reason())
    }
}

fn open(os: &Os, config: TopicConfig) -> Log {
    let files = FileCache::new(os.disk.clone(), 16).into();
    let folder = PathBuf::from("/data/t-0");
    let opened =
        Log::open(os, &files, folder, partition(), config.into(), RecoveryStart::default());
    opened.unwrap().0
}

#[test]
fn undated_records_share_a_segment_for_segment_ms() {
    let mut at = Fixture::new(TopicConfig { segment_ms: 5 * SECOND, ..TopicConfig::default() });
    for _ in 0..20 {
        at.append(-1);
    }
    assert_eq!(at.log.segment_count(), 1);
    at.wait(5 * SECOND);
    at.append(-1);
    assert_eq!(at.log.segment_count(), 1);
    at.wait(1);
    at.append(-1);
    assert_eq!(at.log.segment_count(), 2);
    // A record without timestamp does not protect older ones.
    at.append(NOW.0);
    at.log.roll().unwrap();
    at.append(NOW.0);
    at.wait(20 * SECOND);
    at.append(-1);
    assert_eq!(at.log.segment_count(), 3);
}

#[test]
fn undated_records_expire_when_their_file_was_last_written() {
    let config = TopicConfig { retention_ms: 5 * SECOND, ..TopicConfig::default() };
    let mut at = Fixture::new(config.clone());
    at.append(-1);
    at.wait(3 * SECOND);
    at.append(-1);
    at.wait(5 * SECOND);
    assert_eq!(at.retain().0, 0);
    // A restart does not make records younger.
    at.log.close().unwrap();
    at.log = open(&at.sim.os(), config);
    at.log.check_all().unwrap();
    at.wait(1);
    let reason = "records without timestamps, last written 2023-11-14T22:13:23Z, retention.ms=5000 (5 seconds)";
    assert_eq!(at.retain(), (2, reason.to_owned()));
}

#[test]
fn file_dated_to_1970_does_not_expire() {
    let mut at = Fixture::new(TopicConfig { retention_ms: 5 * SECOND, ..TopicConfig::default() });
    at.append(-1);
    at.log.segments[0].file(&at.log.files).unwrap().set_modified(Millis(0)).unwrap();
    at.wait(60 * SECOND);
    assert_eq!(at.retain().0, 0);
}

#[test]
fn extreme_timestamps_cost_no_other_records() {
    let day = 86_400 * SECOND;
    for extreme in [i64::MIN, -2, 0, 1_700_000_000, NOW.0 + 1000 * day, i64::MAX] {
        let mut at = Fixture::new(TopicConfig::default());
        at.append(-1);
        at.log.roll().unwrap();
        for _ in 0..20 {
            at.append(extreme);
            at.append(NOW.0);
        }
        assert_eq!(at.retain().0, 0, "{extreme}: the first record is young");
        assert!(at.log.segment_count() <= 3, "{extreme}: {} segments", at.log.segment_count());
    }
}

#[test]
fn retention_bytes_of_zero_empties_the_log() {
    let mut at = Fixture::new(TopicConfig { retention_bytes: 0, ..TopicConfig::default() });
    assert_eq!(at.retain(), (0, String::new()));
    for _ in 0..3 {
        at.append(NOW.0);
    }
    assert_eq!(at.retain(), (3, "retention.bytes=0".to_owned()));
    assert_eq!((at.log.segment_count(), at.log.size_bytes()), (1, 0));
    assert_eq!(at.retain(), (3, String::new()));
    at.append(NOW.0);
    assert_eq!(at.log.end(), Offset::new(4));
}

#[test]
fn retention_bytes_keeps_at_least_that_much() {
    let mut at = Fixture::new(TopicConfig::default());
    for _ in 0..4 {
        at.append(NOW.0);
        at.log.roll().unwrap();
    }
    let one = at.log.size_bytes() / 4;
    for (kept, start) in [(3 * one + 1, 0), (3 * one, 1), (one + 1, 2), (one, 3), (1, 3), (0, 4)] {
        let retention_bytes = kept as i64;
        at.log.set_config(Arc::new(TopicConfig { retention_bytes, ..TopicConfig::default() }));
        assert_eq!(at.retain().0, start, "{kept} bytes are kept");
    }
}

#[test]
fn log_without_a_cleanup_policy_keeps_all_but_deleted_records() {
    let nothing = TopicConfig {
        delete: false,
        retention_ms: 0,
        retention_bytes: 0,
        ..TopicConfig::default()
    };
    let mut at = Fixture::new(nothing);
    for _ in 0..3 {
        at.append(1);
        at.log.roll().unwrap();
    }
    at.wait(1000 * SECOND);
    assert_eq!(at.retain().0, 0);
    let deletion = at.log.delete_records(Offset::new(2), at.now()).unwrap();
    assert_eq!((deletion.segments, deletion.to.get()), (2, 2));
    assert_eq!(deletion.reason(), "below the log start offset 2");
}

#[test]
fn compacted_log_rolls_after_max_compaction_lag() {
    let lag = TopicConfig {
        compact: true,
        segment_jitter_ms: i64::MAX,
        max_compaction_lag_ms: 3 * SECOND,
        ..TopicConfig::default()
    };
    for (compact, segments) in [(true, 2), (false, 1)] {
        let mut at = Fixture::new(TopicConfig { compact, ..lag.clone() });
        at.log.jitter_ms = 0;
        at.append(NOW.0);
        at.append(NOW.0 + 3 * SECOND);
        assert_eq!(at.log.segment_count(), 1);
        at.append(NOW.0 + 3 * SECOND + 1);
        assert_eq!(at.log.segment_count(), segments);
        // If the jitter could exceed the limit, each batch would get its own segment.
        assert!(!compact || at.log.jitter_ms < 3 * SECOND);
    }
}

#[test]
fn log_start_is_checkpointed_after_the_leader_epochs() {
    let sim = SimOs::new(1, Millis(0));
    let os = sim.os();
    let files = FileCache::new(os.disk.clone(), 16).into();
    let folder = PathBuf::from("/data/t-0");
    let opened =
        Log::open(&os, &files, folder.clone(), partition(), config(1000), RecoveryStart::default());
    let mut log = opened.unwrap().0;
    for at in 0..9 {
        append(&mut log, &batch(&[format!("v{at}")], at, None)).unwrap();
    }
    let on_disk = || {
        let epochs = read_epochs(&*os.disk, &folder.join(LEADER_EPOCH_CHECKPOINT)).unwrap();
        let Checkpoint::Read(epochs) = epochs else { panic!("{epochs:?}") };
        epochs[0].1
    };
    log.sync_names().unwrap();
    sim.disk.set_capacity(sim.disk.used_bytes());
    log.delete_records(Offset::new(7), Millis(0)).unwrap();
    assert_eq!((log.start(), log.confirm_start()), (Offset::new(7), Offset::ZERO));
    assert_eq!(on_disk(), Offset::ZERO);
    sim.disk.set_capacity(u64::MAX);
    assert_eq!(log.confirm_start(), Offset::new(7));
    assert_eq!(on_disk(), Offset::new(7));
}

#[test]
fn newest_segment_of_an_offline_log_stays() {
    let mut fixture = Fixture::new(TopicConfig { retention_ms: SECOND, ..TopicConfig::default() });
    fixture.append(fixture.now().0);
    fixture.wait(2 * SECOND);
    fixture.log.take_offline();
    assert_eq!(fixture.retain().0, 0);
    assert!(fixture.log.roll().is_err(), "its producer snapshot could hold removed batches");
}
