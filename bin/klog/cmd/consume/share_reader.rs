//! `klog consume --share`: takes records as from a queue, and prints them or hands them to a worker.
//! klog accepts a record only after the reader of stdout has taken it.

use klog_client::{Client, ShareConfig, ShareRecord};

use super::args::Args;
use super::outlet::Outlet;
use super::print::Printer;
use super::reader::first_failure;
use super::share_member::{POLL, ShareMember};
use super::worker::Worker;
use crate::signals::Signals;

pub struct ShareReader {
    member: ShareMember,
    worker: Option<Worker>,
    /// The outlet's number of the first record that the member holds.
    first_held: u64,
}

impl ShareReader {
    pub async fn start(args: &Args, client: &Client, group: &str) -> anyhow::Result<ShareReader> {
        let member = ShareMember::join(args, client, group).await?;
        Ok(ShareReader { member, worker: Worker::of(args), first_held: 0 })
    }

    /// The records that have no verdict at the end return to the group.
    pub async fn run(mut self, printer: &mut Printer, signals: &Signals) -> anyhow::Result<()> {
        let ended = match &mut self.worker {
            Some(worker) => worker.run(&mut self.member, signals).await,
            None => self.print_all(printer, signals).await,
        };
        printer.outlet.close().await;
        self.accept_taken(&printer.outlet);
        first_failure(ended, self.member.leave(self.worker.is_some()).await)
    }

    async fn print_all(&mut self, printer: &mut Printer, signals: &Signals) -> anyhow::Result<()> {
        while self.member.left > 0 && signals.received().is_none() {
            printer.outlet.check()?;
            let most = ShareConfig::default().max_records;
            let Some(records) = self.member.take(most, POLL).await? else { break };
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
