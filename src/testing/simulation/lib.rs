//! Simulations of klog under faults. [`Subject`] lists them. `klog simulate` runs them, and so do the
//! tests, which also remove single protections to see the checks find that.
//!
//! [`cluster`] runs whole nodes and clients on the machines of `machine/`. The others each drive one
//! part far harder than a cluster can: the quorum's state machine, a log, the uploads to a bucket.
//! Such a simulation defines its events, among them the messages between nodes, and handles one after
//! the other:
//!
//! ```
//! use klog_simulation::Simulation;
//!
//! let mut cluster = Simulation::new(7);
//! cluster.after(20, "timer");
//! cluster.send(1, 2, "message");
//! while let Some(event) = cluster.next_event() {
//!     println!("{} ms: {event}", cluster.now_ms());
//! }
//! ```
//!
//! The seed decides everything, so each run can be replayed.

pub mod cluster;
mod counts;
pub mod log;
mod machine;
mod network;
mod panics;
pub mod raft;
pub mod remote;
mod report;
mod schedule;
mod subject;
#[cfg(test)]
mod tests;
mod trace;

pub use counts::Counts;
pub use network::{Network, NodeId, Quality};
pub use report::{Finding, Report};
use schedule::Schedule;
pub use subject::Subject;
pub use trace::Trace;

use klog_os::sim::Rng;

/// Time, scheduler and network of a cluster whose events are of type `E`.
#[derive(Debug)]
pub struct Simulation<E> {
    pub network: Network,
    schedule: Schedule<E>,
}

impl<E> Simulation<E> {
    /// A cluster at time 0, with a network without faults.
    pub fn new(seed: u64) -> Simulation<E> {
        let mut rng = Rng::new(seed);
        Simulation { network: Network::new(rng.fork()), schedule: Schedule::new(rng) }
    }

    /// A steady clock, in ms. Only [`Simulation::next_event`] advances it.
    pub fn now_ms(&self) -> i64 {
        self.schedule.now_ms()
    }

    /// Schedules an event for `delay_ms` from now. Events of the same moment have a random order.
    pub fn after(&mut self, delay_ms: i64, event: E) {
        self.schedule.after(delay_ms, event);
    }

    /// Advances the clock to the next event and returns it.
    pub fn next_event(&mut self) -> Option<E> {
        self.schedule.next_event()
    }
}

impl<E: Clone> Simulation<E> {
    /// Sends a message, which arrives as an event: once, late, twice or never, and perhaps before
    /// earlier ones.
    pub fn send(&mut self, from: NodeId, to: NodeId, message: E) {
        for delay_ms in self.network.delays(from, to) {
            self.schedule.after(delay_ms, message.clone());
        }
    }
}
