//! The pauses of one connection.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use bytestring::ByteString;

use super::ClientQuotas;
use super::request::ClientLimits;
use klog_base::millis;
use klog_os::sync::Mutex;
use klog_os::{Instant, steady_ms};

/// A connection of a broker with quotas.
#[derive(Debug, Default)]
pub struct Throttle {
    /// Until then, the broker serves no request of the connection.
    paused_until_ms: AtomicI64,
    /// The quotas that the pause is from. It ends when they change.
    version: AtomicU64,
    /// The client of the last request.
    pub(super) client: Mutex<Option<Arc<ClientLimits>>>,
}

impl Throttle {
    /// Serves no request of the connection for this time.
    pub(super) fn pause(&self, quotas: &ClientQuotas, pause_ms: i64) {
        self.version.store(*quotas.changes.borrow(), Ordering::Relaxed);
        let until_ms = steady_ms().saturating_add(pause_ms);
        self.paused_until_ms.fetch_max(until_ms, Ordering::Relaxed);
    }

    /// Waits for the end of the pause.
    pub async fn resumed(&self, quotas: &ClientQuotas) {
        loop {
            let until_ms = self.paused_until_ms.load(Ordering::Relaxed);
            let left_ms = until_ms.saturating_sub(steady_ms());
            if left_ms <= 0 {
                return;
            }
            let mut changes = quotas.changes.subscribe();
            if *changes.borrow_and_update() != self.version.load(Ordering::Relaxed) {
                self.paused_until_ms.store(0, Ordering::Relaxed);
                return;
            }
            tokio::select! {
                biased;
                () = tokio::time::sleep(millis(left_ms)) => {}
                _ = changes.changed() => {}
            }
        }
    }

    /// Counts time that the broker has spent on sending responses.
    pub(crate) fn count_sending(&self, quotas: &ClientQuotas, took: Duration) {
        let client = self.client.lock().clone();
        if let Some(client) = client {
            client.count_work(quotas, took);
        }
    }

    pub(super) fn forget_client(&self) {
        *self.client.lock() = None;
    }

    /// The limits of a client.
    pub(super) fn limits(
        &self,
        quotas: &ClientQuotas,
        user: &ByteString,
        client_id: &ByteString,
    ) -> Arc<ClientLimits> {
        let mut known = self.client.lock();
        match &*known {
            Some(client) if client.is_of(quotas, user, client_id) => client.clone(),
            _ => known.insert(ClientLimits::new(quotas, user, client_id)).clone(),
        }
    }
}

/// Runs `work`. Also returns the time that it has taken without its waits.
pub async fn time_polls<F: Future>(work: F) -> (F::Output, Duration) {
    let (mut work, mut took) = (pin!(work), Duration::ZERO);
    let output = poll_fn(|context| {
        let start = Instant::now();
        let poll = work.as_mut().poll(context);
        took += start.elapsed();
        poll
    })
    .await;
    (output, took)
}
