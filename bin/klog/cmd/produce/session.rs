//! Sends the records of the input, and ends the import.

use std::time::{Duration, Instant};

use anyhow::anyhow;
use klog_client::{ClientError, ProduceError, ProducerRecord};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::omissions;
use klog_console::output::{Progress, message};
use klog_console::signals::{Signals, over_echo};

use super::args::Args;
use super::deliveries::Deliveries;
use super::input::{Input, SIGNAL_GRACE};
use super::ledger::Tally;
use super::precheck::partitions_hint;
use super::probes::Probes;
use super::rate_limiter::RateLimiter;
use super::record_reader::RecordReader;
use super::resume::Remainder;
use super::retention::RetentionCheck;

/// Interval of the check for failed records while the input is silent.
pub const FAILURE_CHECK: Duration = Duration::from_millis(200);

pub struct Session<'a> {
    pub args: &'a Args,
    pub reader: RecordReader<'a>,
    pub rate: Option<RateLimiter>,
    /// `None` in a transaction, which leaves nothing to resume.
    pub probes: Option<Probes>,
    pub deliveries: Deliveries,
    pub retention: RetentionCheck,
    pub signals: Signals,
    pub progress: Progress,
}

impl Session<'_> {
    /// Sends the input and waits for the outcomes. [`Self::conclude`] must follow.
    ///
    /// # Errors
    /// At input that is no record, and if stdout or the transaction fails. A failed record outside
    /// of a transaction is no error here.
    pub async fn deliver(&mut self, input: Input) -> anyhow::Result<()> {
        let sent = self.send_all(input).await;
        if self.deliveries.is_transaction() {
            return self.end_transaction(sent).await;
        }
        let finished = self.deliveries.finish().await;
        self.warn_of_retention().await;
        sent.and(finished)
    }

    /// Sends the input up to its end, a signal, the first invalid record or the first failure.
    async fn send_all(&mut self, mut input: Input) -> anyhow::Result<()> {
        while !self.deliveries.has_failed() {
            let block = tokio::select! {
                biased;
                block = input.next() => block,
                printed = self.deliveries.print_next() => {
                    printed?;
                    continue;
                }
                () = tokio::time::sleep(FAILURE_CHECK) => continue,
            };
            let Some(block) = block else { break };
            let size = block.as_ref().map_or(0, |block| block.size);
            self.reader.load(block)?;
            while let Some((line, record)) = self.reader.next().await? {
                if !self.send_one(line, record).await? {
                    return Ok(());
                }
            }
            self.deliveries.settle().await?;
            self.warn_of_retention().await;
            self.progress.advance(size, self.deliveries.delivered());
        }
        Ok(())
    }

    /// Returns whether further records may follow.
    async fn send_one(&mut self, line: u64, record: ProducerRecord) -> anyhow::Result<bool> {
        if let Some(pause) = self.rate.as_mut().and_then(|rate| rate.next(Instant::now())) {
            tokio::select! {
                () = tokio::time::sleep(pause) => {}
                // A record that is not due yet counts as unread.
                _ = self.signals.wait() => return Ok(false),
            }
            if self.deliveries.has_failed() {
                return Ok(false);
            }
        }
        let is_probe = self.probes.as_mut().is_some_and(|probes| probes.is_probe(&record));
        if is_probe && !self.deliveries.drain().await? {
            return Ok(false);
        }
        self.retention.note(record.timestamp);
        let is_accepted = self.deliveries.send(line, record).await;
        self.reader.confirm();
        Ok(is_accepted && (!is_probe || self.deliveries.drain().await?))
    }

    async fn warn_of_retention(&mut self) {
        if self.deliveries.delivered() > 0 {
            self.retention.warn().await;
        }
    }

    /// Commits the transaction if all of the input was sent; else aborts it.
    async fn end_transaction(&mut self, sent: anyhow::Result<()>) -> anyhow::Result<()> {
        let is_complete = sent.is_ok() && !self.deliveries.has_failed();
        if is_complete && tokio::time::timeout(SIGNAL_GRACE, self.signals.wait()).await.is_err() {
            self.deliveries.finish().await?;
            self.warn_of_retention().await;
            return Ok(());
        }
        self.deliveries.abort().await;
        sent
    }

    /// Returns the number of written records, and lists the rest of the input as an omission.
    ///
    /// # Errors
    /// The error of the first failed record, or else the error in `ended`.
    pub fn conclude(self, ended: anyhow::Result<()>, is_typed: bool) -> anyhow::Result<u64> {
        self.progress.finish();
        let tally = self.deliveries.tally();
        let places = self.reader.places();
        let ended = self.first_error(&tally, ended);
        let is_interrupted = self.signals.received().is_some();
        if self.deliveries.is_transaction() {
            // A failed record also aborts a transaction whose commit has begun.
            if self.deliveries.is_aborted() || tally.failure.is_some() {
                message(format!("{}transaction aborted: nothing was committed", over_echo()));
                return ended.map(|()| 0);
            }
        } else if ended.is_err() || (is_interrupted && !is_typed) {
            // A signal may have ended the writer of a pipe too.
            let is_all = places.is_finished() && (places.are_files() || !is_interrupted);
            if tally.gap.is_some() || !is_all {
                let done = self.reader.done().max(self.args.skip);
                let remainder = Remainder { tally: &tally, places, done };
                omissions::add(remainder.omission(is_typed));
            }
        }
        let skip = self.args.skip;
        let lines = self.reader.done();
        if places.is_finished() && skip > lines && !is_interrupted {
            let error = anyhow!("nothing was written: the input ends before --skip {skip} does");
            omissions::add(advise(error, format!("--skip {lines} already leaves out all of it")));
        }
        ended.map(|()| tally.delivered)
    }

    fn first_error(&self, tally: &Tally, ended: anyhow::Result<()>) -> anyhow::Result<()> {
        let (line, error) = match (&tally.failure, tally.gap, ended) {
            (Some((line, error)), ..) => (*line, self.explain(error.clone())),
            (None, Some(line), Err(error)) if !self.deliveries.is_aborted() => (line, error),
            (None, _, ended) => return ended,
        };
        Err(error.context(format!("{} was not delivered", self.reader.places().name(line))))
    }

    fn explain(&self, error: ProduceError) -> anyhow::Error {
        match error {
            ProduceError::Client(error @ ClientError::UnknownPartition { .. })
                if self.args.keeps_partitions() =>
            {
                advise(error, partitions_hint(self.args))
            }
            error => explain(error),
        }
    }
}
