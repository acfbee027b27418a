//! Configs of subscriptions to the metrics of clients (KIP-714).

use regex::Regex;

use super::key::Kind;
use super::spec::{KeySpec, Valid, key};
use super::value::{InvalidValue, list};

pub const DEFAULT_PUSH_INTERVAL_MS: i32 = 300_000;

const PROPERTIES: [&str; 6] = [
    "client_instance_id",
    "client_id",
    "client_software_name",
    "client_software_version",
    "client_source_address",
    "client_source_port",
];

#[rustfmt::skip]
pub const CLIENT_METRICS_KEYS: &[KeySpec] = &[
    key("interval.ms", Kind::Int, "300000", Valid::Between(100, 3_600_000), None,
        "The time between two pushes of a client, in ms."),
    key("match", Kind::List, "", Valid::By(|value| client_patterns(value).map(drop)), None,
        "The clients that push, as `PROPERTY=PATTERN`, separated by commas. Without it, all push."),
    key("metrics", Kind::List, "", Valid::Any, None,
        "Prefixes of the names of metrics, separated by commas; `*` means all."),
];

pub fn client_metrics_key(name: &str) -> Option<&'static KeySpec> {
    CLIENT_METRICS_KEYS.iter().find(|spec| spec.key.name == name)
}

/// Reads `match`. Each pattern is for the whole value of a client's property.
///
/// # Errors
/// An unknown property, or an invalid regular expression.
pub fn client_patterns(value: &str) -> Result<Vec<(String, Regex)>, InvalidValue> {
    let pattern = |item: &String| {
        let split = item.split_once('=').filter(|(name, _)| PROPERTIES.contains(&name.trim()));
        let (name, pattern) = split.ok_or_else(|| {
            format!("must be PROPERTY=PATTERN, with one of {}", PROPERTIES.join(", "))
        })?;
        let pattern = Regex::new(&format!("^(?:{})$", pattern.trim()));
        Ok((name.trim().to_owned(), pattern.map_err(|_| "has an invalid regular expression")?))
    };
    list(value).iter().map(pattern).collect()
}
