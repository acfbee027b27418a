//! A follower's log is the leader's, and a truncated log is as if the removed records had never been
//! appended.

use super::*;
use crate::file_names::LEADER_EPOCH_CHECKPOINT;
use klog_os::sim::SimOs;
use klog_record::split_fetched;

/// The records of a Fetch response from `from` on: the last batch is cut after `max_bytes`.
pub(super) fn fetch(leader: &Log, from: Offset, max_bytes: usize) -> Bytes {
    let slice = data(leader.slice(from, leader.end(), usize::MAX, true));
    let mut bytes: Vec<u8> = slice.slices.iter().flat_map(|it| it.read().unwrap()).collect();
    bytes.truncate(max_bytes);
    bytes.into()
}

fn follow(follower: &mut Log, leader: &Log, max_bytes: usize) {
    while follower.end() < leader.end() {
        let before = follower.end();
        let fetched = fetch(leader, before, max_bytes);
        let appended = follower.append_as_follower(fetched, LeaderEpoch::new(9), NOW).unwrap();
        assert!(appended.end > before);
    }
}

fn end_txn(log: &mut Log, id: i64, commit: bool, epoch: LeaderEpoch) {
    let end = EndTxn {
        producer_id: id,
        producer_epoch: 0,
        coordinator_epoch: 3,
        commit,
        transaction_version: 1,
    };
    log.append_marker(end, epoch, NOW).unwrap();
}

/// A leader's log with several epochs and segments, producers, and open, committed and aborted
/// transactions.
fn busy_log(folder: &Path, rounds: i32) -> Log {
    let mut log = open(folder);
    for round in 0..rounds {
        let epoch = LeaderEpoch::new(round / 3);
        let checked = Checked { max_timestamp: NOW, decompressed_bytes: 0 };
        for producer in [None, Some((7, 3 * round))] {
            let values = ["a", "b", "c"].map(|it| format!("{it}{round}"));
            log.append(&batch(&values, NOW.0, producer), &checked, epoch, NOW).unwrap();
        }
        write_in(&mut log, 20 + i64::from(round % 3), epoch);
        if round % 2 == 1 {
            end_txn(&mut log, 20 + i64::from(round % 3), round % 4 == 1, epoch);
        }
    }
    log
}

fn write_in(log: &mut Log, id: i64, epoch: LeaderEpoch) {
    let known = log.producers().find(|(known, _)| *known == id);
    let base_sequence = known.map_or(0, |(_, producer)| producer.last_sequence() + 1);
    let producer = BatchProducer { id, epoch: 0, base_sequence };
    let mut builder = BatchBuilder::new(BatchOptions {
        producer,
        transactional: true,
        ..BatchOptions::default()
    });
    builder.append(NOW.0, None, Some(b"value"), [] as [(&[u8], Option<&[u8]>); 0]).unwrap();
    let batch = Batch::new(builder.build().unwrap()).unwrap();
    let checked = Checked { max_timestamp: NOW, decompressed_bytes: 0 };
    match log.begin_verification(batch.header(), false).unwrap() {
        Verification::Open => log.append(&batch, &checked, epoch, NOW),
        Verification::Needed(guard) => log.append_verified(&batch, &checked, epoch, NOW, guard),
    }
    .unwrap();
}

/// All that readers and producers can observe of a log.
fn assert_same(log: &mut Log, other: &mut Log) {
    assert_eq!((log.start(), log.end()), (other.start(), other.end()));
    let start = log.start();
    assert_eq!(fetch(log, start, usize::MAX), fetch(other, start, usize::MAX));
    assert_eq!(log.producers().collect::<Vec<_>>(), other.producers().collect::<Vec<_>>());
    assert_eq!(log.epochs.entries(), other.epochs.entries());
    assert_eq!(log.last_stable_offset(), other.last_stable_offset());
    for from in start.get()..log.end().get() {
        let aborted = |log: &mut Log| {
            log.read(|log| {
                let slice = log.slice(Offset::new(from), log.end(), 300, true)?;
                slice.and_then(|slice| log.aborted(Offset::new(from), &slice))
            })
        };
        assert_eq!(aborted(log).unwrap(), aborted(other).unwrap(), "from {from}");
    }
    let time = |log: &mut Log| log.read(|log| log.offset_of_max_timestamp()).unwrap();
    assert_eq!(time(log), time(other));
}

#[test]
fn follower_has_the_same_log_as_its_leader() {
    let dir = tempfile::tempdir().unwrap();
    let mut leader = busy_log(&dir.path().join("leader"), 30);
    for max_bytes in [700, 1500, 100_000] {
        let folder = dir.path().join(max_bytes.to_string());
        let mut follower = open(&folder);
        follow(&mut follower, &leader, max_bytes);
        assert!(follower.segments.len() > 5);
        assert_same(&mut follower, &mut leader);
        drop(follower);
        assert_same(&mut open(&folder), &mut leader);
    }
}

#[test]
fn truncated_log_is_like_one_that_never_went_further() {
    let dir = tempfile::tempdir().unwrap();
    let mut leader = busy_log(&dir.path().join("leader"), 6);
    let bytes = fetch(&leader, Offset::ZERO, usize::MAX);
    let batches: Vec<Batch> = split_fetched(bytes.clone()).map(Result::unwrap).collect();
    for (at, last) in batches.iter().enumerate() {
        let end = Offset::new(last.header().base_offset);
        let mut short = open(&dir.path().join(format!("short{at}")));
        let size: usize = batches[..at].iter().map(Batch::size_in_bytes).sum();
        short.append_as_follower(bytes.slice(..size), LeaderEpoch::new(9), NOW).unwrap();
        let folder = dir.path().join(format!("long{at}"));
        let mut long = open(&folder);
        follow(&mut long, &leader, 100_000);
        long.truncate_to(end).unwrap();
        assert_same(&mut long, &mut short);
        follow(&mut long, &leader, 100_000);
        assert_same(&mut long, &mut leader);
        long.truncate_to(end).unwrap();
        drop(long);
        assert_same(&mut open(&folder), &mut short);
    }
}

#[test]
fn truncation_within_a_batch_removes_it_whole() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path());
    fill(&mut log, 10);
    log.truncate_to(Offset::new(13)).unwrap();
    assert_eq!(log.end(), Offset::new(12));
    fill(&mut log, 10);
    assert_reads_all(&log);
}

#[test]
fn truncation_without_records_removes_a_begun_epoch() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path());
    fill(&mut log, 5);
    log.begin_epoch(LeaderEpoch::new(4)).unwrap();
    assert_eq!(log.epoch_end(LeaderEpoch::new(4)), Some((LeaderEpoch::new(4), log.end())));
    assert_eq!(log.epoch_end(LeaderEpoch::new(3)), Some((LeaderEpoch::ZERO, log.end())));
    assert_eq!(log.epoch_end(LeaderEpoch::new(5)), None);
    drop(log);
    let mut log = open(dir.path());
    assert_eq!(log.latest_epoch(), Some(LeaderEpoch::new(4)), "the epoch is durable");
    log.truncate_to(log.end()).unwrap();
    assert_eq!(log.latest_epoch(), Some(LeaderEpoch::ZERO));
    drop(log);
    assert_eq!(open(dir.path()).latest_epoch(), Some(LeaderEpoch::ZERO));
}

#[test]
fn emptied_log_begins_where_it_is_told() {
    let dir = tempfile::tempdir().unwrap();
    for start in [0, 7, 100, 5000] {
        let folder = dir.path().join(start.to_string());
        let mut log = open(&folder);
        fill(&mut log, 50);
        log.truncate_fully_to(Offset::new(start), NOW).unwrap();
        let ends = |log: &Log| (log.start().get(), log.end().get(), log.latest_epoch());
        assert_eq!(ends(&log), (start, start, None));
        fill(&mut log, 3);
        assert_reads_all(&log);
        drop(log);
        let log = open(&folder);
        assert_eq!(ends(&log), (start, start + 6, Some(LeaderEpoch::ZERO)));
        assert_reads_all(&log);
    }
}

/// Otherwise the replica would fetch from its end, and never get the records below.
#[test]
fn log_that_loses_power_while_it_is_emptied_has_all_offsets_it_claims() {
    let is_emptied_within = |start: i64, steps: u64| {
        let sim = SimOs::new(steps, NOW);
        let open = || {
            let files = Arc::new(FileCache::new(sim.os().disk, 16));
            let (folder, recovery) = ("/events-0".into(), RecoveryStart::default());
            Log::open(&sim.os(), &files, folder, partition(), config(1000), recovery).unwrap().0
        };
        let mut log = open();
        log.truncate_fully_to(Offset::new(100), NOW).unwrap();
        fill(&mut log, 15);
        log.flush_plan().unwrap().unwrap().run().unwrap();
        sim.disk.cut_power_after(steps);
        let emptied = log.truncate_fully_to(Offset::new(start), NOW);
        sim.disk.crash(steps);
        let mut log = open();
        log.check_all().unwrap();
        let records = 2 * split_fetched(fetch(&log, log.start(), usize::MAX)).count() as i64;
        assert_eq!(log.start().plus(records), log.end(), "to {start}, after {steps} steps");
        emptied.is_ok()
    };
    for start in [7, 5000] {
        assert!((0..1000).any(|steps| is_emptied_within(start, steps)));
    }
}

#[test]
fn follower_refuses_what_no_leader_sends() {
    let dir = tempfile::tempdir().unwrap();
    let leader = busy_log(&dir.path().join("leader"), 9);
    let mut follower = open(&dir.path().join("follower"));
    let bytes = fetch(&leader, Offset::ZERO, usize::MAX);
    let epoch = LeaderEpoch::new(9);
    for at in [61, 800, bytes.len() - 1] {
        let mut damaged = bytes.to_vec();
        damaged[at] ^= 1;
        let refused = follower.append_as_follower(damaged.into(), epoch, NOW);
        assert!(matches!(refused, Err(AppendError::Damaged { .. })), "{refused:?}");
        assert_eq!(follower.end(), Offset::ZERO);
    }
    let first = Batch::new(
        bytes.slice(..split_fetched(bytes.clone()).next().unwrap().unwrap().size_in_bytes()),
    );
    let first = first.unwrap();
    follower.append_as_follower(first.bytes().clone(), epoch, NOW).unwrap();
    let again = follower.append_as_follower(bytes, epoch, NOW);
    assert!(matches!(again, Err(AppendError::OutOfPlace { first: 0, last: 2, .. })), "{again:?}");
}

#[test]
fn follower_stops_before_batches_of_a_later_leader() {
    let dir = tempfile::tempdir().unwrap();
    let leader = busy_log(&dir.path().join("leader"), 9);
    let mut follower = open(&dir.path().join("follower"));
    let bytes = fetch(&leader, Offset::ZERO, usize::MAX);
    let appended = follower.append_as_follower(bytes, LeaderEpoch::new(1), NOW).unwrap();
    assert_eq!(Some((LeaderEpoch::new(1), appended.end)), leader.epoch_end(LeaderEpoch::new(1)));
}

/// A follower of `leader` without the first batch of epoch 1, which compaction has removed. Also
/// returns the end of epoch 0.
fn follower_with_gap(leader: &Log, folder: &Path) -> (Log, Offset) {
    let mut follower = open(folder);
    let bytes = fetch(leader, Offset::ZERO, usize::MAX);
    follower.append_as_follower(bytes, LeaderEpoch::ZERO, NOW).unwrap();
    let end = follower.end();
    let second = split_fetched(fetch(leader, end, usize::MAX)).nth(1).unwrap().unwrap();
    follower.append_as_follower(second.bytes().clone(), LeaderEpoch::new(1), NOW).unwrap();
    (follower, end)
}

/// Recovery finds no records in the gap, and must not miss them.
#[test]
fn log_truncated_within_a_gap_ends_at_its_last_batch() {
    let dir = tempfile::tempdir().unwrap();
    let leader = busy_log(&dir.path().join("leader"), 9);
    let folder = dir.path().join("follower");
    let (mut follower, end) = follower_with_gap(&leader, &folder);
    follower.truncate_to(end.plus(1)).unwrap();
    assert_eq!((follower.end(), follower.recovery_point() <= end), (end, true));
    drop(follower);
    assert_eq!(open(&folder).end(), end);
}

/// A replica with other records between the two epochs would otherwise keep them.
#[test]
fn records_removed_by_compaction_count_to_the_next_epoch() {
    let dir = tempfile::tempdir().unwrap();
    let leader = busy_log(&dir.path().join("leader"), 9);
    let folder = dir.path().join("follower");
    let (follower, end) = follower_with_gap(&leader, &folder);
    let epoch_0 = Some((LeaderEpoch::ZERO, end));
    assert_eq!(follower.epoch_end(LeaderEpoch::ZERO), epoch_0);
    drop(follower);
    std::fs::remove_file(folder.join(LEADER_EPOCH_CHECKPOINT)).unwrap();
    assert_eq!(open(&folder).epoch_end(LeaderEpoch::ZERO), epoch_0, "rebuilt from the batches");
}

#[test]
fn first_batch_may_begin_below_the_start_of_an_empty_log() {
    let dir = tempfile::tempdir().unwrap();
    let mut leader = open(&dir.path().join("leader"));
    fill(&mut leader, 10);
    leader.delete_records(Offset::new(7), NOW).unwrap();
    let mut follower = open(&dir.path().join("follower"));
    follower.truncate_fully_to(leader.start(), NOW).unwrap();
    follow(&mut follower, &leader, 100_000);
    assert_eq!((follower.start(), follower.end()), (leader.start(), leader.end()));
    assert_reads_all(&follower);
}

#[test]
fn transaction_stays_open_until_its_marker_is_committed() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path());
    fill(&mut log, 2);
    let began = log.end();
    write_in(&mut log, 5, LeaderEpoch::ZERO);
    let marker = log.end();
    end_txn(&mut log, 5, true, LeaderEpoch::ZERO);
    fill(&mut log, 2);
    assert_eq!(log.last_stable_offset(), log.end());
    log.set_high_watermark(marker);
    assert_eq!(log.last_stable_offset(), began);
    let plan = log.flush_plan().unwrap().unwrap();
    plan.run().unwrap();
    log.flushed(plan.up_to());
    assert_eq!(log.last_stable_offset(), began, "a marker on disk may still be replaced");
    drop(log);
    let mut log = open(dir.path());
    log.set_high_watermark(marker);
    assert_eq!(log.last_stable_offset(), began, "the marker is found again");
    log.set_high_watermark(marker.plus(1));
    assert_eq!(log.last_stable_offset(), marker.plus(1));
    assert!(matches!(log.delete_records(log.end(), NOW), Err(ReadError::OutOfRange { .. })));
    log.commit_to_end();
    assert_eq!(log.last_stable_offset(), log.end());
}

#[test]
fn truncation_voids_a_running_flush() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path());
    fill(&mut log, 20);
    let plan = log.flush_plan().unwrap().unwrap();
    log.truncate_to(Offset::new(10)).unwrap();
    fill(&mut log, 20);
    plan.run().unwrap();
    log.flushed(plan.up_to());
    assert!(log.recovery_point() <= Offset::new(10), "the new records are not on disk");
}

#[test]
fn truncation_during_a_check_is_not_damage() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path());
    fill(&mut log, 20);
    drop(log);
    let os = Os::real();
    let files = Arc::new(FileCache::new(os.disk.clone(), 16));
    let folder = dir.path().to_path_buf();
    let recovery = RecoveryStart::default();
    let opened = Log::open(&os, &files, folder, partition(), config(1000), recovery);
    let mut log = opened.unwrap().0;
    let check = log.next_check().unwrap().unwrap();
    log.truncate_to(Offset::new(4)).unwrap();
    fill(&mut log, 20);
    log.apply_check(check.run().unwrap()).unwrap();
    log.check_all().unwrap();
    assert_reads_all(&log);
}

#[test]
fn copy_takes_the_place_of_its_log() {
    let dir = tempfile::tempdir().unwrap();
    let folder = |name: &str| dir.path().join(name);
    let (mut log, mut same) = (busy_log(&folder("log"), 12), busy_log(&folder("same"), 12));
    for log in [&mut log, &mut same] {
        log.begin_epoch(LeaderEpoch::new(8)).unwrap();
    }
    let planned = log.flush_plan().unwrap().unwrap();
    let mut copy = open(&folder("future"));
    follow(&mut copy, &log, 1500);
    copy.prepare_to_replace(&log).unwrap();
    assert_eq!(copy.recovery_point(), copy.end());
    std::fs::rename(folder("future"), folder("moved")).unwrap();
    copy.set_folder(folder("moved"));
    copy.replace(&mut log);
    assert_eq!(planned.up_to(), Offset::ZERO, "the flush was for the old files");
    assert_same(&mut copy, &mut same);
    for log in [&mut copy, &mut same] {
        write_in(log, 21, LeaderEpoch::new(8));
        fill(log, 10);
    }
    assert_same(&mut copy, &mut same);
    drop(copy);
    assert_same(&mut open(&folder("moved")), &mut same);
    assert!(!folder("future").exists());
}
