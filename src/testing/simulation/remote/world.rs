//! The steps of a run: records, copies, elections and the store's progress, in random order.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Waker};

use parking_lot::Mutex;

use super::checker::{Checker, broken};
use super::replica::{Replica, Shared};
use super::store::{Operation, Request, SimStore, list};
use crate::log::batches;
use crate::report::{Report, Simulated, observe};
use crate::{Counts, Finding, Trace};
use klog_base::{LeaderEpoch, Millis, Offset};
use klog_config::BucketUrl;
use klog_os::sim::Rng;
use klog_record::BatchOptions;
use klog_remote::{ArchiveRules, RemoteFolder, Sabotage};

const STEPS: usize = 3000;
/// Without faults, so many hundred steps upload and sweep everything.
const CALM_ROUNDS: usize = 30;
const STEP_MS: i64 = 50;
const BEGIN_MS: i64 = 1_700_000_000_000;

pub struct World {
    rng: Rng,
    shared: Rc<Shared>,
    store: SimStore,
    queue: Arc<Mutex<Vec<Request>>>,
    /// Requests that arrive long after their callers have given up.
    delayed: Vec<Request>,
    replicas: Vec<Replica>,
    leader: usize,
    epoch: LeaderEpoch,
    /// A replica whose task does not run.
    paused: Option<usize>,
    /// The end and the largest timestamp of each batch that retention may not delete yet.
    young: Vec<(Offset, i64)>,
    checker: Checker,
    counts: Counts,
    trace: Trace,
}

impl World {
    pub fn new(seed: u64, sabotage: Option<Sabotage>) -> World {
        let mut rng = Rng::new(seed);
        let url = BucketUrl::parse("s3://bucket/t/0").expect("a valid address");
        let (store, queue) = (SimStore::default(), Arc::<Mutex<Vec<Request>>>::default());
        let slow = SimStore { queue: Some(queue.clone()), ..store.clone() };
        let shared = Rc::new(Shared {
            folder: RemoteFolder::in_store(&url, Arc::new(slow)),
            rules: ArchiveRules { page_entries: rng.pick(&[1, 2, 5]), sabotage },
            now: Cell::new(Millis(BEGIN_MS)),
            retention_ms: rng.pick(&[-1, 40_000, 100_000]),
            trim: Cell::default(),
            sweeps: Cell::new(rng.chance(500)),
        });
        let mut replicas = Vec::from_iter((0..3).map(|_| Replica::new(rng.next_u64(), &shared)));
        replicas[0].assume(Some(LeaderEpoch::ZERO), &shared);
        World {
            checker: Checker::new(RemoteFolder::in_store(&url, Arc::new(store.clone()))),
            rng,
            shared,
            store,
            queue,
            delayed: Vec::new(),
            replicas,
            leader: 0,
            epoch: LeaderEpoch::ZERO,
            paused: None,
            young: Vec::new(),
            counts: Counts::default(),
            trace: Trace::default(),
        }
    }

    pub fn traced(self, trace: Trace) -> World {
        World { trace, ..self }
    }

    pub fn run(self) -> Report {
        observe(self)
    }

    fn note(&mut self, event: &'static str, detail: impl FnOnce() -> String) {
        self.counts.add(event, 1);
        self.trace.write(self.elapsed_ms(), || format!("{event}: {}", detail()));
    }

    fn live(&mut self) -> Result<(), Finding> {
        for _ in 0..STEPS {
            self.advance_time();
            let one = self.rng.below(self.replicas.len());
            match self.rng.below(1000) {
                0..50 => self.produce(),
                50..70 if self.paused != Some(one) => self.copy(one),
                70..75 => self.elect(one),
                75..77 => self.restart_leader(),
                77..81 => self.paused = self.rng.chance(600).then_some(one),
                81 => self.trim(),
                82..182 if !self.delayed.is_empty() => {
                    let mut late = self.delayed.swap_remove(self.rng.below(self.delayed.len()));
                    self.apply(&mut late)?;
                }
                _ => self.serve(true)?,
            }
            self.run_tasks()?;
        }
        self.calm_down()
    }

    fn advance_time(&mut self) {
        let (now, kept_ms) = (self.shared.now.get().0 + STEP_MS, self.shared.retention_ms);
        self.shared.now.set(Millis(now));
        let old =
            self.young.iter().take_while(|(_, at)| kept_ms >= 0 && now - at > kept_ms).count();
        let allowed = self.young.drain(..old).map(|(end, _)| end).next_back();
        self.checker.allowed_start = self.checker.allowed_start.max(allowed.unwrap_or_default());
    }

    fn run_tasks(&mut self) -> Result<(), Finding> {
        for (id, replica) in self.replicas.iter_mut().enumerate() {
            if self.paused != Some(id) {
                let _ = replica.task.as_mut().poll(&mut Context::from_waker(Waker::noop()));
            }
            if replica.diverged_at.is_none() {
                self.checker.check_local_start(id, replica.log.borrow().start())?;
            }
        }
        Ok(())
    }

    fn produce(&mut self) {
        let now = self.shared.now.get();
        let new = batches::random(&mut self.rng, BatchOptions::default().producer, now);
        let mut log = self.replicas[self.leader].log.borrow_mut();
        let placed = log.append(&new.batch, &new.checked, self.epoch, now).expect("the disk works");
        log.flush_all().expect("the disk works");
        self.checker
            .history
            .insert(placed.last_offset.get(), new.at(placed.base_offset, self.epoch));
        self.young.push((log.end(), new.checked.max_timestamp.0));
        self.counts.add("appended batches", 1);
    }

    fn trim(&mut self) {
        let log = self.replicas[self.leader].log.borrow();
        let before = Offset::new(self.rng.below(log.end().get() as usize + 1) as i64);
        drop(log);
        self.shared.trim.set(before);
        self.checker.allowed_start = self.checker.allowed_start.max(before);
        self.note("deletions of records", || format!("before {before}"));
    }

    /// A replica learns of the leader, and copies all of its records.
    fn copy(&mut self, id: usize) {
        if id == self.leader {
            return;
        }
        let leader_start = self.replicas[self.leader].log.borrow().start();
        let (replica, now) = (&mut self.replicas[id], self.shared.now.get());
        if replica.leads.is_some() {
            replica.assume(None, &self.shared);
        }
        let mut log = replica.log.borrow_mut();
        let end = replica.diverged_at.take().unwrap_or(log.end());
        log.truncate_to(end).expect("the disk works");
        if log.end() < leader_start {
            log.begin_behind_bucket(leader_start, None, now).expect("the disk works");
            self.counts.add("starts behind the bucket", 1);
        }
        for (_, batch) in self.checker.history.range(log.end().get()..) {
            log.append_as_follower(batch.clone(), self.epoch, now).expect("the batch follows");
        }
        log.flush_all().expect("the disk works");
    }

    /// The old leader continues until its next copy.
    fn elect(&mut self, id: usize) {
        let others = || self.replicas.iter().enumerate().filter(|(at, _)| *at != self.leader);
        let is_settled = self.checker.manifest.leader_epoch == self.epoch.get()
            && others().all(|(_, it)| it.leads.is_none() && it.diverged_at.is_none());
        let is_unclean = is_settled && id != self.leader && self.rng.chance(400);
        if !is_unclean {
            self.copy(id);
        }
        (self.leader, self.epoch) = (id, LeaderEpoch::new(self.epoch.get() + 1));
        let (epoch, end) = (self.epoch, self.replicas[id].log.borrow().end());
        if is_unclean {
            for replica in self.replicas.iter_mut().filter(|it| it.log.borrow().end() > end) {
                replica.diverged_at = Some(end);
            }
            self.checker.lose_from(end, epoch);
            self.young.retain(|(batch_end, _)| *batch_end <= end);
            self.shared.trim.set(Offset::ZERO);
        }
        self.replicas[id].assume(Some(epoch), &self.shared);
        let event = if is_unclean { "unclean elections" } else { "elections" };
        self.note(event, || format!("replica {id} leads epoch {epoch} from offset {end} on"));
    }

    fn restart_leader(&mut self) {
        let (id, epoch) = (self.leader, self.epoch);
        // A restarted leader takes all records of its log for those of earlier leaders.
        self.replicas[id].assume(Some(epoch), &self.shared);
        self.note("kills", || format!("replica {id}"));
    }

    /// Takes one request one step further.
    fn serve(&mut self, has_faults: bool) -> Result<(), Finding> {
        let mut queue = self.queue.lock();
        let at = self.rng.below(queue.len());
        let Some(mut request) = (at < queue.len()).then(|| queue.swap_remove(at)) else {
            return Ok(());
        };
        drop(queue);
        let fails = has_faults && self.rng.chance(25);
        match request.is_applied() {
            true if fails => {
                request.answer(true);
                self.note("lost answers", || request.url.to_string());
            }
            true => request.answer(false),
            false if fails => {
                request.answer(true);
                self.note("failed requests", || request.url.to_string());
                self.delayed.extend(self.rng.chance(500).then_some(request));
            }
            false => {
                self.apply(&mut request)?;
                self.queue.lock().push(request);
            }
        }
        Ok(())
    }

    fn apply(&mut self, request: &mut Request) -> Result<(), Finding> {
        request.apply(&mut self.store.objects.lock());
        let url = &request.url;
        match &request.operation {
            Operation::Put(..) if request.is_conflict() => {
                self.note("refused writes", || url.to_string())
            }
            Operation::Put(bytes, _) if url.name() == "partition.json" => {
                let event = if request.is_abandoned() { "late commits" } else { "commits" };
                self.note(event, || String::from_utf8_lossy(bytes).trim_end().replace('\n', " "));
                self.checker.check_manifest()?;
                let manifest = &self.checker.manifest;
                self.counts.add("commits with strays", u64::from(!manifest.strays.is_empty()));
            }
            Operation::Put(..) if url.name() == "page.json" => {
                self.note("pages", || url.to_string())
            }
            Operation::Delete(names) if !names.is_empty() => {
                self.note("deleted folders", || url.to_string());
                self.checker.check_deletion(url.name())?;
            }
            Operation::Get | Operation::Put(..) | Operation::List | Operation::Delete(_) => {}
        }
        Ok(())
    }

    /// Without faults, the leader uploads everything and leaves no orphan.
    fn calm_down(&mut self) -> Result<(), Finding> {
        self.paused = None;
        self.shared.sweeps.set(true);
        (0..self.replicas.len()).for_each(|id| self.copy(id));
        for mut late in std::mem::take(&mut self.delayed) {
            self.apply(&mut late)?;
        }
        let mut outcome = Ok(());
        for _ in 0..CALM_ROUNDS {
            for _ in 0..100 {
                self.serve(false)?;
                self.run_tasks()?;
            }
            outcome = self.check_end();
            if outcome.is_ok() {
                break;
            }
        }
        outcome
    }

    fn check_end(&self) -> Result<(), Finding> {
        let (manifest, log) = (&self.checker.manifest, self.replicas[self.leader].log.borrow());
        let next = log.next_upload(manifest.end(), self.shared.now.get());
        if !matches!(next.map(|next| next.data()), Ok(Some(None))) {
            return broken("Progress", format!("the uploads stop at offset {}", manifest.end()));
        }
        let folders = list(&self.store.objects.lock(), self.shared.folder.url().path()).folders;
        match folders.iter().find(|name| !self.checker.named.contains(*name)) {
            Some(orphan) => broken("NoOrphan", format!("{orphan} stays")),
            None => Ok(()),
        }
    }
}

impl Simulated for World {
    fn run_to_end(&mut self) -> Option<Finding> {
        self.live().err()
    }

    fn elapsed_ms(&self) -> i64 {
        self.shared.now.get().0 - BEGIN_MS
    }

    fn events(&self) -> Counts {
        self.counts.clone()
    }
}
