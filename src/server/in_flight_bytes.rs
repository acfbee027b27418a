//! The memory that one connection's requests hold until their responses are sent, in bytes.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::Notify;

use klog_os::Chunk;

/// Counts a connection's bytes in flight. At the limit the socket is not read until responses have
/// been sent. A connection therefore holds at most the limit, one request, and the growth of
/// responses that are larger than their requests.
#[derive(Debug)]
pub struct InFlightBytes {
    limit: usize,
    bytes: AtomicUsize,
    released: Notify,
}

/// The bytes of one request or response, released when dropped.
#[derive(Debug)]
pub struct ReservedBytes {
    in_flight: Arc<InFlightBytes>,
    bytes: usize,
}

impl InFlightBytes {
    /// A counter that is full at `limit` bytes.
    pub fn new(limit: usize) -> Arc<InFlightBytes> {
        Arc::new(InFlightBytes { limit, bytes: AtomicUsize::new(0), released: Notify::new() })
    }

    /// Waits until fewer bytes than the limit are in flight. One task waits at a time.
    pub async fn below_limit(&self) {
        while self.bytes.load(Ordering::Acquire) >= self.limit {
            self.released.notified().await;
        }
    }

    /// Counts `bytes`, also beyond the limit.
    pub fn reserve(self: &Arc<InFlightBytes>, bytes: usize) -> ReservedBytes {
        self.bytes.fetch_add(bytes, Ordering::AcqRel);
        ReservedBytes { in_flight: self.clone(), bytes }
    }
}

impl Drop for ReservedBytes {
    fn drop(&mut self) {
        self.in_flight.bytes.fetch_sub(self.bytes, Ordering::AcqRel);
        self.in_flight.released.notify_one();
    }
}

/// The memory that a response takes. File slices are not in memory.
pub fn memory_size(chunks: &[Chunk]) -> usize {
    let bytes = |chunk: &Chunk| match chunk {
        Chunk::Bytes(bytes) => bytes.len(),
        Chunk::File(_) => 0,
    };
    chunks.iter().map(|chunk| size_of::<Chunk>() + bytes(chunk)).sum()
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use super::*;

    fn is_below_limit(in_flight: &InFlightBytes) -> bool {
        let wait = pin!(in_flight.below_limit());
        wait.poll(&mut Context::from_waker(Waker::noop())) == Poll::Ready(())
    }

    #[test]
    fn connection_at_its_limit_waits_until_bytes_are_released() {
        let in_flight = InFlightBytes::new(100);
        let first = in_flight.reserve(60);
        assert!(is_below_limit(&in_flight));
        let second = in_flight.reserve(60);
        assert!(!is_below_limit(&in_flight));
        drop(first);
        assert!(is_below_limit(&in_flight));
        drop(second);
        assert_eq!(in_flight.bytes.load(Ordering::Acquire), 0);
    }
}
