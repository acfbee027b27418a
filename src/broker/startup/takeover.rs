//! Takes a cluster over from a Kafka with ZooKeeper: the first start on its log directories reads the
//! metadata there, and begins the metadata log with it.

use std::path::PathBuf;

use klog_base::TopicId;
use klog_config::{BrokerConfig, IgnoredProtections, Source};
use klog_log::{
    LogDir, LogDirError, MetaProperties, MetaPropertiesFile, StorageError, read_meta_properties,
};
use klog_os::Os;
use klog_quorum::{format_with, metadata_partition};
use klog_zookeeper::{self as zookeeper, Ensemble, OldCluster, ZooKeeperError};

/// The reason why a cluster is not taken over.
#[derive(Debug, thiserror::Error)]
pub enum TakeoverError {
    #[error("cannot read the old cluster's metadata")]
    ZooKeeper(#[from] ZooKeeperError),
    #[error("the old cluster still runs: ZooKeeper knows {}", .0.iter().map(|id| format!("broker {id}")).collect::<Vec<_>>().join(", "))]
    Running(Vec<i32>),
    #[error("{folder} belongs to the cluster {found}, but zookeeper.connect leads to the cluster {wanted}", folder = .folder.display())]
    Foreign { folder: PathBuf, found: String, wanted: String },
    #[error("{folder} has no data of the Kafka cluster in zookeeper.connect", folder = .0.display())]
    Empty(PathBuf),
    #[error(transparent)]
    Unprotected(#[from] IgnoredProtections),
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// Takes the node's id from its log directory if the configuration has none: Kafka with ZooKeeper could
/// choose ids by itself.
pub fn adopt_id(config: &mut BrokerConfig, os: &Os) {
    if config.zookeeper_connect.is_empty() || config.source("node.id") != Source::Default {
        return;
    }
    let found = read_meta_properties(&*os.disk, config.metadata_dir());
    if let Ok(MetaPropertiesFile::Read(found) | MetaPropertiesFile::ZooKeeper(found)) = found {
        config.node_id = found.node_id.get();
    }
}

/// Warnings for the operator about the takeover.
pub fn warnings(config: &BrokerConfig, old: &OldCluster) -> Vec<String> {
    let others: Vec<String> =
        old.others(config.node_id).iter().map(|id| format!("broker {id}")).collect();
    let needs_listener = !others.is_empty() && config.controller_sockets.is_empty();
    let listener = needs_listener.then(|| {
        format!(
            "{} cannot join this node with their data: it has no listener in controller.listener.names",
            others.join(", ")
        )
    });
    let left_out = old.left_out.iter().map(|left_out| format!("not taken over: {left_out}"));
    listener.into_iter().chain(left_out).collect()
}

/// Reads the cluster that this node takes over, if it does. Its brokers may still run. Changes
/// nothing.
///
/// # Errors
/// See [`TakeoverError`].
pub async fn find(config: &BrokerConfig, os: &Os) -> Result<Option<OldCluster>, TakeoverError> {
    if config.zookeeper_connect.is_empty() {
        return Ok(None);
    }
    let folder = config.metadata_dir();
    let properties = match read_meta_properties(&*os.disk, folder)? {
        MetaPropertiesFile::ZooKeeper(found) => found,
        // Kafka 4 ignores zookeeper.connect beside process.roles.
        MetaPropertiesFile::Missing
            if config.zookeeper_projection || config.source("process.roles") != Source::Default =>
        {
            return Ok(None);
        }
        MetaPropertiesFile::Missing => return Err(TakeoverError::Empty(folder.into())),
        // The cluster was taken over before, or opening it reports what is wrong.
        MetaPropertiesFile::Read(_) | MetaPropertiesFile::Unusable(_) => return Ok(None),
    };
    let ensemble = Ensemble::new(&config.zookeeper_connect);
    let old = zookeeper::read(&ensemble, || TopicId(os.random_id())).await?;
    // Kafka before 0.10.1 wrote no cluster id.
    if !properties.cluster_id.is_empty() && properties.cluster_id != old.id {
        let (folder, found) = (folder.into(), properties.cluster_id);
        return Err(TakeoverError::Foreign { folder, found, wanted: old.id });
    }
    config.check_stored(old.broker_configs(config.node_id).iter())?;
    Ok(Some(old))
}

/// Refuses a cluster whose brokers still run.
///
/// # Errors
/// `Running`.
pub(crate) fn require_stopped(
    old: Option<OldCluster>,
) -> Result<Option<OldCluster>, TakeoverError> {
    match old {
        Some(old) if !old.running.is_empty() => Err(TakeoverError::Running(old.running)),
        old => Ok(old),
    }
}

/// The ids in a log directory. Those of a Kafka with ZooKeeper count if the configuration names its
/// ZooKeeper.
pub(crate) fn properties(
    config: &BrokerConfig,
    dir: &LogDir,
) -> Result<Option<MetaProperties>, LogDirError> {
    match config.zookeeper_connect.is_empty() {
        true => dir.properties(),
        false => dir.zookeeper_properties(),
    }
}

/// Begins the metadata log with the old cluster's metadata, and finishes deletions that it had begun.
/// Another start can repeat this until the directories have new `meta.properties`.
pub(crate) fn write<'a>(
    os: &Os,
    config: &BrokerConfig,
    dirs: impl Iterator<Item = &'a LogDir>,
    old: OldCluster,
) -> Result<(), LogDirError> {
    for dir in dirs {
        for partition in dir.names()? {
            // A metadata log is from an earlier takeover, after which Kafka got its directories back.
            let is_old = partition == metadata_partition();
            if is_old || old.deleted_topics.contains(partition.topic.as_str()) {
                dir.schedule_delete(&partition)?;
            }
        }
    }
    tracing::info!(
        "taking over the cluster {} from ZooKeeper: {old}. The way back is open until klog accepts its first write: stop klog, \
         rename meta.properties.zookeeper to meta.properties in each log directory, and start Kafka",
        old.id
    );
    for warning in warnings(config, &old) {
        tracing::warn!("{warning}");
    }
    Ok(format_with(os, config.metadata_dir(), old.records)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_config::parse_properties;

    #[tokio::test]
    async fn empty_directory_is_refused_unless_the_file_is_for_kraft() {
        let home = tempfile::tempdir().unwrap();
        let text = format!("zookeeper.connect=127.0.0.1:1\nlog.dirs={}\n", home.path().display());
        let config = |more: &str| {
            BrokerConfig::load(&parse_properties(&(text.clone() + more))).unwrap().config
        };
        let refused = find(&config(""), &Os::real()).await;
        assert!(matches!(refused, Err(TakeoverError::Empty(_))), "{refused:?}");
        let kraft = config("process.roles=broker,controller");
        assert_eq!(find(&kraft, &Os::real()).await.unwrap(), None);
    }
}
