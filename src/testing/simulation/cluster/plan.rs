//! The world of a seed. Each has only some of the loads and faults: a fault that is always there
//! hides the states that others need.

use klog_base::Protection;
use klog_os::sim::Rng;

use super::{Disaster, Fault, Invariant, Load};

/// The way in which the nodes find each other.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Shape {
    /// One node without a listener for others.
    Single,
    /// `controller.quorum.voters`, whose nodes are brokers too.
    Voters,
    /// `controller.quorum.voters`, whose nodes are only controllers.
    Separate,
    /// `--peers`. A node that is not listed is only a broker.
    Peers,
    /// One node with `--controller-listen`, and the others with `--join`.
    Joined,
}

#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Plan {
    pub shape: Shape,
    /// The first nodes are the controllers.
    pub controllers: usize,
    pub nodes: usize,
    /// The log directories of each node.
    pub drives: usize,
    /// `flush.messages=1`
    pub flushes: bool,
    /// Small limits for caches, buffers and snapshots, which make rare paths common.
    pub is_cramped: bool,
    /// Timeouts of seconds in place of Kafka's defaults.
    pub is_hasty: bool,
    /// `transaction.version=1`. Its protocol cannot tell a late Produce from a new one, so a random
    /// plan has it only without faults that delay requests.
    pub has_old_transactions: bool,
    pub loads: Vec<Load>,
    pub faults: Vec<Fault>,
    pub storm_ms: u64,
    /// The longest pause between two faults.
    pub lull_ms: u64,
    pub disaster: Option<Disaster>,
    /// Those of [`Invariant::OPEN`] that are checked.
    pub also_checks: Vec<Invariant>,
    /// For negative controls.
    pub without: Option<Protection>,
}

impl Plan {
    pub fn random(seed: u64) -> Plan {
        use Shape::{Joined, Peers, Separate, Single, Voters};
        Plan::among(seed, &[Single, Voters, Voters, Separate, Peers, Peers, Peers, Joined])
    }

    /// Several brokers, and only loads that write and read partitions.
    pub fn of_replication(seed: u64) -> Plan {
        let mut plan = Plan::among(seed, &[Shape::Voters, Shape::Separate, Shape::Peers]);
        plan.loads = vec![Load::Records, Load::Transactions, Load::Compaction, Load::Retention];
        plan
    }

    /// A random plan with one of these shapes.
    pub fn among(seed: u64, shapes: &[Shape]) -> Plan {
        use Shape::{Joined, Peers, Separate, Single, Voters};
        let mut rng = Rng::new(!seed);
        let shape = rng.pick(shapes);
        let (controllers, nodes) = match shape {
            Single => (1, 1),
            Voters => rng.pick(&[(1, 2), (1, 3), (3, 3), (3, 3), (3, 4), (3, 4), (5, 5)]),
            Separate => rng.pick(&[(1, 4), (1, 5), (3, 5)]),
            Peers => rng.pick(&[(3, 3), (3, 4), (3, 4)]),
            Joined => rng.pick(&[(3, 3), (4, 4)]),
        };
        let mut loads = vec![Load::Records];
        loads.extend(Load::ALL[1..].iter().filter(|_| rng.chance(220)));
        let share = rng.pick(&[100, 200, 400]);
        let mut faults = Vec::from_iter(Fault::ALL.into_iter().filter(|_| rng.chance(share)));
        if faults.is_empty() {
            faults.push(Fault::Kill);
        }
        Plan {
            shape,
            controllers,
            nodes,
            drives: rng.pick(&[1, 1, 2]),
            flushes: rng.chance(if shape == Single { 600 } else { 250 }),
            is_cramped: rng.chance(600),
            is_hasty: rng.chance(750),
            has_old_transactions: !faults.iter().any(|it| it.delays()) && rng.chance(500),
            loads,
            faults,
            storm_ms: rng.pick(&[15_000, 30_000, 45_000]),
            lull_ms: rng.pick(&[1500, 4000, 10_000]),
            disaster: rng.chance(350).then(|| rng.pick(&Disaster::ALL)),
            also_checks: Vec::new(),
            without: None,
        }
    }

    pub(super) fn is_broker(&self, node: usize) -> bool {
        self.shape != Shape::Separate || node >= self.controllers
    }

    pub(super) fn is_controller(&self, node: usize) -> bool {
        self.shape == Shape::Joined || node < self.controllers
    }

    /// The replicas of each partition.
    pub(super) fn replicas(&self) -> usize {
        (0..self.nodes).filter(|node| self.is_broker(*node)).count().min(3)
    }

    pub(super) fn min_in_sync(&self) -> usize {
        self.replicas().min(2)
    }

    /// Whether other nodes have all the data of this one.
    pub(super) fn is_redundant(&self, node: usize) -> bool {
        self.replicas() >= 2 && (self.controllers >= 3 || !self.is_controller(node))
    }

    /// Whether all work goes on without this node.
    pub(super) fn is_dispensable(&self, node: usize) -> bool {
        self.is_redundant(node) && (self.replicas() > self.min_in_sync() || !self.is_broker(node))
    }

    pub(super) fn checks(&self, invariant: Invariant) -> bool {
        !Invariant::OPEN.contains(&invariant) || self.also_checks.contains(&invariant)
    }
}
