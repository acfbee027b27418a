//! Runs a job for each record of a queue, and tells a job's verdict from a fault of the command.
//!
//! A broken command fails just like one that refuses a record, before or after it has read the
//! value. Only a success tells them apart. So the worker holds each record that a failure would
//! drop, until a job succeeds; otherwise it gives the record back. A dead letter with a copy drops
//! nothing, so it waits only for a command that has not even read a value.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use klog_client::{Acknowledgement, ShareRecord};
use tokio_util::sync::CancellationToken;

use crate::QueueError;
use crate::job::{Ending, Job, missing_script};
use crate::share_member::{POLL, ShareMember, place};

/// klog looks for signals this often while jobs run.
const TICK: Duration = Duration::from_millis(100);
/// A service manager signals a job and klog one after the other.
const SIGNAL_LAG: Duration = Duration::from_millis(20);
/// The worker stops after so many failures in a row.
const MAX_FAILURES: usize = 100;
/// The wait for a job that could prove the command. It also keeps the restarts of a service below
/// systemd's limit, five in ten seconds.
const PROOF_WAIT: Duration = Duration::from_secs(3);

/// The process that runs the jobs. They inherit its output.
pub trait WorkerHost {
    /// Whether a signal has asked the process to stop.
    fn is_stopping(&self) -> bool;
    /// Whether the reader of stdout or stderr has gone.
    fn is_output_closed(&self) -> bool;
    /// Whether stdout or stderr is a file without room.
    fn is_output_full(&self) -> bool;
}

pub struct Worker {
    command: String,
    jobs: usize,
    limit: Option<Duration>,
    /// The value of -n.
    count: Option<u64>,
    has_succeeded: bool,
    /// The failures since the last success.
    failures: usize,
    doubts: Vec<Doubt>,
    last_doubt_at: Instant,
    /// The error for the first record whose program is missing. Such records stay held, so that the
    /// worker reaches those after them.
    not_run: Option<QueueError>,
}

/// A held record whose job has failed, and its outcome if the command works.
struct Doubt {
    record: ShareRecord,
    outcome: Acknowledgement,
    cause: String,
}

impl Worker {
    /// Runs up to `jobs` commands at a time, each for at most `limit`.
    pub fn new(
        command: String,
        jobs: usize,
        limit: Option<Duration>,
        count: Option<u64>,
    ) -> Worker {
        Worker {
            command,
            jobs,
            limit,
            count,
            has_succeeded: false,
            failures: 0,
            doubts: Vec::new(),
            last_doubt_at: Instant::now(),
            not_run: None,
        }
    }

    pub async fn run(
        &mut self,
        member: &mut ShareMember,
        host: &dyn WorkerHost,
    ) -> Result<(), QueueError> {
        Job::check_syntax(&self.command).await?;
        let (mut running, mut waiting) = (FuturesUnordered::new(), VecDeque::new());
        let stop = CancellationToken::new();
        // The reason to take no further record. Running jobs go on.
        let mut ended: Option<Result<(), QueueError>> = None;
        loop {
            if host.is_stopping() {
                stop.cancel();
                ended.get_or_insert(Ok(()));
            } else if host.is_output_closed() {
                ended.get_or_insert(Err(QueueError::OutputClosed));
            }
            let room = self.jobs - running.len();
            if ended.is_none() && room > 0 && waiting.is_empty() && member.left > 0 {
                let wait = if running.is_empty() { POLL } else { Duration::ZERO };
                match member.take(room, wait).await {
                    Ok(Some(records)) => waiting.extend(records),
                    other => ended = Some(other.map(drop)),
                }
            }
            while ended.is_none()
                && !host.is_stopping()
                && running.len() < self.jobs
                && let Some(record) = waiting.pop_front()
            {
                match Job::start(&self.command, &record) {
                    Ok(job) => {
                        let job = tokio::spawn(job.finish(self.limit, stop.clone()));
                        running.push(async move { (record, job.await.unwrap_or(Ending::Stopped)) });
                    }
                    Err(error) => ended = Some(Err(error)),
                }
            }
            member.keep_locks().await;
            if running.is_empty() {
                if ended.is_none() && waiting.is_empty() {
                    ended = self.on_idle(member).await;
                }
                match ended {
                    Some(ended) => return ended,
                    None => continue,
                }
            }
            if let Ok(Some((record, ending))) = tokio::time::timeout(TICK, running.next()).await
                && let Err(error) = self.judge(member, record, ending, host).await
            {
                ended = Some(Err(error));
            }
        }
    }

    /// Decides whether the worker ends, now that it has no job.
    async fn on_idle(&mut self, member: &mut ShareMember) -> Option<Result<(), QueueError>> {
        if self.has_succeeded && (member.ends_by_itself() || member.left == 0) {
            self.settle_doubts(member).await;
        }
        if let Some(error) = self.not_run.take() {
            return Some(Err(error));
        }
        if self.has_succeeded || self.doubts.is_empty() {
            return (member.left == 0).then_some(Ok(()));
        }
        // Otherwise each run with -n would take only the same bad records.
        if member.left == 0 {
            member.left = 1;
            return None;
        }
        (self.last_doubt_at.elapsed() >= PROOF_WAIT).then(|| Err(self.broken_command()))
    }

    /// Acknowledges the record of a job. It stays held if the job's end says nothing about it.
    async fn judge(
        &mut self,
        member: &mut ShareMember,
        record: ShareRecord,
        ending: Ending,
        host: &dyn WorkerHost,
    ) -> Result<(), QueueError> {
        if matches!(ending, Ending::Failed(_) | Ending::FailedUnread(_) | Ending::Killed(_)) {
            tokio::time::sleep(SIGNAL_LAG).await;
        }
        let place = place(&record);
        let has_not_begun = matches!(ending, Ending::FailedUnread(_)) && !self.has_succeeded;
        let (outcome, cause) = match ending {
            Ending::Succeeded => {
                member.settle(&record, Acknowledgement::Accept).await;
                self.has_succeeded = true;
                self.failures = 0;
                self.settle_doubts(member).await;
                return Ok(());
            }
            Ending::Stopped => return Ok(()),
            _ if host.is_stopping() || host.is_output_closed() => return Ok(()),
            _ if host.is_output_full() => {
                return Err(QueueError::OutputFull { record: place });
            }
            _ if let Some(script) = missing_script(&self.command) => {
                return Err(QueueError::MissingScript { script: script.to_owned(), record: place });
            }
            Ending::NotRun(status) => {
                let error = QueueError::NotRun { status, record: place.clone() };
                self.failures += 1;
                if self.failures >= MAX_FAILURES || !member.group.takes_records_back().await {
                    return Err(self.not_run.take().unwrap_or(error));
                }
                tracing::warn!("holding {place}: the shell cannot run its job ({status})");
                self.not_run.get_or_insert(error);
                return Ok(());
            }
            Ending::TriesAgain => {
                member.settle(&record, Acknowledgement::Release).await;
                return Ok(());
            }
            Ending::Rejects(status) => {
                settle(member, &record, Acknowledgement::Reject, &status.to_string()).await;
                return Ok(());
            }
            Ending::Killed(signal) => {
                (Acknowledgement::Release, format!("signal {signal} has ended its job"))
            }
            Ending::TimedOut => {
                (Acknowledgement::Release, "its job has exceeded --exec-timeout".to_owned())
            }
            Ending::Failed(status) | Ending::FailedUnread(status) => {
                (Acknowledgement::Reject, status.to_string())
            }
        };
        let ends_record = outcome == Acknowledgement::Reject || member.is_last_attempt(&record);
        if !ends_record {
            settle(member, &record, outcome, &cause).await;
            return Ok(());
        }
        // With -n, `--exec false` moves the next records to the dead letters on purpose.
        let is_kept = member.group.copies_records() && (!has_not_begun || self.count.is_some());
        if member.group.has_dead_letters() && (is_kept || self.count == Some(1)) {
            settle(member, &record, outcome, &cause).await;
            self.failures += 1;
            let error = QueueError::TooManyLetters { jobs: MAX_FAILURES };
            return if self.failures < MAX_FAILURES { Ok(()) } else { Err(error) };
        }
        tracing::warn!("holding {place} until a job succeeds: {cause}");
        self.doubts.push(Doubt { record, outcome, cause });
        self.last_doubt_at = Instant::now();
        self.failures += 1;
        if self.failures < MAX_FAILURES { Ok(()) } else { Err(self.broken_command()) }
    }

    async fn settle_doubts(&mut self, member: &mut ShareMember) {
        for Doubt { record, outcome, cause } in std::mem::take(&mut self.doubts) {
            settle(member, &record, outcome, &cause).await;
        }
    }

    fn broken_command(&self) -> QueueError {
        QueueError::BrokenCommand { jobs: self.doubts.len() }
    }
}

async fn settle(
    member: &mut ShareMember,
    record: &ShareRecord,
    outcome: Acknowledgement,
    cause: &str,
) {
    let verb = if outcome == Acknowledgement::Reject { "rejected" } else { "released" };
    tracing::warn!("{verb} {}: {cause}", place(record));
    member.settle(record, outcome).await;
}
