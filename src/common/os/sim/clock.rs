//! A clock that only the simulated disk and the test advance, and random bytes from a seed.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use super::rng::Rng;
use crate::{Clock, Entropy};
use klog_base::Millis;

/// A clock that stands still between calls to `advance_us`. Clones share their time.
#[derive(Clone, Debug)]
pub struct SimClock(Arc<AtomicU64>);

impl SimClock {
    pub fn new(start: Millis) -> SimClock {
        SimClock(Arc::new(AtomicU64::new(u64::try_from(start.0).unwrap_or(0) * 1000)))
    }

    pub fn set(&self, time: Millis) {
        self.0.store(u64::try_from(time.0).unwrap_or(0) * 1000, Ordering::Relaxed);
    }

    pub fn advance_us(&self, microseconds: u64) {
        self.0.fetch_add(microseconds, Ordering::Relaxed);
    }
}

impl Clock for SimClock {
    fn now(&self) -> Millis {
        Millis((self.0.load(Ordering::Relaxed) / 1000) as i64)
    }
}

/// Random bytes from a seed.
#[derive(Debug)]
pub struct SimEntropy(Mutex<Rng>);

impl SimEntropy {
    pub fn new(seed: u64) -> SimEntropy {
        SimEntropy(Mutex::new(Rng::new(seed)))
    }
}

impl Entropy for SimEntropy {
    fn fill(&self, out: &mut [u8]) {
        let mut rng = self.0.lock();
        for chunk in out.chunks_mut(8) {
            let bytes = rng.next_u64().to_le_bytes();
            chunk.copy_from_slice(&bytes[..chunk.len()]);
        }
    }
}
