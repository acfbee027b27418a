//! Describes the takeover from a Kafka with ZooKeeper before the first start, and gives hints if it fails.

use std::fmt::Write as _;

use klog_config::BrokerConfig;
use klog_console::exit::advise;
use klog_os::Os;
use klog_startup::{TakeoverError, find_takeover, takeover_warnings};
use klog_zookeeper::ZooKeeperError;

/// Lines about the cluster that the first start would take over. Nothing without one.
///
/// # Errors
/// The cluster cannot be taken over.
pub async fn describe(config: &BrokerConfig) -> anyhow::Result<String> {
    let old = find_takeover(config, &Os::real()).await.map_err(|error| match hint(&error) {
        Some(hint) => advise(anyhow::Error::new(error), hint),
        None => error.into(),
    })?;
    let Some(old) = old else { return Ok(String::new()) };
    let mut lines = format!("the start takes over the cluster {} from ZooKeeper: {old}\n", old.id);
    if !old.running.is_empty() {
        let running: Vec<String> = old.running.iter().map(ToString::to_string).collect();
        let _ = writeln!(lines, "its brokers still run: stop {} first", running.join(", "));
    }
    for warning in takeover_warnings(config, &old) {
        let _ = writeln!(lines, "{warning}");
    }
    Ok(lines)
}

pub fn hint(error: &TakeoverError) -> Option<&'static str> {
    match error {
        TakeoverError::ZooKeeper(ZooKeeperError::Unreachable(_)) => {
            Some("start ZooKeeper: klog reads it once, and does not need it afterwards")
        }
        TakeoverError::ZooKeeper(ZooKeeperError::NoCluster { .. }) => {
            Some("zookeeper.connect ends with the path of the cluster, as in host:2181/kafka")
        }
        TakeoverError::Running(_) => Some(
            "stop all its brokers first. After kill -9, ZooKeeper forgets a broker within zookeeper.session.timeout.ms (18 s)",
        ),
        TakeoverError::Empty(_) => Some(
            "set log.dirs to the directories of that Kafka; or remove the line zookeeper.connect to begin a new cluster",
        ),
        TakeoverError::ZooKeeper(_)
        | TakeoverError::Foreign { .. }
        | TakeoverError::Unprotected(_)
        | TakeoverError::Storage(_) => None,
    }
}
