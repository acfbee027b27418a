//! The keys of a topic's configs, and the names that people confuse with them.

use klog_config::{TOPIC_KEYS, UNUSED_TOPIC_KEYS, topic_key};

/// The keys that klog or Kafka has for topics.
pub fn topic_keys() -> impl Iterator<Item = &'static str> {
    TOPIC_KEYS.iter().chain(UNUSED_TOPIC_KEYS.iter().map(|it| &it.key)).map(|key| key.name)
}

/// The topic's key for a broker's key, or for a key with another unit: `retention.ms` for
/// `log.retention.hours`. Also returns the unit that the value then needs, such as `h`.
pub fn meant_for_topic(key: &str) -> Option<(&'static str, &'static str)> {
    let known = |name: &str| topic_keys().find(|known| *known == name);
    if known(key).is_some() {
        return None;
    }
    let units = [(".days", "d"), (".hours", "h"), (".minutes", "m"), (".seconds", "s")];
    let in_ms = |(ending, unit)| Some((format!("{}.ms", key.strip_suffix(ending)?), unit));
    let (name, unit) = units.into_iter().find_map(in_ms).unwrap_or((key.to_owned(), ""));
    let meant = topic_key(&name).or_else(|| known(name.strip_prefix("log.").unwrap_or(&name)))?;
    Some((meant, unit))
}
