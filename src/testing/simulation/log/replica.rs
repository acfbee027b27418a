//! Elections in the workload. The log leads; or it removes the records that another leader does not
//! have, and copies this leader's log. The high watermark follows some way behind.

use std::collections::VecDeque;

use bytes::Bytes;
use klog_base::{LeaderEpoch, Offset};
use klog_log::AppendError;
use klog_os::Clock as _;
use klog_record::BatchProducer;

use super::batches;
use super::history::StoredBatch;
use super::world::World;

/// The other replicas of the partition.
#[derive(Default, Debug)]
pub struct Replicas {
    /// `None` while the log itself leads.
    pub leader: Option<OtherLeader>,
    /// Set once the process knows it.
    pub high_watermark: Option<i64>,
    /// The last epoch that the log began as a leader, with its first offset.
    pub begun: Option<(LeaderEpoch, i64)>,
}

/// A leader on another node, and what the log has not fetched from it.
#[derive(Debug)]
pub struct OtherLeader {
    end: i64,
    unfetched: VecDeque<StoredBatch>,
}

impl OtherLeader {
    pub fn end(&self) -> Offset {
        Offset::new(self.end)
    }

    /// Appends a batch at the leader's end.
    pub fn append(&mut self, stored: StoredBatch) {
        assert_eq!(stored.base(), self.end);
        self.end = stored.last() + 1;
        self.unfetched.push_back(stored);
    }
}

impl World {
    /// A log with replicas on other nodes.
    pub fn with_replicas(seed: u64) -> World {
        let mut world = World::new(seed);
        world.replicas = Some(Replicas::default());
        world
    }

    pub fn other_leader(&mut self) -> Option<&mut OtherLeader> {
        self.replicas.as_mut()?.leader.as_mut()
    }

    /// One step of the work that only a log with replicas has.
    pub fn work_as_replica(&mut self) {
        let (name, work): (&str, fn(&mut World)) = match self.rng.below(100) {
            0..=7 => ("election", World::elect),
            8..=47 => ("fetch", World::fetch),
            48..=59 => ("new high watermark", World::raise_high_watermark),
            _ => return,
        };
        work(self);
        self.trace(name);
    }

    /// The log becomes leader, or loses a part of its end to another one.
    pub fn elect(&mut self) {
        self.stop_following();
        let Some(running) = self.running.as_mut().filter(|it| !it.log.is_offline()) else { return };
        let Some(replicas) = &mut self.replicas else { return };
        self.epoch = LeaderEpoch::new(self.epoch.get() + 1 + self.rng.below(2) as i32);
        if self.rng.chance(400) {
            // After a failure the first append begins the epoch.
            let begun = running.log.begin_epoch(self.epoch);
            let is_saved = begun.is_ok() && !running.log.has_unsaved_epochs();
            replicas.begun = is_saved.then(|| (self.epoch, running.log.end().get()));
            self.counts.add("won elections", 1);
            if running.log.is_offline() {
                self.fail();
            }
            return;
        }
        self.counts.add("lost elections", 1);
        match self.rng.below(20) {
            0 => self.empty_log(),
            _ => self.truncate(),
        }
        let Some(running) = &self.running else { return };
        let leader = OtherLeader { end: running.log.end().get(), unfetched: VecDeque::new() };
        if let Some(replicas) = self.replicas.as_mut().filter(|_| !running.log.is_offline()) {
            replicas.leader = Some(leader);
        }
    }

    /// Clients continue with what the log has.
    fn stop_following(&mut self) {
        let Some(replicas) = &mut self.replicas else { return };
        let offline = self.running.as_ref().is_none_or(|running| running.log.is_offline());
        if replicas.leader.take().is_some() && !offline {
            self.resume_producers();
            self.resume_transactions();
        }
    }

    fn truncate(&mut self) {
        let Some(running) = &mut self.running else { return };
        let (start, old) = (running.log.start().get(), running.log.end().get());
        let stored = &self.history.stored;
        let removed = self.rng.below(stored.len().min(12) + 1);
        let bound = stored.get(stored.len() - removed).map_or(old, StoredBatch::base);
        // Sometimes within a batch.
        let bound = (bound + self.rng.pick(&[0, 0, 0, 1])).clamp(start, old);
        let spans = stored.iter().find(|stored| stored.last() >= bound);
        let end = spans.map_or(bound, |stored| stored.base().clamp(start, bound));
        let history = &mut self.history;
        history.synced = history.synced.min(end);
        // Without records to remove, nothing is written.
        let is_emptied = end == start && start < old;
        if is_emptied {
            // The log becomes empty, and begins anywhere if that fails.
            (history.synced, history.checkpointed_start) = (0, 0);
        }
        let truncated = running.log.truncate_to(Offset::new(bound));
        if truncated.is_ok() && is_emptied {
            history.synced = end;
        }
        self.note_truncated(truncated.is_ok(), end);
    }

    /// Deletes all records. The log begins again further ahead, or below its start.
    fn empty_log(&mut self) {
        let Some(running) = &mut self.running else { return };
        let (start, end) = (running.log.start().get(), running.log.end().get());
        let below = start - self.rng.below(start as usize + 1) as i64;
        let at = if self.rng.chance(500) { below } else { end + self.rng.below(50) as i64 };
        let history = &mut self.history;
        (history.synced, history.checkpointed_start) = (0, 0);
        let now = self.sim.clock.now();
        let emptied = match at < start && self.rng.chance(500) {
            true => running.log.truncate_to(Offset::new(at)),
            false => running.log.truncate_fully_to(Offset::new(at), now),
        };
        history.start = history.start.max(at);
        if emptied.is_ok() {
            assert_eq!((running.log.start().get(), running.log.end().get()), (at, at));
            (history.start, history.synced) = (at, at);
            history.stored.clear();
        }
        self.counts.add("emptied logs", u64::from(emptied.is_ok()));
        self.note_truncated(emptied.is_ok(), at);
    }

    /// After a truncation the log must be as if the removed records had never been appended.
    fn note_truncated(&mut self, is_done: bool, end: i64) {
        let (Some(running), Some(replicas)) = (&self.running, &mut self.replicas) else { return };
        replicas.begun = None;
        if !is_done {
            self.counts.add("failed truncations", 1);
            if running.log.is_offline() {
                self.fail();
            }
            return;
        }
        assert_eq!(running.log.end().get(), end);
        replicas.high_watermark =
            replicas.high_watermark.map(|it| it.clamp(running.log.start().get(), end));
        let before = self.history.stored.len();
        self.history.stored.retain(|stored| stored.last() < end);
        self.counts.add("removed batches", (before - self.history.stored.len()) as u64);
        let start = running.log.start().get();
        let left = self.history.stored.iter().filter(|stored| stored.last() >= start);
        self.check_epochs(&left.cloned().collect::<Vec<_>>());
        self.resume_producers();
        self.resume_transactions();
        self.check_transactions();
        self.check_reads();
    }

    /// Fetches some batches from the other leader. The response is cut within the next one, and may
    /// contain a batch that was written after the leader's epoch.
    fn fetch(&mut self) {
        let (epoch, now) = (self.epoch, self.sim.clock.now());
        let count = self.rng.below(6);
        let Some(leader) = self.replicas.as_mut().and_then(|it| it.leader.as_mut()) else { return };
        let sent: Vec<StoredBatch> = leader.unfetched.iter().take(count).cloned().collect();
        let mut bytes: Vec<u8> =
            sent.iter().flat_map(|stored| stored.batch.bytes().to_vec()).collect();
        let end = sent.last().map_or(leader.end, |stored| stored.last() + 1);
        if self.rng.chance(200) {
            let none = BatchProducer { id: -1, epoch: -1, base_sequence: -1 };
            let later = batches::random(&mut self.rng, none, now);
            bytes.extend(later.at(Offset::new(end), LeaderEpoch::new(epoch.get() + 1)));
        } else if let Some(next) = leader.unfetched.get(sent.len()) {
            let whole = next.batch.bytes();
            bytes.extend_from_slice(&whole[..self.rng.below(whole.len())]);
        }
        let Some(running) = self.running.as_mut() else { return };
        let before = running.log.end().get();
        let appended = running.log.append_as_follower(Bytes::from(bytes), epoch, now);
        let end = running.log.end().get();
        let is_new = |stored: &&StoredBatch| stored.last() < end;
        let written = sent.iter().take_while(is_new).count();
        match appended {
            Ok(appended) => {
                assert_eq!((appended.end.get(), written), (end, sent.len()));
                assert_eq!(appended.appended_batches as usize, sent.len());
            }
            Err(AppendError::Storage(_)) => self.counts.add("failed appends", 1),
            Err(AppendError::Offline { .. }) if running.log.is_offline() => return,
            Err(error) => panic!("refused: {error}"),
        }
        assert!(written > 0 || end == before);
        leader.unfetched.drain(..written);
        let offline = running.log.is_offline();
        self.history.failed.extend_from_slice(&sent[written..]);
        self.history.stored.extend_from_slice(&sent[..written]);
        self.counts.add("fetched batches", written as u64);
        if offline {
            self.fail();
        }
    }

    /// Moves the high watermark up to the end of the log at most. After a start it may be anywhere.
    pub fn raise_high_watermark(&mut self) {
        let (Some(running), Some(replicas)) = (&mut self.running, &mut self.replicas) else {
            return;
        };
        if running.log.is_offline() {
            return;
        }
        let (start, end) = (running.log.start().get(), running.log.end().get());
        let known = replicas.high_watermark.unwrap_or(start).max(start);
        let raised = known + self.rng.below((end - known) as usize + 1) as i64;
        running.log.set_high_watermark(Offset::new(raised));
        replicas.high_watermark = Some(raised);
        self.check_transactions();
    }
}
