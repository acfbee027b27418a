//! Sends the records of one producer, with or without transactions, and records the outcome.

use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::{Interval, MissedTickBehavior, timeout};

use super::clock::Clock;
use super::end_to_end::ActiveProducer;
use super::failure::{Failure, NOT_ACKNOWLEDGED, kind, transaction_kind};
use super::in_flight::InFlight;
use super::meter::Meter;
use klog_client::{
    Client, ErrorClass, ProduceError, Producer, ProducerConfig, ProducerRecord, TransactionError,
    TransactionalProducer,
};

/// Interval between two checks for completed records. Each delivery carries its exact time, so this
/// does not influence latencies.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// A producer with the records that it has sent.
pub(super) struct Sender {
    producer: AnyProducer,
    recorder: Recorder,
    checks: Interval,
}

/// A plain or a transactional producer.
pub(super) enum AnyProducer {
    Plain { producer: Producer, in_flight: InFlight },
    Transactional { producer: Box<TransactionalProducer>, size: u64, open: Vec<(Instant, usize)> },
}

impl AnyProducer {
    /// Opens a producer; a transactional one if `transaction_size` is set.
    ///
    /// # Errors
    /// If the coordinator refuses the transactional id.
    pub(super) async fn open(
        client: &Client,
        config: ProducerConfig,
        transaction_size: Option<u64>,
    ) -> Result<AnyProducer, Failure> {
        Ok(match transaction_size {
            None => {
                let producer = Producer::new(client, config);
                AnyProducer::Plain { producer, in_flight: InFlight::default() }
            }
            Some(size) => {
                let producer = Box::new(TransactionalProducer::init(client, config).await?);
                AnyProducer::Transactional { producer, size, open: Vec::new() }
            }
        })
    }
}

/// Records the outcome of records.
pub(super) struct Recorder {
    pub(super) meter: Arc<Meter>,
    pub(super) clock: Clock,
    /// Set if a consumer measures the records. Deliveries are then only added up.
    pub(super) end_to_end: Option<ActiveProducer>,
    /// The longest wait for an acknowledgement or a commit.
    pub(super) timeout: Duration,
}

impl Recorder {
    fn delivered(&self, records: &[(Instant, usize)], at: Instant) {
        match &self.end_to_end {
            Some(producer) => producer.delivered(records.len() as u64),
            None => {
                let mut counts = self.meter.lock();
                records.iter().for_each(|(due, bytes)| counts.done(self.clock, *due, at, *bytes));
            }
        }
    }

    fn failed(&self, kind: &'static str, count: u64, why: impl Into<Failure>) {
        self.meter.lock().failed_with(kind, count, why.into());
    }

    /// Counts the records that the producer gives up, and returns the reason.
    fn give_up(&self, records: usize) -> Failure {
        self.failed(NOT_ACKNOWLEDGED, records as u64, Failure::NotAcknowledged(self.timeout));
        Failure::NotAcknowledged(self.timeout)
    }

    fn record_completed(&self, in_flight: &mut InFlight) -> Result<(), Failure> {
        match &self.end_to_end {
            Some(producer) => producer.delivered(in_flight.count_failures(&self.meter)),
            None => in_flight.count(&self.meter, self.clock),
        }
        if in_flight.stalled_for() >= self.timeout {
            return Err(self.give_up(in_flight.len()));
        }
        Ok(())
    }
}

impl Sender {
    pub(super) fn new(producer: AnyProducer, recorder: Recorder) -> Sender {
        let mut checks = tokio::time::interval(CHECK_INTERVAL);
        checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Sender { producer, recorder, checks }
    }

    /// Sends one record; waits while the producer's buffer is full. Counts a failed record.
    ///
    /// # Errors
    /// If all further records would fail for the same reason.
    pub(super) async fn send(
        &mut self,
        record: ProducerRecord,
        due: Instant,
    ) -> Result<(), Failure> {
        let bytes = record.value.as_ref().map_or(0, |value| value.len());
        match &mut self.producer {
            AnyProducer::Plain { producer, in_flight } => {
                let sent = match producer.try_send(&record) {
                    Some(sent) => sent,
                    None => {
                        let sending = producer.send(record);
                        recording(sending, &mut self.checks, &self.recorder, in_flight).await?
                    }
                };
                match sent {
                    Ok(delivery) => in_flight.push(delivery, due, bytes),
                    Err(error) if is_permanent(&error) => return Err(error.into()),
                    Err(error) => self.recorder.failed(kind(&error), 1, error),
                }
                Ok(())
            }
            AnyProducer::Transactional { producer, size, open } => {
                if open.is_empty() {
                    producer.begin()?;
                }
                open.push((due, bytes));
                match producer.send(record).await {
                    Ok(_) if (open.len() as u64) < *size => Ok(()),
                    Ok(_) => self.end_transaction().await,
                    Err(error) if is_permanent(&error) => Err(error.into()),
                    // The commit fails with the cause, and all records of the transaction count as
                    // failed.
                    Err(_) => self.end_transaction().await,
                }
            }
        }
    }

    /// Counts the records that are complete.
    ///
    /// # Errors
    /// If none has been completed within the timeout.
    pub(super) fn record_completed(&mut self) -> Result<(), Failure> {
        match &mut self.producer {
            AnyProducer::Plain { in_flight, .. } => self.recorder.record_completed(in_flight),
            AnyProducer::Transactional { .. } => Ok(()),
        }
    }

    /// Waits for all deliveries, and ends the open transaction.
    ///
    /// # Errors
    /// If the deliveries stall, or the transaction cannot be ended.
    pub(super) async fn finish(mut self) -> Result<(), Failure> {
        if let AnyProducer::Plain { producer, in_flight } = &mut self.producer {
            recording(producer.flush(), &mut self.checks, &self.recorder, in_flight).await?;
            return self.recorder.record_completed(in_flight);
        }
        self.end_transaction().await
    }

    /// Commits the transaction. If that fails, aborts it and counts all its records as failed.
    async fn end_transaction(&mut self) -> Result<(), Failure> {
        let AnyProducer::Transactional { producer, open, .. } = &mut self.producer else {
            return Ok(());
        };
        if open.is_empty() {
            return Ok(());
        }
        let records = std::mem::take(open);
        let Ok(committed) = timeout(self.recorder.timeout, producer.commit()).await else {
            return Err(self.recorder.give_up(records.len()));
        };
        let error: TransactionError = match committed {
            Ok(()) => {
                self.recorder.delivered(&records, Instant::now());
                return Ok(());
            }
            Err(error) => error,
        };
        let class = error.class();
        self.recorder.failed(transaction_kind(&error), records.len() as u64, error.clone());
        match class {
            ErrorClass::Abortable => Ok(producer.abort().await?),
            _ => Err(error.into()),
        }
    }
}

/// Waits for `work`, and records completed deliveries in the meantime.
async fn recording<T>(
    work: impl Future<Output = T>,
    checks: &mut Interval,
    recorder: &Recorder,
    in_flight: &mut InFlight,
) -> Result<T, Failure> {
    let mut work = pin!(work);
    loop {
        tokio::select! {
            biased;
            done = &mut work => return Ok(done),
            _ = checks.tick() => recorder.record_completed(in_flight)?,
        }
    }
}

/// Whether the next record would fail for the same reason.
fn is_permanent(error: &ProduceError) -> bool {
    match error {
        ProduceError::TooLarge { .. } | ProduceError::Closed => true,
        ProduceError::Client(error) => !error.retriable(),
        _ => false,
    }
}
