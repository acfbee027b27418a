//! A member of a consumer group: follows the assignment, and commits offsets.
//!
//! The member stores the offset of a record only after the reader of stdout has taken the record.
//! So the next member reads all other records again, also after a kill.

use std::collections::{BTreeMap, HashSet};
use std::ops::Range;
use std::time::Duration;

use klog_base::TopicName;
use klog_client::{
    ClientError, CommittedOffset, ConsumeError, ConsumedRecord, Consumer, GroupConsumer,
    GroupError, GroupEvent, GroupProtocol, StartAt,
};
use klog_console::cluster::Partition;
use klog_console::connect::explain;
use klog_console::output::count;
use klog_console::values::{self, StartPosition};

use super::args::Commit;
use super::ledger::{Entry, Ledger};
use super::open_ranges::OpenRanges;
use super::outlet::Outlet;
use super::topics::{Planner, refuse, subscription};

/// The reader of stdout has this time to take the records of revoked partitions.
const REVOCATION_WAIT: Duration = Duration::from_secs(1);

pub struct Member {
    consumer: GroupConsumer,
    planner: Planner,
    /// With the committed offset that each partition had at its assignment.
    assigned: BTreeMap<Partition, Option<i64>>,
    /// Partitions that have started at `--from`. When assigned again, they continue at the
    /// committed offset.
    started: HashSet<Partition>,
    has_joined: bool,
    ledger: Ledger,
    /// The ends of ranges that are read, until the reader has taken their records.
    finished: Vec<(Partition, i64)>,
    has_uncommitted: bool,
}

impl Member {
    /// Looks up the ranges of the partitions, and joins the group.
    ///
    /// # Errors
    /// If a topic or offset does not exist, or the cluster does not answer.
    pub async fn join(planner: &Planner, open: &mut OpenRanges) -> anyhow::Result<Member> {
        let Planner { args, client, config, .. } = planner;
        // Without an end, a pattern may match later topics only.
        if !args.regex || open.is_bounded() {
            let partitions = planner.partitions().await?;
            if needs_ranges(planner, open) {
                open.planned = planner.start_ranges(&partitions).await?;
            }
        }
        Ok(Member {
            consumer: GroupConsumer::new(client, config.clone(), subscription(args)?)?,
            planner: planner.clone(),
            assigned: BTreeMap::new(),
            started: HashSet::new(),
            has_joined: false,
            ledger: Ledger::default(),
            finished: Vec::new(),
            has_uncommitted: false,
        })
    }

    pub fn reader(&self) -> &Consumer {
        self.consumer.reader()
    }

    pub fn partitions(&self) -> Vec<Partition> {
        self.assigned.keys().cloned().collect()
    }

    /// The offset that the group had committed when this member got the partition.
    pub fn committed_at_start(&self, partition: &Partition) -> Option<i64> {
        *self.assigned.get(partition)?
    }

    pub fn has_joined(&self) -> bool {
        self.has_joined
    }

    /// The reason why the member has no partitions; `None` if it has some.
    pub fn why_waiting(&self) -> Option<String> {
        if !self.assigned.is_empty() {
            return None;
        }
        let group = &self.planner.config.group;
        let id = group.id.as_deref().unwrap_or_default();
        Some(if self.has_joined {
            format!("group {id}: waiting for a partition, other members have them all")
        } else if group.protocol == GroupProtocol::Classic {
            format!("joining group {id}: the broker waits for other members")
        } else {
            format!("joining group {id}")
        })
    }

    /// Commits as `--commit` says, and waits up to `wait` for records. `None` after a change of the
    /// assignment.
    ///
    /// # Errors
    /// If reading fails, or the group refuses the member.
    pub async fn poll(
        &mut self,
        wait: Duration,
        open: &mut OpenRanges,
        outlet: &Outlet,
    ) -> anyhow::Result<Option<Vec<ConsumedRecord>>> {
        let polled = self.next_event(wait, open, outlet).await;
        outlet.hold(false);
        polled
    }

    async fn next_event(
        &mut self,
        wait: Duration,
        open: &mut OpenRanges,
        outlet: &Outlet,
    ) -> anyhow::Result<Option<Vec<ConsumedRecord>>> {
        self.store_taken(outlet);
        if std::mem::take(&mut self.has_uncommitted) {
            self.commit(false).await?;
        }
        match self.consumer.poll(wait).await {
            Ok(GroupEvent::Records(records)) => return Ok(Some(records)),
            Ok(GroupEvent::Assigned(added)) => self.start_partitions(added, open).await?,
            Ok(GroupEvent::Revoked(revoked)) => {
                // The caller reports a reader that has left.
                let _ = outlet.until(REVOCATION_WAIT, Outlet::is_empty).await;
                self.store_taken(outlet);
                for partition in &revoked {
                    // `--from` has moved the partition, even if the reader has taken no record.
                    if let Some(offset) = self.ledger.first_untaken(partition) {
                        self.store(partition, CommittedOffset::at(offset));
                    }
                    self.remove(partition, open, outlet);
                }
                tracing::info!("revoked {}", list(&revoked));
                self.commit(true).await?;
            }
            Ok(GroupEvent::Lost(lost)) => {
                tracing::warn!(
                    "the group has reassigned {}: other members may read some records again",
                    count(lost.len(), "partition")
                );
                lost.iter().for_each(|partition| self.remove(partition, open, outlet));
            }
            // After the deletion of a topic, the group assigns the remaining partitions.
            Err(ConsumeError::Client(
                cause @ (ClientError::UnknownTopic { .. } | ClientError::UnknownPartition { .. }),
            )) => tracing::warn!("{cause}"),
            Err(cause) => return Err(explain(cause)),
        }
        Ok(None)
    }

    /// Whether the reader of stdout has taken nothing for `max.poll.interval.ms`. The member then
    /// stops polling, so that the group gives its partitions to others.
    pub fn is_stuck(&self, outlet: &Outlet) -> bool {
        outlet.stalled_for() >= self.planner.config.group.max_poll_interval
    }

    /// Commits and takes part in rebalances, but reads no records.
    ///
    /// # Errors
    /// As [`Self::poll`].
    pub async fn stay(&mut self, open: &mut OpenRanges, outlet: &Outlet) -> anyhow::Result<()> {
        if self.is_stuck(outlet) {
            // The next poll tells whether the waiting records are still this member's.
            outlet.hold(true);
            return Ok(());
        }
        let partitions = self.partitions();
        self.reader().pause(&partitions);
        let polled = self.poll(Duration::ZERO, open, outlet).await;
        self.reader().resume(&partitions);
        assert!(!matches!(&polled, Ok(Some(records)) if !records.is_empty()));
        polled.map(drop)
    }

    /// Starts to read assigned partitions: at `--from` the first time, else at the committed
    /// offset.
    async fn start_partitions(
        &mut self,
        added: Vec<(TopicName, i32, Option<CommittedOffset>)>,
        open: &mut OpenRanges,
    ) -> anyhow::Result<()> {
        self.has_joined = true;
        let mut keys = Vec::new();
        for (topic, number, committed) in added {
            keys.push((topic.clone(), number));
            self.assigned.insert((topic, number), committed.map(|at| at.offset));
        }
        tracing::info!("assigned {}", list(&keys));
        if needs_ranges(&self.planner, open) {
            let new = keys.iter().filter(|key| !open.planned.contains_key(*key));
            let new: Vec<Partition> = new.cloned().collect();
            let reset = self.planner.config.offset_reset;
            let (found, out_of_range) = self.planner.ranges(reset, &new, values::now()).await?;
            refuse(out_of_range)?;
            open.planned.extend(found);
        }
        for key in keys {
            let Some(range) = open.planned.get(&key).copied() else { continue };
            let mut start = self.committed_at_start(&key);
            if has_from(&self.planner) && self.started.insert(key.clone()) {
                self.consumer.seek(&key.0, key.1, StartAt::Offset(range.start)).map_err(explain)?;
                start = Some(range.start);
            }
            // A committed offset after the end is out of range: the consumer applies --reset.
            let is_beyond = self.planner.args.end && start > range.end;
            if is_beyond || !start.is_some_and(|start| range.is_done_at(start)) {
                open.insert(key, range);
            }
        }
        Ok(())
    }

    fn remove(&mut self, partition: &Partition, open: &mut OpenRanges, outlet: &Outlet) {
        self.assigned.remove(partition);
        open.remove(partition);
        let untaken = self.forget(partition);
        // The next owner prints these records, but -n has counted them.
        if self.planner.args.max_messages.is_none() {
            untaken.into_iter().for_each(|end| outlet.withdraw(end));
        }
    }

    /// Commits no offset of the partition's records in the outlet. Returns the ends of their
    /// numbers.
    pub fn forget(&mut self, partition: &Partition) -> Vec<u64> {
        self.finished.retain(|(finished, _)| finished != partition);
        self.ledger.remove(partition).iter().map(Entry::end).collect()
    }

    /// Notes that `run`, records of one partition, has gone to the outlet with these `numbers`.
    pub fn on_sent(&mut self, run: &[ConsumedRecord], numbers: Range<u64>) {
        let Some(first) = run.first() else { return };
        let partition = (first.topic.clone(), first.partition);
        let records = run.iter().map(|record| (record.offset, record.leader_epoch)).collect();
        self.ledger.add(Entry { partition, first: numbers.start, records });
    }

    /// Follows a poll whose records have all gone to the outlet. Markers and gaps after the records
    /// count as read once the reader has taken the records. `finished`: the ranges that the poll has
    /// ended; `None` if ranges have no ends.
    pub fn on_all_sent(&mut self, finished: Option<Vec<(Partition, i64)>>, outlet: &Outlet) {
        match finished {
            Some(finished) => self.finished.extend(finished),
            None if outlet.is_empty() => {
                self.store_taken(outlet);
                self.consumer.store_all();
                self.has_uncommitted = true;
            }
            None => {}
        }
    }

    fn store_taken(&mut self, outlet: &Outlet) {
        for (partition, next) in self.ledger.settle(outlet.taken()) {
            self.store(&partition, next);
        }
        for (partition, end) in std::mem::take(&mut self.finished) {
            if self.ledger.has(&partition) {
                self.finished.push((partition, end));
            } else {
                self.store(&partition, CommittedOffset::at(end));
            }
        }
    }

    fn store(&mut self, (topic, partition): &Partition, next: CommittedOffset) {
        self.consumer.store(topic, *partition, next);
        self.has_uncommitted = true;
    }

    /// Commits as `--commit` says. `now`: also waits for an asynchronous commit.
    ///
    /// A member that the group has removed cannot commit. The next poll reports the lost
    /// partitions.
    async fn commit(&self, now: bool) -> anyhow::Result<()> {
        let committed = match self.planner.args.commit {
            Some(Commit::Async) if !now => {
                self.consumer.commit_soon();
                return Ok(());
            }
            Some(Commit::Sync | Commit::Async) => self.consumer.commit().await,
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

    /// Commits the offsets of the records that the reader has taken, and leaves the group.
    ///
    /// # Errors
    /// If the offsets cannot be committed.
    pub async fn leave(mut self, outlet: &Outlet) -> anyhow::Result<()> {
        self.store_taken(outlet);
        let committed = match self.planner.args.commit {
            Some(Commit::Sync | Commit::Async) => self.consumer.commit().await,
            _ => Ok(()),
        };
        let closed = self.consumer.close().await;
        committed.and(closed).map_err(not_committed)
    }
}

/// Formats partitions as `t[0] t[1]`.
fn list(partitions: &[Partition]) -> String {
    let each = partitions.iter().map(|(topic, partition)| format!("{topic}[{partition}]"));
    each.collect::<Vec<_>>().join(" ")
}

/// Whether `--from` overrides the committed offsets.
fn has_from(planner: &Planner) -> bool {
    !matches!(planner.args.from, None | Some(StartPosition::Stored))
}

fn needs_ranges(planner: &Planner, open: &OpenRanges) -> bool {
    open.is_bounded() || has_from(planner)
}

fn not_committed(cause: GroupError) -> anyhow::Error {
    explain(ConsumeError::from(cause))
        .context("the last offsets were not committed: the group may read printed records again")
}
