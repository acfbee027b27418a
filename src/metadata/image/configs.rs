//! Decisions about configs: validates changes, and turns them into metadata records.

use std::collections::BTreeMap;

use super::MetadataRecord;
use super::command::Refused;
use super::image::{ConfigResource, Image, ResourceKind, config_record};
use super::min_isr::{self, MIN_ISR};
use klog_base::{ErrorCode, HashSet};
use klog_config::{
    BrokerConfig, CORDONED_LOG_DIRS, GROUP_KEYS, Kind, TOPIC_KEYS, TopicConfig, UNUSED_TOPIC_KEYS,
    check_dynamic, client_metrics_key, group_key, kafka_broker_key, nearest, topic_key,
    unused_topic_key,
};

/// The longest name or value in bytes: Kafka's limit for a value in the metadata log.
pub const MAX_CONFIG_BYTES: usize = 32_767;

/// The resource whose configs change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConfigScope {
    /// A topic.
    Topic(String),
    /// A broker, or all brokers if the name is empty.
    Broker(String),
    /// A group.
    Group(String),
    /// A subscription to the metrics of clients.
    ClientMetrics(String),
}

impl ConfigScope {
    fn resource(&self) -> ConfigResource {
        match self {
            ConfigScope::Topic(name) => ConfigResource::topic(name),
            ConfigScope::Broker(name) => ConfigResource::broker(name),
            ConfigScope::Group(name) => ConfigResource::group(name),
            ConfigScope::ClientMetrics(name) => {
                ConfigResource { kind: ResourceKind::ClientMetrics as i8, name: name.clone() }
            }
        }
    }

    /// Kafka's error code for an invalid value.
    fn refusal(&self) -> ErrorCode {
        match self {
            ConfigScope::Topic(_) | ConfigScope::Group(_) => ErrorCode::InvalidConfig,
            ConfigScope::Broker(_) | ConfigScope::ClientMetrics(_) => ErrorCode::InvalidRequest,
        }
    }

    fn kind(&self, name: &str) -> Option<Kind> {
        let of_topics = |name: &str| {
            let supported = TOPIC_KEYS.iter().find(|key| key.name == name);
            supported.or_else(|| unused_topic_key(name).map(|spec| &spec.key)).map(|key| key.kind)
        };
        match self {
            ConfigScope::Topic(_) => of_topics(name),
            ConfigScope::ClientMetrics(_) => client_metrics_key(name).map(|spec| spec.key.kind),
            ConfigScope::Group(_) => group_key(name).map(|spec| spec.key.kind),
            ConfigScope::Broker(_) => {
                let known = || kafka_broker_key(name).map(|key| key.kind);
                topic_key(name).and_then(of_topics).or_else(known)
            }
        }
    }

    fn check(&self, broker: &BrokerConfig, name: &str, value: &str) -> Result<(), String> {
        let known = match self {
            ConfigScope::Topic(_) => {
                let kept = || unused_topic_key(name).map(|spec| spec.check(value));
                TopicConfig::default().set(name, value).or_else(kept)
            }
            ConfigScope::ClientMetrics(_) => client_metrics_key(name).map(|spec| spec.check(value)),
            ConfigScope::Group(_) => broker.check_group(name, value),
            ConfigScope::Broker(id) => {
                Some(check_dynamic(name, value, id.is_empty()).and_then(|()| {
                    if name == CORDONED_LOG_DIRS { broker.check_cordoned(value) } else { Ok(()) }
                }))
            }
        };
        match known {
            Some(checked) => checked.map_err(|message| {
                format!("{name}={}: {message}", klog_base::unless_secret(name, value))
            }),
            None => Err(self.unknown(name)),
        }
    }

    fn unknown(&self, name: &str) -> String {
        let (resources, near) = match self {
            ConfigScope::Topic(_) => {
                let kept = UNUSED_TOPIC_KEYS.iter().map(|spec| spec.key.name);
                ("topics", nearest(name, TOPIC_KEYS.iter().map(|key| key.name).chain(kept)))
            }
            ConfigScope::Group(_) => {
                ("groups", nearest(name, GROUP_KEYS.iter().map(|spec| spec.key.name)))
            }
            ConfigScope::Broker(_) => ("brokers", None),
            ConfigScope::ClientMetrics(_) => ("client metrics", None),
        };
        let near = near.map_or_else(String::new, |near| format!("; did you mean {near}?"));
        format!("{name} is not a config of {resources}{near}")
    }
}

/// Validates the configs of a new topic.
///
/// # Errors
/// INVALID_CONFIG, with every problem in the message.
pub fn check_new_topic(
    scope: &ConfigScope,
    defaults: &TopicConfig,
    overrides: &BTreeMap<String, String>,
) -> Result<(), Refused> {
    let names = overrides.keys().map(String::as_str).collect::<Vec<_>>();
    check_changed(scope, &BrokerConfig::default(), defaults, overrides, &names)
}

/// Validates the changed configs, alone and together with the others. The others may be invalid,
/// because Kafka accepted them; this must not block other changes.
fn check_changed(
    scope: &ConfigScope,
    broker: &BrokerConfig,
    defaults: &TopicConfig,
    wanted: &BTreeMap<String, String>,
    changed: &[&str],
) -> Result<(), Refused> {
    let set = changed.iter().filter_map(|name| Some((*name, wanted.get(*name)?)));
    let is_long = |text: &str| text.len() > MAX_CONFIG_BYTES;
    if set.clone().any(|(name, value)| is_long(name) || is_long(value)) {
        let message =
            format!("the name and the value of a config may each have {MAX_CONFIG_BYTES} bytes");
        return Err(Refused { code: ErrorCode::InvalidConfig, message });
    }
    let checked = set.map(|(name, value)| scope.check(broker, name, value));
    let mut wrong: Vec<String> = checked.filter_map(Result::err).collect();
    if wrong.is_empty() {
        let together = match scope {
            ConfigScope::ClientMetrics(_) => Ok(()),
            ConfigScope::Group(_) => broker.check_group_sessions(wanted),
            ConfigScope::Topic(_) => check_lags(defaults, wanted, changed)
                .and_then(|()| check_tiering(defaults, wanted, changed)),
            ConfigScope::Broker(_) => check_lags(defaults, wanted, changed),
        };
        wrong.extend(together.err());
    }
    match wrong.is_empty() {
        true => Ok(()),
        false => Err(Refused { code: scope.refusal(), message: wrong.join("; ") }),
    }
}

/// Checks the retention and the policy of a tiered topic, if one of them changes.
fn check_tiering(
    defaults: &TopicConfig,
    wanted: &BTreeMap<String, String>,
    changed: &[&str],
) -> Result<(), String> {
    let matters = |name: &&str| {
        ["remote.", "local.", "retention.", "cleanup."].iter().any(|it| name.starts_with(it))
    };
    let mut config = defaults.clone();
    for (name, value) in wanted {
        // A stored value may be invalid; then the default applies.
        let _ = config.take(name, value);
    }
    match config.tiering.enable && changed.iter().any(matters) {
        true => config.check_tiering(),
        false => Ok(()),
    }
}

/// `min.compaction.lag.ms` must not exceed `max.compaction.lag.ms`.
fn check_lags(
    defaults: &TopicConfig,
    wanted: &BTreeMap<String, String>,
    changed: &[&str],
) -> Result<(), String> {
    let name_of = |name: &str| topic_key(name).unwrap_or_default().to_owned();
    let is_lag = |name: &str| name.ends_with("compaction.lag.ms");
    if !changed.iter().any(|name| is_lag(name)) {
        return Ok(());
    }
    let mut config = defaults.clone();
    for (name, value) in wanted.iter().filter(|(name, _)| is_lag(name)) {
        // A stored value may be invalid; then the default applies.
        let _ = config.set(name, value).or_else(|| config.set(&name_of(name), value));
    }
    let (least, most) = (config.min_compaction_lag_ms, config.max_compaction_lag_ms);
    if least > most {
        return Err(format!(
            "min.compaction.lag.ms={least} must not exceed max.compaction.lag.ms={most}"
        ));
    }
    Ok(())
}

/// An operation on one config (Kafka's `AlterConfigOp`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConfigOp {
    Set(String),
    Unset,
    /// Adds items to a list.
    Append(String),
    /// Removes items from a list.
    Subtract(String),
}

/// Changes the configs of a resource. `replace` unsets the configs that are not named. Fails if the
/// topic does not exist, on a list operation on a config that is not a list, and on an invalid
/// value.
pub(super) fn alter_configs(
    image: &Image,
    broker: &BrokerConfig,
    scope: &ConfigScope,
    changes: &[(String, ConfigOp)],
    replace: bool,
) -> Result<Vec<MetadataRecord>, Refused> {
    let defaults = &topic_defaults(broker, image);
    // The prefix of dead-letter topics can change at run time.
    let effective =
        matches!(scope, ConfigScope::Group(_)).then(|| super::effective_config(broker, image));
    let broker = effective.as_deref().unwrap_or(broker);
    let resource = scope.resource();
    let current = image.configs(&resource).cloned().unwrap_or_default();
    let mut wanted = if replace { BTreeMap::new() } else { current.clone() };
    if replace && *scope == ConfigScope::Broker(String::new()) && min_isr::tracks_elr(image) {
        // The cluster needs a value, and the request may not know the config.
        wanted.extend(
            current.get_key_value(MIN_ISR).map(|(key, value)| (key.clone(), value.clone())),
        );
    }
    for (name, change) in changes {
        apply(scope, broker, defaults, &mut wanted, name, change)?;
    }
    let is_changed = |name: &&String| wanted.get(*name) != current.get(*name);
    let gone = current.keys().filter(|name| !wanted.contains_key(*name));
    let names = wanted.keys().filter(is_changed).chain(gone);
    let changed: Vec<&str> = names.map(String::as_str).collect();
    if changed.contains(&CORDONED_LOG_DIRS) && !image.has_cordoned_dirs() {
        let message = "cordoned.log.dirs needs metadata.version 30 (4.3-IV0)".to_owned();
        return Err(Refused { code: ErrorCode::InvalidConfig, message });
    }
    check_changed(scope, broker, defaults, &wanted, &changed)?;
    if let ConfigScope::Topic(topic) = scope
        && image.topic(topic).is_none()
    {
        let message = format!("topic '{topic}' does not exist");
        return Err(Refused { code: ErrorCode::UnknownTopicOrPartition, message });
    }
    let tiering = match scope {
        ConfigScope::Topic(name) => image
            .topic(name)
            .map(|topic| super::tiering::after_change(image, topic, (&current, &wanted))),
        _ => None,
    }
    .transpose()?;
    let unset = current.keys().filter(|name| !wanted.contains_key(*name));
    let mut records: Vec<ConfigChange> = unset.map(|name| (name.clone(), None)).collect();
    let follows = match changed.contains(&MIN_ISR) {
        true => min_isr::after_change(image, scope, wanted.contains_key(MIN_ISR))?,
        false => None,
    };
    records.extend(wanted.into_iter().map(|(name, value)| (name, Some(value))));
    let records = change_configs(image, &resource, &records);
    Ok(tiering.into_iter().flatten().chain(records).chain(follows).collect())
}

fn apply(
    scope: &ConfigScope,
    broker: &BrokerConfig,
    defaults: &TopicConfig,
    wanted: &mut BTreeMap<String, String>,
    name: &str,
    change: &ConfigOp,
) -> Result<(), Refused> {
    let items = |text: &str| -> Vec<String> {
        text.split(',').map(str::trim).filter(|item| !item.is_empty()).map(String::from).collect()
    };
    let (value, adds) = match change {
        ConfigOp::Set(value) => {
            wanted.insert(name.into(), value.clone());
            return Ok(());
        }
        ConfigOp::Unset => {
            wanted.remove(name);
            return Ok(());
        }
        ConfigOp::Append(value) => (value, true),
        ConfigOp::Subtract(value) => (value, false),
    };
    if scope.kind(name) != Some(Kind::List) {
        let message = format!("{name} is not a list: it can only be set or unset");
        return Err(Refused { code: ErrorCode::InvalidConfig, message });
    }
    let default = || match scope {
        ConfigScope::ClientMetrics(_) => None,
        ConfigScope::Topic(_) => defaults.get(name),
        ConfigScope::Broker(_) => topic_key(name).and_then(|key| defaults.get(key)),
        ConfigScope::Group(_) => {
            group_key(name)?.broker_key.and_then(|key| broker.kafka_value(key))
        }
    };
    let current = wanted.get(name).cloned().or_else(default).unwrap_or_default();
    let (mut list, operand) = (items(&current), items(value));
    if adds {
        let mut present: HashSet<String> = list.iter().cloned().collect();
        list.extend(operand.into_iter().filter(|item| present.insert(item.clone())));
    } else {
        let operand: HashSet<String> = operand.into_iter().collect();
        list.retain(|item| !operand.contains(item));
    }
    wanted.insert(name.into(), list.join(","));
    Ok(())
}

/// The configs of a topic that sets none itself: those of the config file, overridden by those that
/// were set on the brokers at run time.
pub fn topic_defaults(config: &BrokerConfig, image: &Image) -> TopicConfig {
    let mut defaults = config.topic.clone();
    for (key, value) in image.broker_configs(config.node_id) {
        // Values are validated when they are set. The broker reports those that Kafka accepted and
        // klog does not.
        let _ = topic_key(key).map(|key| defaults.take(key, value));
    }
    defaults
}

/// A config to set, or to unset if there is no value.
pub(crate) type ConfigChange = (String, Option<String>);

/// Sets and unsets configs of a resource. Unchanged values need no records.
pub fn change_configs(
    image: &Image,
    resource: &ConfigResource,
    changes: &[ConfigChange],
) -> Vec<MetadataRecord> {
    let current = image.configs(resource);
    let differs = |change: &&ConfigChange| {
        current.and_then(|current| current.get(&change.0)) != change.1.as_ref()
    };
    let record =
        |(name, value): &ConfigChange| config_record(resource, name, value.as_deref()).into();
    changes.iter().filter(differs).map(record).collect()
}

#[cfg(test)]
#[path = "configs_tests.rs"]
mod tests;
