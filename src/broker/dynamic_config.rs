//! Effective configs. Values that were set on all brokers at run time override the config file, and
//! values set on this broker override those (KIP-226).

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use super::node::Node;
use crate::config::{
    BrokerConfig, ConsumerGroupConfig, IgnoredProtections, TopicConfig, topic_key,
};
use crate::meta::UNCLEAN_ELECTIONS;
use crate::meta::{ConfigResource, Image, ResourceKind};
use crate::net::{DescriptorLimits, raise_descriptor_limit, split_descriptors};

/// The protocol's resource type for groups.
pub const GROUP: i8 = ResourceKind::Group as i8;

/// The broker's config, including the values set at run time.
pub fn effective_config<'a>(config: &'a BrokerConfig, image: &Image) -> Cow<'a, BrokerConfig> {
    let mut effective = Cow::Borrowed(config);
    for (key, value) in image.broker_configs(config.node_id) {
        // An invalid value leaves the one before it.
        let _ = effective.to_mut().set_dynamic(key, value);
    }
    effective
}

/// Whether the broker verifies a transaction with its coordinator before its first append to a
/// partition.
pub fn verifies_transactions(config: &BrokerConfig, image: &Image) -> bool {
    let set = image.broker_configs(config.node_id);
    let set = set.filter(|(key, _)| *key == "transaction.partition.verification.enable").last();
    match set.map(|(_, value)| value.trim().to_ascii_lowercase()).as_deref() {
        Some("true") => true,
        Some("false") => false,
        _ => config.transaction_verification,
    }
}

/// Warns of settings in the node's file that count only as configs of the whole cluster, because the
/// controllers and all brokers must agree on them.
pub fn log_overruled_configs(node: &Node) {
    if node.cluster.is_none() && node.controller.is_none() {
        return;
    }
    let (config, image) = (&node.config, node.image());
    let of_cluster = |key: &str| image.configs(&ConfigResource::broker(""))?.get(key).cloned();
    let warn = |key: &str, own: &str, used: &str| {
        if !own.eq_ignore_ascii_case(used.trim()) {
            tracing::warn!(
                "{key}={own} has no effect in this node's configuration, the cluster has {used}: `klog cluster configs --set {key}={own}` changes it"
            );
        }
    };
    const MIN_ISR: &str = "min.insync.replicas";
    if let Some(used) = of_cluster(MIN_ISR).filter(|_| config.sources.contains_key(MIN_ISR)) {
        warn(MIN_ISR, &config.topic.min_insync_replicas.to_string(), &used);
    }
    // A controller that has not read the metadata yet cannot tell.
    if let Some(own) = config.unused.get(UNCLEAN_ELECTIONS).filter(|_| image.brokers().len() > 0) {
        warn(UNCLEAN_ELECTIONS, own, of_cluster(UNCLEAN_ELECTIONS).as_deref().unwrap_or("false"));
    }
}

/// Refuses stored security settings that differ from the node's own. Logs those that a controller of
/// Apache Kafka accepts later.
///
/// # Errors
/// The settings that the node would ignore.
pub fn check_protections(node: &Arc<Node>) -> Result<(), IgnoredProtections> {
    let (config, store) = (node.config.clone(), node.store.clone());
    let mut changes = store.changes();
    let check = move || config.check_stored(store.image().broker_configs(config.node_id));
    check()?;
    tokio::spawn(node.stopping.clone().run_until_cancelled_owned(async move {
        let mut last = Ok(());
        while changes.changed().await.is_ok() {
            let checked = check();
            if let Err(error) = &checked
                && checked != last
            {
                tracing::error!("{error}. Without this, the node will not start again");
            }
            last = checked;
        }
    }));
    Ok(())
}

/// Applies the connection limits that were set at run time, as far as the file descriptors suffice.
pub fn apply_connection_limits(node: &Node) {
    let effective = effective_config(&node.config, &node.image());
    let configured =
        DescriptorLimits { connections: effective.max_connections, files: effective.open_files };
    let connections = split_descriptors(raise_descriptor_limit(), configured).connections;
    node.connection_limits.set(connections, effective.max_connections_per_ip);
    node.connection_rates.set_limits(&effective);
}

/// The configs of a consumer group: its own within the broker's bounds, else the broker's.
pub fn group_config(config: &BrokerConfig, image: &Image, group: &str) -> ConsumerGroupConfig {
    let resource = ConfigResource::group(group);
    match image.configs(&resource) {
        Some(overrides) => config.consumer_group(overrides),
        None => ConsumerGroupConfig {
            session_timeout_ms: config.consumer_session_ms,
            heartbeat_interval_ms: config.consumer_heartbeat_ms,
        },
    }
}

/// Logs the run-time configs of brokers that klog ignores: on one line, and without values, because
/// some are passwords.
pub fn log_unused_configs(config: &BrokerConfig, image: &Image) {
    let mut unused = BTreeSet::new();
    for (key, value) in image.broker_configs(config.node_id) {
        let mut topic = TopicConfig::default();
        let used = match topic_key(key).and_then(|key| topic.take(key, value)) {
            Some(done) => done.map(|()| true),
            None => BrokerConfig::default().set_dynamic(key, value),
        };
        match used {
            Ok(true) => {}
            Err(message) => tracing::warn!(key, value, message, "ignored an invalid broker config"),
            Ok(false) => drop(unused.insert(key.as_str())),
        }
    }
    if !unused.is_empty() {
        let keys = Vec::from_iter(unused).join(", ");
        tracing::warn!(
            keys,
            "these broker configs have no effect in klog; it stores them unchanged"
        );
    }
}
