//! The cluster: its nodes, and the loop that gives them their events.

use std::collections::BTreeSet;
use std::rc::Rc;

use crate::report::Simulated;
use crate::{Counts, Finding, Quality, Trace};
use klog_record::Batch;

use super::checker::{Invariant, Violation};
use super::consumer::Consumer;
use super::context::{Context, TxnDecision};
use super::controller::Controller;
use super::machine::Machine;
use super::messages::{CONTROLLER, Event, Request, Response, ToController};
use super::producer::{Kind, Producer};
use super::settings::{Sabotage, Settings};

/// The time with faults.
const FAULTY_MS: i64 = 3_000;
/// How long the cluster has to work again after the last fault.
const HEALING_MS: i64 = 6_000;

pub struct World {
    pub cx: Context,
    pub controller: Controller,
    pub machines: Vec<Machine>,
    producers: Vec<Producer>,
    consumers: Vec<Consumer>,
    traced_epoch: i32,
    /// No more faults.
    pub healed: bool,
}

impl World {
    pub fn new(seed: u64, settings: Settings) -> World {
        let mut cx = Context::new(seed, settings);
        let session_ms = cx.rng.pick(&[150, 400]);
        let controller = Controller::new(&cx.settings, session_ms);
        let machines: Vec<Machine> =
            (1..=cx.settings.brokers).map(|id| Machine::new(id, cx.rng.next_u64())).collect();
        let kinds = [Kind::Leader, Kind::All, Kind::Idempotent, Kind::Idempotent];
        let transactional = [Kind::Transactional, Kind::Transactional];
        let kinds = kinds.into_iter().chain(transactional).enumerate();
        let producers = kinds.map(|(client, kind)| Producer::new(client, kind)).collect();
        let consumers = vec![Consumer::new(false), Consumer::new(true)];
        World { cx, controller, machines, producers, consumers, traced_epoch: 0, healed: false }
    }

    /// Reports what brokers, clients and the controller do.
    pub fn traced(mut self, trace: Trace) -> World {
        self.cx.trace = trace;
        self
    }

    /// Works under faults for a time, then without, until all replicas agree. Returns the first
    /// violation.
    pub fn run(&mut self) -> Option<Violation> {
        for at in 0..self.producers.len() {
            self.cx.cluster.after(0, Event::Client(at));
        }
        self.cx.cluster.after(0, Event::Control);
        self.cx.cluster.after(100, Event::Disturb);
        (1..=self.cx.settings.brokers).for_each(|id| self.cx.cluster.after(0, Event::Start(id)));
        while self.cx.checker.violation.is_none()
            && let Some(event) = self.cx.cluster.next_event()
        {
            let now = self.cx.cluster.now_ms();
            if now >= FAULTY_MS && !self.healed {
                self.heal();
            }
            self.handle(event);
            if self.healed && self.is_settled() {
                self.check_newest_values();
                break;
            }
            if now > FAULTY_MS + HEALING_MS {
                let detail = self.describe();
                self.cx.checker.fail(Invariant::Progress, detail);
            }
        }
        self.cx.checker.violation.clone()
    }

    pub fn machine(&mut self, id: i32) -> &mut Machine {
        &mut self.machines[id as usize - 1]
    }

    fn heal(&mut self) {
        self.healed = true;
        if self.cx.has(Sabotage::StayBroken) {
            return;
        }
        self.cx.cluster.network.heal();
        self.cx.cluster.network.quality = Quality::GOOD;
    }

    fn handle(&mut self, event: Event) {
        let cx = &mut self.cx;
        match event {
            Event::Work { broker, run } => {
                self.compare(broker);
                self.with_process(broker, Some(run), |process, cx| process.work(cx));
            }
            Event::ToProcess { broker, run, response: Response::MayStop } => {
                let machine = &mut self.machines[broker as usize - 1];
                if machine.process.as_ref().is_some_and(|it| it.run == run && it.stopping) {
                    machine.stop(cx);
                }
            }
            Event::ToProcess { broker, run, response } => {
                self.with_process(broker, Some(run), |process, cx| process.receive(response, cx));
            }
            Event::ToBroker(broker, request) => {
                self.with_process(broker, None, |process, cx| match request {
                    Request::Metadata(metadata) => process.apply_metadata(metadata, cx),
                    Request::Fetch(fetch) => process.serve_fetch(&fetch, cx),
                    Request::Bounds(fetch) => process.serve_bounds(&fetch, cx),
                    Request::Produce(produce) => process.produce(produce, cx),
                });
            }
            Event::Start(id) => self.machines[id as usize - 1].start(cx),
            Event::Control => {
                self.control();
                self.cx.cluster.after(15, Event::Control);
            }
            Event::ToController(message) => self.ask_controller(message),
            Event::Client(at) => {
                self.producers[at].work(self.controller.partition(), self.healed, cx);
                let pause = 10 + cx.rng.below(40) as i64;
                cx.cluster.after(pause, Event::Client(at));
            }
            Event::ToClient(at, produced) => self.producers[at].receive(produced, cx),
            Event::Disturb if self.healed => {}
            Event::Disturb => self.disturb(),
        }
        self.note_unclean_elections();
        if self.traced_epoch != self.controller.partition().partition_epoch {
            self.traced_epoch = self.controller.partition().partition_epoch;
            self.cx.trace(|| self.describe_partition());
        }
    }

    /// Lets a broker's process handle an event, if it still runs.
    fn with_process(
        &mut self,
        id: i32,
        run: Option<u64>,
        handle: impl FnOnce(&mut super::process::Process, &mut Context),
    ) {
        let Some(machine) = usize::try_from(id - 1).ok().and_then(|at| self.machines.get_mut(at))
        else {
            return;
        };
        let Some(process) = &mut machine.process else { return };
        if run.is_some_and(|run| run != process.run) {
            return;
        }
        handle(process, &mut self.cx);
        if !machine.os.disk.has_power() {
            machine.cut_power(&mut self.cx);
            self.start_later(id);
            return;
        }
        self.check_in_sync(id);
    }

    pub fn start_later(&mut self, id: i32) {
        let pause = self.cx.rng.pick(&[1, 50, 300, 1000]);
        self.cx.cluster.after(pause, Event::Start(id));
    }

    fn ask_controller(&mut self, message: ToController) {
        let (controller, cx) = (&mut self.controller, &mut self.cx);
        let now = cx.cluster.now_ms();
        let (id, response) = match message {
            ToController::Register { id, run, previous } => {
                (id, controller.register(id, run, previous).map(Response::Registered))
            }
            ToController::Heartbeat(request) => {
                let may_stop = controller.heartbeat(&request, now);
                (request.broker_id, may_stop.then_some(Response::MayStop))
            }
            ToController::AlterIsr { id, epoch, request, change } => {
                let answer = controller.alter_isr((id, epoch), &change);
                (id, answer.map(|answer| Response::IsrAltered { request, answer }))
            }
        };
        if let (Some(run), Some(response)) = (controller.metadata.run_of(id), response) {
            cx.respond(CONTROLLER, (id, run), response);
        }
    }

    /// The controller's regular work; consumers poll as often.
    fn control(&mut self) {
        self.controller.fence_silent(self.cx.cluster.now_ms());
        if self.healed && !self.cx.has(Sabotage::StayBroken) {
            self.machines.iter_mut().for_each(|machine| machine.start(&mut self.cx));
        }
        let metadata = Rc::new(self.controller.metadata.clone());
        for id in 1..=self.cx.settings.brokers {
            let request = Request::Metadata(metadata.clone());
            self.cx.cluster.send(CONTROLLER, id, Event::ToBroker(id, request));
        }
        for consumer in &mut self.consumers {
            let at = self.cx.rng.below(self.machines.len());
            if let Some(process) = &self.machines[at].process {
                consumer.poll(process, &self.controller.unclean, &mut self.cx);
            }
        }
    }

    fn note_unclean_elections(&mut self) {
        if let Some(epoch) = self.controller.unclean.last()
            && self.cx.checker.unclean_epoch() < *epoch
        {
            self.cx.checker.elected_uncleanly(*epoch);
            self.cx.count("unclean elections");
        }
    }

    /// Compares the high watermark of the current leader with the logs of the in-sync replicas.
    fn check_in_sync(&mut self, id: i32) {
        let now = self.controller.partition();
        let process = self.machines[id as usize - 1].process.as_ref();
        let Some((process, replica)) = process.and_then(|it| Some((it, it.replica.as_ref()?)))
        else {
            return;
        };
        let epoch = replica.leader_epoch();
        let is_leader = replica.leader().is_some() && epoch.get() == now.leader_epoch;
        if !is_leader || !self.cx.checker.is_valid(epoch.get(), &process.observed) {
            return;
        }
        let high_watermark = replica.log.high_watermark();
        for member in &now.isr {
            let Some(process) = &self.machines[*member as usize - 1].process else { continue };
            let registered =
                self.controller.metadata.image.broker(*member).map(|it| it.broker_epoch);
            let Some(replica) = process.replica.as_ref().filter(|_| process.epoch == registered)
            else {
                continue;
            };
            let end = replica.log.end();
            self.cx.checker.check(end >= high_watermark, Invariant::InSyncReplicasHaveAll, || {
                format!("broker {member} is in sync and ends at {end}, below {high_watermark}")
            });
        }
    }

    /// Whether all replicas are in sync and equal, and all clients have finished.
    fn is_settled(&self) -> bool {
        let now = self.controller.partition();
        let in_sync: BTreeSet<i32> = now.isr.iter().copied().collect();
        if now.leader < 0 || in_sync != now.replicas.iter().copied().collect() {
            return false;
        }
        let mut ends = BTreeSet::new();
        for id in &now.replicas {
            let process = self.machines[*id as usize - 1].process.as_ref();
            let Some(replica) = process.and_then(|process| process.replica.as_ref()) else {
                return false;
            };
            let log = &replica.log;
            ends.extend([log.end(), log.high_watermark()]);
            // An unclean election may lose the marker of a transaction, which then stays open.
            ends.extend((!self.cx.checker.lossy).then(|| log.last_stable_offset()));
        }
        let end = ends.first().map_or(-1, |end| end.get());
        ends.len() == 1
            && !now.is_moving()
            && self.producers.iter().all(Producer::is_idle)
            && (self.cx.checker.lossy || self.consumers.iter().all(|it| it.position >= end))
    }

    fn check_newest_values(&mut self) {
        let Context { checker, transactions, settings, .. } = &mut self.cx;
        if !settings.topic.compact || checker.lossy {
            return;
        }
        let counts = |batch: &Batch| {
            let header = batch.header();
            let key = (header.producer_id, header.producer_epoch);
            let commits = || transactions.get(&key) == Some(&TxnDecision::Commit);
            !header.is_control() && (!header.is_transactional() || commits())
        };
        for machine in &self.machines {
            let process = machine.process.as_ref();
            if let Some(replica) = process.and_then(|process| process.replica.as_ref()) {
                checker.check_newest_values(machine.id, &replica.log, counts);
            }
        }
    }

    fn describe_partition(&self) -> String {
        let metadata = &self.controller.metadata;
        let eligible = metadata.partition().eligible_leader_replicas.as_deref().unwrap_or_default();
        format!("controller: {:?}, eligible {eligible:?}", metadata.assignment())
    }

    fn describe(&self) -> String {
        let mut text = self.describe_partition();
        for machine in &self.machines {
            let Some(process) = &machine.process else { continue };
            let Some(replica) = &process.replica else { continue };
            let log = &replica.log;
            let (role, stable) = (replica.role(), log.last_stable_offset());
            let (start, end, high_watermark) = (log.start(), log.end(), log.high_watermark());
            text += &format!(
                "\nbroker {}: {start} to {end}, high watermark {high_watermark}, stable {stable}, \
                 {role:?}",
                machine.id
            );
        }
        text + &format!("\n{:?}\n{:?}", self.producers, self.consumers)
    }
}

impl Simulated for World {
    fn run_to_end(&mut self) -> Option<Finding> {
        let Violation { invariant, detail } = self.run()?;
        Some(Finding { invariant: format!("{invariant:?}"), detail })
    }

    fn elapsed_ms(&self) -> i64 {
        self.cx.cluster.now_ms()
    }

    fn events(&self) -> Counts {
        let mut events = self.cx.counts.clone();
        events.add("records", self.cx.checker.end() as u64);
        events
    }
}
