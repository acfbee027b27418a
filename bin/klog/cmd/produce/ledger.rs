//! Remembers the line of each record until its outcome is known.

use std::collections::VecDeque;

use klog_client::{Delivery, ProduceError};

/// The outcomes of records, counted in the order of the input.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    pub delivered: u64,
    pub undelivered: u64,
    /// The undelivered records that a broker may have written all the same.
    pub doubtful: u64,
    /// The line of the first undelivered record.
    pub gap: Option<u64>,
    /// The delivered records after `gap`.
    pub after_gap: u64,
    /// The first record with an error of its own, and its line.
    pub failure: Option<(u64, ProduceError)>,
}

impl Tally {
    /// `outcome` is `None` for a record that is still in flight.
    fn count(&mut self, line: u64, outcome: Option<Result<(), ProduceError>>) {
        match outcome {
            Some(Ok(())) => {
                self.delivered += 1;
                self.after_gap += u64::from(self.gap.is_some());
            }
            Some(Err(error)) => {
                self.doubtful += u64::from(may_be_written(&error));
                self.count_undelivered(line, Some(error));
            }
            None => {
                self.doubtful += 1;
                self.count_undelivered(line, None);
            }
        }
    }

    fn count_undelivered(&mut self, line: u64, error: Option<ProduceError>) {
        self.undelivered += 1;
        self.gap.get_or_insert(line);
        if self.failure.is_none() {
            let own = error.filter(|error| !matches!(error, ProduceError::Aborted { .. }));
            self.failure = own.map(|error| (line, error));
        }
    }
}

fn may_be_written(error: &ProduceError) -> bool {
    match error {
        ProduceError::TimedOut { sent, .. } => *sent,
        ProduceError::Refused { .. } | ProduceError::Client(_) => error.retriable(),
        ProduceError::Closed | ProduceError::Transaction(_) => true,
        ProduceError::TooLarge { .. }
        | ProduceError::Blocked { .. }
        | ProduceError::Aborted { .. } => false,
    }
}

/// The records that were passed to the producer.
#[derive(Default)]
pub struct Ledger {
    /// The records before `waiting`.
    settled: Tally,
    waiting: VecDeque<(u64, Delivery)>,
    /// The record that the producer did not accept. None follows it.
    refused: Option<(u64, ProduceError)>,
}

impl Ledger {
    pub fn push(&mut self, line: u64, sent: Result<Delivery, ProduceError>) {
        match sent {
            Ok(delivery) => self.waiting.push_back((line, delivery)),
            Err(error) => self.refused = Some((line, error)),
        }
    }

    /// The number of records from the oldest one without an outcome on.
    pub fn backlog(&self) -> usize {
        self.waiting.len()
    }

    pub fn oldest(&mut self) -> Option<&mut Delivery> {
        self.waiting.front_mut().map(|(_, delivery)| delivery)
    }

    /// Counts and removes the oldest record if it has an outcome.
    pub fn pop_settled(&mut self) -> Option<Delivery> {
        let (_, outcome) = self.waiting.front()?.1.settled()?;
        let (line, delivery) = self.waiting.pop_front()?;
        self.settled.count(line, Some(outcome));
        Some(delivery)
    }

    /// Counts all records as they stand. Takes time for each waiting one.
    pub fn tally(&self) -> Tally {
        let mut tally = self.settled.clone();
        for (line, delivery) in &self.waiting {
            tally.count(*line, delivery.settled().map(|(_, outcome)| outcome));
        }
        if let Some((line, error)) = &self.refused {
            tally.count_undelivered(*line, Some(error.clone()));
        }
        tally
    }
}
