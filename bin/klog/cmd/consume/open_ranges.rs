//! The partitions that klog still reads, and where it stops in each of them.

use std::collections::HashMap;

use klog_base::Millis;
use klog_client::{Admin, ConsumedRecord, Consumer, Isolation, OffsetSpec};

use super::args::Args;
use super::range::OffsetRange;
use super::topics::future_until;
use crate::cluster::{self, Offsets, Partition};
use crate::values;

/// The ranges that are not read to their end yet.
pub struct OpenRanges {
    ranges: HashMap<Partition, OffsetRange>,
    /// Whether the options ask for an end.
    is_bounded: bool,
    /// Set while the time in `--until` is in the future.
    future_end: Option<FutureEnd>,
}

/// Finds the end offsets once a time has come.
struct FutureEnd {
    until: Millis,
    admin: Admin,
    isolation: Isolation,
}

impl OpenRanges {
    /// Starts without partitions.
    pub fn new(args: &Args, admin: &Admin, isolation: Isolation, now: Millis) -> OpenRanges {
        let until = future_until(args.until, now);
        OpenRanges {
            ranges: HashMap::new(),
            is_bounded: args.end || args.until.is_some(),
            future_end: until.map(|until| FutureEnd { until, admin: admin.clone(), isolation }),
        }
    }

    /// Adds a partition.
    pub fn insert(&mut self, partition: Partition, range: OffsetRange) {
        self.ranges.insert(partition, range);
    }

    /// Removes a partition.
    pub fn remove(&mut self, partition: &Partition) {
        self.ranges.remove(partition);
    }

    /// Whether klog has read all partitions to their ends.
    pub fn are_done(&self) -> bool {
        self.is_bounded && self.ranges.is_empty()
    }

    /// Whether the options ask for an end.
    pub fn is_bounded(&self) -> bool {
        self.is_bounded
    }

    /// Looks up the end offsets as soon as the time in `--until` has come.
    ///
    /// # Errors
    /// If the offsets of a partition are unavailable.
    pub async fn find_future_ends(&mut self) -> anyhow::Result<()> {
        let Some(future) = self.future_end.take_if(|future| future.until <= values::now()) else {
            return Ok(());
        };
        let endless = self.ranges.iter().filter(|(_, range)| range.end.is_none());
        let partitions: Vec<Partition> = endless.map(|(partition, _)| partition.clone()).collect();
        let at = |at| cluster::offsets(&future.admin, &partitions, at, future.isolation);
        let latest = at(OffsetSpec::Latest).await?;
        let first_after = at(OffsetSpec::At(future.until)).await?;
        for partition in &partitions {
            let offset = |found: &Offsets| found.get(partition).and_then(|found| found.offset);
            if let Some(range) = self.ranges.get_mut(partition) {
                range.end = offset(&first_after).or(offset(&latest));
            }
        }
        Ok(())
    }

    /// Removes the partitions that `consumer` has read to their ends, and returns them with these
    /// ends. Transaction markers and gaps count as read.
    pub fn remove_finished(&mut self, consumer: &Consumer) -> Vec<(Partition, i64)> {
        let done = self.ranges.extract_if(|(topic, partition), range| {
            consumer.position(topic, *partition).is_some_and(|at| range.is_done_at(at))
        });
        done.filter_map(|(partition, range)| Some((partition, range.end?))).collect()
    }

    /// Cuts off the records behind the end of their range. `run` holds records of one partition. A
    /// batch may reach beyond the end, and records may arrive after their partition was removed.
    pub fn within<'a>(&mut self, run: &'a [ConsumedRecord]) -> &'a [ConsumedRecord] {
        let Some(first) = run.first().filter(|_| self.is_bounded) else { return run };
        let Some(range) = self.ranges.get_mut(&(first.topic.clone(), first.partition)) else {
            return &[];
        };
        if let Some(future) = &self.future_end
            && range.end.is_none()
        {
            let is_after =
                |record: &&ConsumedRecord| record.timestamp.is_some_and(|at| at >= future.until.0);
            range.end = run.iter().find(is_after).map(|record| record.offset);
        }
        let wanted = run.partition_point(|record| !range.is_done_at(record.offset));
        run.get(..wanted).unwrap_or_default()
    }
}
