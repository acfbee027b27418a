//! Aborts transactions that time out, and deletes transactional ids that are not used.

use std::sync::Arc;
use std::time::Duration;

use super::TransactionCoordinator;
use super::partition::ids_of;
use klog_base::millis;

/// The interval between attempts to write missing markers.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

impl TransactionCoordinator {
    /// Ends overdue transactions and writes missing markers.
    pub async fn run(self: Arc<Self>) {
        let period = self.storage.config.transaction_abort_interval_ms;
        let period = millis(period);
        let mut timeouts = tokio::time::interval(period);
        let mut retries = tokio::time::interval(RETRY_INTERVAL);
        loop {
            tokio::select! {
                biased;
                _ = timeouts.tick() => self.abort_overdue().await,
                _ = retries.tick() => self.finish_unfinished().await,
            }
        }
    }

    /// Aborts transactions that are open for longer than `transaction.timeout.ms`.
    async fn abort_overdue(self: &Arc<Self>) {
        let now = self.storage.now().0;
        for (partition, id, found) in ids_of(&self.partitions.all()) {
            {
                let mut coordinated = found.lock();
                let Some(state) = coordinated.state.as_ref().filter(|state| state.is_overdue(now))
                else {
                    continue;
                };
                let fenced = state.fence(self.version(), now);
                let (producer_id, timeout_ms) = (state.producer_id, state.timeout_ms);
                if self.store(&partition, &id, &mut coordinated, fenced).is_err() {
                    continue; // The next run tries again.
                }
                tracing::info!(
                    transactional_id = %id,
                    producer_id,
                    timeout_ms,
                    "aborting a transaction that exceeded transaction.timeout.ms"
                );
            }
            self.finish(&partition, &id).await;
        }
    }

    /// Deletes transactional ids that are idle for `transactional.id.expiration.ms`. Blocking.
    pub fn delete_expired_ids(&self) {
        let now = self.storage.now().0;
        let expiration_ms = self.storage.config.transactional_id_expiration_ms;
        for (partition, id, found) in ids_of(&self.partitions.all()) {
            let mut coordinated = found.lock();
            let is_expired = match &coordinated.state {
                Some(state) => state.is_expired(now, expiration_ms),
                None => continue,
            };
            if !is_expired || self.write_state(&partition, &id, None).is_err() {
                continue;
            }
            coordinated.deleted = true;
            drop(coordinated);
            partition.remove(&id);
            tracing::debug!(transactional_id = %id, "deleted an expired transactional id");
        }
    }
}
