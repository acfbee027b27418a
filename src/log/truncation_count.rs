//! Tells work that runs without the log's lock whether the log was truncated since it was planned.
//! Offsets and file positions may then mean other records.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The number of truncations of a log.
#[derive(Debug, Default)]
pub(crate) struct TruncationCount(Arc<AtomicU64>);

impl TruncationCount {
    /// Call this before a truncation changes any file.
    pub(crate) fn increment(&self) {
        self.0.fetch_add(1, Ordering::SeqCst);
    }

    /// The count for a plan.
    pub(crate) fn seen(&self) -> SeenTruncations {
        SeenTruncations { count: self.0.clone(), seen: self.0.load(Ordering::SeqCst) }
    }
}

/// The number of truncations when a plan was made.
#[derive(Clone, Debug)]
pub struct SeenTruncations {
    count: Arc<AtomicU64>,
    seen: u64,
}

impl SeenTruncations {
    /// Whether the log was truncated since. A false result is final only under the log's lock.
    pub fn is_outdated(&self) -> bool {
        self.count.load(Ordering::SeqCst) != self.seen
    }
}
