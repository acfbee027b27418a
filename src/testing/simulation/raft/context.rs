//! The context that all nodes share: time and network, the checker, and the settings of the run.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::{Counts, Simulation, Trace};
use klog_base::{LeaderEpoch, Offset};
use klog_os::sim::Rng;
use klog_raft::{Failure, NodeId, Request, RequestId, Response, VoterSet};
use klog_record::control::{ControlRecord, Voter};

use super::checker::Checker;
use super::disk::{Batch, Snapshot};
use super::settings::{Sabotage, Settings};

/// The sender of a request: node, run and number.
pub(crate) type Sender = (NodeId, u64, RequestId);

#[derive(Clone, Debug)]
pub enum Event {
    Request {
        to: NodeId,
        from: Sender,
        request: Request,
    },
    Response {
        to: NodeId,
        run: u64,
        id: RequestId,
        response: Response,
    },
    Failed {
        node: NodeId,
        run: u64,
        id: RequestId,
        failure: Failure,
    },
    Wake {
        node: NodeId,
        run: u64,
    },
    Flushed {
        node: NodeId,
        run: u64,
    },
    Start(NodeId),
    /// All connections to this node have broken.
    Disconnected(NodeId),
    PowerCut {
        node: NodeId,
        run: u64,
    },
    Reconnect,
    Append,
    Fault,
}

pub struct Shared {
    pub simulation: Simulation<Event>,
    pub rng: Rng,
    pub settings: Settings,
    pub checker: Checker,
    pub configured: Vec<Voter>,
    pub formatted: Vec<ControlRecord>,
    /// The content of responses, which name records and snapshots by their number.
    pub sent: Vec<Rc<Batch>>,
    pub snapshots: Vec<Snapshot>,
    /// A leader has just raised the high watermark, for these voters.
    pub leader_committed: Option<(Offset, VoterSet)>,
    /// The newest candidate of each epoch.
    pub candidates: BTreeMap<LeaderEpoch, NodeId>,
    pub counts: Counts,
    pub trace: Trace,
    numbers: u64,
}

impl Shared {
    pub fn new(
        seed: u64,
        settings: Settings,
        configured: Vec<Voter>,
        formatted: Vec<ControlRecord>,
    ) -> Shared {
        let mut simulation = Simulation::new(seed);
        simulation.network.quality = settings.quality;
        Shared {
            simulation,
            rng: Rng::new(seed ^ 0x5eed),
            settings,
            checker: Checker::default(),
            configured,
            formatted,
            sent: Vec::new(),
            snapshots: Vec::new(),
            leader_committed: None,
            candidates: BTreeMap::new(),
            counts: Counts::default(),
            trace: Trace::default(),
            numbers: 0,
        }
    }

    pub fn number(&mut self) -> u64 {
        self.numbers += 1;
        self.numbers
    }

    pub fn has(&self, sabotage: Sabotage) -> bool {
        self.settings.sabotage == Some(sabotage)
    }

    pub fn count(&mut self, what: &'static str) {
        self.counts.add(what, 1);
    }

    pub fn trace(&self, text: impl FnOnce() -> String) {
        self.trace.write(self.simulation.now_ms(), text);
    }

    /// Cuts all links of a node.
    pub fn isolate(&mut self, node: NodeId) {
        self.count("isolated nodes");
        for other in (1..=self.settings.nodes).filter(|other| *other != node) {
            self.simulation.network.cut(node, other);
            self.simulation.network.cut(other, node);
        }
    }

    /// Reports to the sender of a request that a process does not run.
    pub fn break_connection(&mut self, receiver: NodeId, from: Sender) {
        if self.settings.notices_crashes {
            let ((node, run, id), failure) = (from, Failure::Lost);
            self.simulation.send(receiver, node, Event::Failed { node, run, id, failure });
        }
    }
}
