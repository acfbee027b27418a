//! A leader's view of the other replicas: the high watermark, the contact to a majority, and the
//! order of the candidates for its succession follow from it.

use super::Caller;
use super::messages::{Fetch, NodeId};
use super::voter_changes::VoterChange;
use super::voters::{ReplicaKey, VoterSet, key};
use klog_base::{Offset, Order as _};

/// An observer is forgotten after this time without a fetch.
const OBSERVER_SESSION_MS: i64 = 300_000;

/// Another replica, as its leader sees it. Times are those of the steady clock.
#[derive(Clone, Debug)]
pub struct Replica {
    pub key: ReplicaKey,
    /// The end of its log on disk; `None` before its first fetch from this leader.
    pub end: Option<Offset>,
    pub last_fetch_ms: Option<i64>,
    /// When it last had all records.
    pub caught_up_ms: Option<i64>,
    /// The end of the leader's log at the last fetch.
    end_at_last_fetch: Offset,
}

/// A fetch that waits for records or for a higher high watermark.
#[derive(Clone, Debug)]
pub(super) struct ParkedFetch {
    pub caller: Caller,
    pub fetch: Fetch,
    pub until: i64,
}

#[derive(Clone, Debug)]
pub struct Leader {
    /// The end of the log when this epoch began.
    epoch_start: Offset,
    elected_ms: i64,
    /// `None` until a majority has a record of this epoch.
    pub(super) high_watermark: Option<Offset>,
    replicas: Vec<Replica>,
    /// When voters that do not fetch are next told of the epoch.
    pub(super) begin_epoch_at: i64,
    pub(super) parked: Vec<ParkedFetch>,
    pub(super) change: Option<VoterChange>,
    /// The last observer that waits for a second one to become a voter, and when it asked.
    pub(super) unpaired: Option<(NodeId, i64)>,
    /// The voters that have reported their directories and listeners under kraft.version 0.
    pub(super) reported: VoterSet,
    pub(super) must_resign: bool,
}

impl Leader {
    pub(super) fn new(epoch_start: Offset, now: i64) -> Leader {
        Leader {
            epoch_start,
            elected_ms: now,
            high_watermark: None,
            replicas: Vec::new(),
            begin_epoch_at: now,
            parked: Vec::new(),
            change: None,
            unpaired: None,
            reported: VoterSet::default(),
            must_resign: false,
        }
    }

    /// The end of the log when this epoch began. The controller may decide once it has applied the
    /// first batch after it.
    pub fn epoch_start(&self) -> Offset {
        self.epoch_start
    }

    pub fn replicas(&self) -> &[Replica] {
        &self.replicas
    }

    /// Notes a sign of life of a replica.
    pub(super) fn heard(&mut self, key: ReplicaKey, now: i64) -> &mut Replica {
        let at = self.replicas.iter().position(|replica| replica.key == key);
        let at = at.unwrap_or_else(|| {
            self.replicas.push(Replica {
                key,
                end: None,
                last_fetch_ms: None,
                caught_up_ms: None,
                end_at_last_fetch: Offset::ZERO,
            });
            self.replicas.len() - 1
        });
        self.replicas[at].last_fetch_ms = Some(now);
        &mut self.replicas[at]
    }

    /// Notes a fetch whose position is in this log.
    pub(super) fn fetched(&mut self, key: ReplicaKey, end: Offset, log_end: Offset, now: i64) {
        let before = self.find(&key).and_then(|replica| replica.last_fetch_ms);
        let replica = self.heard(key, now);
        if end >= log_end {
            replica.caught_up_ms = Some(now);
        } else if replica.end.is_some() && end >= replica.end_at_last_fetch {
            replica.caught_up_ms = replica.caught_up_ms.max(before);
        }
        replica.end = Some(end);
        replica.end_at_last_fetch = log_end;
    }

    pub fn find(&self, key: &ReplicaKey) -> Option<&Replica> {
        self.replicas.iter().find(|replica| replica.key == *key)
    }

    /// The replica of a voter. If the voter's directory id is unknown, the newest one counts.
    fn of_voter(&self, voter: &ReplicaKey) -> Option<&Replica> {
        let replicas = self.replicas.iter().filter(|replica| voter.matches(&replica.key));
        replicas.max_by_key(|replica| replica.last_fetch_ms)
    }

    /// The offset up to which a majority of the voters has the log on disk, if that includes a
    /// record of this epoch. A later leader could replace older records that a majority has
    /// (Raft, 5.4.2). A leader that is no voter does not count.
    pub(super) fn committed(
        &self,
        voters: &VoterSet,
        own: &ReplicaKey,
        flushed: Offset,
    ) -> Option<Offset> {
        let mut ends: Vec<Option<Offset>> = voters
            .iter()
            .map(|voter| match key(voter).matches(own) {
                true => Some(flushed),
                false => self.of_voter(&key(voter)).and_then(|replica| replica.end),
            })
            .collect();
        ends.order_by(|a, b| b.cmp(a));
        ends.get(voters.len() / 2).copied().flatten().filter(|end| *end > self.epoch_start)
    }

    /// When a majority was last in contact with this leader; `None` if the leader is one alone.
    pub(super) fn majority_heard_ms(&self, voters: &VoterSet, own: &ReplicaKey) -> Option<i64> {
        Some(self.majority_fetched_ms(voters, own)?.max(self.elected_ms))
    }

    /// The same, without the election as a contact.
    pub(super) fn majority_fetched_ms(&self, voters: &VoterSet, own: &ReplicaKey) -> Option<i64> {
        let mut needed = voters.len() / 2 + 1;
        let mut heard = Vec::new();
        for voter in voters.iter() {
            match key(voter).matches(own) {
                true => needed -= 1,
                false => heard.push(self.of_voter(&key(voter)).and_then(|it| it.last_fetch_ms)),
            }
        }
        heard.order_by(|a, b| b.cmp(a));
        let last = heard.get(needed.checked_sub(1)?).copied().flatten();
        Some(last.unwrap_or(i64::MIN))
    }

    /// The voters that have not fetched since `since`.
    pub(super) fn silent_voters(
        &self,
        voters: &VoterSet,
        own: NodeId,
        since: i64,
    ) -> Vec<ReplicaKey> {
        let others = voters.iter().map(key).filter(|voter| voter.id != own);
        let is_silent = |voter: &ReplicaKey| {
            self.of_voter(voter)
                .and_then(|replica| replica.last_fetch_ms)
                .is_none_or(|at| at <= since)
        };
        others.filter(is_silent).collect()
    }

    /// The other voters, those with the most complete logs first.
    pub(super) fn successors(&self, voters: &VoterSet, own: NodeId) -> Vec<ReplicaKey> {
        let mut others: Vec<ReplicaKey> =
            voters.iter().map(key).filter(|voter| voter.id != own).collect();
        let end = |voter: &ReplicaKey| self.of_voter(voter).and_then(|replica| replica.end);
        others.order_by_key(|voter| std::cmp::Reverse(end(voter)));
        others
    }

    pub(super) fn forget_old_observers(&mut self, voters: &VoterSet, now: i64) {
        self.replicas.retain(|replica| {
            let is_recent = replica.last_fetch_ms.is_some_and(|at| now - at < OBSERVER_SESSION_MS);
            is_recent || voters.contains(&replica.key)
        });
    }

    /// Removes the parked fetches that can be answered.
    pub(super) fn take_ready(&mut self, log_end: Offset, now: i64) -> Vec<ParkedFetch> {
        let high_watermark = self.high_watermark;
        let is_ready = |parked: &mut ParkedFetch| {
            parked.until <= now
                || parked.fetch.last.offset < log_end
                || high_watermark > Some(parked.fetch.high_watermark)
        };
        self.parked.extract_if(.., is_ready).collect()
    }
}
