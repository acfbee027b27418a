//! A roll does not wait for the disk. The next flush makes the sealed segment durable.

use std::path::Path;

use super::*;
use super::{append, batch, config, partition};
use klog_base::Millis;
use klog_os::Clock as _;
use klog_os::sim::{Faults, Latency, SimOs};

const FOLDER: &str = "/data/t-0";

/// A simulated machine on which the log's folder is durable.
pub(super) fn machine(seed: u64) -> SimOs {
    let sim = SimOs::new(seed, Millis(0));
    let disk = sim.os().disk;
    disk.create_dir_all(Path::new(FOLDER)).unwrap();
    ["/", "/data"].iter().for_each(|folder| disk.sync_dir(Path::new(folder)).unwrap());
    sim
}

pub(super) fn open(
    sim: &SimOs,
    config: &Arc<TopicConfig>,
    recovery: RecoveryStart,
) -> Result<(Log, RecoveryReport), OpenError> {
    let os = sim.os();
    let files = Arc::new(FileCache::new(os.disk.clone(), 16));
    Log::open(&os, &files, FOLDER.into(), partition(), config.clone(), recovery)
}

/// A log with one segment that is completely on disk.
pub(super) fn flushed(sim: &SimOs, config: &Arc<TopicConfig>) -> Log {
    let (mut log, _) = open(sim, config, RecoveryStart::default()).unwrap();
    for at in 0..30 {
        append(&mut log, &batch(&[format!("v{at}")], at, Some((7, at as i32)))).unwrap();
    }
    flush(&mut log);
    log
}

fn flush(log: &mut Log) {
    let plan = log.flush_plan().unwrap().unwrap();
    plan.run().unwrap();
    log.flushed(plan.up_to());
}

pub(super) fn killed(log: Log, was_compacted: bool) -> RecoveryStart {
    RecoveryStart {
        recovery_point: Some(log.recovery_point()),
        was_compacted,
        ..RecoveryStart::default()
    }
}

#[test]
fn append_waits_for_the_disk_only_in_a_compacted_log() {
    for compact in [false, true] {
        let sim = machine(1);
        let config = Arc::new(TopicConfig { compact, ..(*config(1 << 20)).clone() });
        let mut log = flushed(&sim, &config);
        sim.disk.set_latency(Latency { operation_us: 0, sync_us: 1_000_000 });
        let before = sim.clock.now();
        log.roll().unwrap();
        assert_eq!(sim.clock.now() > before, compact, "compact: {compact}");
    }
}

#[test]
fn flush_syncs_a_sealed_segment_without_new_records() {
    for seed in 0..50 {
        let sim = machine(seed);
        let config = config(1 << 20);
        let mut log = flushed(&sim, &config);
        log.roll().unwrap();
        assert_eq!((log.unflushed(), log.has_unflushed_seal()), (0, true));
        flush(&mut log);
        let files = sim.disk.files();
        let recovery = killed(log, false);
        sim.disk.crash(seed);
        assert_eq!(sim.disk.files(), files, "seed {seed}");
        let (_, recovered) = open(&sim, &config, recovery).unwrap();
        assert_eq!(recovered, RecoveryReport::default(), "seed {seed}");
    }
}

#[test]
fn index_lost_in_a_power_cut_is_rebuilt() {
    for seed in 0..50 {
        let sim = machine(seed);
        let config = config(1 << 20);
        let mut log = flushed(&sim, &config);
        log.roll().unwrap();
        let recovery = killed(log, false);
        sim.disk.crash(seed);
        let (mut log, _) = open(&sim, &config, recovery).unwrap();
        log.check_all().unwrap();
        for at in 0..30 {
            let found = data(log.slice(Offset::new(at), log.end(), 1, true));
            let first = found.slices[0].read().unwrap();
            let first = klog_record::split_batches(first).next().unwrap().unwrap();
            assert_eq!(first.header().base_offset, at, "seed {seed}");
        }
        assert!(log.producers().any(|(id, it)| id == 7 && it.batches.len() == 5), "seed {seed}");
        if log.segment_count() == 1 {
            // The power cut removed the new segment, so the first one is still active.
            continue;
        }
        let index = sim.disk.files()[&format!("{FOLDER}/00000000000000000000.index")].len();
        assert!(index >= 8 * 8, "seed {seed}: {index} bytes");
    }
}

#[test]
fn gap_at_a_segment_end_is_valid_only_after_compaction() {
    for was_compacted in [false, true] {
        let sim = machine(1);
        let config = config(1 << 20);
        let mut log = flushed(&sim, &config);
        let last = data(log.slice(Offset::new(29), log.end(), 1, true)).slices.remove(0);
        log.roll().unwrap();
        let recovery = killed(log, was_compacted);
        let first = Path::new(FOLDER).join("00000000000000000000.log");
        let first = sim.os().disk.open(&first, klog_os::OpenMode::Write).unwrap();
        first.set_len(last.position).unwrap();
        let opened = open(&sim, &config, recovery);
        assert_eq!(opened.is_ok(), was_compacted, "{:?}", opened.err());
    }
}

#[test]
fn failed_flush_marks_sealed_indexes_unverified() {
    let sim = machine(1);
    let mut log = flushed(&sim, &config(1 << 20));
    log.roll().unwrap();
    flush(&mut log);
    append(&mut log, &batch(&["v".to_owned()], 30, None)).unwrap();
    log.roll().unwrap();
    sim.disk.set_faults(Faults { sync: 1000, ..Faults::default() });
    log.flush_plan().unwrap().unwrap().run().unwrap_err();
    log.take_offline();
    let verified = |at: usize| log.segments[at].txn_index_state.verified_from != i64::MAX;
    assert_eq!([verified(0), verified(1), verified(2)], [false, false, true]);
}

#[test]
fn power_cut_keeps_no_newer_segment_without_the_older_ones() {
    for seed in 0..50 {
        let sim = machine(seed);
        let config = config(1 << 20);
        let (mut log, _) = open(&sim, &config, RecoveryStart::default()).unwrap();
        for at in 0..4 {
            append(&mut log, &batch(&[format!("v{at}")], at, None)).unwrap();
            log.roll().unwrap();
        }
        let recovery = killed(log, false);
        sim.disk.crash(seed);
        let (log, _) = open(&sim, &config, recovery).unwrap();
        assert_eq!(log.start(), Offset::ZERO, "seed {seed}");
    }
}
