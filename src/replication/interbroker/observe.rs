//! The steps before a registration: read the cluster's metadata, and the proof of a clean stop.

use std::sync::Arc;

use klog_base::{BrokerId, TopicId};
use klog_config::{BrokerConfig, ClusterConfig};
use klog_log::LogDir;
use klog_net::ConnectionSettings;
use klog_os::Os;
use klog_quorum::{Observer, ObserverSettings, StartError as MetadataError};

/// Reads the metadata of a cluster from its controllers.
pub async fn observe(
    config: &BrokerConfig,
    os: &Os,
    cluster: &ClusterConfig,
    connection: &ConnectionSettings,
) -> Result<Arc<Observer>, MetadataError> {
    let settings = ObserverSettings {
        os: os.clone(),
        node: BrokerId::from_wire(config.node_id).unwrap_or_default(),
        directory_id: TopicId::ZERO,
        cluster_id: None,
        probes_machines: config.is_default("controller.quorum.fetch.timeout.ms"),
        controllers: cluster.controllers.clone(),
        connection: connection.clone(),
    };
    Observer::start(settings).await
}

/// The broker epoch before the last stop, if all log directories still have every acknowledged record;
/// else -1.
pub fn last_broker_epoch(os: &Os, dirs: &[Arc<LogDir>]) -> i64 {
    let boot_id = os.boot_id();
    let epoch = |dir: &Arc<LogDir>| dir.last_broker_epoch(boot_id.as_deref());
    let mut epochs = dirs.iter().map(|dir| epoch(dir).unwrap_or(-1));
    match epochs.next() {
        Some(first) if epochs.all(|other| other == first) => first,
        _ => -1,
    }
}
