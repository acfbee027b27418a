use std::collections::BTreeMap;

use super::*;
use crate::{ClassicGroupSettings, Committer, CoordinatorRecord, JoinGroup, SyncGroup};
use klog_assignment::protocol::{self, Assignment, PartitionsByName};

pub(crate) fn at(ms: i64) -> Now {
    Now { steady_ms: ms, wall_ms: 1_000_000 + ms }
}

#[derive(Clone, Default)]
pub(crate) struct Cluster {
    pub version: i64,
    pub topics: BTreeMap<ByteString, (TopicId, i32)>,
    /// A topic that the client may not describe.
    pub unseen: Option<&'static str>,
}

impl Cluster {
    pub(crate) fn with(topics: &[(&str, i32)]) -> Cluster {
        let mut cluster = Cluster::default();
        topics.iter().for_each(|(name, count)| cluster.set(name, *count));
        cluster
    }

    pub(crate) fn set(&mut self, name: &str, count: i32) {
        self.version += 1;
        let mut id = [0; 16];
        id[..name.len().min(16)].copy_from_slice(&name.as_bytes()[..name.len().min(16)]);
        self.topics.insert(name.to_owned().into(), (TopicId(id), count));
    }

    pub(crate) fn id(&self, name: &str) -> TopicId {
        self.topics[name].0
    }
}

impl Topics for Cluster {
    fn version(&self) -> i64 {
        self.version
    }

    fn by_name(&self, name: &str) -> Option<(TopicId, i32)> {
        self.topics.get(name).copied()
    }

    fn name(&self, id: TopicId) -> Option<ByteString> {
        self.topics.iter().find(|(_, (other, _))| *other == id).map(|(name, _)| name.clone())
    }

    fn names(&self) -> Vec<ByteString> {
        self.topics.keys().filter(|name| self.unseen != Some(&***name)).cloned().collect()
    }
}

/// A group, its topics and its stored records.
pub(crate) struct Run {
    pub group: ConsumerGroup,
    pub cluster: Cluster,
    pub now: i64,
    pub stored: Vec<ConsumerGroupRecord>,
}

impl Run {
    pub(crate) fn new(topics: &[(&str, i32)]) -> Run {
        Run::with(ConsumerGroupSettings::default(), topics)
    }

    pub(crate) fn with(config: ConsumerGroupSettings, topics: &[(&str, i32)]) -> Run {
        let group = ConsumerGroup::new("g".into(), config);
        Run { group, cluster: Cluster::with(topics), now: 0, stored: Vec::new() }
    }

    pub(crate) fn heartbeat(
        &mut self,
        heartbeat: Heartbeat,
    ) -> Result<HeartbeatReply, ConsumerGroupError> {
        self.group.heartbeat(heartbeat, &self.cluster, at(self.now), &mut self.stored)
    }

    pub(crate) fn join(
        &mut self,
        id: &str,
        topics: &[&str],
    ) -> Result<HeartbeatReply, ConsumerGroupError> {
        self.heartbeat(join(id, topics))
    }

    /// Sends the heartbeat of a member that has these partitions of topic `t`.
    pub(crate) fn heartbeat_with(
        &mut self,
        id: &str,
        epoch: i32,
        owned: &[i32],
    ) -> Result<HeartbeatReply, ConsumerGroupError> {
        let owned = self.of_t(owned);
        self.heartbeat(Heartbeat {
            member_id: id.to_owned().into(),
            epoch,
            owned: Some(owned),
            ..Heartbeat::default()
        })
    }

    pub(crate) fn of_t(&self, numbers: &[i32]) -> PartitionsById {
        let id = self.cluster.id("t");
        (!numbers.is_empty()).then(|| (id, numbers.iter().copied().collect())).into_iter().collect()
    }

    pub(crate) fn pass(&mut self, ms: i64) {
        self.now += ms;
        self.group.on_time(at(self.now), &mut self.stored);
    }

    /// The group after compaction and a restart: the last record of each key, without tombstones.
    pub(crate) fn again_compacted(&self) -> ConsumerGroup {
        let mut last = BTreeMap::new();
        for (at, record) in self.stored.iter().enumerate() {
            let (key, _) =
                CoordinatorRecord::Consumer("g".into(), record.clone()).encode().unwrap();
            last.insert(key, at);
        }
        let mut kept: Vec<usize> = last.into_values().collect();
        kept.sort_unstable();
        let mut again = ConsumerGroup::new("g".into(), self.group.config.clone());
        for at in kept {
            let (_, value) =
                CoordinatorRecord::Consumer("g".into(), self.stored[at].clone()).encode().unwrap();
            if value.is_some() {
                again.replay(&self.stored[at]);
            }
        }
        again
    }

    /// The group after a restart.
    pub(crate) fn again(&self) -> ConsumerGroup {
        let mut again = ConsumerGroup::new("g".into(), self.group.config.clone());
        for record in &self.stored {
            let (key, value) =
                CoordinatorRecord::Consumer("g".into(), record.clone()).encode().unwrap();
            match CoordinatorRecord::decode(key, value).unwrap() {
                CoordinatorRecord::Consumer(group, record) => {
                    assert_eq!(group, "g");
                    again.replay(&record);
                }
                other => panic!("{other:?}"),
            }
        }
        again.restart_deadlines(at(self.now));
        again
    }
}

pub(crate) fn join(id: &str, topics: &[&str]) -> Heartbeat {
    Heartbeat {
        member_id: id.to_owned().into(),
        rebalance_timeout_ms: Some(5_000),
        topics: Some(topics.iter().map(|topic| ByteString::from(*topic)).collect()),
        owned: Some(PartitionsById::new()),
        client_id: "client".into(),
        host: "/127.0.0.1".into(),
        ..Heartbeat::default()
    }
}

pub(crate) fn error_of<T: std::fmt::Debug>(answer: Result<T, ConsumerGroupError>) -> ErrorCode {
    answer.expect_err("a refusal").code
}

/// The subscription of a classic consumer.
pub(crate) fn subscription(topics: &[&str], owned: &[i32]) -> bytes::Bytes {
    let topics = topics.iter().map(|topic| (*topic).into()).collect();
    let mut said = protocol::Subscription { topics, ..protocol::Subscription::default() };
    if !owned.is_empty() {
        said.owned.insert("t".into(), owned.to_vec());
    }
    said.write(1)
}

pub(crate) fn classic_join(id: &str, owned: &[i32]) -> JoinGroup {
    JoinGroup {
        member_id: id.to_owned().into(),
        new_member_id: "fresh".into(),
        instance_id: None,
        client_id: "old client".into(),
        host: "/127.0.0.1".into(),
        rebalance_timeout_ms: 5_000,
        session_timeout_ms: 10_000,
        protocol_type: "consumer".into(),
        protocols: vec![("cooperative-sticky".into(), subscription(&["t"], owned))],
        requires_known_member_id: false,
        supports_skipping_assignment: true,
    }
}

#[test]
fn partition_moves_only_after_its_owner_revoked_it() {
    let mut run = Run::new(&[("t", 4)]);
    let a = run.join("a", &["t"]).unwrap();
    assert_eq!((a.epoch, a.assignment), (1, Some(run.of_t(&[0, 1, 2, 3]))));
    let b = run.join("b", &["t"]).unwrap();
    assert_eq!(
        (b.epoch, b.assignment),
        (2, Some(PartitionsById::new())),
        "a still has all of them"
    );
    assert_eq!(run.group.state(), ConsumerGroupState::Reconciling);
    let a = run.heartbeat_with("a", 1, &[0, 1, 2, 3]).unwrap();
    let keeps: Vec<i32> = a.assignment.unwrap().into_values().flatten().collect();
    assert_eq!((a.epoch, keeps.len()), (1, 2), "a stays in its epoch until it revokes two");
    assert_eq!(
        run.heartbeat_with("b", 2, &[]).unwrap().assignment,
        None,
        "a has not confirmed the revocation"
    );
    let a = run.heartbeat_with("a", 1, &keeps).unwrap();
    assert_eq!((a.epoch, a.assignment), (2, None));
    let b = run.heartbeat_with("b", 2, &[]).unwrap().assignment.unwrap();
    let gets: Vec<i32> = b.into_values().flatten().collect();
    assert!(gets.len() == 2 && gets.iter().all(|partition| !keeps.contains(partition)));
    assert_eq!(run.group.state(), ConsumerGroupState::Stable);
    assert_eq!(run.again().persisted, run.group.persisted);
}

#[test]
fn expired_and_unrevoking_members_are_removed() {
    let mut run = Run::new(&[("t", 2)]);
    run.join("a", &["t"]).unwrap();
    run.join("b", &["t"]).unwrap();
    run.heartbeat_with("a", 1, &[0, 1]).unwrap();
    run.pass(4_999);
    run.heartbeat_with("a", 1, &[0, 1]).unwrap();
    run.heartbeat_with("b", 2, &[]).unwrap();
    run.pass(1);
    assert_eq!(error_of(run.heartbeat_with("a", 1, &[0, 1])), ErrorCode::UnknownMemberId);
    assert_eq!(run.heartbeat_with("b", 2, &[]).unwrap().assignment, Some(run.of_t(&[0, 1])));
    run.pass(45_000);
    assert_eq!(run.group.state(), ConsumerGroupState::Empty);
    assert_eq!(run.again().persisted, run.group.persisted);
}

#[test]
fn stale_epoch_is_fenced_unless_a_reply_was_lost() {
    let mut run = Run::new(&[("t", 2)]);
    run.join("a", &["t"]).unwrap();
    run.join("b", &["t"]).unwrap();
    run.heartbeat_with("a", 1, &[0, 1]).unwrap();
    let kept = run.group.describe().members[0].assignment.clone();
    let kept: Vec<i32> = kept.into_values().flatten().collect();
    run.heartbeat_with("a", 1, &kept).unwrap();
    assert_eq!(
        run.heartbeat_with("a", 1, &kept).unwrap().epoch,
        2,
        "a missed the reply with epoch 2"
    );
    assert_eq!(error_of(run.heartbeat_with("a", 1, &[0, 1])), ErrorCode::FencedMemberEpoch);
    assert_eq!(error_of(run.heartbeat_with("a", 3, &kept)), ErrorCode::FencedMemberEpoch);
    assert_eq!(error_of(run.heartbeat_with("c", 1, &[])), ErrorCode::UnknownMemberId);
    let t = run.cluster.id("t");
    let place = [(t, kept[0])];
    let commit = |id: &str, epoch: i32, places: &[(TopicId, i32)]| {
        let by = Committer {
            member_id: id.to_owned().into(),
            instance_id: None,
            generation: epoch,
            transactional: false,
        };
        run.group.check_commit(&by, 9, places)
    };
    assert_eq!(commit("a", 2, &place), Ok(()));
    assert_eq!(commit("a", 1, &place), Ok(()), "a has had this partition since epoch 1");
    assert_eq!(commit("a", 1, &[(t, 1 - kept[0])]), Err(ErrorCode::StaleMemberEpoch));
    assert_eq!(commit("a", 3, &place), Err(ErrorCode::StaleMemberEpoch));
    assert_eq!(commit("c", 2, &place), Err(ErrorCode::UnknownMemberId));
    assert_eq!(commit("", -1, &place), Err(ErrorCode::UnknownMemberId));
    let fetch = |id: &str, epoch: i32| run.group.check_fetch(Some(&id.to_owned().into()), epoch);
    assert_eq!(fetch("a", 2), Ok(()));
    assert_eq!(fetch("a", 1), Err(ErrorCode::StaleMemberEpoch));
    assert_eq!(fetch("c", 1), Err(ErrorCode::UnknownMemberId));
    assert_eq!(run.group.check_fetch(None, -1), Ok(()));
}

#[test]
fn returning_static_member_gets_its_partitions_back() {
    let mut run = Run::new(&[("t", 2)]);
    let named = |id: &str, epoch: i32| Heartbeat {
        instance_id: Some("one".into()),
        epoch,
        ..join(id, &["t"])
    };
    run.heartbeat(named("a", 0)).unwrap();
    run.join("b", &["t"]).unwrap();
    assert_eq!(error_of(run.heartbeat(named("a2", 0))), ErrorCode::UnreleasedInstanceId);
    let had = run.heartbeat_with("a", 1, &[0, 1]).unwrap().assignment.unwrap();
    assert_eq!(run.heartbeat(Heartbeat { owned: None, ..named("a", -2) }).unwrap().epoch, -2);
    let b = run.heartbeat_with("b", 2, &[]).unwrap();
    let epoch = run.group.epoch();
    let back = run.heartbeat(named("a2", 0)).unwrap();
    assert_eq!(back.assignment, Some(had), "{b:?}");
    assert_eq!(run.group.epoch(), epoch, "no other member is affected");
    assert_eq!(error_of(run.heartbeat(named("a", 2))), ErrorCode::FencedInstanceId);
    run.heartbeat(Heartbeat { owned: None, ..named("a2", -2) }).unwrap();
    run.pass(45_000);
    assert_eq!(
        error_of(run.heartbeat(named("a2", 2))),
        ErrorCode::UnknownMemberId,
        "its session has ended"
    );
}

#[test]
fn absent_static_member_keeps_its_partitions() {
    let mut run = Run::new(&[("t", 2)]);
    let named =
        |epoch: i32| Heartbeat { instance_id: Some("one".into()), epoch, ..join("a", &["t"]) };
    assert_eq!(run.heartbeat(named(0)).unwrap().assignment, Some(run.of_t(&[0, 1])));
    run.heartbeat(Heartbeat { owned: None, ..named(-2) }).unwrap();
    let b = run.join("b", &["t"]).unwrap();
    assert_eq!(
        b.assignment,
        Some(PartitionsById::new()),
        "one is to be its set_current, and is not free"
    );
    assert_eq!(run.heartbeat_with("b", b.epoch, &[]).unwrap().assignment, None);
    run.pass(44_000);
    let b = run.heartbeat_with("b", b.epoch, &[]).unwrap();
    run.pass(1_000);
    assert_eq!(run.heartbeat_with("b", b.epoch, &[]).unwrap().assignment, Some(run.of_t(&[0, 1])));
}

#[test]
fn assignment_follows_topics_and_patterns() {
    let mut run = Run::new(&[("t", 1), ("other", 1)]);
    let matching = |epoch: i32, text: &str| Heartbeat {
        topics: None,
        pattern: Some(text.to_owned().into()),
        epoch,
        ..join("a", &[])
    };
    assert_eq!(error_of(run.heartbeat(matching(0, "t["))), ErrorCode::InvalidRegularExpression);
    let a = run.heartbeat(matching(0, "t.*")).unwrap();
    assert_eq!(a.assignment, Some(run.of_t(&[0])));
    run.cluster.set("t2", 1);
    assert_eq!(
        run.heartbeat_with("a", 1, &[0]).unwrap().assignment,
        None,
        "the search is at most once a second"
    );
    run.now += 1_000;
    let a = run.heartbeat_with("a", 1, &[0]).unwrap();
    assert_eq!((a.epoch, a.assignment.map(|topics| topics.len())), (2, Some(2)));
    run.cluster.set("t", 3);
    let owned = run.group.describe().members[0].assignment.clone();
    let a = run.heartbeat(Heartbeat {
        member_id: "a".into(),
        epoch: 2,
        owned: Some(owned),
        ..Heartbeat::default()
    });
    assert_eq!(a.unwrap().assignment.unwrap()[&run.cluster.id("t")].len(), 3);
    run.cluster.topics.remove("t2");
    run.cluster.version += 1;
    run.now += 1_000;
    let a = run.heartbeat_with("a", 3, &[0, 1, 2]).unwrap();
    assert_eq!((a.epoch, a.assignment), (4, Some(run.of_t(&[0, 1, 2]))));
    let a =
        run.heartbeat(Heartbeat { owned: Some(run.of_t(&[0, 1, 2])), ..matching(4, "") }).unwrap();
    assert_eq!(a.assignment, Some(PartitionsById::new()), "it subscribed_ids nothing any more");
    assert!(run.group.persisted.patterns.is_empty());
    assert_eq!(run.again().persisted, run.group.persisted);
}

#[test]
fn pattern_matches_only_what_its_member_may_describe() {
    let mut run = Run::new(&[("t", 1), ("t-hidden", 1)]);
    run.cluster.unseen = Some("t-hidden");
    let pattern = Some("t.*".into());
    let a = run.heartbeat(Heartbeat { pattern, topics: None, ..join("a", &[]) }).unwrap();
    assert_eq!(a.assignment, Some(run.of_t(&[0])));

    // Other members may describe everything.
    run.cluster.unseen = None;
    run.cluster.set("t-new", 1);
    run.now += 2_000;
    let bounds = ClassicGroupSettings::default();
    let (classic, now) = (JoinGroup { member_id: "".into(), ..classic_join("", &[]) }, at(run.now));
    let joined = run.group.join(classic, &bounds, &run.cluster, now, &mut run.stored);
    assert_eq!(joined.error, ErrorCode::None);
    run.join("c", &["t"]).unwrap();
    let matched = |run: &Run| Vec::from_iter(run.group.persisted.patterns["t.*"].topics.clone());
    assert_eq!(matched(&run), ["t"]);

    run.cluster.unseen = Some("t-hidden");
    run.heartbeat_with("a", a.epoch, &[0]).unwrap();
    assert_eq!(matched(&run), ["t", "t-new"]);
}

#[test]
fn invalid_heartbeats_are_refused_and_store_nothing() {
    let mut run = Run::with(
        ConsumerGroupSettings { max_size: 1, ..ConsumerGroupSettings::default() },
        &[("t", 1)],
    );
    let good = || join("a", &["t"]);
    for (heartbeat, code) in [
        (Heartbeat { member_id: ByteString::new(), ..good() }, ErrorCode::InvalidRequest),
        (Heartbeat { instance_id: Some(ByteString::new()), ..good() }, ErrorCode::InvalidRequest),
        (Heartbeat { rack_id: Some(ByteString::new()), ..good() }, ErrorCode::InvalidRequest),
        (Heartbeat { rebalance_timeout_ms: None, ..good() }, ErrorCode::InvalidRequest),
        (Heartbeat { owned: None, ..good() }, ErrorCode::InvalidRequest),
        (Heartbeat { owned: Some(run.of_t(&[0])), ..good() }, ErrorCode::InvalidRequest),
        (Heartbeat { topics: None, ..good() }, ErrorCode::InvalidRequest),
        (Heartbeat { epoch: -2, ..good() }, ErrorCode::InvalidRequest),
        (Heartbeat { epoch: -3, ..good() }, ErrorCode::InvalidRequest),
        (Heartbeat { assignor: Some("best".into()), ..good() }, ErrorCode::UnsupportedAssignor),
        (Heartbeat { epoch: -1, ..good() }, ErrorCode::UnknownMemberId),
        (Heartbeat { epoch: 7, ..good() }, ErrorCode::UnknownMemberId),
    ] {
        assert_eq!(error_of(run.heartbeat(heartbeat.clone())), code, "{heartbeat:?}");
    }
    assert!(run.stored.is_empty() && run.group.is_empty());
    run.join("a", &["t"]).unwrap();
    assert_eq!(error_of(run.join("b", &["t"])), ErrorCode::GroupMaxSizeReached);
    run.join("a", &["t"]).expect("a joins again");
}

#[test]
fn assignor_is_chosen_by_majority() {
    let mut run = Run::new(&[("t", 2)]);
    let range = |id: &str| Heartbeat { assignor: Some("range".into()), ..join(id, &["t"]) };
    run.join("a", &["t"]).unwrap();
    assert_eq!(run.group.describe().assignor, "uniform");
    run.heartbeat(range("b")).unwrap();
    assert_eq!(run.group.describe().assignor, "range");
}

#[test]
fn mixed_group_becomes_classic_after_its_last_consumer_member() {
    let mut run = Run::new(&[("t", 2)]);
    run.join("new", &["t"]).unwrap();
    let bounds = ClassicGroupSettings::default();
    let old = run.group.join(classic_join("", &[]), &bounds, &run.cluster, at(0), &mut run.stored);
    assert_eq!((old.error, old.generation), (ErrorCode::None, 2));
    assert_eq!(old.protocol.as_deref(), Some("cooperative-sticky"));
    let sync = |generation: i32| SyncGroup {
        member_id: "fresh".into(),
        instance_id: None,
        generation,
        protocol_type: None,
        protocol: None,
        assignments: Default::default(),
    };
    let synced = run.group.sync(&sync(2), &run.cluster, at(0));
    let nothing = Assignment::read(synced.assignment).unwrap().partitions;
    assert_eq!((synced.error, nothing), (ErrorCode::None, PartitionsByName::new()));
    let classic_heartbeat = |run: &mut Run, generation: i32| {
        let id = "fresh".into();
        let (topics, now) = (&run.cluster, at(run.now));
        run.group.classic_heartbeat(&id, None, generation, topics, now, &mut run.stored)
    };
    assert_eq!(classic_heartbeat(&mut run, 2), Ok(()), "its partition is not free yet");
    assert_eq!(classic_heartbeat(&mut run, 1), Err(ErrorCode::IllegalGeneration));
    run.heartbeat_with("new", 1, &[0, 1]).unwrap();
    let kept = run.group.describe().members[1].assignment.clone();
    let kept: Vec<i32> = kept.into_values().flatten().collect();
    run.heartbeat_with("new", 1, &kept).unwrap();
    assert_eq!(
        classic_heartbeat(&mut run, 2),
        Err(ErrorCode::RebalanceInProgress),
        "its partition is free"
    );
    let old =
        run.group.join(classic_join("fresh", &[]), &bounds, &run.cluster, at(0), &mut run.stored);
    let synced = run.group.sync(&sync(old.generation), &run.cluster, at(0));
    let assignment = Assignment::read(synced.assignment).unwrap().partitions;
    assert_eq!(assignment, PartitionsByName::from([("t".into(), vec![1 - kept[0]])]));
    assert_eq!(run.again().persisted, run.group.persisted);
    assert!(!run.group.is_to_downgrade(&bounds));
    run.heartbeat(Heartbeat { epoch: -1, member_id: "new".into(), ..Heartbeat::default() })
        .unwrap();
    assert!(run.group.is_to_downgrade(&bounds));
    let classic = run.group.downgrade(bounds, &run.cluster, at(0));
    assert_eq!(classic.generation(), run.group.epoch());
    assert_eq!(classic.state(), crate::ClassicGroupState::PreparingRebalance);
    let mut records = Vec::new();
    let config = ConsumerGroupSettings::default();
    let up = ConsumerGroup::upgrade(&classic, config.clone(), &run.cluster, at(0), &mut records);
    let has = up.unwrap().describe().members[0].assignment.clone();
    assert_eq!(has, run.of_t(&[1 - kept[0]]), "the member keeps its partition");
    let config = ConsumerGroupSettings { migration: MigrationPolicy::Downgrade, ..config };
    let never = ConsumerGroup::upgrade(&classic, config, &run.cluster, at(0), &mut records);
    assert_eq!(never.unwrap_err().code, ErrorCode::GroupIdNotFound);
}
