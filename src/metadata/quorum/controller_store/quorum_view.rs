//! The quorum as one of its nodes sees it, for DescribeQuorum and the metrics.

use klog_base::{Millis, Offset};
use klog_raft::{Endpoints, Raft, Replica, ReplicaKey};

#[derive(Clone, Debug, Default)]
pub struct QuorumView {
    /// -1 if no leader is known.
    pub leader: i32,
    pub epoch: i32,
    pub high_watermark: i64,
    pub voters: Vec<ReplicaView>,
    pub observers: Vec<ReplicaView>,
    /// The listeners of the voters.
    pub nodes: Vec<(i32, Endpoints)>,
    /// Whether this node has no record of the metadata log, and knows of none.
    pub is_empty: bool,
    /// Whether this node still has to copy the log before it votes.
    pub is_rejoining: bool,
    /// Whether `leader` is this node, or answers it.
    pub has_leader: bool,
    /// Whether this node is a voter by a committed record, and has the log.
    pub votes: bool,
    /// Whether this node is a copy, and votes only once it has heard all other voters.
    pub is_doubted: bool,
}

/// A replica of the metadata log. Only the leader knows more than its key; -1 stands for unknown
/// numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ReplicaView {
    pub key: ReplicaKey,
    pub end: i64,
    pub last_fetch_ms: i64,
    pub caught_up_ms: i64,
}

/// `now` is the time of the steady clock, `clock` that of the calendar.
pub(crate) fn view(raft: &Raft, now: i64, clock: Millis) -> QuorumView {
    let at = |steady: Option<i64>| steady.map_or(-1, |steady| clock.0 - (now - steady));
    let seen = |replica: &Replica| ReplicaView {
        key: replica.key,
        end: replica.end.map_or(-1, Offset::get),
        last_fetch_ms: at(replica.last_fetch_ms),
        caught_up_ms: at(replica.caught_up_ms),
    };
    let replicas = raft.leader().map_or(&[][..], |leader| leader.replicas());
    let status = raft.status();
    let voters = raft.voters().latest();
    let voter = |voter: &klog_record::control::Voter| {
        let key = ReplicaKey { id: voter.id, directory: voter.directory_id };
        if raft.leader().is_some() && status.leader == Some(voter.id) {
            let end = raft.log().end().get();
            return ReplicaView { key, end, last_fetch_ms: clock.0, caught_up_ms: clock.0 };
        }
        let known = replicas.iter().filter(|replica| key.matches(&replica.key));
        let newest = known.max_by_key(|replica| replica.last_fetch_ms);
        newest.map_or(ReplicaView { key, end: -1, last_fetch_ms: -1, caught_up_ms: -1 }, seen)
    };
    QuorumView {
        leader: status.leader.unwrap_or(-1),
        epoch: status.epoch.get(),
        is_empty: raft.log().end() == Offset::ZERO && !raft.is_rejoining(),
        is_rejoining: raft.is_rejoining(),
        has_leader: raft.has_leader(),
        votes: raft.is_voter()
            && raft.voters().latest_offset() < Some(raft.high_watermark())
            && !raft.is_rejoining(),
        is_doubted: raft.is_doubted(),
        high_watermark: raft.high_watermark().get(),
        voters: voters.iter().map(voter).collect(),
        observers: replicas.iter().filter(|it| !voters.contains(&it.key)).map(seen).collect(),
        nodes: voters.iter().map(|voter| (voter.id, voter.endpoints.clone())).collect(),
    }
}
