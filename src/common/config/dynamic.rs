//! Changes of a broker's configuration while it runs (KIP-226).

use std::path::Path;

use super::Source;
use super::broker::BrokerConfig;
use super::broker_values::SYNONYMS;
use super::kafka_broker_keys::{Update, kafka_broker_key};
use super::key_table::{Flag, Row};
use super::refused_keys::{self, missing_for_change};
use super::topic::TopicConfig;
use super::topic_keys::topic_key;
use super::value::{InvalidValue, list};

/// The log directories that get no new partitions.
pub const CORDONED_LOG_DIRS: &str = "cordoned.log.dirs";

/// The keys that Kafka can set only at run time, and those of its authorizer.
const HIDDEN_UNTIL_SET: &[&str] = &[
    "allow.everyone.if.no.acl.found",
    "follower.replication.throttled.rate",
    "leader.replication.throttled.rate",
    "super.users",
];

const NAME_A_BROKER: &str = "cannot be updated for all brokers at once: name a broker";

impl BrokerConfig {
    /// Whether a log directory gets no new partitions.
    pub fn is_cordoned(&self, dir: &Path) -> bool {
        self.cordoned_log_dirs.iter().any(|entry| entry == "*" || Path::new(entry) == dir)
    }

    /// Checks a value of `cordoned.log.dirs`.
    ///
    /// # Errors
    /// An entry is neither in `log.dirs` nor the only entry `*`.
    pub fn check_cordoned(&self, value: &str) -> Result<(), InvalidValue> {
        let entries = list(value);
        let is_known = |entry: &String| self.log_dirs.iter().any(|dir| dir == Path::new(entry));
        match entries.iter().find(|entry| !is_known(entry)) {
            Some(entry) if entries != ["*"] => {
                Err(format!("{entry} is not a directory of log.dirs"))
            }
            _ => Ok(()),
        }
    }

    /// Whether `DescribeConfigs` omits the key until it is set, as in Kafka.
    pub fn is_hidden_until_set(name: &str) -> bool {
        HIDDEN_UNTIL_SET.contains(&name)
    }

    /// The names of all keys of a broker, in klog or in Kafka.
    pub fn known_names() -> Vec<&'static str> {
        let names = BrokerConfig::names().into_iter();
        names.chain(SYNONYMS.map(|(name, ..)| name)).chain(refused_keys::names()).collect()
    }

    /// Whether a change of the key takes effect while the broker runs.
    pub fn is_dynamic(name: &str) -> bool {
        Row::has(name, Flag::Dynamic) || topic_key(name).is_some()
    }

    /// The value and source of an alternative name, such as `log.retention.hours`. `None` for any
    /// other name, or if the value is not a whole number of that unit.
    pub fn synonym_value(&self, name: &str) -> Option<(String, Source)> {
        let (_, key, factor) = SYNONYMS.iter().find(|(synonym, ..)| *synonym == name)?;
        let (value, source) = (self.get(key)?, self.source(key));
        match (*factor, value.parse::<i64>()) {
            (1, _) | (_, Ok(..0)) => Some((value, source)),
            (factor, Ok(number)) if number % factor == 0 => {
                Some(((number / factor).to_string(), source))
            }
            _ => None,
        }
    }

    /// Changes a key of the broker itself. Returns false if the key needs a restart.
    ///
    /// # Errors
    /// A description of the valid values.
    pub fn set_dynamic(&mut self, name: &str, value: &str) -> Result<bool, InvalidValue> {
        if let Some(set) = self.quotas.set_of_listener(name, value) {
            return set.map(|()| true);
        }
        match Row::has(name, Flag::Dynamic) {
            true => self.set_own(name, value).unwrap_or(Ok(())).map(|()| true),
            false => Ok(false),
        }
    }
}

/// Checks a change for one broker or, with `of_all`, for all brokers. Like Kafka, klog accepts
/// unknown keys: a plug-in may read them.
///
/// # Errors
/// A description of the valid values, or why the key cannot change.
pub fn check_dynamic(name: &str, value: &str, of_all: bool) -> Result<(), InvalidValue> {
    if let Some(key) = topic_key(name) {
        return TopicConfig::default().set(key, value).unwrap_or(Ok(()));
    }
    if name == CORDONED_LOG_DIRS && of_all {
        return Err(NAME_A_BROKER.into());
    }
    if BrokerConfig::default().set_dynamic(name, value)? {
        return Ok(());
    }
    let of_listener = name.strip_prefix("listener.name.").and_then(|rest| rest.split_once('.'));
    let plain = of_listener.map_or(name, |(_, name)| name);
    if let Some(feature) = missing_for_change(plain)
        && !value.trim().is_empty()
    {
        return Err(feature.reason.into());
    }
    if of_listener.is_some() {
        return Err(format!("klog has no settings for single listeners; set {plain} for all"));
    }
    let known = kafka_broker_key(name);
    let is_fixed = known.is_some_and(|key| key.update == Update::No)
        || Row::named(name).is_some()
        || name.starts_with("klog.");
    if is_fixed {
        return Err(
            "cannot be updated dynamically: set it in the config file and restart the broker"
                .into(),
        );
    }
    if let Some((_, dynamic, _)) = SYNONYMS.iter().find(|(synonym, ..)| *synonym == name) {
        return Err(format!("cannot be updated dynamically: set {dynamic}"));
    }
    match known {
        Some(key) if key.update == Update::PerBroker && of_all => Err(NAME_A_BROKER.into()),
        Some(key) => key.check(value),
        None => Ok(()),
    }
}
