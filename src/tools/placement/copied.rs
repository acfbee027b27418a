//! Measures the progress of copies between brokers.

use std::collections::{BTreeMap, BTreeSet};

use klog_client::Admin;

use crate::plan::Move;

/// The size of the new replicas so far.
pub(crate) async fn copied_bytes(admin: &Admin, moves: &[&Move]) -> u64 {
    let mut wanted: BTreeMap<i32, BTreeSet<(&str, i32)>> = BTreeMap::new();
    for one in moves {
        let (topic, partition) = &one.partition;
        for broker in one.added() {
            wanted.entry(broker).or_default().insert((topic.as_str(), *partition));
        }
    }
    let mut bytes = 0;
    for (broker, partitions) in wanted {
        // A broker that does not answer now has its number in the next frame.
        let dirs = admin.describe_log_dirs_of(broker).await.unwrap_or_default();
        let found = dirs.iter().flat_map(|dir| &dir.partitions);
        let copies = found.filter(|it| partitions.contains(&(it.topic.as_str(), it.partition)));
        bytes += copies.map(|it| u64::try_from(it.size_bytes).unwrap_or_default()).sum::<u64>();
    }
    bytes
}
