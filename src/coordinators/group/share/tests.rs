//! Members join and leave, and topics grow.

use super::*;
use crate::Topics;
use klog_base::{ErrorCode, TopicId};

const ID: TopicId = TopicId([1; 16]);
const SETTINGS: ShareGroupSettings = ShareGroupSettings { session_timeout_ms: 100, max_size: 7 };

/// The topic `t` with this many partitions.
struct OneTopic(i32);

impl Topics for OneTopic {
    fn version(&self) -> i64 {
        self.0.into()
    }

    fn by_name(&self, name: &str) -> Option<(TopicId, i32)> {
        (name == "t").then_some((ID, self.0))
    }

    fn name(&self, _: TopicId) -> Option<ByteString> {
        Some("t".into())
    }

    fn names(&self) -> Vec<ByteString> {
        vec!["t".into()]
    }
}

struct Run {
    group: ShareGroup,
    records: Vec<ShareGroupRecord>,
    topic: OneTopic,
}

impl Run {
    fn new(partitions: i32) -> Run {
        Run { group: ShareGroup::new("g".into()), records: Vec::new(), topic: OneTopic(partitions) }
    }

    fn send(&mut self, member: &str, epoch: i32) -> Result<ShareHeartbeatReply, ErrorCode> {
        let topics = (epoch == 0).then(|| ["t".into()].into());
        let beat = ShareHeartbeat { member_id: member.into(), epoch, topics, ..Default::default() };
        let context = (SETTINGS, &self.topic as &dyn Topics, Now { steady_ms: 0, wall_ms: 0 });
        self.group.heartbeat(beat, context, &mut self.records).map_err(|error| error.code)
    }

    /// The member's partitions, once all are initialized.
    fn partitions(&mut self, member: &str) -> Vec<i32> {
        loop {
            let epoch = self.group.members().get(member).map_or(0, |it| it.epoch);
            match self.send(member, epoch).unwrap().initialize {
                Some(it) => self.group.end_initializing(&it.partitions, &mut self.records),
                None => {
                    return self.group.members()[member].assigned[&ID].iter().copied().collect();
                }
            }
        }
    }
}

#[test]
fn only_initialized_partitions_are_assigned() {
    let mut run = Run::new(2);
    let first = run.send("a", 0).unwrap();
    assert_eq!((first.epoch, first.assignment), (2, Some(PartitionsById::new())));
    let second = run.send("b", 0).unwrap();
    assert!(second.is_initializing && second.initialize.is_none());
    let new = first.initialize.unwrap().partitions;
    assert!(new.len() == 2 && new.iter().all(|it| it.start == -1));
    run.group.end_initializing(&new, &mut run.records);
    assert_eq!([run.partitions("a"), run.partitions("b")], [[0], [1]]);

    run.topic = OneTopic(3);
    let added = run.send("a", run.group.members()["a"].epoch).unwrap().initialize.unwrap();
    assert_eq!(
        Vec::from_iter(added.partitions.iter().map(|it| (it.partition, it.start))),
        [(2, 0)]
    );
}

#[test]
fn every_member_and_every_partition_is_served() {
    for partitions in 1..9 {
        let mut run = Run::new(partitions);
        for members in 1..=7_usize {
            run.partitions(&members.to_string());
            let all = Vec::from_iter((1..=members).flat_map(|it| run.partitions(&it.to_string())));
            for partition in 0..partitions {
                let sharing = all.iter().filter(|it| **it == partition).count();
                assert_eq!(sharing, members.div_ceil(partitions as usize));
            }
        }
        assert_eq!(run.send("8", 0), Err(ErrorCode::GroupMaxSizeReached));
    }
}

#[test]
fn previous_epoch_is_accepted_and_others_are_fenced() {
    let mut run = Run::new(1);
    run.partitions("a");
    assert!(run.send("a", 2).unwrap().assignment.is_some());
    assert_eq!(run.send("a", 3).unwrap().assignment, None);
    assert_eq!(run.send("a", 4), Err(ErrorCode::FencedMemberEpoch));
    assert_eq!(run.send("b", 3), Err(ErrorCode::UnknownMemberId));
}

#[test]
fn stored_records_give_the_same_group() {
    let mut run = Run::new(4);
    ["a", "b", "c"].iter().for_each(|member| drop(run.partitions(member)));
    run.send("b", -1).unwrap();
    let mut loaded = ShareGroup::new("g".into());
    for record in &run.records {
        let (key, value) = record.encode(&"g".into()).unwrap();
        let kind = i16::from_be_bytes([key[0], key[1]]);
        let decoded = ShareGroupRecord::decode(kind, &key.slice(2..), value.as_ref()).unwrap();
        loaded.replay(&decoded.unwrap().1);
    }
    loaded.restart_sessions(100, Now { steady_ms: 0, wall_ms: 0 });
    assert_eq!((loaded.members(), loaded.epochs()), (run.group.members(), run.group.epochs()));
    assert_eq!(loaded.partitions, run.group.partitions);
    loaded.on_time(Now { steady_ms: 100, wall_ms: 0 }, &mut Vec::new());
    assert_eq!(loaded.check_idle(), Ok(()));
}
