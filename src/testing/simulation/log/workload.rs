//! The work of a log between two crashes.

use std::collections::VecDeque;

use klog_base::{LeaderEpoch, Offset};
use klog_log::{AppendError, Log, PartitionOffsets};
use klog_os::Clock as _;
use klog_os::sim::Latency;
use klog_record::BatchProducer;

use super::batches::{self, Produced};
use super::history::StoredBatch;
use super::world::{World, partition};

/// The client side of an idempotent producer.
#[derive(Debug)]
pub struct Producer {
    pub id: i64,
    pub epoch: i16,
    pub next_sequence: i32,
    /// The last batches with their offsets, newest last.
    pub sent: VecDeque<(Produced, i64)>,
}

impl World {
    /// A random amount of work. Ends early if the power fails.
    pub fn work(&mut self) {
        for _ in 0..10 + self.rng.below(40) {
            if !self.sim.disk.has_power() {
                return;
            }
            let what = self.rng.below(100);
            self.step(what);
            if self.replicas.is_some() {
                self.work_as_replica();
            }
        }
    }

    /// Works on a disk without faults.
    pub fn work_calmly(&mut self, steps: usize) {
        for _ in 0..steps {
            let what = self.rng.below(92);
            self.step(what);
        }
    }

    fn step(&mut self, what: usize) {
        let (name, work): (&str, fn(&mut World)) = match what {
            0..=19 => ("append", World::append_plain),
            20..=39 => ("idempotent append", World::append_idempotent),
            40..=59 => ("transaction", World::work_in_a_transaction),
            60..=66 => ("repeated batch", World::repeat_a_batch),
            67..=76 => ("flush", World::flush),
            77..=80 => ("checkpoint", |world| {
                world.checkpoint();
            }),
            81..=83 => ("roll", World::roll),
            84..=87 => ("retention", World::retain),
            88..=89 => ("deletion of records", World::delete_records),
            // With replicas, the election has its own step.
            90..=91 if self.replicas.is_some() => return,
            90..=91 => ("new epoch", |world| world.epoch = LeaderEpoch::new(world.epoch.get() + 1)),
            92..=93 => ("broken disk", World::break_disk),
            94 => ("slow disk", World::slow_disk),
            95 => ("transactions checked", World::check_transactions),
            _ => ("records checked", World::check_reads),
        };
        work(self);
        self.trace(name);
    }

    fn append_plain(&mut self) {
        let none = BatchProducer { id: -1, epoch: -1, base_sequence: -1 };
        let now = self.sim.clock.now();
        let produced = batches::random(&mut self.rng, none, now);
        self.append(&produced);
    }

    fn append_idempotent(&mut self) {
        if self.producers.len() < 3 {
            let id = 100 + self.producers.len() as i64;
            let sent = VecDeque::new();
            self.producers.push(Producer { id, epoch: 0, next_sequence: 0, sent });
        }
        let at = self.rng.below(self.producers.len());
        if self.rng.chance(30) {
            let producer = &mut self.producers[at];
            (producer.epoch, producer.next_sequence) = (producer.epoch + 1, 0);
            producer.sent.clear();
        }
        let producer = &self.producers[at];
        let (id, epoch, base_sequence) = (producer.id, producer.epoch, producer.next_sequence);
        let options = BatchProducer { id, epoch, base_sequence };
        let now = self.sim.clock.now();
        let produced = batches::random(&mut self.rng, options, now);
        if let Some(offset) = self.append(&produced) {
            let producer = &mut self.producers[at];
            producer.next_sequence += produced.batch.header().record_count;
            producer.sent.push_back((produced, offset));
            if producer.sent.len() > 5 {
                producer.sent.pop_front();
            }
        }
    }

    /// Sends one of a producer's last five batches again. The log must recognise it and return its
    /// offset.
    fn repeat_a_batch(&mut self) {
        if self.other_leader().is_some() {
            return;
        }
        let Some(running) = &mut self.running else { return };
        let remembered = self.history.remembered();
        let known = |(produced, _): &&(Produced, i64)| {
            let header = produced.batch.header();
            let batches = remembered.get(&header.producer_id).map(|it| &it.1);
            batches.is_some_and(|it| it.iter().any(|(last, _)| *last == header.last_sequence()))
        };
        let sent: Vec<&(Produced, i64)> =
            self.producers.iter().flat_map(|producer| &producer.sent).filter(known).collect();
        if sent.is_empty() || running.log.is_offline() {
            return;
        }
        let (produced, offset) = sent[self.rng.below(sent.len())];
        let now = self.sim.clock.now();
        let placed = running.log.append(&produced.batch, &produced.checked, self.epoch, now);
        let placed = placed.expect("a batch that is known touches no disk");
        assert!(placed.duplicate, "a repeated batch was appended again");
        assert_eq!(placed.base_offset.get(), *offset, "a repeated batch has another offset");
        self.counts.add("duplicates", 1);
    }

    /// Appends a batch. Returns its offset, or `None` for a failed append.
    fn append(&mut self, produced: &Produced) -> Option<i64> {
        let epoch = self.epoch;
        if let Some(leader) = self.other_leader() {
            let offset = leader.end();
            leader.append(StoredBatch::new(produced.at(offset, epoch)));
            return Some(offset.get());
        }
        let running = self.running.as_mut()?;
        let now = self.sim.clock.now();
        let end = running.log.end();
        let stored = StoredBatch::new(produced.at(end, self.epoch));
        match running.log.append(&produced.batch, &produced.checked, self.epoch, now) {
            Ok(placed) => {
                assert_eq!((placed.base_offset, placed.duplicate), (end, false));
                self.history.stored.push(stored);
                self.counts.add("appended batches", 1);
                Some(end.get())
            }
            Err(AppendError::Storage(_)) => {
                assert_eq!(running.log.end(), end, "a failed append moved the end");
                let offline = running.log.is_offline();
                self.history.failed.push(stored);
                self.counts.add("failed appends", 1);
                if offline {
                    self.fail();
                }
                None
            }
            Err(AppendError::Offline { .. }) if running.log.is_offline() => None,
            Err(AppendError::TooLarge { .. }) => None,
            Err(error) => panic!("refused: {error}"),
        }
    }

    /// Flushes as a broker does, with appends during the fsync. A failure takes the directory
    /// offline.
    fn flush(&mut self) {
        let Some(running) = &mut self.running else { return };
        if running.log.is_offline() {
            return;
        }
        if self.rng.chance(300) {
            return self.flush_all();
        }
        let plan = match running.log.flush_plan() {
            Ok(Some(plan)) => plan,
            Ok(None) => return,
            Err(_) => return self.fail(),
        };
        self.work_during_a_flush();
        match plan.run() {
            Ok(()) => {
                // These batches are not covered by the flush.
                self.work_during_a_flush();
                self.flushed(|log| log.flushed(plan.up_to()));
            }
            Err(_) => self.fail(),
        }
    }

    /// Flushes as a broker does with many dirty partitions: with one sync of the file system.
    fn flush_all(&mut self) {
        let Some(running) = &mut self.running else { return };
        let Some(point) = running.log.flush_point() else { return };
        self.work_during_a_flush();
        match self.running.as_ref().map(|running| running.dir.sync()) {
            Some(Ok(())) => {
                self.work_during_a_flush();
                self.flushed(|log| log.flushed_by_syncfs(&point));
            }
            Some(Err(_)) => self.fail(),
            None => {}
        }
    }

    fn work_during_a_flush(&mut self) {
        for _ in 0..self.rng.below(3) {
            self.append_plain();
        }
        if self.rng.chance(100) {
            self.roll();
        }
        if self.replicas.is_some() && self.rng.chance(200) {
            self.elect();
        }
    }

    fn flushed(&mut self, note: impl FnOnce(&mut Log)) {
        let Some(running) = &mut self.running else { return };
        note(&mut running.log);
        if running.log.is_offline() {
            return;
        }
        let durable = running.log.recovery_point().get();
        self.history.synced = self.history.synced.max(durable);
        self.counts.add("flushes", 1);
    }

    pub fn fail(&mut self) {
        self.counts.add("failed flushes", 1);
        if let Some(running) = &mut self.running {
            running.log.take_offline();
            running.dir.fail(&super::world::failed());
        }
    }

    /// Writes the checkpoints as a broker does. Returns whether they are certainly on disk.
    pub fn checkpoint(&mut self) -> bool {
        let Some(running) = &mut self.running else { return false };
        if running.dir.is_offline() {
            return false;
        }
        running.dir.begin_checkpoints();
        let (point, start) = (running.log.recovery_point(), running.log.confirm_start());
        let is_closed = running.log.is_offline();
        let is_elected = self.replicas.is_some() && !is_closed && self.rng.chance(200);
        if is_elected {
            self.elect();
        }
        let Some(running) = &mut self.running else { return false };
        let points = PartitionOffsets::from([(partition(), point)]);
        let starts = PartitionOffsets::from([(partition(), start)]);
        let written = running.dir.write_checkpoints(&points, &starts).is_ok();
        // A truncation in between lowers the offsets in the checkpoint.
        if written && !is_elected {
            self.history.checkpointed_start = start.get();
        }
        written
    }

    fn roll(&mut self) {
        let Some(running) = &mut self.running else { return };
        if running.log.size_bytes() > 0 && !running.log.is_offline() {
            self.counts.add("rolls", u64::from(running.log.roll().is_ok()));
            if running.log.is_offline() {
                self.fail();
            }
        }
    }

    fn retain(&mut self) {
        let Some(running) = &mut self.running else { return };
        let now = self.sim.clock.now();
        let before = running.log.start();
        let deleted = running.log.enforce_retention(now, usize::MAX);
        drop(running.log.delete_pending_files(now));
        self.counts.add("deleted segments", deleted.map_or(0, |deleted| deleted.segments as u64));
        assert!(running.log.start() >= before);
        // A failed truncation may have lowered the start of an offline log, but not on disk.
        self.history.start = self.history.start.max(running.log.start().get());
        if running.log.is_offline() {
            self.fail();
        }
    }

    fn delete_records(&mut self) {
        let Some(running) = &mut self.running else { return };
        let (start, end) = (running.log.start().get(), running.log.end().get());
        let before = start + self.rng.below((end - start) as usize / 2 + 2) as i64;
        drop(running.log.delete_records(Offset::new(before), self.sim.clock.now()));
        let after = running.log.start().get();
        assert!(after == start || after == before);
        self.history.start = self.history.start.max(after);
    }

    fn slow_disk(&mut self) {
        let operation_us = self.rng.pick(&[5, 1000, 50_000]);
        self.sim.disk.set_latency(Latency { operation_us, sync_us: 20 * operation_us });
    }
}
