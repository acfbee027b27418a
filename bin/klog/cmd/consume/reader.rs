//! Reads partitions, with or without a consumer group, until the options or a signal end it.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::anyhow;
use klog_client::{ConsumedRecord, Consumer, OffsetSpec, StartAt};
use klog_console::cluster::{self, Partition};
use klog_console::connect::explain;
use klog_console::exit::{Ended, advise};
use klog_console::output::Progress;
use klog_console::signals::Signals;

use super::args::Commit;
use super::losses::Losses;
use super::member::Member;
use super::open_ranges::OpenRanges;
use super::outlet::Outlet;
use super::print::Printer;
use super::tail;
use super::topics::{Planner, and_others, subscription};

/// How long a poll waits for records. klog notices after a poll that a partition is at its end.
pub const POLL_TIMEOUT: Duration = Duration::from_millis(100);
/// Without a spinner, klog explains a longer wait for the group.
const JOIN_PATIENCE: Duration = Duration::from_secs(5);

/// The owner of the partitions.
enum Source {
    /// The partitions that the arguments name.
    Named(Consumer),
    /// The partitions that a group assigns.
    Group(Box<Member>),
}

impl Source {
    fn consumer(&self) -> &Consumer {
        match self {
            Source::Named(consumer) => consumer,
            Source::Group(member) => member.reader(),
        }
    }

    fn member(&self) -> Option<&Member> {
        match self {
            Source::Named(_) => None,
            Source::Group(member) => Some(member),
        }
    }
}

pub struct Reader {
    source: Source,
    planner: Planner,
    open: OpenRanges,
    /// The records of `--tail`, until they are printed.
    newest: Vec<ConsumedRecord>,
    losses: Losses,
    /// When a position or the assignment last changed, or klog last waited for its own reader.
    quiet_since: Instant,
    /// The sum of the positions in the open ranges, after the last poll.
    positions: i64,
    /// Whether `--idle` has ended the reading.
    is_idle: bool,
    shows_progress: bool,
    spinner: Option<Progress>,
    has_explained_wait: bool,
}

impl Reader {
    /// Looks up where each partition starts and ends, and starts to fetch or joins the group.
    ///
    /// # Errors
    /// If a topic, partition or offset does not exist, or the cluster does not answer.
    pub async fn start(planner: Planner, shows_progress: bool) -> anyhow::Result<Reader> {
        let Planner { args, client, config, .. } = &planner;
        let mut open = OpenRanges::new(&planner);
        let mut newest = Vec::new();
        let source = if config.group.id.is_some() {
            Source::Group(Box::new(Member::join(&planner, &mut open).await?))
        } else {
            let partitions = planner.partitions().await?;
            open.planned = planner.start_ranges(&partitions).await?;
            if let Some(wanted) = args.tail {
                newest = tail::newest(&planner, &open.planned, wanted).await?;
            }
            let mut assigned = Vec::new();
            for (partition, range) in open.planned.clone() {
                if !range.is_done_at(range.start) {
                    assigned.push((partition.0.clone(), partition.1, StartAt::Offset(range.start)));
                    open.insert(partition, range);
                }
            }
            let consumer = Consumer::new(client, config.clone());
            consumer.assign(&assigned);
            if !open.is_bounded() && args.partition.is_empty() {
                consumer.follow(subscription(args)?, &partitions, client.config().metadata_max_age);
            }
            Source::Named(consumer)
        };
        Ok(Reader {
            source,
            planner,
            open,
            newest,
            losses: Losses::default(),
            quiet_since: Instant::now(),
            positions: 0,
            is_idle: false,
            shows_progress,
            spinner: None,
            has_explained_wait: false,
        })
    }

    /// Prints records, and then leaves the group.
    ///
    /// # Errors
    /// If reading, writing or committing fails.
    pub async fn run(mut self, printer: &mut Printer, signals: &mut Signals) -> anyhow::Result<()> {
        let reading = async {
            let read = self.read(printer).await;
            // The records before a failure are still due.
            while read.is_err() && !printer.outlet.is_empty() && printer.outlet.check().is_ok() {
                let _ = self.wait_for_reader(&printer.outlet, Outlet::is_empty).await;
            }
            read
        };
        let read = tokio::select! {
            read = reading => read,
            _ = signals.wait() => Ok(()),
        };
        self.spinner = None;
        printer.outlet.close().await;
        self.losses.report();
        let Source::Group(member) = self.source else { return read };
        let left = member.leave(&printer.outlet).await;
        first_failure(read, left)
    }

    async fn read(&mut self, printer: &mut Printer) -> anyhow::Result<()> {
        let newest = std::mem::take(&mut self.newest);
        self.print(&[&newest], printer).await?;
        let commits_each = self.planner.args.commit == Some(Commit::Sync);
        loop {
            if self.is_done() || printer.is_full() {
                // A rebalance meanwhile may leave records to be read again.
                if self.wait_for_reader(&printer.outlet, Outlet::is_empty).await? {
                    return Ok(());
                }
                continue;
            }
            printer.outlet.check()?;
            let is_stuck = self.source.member().is_some_and(|it| it.is_stuck(&printer.outlet));
            let may_read =
                if commits_each || is_stuck { Outlet::is_empty } else { Outlet::has_room };
            if may_read(&printer.outlet) {
                self.read_batch(printer).await?;
            } else {
                self.wait_for_reader(&printer.outlet, may_read).await?;
            }
        }
    }

    fn is_done(&self) -> bool {
        let is_waiting = self.source.member().is_some_and(|it| it.why_waiting().is_some());
        !is_waiting && (self.is_idle || self.open.are_done())
    }

    /// Waits briefly for `condition`, and returns whether it holds.
    async fn wait_for_reader(
        &mut self,
        outlet: &Outlet,
        condition: fn(&Outlet) -> bool,
    ) -> anyhow::Result<bool> {
        let holds = outlet.until(POLL_TIMEOUT, condition).await?;
        if !holds && let Source::Group(member) = &mut self.source {
            self.is_idle = false;
            member.stay(&mut self.open, outlet).await?;
        }
        self.quiet_since = Instant::now();
        Ok(holds)
    }

    async fn read_batch(&mut self, printer: &mut Printer) -> anyhow::Result<()> {
        let polled = match &mut self.source {
            Source::Named(consumer) => Some(consumer.poll(POLL_TIMEOUT).await.map_err(explain)?),
            Source::Group(member) => {
                member.poll(POLL_TIMEOUT, &mut self.open, &printer.outlet).await?
            }
        };
        let Some(records) = polled else { return self.check_patience().await };
        // A position that is reset after this line shows in the next batch.
        let positions = self.open.positions(self.source.consumer());
        self.note_resets();
        let runs = self.open.wanted(&records);
        let is_all_sent = self.print(&runs, printer).await?;
        self.open.find_future_ends().await?;
        let finished = self.open.remove_finished(&positions);
        if is_all_sent && let Source::Group(member) = &mut self.source {
            member.on_all_sent(self.open.is_bounded().then_some(finished), &printer.outlet);
        }
        let sum = positions.iter().fold(0, |sum, (_, at)| at.wrapping_add(sum));
        if std::mem::replace(&mut self.positions, sum) != sum || !runs.is_empty() {
            self.quiet_since = Instant::now();
        }
        self.check_patience().await
    }

    /// Sends runs of records to the outlet. Returns whether all have gone there.
    async fn print(
        &mut self,
        runs: &[&[ConsumedRecord]],
        printer: &mut Printer,
    ) -> anyhow::Result<bool> {
        let records = || runs.iter().copied().flatten();
        printer.prepare(records()).await?;
        let (text, failure) = printer.print(&mut records());
        if let Source::Group(member) = &mut self.source {
            let mut start = 0;
            for run in runs {
                let end = text.ends.len().min(start + run.len());
                member.on_sent(&run[..end - start], printer.outlet.send(&text, start..end));
                start = end;
            }
        } else {
            printer.outlet.send_all(&text);
        }
        failure.map(|()| text.ends.len() == runs.iter().map(|run| run.len()).sum::<usize>())
    }

    /// Counts the records that were deleted before klog could read them.
    fn note_resets(&mut self) {
        for reset in self.source.consumer().take_resets() {
            let partition = (reset.topic.clone(), reset.partition);
            let committed = self.source.member().and_then(|it| it.committed_at_start(&partition));
            if self.planner.args.reset.is_none() || committed != Some(reset.from) {
                let end = self.open.planned.get(&partition).and_then(|range| range.end);
                self.losses.add(&reset, end);
                // The rest of the range is gone with its topic.
                if reset.to < reset.from && end.is_some_and(|end| reset.from <= end) {
                    self.open.remove(&partition);
                }
            }
            // In a recreated topic, the offsets of the old one would skip records.
            if let Source::Group(member) = &mut self.source {
                member.forget(&partition);
            }
        }
    }

    /// Ends a wait that `--idle` or `--timeout` limits.
    async fn check_patience(&mut self) -> anyhow::Result<()> {
        let args = &self.planner.args;
        let timeout = args.client.timeout();
        if let Some(why) = self.source.member().and_then(Member::why_waiting) {
            return self.wait_for_group(why);
        }
        if self.spinner.take().is_some() {
            self.quiet_since = Instant::now();
        }
        let quiet = self.quiet_since.elapsed();
        let mut overdue = if quiet >= timeout { self.open.unread() } else { Vec::new() };
        if let Some(idle) = args.idle.filter(|idle| quiet >= *idle) {
            let behind = self.partitions_behind().await?;
            self.is_idle = behind.is_empty();
            if quiet >= idle.saturating_add(timeout) {
                overdue = behind;
            }
        }
        let Some(first) = overdue.first() else { return Ok(()) };
        let partitions = and_others(first, overdue.len());
        Err(advise(
            anyhow!("cannot read the rest of {partitions}: no progress for {timeout:?}"),
            "`klog cluster` shows whether the brokers run; --timeout sets a longer limit",
        ))
    }

    fn wait_for_group(&mut self, why: String) -> anyhow::Result<()> {
        let Planner { args, config, .. } = &self.planner;
        if self.spinner.is_none() {
            self.spinner = Some(Progress::of_time(self.shows_progress, None));
            self.quiet_since = Instant::now();
        }
        let waited = self.quiet_since.elapsed();
        let mut limit = args.client.timeout();
        // A member that has crashed keeps its partitions until its session ends.
        if args.client.timeout.is_none() || !self.source.member().is_some_and(Member::has_joined) {
            limit = limit.saturating_add(config.group.session_timeout);
        }
        if (self.open.is_bounded() || args.idle.is_some()) && waited >= limit {
            let group = klog_base::quoted(config.group.id.as_deref().unwrap_or_default());
            return Err(advise(
                anyhow!("no partition was assigned within {limit:?}").context(why),
                format!(
                    "`klog groups describe {group}` shows the members; without -g, klog reads beside them"
                ),
            ));
        }
        if let Some(spinner) = self.spinner.as_ref().filter(|_| self.shows_progress) {
            spinner.time_goes(waited, || why);
        } else if waited >= JOIN_PATIENCE && !std::mem::replace(&mut self.has_explained_wait, true)
        {
            tracing::warn!("{why}");
        }
        Ok(())
    }

    /// The partitions with unread records. Silence alone does not prove that there are none: the
    /// broker may be down.
    async fn partitions_behind(&self) -> anyhow::Result<Vec<Partition>> {
        let Planner { admin, config, .. } = &self.planner;
        let own = self.source.member().map_or_else(|| self.open.partitions(), Member::partitions);
        let existing = cluster::existing(admin, BTreeSet::from_iter(own)).await?;
        let ends = cluster::offsets(admin, &existing, OffsetSpec::Latest, config.isolation).await?;
        let consumer = self.source.consumer();
        let behind = ends
            .into_iter()
            .filter(|((topic, number), end)| consumer.position(topic, *number) < end.offset);
        Ok(behind.map(|(partition, _)| partition).collect())
    }
}

/// Joins the results of the reading and of leaving the group. A closed pipe has the exit code 0,
/// and must not hide a failure.
pub fn first_failure(read: anyhow::Result<()>, left: anyhow::Result<()>) -> anyhow::Result<()> {
    if read.as_ref().is_err_and(|error| error.is::<Ended>()) {
        left.and(read)
    } else {
        read.and(left)
    }
}
