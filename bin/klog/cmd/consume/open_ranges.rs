//! The partitions that klog still reads, and where it stops in each of them.

use std::collections::HashMap;
use std::ops::Range;

use klog_base::{Millis, Order as _};
use klog_client::{Admin, ConsumedRecord, Consumer, Isolation, OffsetSpec};
use klog_console::cluster::{self, Offsets, Partition};
use klog_console::values;

use super::range::OffsetRange;
use super::topics::{Planner, future_until};

/// The ranges that are not read to their end yet.
pub struct OpenRanges {
    /// The offsets to read of each partition, as of the start of the command or its first
    /// assignment.
    pub planned: HashMap<Partition, OffsetRange>,
    ranges: HashMap<Partition, OffsetRange>,
    /// Whether the options ask for an end.
    is_bounded: bool,
    /// The timestamps to print, if offsets alone do not select the records.
    times: Option<Range<i64>>,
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
    pub fn new(planner: &Planner) -> OpenRanges {
        let Planner { args, admin, config, now, .. } = planner;
        let future_end =
            |until| FutureEnd { until, admin: admin.clone(), isolation: config.isolation };
        OpenRanges {
            planned: HashMap::new(),
            ranges: HashMap::new(),
            is_bounded: args.is_bounded(),
            times: planner.times(),
            future_end: future_until(args.until, *now).map(future_end),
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

    pub fn partitions(&self) -> Vec<Partition> {
        self.ranges.keys().cloned().collect()
    }

    /// The partitions whose range is complete in the log, so that klog waits for no producer.
    pub fn unread(&self) -> Vec<Partition> {
        let complete = self.ranges.iter().filter(|(_, range)| range.is_done_at(range.log_end));
        let mut partitions: Vec<Partition> = complete.map(|(it, _)| it.clone()).collect();
        partitions.order();
        partitions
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
                range.log_end = offset(&latest).unwrap_or(range.log_end);
            }
        }
        Ok(())
    }

    /// The positions of `consumer` in the ranges, if those have ends.
    pub fn positions(&self, consumer: &Consumer) -> Vec<(Partition, i64)> {
        let bounded = self.ranges.keys().take_while(|_| self.is_bounded);
        bounded.filter_map(|it| Some((it.clone(), consumer.position(&it.0, it.1)?))).collect()
    }

    /// Removes the ranges that end at these positions or before, and returns them with their ends.
    /// Transaction markers and gaps count as read.
    pub fn remove_finished(&mut self, positions: &[(Partition, i64)]) -> Vec<(Partition, i64)> {
        let finish = |(partition, position): &(Partition, i64)| {
            let end = self.ranges.get(partition)?.end.filter(|end| position >= end)?;
            self.ranges.remove(partition);
            Some((partition.clone(), end))
        };
        positions.iter().filter_map(finish).collect()
    }

    /// The polled records that are in the ranges, in runs of one partition each.
    pub fn wanted<'a>(&mut self, records: &'a [ConsumedRecord]) -> Vec<&'a [ConsumedRecord]> {
        let mut wanted = Vec::new();
        for run in records.chunk_by(|a, b| a.partition == b.partition && a.topic == b.topic) {
            let run = self.within(run);
            match &self.times {
                Some(times) => {
                    wanted.extend(
                        run.split(|it| it.timestamp.is_some_and(|at| !times.contains(&at))),
                    );
                }
                None => wanted.push(run),
            }
        }
        wanted.retain(|run| !run.is_empty());
        wanted
    }

    /// Cuts off the records after the end of their range. `run` holds records of one partition. A
    /// batch may reach beyond the end, and records may arrive after their partition was removed.
    fn within<'a>(&mut self, run: &'a [ConsumedRecord]) -> &'a [ConsumedRecord] {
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
