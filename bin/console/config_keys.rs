//! Changes and sources of configs, and the refusal of mistyped keys. Brokers unset any key, and
//! accept any key for themselves.

use klog_client::{ConfigChange, ConfigEntry, ConfigOp, ConfigOwner, ConfigSource};
use klog_config::{BrokerConfig, CLIENT_METRICS_KEYS, GROUP_KEYS, broker_key, nearest};

use crate::exit::{advise, usage};
use crate::output::message;

/// Sets `key`, or unsets it if there is no value.
pub fn change(key: &str, value: Option<&str>) -> ConfigChange {
    let op = if value.is_some() { ConfigOp::Set } else { ConfigOp::Delete };
    ConfigChange { name: key.to_owned(), op, value: value.map(str::to_owned) }
}

/// The place that sets a config. `broker` is the command's word for a single broker.
pub fn source(source: ConfigSource, broker: &'static str) -> &'static str {
    match source {
        ConfigSource::Topic => "topic",
        ConfigSource::DynamicBroker => broker,
        ConfigSource::DynamicDefaultBroker => "cluster",
        ConfigSource::StaticBroker => "file",
        ConfigSource::Default => "default",
        ConfigSource::BrokerLogger => "logger",
        ConfigSource::Other(_) => "unknown",
    }
}

/// Refuses the broker's name for a topic's config. The brokers judge all other keys.
///
/// # Errors
/// A usage error with the right spelling.
pub fn check_for_topic(configs: &[(String, String)]) -> anyhow::Result<()> {
    for (key, value) in configs {
        if let Some((meant, unit)) = klog_apply::meant_for_topic(key) {
            let unit = if value.parse::<u64>().is_ok() { unit } else { "" };
            let error = usage(format!("{key} is not a config of topics"));
            let pair = klog_base::quoted(format!("{value}{unit}"));
            return Err(advise(error, format!("write -c {meant}={pair}")));
        }
    }
    Ok(())
}

/// `described` are the configs that the cluster reports, which may be more than klog knows.
///
/// # Errors
/// A usage error if no topic has such a config.
pub fn check_unset_for_topic(key: &str, described: &[ConfigEntry]) -> anyhow::Result<()> {
    let meant = klog_apply::meant_for_topic(key).map(|(meant, _)| meant);
    check("topics", key, klog_apply::topic_keys().collect(), described, meant)
}

/// # Errors
/// A usage error if no group or subscription has such a config.
pub fn check_unset_for_owner(
    owner: ConfigOwner,
    key: &str,
    described: &[ConfigEntry],
) -> anyhow::Result<()> {
    let (owners, keys) = match owner {
        ConfigOwner::Group => ("groups", GROUP_KEYS),
        _ => ("subscriptions", CLIENT_METRICS_KEYS),
    };
    check(owners, key, keys.iter().map(|it| it.key.name).collect(), described, None)
}

/// An unknown key may be a plugin's. So it can be set unless it is a slip, and unset if it is set.
///
/// # Errors
/// A usage error with the right key.
pub fn check_for_broker(
    key: &str,
    is_unset: bool,
    described: &[ConfigEntry],
) -> anyhow::Result<()> {
    let known = BrokerConfig::known_names();
    let is_of_listener = key.starts_with("listener.name.");
    let is_known = |name: &str| key == name || is_of_listener && key.ends_with(&format!(".{name}"));
    if known.iter().copied().any(is_known) || described.iter().any(|it| it.name == key) {
        return Ok(());
    }
    let prefixed = known.iter().copied().find(|name| name.strip_prefix("log.") == Some(key));
    let meant = broker_key(key).or(prefixed);
    let near = nearest(key, known.iter().copied());
    if is_unset || meant.is_some() || near.is_some_and(|near| is_slip(key, near)) {
        return check("brokers", key, known, described, meant);
    }
    if let Some(near) = near.filter(|_| !is_of_listener) {
        message(format!("neither klog nor Kafka has a config {key}: did you mean {near}?"));
    }
    Ok(())
}

/// Whether two keys differ only in their separators, or in two adjacent characters.
fn is_slip(key: &str, known: &str) -> bool {
    let key = key.replace(['_', '-'], ".");
    let start = key.bytes().zip(known.bytes()).take_while(|(a, b)| a == b).count();
    let end = key.bytes().rev().zip(known.bytes().rev()).take_while(|(a, b)| a == b).count();
    start + end + 2 >= key.len().max(known.len())
}

fn check<'a>(
    owners: &str,
    key: &str,
    mut known: Vec<&'a str>,
    described: &'a [ConfigEntry],
    meant: Option<&'a str>,
) -> anyhow::Result<()> {
    known.extend(described.iter().map(|it| it.name.as_str()));
    if known.contains(&key) {
        return Ok(());
    }
    let error = usage(format!("{key} is not a config of {owners}"));
    // `--unset KEY=VALUE` is a changed `-c`, and `--unset A,B` is Kafka's list.
    let first = key.split(['=', ',']).next().unwrap_or(key);
    Err(match meant.or_else(|| nearest(first, known.into_iter())) {
        Some(near) if near == first => advise(error, format!("--unset takes one key: {near}")),
        Some(near) => advise(error, format!("did you mean {near}?")),
        None => error,
    })
}
