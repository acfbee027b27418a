//! Reports the result of each record to its sender. The records of a batch share one outcome.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Instant;

use super::super::error::ProduceError;
use super::super::record::RecordMetadata;
use klog_base::TopicName;
use klog_os::sync::Mutex;

/// The broker's acknowledgement of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct BatchMetadata {
    /// Offset of the first record; `None` if the response had none.
    pub(super) base_offset: Option<i64>,
    /// The timestamp that the broker gave all records, if it did.
    pub(super) log_append_time: Option<i64>,
}

impl BatchMetadata {
    /// The batch is written, and its offset is unknown.
    pub(super) const WITHOUT_OFFSET: BatchMetadata =
        BatchMetadata { base_offset: None, log_append_time: None };
}

/// The results of one batch's records. If the batch was split, its parts complete separately.
#[derive(Debug)]
pub(super) struct BatchOutcome {
    topic: TopicName,
    partition: i32,
    state: Mutex<Completions>,
}

#[derive(Debug, Default)]
struct Completions {
    ranges: Vec<CompletedRange>,
    wakers: Vec<Waker>,
}

/// The result of the records from `first` up to, but not including, `end`.
#[derive(Debug)]
struct CompletedRange {
    first: u32,
    end: u32,
    result: Result<BatchMetadata, ProduceError>,
    at: Instant,
}

impl BatchOutcome {
    pub(super) fn new(topic: TopicName, partition: i32) -> BatchOutcome {
        BatchOutcome { topic, partition, state: Mutex::default() }
    }

    /// Sets the result of `count` records, and wakes those who wait for them.
    pub(super) fn complete(
        &self,
        first: u32,
        count: u32,
        result: Result<BatchMetadata, ProduceError>,
    ) {
        let at = klog_os::Instant::now().into_std();
        let wakers = {
            let mut state = self.state.lock();
            state.ranges.push(CompletedRange { first, end: first + count, result, at });
            std::mem::take(&mut state.wakers)
        };
        wakers.into_iter().for_each(Waker::wake);
    }
}

/// A future with the result of one record. Dropping it does not cancel the delivery.
#[derive(Debug)]
#[must_use = "errors are reported only here and in the producer's totals"]
pub struct Delivery {
    outcome: Arc<BatchOutcome>,
    index: u32,
    timestamp: i64,
    /// Index into [`Completions::wakers`].
    slot: Option<usize>,
}

impl Delivery {
    pub(super) fn new(outcome: Arc<BatchOutcome>, index: u32, timestamp: i64) -> Delivery {
        Delivery { outcome, index, timestamp, slot: None }
    }

    /// The result, if it is known already.
    pub fn now(&self) -> Option<Result<RecordMetadata, ProduceError>> {
        self.find(&self.outcome.state.lock())
    }

    /// The partition that the record was sent to.
    pub fn partition(&self) -> i32 {
        self.outcome.partition
    }

    /// The time at which the result was known, with the error if there is one; `None` before.
    /// Measures latency exactly, however late it is called.
    pub fn settled(&self) -> Option<(Instant, Result<(), ProduceError>)> {
        let state = self.outcome.state.lock();
        let range = self.range(&state)?;
        Some((range.at, range.result.as_ref().map(|_| ()).map_err(ProduceError::clone)))
    }

    fn range<'a>(&self, state: &'a Completions) -> Option<&'a CompletedRange> {
        state.ranges.iter().find(|range| (range.first..range.end).contains(&self.index))
    }

    fn find(&self, state: &Completions) -> Option<Result<RecordMetadata, ProduceError>> {
        let range = self.range(state)?;
        Some(match &range.result {
            Ok(metadata) => Ok(RecordMetadata {
                topic: self.outcome.topic.clone(),
                partition: self.outcome.partition,
                offset: metadata.base_offset.map(|base| base + i64::from(self.index - range.first)),
                timestamp: metadata.log_append_time.unwrap_or(self.timestamp),
            }),
            Err(cause) => Err(cause.clone()),
        })
    }
}

impl Future for Delivery {
    type Output = Result<RecordMetadata, ProduceError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let outcome = self.outcome.clone();
        let mut state = outcome.state.lock();
        if let Some(result) = self.find(&state) {
            return Poll::Ready(result);
        }
        let waker = context.waker().clone();
        match self.slot.and_then(|slot| state.wakers.get_mut(slot)) {
            // If a part of the batch has completed since, the slot may hold another record's waker.
            // Wake that one: it will register again.
            Some(ours) => {
                let other = std::mem::replace(ours, waker);
                if !other.will_wake(context.waker()) {
                    other.wake();
                }
            }
            None => {
                state.wakers.push(waker);
                self.slot = Some(state.wakers.len() - 1);
            }
        }
        Poll::Pending
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn records_of_a_split_batch_get_their_own_offsets() {
        let outcome = Arc::new(BatchOutcome::new(TopicName::new("t").unwrap(), 3));
        let deliveries: Vec<Delivery> =
            (0..4).map(|i| Delivery::new(outcome.clone(), i, 100 + i64::from(i))).collect();
        assert!(deliveries[0].now().is_none());
        let outcome = outcome.clone();
        tokio::spawn(async move {
            let metadata =
                |base| Ok(BatchMetadata { base_offset: Some(base), log_append_time: None });
            outcome.complete(2, 2, metadata(50));
            tokio::task::yield_now().await;
            outcome.complete(0, 2, metadata(10));
        });
        let mut offsets = Vec::new();
        for delivery in deliveries {
            let metadata = delivery.await.unwrap();
            offsets.push((metadata.partition, metadata.offset.unwrap(), metadata.timestamp));
        }
        assert_eq!(offsets, [(3, 10, 100), (3, 11, 101), (3, 50, 102), (3, 51, 103)]);
    }
}
