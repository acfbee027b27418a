//! The background check of data from before the last start. It finds damage before a client needs
//! the data, at `klog.scrub.bytes.per.second`. It ends once all of it is checked, because this
//! process wrote the rest.

use std::sync::Arc;
use std::time::Duration;

use super::local::Partition;
use super::storage::Storage;

/// Starts the check, unless its rate is 0. It ends when the broker stops.
pub(crate) fn start(storage: &Arc<Storage>) {
    let rate = storage.config.scrub_bytes_per_second;
    if rate > 0 {
        storage.tasks.spawn(run(storage.clone(), rate));
    }
}

async fn run(storage: Arc<Storage>, bytes_per_second: u64) {
    let mut total = 0;
    for partition in storage.partitions.online() {
        loop {
            let worker = partition.clone();
            let step = storage.tasks.blocking(move || step(&worker)).await;
            let Some(bytes) = step.flatten() else { break };
            total += bytes;
            let pause = Duration::from_secs_f64(bytes as f64 / bytes_per_second as f64);
            tokio::time::sleep(pause).await;
        }
    }
    tracing::debug!(bytes = total, "checked all data from before the start");
}

/// Checks the next range. Returns its length; `None` once all is checked, or damage took the
/// partition offline.
fn step(partition: &Arc<Partition>) -> Option<u64> {
    let next = partition.log().next_check();
    match next {
        Ok(Some(check)) => partition.check(&check).is_ok().then(|| check.bytes()),
        Ok(None) => None,
        Err(error) => {
            partition.read_failed(&error);
            None
        }
    }
}
