//! Work that has to happen before a partition can be read, and that may wait for the disk.

use std::sync::Arc;

use crate::Node;
use klog_log::{Prefetch, SegmentCheck};
use klog_partition::Partition;

/// Preparation for reading one partition.
pub(crate) enum Preparation {
    /// Check data from before the start.
    Check(Arc<Partition>, Box<SegmentCheck>),
    /// Load data into the page cache.
    Load(Prefetch),
}

impl Preparation {
    /// The approximate number of bytes that the fetch will then read.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Preparation::Check(_, check) => usize::try_from(check.bytes()).unwrap_or(usize::MAX),
            Preparation::Load(prefetch) => prefetch.bytes(),
        }
    }

    /// Does the work. Blocking. Returns whether the fetch can go on. It can after damage was found:
    /// the partition is then offline, and the fetch returns this error.
    fn run(&self) -> bool {
        match self {
            Preparation::Check(partition, check) => {
                partition.check(check).is_ok() || partition.is_damaged()
            }
            Preparation::Load(prefetch) => {
                prefetch.load();
                true
            }
        }
    }
}

/// Prepares several partitions on the blocking pool. Returns whether the fetch can go on.
pub(crate) async fn prepare(node: &Node, todo: Vec<Preparation>) -> bool {
    let has_checks = todo.iter().any(|first| matches!(first, Preparation::Check(..)));
    let _permit = if has_checks { node.check_permits.acquire().await.ok() } else { None };
    let run = move || todo.iter().all(Preparation::run);
    klog_os::blocking(run).await.unwrap_or(false)
}
