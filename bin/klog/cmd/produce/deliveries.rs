//! Sends records, counts deliveries, and prints offsets.

use std::collections::VecDeque;
use std::io::{Read, Seek, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::Context as _;
use klog_client::{Delivery, ProduceError, ProducerRecord, RecordMetadata, Totals};
use serde::Serialize;
use tempfile::SpooledTempFile;

use super::any_producer::AnyProducer;
use crate::output::{LineFormat, Stdout, count};

/// The records that were read from the input.
pub struct Deliveries {
    producer: Arc<AnyProducer>,
    /// Records passed to the producer, without the refused ones.
    accepted: Arc<AtomicU64>,
    /// Records that the producer refused.
    refused: u64,
    first_refusal: Option<ProduceError>,
    printing: Option<Printing>,
}

/// Counts deliveries from another task.
#[derive(Clone)]
pub struct Tracker {
    producer: Arc<AnyProducer>,
    accepted: Arc<AtomicU64>,
}

impl Tracker {
    /// Records that were read, and are neither delivered nor failed.
    pub fn undelivered(&self) -> u64 {
        let totals = self.producer.totals();
        self.accepted.load(Ordering::Relaxed).saturating_sub(totals.delivered + totals.failed)
    }

    /// Whether any record was delivered or has failed.
    pub fn has_outcome(&self) -> bool {
        let totals = self.producer.totals();
        totals.delivered + totals.failed > 0
    }

    /// Describes the work that an abort would lose.
    pub fn describe_unfinished(&self) -> Option<String> {
        match (self.producer.transactional_id(), self.undelivered()) {
            (Some(id), _) => Some(format!("transaction {id} not committed")),
            (None, 0) => None,
            (None, records) => Some(format!("{} not delivered", count(records, "record"))),
        }
    }
}

/// `--print-offsets`: prints lines in the order of the input.
struct Printing {
    format: LineFormat,
    out: Stdout,
    waiting: VecDeque<Delivery>,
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
        let printing = print.map(|format| Printing {
            format,
            out: Stdout::new(),
            waiting: VecDeque::new(),
            uncommitted,
        });
        let (producer, accepted) = (Arc::new(producer), Arc::default());
        Deliveries { producer, accepted, refused: 0, first_refusal: None, printing }
    }

    /// Lets another task follow the deliveries.
    pub fn tracker(&self) -> Tracker {
        Tracker { producer: self.producer.clone(), accepted: self.accepted.clone() }
    }

    /// Sends one record; waits while the producer's buffer is full. Returns false if the producer
    /// refuses the record, and counts the record as failed.
    pub async fn send(&mut self, record: ProducerRecord) -> bool {
        self.accepted.fetch_add(1, Ordering::Relaxed);
        match self.producer.send(record).await {
            Ok(delivery) => {
                // Without printing, the producer's own totals are enough.
                if let Some(printing) = &mut self.printing {
                    printing.waiting.push_back(delivery);
                }
                true
            }
            Err(error) => {
                self.accepted.fetch_sub(1, Ordering::Relaxed);
                self.refused += 1;
                self.first_refusal.get_or_insert(error);
                false
            }
        }
    }

    /// How many records were delivered and how many failed so far.
    pub fn totals(&self) -> Totals {
        let mut totals = self.producer.totals();
        totals.failed += self.refused;
        totals.first_error = totals.first_error.or_else(|| self.first_refusal.clone());
        totals
    }

    /// Waits for the oldest delivery, and prints all that are complete. Never returns if there is
    /// nothing to print. Cancel-safe.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub async fn print_next(&mut self) -> anyhow::Result<()> {
        let Some(printing) = &mut self.printing else { return std::future::pending().await };
        let Some(oldest) = printing.waiting.front_mut() else {
            return std::future::pending().await;
        };
        // `print_done` reads the result again, together with the following ones.
        let _ = oldest.await;
        printing.print_done()
    }

    /// Prints the deliveries that are complete.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub fn print_done(&mut self) -> anyhow::Result<()> {
        self.printing.as_mut().map_or(Ok(()), Printing::print_done)
    }

    /// Waits for all deliveries and commits the transaction, if there is one.
    ///
    /// # Errors
    /// If stdout cannot be written, or the transaction is not committed.
    pub async fn finish(mut self) -> anyhow::Result<Totals> {
        self.producer.complete().await?;
        self.print_done()?;
        if let Some(printing) = &mut self.printing {
            printing.print_committed()?;
        }
        Ok(self.totals())
    }

    /// Aborts the transaction and prints nothing; without a transaction, waits for all deliveries.
    /// Returns the totals from before the abort.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub async fn abort(mut self) -> anyhow::Result<Totals> {
        let before = self.totals();
        self.producer.abort().await;
        if self.is_transaction() {
            return Ok(before);
        }
        self.print_done()?;
        Ok(self.totals())
    }

    /// Whether all records belong to one transaction.
    pub fn is_transaction(&self) -> bool {
        self.producer.transactional_id().is_some()
    }
}

impl Printing {
    fn print_done(&mut self) -> anyhow::Result<()> {
        while let Some(outcome) = self.waiting.front().and_then(Delivery::now) {
            self.waiting.pop_front();
            let Ok(at) = outcome else { continue };
            write_line(self.format, self.out.buffer(), &at)?;
            match &mut self.uncommitted {
                None => self.out.spill()?,
                Some(file) => {
                    file.write_all(self.out.buffer()).context("cannot write a temporary file")?;
                    self.out.buffer().clear();
                }
            }
        }
        self.out.flush()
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
