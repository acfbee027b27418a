//! The memory that all requests of a node may hold (`queued.max.request.bytes`).

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Bytes of each frame that are not counted: a batch of 64 KiB with its request around it. Small
/// requests are therefore read even where large requests have taken the whole pool.
pub(super) const UNCOUNTED_BYTES: usize = 68 << 10;

/// The memory pool for large requests. While it is empty, a connection waits for memory before it
/// reads on; after its timeout it is closed.
#[derive(Debug, Clone)]
pub struct MemoryPool {
    free: Arc<Semaphore>,
    limit: Option<usize>,
}

/// Bytes taken from the pool, given back when dropped.
#[derive(Debug, Default)]
pub struct PooledBytes {
    permit: Option<OwnedSemaphorePermit>,
}

impl MemoryPool {
    /// A pool of `bytes`; `None`: no limit.
    pub fn new(bytes: Option<usize>) -> MemoryPool {
        let permits = bytes.unwrap_or(Semaphore::MAX_PERMITS).min(Semaphore::MAX_PERMITS);
        MemoryPool { free: Arc::new(Semaphore::new(permits)), limit: bytes }
    }

    /// The size of the pool in bytes; `None`: no limit.
    pub fn limit_bytes(&self) -> Option<usize> {
        self.limit
    }

    /// The bytes that no request holds.
    pub fn free_bytes(&self) -> usize {
        self.free.available_permits()
    }

    /// Waits until `held` covers `bytes` of a frame.
    pub(super) async fn cover(&self, held: &mut PooledBytes, bytes: usize) {
        let missing = bytes.saturating_sub(UNCOUNTED_BYTES).saturating_sub(held.bytes());
        let Some(missing) = u32::try_from(missing).ok().filter(|missing| *missing > 0) else {
            return;
        };
        // The semaphore is never closed.
        let Ok(more) = self.free.clone().acquire_many_owned(missing).await else { return };
        match &mut held.permit {
            Some(permit) => permit.merge(more),
            none => *none = Some(more),
        }
    }
}

impl PooledBytes {
    /// The number of bytes taken from the pool.
    pub fn bytes(&self) -> usize {
        self.permit.as_ref().map_or(0, OwnedSemaphorePermit::num_permits)
    }
}

#[cfg(test)]
mod tests {
    use std::future::Future;
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use super::*;

    fn poll(future: impl Future<Output = ()>) -> Poll<()> {
        pin!(future).poll(&mut Context::from_waker(Waker::noop()))
    }

    #[test]
    fn only_large_frames_wait_for_memory() {
        let pool = MemoryPool::new(Some(1 << 20));
        let (mut first, mut second, mut small) = Default::default();
        assert_eq!(poll(pool.cover(&mut first, UNCOUNTED_BYTES + (1 << 20))), Poll::Ready(()));
        assert_eq!((first.bytes(), pool.free_bytes()), (1 << 20, 0));
        assert_eq!(poll(pool.cover(&mut second, UNCOUNTED_BYTES + 1)), Poll::Pending);
        assert_eq!(poll(pool.cover(&mut small, UNCOUNTED_BYTES)), Poll::Ready(()));
        drop(first);
        assert_eq!(poll(pool.cover(&mut second, UNCOUNTED_BYTES + 1)), Poll::Ready(()));
        assert_eq!(poll(pool.cover(&mut second, UNCOUNTED_BYTES + 5)), Poll::Ready(()));
        assert_eq!((second.bytes(), small.bytes()), (5, 0));
    }
}
