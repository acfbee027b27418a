//! The configs of topics, brokers and groups, with their values and sources.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use bytestring::ByteString;

use super::api_error::ApiError;
use klog_base::{ErrorCode, HashSet};
use klog_config::{
    BrokerConfig, GROUP_KEYS, KAFKA_BROKER_KEYS, Key, Kind, SECURITY_KEYS, Source, TOPIC_KEYS,
    TopicConfig, UNUSED_TOPIC_KEYS, Update, broker_key, kafka_broker_key, topic_key,
};
use klog_image::{ConfigResource, Image, MAX_CONFIG_BYTES};

/// The resource type of topics.
pub const TOPIC: i8 = 2;
/// The resource type of brokers.
pub const BROKER: i8 = 4;
/// The resource type of a broker's log levels.
pub const BROKER_LOGGER: i8 = 8;
/// The resource type of subscriptions to the metrics of clients.
pub(crate) const CLIENT_METRICS: i8 = 16;

const STORED_DOC: &str = "This Kafka config has no effect in klog, which stores it unchanged.";

/// The source of a value, with the protocol's numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ConfigSource {
    Topic = 1,
    /// Set on this broker at run time.
    DynamicBroker = 2,
    /// Set on all brokers at run time.
    DynamicDefault = 3,
    /// Set in the broker's config file or on its command line.
    Static = 4,
    /// The default.
    Default = 5,
    ClientMetrics = 7,
    Group = 8,
}

/// The name that a value was set by, the value, and its source.
pub type SourcedValue = (ByteString, Option<String>, ConfigSource);

/// A config with its value and source.
#[derive(Clone, Debug)]
pub struct ConfigEntry {
    pub name: ByteString,
    /// The value; `None` if there is none, or if it may be a secret.
    pub value: Option<String>,
    pub source: ConfigSource,
    /// All values from all sources. The first one is in effect.
    pub synonyms: Vec<SourcedValue>,
    pub kind: Option<Kind>,
    /// Whether the value may be a secret.
    pub is_sensitive: bool,
    /// Whether a change needs a restart.
    pub read_only: bool,
    /// The documentation.
    pub doc: &'static str,
}

impl ConfigEntry {
    /// Makes an entry from all values of a config. The first one is in effect.
    fn new(name: ByteString, kind: Option<Kind>, mut values: Vec<SourcedValue>) -> ConfigEntry {
        let mut texts = values.iter().filter_map(|(_, value, _)| value.as_deref());
        let is_sensitive = match kind {
            None | Some(Kind::Password) => true,
            Some(Kind::String | Kind::List) => texts.any(|it| klog_base::is_secret(&name, it)),
            Some(_) => false,
        };
        for (_, value, _) in &mut values {
            *value = match (value.take(), kind) {
                (Some(value), Some(kind)) if !is_sensitive => {
                    Some(normal(kind, &value).into_owned())
                }
                _ => None,
            };
        }
        let (value, source) = values
            .first()
            .map_or((None, ConfigSource::Default), |(_, value, from)| (value.clone(), *from));
        values.retain(|(_, value, source)| value.is_some() || *source != ConfigSource::Default);
        ConfigEntry {
            name,
            value,
            source,
            synonyms: values,
            kind,
            is_sensitive,
            read_only: false,
            doc: STORED_DOC,
        }
    }

    fn of(name: &'static str, key: &Key, values: Vec<SourcedValue>) -> ConfigEntry {
        let entry = ConfigEntry::new(ByteString::from_static(name), Some(key.kind), values);
        ConfigEntry { doc: key.doc, ..entry }
    }
}

/// Formats a value as Kafka does, however it was typed.
fn normal(kind: Kind, value: &str) -> Cow<'_, str> {
    let trimmed = value.trim();
    match kind {
        Kind::Boolean => trimmed.to_ascii_lowercase().into(),
        Kind::Double => match trimmed.parse::<f64>() {
            Ok(number) if number.abs() < 1e7 => format!("{number:?}").into(),
            _ => trimmed.into(),
        },
        Kind::List => {
            let mut there = HashSet::default();
            let items = trimmed.split(',').map(str::trim).filter(|item| there.insert(*item));
            items.collect::<Vec<_>>().join(",").into()
        }
        Kind::Int | Kind::Short | Kind::Long => trimmed.into(),
        Kind::String | Kind::Class | Kind::Password => value.into(),
    }
}

fn named(name: &'static str) -> ByteString {
    ByteString::from_static(name)
}

/// The configs of a topic with these overrides.
pub(crate) fn topic_entries(
    broker: &BrokerConfig,
    image: &Image,
    overrides: &BTreeMap<String, String>,
) -> Vec<ConfigEntry> {
    let broker_values = BrokerValues::of(broker, image);
    let own = |name: &'static str| {
        let value = overrides.get(name)?.clone();
        Some((named(name), Some(value), ConfigSource::Topic))
    };
    let entry = |key: &'static Key, broker_key: Option<&'static str>, default: Option<String>| {
        let rest = match broker_key {
            Some(key) => broker_values.values(key),
            None => vec![(named(key.name), default, ConfigSource::Default)],
        };
        let values = own(key.name).into_iter().chain(rest).collect();
        let mut entry = ConfigEntry::of(key.name, key, values);
        // As in Kafka, configs that only topics have list no default among their synonyms.
        // Nor do those whose default Kafka has in hours.
        let in_hours = ["log.retention.ms", "log.roll.ms", "log.roll.jitter.ms"];
        if broker_key.is_none_or(|key| in_hours.contains(&key)) {
            entry.synonyms.retain(|(_, _, source)| *source != ConfigSource::Default);
        }
        entry
    };
    let defaults = TopicConfig::default();
    let supported =
        TOPIC_KEYS.iter().map(|key| entry(key, broker_key(key.name), defaults.get(key.name)));
    let kept = UNUSED_TOPIC_KEYS
        .iter()
        .filter(|spec| !spec.internal || overrides.contains_key(spec.key.name))
        .map(|spec| entry(&spec.key, spec.broker_key, spec.default.map(str::to_owned)));
    let mut entries: Vec<ConfigEntry> = supported.chain(kept).collect();
    let is_known = |name: &str| entries.iter().any(|entry| *entry.name == *name);
    let unknown: Vec<ConfigEntry> = overrides
        .iter()
        .filter(|(name, _)| !is_known(name))
        .map(|(name, value)| {
            let values = (name.as_str().into(), Some(value.clone()), ConfigSource::Topic);
            ConfigEntry::new(name.as_str().into(), Some(Kind::String), vec![values])
        })
        .collect();
    entries.extend(unknown);
    entries
}

/// The configs of a group with these overrides.
pub(crate) fn group_entries(
    broker: &BrokerConfig,
    image: &Image,
    overrides: &BTreeMap<String, String>,
) -> Vec<ConfigEntry> {
    let broker_values = BrokerValues::of(broker, image);
    let entry = |spec: &klog_config::KeySpec| {
        let name = spec.key.name;
        let own = overrides.get(name);
        if spec.internal && own.is_none() {
            return None;
        }
        let own = own.map(|value| (named(name), Some(value.clone()), ConfigSource::Group));
        let rest = match spec.broker_key {
            Some(key) => broker_values.values(key),
            None => vec![(named(name), spec.default.map(str::to_owned), ConfigSource::Default)],
        };
        Some(ConfigEntry::of(name, &spec.key, own.into_iter().chain(rest).collect()))
    };
    GROUP_KEYS.iter().filter_map(entry).collect()
}

/// The configs of a subscription to the metrics of clients.
pub(crate) fn client_metrics_entries(
    image: &Image,
    name: &str,
) -> Result<Vec<ConfigEntry>, ApiError> {
    check_subscription(name)?;
    let own = image.configs(&ConfigResource { kind: CLIENT_METRICS, name: name.to_owned() });
    let entry = |spec: &klog_config::KeySpec| {
        let name = spec.key.name;
        let own = own.and_then(|own| own.get(name)).cloned();
        let own = own.map(|value| (named(name), Some(value), ConfigSource::ClientMetrics));
        let default = (named(name), spec.default.map(str::to_owned), ConfigSource::Default);
        ConfigEntry::of(name, &spec.key, own.into_iter().chain([default]).collect())
    };
    Ok(klog_config::CLIENT_METRICS_KEYS.iter().map(entry).collect())
}

pub(crate) fn check_subscription(name: &str) -> Result<(), ApiError> {
    match name.is_empty() {
        true => Err(ApiError::new(ErrorCode::InvalidRequest, "a subscription needs a name")),
        false => Ok(()),
    }
}

/// The configs of this broker.
pub(crate) fn broker_entries(broker: &BrokerConfig, image: &Image) -> Vec<ConfigEntry> {
    let broker_values = BrokerValues::of(broker, image);
    let mut entries: Vec<ConfigEntry> = known_broker_keys()
        .map(|known| {
            let entry = match known.key {
                Some(key) => ConfigEntry::of(known.name, key, broker_values.values(known.name)),
                None => ConfigEntry::new(
                    named(known.name),
                    known.kind,
                    broker_values.values(known.name),
                ),
            };
            (known, ConfigEntry { read_only: !known.dynamic, ..entry })
        })
        .filter(|(known, entry)| !known.internal || entry.source != ConfigSource::Default)
        .map(|(_, entry)| entry)
        .collect();
    let own = broker_values.own.into_iter().flatten().map(|set| (set, ConfigSource::DynamicBroker));
    let defaults =
        broker_values.defaults.into_iter().flatten().map(|set| (set, ConfigSource::DynamicDefault));
    for ((name, value), source) in own.chain(defaults) {
        if !entries.iter().any(|entry| *entry.name == **name) {
            entries.push(unknown_of_broker(name, value, source));
        }
    }
    entries
}

/// The configs that were set on all brokers at run time.
pub(crate) fn dynamic_defaults(image: &Image) -> Vec<ConfigEntry> {
    let set = image.configs(&ConfigResource::broker("")).into_iter().flatten();
    let entry = |(name, value): (&String, &String)| {
        let source = ConfigSource::DynamicDefault;
        match known_broker_keys().find(|known| known.name == name) {
            Some(known) => {
                let values = vec![(named(known.name), Some(value.clone()), source)];
                let entry = match known.key {
                    Some(key) => ConfigEntry::of(known.name, key, values),
                    None => ConfigEntry::new(named(known.name), known.kind, values),
                };
                ConfigEntry { read_only: !known.dynamic, ..entry }
            }
            None => unknown_of_broker(name, value, source),
        }
    };
    set.map(entry).collect()
}

/// An unknown config, or one of a single listener. Its value may be a secret.
fn unknown_of_broker(name: &str, value: &str, source: ConfigSource) -> ConfigEntry {
    let of_listener = name.strip_prefix("listener.name.").and_then(|rest| rest.split_once('.'));
    let kind = of_listener.and_then(|(_, name)| kafka_broker_key(name)).map(|key| key.kind);
    let values = vec![(name.into(), Some(value.to_owned()), source)];
    ConfigEntry { read_only: true, ..ConfigEntry::new(name.into(), kind, values) }
}

/// A broker config that Kafka or klog knows.
#[derive(Clone, Copy)]
struct KnownKey {
    name: &'static str,
    kind: Option<Kind>,
    /// Present if klog supports the config.
    key: Option<&'static Key>,
    dynamic: bool,
    internal: bool,
}

fn known_broker_keys() -> impl Iterator<Item = KnownKey> {
    let supported = |name, key: &'static Key| KnownKey {
        name,
        kind: Some(key.kind),
        key: Some(key),
        // As in Kafka, though klog reads the settings of TLS and SASL only at its start.
        dynamic: BrokerConfig::is_dynamic(name)
            || (SECURITY_KEYS.iter().any(|key| key.name == name)
                && kafka_broker_key(name).is_some_and(|key| key.update != Update::No)),
        internal: BrokerConfig::is_hidden_until_set(name),
    };
    let own = BrokerConfig::own_keys().map(move |key| supported(key.name, key));
    let of_topics =
        TOPIC_KEYS.iter().filter_map(move |key| Some(supported(broker_key(key.name)?, key)));
    let others = KAFKA_BROKER_KEYS.iter().map(|key| KnownKey {
        name: key.name,
        kind: Some(key.kind),
        key: None,
        dynamic: key.update != Update::No,
        internal: key.internal,
    });
    let is_new = |known: &KnownKey| {
        topic_key(known.name).is_none()
            && !BrokerConfig::own_keys().any(|key| key.name == known.name)
    };
    own.chain(of_topics).chain(others.filter(is_new))
}

/// The sources of a broker's config values.
struct BrokerValues<'a> {
    broker: &'a BrokerConfig,
    own: Option<&'a BTreeMap<String, String>>,
    defaults: Option<&'a BTreeMap<String, String>>,
}

impl<'a> BrokerValues<'a> {
    fn of(broker: &'a BrokerConfig, image: &'a Image) -> BrokerValues<'a> {
        BrokerValues {
            broker,
            own: image.configs(&ConfigResource::broker(&broker.node_id.to_string())),
            defaults: image.configs(&ConfigResource::broker("")),
        }
    }

    /// All values of a broker config. The first one is in effect.
    fn values(&self, name: &'static str) -> Vec<SourcedValue> {
        static DEFAULTS: LazyLock<BrokerConfig> = LazyLock::new(BrokerConfig::default);
        let broker_values = [
            (self.own, ConfigSource::DynamicBroker),
            (self.defaults, ConfigSource::DynamicDefault),
        ];
        let mut values: Vec<SourcedValue> = broker_values
            .iter()
            .filter_map(|(set, source)| {
                Some((named(name), set.as_ref()?.get(name).cloned(), *source))
            })
            .filter(|(_, value, _)| value.is_some())
            .collect();
        if self.broker.source(name) != Source::Default {
            values.push((named(name), self.broker.get(name), ConfigSource::Static));
        } else if let Some(kept) = self.broker.unused.get(name) {
            values.push((named(name), Some(kept.clone()), ConfigSource::Static));
        } else if let Some((value, source)) = self.broker.synonym_value(name) {
            let counts = name == "broker.id" || (source != Source::Default && name != "log.dir");
            values.extend(counts.then(|| (named(name), Some(value), ConfigSource::Static)));
        }
        // As in Kafka, a text without a default is missing, not empty. The authorizer's is empty.
        let is_missing = |value: &String| {
            value.is_empty()
                && name != "authorizer.class.name"
                && BrokerConfig::own_keys()
                    .any(|key| key.name == name && matches!(key.kind, Kind::String | Kind::Class))
        };
        let default = DEFAULTS.kafka_value(name).filter(|value| !is_missing(value));
        values.push((named(name), default, ConfigSource::Default));
        values
    }
}

/// Checks that a resource name is this broker's id.
///
/// # Errors
/// INVALID_REQUEST for any other name.
pub(crate) fn check_broker(node_id: i32, name: &str) -> Result<(), ApiError> {
    if name.parse() == Ok(node_id) {
        return Ok(());
    }
    let message = format!("this broker's id is {node_id}, not '{name}'");
    Err(ApiError::new(ErrorCode::InvalidRequest, message))
}

/// Checks a group's name: no config applies to all groups, and long names would fill the metadata
/// log.
///
/// # Errors
/// INVALID_REQUEST.
pub fn check_group(name: &str) -> Result<(), ApiError> {
    match name.len() {
        1..=MAX_CONFIG_BYTES => Ok(()),
        _ => {
            let message = format!("a group's name must have 1 to {MAX_CONFIG_BYTES} bytes");
            Err(ApiError::new(ErrorCode::InvalidRequest, message))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn config_value_has_its_source() {
        let overrides = BTreeMap::from([("retention.ms".to_owned(), " 5".to_owned())]);
        let entries = topic_entries(&BrokerConfig::default(), &Image::default(), &overrides);
        let entry = |name: &str| entries.iter().find(|entry| *entry.name == *name).unwrap();
        assert_eq!(
            (entry("retention.ms").value.as_deref(), entry("retention.ms").source),
            (Some("5"), ConfigSource::Topic)
        );
        assert_eq!(entry("retention.ms").synonyms.len(), 1);
        assert_eq!(entry("segment.ms").source, ConfigSource::Default);
    }

    #[test]
    fn secret_config_value_is_never_returned() {
        for name in ["ssl.key.password", "listener.name.x.ssl.key.password", "a.plugins.password"] {
            let change = [(name.to_owned(), Some("hunter2".to_owned()))];
            let mut image = Image::default();
            for broker in ["", "1"] {
                let resource = ConfigResource::broker(broker);
                for record in klog_image::change_configs(&image, &resource, &change) {
                    image.replay(&record).unwrap();
                }
            }
            let mut entries = broker_entries(&BrokerConfig::default(), &image);
            entries.extend(dynamic_defaults(&image));
            assert!(!format!("{entries:?}").contains("hunter2"), "{name}");
            assert_eq!(entries.iter().filter(|entry| *entry.name == *name).count(), 2, "{name}");
        }
    }
}
