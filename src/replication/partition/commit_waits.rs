//! Requests that wait until the in-sync replicas have their records.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use tokio::sync::oneshot;

use klog_base::Offset;
use klog_os::sync::Mutex;
use klog_replica::AppendError;

type Outcome = Result<(), AppendError>;

/// The waiting requests of one partition, lowest offset first.
#[derive(Debug, Default)]
pub(crate) struct CommitWaits {
    waiting: Mutex<BinaryHeap<Waiting>>,
}

#[derive(Debug)]
struct Waiting {
    up_to: Reverse<Offset>,
    done: oneshot::Sender<Outcome>,
}

impl CommitWaits {
    /// Adds a request that waits until all records below `up_to` are committed.
    pub(crate) fn add(&self, up_to: Offset) -> oneshot::Receiver<Outcome> {
        let (done, outcome) = oneshot::channel();
        self.waiting.lock().push(Waiting { up_to: Reverse(up_to), done });
        outcome
    }

    /// Answers the requests whose records are below the high watermark.
    pub(crate) fn committed(&self, high_watermark: Offset, outcome: impl Fn() -> Outcome) {
        let mut waiting = self.waiting.lock();
        while waiting.peek().is_some_and(|next| next.up_to.0 <= high_watermark) {
            let done = waiting.pop().map(|next| next.done.send(outcome()));
            drop(done); // the client may have left
        }
    }

    /// Answers all requests: this broker no longer leads the partition.
    pub(crate) fn cancel(&self) {
        self.fail(|| AppendError::NotLeader);
    }

    /// Answers all requests with an error.
    pub(crate) fn fail(&self, error: impl Fn() -> AppendError) {
        for waiting in std::mem::take(&mut *self.waiting.lock()) {
            drop(waiting.done.send(Err(error())));
        }
    }
}

impl PartialEq for Waiting {
    fn eq(&self, other: &Waiting) -> bool {
        self.up_to == other.up_to
    }
}

impl Eq for Waiting {}

impl PartialOrd for Waiting {
    fn partial_cmp(&self, other: &Waiting) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Waiting {
    fn cmp(&self, other: &Waiting) -> std::cmp::Ordering {
        self.up_to.cmp(&other.up_to)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_answered_once_their_records_are_committed() {
        let waits = CommitWaits::default();
        let mut late = waits.add(Offset::new(20));
        let mut early = waits.add(Offset::new(10));
        waits.committed(Offset::new(9), || Ok(()));
        assert!(early.try_recv().is_err());
        waits.committed(Offset::new(10), || Ok(()));
        assert!(matches!(early.try_recv(), Ok(Ok(()))));
        assert!(late.try_recv().is_err());
        waits.cancel();
        assert!(matches!(late.try_recv(), Ok(Err(AppendError::NotLeader))));
    }
}
