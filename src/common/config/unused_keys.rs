//! Checks entries whose keys klog does not use: some have no effect, klog refuses others, and some
//! are unknown.

use super::broker::BrokerConfig;
use super::broker_values::SYNONYMS;
use super::kafka_broker_keys::kafka_broker_key;
use super::load::{Entry, is_quoted};
use super::refused_keys::{self, Class};
use super::topic_keys::broker_key;
use super::value::{InvalidValue, nearest, typo_of};
use super::{Source, prefix};

/// Whether an accepted key belongs to Kafka.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Accepted {
    /// Kafka has the key.
    Known,
    /// A plug-in of Kafka may read the key.
    Unknown,
}

/// Checks entries together with the rest of the configuration.
pub(super) struct UnusedKeys<'a> {
    config: &'a BrokerConfig,
    /// All valid names, for suggestions.
    names: Vec<&'static str>,
}

impl<'a> UnusedKeys<'a> {
    pub(super) fn new(config: &'a BrokerConfig) -> UnusedKeys<'a> {
        let synonyms = SYNONYMS.iter().map(|(name, ..)| *name);
        let names = BrokerConfig::names().into_iter().chain(synonyms).chain(refused_keys::names());
        UnusedKeys { config, names: names.collect() }
    }

    /// Checks one entry.
    ///
    /// # Errors
    /// Why klog refuses the entry, and what to do.
    pub(super) fn check(&self, entry: &Entry) -> Result<Accepted, InvalidValue> {
        let (key, value) = (entry.key.as_str(), entry.value.as_str());
        let of_listener = prefix::split(key);
        let class = match of_listener {
            Some((listener, _)) if self.is_closed(listener) => Some(Class::NoEffect),
            Some((_, name)) => prefix::class(name),
            None => refused_keys::class(key),
        };
        match class {
            Some(Class::Refused(feature)) => {
                let name = of_listener.map_or(key, |(_, name)| name);
                match refused_keys::is_harmless(name, value) {
                    true => Ok(Accepted::Known),
                    false => Err(format!("{}; {}", feature.reason, feature.remedy)),
                }
            }
            Some(Class::NoEffect) => match kafka_broker_key(key).map(|key| key.check(value)) {
                Some(Err(_)) if is_quoted(value) => {
                    Err("the quotes are part of the value: remove them".into())
                }
                Some(Err(message)) => Err(message),
                Some(Ok(())) | None => Ok(Accepted::Known),
            },
            None => self.check_unknown(entry).map(|()| Accepted::Unknown),
        }
    }

    /// Whether a listener is for controllers, and this node does not open it.
    fn is_closed(&self, listener: &str) -> bool {
        let is_meant = |name: &String| name.eq_ignore_ascii_case(listener);
        self.config.controller_listeners.iter().any(is_meant)
            && !self.config.controller_sockets.iter().any(|open| is_meant(&open.name))
    }

    /// Accepts an unknown key only in a file that plug-ins may read, and only if it is not a typo.
    /// A typo in a variable is refused only if it can cost records or security.
    fn check_unknown(&self, entry: &Entry) -> Result<(), InvalidValue> {
        let key = entry.key.as_str();
        let names = || self.names.iter().copied();
        let typo = broker_key(key).or_else(|| typo_of(key, names()));
        // Kafka's image ignores such variables, so compose files have them.
        let is_harmless = |name: &str| entry.source == Source::Environment && !protects(name);
        if entry.shared && typo.is_none_or(is_harmless) && !key.starts_with("klog.") {
            return Ok(());
        }
        match typo.or_else(|| nearest(key, names())) {
            Some(name) => Err(format!("is not a key; did you mean {name}?")),
            None => Err("is not a key that klog knows".into()),
        }
    }
}

/// Whether the default of a key may delete or expose records that its intended value would protect.
fn protects(key: &str) -> bool {
    let parts = ["retention", "cleanup", "dir", "flush", "replica", "unclean", "listener"];
    let security = ["ssl", "sasl", "security", "authoriz", "acl", "user", "principal"];
    parts.iter().chain(&security).any(|part| key.contains(part))
}
