#[path = "moved_leader_tests.rs"]
mod moved_leader;

use super::*;
use klog_base::TopicId;

const LISTENER: &str = "CONTROLLER";

fn voter(id: NodeId) -> Voter {
    let endpoints = vec![(LISTENER.to_owned(), "node".to_owned(), id as u16)];
    Voter { id, directory_id: TopicId([id as u8; 16]), endpoints, kraft_versions: (0, 1) }
}

fn replica(id: NodeId) -> ReplicaKey {
    voters::key(&voter(id))
}

fn epoch(epoch: i32) -> LeaderEpoch {
    LeaderEpoch::new(epoch)
}

fn end(epoch: i32, offset: i64) -> LogEnd {
    LogEnd { epoch: LeaderEpoch::new(epoch), offset: Offset::new(offset) }
}

/// A running node. Its disk writes everything at once.
struct Node {
    raft: Raft,
    now: i64,
    /// The effects of the last input.
    out: Vec<Effect>,
}

impl Node {
    /// Node 1 of a quorum with these voters.
    fn start(voters: &[NodeId], election: Option<ElectionState>, log: LogSummary) -> Node {
        let settings = Settings {
            own: voter(1),
            listener: LISTENER.to_owned(),
            bootstrap_servers: Vec::new(),
            auto_join: false,
            joins_in_pairs: false,
            awaits_admission: false,
            election_timeout_ms: 1000,
            election_backoff_max_ms: 1000,
            fetch_timeout_ms: 2000,
            request_timeout_ms: 2000,
            retry_backoff_ms: 20,
            unreachable_wait_ms: 50,
            fetch_max_wait_ms: 500,
            fetch_max_bytes: 1 << 20,
        };
        let mut history = VoterHistory::default();
        history.note(None, &ControlRecord::KraftVersion { version: 1 });
        history.note(None, &ControlRecord::Voters(voters.iter().map(|id| voter(*id)).collect()));
        let stored = Stored { election, log, voters: history, ..Stored::default() };
        let mut node = Node { raft: Raft::new(settings, stored, 7, 0), now: 0, out: Vec::new() };
        node.step(Input::Time);
        node
    }

    fn new(voters: &[NodeId]) -> Node {
        Node::start(voters, None, LogSummary::default())
    }

    /// Node 1 of three, which follows node 2 in epoch 5.
    fn follower() -> Node {
        let mut node = Node::new(&[1, 2, 3]);
        node.ask(begin_epoch(2, 5));
        node
    }

    /// Node 1 of three, which the others have elected.
    fn leader() -> Node {
        let mut node = Node::new(&[1, 2, 3]);
        node.pass(2000);
        node.grant();
        node.grant();
        assert_eq!(node.role(), "leader");
        node
    }

    fn role(&self) -> &'static str {
        self.raft.status().role
    }

    fn step(&mut self, input: Input) {
        self.out = self.raft.step(self.now, input);
        let mut at = 0;
        while let Some(effect) = self.out.get(at).cloned() {
            at += 1;
            let input = match effect {
                Effect::AppendControl(records) => {
                    let base = self.raft.log().end();
                    let offsets = (0..).map(|delta| base.plus(delta));
                    let end = base.plus(records.len() as i64);
                    let control = offsets.zip(records).collect();
                    Input::Appended(vec![AppendedBatch { epoch: self.raft.epoch(), end, control }])
                }
                Effect::Flush => Input::Flushed,
                _ => continue,
            };
            self.out.extend(self.raft.step(self.now, input));
        }
    }

    /// Lets time pass, with all that is due in it.
    fn pass(&mut self, ms: i64) {
        let (until, mut out) = (self.now + ms, Vec::new());
        while self.raft.wake_at() <= until {
            self.now = self.raft.wake_at();
            self.step(Input::Time);
            out.append(&mut self.out);
        }
        (self.now, self.out) = (until, out);
    }

    /// Returns the response; `None` if the connection is closed.
    fn ask(&mut self, request: Request) -> Option<Response> {
        self.step(Input::Request { caller: Caller(1), request });
        self.out.iter().find_map(|effect| match effect {
            Effect::Reply { response, .. } => Some(Some(response.clone())),
            Effect::HangUp(_) => Some(None),
            _ => None,
        })?
    }

    fn vote(&mut self, from: NodeId, in_epoch: i32, last: LogEnd, pre_vote: bool) -> bool {
        let vote = Vote {
            candidate: replica(from),
            epoch: epoch(in_epoch),
            last,
            pre_vote,
            voter: Some(replica(1)),
        };
        let response = self.ask(Request::Vote(vote)).expect("a response");
        matches!(response.body, Body::Vote { granted: true })
    }

    fn sent(&self) -> Vec<(RequestId, Request)> {
        let sent = self.out.iter().filter_map(|effect| match effect {
            Effect::Send { id, request, .. } => Some((*id, request.clone())),
            _ => None,
        });
        sent.collect()
    }

    fn answer(&mut self, id: RequestId, leader: Option<NodeId>, body: Body) {
        let (error, epoch) = (ErrorCode::None, self.raft.epoch());
        let response = Response { error, epoch, leader, endpoints: Arc::default(), body };
        self.step(Input::Response { id, response: Ok(response) });
    }

    /// The first voter that was asked grants its vote.
    fn grant(&mut self) {
        let (id, _) = self.sent().swap_remove(0);
        self.answer(id, None, Body::Vote { granted: true });
    }
}

fn begin_epoch(leader: NodeId, in_epoch: i32) -> Request {
    let endpoints = Arc::new(voter(leader).endpoints);
    Request::BeginQuorumEpoch { leader, epoch: epoch(in_epoch), endpoints, voter: None }
}

fn fetch(from: NodeId, in_epoch: LeaderEpoch, last: LogEnd) -> Request {
    Request::Fetch(Fetch {
        replica: replica(from),
        epoch: in_epoch,
        last,
        high_watermark: Offset::ZERO,
        max_wait_ms: 500,
        max_bytes: 1 << 20,
    })
}

fn saved(node: &Node) -> Vec<ElectionState> {
    let saved = node.out.iter().filter_map(|effect| match effect {
        Effect::Save(election) => Some(*election),
        _ => None,
    });
    saved.collect()
}

#[test]
fn only_voter_leads_at_once_and_commits_its_first_record() {
    let node = Node::new(&[1]);
    assert_eq!(node.role(), "leader");
    assert_eq!(saved(&node), [ElectionState { epoch: epoch(1), leader: Some(1), voted: None }]);
    assert_eq!(node.raft.high_watermark(), node.raft.log().end());
}

#[test]
fn only_voter_begins_one_epoch_per_start() {
    let led = ElectionState { epoch: epoch(7), leader: Some(1), voted: None };
    let node = Node::start(&[1], Some(led), LogSummary::default());
    assert_eq!((node.role(), node.raft.epoch()), ("leader", epoch(8)));
}

#[test]
fn former_leader_restarts_as_resigned_and_leaves_its_epoch() {
    let led = ElectionState { epoch: epoch(7), leader: Some(1), voted: None };
    let mut node = Node::start(&[1, 2, 3], Some(led), LogSummary::default());
    assert_eq!(node.role(), "resigned");
    assert!(!node.vote(2, 7, end(6, 100), false), "it voted for itself in this epoch");
    node.pass(2000);
    assert_eq!((node.role(), node.raft.epoch()), ("prospective", epoch(8)));
}

#[test]
fn epoch_of_the_log_wins_over_an_older_file() {
    let mut log = LogSummary::default();
    log.append(epoch(9), Offset::new(3));
    log.set_flushed();
    let old = ElectionState { epoch: epoch(4), leader: Some(1), voted: None };
    let node = Node::start(&[1, 2, 3], Some(old), log);
    assert_eq!((node.role(), node.raft.epoch()), ("unattached", epoch(9)));
}

#[test]
fn vote_is_saved_before_the_response_and_given_once() {
    let mut node = Node::new(&[1, 2, 3]);
    assert!(node.vote(2, 5, end(0, 0), false));
    let save = node.out.iter().position(|effect| matches!(effect, Effect::Save(_)));
    let reply = node.out.iter().position(|effect| matches!(effect, Effect::Reply { .. }));
    assert!(save.is_some() && save < reply, "{:?}", node.out);
    assert!(!node.vote(3, 5, end(4, 100), false));
    assert!(node.vote(2, 5, end(0, 0), false), "a lost response is repeated");
}

#[test]
fn pre_vote_changes_nothing_and_needs_a_lost_leader() {
    let mut node = Node::follower();
    let (id, _) = node.sent().swap_remove(0);
    assert!(node.vote(3, 5, end(0, 0), true), "the leader has not answered a fetch");
    assert_eq!(saved(&node), []);
    let fetched = Fetched::Records(Bytes::new());
    let body = Body::Fetch { high_watermark: None, log_start: Offset::ZERO, fetched };
    node.answer(id, Some(2), body);
    assert!(!node.vote(3, 5, end(0, 0), true));
    node.step(Input::LeaderUnreachable);
    assert!(node.vote(3, 5, end(0, 0), true));
}

#[test]
fn voters_without_a_reachable_leader_begin_elections_in_turn() {
    for (other, roles) in [(3, ["prospective"; 2]), (0, ["follower", "prospective"])] {
        let mut node = Node::new(&[1, 2, other]);
        node.ask(begin_epoch(2, 5));
        node.step(Input::LeaderUnreachable);
        let at_once = node.role();
        node.pass(50);
        assert_eq!([at_once, node.role()], roles, "beside node {other}");
        assert_eq!(node.raft.epoch(), epoch(5));
    }
}

#[test]
fn voter_that_knows_no_pre_vote_gets_a_real_one() {
    let mut node = Node::new(&[1, 2, 3]);
    node.pass(2000);
    assert_eq!((node.role(), node.raft.epoch()), ("prospective", epoch(0)));
    let (id, _) = node.sent().swap_remove(0);
    node.step(Input::Response { id, response: Err(Failure::UnsupportedVersion) });
    assert_eq!((node.role(), node.raft.epoch()), ("candidate", epoch(1)));
}

#[test]
fn preferred_candidates_begin_elections_one_after_the_other() {
    for (preferred, wait) in [([1, 3], 0), ([3, 1], 500), ([3, 4], 1000)] {
        let mut node = Node::follower();
        node.ask(Request::EndQuorumEpoch {
            leader: 2,
            epoch: epoch(5),
            endpoints: Arc::default(),
            preferred: preferred.map(replica).to_vec(),
        });
        if wait > 0 {
            node.pass(wait - 1);
            assert_eq!(node.role(), "follower");
            node.pass(1);
        }
        assert_eq!(node.role(), "prospective", "{preferred:?}");
    }
}

#[test]
fn impossible_requests_get_no_response() {
    let mut node = Node::leader();
    let now = node.raft.epoch();
    let later = LogEnd { epoch: epoch(now.get() + 1), offset: Offset::new(3) };
    assert_eq!(node.ask(fetch(2, now, later)), None);
    assert_eq!(node.ask(begin_epoch(2, now.get())), None, "two leaders in one epoch");
    let mut node = Node::follower();
    let vote =
        |last| Vote { candidate: replica(3), epoch: epoch(5), last, pre_vote: false, voter: None };
    assert_eq!(node.ask(Request::Vote(vote(end(5, 3)))), None);
    assert!(node.ask(Request::Vote(vote(end(4, 3)))).is_some());
}

#[test]
fn leader_commits_once_a_majority_has_a_record_of_its_epoch() {
    let mut node = Node::leader();
    let (now, last) = (node.raft.epoch(), node.raft.log().last());
    assert_eq!(node.raft.high_watermark(), Offset::ZERO);
    node.ask(fetch(2, now, last));
    assert_eq!(node.raft.high_watermark(), last.offset);
}

#[test]
fn fetch_waits_for_records() {
    let mut node = Node::leader();
    let (now, last) = (node.raft.epoch(), node.raft.log().last());
    node.ask(fetch(2, now, last));
    let Request::Fetch(fetch) = fetch(2, now, last) else { unreachable!() };
    let up_to_date = Fetch { high_watermark: last.offset, ..fetch };
    assert_eq!(node.ask(Request::Fetch(up_to_date)), None);
    let batch = AppendedBatch { epoch: now, end: last.offset.plus(1), control: Vec::new() };
    node.step(Input::Appended(vec![batch]));
    let read = Some(Read::Log { from: last.offset, max_bytes: 1 << 20 });
    assert!(node.out.iter().any(|it| matches!(it, Effect::Reply { read: r, .. } if *r == read)));
}

/// A leader can have two addresses, and a fetch at each.
#[test]
fn late_divergence_does_not_truncate_newer_records() {
    let mut node = Node::follower();
    let fetched = |fetched| Body::Fetch { high_watermark: None, log_start: Offset::ZERO, fetched };
    let (lost, _) = node.sent().swap_remove(0);
    node.step(Input::Response { id: lost, response: Err(Failure::Lost) });
    let (late, _) = node.sent().swap_remove(0);
    node.pass(20);
    let (newest, _) = node.sent().swap_remove(0);
    node.answer(newest, Some(2), fetched(Fetched::Records(Bytes::from_static(b"batch"))));
    let batch = AppendedBatch { epoch: epoch(5), end: Offset::new(3), control: Vec::new() };
    node.step(Input::Appended(vec![batch]));
    node.answer(late, Some(2), fetched(Fetched::Diverging(end(4, 0))));
    assert_eq!(node.raft.log().end(), Offset::new(3));
}

#[test]
fn leader_without_a_majority_resigns() {
    let mut node = Node::leader();
    let (now, last) = (node.raft.epoch(), node.raft.log().last());
    node.pass(2000);
    node.ask(fetch(2, now, last));
    node.pass(2999);
    assert_eq!(node.role(), "leader");
    node.pass(1);
    assert_eq!(node.role(), "resigned");
}

#[test]
fn leader_reminds_voters_that_do_not_fetch() {
    let mut node = Node::leader();
    let (now, last) = (node.raft.epoch(), node.raft.log().last());
    for (id, _) in node.sent() {
        node.answer(id, Some(1), Body::Empty);
    }
    node.pass(900);
    node.ask(fetch(2, now, last));
    node.pass(100);
    let told = node.sent().into_iter().map(|(_, request)| match request {
        Request::BeginQuorumEpoch { voter, .. } => voter.map(|voter| voter.id),
        other => panic!("{other:?}"),
    });
    assert_eq!(Vec::from_iter(told), [Some(3)]);
}

#[test]
fn removed_leader_resigns_when_the_removal_is_committed() {
    let mut node = Node::leader();
    let now = node.raft.epoch();
    node.ask(fetch(2, now, node.raft.log().last()));
    let refused = node.ask(Request::RemoveVoter(replica(1))).map(|it| it.error);
    assert_eq!(refused, Some(ErrorCode::RequestTimedOut), "voter 3 may be down");
    node.ask(fetch(3, now, node.raft.log().last()));
    assert_eq!(node.ask(Request::RemoveVoter(replica(1))), None, "not committed yet");
    node.ask(fetch(2, now, node.raft.log().last()));
    assert_eq!(node.role(), "leader", "one of the two voters");
    node.ask(fetch(3, now, node.raft.log().last()));
    assert_eq!(node.role(), "resigned");
}

#[test]
fn truncation_brings_back_the_former_voters() {
    let mut history = VoterHistory::new(vec![voter(1)]);
    history.note(Some(Offset::new(5)), &ControlRecord::Voters(vec![voter(1), voter(2)]));
    assert_eq!(history.latest().len(), 2);
    history.truncate(Offset::new(5));
    assert_eq!(history.latest().len(), 1);
}

#[test]
fn quorum_state_file_has_kafkas_two_versions() {
    let voted = Some(ReplicaKey { id: 2, directory: TopicId::ZERO });
    let election = ElectionState { epoch: epoch(3), leader: None, voted };
    for (version, text) in [
        (
            0,
            r#"{"clusterId":"","leaderId":-1,"leaderEpoch":3,"votedId":2,"appliedOffset":0,"currentVoters":[{"voterId":1},{"voterId":2}],"data_version":0}"#,
        ),
        (
            1,
            r#"{"leaderId":-1,"leaderEpoch":3,"votedId":2,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}"#,
        ),
    ] {
        let json = election.to_json(version, [1, 2]).unwrap();
        assert_eq!(String::from_utf8(json).unwrap(), text);
        assert_eq!(ElectionState::parse(text.as_bytes()).unwrap(), election);
    }
    let later = br#"{"leaderId":-1,"leaderEpoch":3,"votedId":2,"data_version":2}"#;
    assert!(matches!(ElectionState::parse(later), Err(QuorumStateError::Version(2))));
}

#[test]
fn stopping_leader_waits_until_the_others_know() {
    let mut node = Node::leader();
    node.step(Input::Stop);
    let told = node.sent();
    assert_eq!(told.len(), 2, "{told:?}");
    for (id, request) in told {
        assert!(matches!(request, Request::EndQuorumEpoch { .. }) && !node.raft.may_exit());
        node.answer(id, Some(1), Body::Empty);
    }
    assert!(node.raft.may_exit());
}

/// Guards against two voters that refuse each other's pre-vote and then wait for seconds: one still had
/// the leader, the other has a shorter log.
#[test]
fn voter_is_asked_again_once_it_has_lost_the_leader_too() {
    let mut log = LogSummary::default();
    log.append(epoch(5), Offset::new(3));
    log.set_flushed();
    let mut node = Node::start(&[1, 2, 3], None, log);
    node.ask(begin_epoch(2, 5));
    node.pass(2000);
    assert_eq!(node.role(), "prospective");
    let to_third = |(_, request): &(RequestId, Request)| matches!(request, Request::Vote(vote) if vote.voter == Some(replica(3)));
    let (id, _) = node.sent().into_iter().find(to_third).expect("a pre-vote");
    node.answer(id, Some(2), Body::Vote { granted: false });
    assert!(!node.sent().iter().any(to_third));
    assert!(!node.vote(3, 5, end(5, 2), true));
    assert!(node.sent().iter().any(to_third));
}

/// A leader that commits without this node reports each record as committed while it sends it.
#[test]
fn node_with_an_empty_disk_catches_up_while_the_log_grows() {
    let mut node = Node::follower();
    node.raft.is_rejoining = true;
    let mut receive = |end: i64, high_watermark: i64| {
        let (id, _) = node.sent().swap_remove(0);
        let high_watermark = Some(Offset::new(high_watermark));
        let fetched = Fetched::Records(Bytes::from_static(b"batch"));
        node.answer(id, Some(2), Body::Fetch { high_watermark, log_start: Offset::ZERO, fetched });
        let batch = AppendedBatch { epoch: epoch(5), end: Offset::new(end), control: Vec::new() };
        node.step(Input::Appended(vec![batch]));
        node.raft.is_rejoining()
    };
    assert!(receive(3, 10) && receive(9, 11), "committed records are missing");
    receive(12, 12);
    assert!(!receive(13, 13));
}
