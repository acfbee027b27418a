//! The cluster: events, what must hold after each, and the final check that it makes progress.

use std::rc::Rc;

use crate::report::Simulated;
use crate::{Counts, Finding, Trace};
use klog_base::{Offset, TopicId};
use klog_raft::{Input, NodeId, Role};
use klog_record::control::{ControlRecord, Voter};

use super::checker::{Invariant, Violation};
use super::context::{Event, Shared};
use super::disk::Batch;
use super::node::{self, Node};
use super::settings::{Sabotage, Settings};

/// The time with faults, and the longest time to recover from them.
pub(crate) const FAULTY_MS: i64 = 2500;
const RECOVERY_MS: i64 = 2000;

pub struct World {
    pub shared: Shared,
    pub(super) nodes: Vec<Node>,
}

impl World {
    pub fn new(seed: u64, settings: Settings) -> World {
        let voters: Vec<Voter> = (1..=settings.voters).map(|id| node::voter(id, 1)).collect();
        let (configured, formatted) = match settings.kraft_version {
            0 => {
                let unknown = |it: Voter| Voter { directory_id: TopicId::ZERO, ..it };
                (voters.into_iter().map(unknown).collect(), Vec::new())
            }
            version => {
                let version = ControlRecord::KraftVersion { version };
                (Vec::new(), vec![version, ControlRecord::Voters(voters)])
            }
        };
        let nodes = (1..=settings.nodes).map(Node::new).collect();
        let shared = Shared::new(seed, settings, configured, formatted);
        World { shared, nodes }
    }

    /// Reports each effect of the nodes.
    pub fn traced(mut self, trace: Trace) -> World {
        self.shared.trace = trace;
        self
    }

    /// Lives through faults and recovers. Returns the first violation.
    pub fn run(&mut self) -> Option<Violation> {
        (1..=self.shared.settings.nodes).for_each(|id| self.after(0, Event::Start(id)));
        self.after(0, Event::Append);
        self.after(100, Event::Fault);
        while self.shared.simulation.now_ms() < FAULTY_MS && self.next() {}
        if !self.shared.has(Sabotage::StayBroken) {
            self.heal();
        }
        let healed_end = self.shared.checker.committed_end();
        while self.next() {
            if self.has_recovered(healed_end) {
                return None;
            }
            let holds = self.shared.simulation.now_ms() < FAULTY_MS + RECOVERY_MS;
            let states = if holds { String::new() } else { self.describe() };
            self.shared.checker.check(holds, Invariant::Progress, || states);
        }
        self.shared.checker.violation.clone()
    }

    pub(super) fn after(&mut self, delay_ms: i64, event: Event) {
        self.shared.simulation.after(delay_ms, event);
    }

    /// Returns false after a violation.
    fn next(&mut self) -> bool {
        let event = self.shared.simulation.next_event().expect("nodes never rest");
        self.handle(event);
        self.check_majority();
        self.shared.checker.violation.is_none()
    }

    fn handle(&mut self, event: Event) {
        let shared = &mut self.shared;
        let now = shared.simulation.now_ms();
        let (id, run) = match event {
            Event::Append => return self.append(),
            Event::Fault => return self.disturb(),
            Event::Reconnect => return shared.simulation.network.heal(),
            Event::Disconnected(id) => return self.disconnect(id),
            Event::Start(id) => return self.nodes[id as usize - 1].start(shared),
            Event::Request { to, .. } => (to, None),
            Event::Response { to, run, .. } => (to, Some(run)),
            Event::Failed { node, run, .. }
            | Event::Wake { node, run }
            | Event::PowerCut { node, run }
            | Event::Flushed { node, run } => (node, Some(run)),
        };
        let node = &mut self.nodes[id as usize - 1];
        if node.paused_until > now {
            return shared.simulation.after(node.paused_until - now, event);
        }
        let runs = node.process.as_ref().map(|process| process.run);
        if let (Event::Request { from, .. }, None) = (&event, runs) {
            return shared.break_connection(id, *from);
        }
        if runs.is_none() || run.is_some() && run != runs {
            return;
        }
        match event {
            Event::Request { from, request, .. } => node.receive(from, request, shared),
            Event::Response { id, response, .. } => {
                node.step(Input::Response { id, response: Ok(response) }, shared);
            }
            Event::Failed { id, failure, .. } => {
                node.step(Input::Response { id, response: Err(failure) }, shared);
            }
            Event::Wake { .. } => node.wake(shared),
            Event::Flushed { .. } => node.flushed(shared),
            Event::PowerCut { .. } => node.restart(shared),
            _ => unreachable!("{event:?} has no process"),
        }
    }

    /// Those that follow a node notice that their connection to it has broken.
    fn disconnect(&mut self, id: NodeId) {
        for node in &mut self.nodes {
            let leader = node.process.as_ref().and_then(|process| process.raft.status().leader);
            let is_paused = node.paused_until > self.shared.simulation.now_ms();
            if leader == Some(id) && node.id != id && !is_paused {
                node.step(Input::LeaderUnreachable, &mut self.shared);
            }
        }
    }

    /// Controllers write, whether or not others lead already.
    fn append(&mut self) {
        for node in &mut self.nodes {
            let records = 1 + self.shared.rng.below(3) as i64;
            node.append_data(records, &mut self.shared);
        }
        let pause = 5 + self.shared.rng.below(30) as i64;
        self.after(pause, Event::Append);
    }

    /// Whether a node leads, and all nodes know newer records as committed.
    fn has_recovered(&self, than: Offset) -> bool {
        let mut ends = self.nodes.iter().map(|node| {
            node.process.as_ref().map_or(Offset::ZERO, |process| process.raft.high_watermark())
        });
        ends.all(|end| end > than)
    }

    /// Compares a leader's new high watermark with the disks of the voters.
    fn check_majority(&mut self) {
        let Some((end, voters)) = self.shared.leader_committed.take() else { return };
        let Some(last) = self.shared.checker.ending_at(end).cloned() else { return };
        let has_last = |voter: &&Voter| self.has_durably(voter, &last);
        let count = voters.iter().filter(has_last).count();
        self.shared.checker.check(
            count > voters.len() / 2,
            Invariant::MajorityHasCommitted,
            || format!("{count} of {} voters have the records before {end}", voters.len()),
        );
    }

    /// A disk that was replaced or restored had the records that its node confirmed.
    fn has_durably(&self, voter: &Voter, batch: &Rc<Batch>) -> bool {
        let node = &self.nodes[voter.id as usize - 1];
        let was_replaced = node.has_new_disk() && *voter != node.voter();
        was_replaced || node.was_restored || node.disk.has_durably(batch)
    }

    fn describe(&self) -> String {
        let mut text = String::new();
        for node in &self.nodes {
            let Some(process) = &node.process else { continue };
            let (raft, status) = (&process.raft, process.raft.status());
            let voters: Vec<NodeId> = raft.voters().latest().iter().map(|it| it.id).collect();
            let role = match raft.role() {
                Role::Leader(_) => String::new(),
                role => format!("{role:?}"),
            };
            let (end, committed) = (raft.log().last(), raft.high_watermark());
            text += &format!(
                "\n{}: {status:?}, voters {voters:?}, {end:?}, committed {committed}, {role}",
                node.id
            );
        }
        text
    }
}

impl Simulated for World {
    fn run_to_end(&mut self) -> Option<Finding> {
        let Violation { invariant, detail } = self.run()?;
        Some(Finding { invariant: format!("{invariant:?}"), detail })
    }

    fn elapsed_ms(&self) -> i64 {
        self.shared.simulation.now_ms()
    }

    fn events(&self) -> Counts {
        let mut events = self.shared.counts.clone();
        events.add("records", self.shared.checker.committed_end().get() as u64);
        events
    }
}
