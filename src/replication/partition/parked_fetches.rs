//! Requests that wait for an event in one of their partitions: fetches for records, and DeleteRecords
//! for followers.

use std::future::poll_fn;
use std::sync::{Arc, Weak};
use std::task::{Poll, Waker};

use klog_base::HashSet;
use klog_os::sync::Mutex;

/// A parked request, or a fetch session between its requests. Any of its partitions can wake it.
#[derive(Debug, Default)]
pub struct Waiter {
    state: Mutex<WaiterState>,
}

#[derive(Debug, Default)]
struct WaiterState {
    indexes: Vec<usize>,
    /// The task of the request that waited last.
    task: Option<Waker>,
}

impl Waiter {
    /// Waits for the next append to one of the request's partitions. Returns the registered indexes
    /// of the partitions with new records.
    pub async fn woken(&self) -> Vec<usize> {
        poll_fn(|context| {
            let mut state = self.state.lock();
            if !state.indexes.is_empty() {
                return Poll::Ready(std::mem::take(&mut state.indexes));
            }
            state.task = Some(context.waker().clone());
            Poll::Pending
        })
        .await
    }

    /// Returns the registered indexes of the partitions with new records, without waiting.
    pub fn take(&self) -> Vec<usize> {
        std::mem::take(&mut self.state.lock().indexes)
    }
}

/// The parked requests of a partition, each with the partition's index in it.
#[derive(Debug, Default)]
pub struct ParkedFetches {
    waiters: Vec<(Weak<Waiter>, usize)>,
    /// At this number, outdated entries are removed.
    sweep_at: usize,
}

impl ParkedFetches {
    pub fn add(&mut self, waiter: &Arc<Waiter>, index: usize) {
        if self.waiters.len() >= self.sweep_at {
            // A session may have dropped the partition and added it again: the last entry counts.
            let mut seen = HashSet::default();
            self.waiters.reverse();
            self.waiters.retain(|(it, _)| it.strong_count() > 0 && seen.insert(it.as_ptr()));
            self.waiters.reverse();
            self.sweep_at = (2 * self.waiters.len()).max(16);
        }
        self.waiters.push((Arc::downgrade(waiter), index));
    }

    pub fn wake(&mut self) {
        for (waiter, index) in self.waiters.drain(..) {
            if let Some(waiter) = waiter.upgrade() {
                let mut state = waiter.state.lock();
                state.indexes.push(index);
                let task = state.task.take();
                drop(state);
                task.into_iter().for_each(Waker::wake);
            }
        }
    }
}

/// The event that a parked request waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WakeOn {
    /// New records: for followers.
    Append,
    /// A higher high watermark: for consumers.
    Commit,
    /// A fetch of a follower, which tells where its log starts: for DeleteRecords.
    FollowerFetch,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answered_fetches_of_several_idle_partitions_are_forgotten() {
        let mut partitions = [ParkedFetches::default(), ParkedFetches::default()];
        for _ in 0..1000 {
            let waiter = Arc::default();
            partitions.iter_mut().for_each(|parked| parked.add(&waiter, 0));
        }
        assert!(partitions.iter().all(|parked| parked.waiters.len() <= 16));
    }

    #[test]
    fn session_that_adds_an_idle_partition_again_and_again_is_woken_once() {
        let (waiter, mut parked) = (Arc::default(), ParkedFetches::default());
        (0..1000).for_each(|number| parked.add(&waiter, number));
        parked.wake();
        let woken = waiter.take();
        assert!(woken.len() <= 16 && woken.last() == Some(&999), "{woken:?}");
    }
}
