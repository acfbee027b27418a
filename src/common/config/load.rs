//! Merges a configuration: command line over file over defaults. Reports all problems at once.

use std::collections::BTreeMap;

use super::broker::{BrokerConfig, ROWS};
use super::broker_values::{coarseness, synonym};
use super::group_keys::limits_group_config;
use super::key::Key;
use super::key_table::{Flag, Row};
use super::listener::Listener;
use super::problem::ConfigError;
use super::security_keys::SECURITY_KEYS;
use super::security_protocol::SecurityProtocol;
use super::topic_keys::{TOPIC_KEYS, broker_key, topic_key};
use super::unused_keys::{Accepted, UnusedKeys};
use super::value::InvalidValue;
use super::{Source, cluster};
use crate::Topology;
use klog_base::HashMap;
use klog_base::Order as _;

/// A file with more problems or unknown keys is probably not a broker's configuration.
const MAX_PROBLEMS: usize = 100;
const MAX_UNKNOWN: usize = 500;

/// A key with its value, as text.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    /// The key.
    pub key: String,
    /// The value.
    pub value: String,
    /// The source of the value.
    pub source: Source,
    /// Whether Kafka's plug-ins may read the same file. klog then ignores unknown keys, with a
    /// warning.
    pub shared: bool,
}

/// A valid configuration, and the keys that have no effect.
#[derive(Clone, PartialEq, Debug)]
pub struct Loaded {
    pub config: BrokerConfig,
    /// Keys of Kafka that have no effect in klog.
    pub without_effect: Vec<String>,
    /// Keys that neither Kafka nor klog has.
    pub unknown: Vec<String>,
    /// Settings that are probably mistakes.
    pub warnings: Vec<String>,
}

impl BrokerConfig {
    /// Sets all entries and checks the configuration. The command line overrides the file. Within
    /// each, the finest unit wins (`log.retention.ms` over `log.retention.hours`), and the last
    /// value of a repeated key.
    ///
    /// # Errors
    /// All problems, in the order of the entries.
    pub fn load(entries: &[Entry]) -> Result<Loaded, Vec<ConfigError>> {
        let mut entries = by_precedence(entries);
        // With -1, ZooKeeper chose the id, and the log directory has it.
        entries.retain(|(_, entry)| entry.key != "broker.id" || entry.value.trim() != "-1");
        let mut config = BrokerConfig::default();
        let mut errors: Vec<(usize, ConfigError)> = Vec::new();
        let mut others = Vec::new();
        for (at, entry) in &entries {
            match config.set(&entry.key, &entry.value) {
                Some(Ok(name)) => {
                    config.sources.insert(name, entry.source.clone());
                }
                Some(Err(message)) => errors.push((*at, wrong(entry, message))),
                None => others.push((*at, *entry)),
            }
        }
        others.order_by_key(|(at, _)| *at);
        let has_role = !errors.iter().any(|(_, error)| cluster::ROLE_KEYS.contains(&&*error.key));
        if has_role && let Err((key, message)) = config.find_cluster() {
            let at = entries.iter().find(|(_, entry)| entry.key == key).map_or(0, |(at, _)| *at);
            let origin = config.source(key);
            errors.push((at, ConfigError { key: key.into(), origin, message }));
        }
        let (mut without_effect, mut unknown) = (Vec::new(), Vec::new());
        let drops_listeners =
            config.topology() != Topology::BrokerOnly && config.separate_controller_listeners();
        if config.topology() == Topology::Standalone {
            let needs_cluster = |key: &str| Row::has(key, Flag::Cluster);
            let set = entries.iter().filter(|(_, entry)| needs_cluster(&entry.key));
            without_effect.extend(set.map(|(at, entry)| (*at, entry.key.clone())));
        }
        let is_idle = |(_, entry): &&(usize, &Entry)| !config.concerns_a_listener(&entry.key);
        without_effect.extend(entries.iter().filter(is_idle).map(|(at, it)| (*at, it.key.clone())));
        let checker = UnusedKeys::new(&config);
        let mut unused = BTreeMap::new();
        for (at, entry) in others {
            match checker.check(entry) {
                Ok(Accepted::Known) => {
                    if !limits_group_config(&entry.key) {
                        without_effect.push((at, entry.key.clone()));
                    }
                    unused.insert(entry.key.clone(), entry.value.trim().to_owned());
                }
                Ok(Accepted::Unknown) => unknown.push(entry.key.clone()),
                Err(message) => errors.push((at, wrong(entry, message))),
            }
            if errors.len() >= MAX_PROBLEMS || unknown.len() >= MAX_UNKNOWN {
                let problems = errors.len() + unknown.len();
                let message = format!(
                    "{problems} keys up to here are invalid or unknown, and klog has not checked the rest; is this a broker's configuration?"
                );
                errors.push((at, wrong(entry, message)));
                break;
            }
        }
        config.unused = unused;
        let largest = i64::try_from(config.request_max_bytes).unwrap_or(i64::MAX);
        if config.source("queued.max.request.bytes") == Source::Default {
            config.queued_request_bytes = config.queued_request_bytes.max(largest);
        }
        without_effect.order_by_key(|(at, _)| *at);
        let mut without_effect: Vec<String> =
            without_effect.into_iter().map(|(_, key)| key).collect();
        if drops_listeners {
            without_effect.push("controller.listener.names".into());
        }
        errors.order_by_key(|(at, _)| *at);
        let mut errors: Vec<ConfigError> = errors.into_iter().map(|(_, error)| error).collect();
        config.check(&entries.iter().map(|(_, entry)| *entry).collect::<Vec<_>>(), &mut errors);
        let mut warnings = config.security.warnings();
        warnings.extend(config.authorization_warnings());
        warnings.extend(config.metrics_warnings());
        match errors.is_empty() {
            true => Ok(Loaded { config, without_effect, unknown, warnings }),
            false => Err(errors),
        }
    }

    /// Moves the listeners for controllers to [`BrokerConfig::controller_sockets`]. Returns whether
    /// some are dropped: those without authentication that are open to other machines without
    /// `klog.allow.anonymous.listeners`, and all if no listener is for connections between brokers. The
    /// node is then alone.
    fn separate_controller_listeners(&mut self) -> bool {
        let names = self.controller_listeners.clone();
        let take = |from: &mut Vec<Listener>| -> Vec<Listener> {
            from.extract_if(.., |listener| names.contains(&listener.name)).collect()
        };
        let found = take(&mut self.listeners);
        self.advertised_controllers = take(&mut self.advertised_listeners);
        self.quorum.closed_ports = found.iter().map(|listener| listener.port).collect();
        let may_open = |listener: &Listener| {
            self.protocol_of(listener).is_some()
                && (self.allow_anonymous || listener.is_local() || self.authenticates(listener))
        };
        if !found.iter().all(may_open) {
            return true;
        }
        if !found.is_empty() && !self.listeners.is_empty() {
            let protocol = self.security.text("", "security.inter.broker.protocol");
            let protocol = SecurityProtocol::parse(protocol);
            let named = self.listeners.iter().find(|it| self.protocol_of(it) == protocol);
            let named = named.map(|listener| listener.name.clone());
            self.inter_broker_listener = self.inter_broker_listener.take().or(named);
            if self.inter_broker_listener.is_none() {
                return true;
            }
        }
        self.quorum.closed_ports.clear();
        self.controller_sockets = found;
        false
    }

    /// Sets a key by any of its names, and returns its main name. `None` for an unknown key.
    fn set(&mut self, key: &str, value: &str) -> Option<Result<String, String>> {
        let (name, factor) = synonym(key);
        let scaled = match value.trim().parse::<i64>() {
            // Kafka accepts any negative number as "no limit".
            Ok(..0) if matches!(name, "log.retention.ms" | "log.retention.bytes") => "-1".into(),
            Ok(number @ 0..) if factor != 1 => number.saturating_mul(factor).to_string(),
            _ => value.to_owned(),
        };
        let done = match topic_key(name) {
            Some(topic_key) => self.topic.set(topic_key, &scaled),
            None => self.set_own(name, &scaled),
        }?;
        match done {
            // Otherwise the quotes would become part of a path.
            _ if is_quoted(value) => {
                Some(Err("the quotes are part of the value: remove them".into()))
            }
            Err(message) if value.contains(" #") => {
                Some(Err(format!("{message}; a comment must be on a line of its own")))
            }
            done => Some(done.map(|()| name.to_owned())),
        }
    }

    /// Sets a key of the broker itself. `None` for any other key.
    pub(super) fn set_own(&mut self, name: &str, value: &str) -> Option<Result<(), InvalidValue>> {
        Row::named(name)
            .map(|row| (row.set)(self, value))
            .or_else(|| self.quotas.set_of_listener(name, value))
            .or_else(|| self.security.set(name, value))
    }

    /// The value of a key as text; passwords are hidden. `None` for an unknown key.
    pub fn get(&self, key: &str) -> Option<String> {
        match topic_key(key) {
            Some(topic_key) => self.topic.get(topic_key),
            None => Row::named(key).map(|row| (row.get)(self)).or_else(|| self.security.get(key)),
        }
    }

    /// The source of a key's value.
    pub fn source(&self, key: &str) -> Source {
        self.sources.get(key).cloned().unwrap_or(Source::Default)
    }

    /// Whether nobody has set a key of the broker itself, neither in a file nor in its field.
    pub fn is_default(&self, key: &str) -> bool {
        let has_default = Row::named(key).is_some_and(|row| (row.get)(self) == row.default);
        has_default && self.source(key) == Source::Default
    }

    /// The keys of the broker itself, without the defaults of topics.
    pub fn own_keys() -> impl Iterator<Item = &'static Key> {
        ROWS.iter().map(|row| &row.key).chain(SECURITY_KEYS)
    }

    /// All keys of a broker, sorted by name. The defaults of topics have the broker's names.
    pub fn keys() -> Vec<Key> {
        let of_topics =
            TOPIC_KEYS.iter().filter_map(|key| Some(Key { name: broker_key(key.name)?, ..*key }));
        let mut keys: Vec<Key> = BrokerConfig::own_keys().copied().chain(of_topics).collect();
        keys.order_by_key(|key| key.name);
        keys
    }

    /// The names of [`Self::keys`].
    pub fn names() -> Vec<&'static str> {
        BrokerConfig::keys().into_iter().map(|key| key.name).collect()
    }
}

/// The last entry of each key with its position, sorted by rising precedence.
fn by_precedence(entries: &[Entry]) -> Vec<(usize, &Entry)> {
    let mut last: HashMap<&str, (usize, &Entry)> = HashMap::default();
    for (at, entry) in entries.iter().enumerate() {
        let current = last.entry(&entry.key).or_insert((at, entry));
        if is_typed(entry) >= is_typed(current.1) {
            *current = (at, entry);
        }
    }
    let mut entries: Vec<(usize, &Entry)> = last.into_values().collect();
    entries.order_by_key(|(at, entry)| {
        (is_typed(entry), std::cmp::Reverse(coarseness(&entry.key)), *at)
    });
    entries
}

fn is_typed(entry: &Entry) -> bool {
    entry.source == Source::CommandLine
}

fn wrong(entry: &Entry, message: String) -> ConfigError {
    ConfigError { key: entry.key.clone(), origin: entry.source.clone(), message }
}

/// Whether the value has quotes around it. They are part of the value.
pub(super) fn is_quoted(value: &str) -> bool {
    let value = value.trim();
    let is = |quote| value.len() > 1 && value.starts_with(quote) && value.ends_with(quote);
    is('"') || is('\'')
}
