//! Runs a job for each record of a queue, and tells a job's verdict from a fault of the command.

use std::collections::VecDeque;
use std::process::ExitStatus;
use std::time::Duration;

use anyhow::anyhow;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use klog_client::{Acknowledgement, ShareRecord};
use tokio_util::sync::CancellationToken;

use super::args::Args;
use super::job::{Ending, Job, missing_script};
use super::outlet;
use super::share_member::{POLL, ShareMember, place};
use crate::exit::{Ended, advise};
use crate::signals::Signals;

/// klog looks for signals this often while jobs run.
const TICK: Duration = Duration::from_millis(100);
/// A service manager signals a job and klog one after the other.
const SIGNAL_LAG: Duration = Duration::from_millis(20);
/// More doubtful failures in a row are the command's fault.
const MAX_DOUBTS: usize = 10;

pub struct Worker {
    command: String,
    jobs: usize,
    limit: Option<Duration>,
    /// Whether a job has shown that the command can start.
    has_verdict: bool,
    /// The doubtful failures since the last verdict.
    doubts: usize,
    /// Rejections that wait until the command has proved itself, or the queue is empty.
    deferred: Vec<(ShareRecord, ExitStatus)>,
    /// The error for the first record whose program is missing. Such records stay held, so that the
    /// worker reaches those after them.
    not_run: Option<anyhow::Error>,
}

impl Worker {
    /// `None` without --exec.
    pub fn of(args: &Args) -> Option<Worker> {
        Some(Worker {
            command: args.exec.clone()?,
            jobs: args.jobs.unwrap_or(1).into(),
            limit: args.exec_timeout,
            has_verdict: false,
            doubts: 0,
            deferred: Vec::new(),
            not_run: None,
        })
    }

    pub async fn run(&mut self, member: &mut ShareMember, signals: &Signals) -> anyhow::Result<()> {
        Job::check_syntax(&self.command).await?;
        let (mut running, mut waiting) = (FuturesUnordered::new(), VecDeque::new());
        let stop = CancellationToken::new();
        // The reason to take no further record. Running jobs go on.
        let mut ended: Option<anyhow::Result<()>> = None;
        loop {
            if signals.received().is_some() {
                stop.cancel();
                ended.get_or_insert(Ok(()));
            } else if outlet::is_closed() {
                ended.get_or_insert(Err(Ended::BrokenPipe.into()));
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
                && signals.received().is_none()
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
            if running.is_empty() {
                if ended.is_none() && waiting.is_empty() {
                    self.reject_deferred(member).await;
                    ended = self.not_run.take().map(Err).or((member.left == 0).then_some(Ok(())));
                }
                match ended {
                    Some(ended) => return ended,
                    None => continue,
                }
            }
            if let Ok(Some((record, ending))) = tokio::time::timeout(TICK, running.next()).await
                && let Err(error) = self.judge(member, record, ending, signals).await
            {
                ended = Some(Err(error));
            }
            member.keep_locks().await;
        }
    }

    /// Acknowledges the record of a job. It stays held if the job's end says nothing about it.
    async fn judge(
        &mut self,
        member: &mut ShareMember,
        record: ShareRecord,
        ending: Ending,
        signals: &Signals,
    ) -> anyhow::Result<()> {
        if matches!(ending, Ending::Failed(_) | Ending::FailedUnread(_) | Ending::Killed(_)) {
            tokio::time::sleep(SIGNAL_LAG).await;
        }
        let place = place(&record);
        let stays = |error| advise(error, format!("{place} stays in the queue"));
        let outcome = match ending {
            Ending::Succeeded => Acknowledgement::Accept,
            Ending::Stopped => return Ok(()),
            _ if signals.received().is_some() || outlet::is_closed() => return Ok(()),
            _ if outlet::is_full() => {
                return Err(stays(anyhow!("no space is left for the output of jobs")));
            }
            _ if let Some(script) = missing_script(&self.command) => {
                return Err(stays(anyhow!("the script {script} of --exec does not exist")));
            }
            Ending::NotRun(status) => {
                let error = stays(anyhow!("the shell cannot run the command of --exec ({status})"));
                self.doubts += 1;
                if self.doubts > MAX_DOUBTS || !member.group.takes_records_back().await {
                    return Err(self.not_run.take().unwrap_or(error));
                }
                tracing::warn!("holding {place}: the shell cannot run its job ({status})");
                self.not_run.get_or_insert(error);
                return Ok(());
            }
            Ending::FailedUnread(status)
                if !self.has_verdict && !member.group.has_dead_letters() =>
            {
                return self.defer(record, status);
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
            Ending::Failed(status) | Ending::FailedUnread(status) => {
                tracing::warn!("rejected {place}: {status}");
                Acknowledgement::Reject
            }
        };
        member.settle(&record, outcome).await;
        if outcome != Acknowledgement::Release {
            (self.has_verdict, self.doubts) = (true, 0);
            self.reject_deferred(member).await;
        }
        Ok(())
    }

    fn defer(&mut self, record: ShareRecord, status: ExitStatus) -> anyhow::Result<()> {
        self.deferred.push((record, status));
        self.doubts += 1;
        if self.doubts <= MAX_DOUBTS {
            return Ok(());
        }
        let error =
            anyhow!("the first {} jobs have failed without reading stdin ({status})", self.doubts);
        let hint = "the records that were not logged as rejected stay in the queue; to reject so many, the command must read stdin, or the group needs a dead-letter topic";
        Err(advise(error, hint))
    }

    async fn reject_deferred(&mut self, member: &mut ShareMember) {
        for (record, status) in std::mem::take(&mut self.deferred) {
            tracing::warn!("rejected {}: {status}", place(&record));
            member.settle(&record, Acknowledgement::Reject).await;
        }
    }
}
