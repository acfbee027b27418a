//! Asks the controllers for the id of their cluster.

use std::time::Duration;

use crate::survey::ask;
use klog_net::ConnectionSettings;

const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Asks the controllers in turn until one answers.
pub async fn find(controllers: &[String], settings: &ConnectionSettings) -> String {
    loop {
        for address in controllers {
            // A controller that waits for the other founders has no id yet.
            let id = ask(address, settings, None).await.map(|response| response.cluster_id);
            if let Some(id) = id.ok().filter(|id| !id.is_empty()) {
                return id.to_string();
            }
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}
