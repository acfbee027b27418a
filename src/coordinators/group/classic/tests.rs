use super::*;
use crate::Ticket;

pub(crate) const SESSION_MS: i32 = 10_000;

pub(crate) fn at(ms: i64) -> Now {
    Now { steady_ms: ms, wall_ms: 1_000_000 + ms }
}

pub(crate) fn settings() -> ClassicGroupSettings {
    ClassicGroupSettings { initial_rebalance_delay_ms: 0, ..ClassicGroupSettings::default() }
}

/// A group with its replies.
pub(crate) struct Run {
    pub group: ClassicGroup,
    pub now: i64,
    tickets: u64,
    pub joined: HashMap<Ticket, JoinGroupReply>,
    pub synced: HashMap<Ticket, SyncGroupReply>,
    pub stored: Option<ClassicGroupRecord>,
}

impl Run {
    pub(crate) fn new(config: ClassicGroupSettings) -> Run {
        Run {
            group: ClassicGroup::new("g".into(), config, at(0)),
            now: 0,
            tickets: 0,
            joined: HashMap::default(),
            synced: HashMap::default(),
            stored: None,
        }
    }

    fn ticket(&mut self) -> Ticket {
        self.tickets += 1;
        Ticket(self.tickets)
    }

    fn carry_out(&mut self, effects: Vec<Effect>) {
        for effect in effects {
            match effect {
                Effect::JoinGroupReply(ticket, joined) => {
                    assert!(self.joined.insert(ticket, joined).is_none(), "answered twice");
                }
                Effect::SyncGroupReply(ticket, synced) => {
                    assert!(self.synced.insert(ticket, synced).is_none(), "answered twice");
                }
                Effect::Store => {
                    self.stored = Some(self.group.to_record());
                    let mut more = Vec::new();
                    self.group.stored(Ok(()), at(self.now), &mut more);
                    self.carry_out(more);
                }
            }
        }
    }

    pub(crate) fn join(
        &mut self,
        member: &str,
        instance: Option<&str>,
        protocols: &[&str],
    ) -> Ticket {
        let ticket = self.ticket();
        let join = JoinGroup {
            member_id: member.to_owned().into(),
            new_member_id: format!("m{}", ticket.0).into(),
            instance_id: instance.map(|name| name.to_owned().into()),
            client_id: "client".into(),
            host: "/127.0.0.1".into(),
            rebalance_timeout_ms: 5_000,
            session_timeout_ms: SESSION_MS,
            protocol_type: "consumer".into(),
            protocols: protocols
                .iter()
                .map(|name| (name.to_string().into(), Bytes::new()))
                .collect(),
            requires_known_member_id: false,
            supports_skipping_assignment: true,
        };
        let mut out = Vec::new();
        self.group.join(join, ticket, at(self.now), &mut out);
        self.carry_out(out);
        ticket
    }

    pub(crate) fn sync(&mut self, joined: &JoinGroupReply) -> Ticket {
        let ticket = self.ticket();
        let assign = |member: &JoinedMember| {
            let text = format!("{}@{}", member.id, joined.generation);
            (member.id.clone(), Bytes::from(text))
        };
        let sync = SyncGroup {
            member_id: joined.member_id.clone(),
            instance_id: None,
            generation: joined.generation,
            protocol_type: joined.protocol_type.clone(),
            protocol: joined.protocol.clone(),
            assignments: joined.members.iter().map(assign).collect(),
        };
        let mut out = Vec::new();
        self.group.sync(sync, ticket, at(self.now), &mut out);
        self.carry_out(out);
        ticket
    }

    pub(crate) fn pass(&mut self, ms: i64) {
        self.now += ms;
        let mut out = Vec::new();
        self.group.on_time(at(self.now), &mut out);
        self.carry_out(out);
    }

    pub(crate) fn leave(&mut self, member: &str) -> Result<(), ErrorCode> {
        let who = LeavingMember { member_id: member.to_owned().into(), instance_id: None };
        let mut out = Vec::new();
        let done = self.group.leave(&who, at(self.now), &mut out);
        self.carry_out(out);
        done
    }

    pub(crate) fn heartbeat(&mut self, member: &str, generation: i32) -> Result<(), ErrorCode> {
        self.group.heartbeat(&member.to_owned().into(), None, generation, at(self.now))
    }
}

/// Two members with assignments; the first one is the leader.
pub(crate) fn stable() -> (Run, JoinGroupReply, JoinGroupReply) {
    let mut run = Run::new(settings());
    let first = run.join("", None, &["range"]);
    let leader = run.joined[&first].clone();
    run.sync(&leader);
    let second = run.join("", None, &["range"]);
    assert_eq!(run.group.state(), ClassicGroupState::PreparingRebalance);
    assert_eq!(run.heartbeat(&leader.member_id, 1), Err(ErrorCode::RebalanceInProgress));
    let again = run.join(&leader.member_id, None, &["range"]);
    let (leader, follower) = (run.joined[&again].clone(), run.joined[&second].clone());
    let waits = run.sync(&follower);
    assert!(!run.synced.contains_key(&waits), "the leader has not assigned anything yet");
    run.sync(&leader);
    assert_eq!(run.synced[&waits].assignment, format!("{}@2", follower.member_id));
    assert_eq!(run.group.state(), ClassicGroupState::Stable);
    (run, leader, follower)
}

#[test]
fn leader_assigns_partitions_in_a_new_generation() {
    let (run, leader, follower) = stable();
    assert_eq!((leader.generation, follower.generation), (2, 2));
    assert_eq!((leader.members.len(), follower.members.len()), (2, 0));
    assert_eq!(follower.leader, leader.member_id);
    assert_eq!(run.stored, Some(run.group.to_record()));
}

#[test]
fn empty_group_delays_its_first_rebalance_for_more_members() {
    let mut run =
        Run::new(ClassicGroupSettings { initial_rebalance_delay_ms: 3_000, ..settings() });
    let first = run.join("", None, &["range"]);
    run.pass(2_000);
    let second = run.join("", None, &["range"]);
    run.pass(1_000);
    assert!(run.joined.is_empty(), "a new member extends the delay");
    run.pass(1_999);
    assert!(run.joined.is_empty(), "two of the five seconds are left");
    run.pass(1);
    assert_eq!(run.joined[&first].generation, 1);
    assert_eq!(run.joined[&second].generation, 1);
}

#[test]
fn expired_member_triggers_a_rebalance() {
    let (mut run, leader, follower) = stable();
    run.pass(6_000);
    run.heartbeat(&leader.member_id, 2).unwrap();
    run.pass(4_000);
    assert_eq!(run.heartbeat(&follower.member_id, 2), Err(ErrorCode::UnknownMemberId));
    assert_eq!(run.heartbeat(&leader.member_id, 2), Err(ErrorCode::RebalanceInProgress));
    let again = run.join(&leader.member_id, None, &["range"]);
    assert_eq!((run.joined[&again].generation, run.joined[&again].members.len()), (3, 1));
}

#[test]
fn member_that_does_not_rejoin_in_time_is_removed() {
    let (mut run, leader, follower) = stable();
    let third = run.join("", None, &["range"]);
    let again = run.join(&follower.member_id, None, &["range"]);
    run.pass(4_999);
    assert!(!run.joined.contains_key(&again));
    run.pass(1);
    assert_eq!(run.joined[&again].generation, 3);
    assert_eq!(run.joined[&third].leader, run.joined[&again].leader);
    assert_eq!(run.heartbeat(&leader.member_id, 3), Err(ErrorCode::UnknownMemberId));
}

#[test]
fn last_member_that_leaves_stores_an_empty_group() {
    let (mut run, leader, follower) = stable();
    run.leave(&follower.member_id).unwrap();
    assert_eq!(run.leave(&follower.member_id), Err(ErrorCode::UnknownMemberId));
    run.leave(&leader.member_id).unwrap();
    assert_eq!(run.group.state(), ClassicGroupState::Empty);
    let stored = run.stored.clone().unwrap();
    assert_eq!((stored.generation, stored.members.len()), (3, 0));
}

#[test]
fn group_chooses_an_assignor_that_all_members_support() {
    let mut run = Run::new(settings());
    let first = run.join("", None, &["sticky", "range"]);
    let id = run.joined[&first].member_id.clone();
    let second = run.join("", None, &["range", "roundrobin"]);
    let again = run.join(&id, None, &["sticky", "range"]);
    assert_eq!(run.joined[&again].protocol.as_deref(), Some("range"));
    assert_eq!(run.joined[&second].protocol.as_deref(), Some("range"));
    let third = run.join("", None, &["roundrobin"]);
    assert_eq!(run.joined[&third].error, ErrorCode::InconsistentGroupProtocol);
}

#[test]
fn new_member_joins_again_with_its_assigned_id() {
    let mut run = Run::new(settings());
    let mut out = Vec::new();
    let join = JoinGroup {
        requires_known_member_id: true,
        new_member_id: "named".into(),
        session_timeout_ms: SESSION_MS,
        rebalance_timeout_ms: 5_000,
        protocol_type: "consumer".into(),
        protocols: vec![("range".into(), Bytes::new())],
        member_id: ByteString::new(),
        instance_id: None,
        client_id: "c".into(),
        host: "h".into(),
        supports_skipping_assignment: false,
    };
    run.group.join(join, Ticket(99), at(0), &mut out);
    run.carry_out(out);
    assert_eq!(run.joined[&Ticket(99)].error, ErrorCode::MemberIdRequired);
    assert_eq!(run.joined[&Ticket(99)].member_id, "named");
    let ticket = run.join("named", None, &["range"]);
    assert_eq!(run.joined[&ticket].error, ErrorCode::None);
    let stranger = run.join("never given out", None, &["range"]);
    assert_eq!(run.joined[&stranger].error, ErrorCode::UnknownMemberId);
}

#[test]
fn group_size_limit_ignores_members_that_only_got_an_id() {
    let mut run = Run::new(ClassicGroupSettings { max_size: 1, ..settings() });
    run.group.pending_members.extend([("a".into(), 10_000), ("b".into(), 10_000)]);
    let first = run.join("a", None, &["range"]);
    assert_eq!(run.joined[&first].error, ErrorCode::None);
    let late = run.join("b", None, &["range"]);
    assert_eq!(run.joined[&late].error, ErrorCode::GroupMaxSizeReached);
    let another = run.join("", None, &["range"]);
    assert_eq!(run.joined[&another].error, ErrorCode::GroupMaxSizeReached);
}

#[test]
fn returning_static_member_keeps_its_assignment() {
    let mut run = Run::new(settings());
    let first = run.join("", Some("one"), &["range"]);
    let old = run.joined[&first].clone();
    run.sync(&old);
    let again = run.join("", Some("one"), &["range"]);
    let new = run.joined[&again].clone();
    assert_eq!((new.error, new.generation), (ErrorCode::None, 1));
    assert!(new.skip_assignment, "the leader keeps the assignments");
    assert_eq!(run.group.state(), ClassicGroupState::Stable);
    let fenced = run.group.heartbeat(&old.member_id, Some(&"one".into()), 1, at(0));
    assert_eq!(fenced, Err(ErrorCode::FencedInstanceId));
    assert!(run.stored.unwrap().members.len() == 1);
}

pub(crate) fn committer(member: &str, generation: i32) -> Committer {
    Committer {
        member_id: member.to_owned().into(),
        instance_id: None,
        generation,
        transactional: false,
    }
}

#[test]
fn commits_need_the_current_generation() {
    let (mut run, leader, _) = stable();
    let mut check = |by: Committer| run.group.check_commit(&by, at(0));
    assert_eq!(check(committer(&leader.member_id, 2)), Ok(()));
    assert_eq!(check(committer(&leader.member_id, 1)), Err(ErrorCode::IllegalGeneration));
    assert_eq!(check(committer(&leader.member_id, -1)), Err(ErrorCode::IllegalGeneration));
    assert_eq!(check(committer("stranger", 2)), Err(ErrorCode::UnknownMemberId));
    assert_eq!(check(committer("", -1)), Err(ErrorCode::UnknownMemberId));
    let in_transaction = Committer { transactional: true, ..committer("", -1) };
    assert_eq!(check(in_transaction.clone()), Ok(()), "a transactional commit may omit the member");
    let mut completing = Run::new(settings());
    let first = completing.join("", None, &["range"]);
    let id = completing.joined[&first].member_id.clone();
    let early = completing.group.check_commit(&committer(&id, 1), at(0));
    assert_eq!(early, Err(ErrorCode::RebalanceInProgress), "the assignments are not known yet");
}

#[test]
fn empty_group_accepts_commits_without_a_generation() {
    let mut empty = ClassicGroup::new("g".into(), settings(), at(0));
    let named = Committer { instance_id: Some("one".into()), ..committer("", -1) };
    for by in [committer("", -1), committer("anyone", -1), named] {
        assert_eq!(empty.check_commit(&by, at(0)), Ok(()), "{by:?}");
    }
    let early = empty.check_commit(&committer("anyone", 0), at(0));
    assert_eq!(early, Err(ErrorCode::UnknownMemberId));
}

#[test]
fn assignments_are_withheld_if_storing_them_fails() {
    let mut run = Run::new(settings());
    let first = run.join("", None, &["range"]);
    let joined = run.joined[&first].clone();
    let sync = SyncGroup {
        member_id: joined.member_id.clone(),
        instance_id: None,
        generation: 1,
        protocol_type: None,
        protocol: None,
        assignments: HashMap::from_iter([(joined.member_id.clone(), Bytes::from_static(b"all"))]),
    };
    let mut out = Vec::new();
    run.group.sync(sync, Ticket(50), at(0), &mut out);
    assert_eq!(out, [Effect::Store]);
    out.clear();
    run.group.stored(Err(ErrorCode::CoordinatorNotAvailable), at(0), &mut out);
    assert_eq!(
        out,
        [Effect::SyncGroupReply(
            Ticket(50),
            SyncGroupReply::failed(ErrorCode::CoordinatorNotAvailable)
        )]
    );
    assert_eq!(run.group.state(), ClassicGroupState::PreparingRebalance);
}
