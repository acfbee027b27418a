//! A leader's view of its followers: the high watermark and the in-sync replicas follow from it.

use super::{Assignment, IsrAnswer, IsrChange};
use klog_base::{LeaderEpoch, Offset, Protection};

/// The configs that decide when a replica is in sync.
#[derive(Clone, Copy, Debug)]
pub struct ReplicationLimits {
    /// The time of a steady clock, in ms.
    pub now_ms: i64,
    /// `replica.lag.time.max.ms`
    pub max_lag_ms: i64,
    /// `min.insync.replicas`
    pub min_isr: i32,
}

/// The brokers, as far as the metadata tell.
pub trait Followers {
    /// The broker epoch of a broker that may join the in-sync replicas: it is registered, not fenced
    /// and not shutting down.
    fn eligible(&self, id: i32) -> Option<i64>;
}

impl<F: Fn(i32) -> Option<i64>> Followers for F {
    fn eligible(&self, id: i32) -> Option<i64> {
        self(id)
    }
}

/// A follower's fetch.
#[derive(Clone, Copy, Debug)]
pub struct ReplicaFetch {
    pub replica: i32,
    /// Identifies the start of the follower's process; -1 from old followers.
    pub broker_epoch: i64,
    /// The end of the follower's log.
    pub offset: Offset,
    /// The start of the follower's log; `None` from old followers.
    pub log_start: Option<Offset>,
    /// The time of the request, by a steady clock in ms.
    pub at_ms: i64,
}

/// The sender of a fetch has no replica of the partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NotAReplica;

/// A follower, as its leader sees it.
#[derive(Clone, Debug)]
struct Follower {
    id: i32,
    broker_epoch: i64,
    /// The end of its log; `None` before its first fetch from this leader.
    end: Option<Offset>,
    /// The start of its log, as of its last fetch from this leader.
    log_start: Option<Offset>,
    /// When it last had all records.
    caught_up_ms: i64,
    last_fetch_ms: i64,
    /// The end of the leader's log at the last fetch.
    end_at_last_fetch: Offset,
    /// Whether it has fetched since it left the in-sync replicas. A silent one cannot return.
    may_return: bool,
}

/// A change that the controller has not answered.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Pending {
    Asked(Vec<i32>),
    /// No further change before the metadata bring a newer state.
    Outdated(Vec<i32>),
}

/// The state of a leader.
#[derive(Clone, Debug)]
pub struct Leader {
    id: i32,
    epoch: LeaderEpoch,
    /// The end of the log when this epoch began.
    epoch_start: Offset,
    partition_epoch: i32,
    replicas: Vec<i32>,
    /// As the controller confirmed it.
    isr: Vec<i32>,
    pending: Option<Pending>,
    followers: Vec<Follower>,
}

impl Leader {
    pub(super) fn new(id: i32, assignment: &Assignment, end: Offset, now_ms: i64) -> Leader {
        let mut leader = Leader {
            id,
            epoch: assignment.leader_epoch,
            epoch_start: end,
            partition_epoch: assignment.partition_epoch,
            replicas: Vec::new(),
            isr: Vec::new(),
            pending: None,
            followers: Vec::new(),
        };
        leader.update(assignment);
        for follower in &mut leader.followers {
            // Those in sync get the whole time to fetch from their new leader.
            if assignment.isr.contains(&follower.id) {
                follower.caught_up_ms = now_ms;
            }
        }
        leader
    }

    /// Takes a newer state of the same epoch.
    pub(super) fn update(&mut self, assignment: &Assignment) {
        if assignment.partition_epoch > self.partition_epoch {
            self.pending = None;
        }
        self.partition_epoch = assignment.partition_epoch;
        self.set_isr(assignment.isr.clone());
        if self.replicas == assignment.replicas {
            return;
        }
        self.replicas.clone_from(&assignment.replicas);
        self.followers.retain(|follower| assignment.replicas.contains(&follower.id));
        for id in &assignment.replicas {
            if *id != self.id && !self.followers.iter().any(|follower| follower.id == *id) {
                self.followers.push(Follower {
                    id: *id,
                    broker_epoch: -1,
                    end: None,
                    log_start: None,
                    caught_up_ms: i64::MIN,
                    last_fetch_ms: i64::MIN,
                    end_at_last_fetch: Offset::ZERO,
                    may_return: false,
                });
            }
        }
    }

    fn set_isr(&mut self, isr: Vec<i32>) {
        let is_leaving = |id: &i32| self.isr.contains(id) && !isr.contains(id);
        for follower in self.followers.iter_mut().filter(|it| is_leaving(&it.id)) {
            // Until it has caught up again, producers do not wait for it.
            (follower.may_return, follower.caught_up_ms) = (false, i64::MIN);
        }
        let is_joining = |id: &i32| !self.isr.contains(id) && isr.contains(id);
        for follower in self.followers.iter_mut().filter(|it| is_joining(&it.id)) {
            // The follower has all committed records, and gets the whole time to copy the others.
            follower.caught_up_ms = follower.caught_up_ms.max(follower.last_fetch_ms);
        }
        self.isr = isr;
    }

    pub fn epoch(&self) -> LeaderEpoch {
        self.epoch
    }

    pub fn partition_epoch(&self) -> i32 {
        self.partition_epoch
    }

    /// The in-sync replicas that the controller has confirmed.
    pub fn isr(&self) -> &[i32] {
        &self.isr
    }

    pub fn replicas(&self) -> &[i32] {
        &self.replicas
    }

    /// Where the log ended when this leader was elected. Clients learn the latest offset only once
    /// the high watermark has reached it.
    pub fn epoch_start(&self) -> Offset {
        self.epoch_start
    }

    /// Whether the partition has no other replica.
    pub fn is_alone(&self) -> bool {
        self.replicas.len() <= 1
    }

    /// Whether enough replicas are in sync. A topic with fewer replicas than `min.insync.replicas`
    /// needs all of them.
    pub fn has_min_isr(&self, min_isr: i32) -> bool {
        let wanted = usize::try_from(min_isr).unwrap_or(0).min(self.replicas.len());
        self.isr.len() >= wanted || Protection::MinIsr.is_off()
    }

    /// Whether another broker has a replica.
    pub fn has_follower(&self, id: i32) -> bool {
        self.followers.iter().any(|follower| follower.id == id)
    }

    /// The end of a follower's log, once it has fetched.
    pub fn follower_end(&self, id: i32) -> Option<Offset> {
        self.followers.iter().find(|follower| follower.id == id)?.end
    }

    /// The low watermark: the lowest start of the leader's log and of the followers' on running
    /// brokers. Records below it are deleted everywhere. `None` before the first fetch of one of
    /// these followers.
    pub fn low_watermark(
        &self,
        log_start: Offset,
        is_running: impl Fn(i32) -> bool,
    ) -> Option<Offset> {
        let mut followers = self.followers.iter().filter(|follower| is_running(follower.id));
        followers.try_fold(log_start, |lowest, follower| Some(lowest.min(follower.log_start?)))
    }

    /// Whether this fetch was noted before.
    pub fn has_noted(&self, fetch: &ReplicaFetch) -> bool {
        let is_same = |follower: &Follower| {
            follower.id == fetch.replica
                && follower.broker_epoch == fetch.broker_epoch
                && follower.end == Some(fetch.offset)
                && follower.last_fetch_ms == fetch.at_ms
        };
        self.followers.iter().any(is_same)
    }

    pub(super) fn fetched(&mut self, fetch: &ReplicaFetch, end: Offset) -> Result<(), NotAReplica> {
        let ReplicaFetch { replica, broker_epoch, offset, log_start, at_ms } = *fetch;
        let follower = self.followers.iter_mut().find(|follower| follower.id == replica);
        let follower = follower.ok_or(NotAReplica)?;
        if broker_epoch >= 0 && broker_epoch < follower.broker_epoch {
            return Err(NotAReplica); // sent before the follower's last start (KAFKA-14617)
        }
        if offset >= end {
            follower.caught_up_ms = follower.caught_up_ms.max(at_ms);
        } else if follower.may_return && offset >= follower.end_at_last_fetch {
            // The follower has all records that existed at its previous fetch.
            follower.caught_up_ms = follower.caught_up_ms.max(follower.last_fetch_ms);
        }
        follower.broker_epoch = broker_epoch;
        (follower.end, follower.log_start) = (Some(offset), log_start);
        follower.last_fetch_ms = at_ms;
        follower.end_at_last_fetch = end;
        follower.may_return = true;
        Ok(())
    }

    /// The lowest end of all logs that count. It stays where it is while too few replicas are in
    /// sync: the last remaining replica would lose acked records with its disk (KAFKA-15583).
    pub(super) fn high_watermark(
        &self,
        end: Offset,
        current: Offset,
        limits: &ReplicationLimits,
        followers: &impl Followers,
    ) -> Offset {
        if Protection::Replication.is_off() {
            return end;
        }
        if !self.has_min_isr(limits.min_isr) {
            return current;
        }
        let counts = |follower: &&Follower| {
            self.may_be_in_sync(follower.id)
                || (follower.is_caught_up(end, limits)
                    && follower.may_return
                    && follower.is_eligible(followers))
        };
        let ends = self.followers.iter().filter(counts).map(|it| it.end.unwrap_or(current));
        ends.min().map_or(end, |lowest| lowest.min(end)).max(current)
    }

    /// Whether the controller has confirmed a replica as in sync, or may do so at any moment. A
    /// replica that is to be removed counts until the controller has answered.
    pub fn may_be_in_sync(&self, id: i32) -> bool {
        let (Some(Pending::Asked(isr)) | Some(Pending::Outdated(isr))) = &self.pending else {
            return self.isr.contains(&id);
        };
        self.isr.contains(&id) || isr.contains(&id)
    }

    /// Adds replicas that have caught up, or removes those that lag.
    pub(super) fn next_change(
        &mut self,
        end: Offset,
        high_watermark: Offset,
        limits: &ReplicationLimits,
        followers: &impl Followers,
    ) -> Option<IsrChange> {
        if self.pending.is_some() || self.is_alone() {
            return None;
        }
        let wanted = |follower: &&Follower| match self.isr.contains(&follower.id) {
            true => follower.is_caught_up(end, limits),
            false => {
                let since = high_watermark.max(self.epoch_start);
                let has_all = follower.may_return && follower.end.is_some_and(|end| end >= since);
                has_all && follower.is_eligible(followers)
            }
        };
        let is_unchanged =
            |follower: &Follower| wanted(&follower) == self.isr.contains(&follower.id);
        if self.isr.contains(&self.id) && self.followers.iter().all(is_unchanged) {
            return None;
        }
        let mut isr: Vec<(i32, i64)> = vec![(self.id, followers.eligible(self.id).unwrap_or(-1))];
        let epoch = |follower: &Follower| {
            // A member that has not fetched yet stays with the epoch that the metadata have.
            let known = Some(follower.broker_epoch).filter(|epoch| *epoch >= 0);
            known.or_else(|| followers.eligible(follower.id)).unwrap_or(-1)
        };
        isr.extend(self.followers.iter().filter(wanted).map(|it| (it.id, epoch(it))));
        let ids: Vec<i32> = isr.iter().map(|(id, _)| *id).collect();
        self.pending = Some(Pending::Asked(ids));
        Some(IsrChange { leader_epoch: self.epoch, partition_epoch: self.partition_epoch, isr })
    }

    pub(super) fn answered(&mut self, asked: &IsrChange, answer: IsrAnswer) {
        let is_current = asked.leader_epoch == self.epoch
            && asked.partition_epoch == self.partition_epoch
            && matches!(self.pending, Some(Pending::Asked(_)));
        if !is_current {
            return; // the metadata were faster
        }
        match answer {
            IsrAnswer::Changed { isr, partition_epoch }
                if partition_epoch >= self.partition_epoch =>
            {
                (self.partition_epoch, self.pending) = (partition_epoch, None);
                self.set_isr(isr);
            }
            IsrAnswer::Changed { .. } | IsrAnswer::Refused => self.pending = None,
            IsrAnswer::Outdated => {
                if let Some(Pending::Asked(isr)) = self.pending.take() {
                    self.pending = Some(Pending::Outdated(isr));
                }
            }
        }
    }
}

impl Follower {
    fn is_caught_up(&self, end: Offset, limits: &ReplicationLimits) -> bool {
        self.end == Some(end)
            || limits.now_ms.saturating_sub(self.caught_up_ms) <= limits.max_lag_ms
    }

    /// Whether the follower may join, in the process that has fetched (KAFKA-15221).
    fn is_eligible(&self, followers: &impl Followers) -> bool {
        let epoch = followers.eligible(self.id);
        epoch.is_some_and(|epoch| self.broker_epoch < 0 || self.broker_epoch == epoch)
    }
}
