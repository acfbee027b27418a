//! `klog consume --share`: takes records as from a queue, and prints them or hands them to a worker.
//! klog accepts a record only after the reader of stdout has taken it.

use anyhow::anyhow;
use klog_base::quoted;
use klog_client::{Client, ShareConfig, ShareRecord};
use klog_console::connect::explain;
use klog_console::exit::{Ended, advise, usage};
use klog_console::omissions;
use klog_console::output::{count, note};
use klog_console::signals::Signals;
use klog_console::values::StartPosition;
use klog_queue::{
    GroupStart, MemberOptions, POLL, QueueError, ShareMember, Tally, Worker, WorkerHost,
};

use super::args::Args;
use super::outlet::{self, Outlet};
use super::print::Printer;
use super::reader::first_failure;

pub struct ShareReader {
    member: ShareMember,
    worker: Option<Worker>,
    /// The outlet's number of the first record that the member holds.
    first_held: u64,
}

impl ShareReader {
    pub async fn start(args: &Args, client: &Client, group: &str) -> anyhow::Result<ShareReader> {
        let start = match args.from {
            None | Some(StartPosition::Earliest) => GroupStart::Earliest,
            Some(StartPosition::Latest) => GroupStart::Latest,
            Some(StartPosition::Stored) => GroupStart::Configured,
            Some(_) => {
                return Err(usage(
                    "with --share, -o is earliest, latest or stored; `klog groups reset` moves a group",
                ));
            }
        };
        let options = MemberOptions {
            topics: args.topic_names()?,
            start,
            isolation: args.explicit_isolation,
            count: args.max_messages,
            stops_when_done: args.end,
            idle: args.idle,
            has_worker: args.exec.is_some(),
        };
        let member = ShareMember::join(client, group, &options).await.map_err(explain_queue)?;
        let jobs = args.jobs.unwrap_or(1).into();
        let worker =
            args.exec.clone().map(|it| Worker::new(it, jobs, args.exec_timeout, options.count));
        Ok(ShareReader { member, worker, first_held: 0 })
    }

    /// The records that have no verdict at the end return to the group.
    pub async fn run(mut self, printer: &mut Printer, signals: &Signals) -> anyhow::Result<()> {
        let ended = match &mut self.worker {
            Some(worker) => {
                worker.run(&mut self.member, &Process(signals)).await.map_err(explain_queue)
            }
            None => self.print_all(printer, signals).await,
        };
        printer.outlet.close().await;
        self.accept_taken(&printer.outlet);
        let left = self.member.leave(|tally| report(tally, self.worker.is_some())).await;
        first_failure(ended, left.map_err(explain_queue))
    }

    async fn print_all(&mut self, printer: &mut Printer, signals: &Signals) -> anyhow::Result<()> {
        while self.member.left > 0 && signals.received().is_none() {
            printer.outlet.check()?;
            let most = ShareConfig::default().max_records;
            let Some(records) = self.member.take(most, POLL).await.map_err(explain_queue)? else {
                break;
            };
            self.fetch_schemas(&records, printer, signals).await?;
            let (text, printed) = printer.print(&mut records.iter().map(|it| &it.record));
            self.first_held = printer.outlet.send_all(&text).start;
            let mut is_taken = false;
            while !is_taken {
                signals.check()?;
                is_taken = printer.outlet.until(POLL, Outlet::is_empty).await?;
                self.accept_taken(&printer.outlet);
                self.member.commit().await;
                self.member.keep_locks().await;
            }
            printed?;
        }
        Ok(())
    }

    fn accept_taken(&mut self, outlet: &Outlet) {
        let taken = outlet.taken().saturating_sub(self.first_held);
        self.member.accept_first(taken as usize);
        self.first_held += taken;
    }

    /// The wait for a registry may outlast a lock, which would cost the records an attempt.
    async fn fetch_schemas(
        &mut self,
        records: &[ShareRecord],
        printer: &mut Printer,
        signals: &Signals,
    ) -> anyhow::Result<()> {
        let mut fetching = Box::pin(printer.prepare(records.iter().map(|it| &it.record)));
        loop {
            if let Ok(fetched) = tokio::time::timeout(POLL, &mut fetching).await {
                return fetched;
            }
            signals.check()?;
            self.member.keep_locks().await;
        }
    }
}

struct Process<'a>(&'a Signals);

impl WorkerHost for Process<'_> {
    fn is_stopping(&self) -> bool {
        self.0.received().is_some()
    }

    fn is_output_closed(&self) -> bool {
        outlet::is_closed()
    }

    fn is_output_full(&self) -> bool {
        outlet::is_full()
    }
}

/// Lost and dropped records are omissions.
fn report(tally: &Tally, prints_tally: bool) {
    let Tally { accepted, rejected, released, given_up, lost, dropped } = *tally;
    if prints_tally {
        note(format!(
            "{accepted} accepted, {rejected} rejected, {released} released, {given_up} given up"
        ));
    }
    if lost > 0 {
        let error = anyhow!("the group has lost up to {}", count(lost, "record"));
        omissions::add(advise(error, "add workers, or lengthen the topic's retention"));
    }
    if dropped > 0 {
        let error = anyhow!(
            "the group has dropped {}: {rejected} rejected, {given_up} given up",
            count(dropped, "record")
        );
        let hint = "a dead-letter topic with errors.deadletterqueue.copy.record.enable=true keeps such records; `klog groups reset` reads them again";
        omissions::add(advise(error, hint));
    }
}

fn explain_queue(error: QueueError) -> anyhow::Error {
    let hint = match &error {
        QueueError::Client(cause) => return explain(cause.clone()),
        QueueError::OutputClosed => return Ended::BrokenPipe.into(),
        QueueError::Unsupported(_) => {
            "`klog cluster features --set share.version=2` turns share groups on".to_owned()
        }
        QueueError::OtherKind(_) => "choose another name, or leave --share out".to_owned(),
        QueueError::OtherConfig { group, key, wanted, .. } => {
            format!("`klog groups configs {} -c {key}={wanted}` changes it", quoted(group))
        }
        QueueError::DeadLetters { fault, .. } => format!("`klog {}` corrects this", fault.remedy()),
        QueueError::OutputFull { record }
        | QueueError::MissingScript { record, .. }
        | QueueError::NotRun { record, .. } => format!("{record} stays in the queue"),
        QueueError::BrokenCommand { .. } => {
            "the records stay in the queue; to reject a bad record at once, exit with 65".to_owned()
        }
        QueueError::TooManyLetters { .. } => {
            "the dead-letter topic has their records; to reject a bad record without this limit, exit with 65".to_owned()
        }
        _ => return error.into(),
    };
    advise(error, hint)
}
