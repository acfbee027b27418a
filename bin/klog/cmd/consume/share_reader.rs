//! `klog consume --share`: takes records as from a queue, and prints them or hands them to a worker.
//!
//! A reader such as `head` drops the rest of its pipe, and of its own buffer. So klog accepts records
//! only once the reader has come back for the last of them alone.

use std::time::{Duration, Instant};

use klog_client::{Client, ShareConfig, ShareRecord};

use super::args::Args;
use super::outlet;
use super::print::{Printer, view};
use super::share_member::{POLL, ShareMember};
use super::worker::Worker;
use crate::exit::Ended;
use crate::signals::Signals;

/// A pipe gets so many records one by one, so that a reader of a few sees none twice.
const SINGLE_RECORDS: usize = 1000;
/// A parent process may read only after klog has ended.
const FIRST_READ: Duration = Duration::from_secs(5);
/// Shorter waits for a reader are below the resolution of tokio's timers.
const SHORT_WAIT: Duration = Duration::from_millis(2);

pub struct ShareReader {
    member: ShareMember,
    worker: Option<Worker>,
    waits_for_reader: bool,
    has_told_of_wait: bool,
    printed: usize,
}

impl ShareReader {
    pub async fn start(args: &Args, client: &Client, group: &str) -> anyhow::Result<ShareReader> {
        let (member, worker) = (ShareMember::join(args, client, group).await?, Worker::of(args));
        Ok(ShareReader {
            member,
            worker,
            waits_for_reader: outlet::is_pipe(),
            has_told_of_wait: false,
            printed: 0,
        })
    }

    /// The records that have no verdict at the end return to the group.
    pub async fn run(mut self, printer: &mut Printer, signals: &Signals) -> anyhow::Result<()> {
        let ended = match &mut self.worker {
            Some(worker) => worker.run(&mut self.member, signals).await,
            None => self.print_all(printer, signals).await,
        };
        let left = self.member.leave(self.worker.is_some()).await;
        // The exit code of a closed pipe is 0, which would hide dropped records.
        match ended.as_ref().is_err_and(|error| error.is::<Ended>()) {
            true => left.and(ended),
            false => ended.and(left),
        }
    }

    async fn print_all(&mut self, printer: &mut Printer, signals: &Signals) -> anyhow::Result<()> {
        while self.member.left > 0 && signals.received().is_none() {
            let most = ShareConfig::default().max_records;
            let Some(records) = self.member.take(most, POLL).await? else { break };
            self.fetch_schemas(&records, printer, signals).await?;
            let mut rest = &records[..];
            while !rest.is_empty() {
                let is_split = self.waits_for_reader && !printer.prints_tables();
                let size = if is_split && self.printed < SINGLE_RECORDS { 1 } else { rest.len() };
                let (bulk, last) = rest[..size].split_at(size - usize::from(is_split));
                for part in [bulk, last].into_iter().filter(|part| !part.is_empty()) {
                    part.iter().try_for_each(|record| printer.print(&view(&record.record)))?;
                    printer.finish()?;
                    self.until_read(signals).await?;
                }
                self.member.accept_first(size);
                self.member.keep_locks().await;
                (rest, self.printed) = (&rest[size..], self.printed + size);
            }
            self.member.commit().await;
        }
        Ok(())
    }

    /// The wait for a registry may outlast a lock, which would cost the records an attempt.
    async fn fetch_schemas(
        &mut self,
        records: &[ShareRecord],
        printer: &mut Printer,
        signals: &Signals,
    ) -> anyhow::Result<()> {
        let mut fetching = Box::pin(printer.prepare(records.iter().map(|it| &it.record)));
        while tokio::time::timeout(POLL, &mut fetching).await.is_err() {
            signals.check()?;
            self.member.keep_locks().await;
        }
        drop(fetching);
        printer.check_registry()
    }

    async fn until_read(&mut self, signals: &Signals) -> anyhow::Result<()> {
        let begun = Instant::now();
        while self.waits_for_reader {
            // In this order: a reader may take its last record and leave between the two.
            let (is_closed, waited) = (outlet::is_stdout_closed(), begun.elapsed());
            if outlet::is_drained() {
                break;
            } else if is_closed {
                return Err(Ended::BrokenPipe.into());
            } else if waited < SHORT_WAIT {
                std::thread::sleep(waited / 4);
            } else if self.printed == 0 && waited >= FIRST_READ {
                tracing::warn!(
                    "stdout is not being read; accepting records once they are in the pipe"
                );
                self.waits_for_reader = false;
            } else {
                if waited >= FIRST_READ && !std::mem::replace(&mut self.has_told_of_wait, true) {
                    tracing::warn!(
                        "waiting until the reader of stdout takes the next record, or closes the pipe"
                    );
                }
                if waited >= POLL {
                    self.member.commit().await;
                }
                signals.check()?;
                self.member.keep_locks().await;
                tokio::time::sleep((waited / 4).min(POLL)).await;
            }
        }
        Ok(())
    }
}
