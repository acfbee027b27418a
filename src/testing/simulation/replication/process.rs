//! A broker's process: it applies the metadata and works on its log in the background, as
//! `src/broker/startup` does.

use std::rc::Rc;
use std::sync::Arc;

use klog_base::{ErrorCode, Offset};
use klog_config::TopicConfig;
use klog_log::{CleanLimits, LogDir, OpenError};
use klog_os::Os;
use klog_record::Batch;
use klog_replica::{Assignment, Comparison, IsrChange, Replica, Transition};

use super::checker::Observed;
use super::context::Context;
use super::machine::{TOPIC_ID, partition};
use super::messages::{CONTROLLER, Event, Produced, Response, ToController};
use super::metadata::Metadata;
use super::settings::Sabotage;

/// The time until an unanswered request is repeated.
const RETRY_MS: i64 = 60;

/// A producer that waits until its records are committed.
#[derive(Debug)]
pub struct Wait {
    pub client: usize,
    pub request: u64,
    pub base: Offset,
    pub up_to: Offset,
    pub sent: Option<Batch>,
}

pub struct Process {
    pub id: i32,
    pub run: u64,
    pub os: Os,
    pub dir: LogDir,
    pub topic: Arc<TopicConfig>,
    /// The broker epoch at whose end the disk had all data.
    pub previous: Option<i64>,
    /// Set once the process is registered.
    pub epoch: Option<i64>,
    pub metadata: Rc<Metadata>,
    pub stored_high_watermark: Offset,
    pub replica: Option<Replica>,
    /// The unfinished comparisons of an elected replica, by broker.
    pub comparisons: Vec<(i32, Comparison)>,
    pub waits: Vec<Wait>,
    /// The change that the controller has not answered, with the time of the last request.
    pub isr_request: Option<(u64, IsrChange, i64)>,
    pub fetch_sent_ms: Option<i64>,
    pub stopping: bool,
    pub observed: Observed,
}

impl Process {
    /// Applies metadata, also old and repeated ones. Until a process has its own registration, the
    /// metadata are about an earlier one.
    pub fn apply_metadata(&mut self, metadata: Rc<Metadata>, cx: &mut Context) {
        if self.epoch.is_none_or(|epoch| metadata.end <= epoch) {
            return;
        }
        let is_newer = metadata.end > self.metadata.end;
        if is_newer {
            self.metadata = metadata.clone();
        }
        match metadata.partition().replicas.contains(&self.id) {
            false if is_newer => self.remove_replica(cx),
            false => {}
            true if is_newer || self.replica.is_some() => self.assign(&metadata.assignment(), cx),
            true => {}
        }
    }

    pub fn assign(&mut self, assignment: &Assignment, cx: &mut Context) {
        if self.replica.is_none() && !self.open_log(cx) {
            return;
        }
        let Some(replica) = &mut self.replica else { return };
        let Ok(transition) = replica.assign(assignment, cx.cluster.now_ms()) else { return };
        if transition != Transition::None {
            cx.trace(|| format!("broker {}: {transition:?} {assignment:?}", self.id));
            (self.isr_request, self.fetch_sent_ms) = (None, None);
            self.cancel_waits(cx);
        }
        if transition == Transition::Compares {
            let others = assignment.replicas.iter().filter(|id| **id != self.id);
            let comparison = Comparison::new(assignment.leader_epoch);
            self.comparisons = others.map(|id| (*id, comparison)).collect();
        }
        if transition == Transition::Leads {
            cx.count("elections");
            let Some(replica) = &self.replica else { return };
            cx.checker.leads(self.id, &mut self.observed, replica);
        }
        self.advance(cx);
        self.committed(cx);
    }

    /// Returns false if the power fails.
    fn open_log(&mut self, cx: &Context) -> bool {
        let opened = self.dir.open_log(&partition(), TOPIC_ID, self.topic.clone());
        let mut log = match opened {
            Ok((log, report)) => {
                cx.trace(|| format!("broker {} opens its log: {report:?}", self.id));
                log
            }
            Err(OpenError::Storage(_)) => return false,
            Err(error) => panic!("broker {} cannot open its log: {error}", self.id),
        };
        if log.check_all().is_err() {
            return false;
        }
        log.set_high_watermark(self.stored_high_watermark);
        let replica = self.replica.insert(Replica::new(self.id, log));
        if !cx.has(Sabotage::TrustCopies) {
            replica.doubt();
        }
        true
    }

    /// Deletes the replica: the partition was moved to other brokers.
    fn remove_replica(&mut self, cx: &mut Context) {
        let has_folder = self.dir.has_log(&partition()).unwrap_or(false);
        if let Some(mut replica) = self.replica.take() {
            replica.log.take_offline();
            cx.count("removed replicas");
        } else if !has_folder {
            return;
        }
        self.cancel_waits(cx);
        let renamed = self.dir.schedule_delete(&partition());
        drop(renamed.and_then(|folder| self.dir.remove(&folder)));
        (self.stored_high_watermark, self.observed) = (Offset::ZERO, Observed::default());
    }

    fn cancel_waits(&mut self, cx: &mut Context) {
        let epoch = self.replica.as_ref().map_or(-1, |replica| replica.leader_epoch().get());
        for wait in std::mem::take(&mut self.waits) {
            let result = Err(ErrorCode::NotLeaderOrFollower);
            let produced = Produced { request: wait.request, leader_epoch: epoch, result };
            cx.answer_client(self.id, wait.client, produced);
        }
    }

    /// The regular work: heartbeats, fetches, changes of the ISR, and care for the log.
    pub fn work(&mut self, cx: &mut Context) {
        self.report_to_controller(cx);
        self.advance(cx);
        self.ask_for_isr(cx);
        let now = cx.cluster.now_ms();
        if self.fetch_sent_ms.is_none_or(|sent| now - sent > RETRY_MS) {
            self.fetch(cx);
        }
        self.care_for_log(cx);
        let pause = 5 + cx.rng.below(20) as i64;
        cx.cluster.after(pause, Event::Work { broker: self.id, run: self.run });
    }

    /// Asks the controller for other in-sync replicas, and again if it does not answer.
    pub fn ask_for_isr(&mut self, cx: &mut Context) {
        let (limits, now) = (cx.limits(), cx.cluster.now_ms());
        let (Some(replica), Some(epoch)) = (&mut self.replica, self.epoch) else { return };
        let metadata = &self.metadata;
        if let Some(change) = replica.next_isr_change(&limits, &|id| metadata.eligible(id)) {
            self.isr_request = Some((cx.new_number(), change, i64::MIN));
        }
        if let Some((request, change, sent_ms)) = &mut self.isr_request
            && now.saturating_sub(*sent_ms) > RETRY_MS
        {
            *sent_ms = now;
            let (id, request, change) = (self.id, *request, change.clone());
            let message = ToController::AlterIsr { id, epoch, request, change };
            cx.cluster.send(id, CONTROLLER, Event::ToController(message));
        }
    }

    /// Takes a response of the controller or of another broker.
    pub fn receive(&mut self, response: Response, cx: &mut Context) {
        match response {
            Response::Registered(epoch) => self.epoch = Some(epoch),
            Response::IsrAltered { request, answer } => {
                let asked = self.isr_request.take_if(|(asked, ..)| *asked == request);
                if let (Some((_, change, _)), Some(replica)) = (asked, &mut self.replica) {
                    replica.isr_answered(&change, answer);
                    cx.count("answered ISR changes");
                    self.advance(cx);
                    self.committed(cx);
                }
            }
            Response::Fetched(position, fetched) => self.apply_fetched(&position, fetched, cx),
            Response::Bounds(position, bounds) => self.apply_bounds(&position, bounds, cx),
            Response::MayStop => {}
        }
    }

    /// Flushes, retention, compaction and checkpoints, each now and then.
    fn care_for_log(&mut self, cx: &mut Context) {
        let now = self.os.clock.now();
        let Some(replica) = &mut self.replica else { return };
        let leads = replica.leader().is_some();
        let log = &mut replica.log;
        match cx.rng.below(40) {
            0..=2 => drop(self.flush()),
            3 => drop(log.roll()),
            4 => {
                let before = log.start();
                drop(log.enforce_retention(now, 2));
                if log.start() > before {
                    cx.count("retention");
                }
            }
            5 => {
                self.checkpoint();
            }
            6 => drop(log.delete_pending_files(now)),
            7 if leads && !cx.settings.topic.compact && cx.rng.chance(100) => {
                let (start, end) = (log.start().get(), log.high_watermark().get());
                let to = start + cx.rng.below((end - start) as usize / 2 + 1) as i64;
                drop(log.delete_records(Offset::new(to), now));
                cx.count("deleted records");
            }
            8..=9 if cx.settings.topic.compact => self.compact(cx),
            _ => {}
        }
    }

    /// Returns false if the power fails.
    pub fn flush(&mut self) -> bool {
        let Some(replica) = &mut self.replica else { return true };
        match replica.log.flush_plan() {
            Ok(Some(plan)) if plan.run().is_ok() => {
                replica.log.flushed(plan.up_to());
                true
            }
            Ok(None) => true,
            _ => false,
        }
    }

    /// Compacts the log as the broker's cleaner does.
    fn compact(&mut self, cx: &mut Context) {
        let now = self.os.clock.now();
        let Some(replica) = &mut self.replica else { return };
        let log = &mut replica.log;
        let cleaned = self.dir.cleaner_offset(&partition());
        let Ok(Some(range)) = log.dirty_range(cleaned, now) else { return };
        let Ok(plan) = log.read(|log| log.clean_plan(&range, now)) else { return };
        let limits = CleanLimits { map_bytes: 24 * 100, load_factor: 1.0 };
        let mut pace = |_| true;
        let Ok(mut mapped) = plan.build_offset_map(&limits, &mut pace) else { return };
        for group in plan.groups(&mapped) {
            match plan.clean(&group, &mut mapped, &mut pace) {
                Ok(None) => {}
                Ok(Some(cleaned)) if log.replace_segments(&cleaned, now).is_ok() => {
                    cx.count("compacted segments");
                }
                _ => return,
            }
        }
        drop(self.dir.set_cleaner_offset(&partition(), mapped.end()));
    }
}
