//! Parses and shows the values of a broker's keys, and knows their alternative names.

use super::listener::Listener;
use super::security_protocol::SecurityProtocol;
use super::value::{InvalidValue, list, number, word};
use klog_base::Order as _;

pub(super) const INT: i64 = i32::MAX as i64;
pub(super) const LEAST_INT: i64 = i32::MIN as i64;
pub(super) const LONG: i64 = i64::MAX;
pub(super) const SHORT: i64 = i16::MAX as i64;

pub(super) const ROLES: &[(&str, &str)] = &[("broker", "broker"), ("controller", "controller")];

pub(super) const ASSIGNORS: &[(&str, &str)] = &[
    ("uniform", "uniform"),
    ("range", "range"),
    ("org.apache.kafka.coordinator.group.assignor.UniformAssignor", "uniform"),
    ("org.apache.kafka.coordinator.group.assignor.RangeAssignor", "range"),
];
pub(super) const POLICIES: &[(&str, &str)] = &[
    ("bidirectional", "bidirectional"),
    ("upgrade", "upgrade"),
    ("downgrade", "downgrade"),
    ("disabled", "disabled"),
];

pub(super) fn join(listeners: &[Listener]) -> String {
    listeners.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

pub(super) fn assignors(value: &str) -> Result<Vec<&'static str>, InvalidValue> {
    let names: Vec<&str> =
        list(value).iter().map(|name| word(name, ASSIGNORS)).collect::<Result<_, _>>()?;
    if names.is_empty() { Err("must name an assignor".into()) } else { Ok(names) }
}

pub(super) fn protocols(value: &str) -> Result<Vec<(String, SecurityProtocol)>, InvalidValue> {
    let pair = |item: String| {
        let pair = item.split_once(':').and_then(|(name, protocol)| {
            let protocol = SecurityProtocol::parse(protocol.trim())?;
            Some((name.trim().to_ascii_uppercase(), protocol))
        });
        pair.ok_or_else(|| {
            let protocols = SecurityProtocol::ALL.map(SecurityProtocol::name).join(", ");
            format!("{item:?} must look like NAME:PROTOCOL, with one of {protocols}")
        })
    };
    list(value).into_iter().map(pair).collect()
}

/// Kafka accepts any negative number as "never".
pub(super) fn idle(value: &str) -> Result<i64, InvalidValue> {
    Ok(number(value, i64::MIN, LONG)?.max(-1))
}

pub(super) fn positive(value: &str) -> Result<f64, InvalidValue> {
    let parsed = value.trim().parse::<f64>().ok().filter(|number| *number > 0.0);
    parsed.ok_or_else(|| "must be a number above 0".into())
}

/// Formats a number like Java, which matters for the largest one.
pub(super) fn java_double(value: f64) -> String {
    if value == f64::MAX { "1.7976931348623157E308".into() } else { format!("{value:?}") }
}

pub(super) fn dirs(value: &str) -> Result<Vec<std::path::PathBuf>, InvalidValue> {
    let dirs: Vec<std::path::PathBuf> = list(value).into_iter().map(Into::into).collect();
    let twice = dirs.iter().enumerate().find(|(at, dir)| dirs[..*at].contains(dir));
    match twice {
        _ if dirs.is_empty() => Err("must name a directory".into()),
        Some((_, dir)) => Err(format!("names {} twice", dir.display())),
        None => Ok(dirs),
    }
}

pub(super) fn text(value: &str) -> Option<String> {
    Some(value.trim()).filter(|text| !text.is_empty()).map(str::to_owned)
}

/// An empty value stands for the default, as for a key that is not set.
pub(super) fn roles(value: &str) -> Result<Vec<&'static str>, InvalidValue> {
    let mut roles: Vec<&str> =
        list(value).iter().map(|role| word(role, ROLES)).collect::<Result<_, _>>()?;
    roles.order();
    roles.dedup();
    Ok(if roles.is_empty() { vec!["broker", "controller"] } else { roles })
}

/// Kafka's alternative names, with the key and the factor for the value. If a file sets several
/// names of one key, the key's own name wins, then the first one in this list.
pub(super) const SYNONYMS: [(&str, &str, i64); 7] = [
    ("broker.id", "node.id", 1),
    ("log.dir", "log.dirs", 1),
    ("log.flush.scheduler.interval.ms", "log.flush.interval.ms", 1),
    ("log.retention.minutes", "log.retention.ms", 60_000),
    ("log.retention.hours", "log.retention.ms", 3_600_000),
    ("log.roll.hours", "log.roll.ms", 3_600_000),
    ("log.roll.jitter.hours", "log.roll.jitter.ms", 3_600_000),
];

/// The key with this name, and the factor for the value.
pub(super) fn synonym(name: &str) -> (&str, i64) {
    let found = SYNONYMS.iter().find(|(synonym, ..)| *synonym == name);
    found.map_or((name, 1), |(_, key, factor)| (key, *factor))
}

/// The rank of a name: 0 for the key's own name. The lowest rank wins.
pub(super) fn coarseness(name: &str) -> usize {
    SYNONYMS.iter().position(|(synonym, ..)| *synonym == name).map_or(0, |at| at + 1)
}
