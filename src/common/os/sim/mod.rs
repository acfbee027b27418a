//! A simulated machine for tests: a disk in memory with the faults of a real one, a clock that only
//! the disk and the test advance, and random bytes from a seed. The seed decides everything that
//! happens.
//!
//! The model is the worst that POSIX and disks permit:
//! - A write is in the page cache until the file is synced. A power cut keeps each sector (512
//!   bytes) as of any moment since then, and the file's length as of another; unwritten bytes read
//!   as zeros. So a batch may be torn, a hole may precede whole batches, a file may be long and
//!   empty, and an unsynced truncation may be undone.
//! - A new, renamed or removed name is on disk once its folder was synced; syncing the file is not
//!   enough. A power cut keeps the first few changes (a journal's order) or any of them
//!   ([`NameOrder`]).
//! - A failed fsync may have written some sectors. The others are lost, though they may remain
//!   readable until the next power cut ([`LostPages`]); a later fsync succeeds.
//! - A failed write may have written a part. A read may return less than requested.
//! - [`SimDisk::kill`] ends the process but not the machine: the page cache remains.
//!
//! Not modelled: bit rot (a test flips bits with a write), stale bytes in place of promised zeros,
//! and torn sectors.

mod clock;
mod content;
mod disk;
mod faults;
mod page_cache;
mod rng;
#[cfg(test)]
mod tests;
mod tree;

use std::sync::Arc;

pub use clock::{SimClock, SimEntropy};
pub use content::LostPages;
pub use disk::SimDisk;
pub use faults::{Faults, Latency};
pub use page_cache::evict;
pub use rng::Rng;
pub use tree::NameOrder;

use super::Os;
use klog_base::Millis;

#[derive(Clone, Debug)]
pub struct SimOs {
    pub disk: SimDisk,
    pub clock: SimClock,
    seed: u64,
}

impl SimOs {
    /// An empty disk, at the time `start`.
    pub fn new(seed: u64, start: Millis) -> SimOs {
        let clock = SimClock::new(start);
        SimOs { disk: SimDisk::new(seed, clock.clone()), clock, seed }
    }

    /// The interface for the code under test.
    pub fn os(&self) -> Os {
        Os {
            disk: Arc::new(self.disk.clone()),
            clock: Arc::new(self.clock.clone()),
            entropy: Arc::new(SimEntropy::new(self.seed)),
        }
    }
}
