//! Starts the periodic work of all parts of a node.

use std::sync::Arc;
use std::time::Duration;

use klog_base::millis;
use klog_dispatch::Node;
use klog_handlers::apis::common::{tokens, trash};
use klog_os::steady_ms;
use klog_partition::upkeep;

/// Interval of retrying partitions that could not be opened on a full disk.
const REOPEN_TICK: Duration = Duration::from_secs(1);
/// Interval of looking for what has run out: topics in the trash, locks of records, clients' metrics.
const EXPIRY_TICK: Duration = Duration::from_secs(1);
/// Interval of looking for renewed certificates.
const CERTIFICATES_TICK: Duration = Duration::from_secs(10);

/// Starts the tasks. They end when the broker stops.
pub(crate) fn start(node: &Arc<Node>) {
    let (config, tasks) = (&node.config, &node.tasks);
    let every = |pause: Duration, work: fn(&Arc<Node>)| {
        let node = node.clone();
        tasks.every(pause, move || work(&node));
    };
    upkeep::start(&node.storage);
    every(REOPEN_TICK, |node| {
        if node.partitions.has_disk_full_partitions() {
            node.apply_metadata_now();
        }
    });
    every(EXPIRY_TICK, |node| {
        trash::expire(node);
        node.shares.upkeep();
        node.telemetry.expire(steady_ms());
    });
    every(millis(config.shares_prune_ms), |node| node.share_states.coordinator.prune());
    every(millis(config.offsets_check_interval_ms), |node| node.groups.expire());
    every(millis(config.transaction_remove_interval_ms), |node| {
        node.transactions.delete_expired_ids()
    });
    tasks.spawn(node.groups.clone().run());
    tasks.spawn(node.transactions.clone().run());
    for issuer in node.server.sasl.iter().filter_map(|(_, sasl)| sasl.issuer.clone()) {
        tasks.spawn(issuer.run());
    }
    if !node.server.secured_listeners.is_empty() {
        every(CERTIFICATES_TICK, |node| {
            node.server.secured_listeners.iter().for_each(|it| it.reload(node.now()));
        });
        every(Duration::from_secs(86_400), |node| {
            node.server.secured_listeners.iter().for_each(|it| it.warn_of_expiry(node.now()));
        });
    }
    if config.token_secret.is_some() {
        every(millis(config.token_check_ms), |node| {
            node.tasks.spawn(tokens::delete_expired(node.clone()))
        });
    }
}
