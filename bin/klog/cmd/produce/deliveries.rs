//! Sends records, counts deliveries, and prints offsets.

use std::future::poll_fn;
use std::io::{Read, Seek, Write};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Poll;

use anyhow::Context as _;
use klog_client::{ProducerRecord, RecordMetadata};
use klog_console::output::{LineFormat, Stdout, count};
use parking_lot::Mutex;
use serde::Serialize;
use tempfile::SpooledTempFile;

use super::any_producer::AnyProducer;
use super::ledger::{Ledger, Tally};

/// The ledger holds about so many records at most, however small they are.
const MAX_BACKLOG: usize = 500_000;

/// The records that were read from the input.
pub struct Deliveries {
    tracker: Tracker,
    has_refusal: bool,
    is_aborted: bool,
    printing: Option<Printing>,
}

/// Follows the deliveries from another task.
#[derive(Clone)]
pub struct Tracker {
    producer: Arc<AnyProducer>,
    /// Records passed to the producer, without the refused one.
    accepted: Arc<AtomicU64>,
    ledger: Arc<Mutex<Ledger>>,
}

impl Tracker {
    /// Records that were read, and are neither delivered nor failed.
    pub fn undelivered(&self) -> u64 {
        self.accepted.load(Ordering::Relaxed).saturating_sub(self.settled())
    }

    /// Records that are delivered or have failed.
    pub fn settled(&self) -> u64 {
        let totals = self.producer.totals();
        totals.delivered + totals.failed
    }

    /// Describes the work that an abort would lose.
    pub fn describe_unfinished(&self) -> Option<String> {
        if let Some(id) = self.producer.transactional_id() {
            return Some(format!("transaction {id} not committed"));
        }
        let tally = self.ledger.lock().tally();
        let records = Some(self.undelivered().max(tally.undelivered)).filter(|it| *it > 0)?;
        let resume = tally.gap.filter(|line| *line > 1).map_or(String::new(), |line| {
            format!(" (--skip {} continues at the first, and may repeat records)", line - 1)
        });
        Some(format!("{} not delivered{resume}", count(records, "record")))
    }
}

/// `--print-offsets`: prints lines in the order of the input.
struct Printing {
    format: LineFormat,
    out: Stdout,
    /// Holds the lines of a transaction until its commit; `None` without a transaction.
    uncommitted: Option<SpooledTempFile>,
}

/// The lines of an open transaction move to a file above this size.
const MEMORY_LIMIT: usize = 1 << 20;

impl Deliveries {
    /// Prints a line per delivered record if `print` gives a format.
    pub fn new(producer: AnyProducer, print: Option<LineFormat>) -> Deliveries {
        let is_transaction = producer.transactional_id().is_some();
        let uncommitted = is_transaction.then(|| SpooledTempFile::new(MEMORY_LIMIT));
        let printing = print.map(|format| Printing { format, out: Stdout::new(), uncommitted });
        let producer = Arc::new(producer);
        let tracker = Tracker { producer, accepted: Arc::default(), ledger: Arc::default() };
        Deliveries { tracker, has_refusal: false, is_aborted: false, printing }
    }

    pub fn tracker(&self) -> Tracker {
        self.tracker.clone()
    }

    /// Sends the record of a line; waits while the producer's buffer is full. Returns false if the
    /// producer refuses the record, and counts the record as failed.
    pub async fn send(&mut self, line: u64, record: ProducerRecord) -> bool {
        let Tracker { producer, accepted, ledger } = &self.tracker;
        accepted.fetch_add(1, Ordering::Relaxed);
        let sent = producer.send(record).await;
        if sent.is_err() {
            accepted.fetch_sub(1, Ordering::Relaxed);
            self.has_refusal = true;
        }
        ledger.lock().push(line, sent);
        !self.has_refusal
    }

    pub fn delivered(&self) -> u64 {
        self.tracker.producer.totals().delivered
    }

    pub fn has_failed(&self) -> bool {
        self.has_refusal || self.tracker.producer.totals().failed > 0
    }

    /// The outcomes of all records as they stand.
    pub fn tally(&self) -> Tally {
        self.tracker.ledger.lock().tally()
    }

    /// Waits for the oldest delivery, and prints all that are complete. Never returns if there is
    /// nothing to print. Cancel-safe.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub async fn print_next(&mut self) -> anyhow::Result<()> {
        let is_printing = self.printing.is_some();
        poll_fn(|context| match self.tracker.ledger.lock().oldest().filter(|_| is_printing) {
            Some(oldest) => Pin::new(oldest).poll(context).map(drop),
            None => Poll::Pending,
        })
        .await;
        self.take_settled()
    }

    /// Counts and prints the deliveries that are complete, and bounds the number of the others.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub async fn settle(&mut self) -> anyhow::Result<()> {
        self.take_settled()?;
        let backlog = self.tracker.ledger.lock().backlog();
        if backlog > MAX_BACKLOG {
            self.drain().await?;
        }
        Ok(())
    }

    /// Waits for all deliveries outside of a transaction. Returns whether none has failed.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub async fn drain(&mut self) -> anyhow::Result<bool> {
        self.tracker.producer.flush().await;
        self.take_settled()?;
        Ok(!self.has_failed())
    }

    fn take_settled(&mut self) -> anyhow::Result<()> {
        let ledger = &self.tracker.ledger;
        let Some(printing) = &mut self.printing else {
            let mut ledger = ledger.lock();
            while ledger.pop_settled().is_some() {}
            return Ok(());
        };
        // A write to stdout may block, so the lock ends before it.
        let next = || ledger.lock().pop_settled();
        while let Some(delivery) = next() {
            if let Some(Ok(at)) = delivery.now() {
                printing.print(&at)?;
            }
        }
        printing.out.flush()
    }

    /// Waits for all deliveries and commits the transaction, if there is one.
    ///
    /// # Errors
    /// If stdout cannot be written, or the transaction is not committed.
    pub async fn finish(&mut self) -> anyhow::Result<()> {
        self.tracker.producer.complete().await?;
        self.take_settled()?;
        self.printing.as_mut().map_or(Ok(()), Printing::print_committed)
    }

    /// Aborts the transaction, and prints nothing.
    pub async fn abort(&mut self) {
        self.is_aborted = true;
        self.tracker.producer.abort().await;
    }

    /// Whether [`Self::abort`] was called.
    pub fn is_aborted(&self) -> bool {
        self.is_aborted
    }

    /// Whether all records belong to one transaction.
    pub fn is_transaction(&self) -> bool {
        self.tracker.producer.transactional_id().is_some()
    }
}

impl Printing {
    fn print(&mut self, at: &RecordMetadata) -> anyhow::Result<()> {
        write_line(self.format, self.out.buffer(), at)?;
        let Some(file) = &mut self.uncommitted else { return self.out.spill() };
        file.write_all(self.out.buffer()).context("cannot write a temporary file")?;
        self.out.buffer().clear();
        Ok(())
    }

    /// Prints the lines of a transaction after its commit.
    fn print_committed(&mut self) -> anyhow::Result<()> {
        if let Some(mut file) = self.uncommitted.take() {
            file.rewind().context("cannot read a temporary file")?;
            let mut pieces = file.take(MEMORY_LIMIT as u64);
            while pieces.read_to_end(self.out.buffer()).context("cannot read a temporary file")? > 0
            {
                self.out.flush()?;
                pieces.set_limit(MEMORY_LIMIT as u64);
            }
        }
        self.out.flush()
    }
}

#[derive(Serialize)]
struct Line<'a> {
    topic: &'a str,
    partition: i32,
    offset: Option<i64>,
    timestamp: Option<i64>,
}

fn write_line(format: LineFormat, out: &mut Vec<u8>, at: &RecordMetadata) -> anyhow::Result<()> {
    let line = Line {
        topic: &at.topic,
        partition: at.partition,
        offset: at.offset,
        timestamp: Some(at.timestamp).filter(|ms| *ms >= 0),
    };
    match format {
        LineFormat::Json => serde_json::to_writer(&mut *out, &line)?,
        LineFormat::Plain => {
            // With acks=0 the broker reports no offset.
            let offset = at.offset.map_or("?".to_owned(), |offset| offset.to_string());
            let line = format!("{}[{}]@{offset}", at.topic, at.partition);
            out.extend_from_slice(line.as_bytes());
        }
    }
    out.push(b'\n');
    Ok(())
}
