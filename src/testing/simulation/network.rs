//! The network: which messages arrive, and when.

use std::collections::BTreeSet;

use smallvec::SmallVec;

use klog_os::sim::Rng;

pub type NodeId = i32;

/// The probability of each fault of a message, in permille, and its delay.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Quality {
    pub lost: u32,
    /// The message arrives twice, as after a retry.
    pub doubled: u32,
    /// The message takes up to `late_ms` instead of `delay_ms`, and later ones overtake it.
    pub late: u32,
    pub delay_ms: usize,
    pub late_ms: usize,
}

impl Quality {
    /// Every message arrives once, within 2 ms.
    pub const GOOD: Quality = Quality { lost: 0, doubled: 0, late: 0, delay_ms: 2, late_ms: 0 };
}

/// Links between nodes. Each direction of a link can be cut.
#[derive(Debug)]
pub struct Network {
    pub quality: Quality,
    rng: Rng,
    cut: BTreeSet<(NodeId, NodeId)>,
}

impl Network {
    pub(super) fn new(rng: Rng) -> Network {
        Network { quality: Quality::GOOD, rng, cut: BTreeSet::new() }
    }

    /// Loses all further messages in this direction. Those on their way still arrive.
    pub fn cut(&mut self, from: NodeId, to: NodeId) {
        self.cut.insert((from, to));
    }

    /// Repairs all links.
    pub fn heal(&mut self) {
        self.cut.clear();
    }

    /// The delay of each copy that arrives.
    pub(super) fn delays(&mut self, from: NodeId, to: NodeId) -> SmallVec<[i64; 2]> {
        let Quality { lost, doubled, late, delay_ms, late_ms } = self.quality;
        let mut delays = SmallVec::new();
        if self.cut.contains(&(from, to)) || self.rng.chance(lost) {
            return delays;
        }
        for _ in 0..1 + u32::from(self.rng.chance(doubled)) {
            let most = if self.rng.chance(late) { late_ms } else { delay_ms };
            delays.push(self.rng.below(most + 1) as i64);
        }
        delays
    }
}
