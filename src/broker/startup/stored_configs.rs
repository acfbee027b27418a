//! Tells the operator about configs that a node stores or reads, but cannot follow.

use std::collections::BTreeSet;

use klog_config::{BrokerConfig, IgnoredProtections, TopicConfig, Topology, topic_key};
use klog_image::{ConfigResource, Image, UNCLEAN_ELECTIONS};
use klog_partition::Storage;

/// Warns of settings in the node's file that count only as configs of the whole cluster, because the
/// controllers and all brokers must agree on them.
pub(crate) fn log_overruled_configs(storage: &Storage) {
    if storage.config.topology() == Topology::Standalone {
        return;
    }
    let (config, image) = (&storage.config, storage.image());
    let of_cluster = |key: &str| image.configs(&ConfigResource::broker(""))?.get(key).cloned();
    let warn = |key: &str, own: &str, used: &str| {
        if !own.eq_ignore_ascii_case(used.trim()) {
            tracing::warn!(
                "{key}={own} has no effect in this node's configuration, the cluster has {used}: `klog cluster configs -c {key}={own}` changes it"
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
pub(crate) fn check_protections(storage: &Storage) -> Result<(), IgnoredProtections> {
    let (config, store) = (storage.config.clone(), storage.store.clone());
    let mut changes = store.changes();
    let check = move || config.check_stored(store.image().broker_configs(config.node_id));
    check()?;
    storage.tasks.spawn(async move {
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
    });
    Ok(())
}

/// Logs the run-time configs of brokers that klog ignores: on one line, and without values, because
/// some are passwords.
pub(crate) fn log_unused_configs(config: &BrokerConfig, image: &Image) {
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
