//! Reads the partitions that a group assigns, and commits offsets.
//!
//! The order is always: print, flush, store, commit. klog never stores the offset of a record that
//! it has not flushed, so after a kill the next member reads that record again.

use std::collections::{HashMap, HashSet};
use std::time::Instant;

use klog_base::TopicName;
use klog_client::{
    Admin, Client, ClientError, CommittedOffset, ConsumeError, ConsumedRecord, ConsumerConfig,
    GroupConsumer, GroupError, GroupEvent, GroupProtocol, StartAt,
};

use super::args::{Args, Commit};
use super::open_ranges::OpenRanges;
use super::partition_reader::POLL_TIMEOUT;
use super::print::{Printer, view};
use super::range::OffsetRange;
use super::topics::{partitions, ranges, refuse, start_ranges, subscription};
use crate::cluster::Partition;
use crate::connect::explain;
use crate::output::{Progress, count};
use crate::signals::Signals;
use crate::values::{self, StartPosition};

/// A member of a consumer group.
pub struct GroupReader {
    /// `None` after the member has left the group.
    consumer: Option<GroupConsumer>,
    args: Args,
    config: ConsumerConfig,
    admin: Admin,
    open: OpenRanges,
    /// The offsets to read of each partition, as of the start of the command or the first
    /// assignment.
    ranges: HashMap<Partition, OffsetRange>,
    /// Partitions that have started at `--from`. When assigned again, they continue at the
    /// committed offset.
    started: HashSet<Partition>,
    assigned: HashSet<Partition>,
    /// Offsets of printed records that are not stored yet.
    printed: HashMap<Partition, CommittedOffset>,
}

impl GroupReader {
    /// Joins the group.
    ///
    /// # Errors
    /// If a topic or offset does not exist, or the cluster does not answer.
    pub async fn start(
        args: &Args,
        client: &Client,
        config: ConsumerConfig,
    ) -> anyhow::Result<GroupReader> {
        let admin = Admin::new(client);
        let now = values::now();
        let open = OpenRanges::new(args, &admin, config.isolation, now);
        let mut known = HashMap::new();
        // Without an end, a pattern may match later topics only.
        if !args.regex || open.is_bounded() {
            let partitions = partitions(args, &admin).await?;
            if needs_ranges(args, &open) {
                known = start_ranges(args, &admin, &config, &partitions, now).await?;
            }
        }
        let consumer = GroupConsumer::new(client, config.clone(), subscription(args)?)?;
        Ok(GroupReader {
            consumer: Some(consumer),
            args: args.clone(),
            config,
            admin,
            open,
            ranges: known,
            started: HashSet::new(),
            assigned: HashSet::new(),
            printed: HashMap::new(),
        })
    }

    /// Prints records until all assigned partitions are at their ends, `printer` is full, or a
    /// signal arrives. With `shown`, a spinner explains why there are no partitions yet.
    ///
    /// # Errors
    /// If reading or writing fails, or the group refuses the member.
    pub async fn print_all(
        &mut self,
        printer: &mut Printer,
        signals: &mut Signals,
        shown: bool,
    ) -> anyhow::Result<()> {
        let (mut waiting, mut has_joined) = (None, false);
        while !printer.is_full() && !self.is_done() {
            let Some(consumer) = &self.consumer else { return Ok(()) };
            if self.assigned.is_empty() {
                let (since, spinner) =
                    waiting.get_or_insert_with(|| (Instant::now(), Progress::of_time(shown, None)));
                spinner.time_goes(since.elapsed(), || self.why_waiting(has_joined));
            } else {
                waiting = None;
            }
            let polled = tokio::select! {
                polled = consumer.poll(POLL_TIMEOUT) => polled,
                _ = signals.wait() => return Ok(()),
            };
            match polled {
                Ok(polled) => {
                    has_joined |= matches!(polled, GroupEvent::Assigned(_));
                    self.on_polled(polled, printer).await?;
                }
                // After the deletion of a topic, the group assigns the remaining partitions.
                Err(ConsumeError::Client(
                    cause @ (ClientError::UnknownTopic { .. }
                    | ClientError::UnknownPartition { .. }),
                )) => tracing::warn!("{cause}"),
                Err(cause) => return Err(explain(cause)),
            }
        }
        Ok(())
    }

    fn why_waiting(&self, has_joined: bool) -> String {
        let group = self.config.group.id.as_deref().unwrap_or_default();
        match has_joined {
            true => format!("group {group}: waiting for a partition, other members have them all"),
            false if self.config.group.protocol != GroupProtocol::Classic => {
                format!("joining group {group}")
            }
            false => format!("joining group {group}: the broker waits 3 s for more members"),
        }
    }

    fn is_done(&self) -> bool {
        !self.assigned.is_empty() && self.open.are_done()
    }

    async fn on_polled(&mut self, polled: GroupEvent, printer: &mut Printer) -> anyhow::Result<()> {
        match polled {
            GroupEvent::Records(records) => {
                printer.prepare(&records).await;
                printer.check_registry()?;
                let is_complete = self.print(&records, printer)?;
                printer.flush()?;
                self.open.find_future_ends().await?;
                self.store(is_complete, printer);
                self.commit(false).await
            }
            GroupEvent::Assigned(added) => self.start_partitions(added).await,
            GroupEvent::Revoked(revoked) => {
                printer.finish()?;
                self.store(true, printer);
                let committed = self.commit(true).await;
                revoked.iter().for_each(|partition| self.remove(partition));
                tracing::info!("revoked {}", list(&revoked));
                committed
            }
            GroupEvent::Lost(lost) => {
                tracing::warn!(
                    "the group has reassigned {}: other members may read some records again",
                    count(lost.len(), "partition")
                );
                lost.iter().for_each(|partition| self.remove(partition));
                Ok(())
            }
        }
    }

    /// Starts to read assigned partitions: at `--from` the first time, else at the committed
    /// offset.
    async fn start_partitions(
        &mut self,
        added: Vec<(TopicName, i32, Option<CommittedOffset>)>,
    ) -> anyhow::Result<()> {
        let keys: Vec<Partition> = added.iter().map(|(topic, p, _)| (topic.clone(), *p)).collect();
        tracing::info!("assigned {}", list(&keys));
        if needs_ranges(&self.args, &self.open) {
            let new: Vec<Partition> =
                keys.iter().filter(|key| !self.ranges.contains_key(*key)).cloned().collect();
            let (reset, now) = (self.config.offset_reset, values::now());
            let (found, out_of_range) =
                ranges(&self.args, &self.admin, &self.config, reset, &new, now).await?;
            refuse(out_of_range)?;
            self.ranges.extend(found);
        }
        let has_from = has_from(&self.args);
        for (key, (.., committed)) in keys.into_iter().zip(added) {
            self.assigned.insert(key.clone());
            let Some(range) = self.ranges.get(&key).copied() else { continue };
            let seeks = has_from && self.started.insert(key.clone());
            if let (true, Some(consumer)) = (seeks, &self.consumer) {
                consumer.seek(&key.0, key.1, StartAt::Offset(range.start)).map_err(explain)?;
            }
            let start = if seeks { Some(range.start) } else { committed.map(|at| at.offset) };
            // A committed offset behind the end is out of range: the consumer applies --reset.
            let is_beyond = self.args.end && start > range.end;
            if is_beyond || !start.is_some_and(|start| range.is_done_at(start)) {
                self.open.insert(key, range);
            }
        }
        Ok(())
    }

    /// Returns whether klog has printed all records, or has excluded the others on purpose.
    fn print(&mut self, records: &[ConsumedRecord], printer: &mut Printer) -> anyhow::Result<bool> {
        for run in records.chunk_by(|a, b| a.partition == b.partition && a.topic == b.topic) {
            let wanted = self.open.within(run);
            let mut printed = 0;
            while printed < wanted.len() && !printer.is_full() {
                printer.print(&view(&wanted[printed]))?;
                printed += 1;
            }
            if let Some(last) = wanted[..printed].last() {
                let leader_epoch = last.leader_epoch;
                let next = CommittedOffset { leader_epoch, ..CommittedOffset::at(last.offset + 1) };
                self.printed.insert((last.topic.clone(), last.partition), next);
            }
            if printed < wanted.len() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Stores the offsets of flushed records. `is_complete`: klog has printed all polled records,
    /// so markers and gaps behind them count as read.
    fn store(&mut self, is_complete: bool, printer: &Printer) {
        let Some(consumer) = &self.consumer else { return };
        if is_complete {
            for (partition, end) in self.open.remove_finished(consumer.reader()) {
                self.printed.insert(partition, CommittedOffset::at(end));
            }
        }
        if printer.has_unprinted_rows() {
            return;
        }
        for ((topic, partition), next) in self.printed.drain() {
            consumer.store(&topic, partition, next);
        }
        if is_complete && !self.open.is_bounded() {
            consumer.store_all();
        }
    }

    /// Commits as `--commit` says. `now`: also waits for an asynchronous commit.
    ///
    /// A member that the group has removed cannot commit. The next poll reports the lost
    /// partitions.
    async fn commit(&self, now: bool) -> anyhow::Result<()> {
        let Some(consumer) = &self.consumer else { return Ok(()) };
        let committed = match self.args.commit {
            Some(Commit::Async) if !now => {
                consumer.commit_soon();
                return Ok(());
            }
            Some(Commit::Sync | Commit::Async) => consumer.commit().await,
            _ => return Ok(()), // The consumer commits automatically, or not at all.
        };
        match committed {
            Err(cause @ GroupError::NotMember) => {
                tracing::warn!("{cause}");
                Ok(())
            }
            committed => committed.map_err(not_committed),
        }
    }

    fn remove(&mut self, partition: &Partition) {
        self.assigned.remove(partition);
        self.open.remove(partition);
        self.printed.remove(partition);
    }

    /// Commits the offsets of printed records and leaves the group. After a failure, klog commits
    /// only the offsets stored before it.
    ///
    /// # Errors
    /// If the last records cannot be written or their offsets cannot be committed.
    pub async fn leave(&mut self, printer: &mut Printer, failed: bool) -> anyhow::Result<()> {
        let written = if failed { Ok(()) } else { printer.finish() };
        if written.is_ok() && !failed {
            self.store(false, printer);
        }
        let Some(consumer) = self.consumer.take() else { return written };
        let committed = match self.args.commit {
            Some(Commit::Sync | Commit::Async) => consumer.commit().await,
            _ => Ok(()),
        };
        let closed = consumer.close().await;
        written.and(committed.and(closed).map_err(not_committed))
    }
}

/// Formats partitions as `t[0] t[1]`.
fn list(partitions: &[Partition]) -> String {
    let each = partitions.iter().map(|(topic, partition)| format!("{topic}[{partition}]"));
    each.collect::<Vec<_>>().join(" ")
}

/// Whether `--from` overrides the committed offsets.
fn has_from(args: &Args) -> bool {
    !matches!(args.from, None | Some(StartPosition::Stored))
}

fn needs_ranges(args: &Args, open: &OpenRanges) -> bool {
    open.is_bounded() || has_from(args)
}

fn not_committed(cause: GroupError) -> anyhow::Error {
    explain(ConsumeError::from(cause))
        .context("the last offsets were not committed: the group may read printed records again")
}
