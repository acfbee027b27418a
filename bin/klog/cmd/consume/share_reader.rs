//! `klog consume --share`: takes records as from a queue, and prints them or runs a command for each.

use std::collections::VecDeque;
use std::os::fd::AsFd as _;
use std::time::{Duration, Instant};

use anyhow::anyhow;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use klog_client::{
    Acknowledgement, Admin, Client, ConsumeError, ShareConfig, ShareConsumer, ShareRecord,
};
use klog_survey::queues::QueueConfigs;
use rustix::event::{PollFd, PollFlags, Timespec};
use tokio_util::sync::CancellationToken;

use super::args::Args;
use super::job::{Ending, Job};
use super::print::{Printer, view};
use super::share_group::{ShareGroup, refused};
use crate::connect::explain;
use crate::exit::{Ended, advise};
use crate::output::{count, note};
use crate::signals::Signals;

/// klog looks for signals and for the end of the queue this often.
const POLL: Duration = Duration::from_millis(250);
/// The same while jobs run.
const TICK: Duration = Duration::from_millis(100);
/// A service manager signals a job and klog one after the other.
const SIGNAL_LAG: Duration = Duration::from_millis(20);
/// Kafka's default of `share.delivery.count.limit`.
const DELIVERY_LIMIT: u16 = 5;

pub struct ShareReader {
    group: ShareGroup,
    consumer: ShareConsumer,
    worker: Option<Worker>,
    /// The records that -n still allows.
    left: u64,
    stops_when_done: bool,
    /// The records without an acknowledgement.
    held: Vec<ShareRecord>,
    tally: Tally,
}

#[derive(Clone)]
struct Worker {
    command: String,
    jobs: usize,
    limit: Option<Duration>,
}

#[derive(Default)]
struct Tally {
    accepted: u64,
    rejected: u64,
    released: u64,
    given_up: u64,
}

impl ShareReader {
    pub async fn start(args: &Args, client: &Client, group: &str) -> anyhow::Result<ShareReader> {
        let group = ShareGroup::prepare(Admin::new(client), group, args).await?;
        let mut config = ShareConfig::default();
        config.is_limit_exact = args.exec.is_some() || args.max_messages.is_some();
        let (jobs, limit) = (args.jobs.unwrap_or(1).into(), args.exec_timeout);
        Ok(ShareReader {
            consumer: ShareConsumer::subscribe(client, &group.id, &group.topics, config),
            group,
            worker: args.exec.clone().map(|command| Worker { command, jobs, limit }),
            left: args.max_messages.unwrap_or(u64::MAX),
            stops_when_done: args.end,
            held: Vec::new(),
            tally: Tally::default(),
        })
    }

    /// The records that have no verdict at the end return to the group.
    pub async fn run(mut self, printer: &mut Printer, signals: &Signals) -> anyhow::Result<()> {
        let ended = match self.worker.clone() {
            Some(worker) => self.run_jobs(&worker, signals).await,
            None => self.print_all(printer, signals).await,
        };
        let ShareReader { group, consumer, worker, held, mut tally, .. } = self;
        let closed = consumer.give_back().await;
        for record in &held {
            tally.release(&group, record, !matches!(closed, Ok(true)));
        }
        let Tally { accepted, rejected, released, given_up } = tally;
        if worker.is_some() {
            note(format!(
                "{accepted} accepted, {rejected} rejected, {released} released, {given_up} given up"
            ));
        }
        let keeps_them = group.configs.as_ref().and_then(QueueConfigs::dead_letter_topic).is_some();
        let hint = "errors.deadletterqueue.topic.name keeps such records; `klog groups reset` reads them again";
        let failure = match (accepted, rejected, given_up) {
            _ if keeps_them => None,
            (_, _, 1..) => Some(anyhow!("the group has given up {}", count(given_up, "record"))),
            (0, 1.., _) => Some(anyhow!("the command has rejected every record")),
            _ => None,
        };
        ended?;
        closed.map_err(explain)?;
        failure.map_or(Ok(()), |error| Err(advise(error, hint)))
    }

    /// Takes up to `most` records. `None` at the end of the queue.
    async fn take(
        &mut self,
        most: usize,
        wait: Duration,
    ) -> anyhow::Result<Option<Vec<ShareRecord>>> {
        let left = usize::try_from(self.left).unwrap_or(usize::MAX);
        self.consumer.set_max_records(most.min(left));
        let mut records = self.consumer.poll(wait).await.map_err(|error| match error {
            ConsumeError::Client(error) => refused(&self.group.id, error),
            other => other.into(),
        })?;
        self.held.extend(records.iter().cloned());
        if self.held.is_empty() && self.stops_when_done && self.group.is_done().await? {
            return Ok(None);
        }
        records.truncate(left);
        self.left -= records.len() as u64;
        Ok(Some(records))
    }

    async fn print_all(&mut self, printer: &mut Printer, signals: &Signals) -> anyhow::Result<()> {
        while self.left > 0 && signals.received().is_none() {
            let most = ShareConfig::default().max_records;
            let Some(records) = self.take(most, POLL).await? else { break };
            printer.prepare(records.iter().map(|it| &it.record)).await;
            records.iter().try_for_each(|record| printer.print(&view(&record.record)))?;
            printer.finish()?;
            for record in self.held.drain(..records.len()) {
                self.consumer.acknowledge(&record, Acknowledgement::Accept);
            }
            self.commit().await;
        }
        Ok(())
    }

    async fn run_jobs(&mut self, worker: &Worker, signals: &Signals) -> anyhow::Result<()> {
        Job::check_syntax(&worker.command).await?;
        let (mut running, mut waiting) = (FuturesUnordered::new(), VecDeque::new());
        let (stop, mut renewed) = (CancellationToken::new(), Instant::now());
        // The reason to take no further record. Running jobs go on.
        let mut ended: Option<anyhow::Result<()>> = None;
        loop {
            if signals.received().is_some() {
                stop.cancel();
                ended.get_or_insert(Ok(()));
            } else if is_output_closed() {
                ended.get_or_insert(Err(Ended::BrokenPipe.into()));
            }
            let room = worker.jobs - running.len();
            if ended.is_none() && room > 0 && waiting.is_empty() && self.left > 0 {
                let wait = if running.is_empty() { POLL } else { Duration::ZERO };
                match self.take(room, wait).await {
                    Ok(Some(records)) => waiting.extend(records),
                    other => ended = Some(other.map(drop)),
                }
                if running.is_empty() {
                    renewed = Instant::now();
                }
            }
            while ended.is_none()
                && signals.received().is_none()
                && running.len() < worker.jobs
                && let Some(record) = waiting.pop_front()
            {
                match Job::start(&worker.command, &record) {
                    Ok(job) => {
                        let job = tokio::spawn(job.finish(worker.limit, stop.clone()));
                        running.push(async move { (record, job.await.unwrap_or(Ending::Stopped)) });
                    }
                    Err(error) => ended = Some(Err(error)),
                }
            }
            if running.is_empty() {
                match ended {
                    Some(ended) => return ended,
                    None if self.left == 0 && waiting.is_empty() => return Ok(()),
                    None => continue,
                }
            }
            if let Ok(Some((record, ending))) = tokio::time::timeout(TICK, running.next()).await
                && let Err(error) = self.judge(&record, ending, signals).await
            {
                ended = Some(Err(error));
            }
            if renewed.elapsed() >= self.consumer.lock_duration().unwrap_or(POLL) / 3 {
                renewed = Instant::now();
                self.held
                    .iter()
                    .for_each(|it| self.consumer.acknowledge(it, Acknowledgement::Renew));
                self.commit().await;
            }
        }
    }

    /// Acknowledges the record of a job. It stays held if the job's end says nothing about it.
    async fn judge(
        &mut self,
        record: &ShareRecord,
        ending: Ending,
        signals: &Signals,
    ) -> anyhow::Result<()> {
        if matches!(ending, Ending::Failed(_) | Ending::Killed(_)) {
            tokio::time::sleep(SIGNAL_LAG).await;
        }
        let (place, is_stopping) =
            (place(record), signals.received().is_some() || is_output_closed());
        let outcome = match ending {
            Ending::Succeeded => Acknowledgement::Accept,
            Ending::Stopped => return Ok(()),
            _ if is_stopping => return Ok(()),
            Ending::NotRun(status) => {
                let error = anyhow!("the shell cannot run the command of --exec ({status})");
                return Err(advise(error, format!("{place} stays in the queue")));
            }
            Ending::TriesAgain => Acknowledgement::Release,
            Ending::Killed(signal) => {
                tracing::warn!("released {place}: signal {signal} has ended its job");
                Acknowledgement::Release
            }
            Ending::TimedOut => {
                tracing::warn!("released {place}: its job has exceeded --exec-timeout");
                Acknowledgement::Release
            }
            Ending::Failed(status) => {
                tracing::warn!("rejected {place}: {status}");
                Acknowledgement::Reject
            }
        };
        self.held.retain(|it| it != record);
        self.consumer.acknowledge(record, outcome);
        let is_stored = self.commit().await;
        match outcome {
            Acknowledgement::Accept if is_stored => self.tally.accepted += 1,
            Acknowledgement::Reject if is_stored => self.tally.rejected += 1,
            _ => self.tally.release(&self.group, record, true),
        }
        Ok(())
    }

    /// Returns whether the brokers have stored the acknowledgements.
    async fn commit(&mut self) -> bool {
        let committed = self.consumer.commit().await;
        if let Err(error) = &committed {
            tracing::warn!("cannot acknowledge records, so they may come again: {error}");
        }
        committed.is_ok()
    }
}

impl Tally {
    fn release(&mut self, group: &ShareGroup, record: &ShareRecord, counts: bool) {
        let limit = group.configs.as_ref().and_then(QueueConfigs::delivery_limit);
        if counts && record.deliveries >= limit.unwrap_or(DELIVERY_LIMIT) {
            tracing::warn!("{} is given up after {} attempts", place(record), record.deliveries);
            self.given_up += 1;
        } else {
            self.released += 1;
        }
    }
}

fn place(ShareRecord { record, .. }: &ShareRecord) -> String {
    format!("{}[{}] offset {}", record.topic, record.partition, record.offset)
}

/// Whether the reader of stdout or stderr has gone. Every job that writes there would fail.
fn is_output_closed() -> bool {
    let (stdout, stderr) = (std::io::stdout(), std::io::stderr());
    let mut files =
        [stdout.as_fd(), stderr.as_fd()].map(|it| PollFd::from_borrowed_fd(it, PollFlags::empty()));
    rustix::event::poll(&mut files, Some(&Timespec::default())).is_ok()
        && files.iter().any(|file| file.revents().intersects(PollFlags::ERR | PollFlags::HUP))
}
