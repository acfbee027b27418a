//! Kafka's bugs in replication, step by step. Each name says what must hold instead.

use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use klog::base::{ErrorCode, LeaderEpoch, Millis, Offset};
use klog::config::TopicConfig;
use klog::log::{FileCache, LogDir, LogSlice};
use klog::os::sim::SimOs;
use klog::record::{Batch, BatchBuilder, BatchOptions, Checked, split_fetched};
use klog::replica::{
    Applied, Assignment, FetchPosition, LeaderData, Replica, ReplicaFetch, ReplicationLimits,
};

use klog::simulation::log::{TOPIC_ID, partition};

const NOW: Millis = Millis(1_700_000_000_000);
const MIN_ISR_1: ReplicationLimits = ReplicationLimits { now_ms: 0, max_lag_ms: 1000, min_isr: 1 };

/// All brokers run since their first registration.
fn all(_: i32) -> Option<i64> {
    Some(7)
}

/// A broker with an empty replica.
struct Node {
    id: i32,
    replica: Replica,
    os: SimOs,
    _dir: LogDir,
}

impl Node {
    fn new(id: i32) -> Node {
        let os = SimOs::new(1, NOW);
        let files = Arc::new(FileCache::new(os.os().disk, 16));
        let dir = LogDir::open(&os.os(), Path::new("/data"), files).unwrap();
        let config = Arc::new(TopicConfig::default());
        let (mut log, _) = dir.open_log(&partition(), TOPIC_ID, config).unwrap();
        log.set_high_watermark(Offset::ZERO);
        Node { id, replica: Replica::new(id, log), os, _dir: dir }
    }

    fn assign(&mut self, leader: i32, epoch: i32, isr: &[i32]) {
        let assignment = Assignment {
            leader,
            leader_epoch: LeaderEpoch::new(epoch),
            partition_epoch: epoch,
            replicas: vec![1, 2, 3],
            isr: isr.to_vec(),
            recovering: false,
        };
        self.replica.assign(&assignment, 0).unwrap();
    }

    /// Appends a batch of two records as the leader.
    fn append(&mut self, value: &str) {
        self.append_batch(value, 2);
    }

    fn append_batch(&mut self, value: &str, records: usize) {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        for _ in 0..records {
            builder.append(NOW.0, None, Some(value.as_bytes()), []).unwrap();
        }
        let batch = Batch::new(builder.build().unwrap()).unwrap();
        let checked = Checked { max_timestamp: NOW, decompressed_bytes: batch.size_in_bytes() };
        self.replica.append(|log, epoch| log.append(&batch, &checked, epoch, NOW)).unwrap();
    }

    fn position(&self) -> FetchPosition {
        self.replica.fetch_position().expect("a follower")
    }

    fn ends(&self) -> (i64, i64, i64) {
        let log = &self.replica.log;
        (log.start().get(), log.high_watermark().get(), log.end().get())
    }

    fn slice(&self, position: &FetchPosition) -> LogSlice {
        let log = &self.replica.log;
        log.slice(position.offset, log.end(), usize::MAX, true).unwrap().data().unwrap()
    }

    /// Answers a follower, which counts as replicated up to its position.
    fn answer(&mut self, from: i32, position: &FetchPosition) -> Result<LeaderData, ErrorCode> {
        let last = position.last_epoch;
        let diverging = last.map(|last| self.replica.divergence(last, position.offset));
        let mut data = LeaderData { diverging: diverging.transpose()?.flatten(), ..self.state() };
        if data.diverging.is_none() {
            if position.offset < self.replica.log.start() {
                return Err(ErrorCode::OffsetOutOfRange);
            }
            let (offset, log_start) = (position.offset, Some(position.log_start));
            let fetch =
                ReplicaFetch { replica: from, broker_epoch: 7, offset, log_start, at_ms: 0 };
            self.replica.fetched(&fetch)?;
            self.replica.advance(&MIN_ISR_1, &all);
            data = LeaderData { records: read(&self.slice(position)), ..self.state() };
        }
        Ok(data)
    }

    fn state(&self) -> LeaderData {
        let (log_start, high_watermark, _) = self.ends();
        LeaderData { high_watermark, log_start, ..LeaderData::default() }
    }

    fn apply(&mut self, position: &FetchPosition, data: LeaderData) -> Applied {
        self.replica.apply(position, data, NOW).unwrap()
    }

    /// Fetches until the leader has nothing more.
    fn follow(&mut self, leader: &mut Node) {
        for _ in 0..5 {
            let position = self.position();
            let data = leader.answer(self.id, &position).unwrap();
            if let Applied::Appended { batches: 0, .. } = self.apply(&position, data) {
                return;
            }
        }
        panic!("the follower does not come to an end: {:?}", self.position());
    }
}

fn read(slice: &LogSlice) -> Bytes {
    slice.slices.iter().flat_map(|part| part.read().unwrap()).collect::<Vec<u8>>().into()
}

/// Brokers 1 and 2 with the same committed batch. Broker 1 leads epoch 1 and has another batch.
fn two_replicas() -> (Node, Node) {
    let (mut one, mut two) = (Node::new(1), Node::new(2));
    one.assign(1, 1, &[1, 2]);
    two.assign(1, 1, &[1, 2]);
    one.append("committed");
    two.follow(&mut one);
    two.follow(&mut one);
    one.append("lost");
    assert_eq!((one.ends(), two.ends()), ((0, 2, 4), (0, 2, 2)));
    (one, two)
}

#[test]
fn kafka_14704_diverging_response_does_not_raise_the_high_watermark() {
    let (mut one, mut two) = two_replicas();
    two.assign(2, 2, &[2]);
    one.assign(2, 2, &[2]);
    two.append("new");
    two.append("new");
    two.replica.advance(&MIN_ISR_1, &all);
    let position = one.position();
    let data = two.answer(1, &position).unwrap();
    assert!(data.diverging.is_some() && data.high_watermark == 6);
    assert_eq!(one.apply(&position, data), Applied::Truncated);
    assert_eq!(one.ends(), (0, 2, 2));
}

#[test]
fn kafka_15510_empty_response_keeps_the_last_epoch() {
    let (mut one, mut two) = two_replicas();
    two.follow(&mut one);
    let before = two.position();
    two.follow(&mut one);
    assert_eq!(two.position(), before);
    assert_eq!(before.last_epoch, Some(LeaderEpoch::new(1)));
}

#[test]
fn kafka_10706_elections_without_records_do_not_stop_replication() {
    let (mut one, mut two) = two_replicas();
    two.follow(&mut one);
    for epoch in (2..8).step_by(2) {
        one.assign(1, epoch, &[1, 2]);
        two.assign(2, epoch + 1, &[1, 2]);
        one.assign(2, epoch + 1, &[1, 2]);
        one.follow(&mut two);
    }
    two.append("new");
    one.follow(&mut two);
    assert_eq!(one.ends().2, 6);
}

#[test]
fn kafka_18723_late_bytes_of_another_leader_are_not_appended() {
    let (mut one, mut two) = two_replicas();
    let position = two.position();
    let slice = one.slice(&position);
    // Broker 3 is elected. The former leader replaces its last batch by one of the same size.
    let mut three = Node::new(3);
    three.assign(1, 1, &[1, 2, 3]);
    let first = FetchPosition { offset: Offset::ZERO, last_epoch: None, ..position };
    let committed = split_fetched(read(&one.slice(&first))).next().unwrap().unwrap();
    let records = committed.bytes().clone();
    three.apply(&first, LeaderData { records, ..LeaderData::default() });
    three.assign(3, 2, &[3]);
    one.assign(3, 2, &[3]);
    three.append("late");
    one.follow(&mut three);
    let data = LeaderData { records: read(&slice), high_watermark: 4, ..LeaderData::default() };
    two.apply(&position, data);
    assert_eq!(two.ends(), (0, 2, 2));
}

#[test]
fn kafka_13207_response_does_not_truncate_a_new_leader() {
    let (mut one, mut two) = two_replicas();
    two.assign(2, 2, &[2]);
    one.assign(2, 2, &[2]);
    two.append("new");
    let position = one.position();
    let data = two.answer(1, &position).unwrap();
    one.assign(1, 3, &[1]);
    assert_eq!(one.apply(&position, data), Applied::Outdated);
    assert_eq!(one.ends().2, 4);
}

#[test]
fn kafka_14617_and_15221_fetch_before_a_restart_adds_no_replica() {
    let (mut one, _) = two_replicas();
    one.assign(1, 2, &[1]);
    let fetch = |broker_epoch, offset| ReplicaFetch {
        replica: 2,
        broker_epoch,
        offset: Offset::new(offset),
        log_start: None,
        at_ms: 0,
    };
    one.replica.fetched(&fetch(7, 4)).unwrap();
    let restarted = |id: i32| Some(if id == 2 { 8 } else { 7 });
    assert_eq!(one.replica.next_isr_change(&MIN_ISR_1, &restarted), None);
    one.replica.fetched(&fetch(8, 0)).unwrap();
    assert!(one.replica.fetched(&fetch(7, 4)).is_err(), "a late request");
    assert_eq!(one.replica.next_isr_change(&MIN_ISR_1, &restarted), None);
    one.replica.fetched(&fetch(8, 4)).unwrap();
    let change = one.replica.next_isr_change(&MIN_ISR_1, &restarted).unwrap();
    assert_eq!(change.isr, [(1, 7), (2, 8)]);
}

#[test]
fn kafka_15583_last_replica_does_not_commit_alone() {
    let (mut one, _) = two_replicas();
    one.assign(1, 2, &[1]);
    let min_isr_2 = ReplicationLimits { min_isr: 2, now_ms: 5000, ..MIN_ISR_1 };
    assert!(!one.replica.advance(&min_isr_2, &all));
    assert_eq!(one.ends(), (0, 2, 4));
    assert!(one.replica.advance(&ReplicationLimits { min_isr: 1, ..min_isr_2 }, &all));
    assert_eq!(one.ends(), (0, 4, 4));
}

/// A replica that lags behind the leader's log start begins there, with its high watermark
/// (KAFKA-9491). The leader's first batch may begin earlier (KAFKA-6975).
#[test]
fn kafka_6975_and_9491_replica_begins_again_within_a_batch() {
    let (mut one, mut three) = (Node::new(1), Node::new(3));
    one.assign(1, 1, &[1]);
    three.assign(1, 1, &[1]);
    one.append("deleted");
    one.append("kept in part");
    one.replica.advance(&ReplicationLimits { now_ms: 5000, ..MIN_ISR_1 }, &all);
    one.replica.log.delete_records(Offset::new(3), NOW).unwrap();
    let position = three.position();
    assert_eq!(one.answer(3, &position).unwrap_err(), ErrorCode::OffsetOutOfRange);
    let bounds = (one.replica.log.start(), one.replica.log.end());
    three.replica.reset_to(&position, bounds, NOW).unwrap();
    assert_eq!(three.ends(), (3, 3, 3));
    three.follow(&mut one);
    assert_eq!(three.ends(), (3, 4, 4));
}

/// The leader has deleted the records that would tell where the logs part.
#[test]
fn replica_that_ends_within_a_batch_of_its_leader_begins_again() {
    let (mut one, mut two) = (Node::new(1), Node::new(2));
    two.assign(2, 1, &[2]);
    two.append_batch("lost", 1);
    one.assign(1, 2, &[1]);
    two.assign(1, 2, &[1]);
    one.append("deleted in part");
    one.append("kept");
    one.replica.advance(&ReplicationLimits { now_ms: 5000, ..MIN_ISR_1 }, &all);
    one.replica.log.delete_records(Offset::new(1), NOW).unwrap();
    let position = two.position();
    let data = one.answer(2, &position).unwrap();
    assert_eq!(two.apply(&position, data), Applied::Truncated);
    let position = two.position();
    assert_eq!(one.answer(2, &position).unwrap_err(), ErrorCode::OffsetOutOfRange);
    let bounds = (one.replica.log.start(), one.replica.log.end());
    two.replica.reset_to(&position, bounds, NOW).unwrap();
    two.follow(&mut one);
    assert_eq!((one.ends(), two.ends()), ((1, 4, 4), (1, 4, 4)));
}

#[test]
fn power_cut_while_a_replica_begins_again_leaves_a_sound_log() {
    for changes in 0.. {
        let (mut one, _) = two_replicas();
        one.assign(2, 2, &[2]);
        one.os.disk.cut_power_after(changes);
        let bounds = (Offset::new(100), Offset::new(200));
        let position = one.position();
        if one.replica.reset_to(&position, bounds, NOW).is_ok() {
            assert!(changes > 5 && one.ends() == (100, 100, 100));
            return;
        }
        let (start, _, end) = one.ends();
        assert!(start <= end && one.replica.log.is_offline());
    }
}
