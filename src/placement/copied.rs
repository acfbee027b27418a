//! The progress of the copies.

use std::collections::{BTreeMap, BTreeSet};

use klog_client::Admin;

use super::plan::Move;
use crate::output::{Progress, count};

pub struct Copied<'a> {
    admin: &'a Admin,
    progress: Progress,
    /// `false` if nobody sees the bar. Its numbers need requests to the brokers.
    is_shown: bool,
    bytes: u64,
}

impl Copied<'_> {
    pub fn new(admin: &Admin, total: i64, is_shown: bool) -> Copied<'_> {
        let total = u64::try_from(total).unwrap_or_default();
        Copied { admin, progress: Progress::bytes(is_shown, Some(total)), is_shown, bytes: 0 }
    }

    /// Shows the sizes of the new replicas. `left` partitions still move.
    pub async fn show(&mut self, moves: impl Iterator<Item = &Move>, left: usize) {
        if !self.is_shown {
            return;
        }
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
            let dirs = self.admin.describe_log_dirs_of(broker).await.unwrap_or_default();
            let found = dirs.iter().flat_map(|dir| &dir.partitions);
            let copies = found.filter(|it| partitions.contains(&(it.topic.as_str(), it.partition)));
            bytes += copies.map(|it| u64::try_from(it.size_bytes).unwrap_or_default()).sum::<u64>();
        }
        let more = bytes.saturating_sub(self.bytes);
        self.bytes += more;
        self.progress.advance_to(more, || format!("{} left", count(left, "partition")));
    }
}
