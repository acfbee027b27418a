//! Effective configs. Values that were set on all brokers at run time override the config file, and
//! values set on this broker override those (KIP-226).

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::{ConfigResource, Image};
use klog_config::{BrokerConfig, ConsumerGroupConfig, ShareGroupConfig};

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

/// The configs of a share group. Below `share.version` 2 it has no dead letters.
pub fn share_group_config(config: &BrokerConfig, image: &Image, group: &str) -> ShareGroupConfig {
    let none = BTreeMap::new();
    let mut merged =
        config.share_group(image.configs(&ConfigResource::group(group)).unwrap_or(&none));
    let level = image.features().get(super::SHARE_VERSION_FEATURE);
    merged.dead_letter_topic.take_if(|_| level < Some(&2));
    merged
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

/// The protocol's resource type for groups.
pub const GROUP_RESOURCE: i8 = super::ResourceKind::Group as i8;
