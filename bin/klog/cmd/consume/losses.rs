//! Counts the records that were deleted before klog could read them.

use std::collections::BTreeSet;

use anyhow::anyhow;
use klog_client::PositionReset;
use klog_console::cluster::Partition;
use klog_console::omissions;
use klog_console::output::{by_topic, count, in_short};

#[derive(Default)]
pub struct Losses {
    /// Markers and gaps have offsets too, so there may have been fewer records.
    offsets: u64,
    partitions: BTreeSet<Partition>,
}

impl Losses {
    /// Counts the offsets before `end` that a reset has skipped.
    pub fn add(&mut self, reset: &PositionReset, end: Option<i64>) {
        if let skipped @ 1.. = skipped(reset.from, reset.to, end) {
            self.offsets = self.offsets.saturating_add(skipped);
            self.partitions.insert((reset.topic.clone(), reset.partition));
        }
    }

    /// Adds the losses to the command's omissions.
    pub fn report(&self) {
        if self.offsets > 0 {
            let partitions = in_short(&by_topic(&Vec::from_iter(self.partitions.iter().cloned())));
            omissions::add(anyhow!(
                "skipped up to {} of {partitions}: retention, a trim or a deletion came first",
                count(self.offsets, "record")
            ));
        }
    }
}

/// A jump backwards leads into a recreated topic, and leaves the rest of the range behind.
fn skipped(from: i64, to: i64, end: Option<i64>) -> u64 {
    let lost_until = match end {
        Some(end) if to < from => end,
        Some(end) => to.min(end),
        None => to,
    };
    u64::try_from(lost_until.saturating_sub(from)).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::skipped;

    #[test]
    fn losses_count_only_offsets_within_the_range() {
        assert_eq!(skipped(10, 40, None), 30);
        assert_eq!(skipped(10, 40, Some(25)), 15);
        assert_eq!(skipped(30, 40, Some(25)), 0);
        assert_eq!(skipped(10, 0, Some(25)), 15);
        assert_eq!(skipped(30, 0, Some(25)), 0);
        assert_eq!(skipped(10, 0, None), 0);
    }
}
