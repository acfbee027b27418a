//! Ends an import in which no broker answers for `--timeout`.

use std::time::Duration;

use anyhow::anyhow;
use klog_client::Client;
use klog_console::exit::advise;
use klog_console::reach;

use super::args::Args;
use super::deliveries::Tracker;
use super::session::FAILURE_CHECK;

/// Returns if the first records wait for --timeout and their leader refuses connections, or if no
/// record gets an outcome within `deadline`. Without one, `delivery.timeout.ms` bounds the wait, so
/// that an import survives the restart of a broker.
pub async fn stalled(
    tracker: &Tracker,
    client: &Client,
    args: &Args,
    deadline: Option<Duration>,
) -> anyhow::Error {
    let timeout = args.client.timeout();
    let mut settled = 0;
    // A sum of intervals leaves out the time in which a slow reader of stdout has blocked klog.
    let mut waited = Duration::ZERO;
    let mut is_leader_checked = false;
    loop {
        tokio::time::sleep(FAILURE_CHECK).await;
        waited += FAILURE_CHECK;
        if tracker.undelivered() == 0 || tracker.settled() != settled {
            settled = tracker.settled();
            waited = Duration::ZERO;
        }
        if waited >= timeout && settled == 0 && !is_leader_checked {
            is_leader_checked = true;
            let brokers = reach::unreachable_leaders(client.config(), &args.topic).await;
            if let Some(broker) = brokers.into_iter().next() {
                return advise(broker, reach::HINT);
            }
        } else if deadline.is_some_and(|deadline| waited >= deadline) {
            let error = anyhow!("no broker has acknowledged a record for {timeout:?}");
            return advise(error, "--timeout sets a longer limit");
        }
    }
}
