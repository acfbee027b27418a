//! Converts properties to config structs. None is ignored: a property is applied, or refused with a
//! reason. Entries of a file that several clients share go through
//! [`shared_properties`](super::shared_properties) first.

use super::security::SecurityProperties;
use super::supported::{Setter, check_producer, supported};
use super::unsupported::{SECURITY, UNSUPPORTED};
use super::{ClientConfig, ConsumerConfig, ProducerConfig};
use klog_base::Order as _;

/// A kind of client, for the properties that it has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Admin,
    Producer,
    Consumer,
}

/// Why a property is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PropertyError {
    /// No Kafka client has this property.
    #[error("there is no property `{name}`{}", nearest.map(|n| format!("; did you mean `{n}`?")).unwrap_or_default())]
    Unknown {
        name: String,
        /// An existing name that resembles it.
        nearest: Option<&'static str>,
    },
    /// Other Kafka clients have this property, but klog does not support it.
    #[error("`{name}` is not supported: {reason}")]
    NotHonoured { name: String, reason: &'static str },
    /// The property belongs to another kind of client.
    #[error("`{name}` is a property of {}", match belongs_to { Role::Producer => "producers", Role::Consumer => "consumers", Role::Admin => "admin clients" })]
    WrongRole { name: String, belongs_to: Role },
    /// The value is not valid.
    #[error("`{name}` must be {wanted}{}", refused_value(value))]
    BadValue {
        name: String,
        /// Begins with `(hidden)` for passwords, keys and JAAS lines.
        value: String,
        /// A description of valid values.
        wanted: &'static str,
    },
    /// A line of a properties file is not a property.
    #[error("line {line} is not `name=value`")]
    BadLine {
        /// Counted from 1.
        line: usize,
    },
}

/// Stands for a value that no message may show. Details may follow.
pub(super) const HIDDEN: &str = "(hidden)";

fn refused_value(value: &str) -> String {
    value.strip_prefix(HIDDEN).map_or_else(|| format!(", not {value:?}"), str::to_owned)
}

pub(super) type Entry = (String, String);

impl ClientConfig {
    /// Applies `entries` to the defaults. The last entry of a name wins. Checks all entries, also
    /// those for the config of a producer or consumer.
    ///
    /// # Errors
    /// Every property that is refused.
    pub fn from_properties(
        role: Role,
        entries: &[Entry],
    ) -> Result<ClientConfig, Vec<PropertyError>> {
        let mut config = ClientConfig { allow_auto_create: true, ..ClientConfig::default() };
        let mut problems = Vec::new();
        let mut security = SecurityProperties::default();
        for (name, text) in entries {
            let applied = lookup(name, role).and_then(|setter| match setter {
                Setter::Security(part, set) => {
                    security.set(name, *part, *set, text);
                    Ok(())
                }
                Setter::Client(set) | Setter::ClientAndProducer(set, _) => {
                    set(&mut config, text).map_err(|wanted| bad_value(name, text, wanted))
                }
                Setter::Fixed(fixed) if !fixed.accepts(text) => {
                    Err(bad_value(name, text, fixed.expected))
                }
                Setter::Fixed(..) | Setter::Producer(_) | Setter::Consumer(_) => Ok(()),
            });
            problems.extend(applied.err());
        }
        problems.extend(security.finish(entries, &mut config));
        if problems.is_empty() { Ok(config) } else { Err(problems) }
    }
}

impl ProducerConfig {
    /// Applies the producer's properties among `entries`; [`ClientConfig::from_properties`] checks
    /// the others. `acks` other than `all` turn idempotence off, as in Java, unless
    /// `enable.idempotence` is given.
    ///
    /// # Errors
    /// Every value that is not valid, and values that contradict each other.
    pub fn from_properties(entries: &[Entry]) -> Result<ProducerConfig, Vec<PropertyError>> {
        let mut config = ProducerConfig::default();
        let mut problems = Vec::new();
        // Codecs first: a level is checked against its codec.
        let codec_first = |(name, _): &&Entry| !name.starts_with("compression.") as u8 + 1;
        let mut ordered: Vec<&Entry> = entries.iter().collect();
        ordered.order_by_key(|entry| match entry.0.as_str() {
            "compression.type" | "compression.codec" => 0,
            _ => codec_first(entry),
        });
        for (name, text) in ordered {
            if let Ok(Setter::Producer(set) | Setter::ClientAndProducer(_, set)) =
                lookup(name, Role::Producer)
            {
                problems.extend(
                    set(&mut config, text).err().map(|wanted| bad_value(name, text, wanted)),
                );
            }
        }
        if !entries.iter().any(|(name, _)| name == "enable.idempotence") {
            // Transactions require idempotence, so other settings that exclude it are reported.
            config.idempotent =
                config.transactional_id.is_some() || check_producer(&config).is_ok();
        }
        if let Err((name, wanted)) = check_producer(&config) {
            let value = entries.iter().rev().find(|(n, _)| n == name).map(|(_, v)| v.clone());
            problems.push(bad_value(name, value.as_deref().unwrap_or_default(), wanted));
        }
        if problems.is_empty() { Ok(config) } else { Err(problems) }
    }
}

impl ConsumerConfig {
    /// Applies the consumer's properties among `entries`; [`ClientConfig::from_properties`] checks
    /// the others. A short `session.timeout.ms` shortens the heartbeat interval, unless
    /// `heartbeat.interval.ms` is given.
    ///
    /// # Errors
    /// Every value that is not valid.
    pub fn from_properties(entries: &[Entry]) -> Result<ConsumerConfig, Vec<PropertyError>> {
        let mut config = ConsumerConfig::default();
        let mut problems = Vec::new();
        for (name, text) in entries {
            if let Ok(Setter::Consumer(set)) = lookup(name, Role::Consumer) {
                problems.extend(
                    set(&mut config, text).err().map(|wanted| bad_value(name, text, wanted)),
                );
            }
        }
        let given = |name: &str| entries.iter().rev().find(|(n, _)| n == name).map(|(_, v)| v);
        // No error, unlike in Java: the files that services hand out set `session.timeout.ms`.
        let (protocol, unused) = config.group.protocol.unused_properties();
        for name in unused.iter().filter(|name| given(name).is_some()) {
            tracing::warn!("`{name}` has no effect with group.protocol={protocol}");
        }
        let heartbeat = given("heartbeat.interval.ms");
        if let Err((name, wanted)) = config.group.settle_heartbeat(heartbeat.is_some()) {
            problems.push(bad_value(name, heartbeat.map_or("", |v| v), wanted));
        }
        if problems.is_empty() { Ok(config) } else { Err(problems) }
    }
}

pub(super) fn bad_value(name: &str, value: &str, wanted: &'static str) -> PropertyError {
    let value = if klog_base::is_secret(name, value) { HIDDEN } else { value };
    PropertyError::BadValue { name: name.into(), value: value.into(), wanted }
}

/// Finds the property `name` of clients with this role.
pub(super) fn lookup(name: &str, role: Role) -> Result<&'static Setter, PropertyError> {
    if let Some((_, setter)) = supported().find(|(names, _)| names.contains(&name)) {
        let belongs_to = match setter {
            Setter::Producer(_) => Role::Producer,
            // Scripts pass this property to commands of every role.
            Setter::Consumer(_) if name == "group.protocol" => role,
            Setter::Consumer(_) => Role::Consumer,
            Setter::Client(_)
            | Setter::ClientAndProducer(..)
            | Setter::Security(..)
            | Setter::Fixed(..) => role,
        };
        return if belongs_to == role {
            Ok(setter)
        } else {
            Err(PropertyError::WrongRole { name: name.into(), belongs_to })
        };
    }
    match SECURITY.iter().chain(UNSUPPORTED).find(|(_, names)| names.contains(&name)) {
        Some((reason, _)) => Err(PropertyError::NotHonoured { name: name.into(), reason }),
        None => Err(PropertyError::Unknown { name: name.into(), nearest: nearest(name) }),
    }
}

/// The existing name with the smallest edit distance, if that is small for its length.
fn nearest(name: &str) -> Option<&'static str> {
    nearest_within(name, |longer| longer / 3 + 1)
}

/// The same with another limit: `max_distance` computes it from the length of the longer name.
pub(super) fn nearest_within(name: &str, max_distance: fn(usize) -> usize) -> Option<&'static str> {
    let known = supported().flat_map(|(names, _)| names.iter());
    let refused = SECURITY.iter().chain(UNSUPPORTED).flat_map(|(_, names)| names.iter());
    let (distance, best) = known.chain(refused).map(|k| (edit_distance(name, k), *k)).min()?;
    (distance <= max_distance(best.len().max(name.len()))).then_some(best)
}

/// The Levenshtein distance in bytes.
fn edit_distance(a: &str, b: &str) -> usize {
    let mut row: Vec<usize> = (0..=b.len()).collect();
    for (i, x) in a.bytes().enumerate() {
        let mut diagonal = row[0];
        row[0] = i + 1;
        for (j, y) in b.bytes().enumerate() {
            let change = diagonal + usize::from(x != y);
            diagonal = row[j + 1];
            row[j + 1] = change.min(row[j] + 1).min(diagonal + 1);
        }
    }
    row[b.len()]
}

#[cfg(test)]
#[path = "properties_tests.rs"]
mod tests;
