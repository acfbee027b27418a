//! Java properties files of clients, also those that several clients share.

use super::properties::{Entry, HIDDEN, bad_value, lookup, nearest_within};
use super::security::{Part, Protocol, SecurityProperties};
use super::supported::Setter;
use super::unsupported::SECURITY;
use super::{ClientConfig, ConsumerConfig, ProducerConfig, PropertyError, Role};
use klog_base::{self as base, Property};
use klog_login::{Placeholders, TOKEN_COMMAND};

/// The treatment of an entry of a shared file.
enum Usage {
    /// Applies it, with this value.
    Accepted(String),
    Ignored(PropertyError),
    /// Ignores it with a warning: no Kafka client has the property, and it is not a misspelt name.
    /// Mostly a property of a serializer or framework.
    Foreign,
    Refused(PropertyError),
}

/// Selects the entries for clients of one role from a properties file that producers, consumers and
/// admin clients share, as Java's clients do. Give the result to `from_properties` of
/// [`ClientConfig`], [`ProducerConfig`] and [`ConsumerConfig`]. Those refuse what they do not
/// support, which suits properties that were typed for one command.
///
/// Ignores the properties of other roles, those for the program around Java's or librdkafka's
/// client (serializers, interceptors, metrics), and names that no Kafka client has, such as
/// `schema.registry.url`; one warning lists the last kind. Removes quotes around values that cannot
/// have any, such as numbers and addresses. Fills in `${env:NAME}`, `${file:PATH:KEY}` and
/// `${dir:PATH:FILE}`.
///
/// # Errors
/// `Unknown` for a misspelt name. `NotHonoured` for settings of TLS and SASL that klog's client does
/// not support, unless the file's `security.protocol` makes them ineffective. `BadValue` for values
/// that would change which records are written or read, and for a placeholder without a value.
/// `NotHonoured` for `klog.token.command`: a shared file may not run a program.
pub fn shared_properties(role: Role, entries: &[Entry]) -> Result<Vec<Entry>, Vec<PropertyError>> {
    let placeholders = Placeholders::OfClient(entries);
    let protocol = entries.iter().rev().find(|(name, _)| name == "security.protocol");
    let protocol = protocol
        .and_then(|(_, value)| Protocol::parse(unquoted(&placeholders.fill(value).ok()?)).ok());
    let (mut accepted, mut foreign, mut problems) = (Vec::new(), Vec::new(), Vec::new());
    let has = |key: &str| entries.iter().any(|(name, _)| name == key);
    let has_open_jaas = entries.iter().any(|(name, value)| {
        name == "sasl.jaas.config" && value.contains("LoginModule") && !value.contains(';')
    });
    for (name, value) in entries.iter().filter(|(name, _)| !name.starts_with("config.providers")) {
        let filled = placeholders.fill(value);
        match usage(role, name, filled.as_ref().unwrap_or(value), protocol) {
            Usage::Accepted(_) if let Err(fault) = &filled => {
                let (name, value) = (name.clone(), format!("{HIDDEN}, but {fault}"));
                problems.push(PropertyError::BadValue { name, value, wanted: "filled in" });
            }
            Usage::Accepted(value) => accepted.push((name.clone(), value)),
            Usage::Ignored(_)
                if name == "sasl.kerberos.kinit.cmd" && !has("sasl.kerberos.keytab") =>
            {
                tracing::warn!(
                    "klog does not run `{name}`; without a keytab it uses the ticket that `klist` shows"
                );
            }
            Usage::Ignored(why) => tracing::debug!("ignored in the properties file: {why}"),
            // The end of the JAAS line. Without its options, the login would use the machine's default identity.
            Usage::Foreign if has_open_jaas && value.trim_end().ends_with(';') => {
                let wanted =
                    "ended by `;`, with a backslash at the end of each line that continues";
                problems.push(bad_value("sasl.jaas.config", HIDDEN, wanted));
            }
            // Such a line may be a password that an editor has wrapped.
            Usage::Foreign if value.trim_matches('=').is_empty() && !name.contains('.') => {
                foreign.push("a line without a value");
            }
            Usage::Foreign => foreign.push(name.as_str()),
            Usage::Refused(why) => problems.push(why),
        }
    }
    if !foreign.is_empty() {
        let names = foreign.join(", ");
        tracing::warn!("ignored in the properties file, because no Kafka client has them: {names}");
    }
    if problems.is_empty() { Ok(accepted) } else { Err(problems) }
}

fn usage(role: Role, name: &str, value: &str, protocol: Option<Protocol>) -> Usage {
    let setter = match lookup(name, role) {
        Ok(_) if name == TOKEN_COMMAND => {
            let reason =
                "a shared file may not run a program; use -X, or a profile that only you can write";
            return Usage::Refused(PropertyError::NotHonoured { name: name.into(), reason });
        }
        // Java's producers have no such property, and always create topics.
        Ok(_) if name == "allow.auto.create.topics" && role != Role::Consumer => {
            let why = PropertyError::WrongRole { name: name.into(), belongs_to: Role::Consumer };
            return Usage::Ignored(why);
        }
        // `streams` is for Kafka Streams, whose file other clients may share.
        Ok(_)
            if name == "group.protocol"
                && (role != Role::Consumer || value.eq_ignore_ascii_case("streams")) =>
        {
            let reason = "it is meant for another kind of client";
            return Usage::Ignored(PropertyError::NotHonoured { name: name.into(), reason });
        }
        Ok(setter) => setter,
        Err(why @ PropertyError::WrongRole { .. }) => return Usage::Ignored(why),
        Err(why) if is_security(name, &why) => {
            let part = if name.contains("sasl") { Part::Sasl } else { Part::Tls };
            return match protocol.is_some_and(|protocol| !protocol.uses(part)) {
                true => Usage::Ignored(why),
                false => Usage::Refused(why),
            };
        }
        Err(why @ PropertyError::NotHonoured { .. }) => return Usage::Ignored(why),
        Err(_) => {
            // Stricter than for typed properties: a foreign name must not pass for a misspelt one.
            let nearest = nearest_within(name, |longer| longer / 6 + 1);
            let why = PropertyError::Unknown { name: name.to_owned(), nearest };
            return if nearest.is_some() { Usage::Refused(why) } else { Usage::Foreign };
        }
    };
    let plain = unquoted(value);
    if let Setter::Fixed(fixed) = setter {
        let why = || bad_value(name, value, fixed.expected);
        return match fixed.accepts(plain) {
            _ if fixed.role.is_some_and(|owner| owner != role) => Usage::Ignored(why()),
            true => Usage::Accepted(plain.to_owned()),
            false if fixed.is_strict => Usage::Refused(why()),
            false => Usage::Ignored(why()),
        };
    }
    if plain != value && accepts(setter, value) {
        tracing::warn!("the quotes of `{name}` in the properties file are part of its value");
        return Usage::Accepted(value.to_owned());
    }
    Usage::Accepted(plain.to_owned())
}

/// Whether a refused property could protect the connection; also true for ones of TLS and SASL that
/// klog does not know.
fn is_security(name: &str, why: &PropertyError) -> bool {
    let is_unknown = matches!(why, PropertyError::Unknown { .. });
    SECURITY.iter().any(|(_, names)| names.contains(&name))
        || (is_unknown && ["ssl.", "sasl."].iter().any(|prefix| name.starts_with(prefix)))
}

/// Whether a value is valid for the property.
fn accepts(setter: &Setter, value: &str) -> bool {
    match setter {
        Setter::Client(set) | Setter::ClientAndProducer(set, _) => {
            set(&mut ClientConfig::default(), value).is_ok()
        }
        Setter::Producer(set) => set(&mut ProducerConfig::default(), value).is_ok(),
        Setter::Consumer(set) => set(&mut ConsumerConfig::default(), value).is_ok(),
        Setter::Security(_, set) => set(&mut SecurityProperties::default(), value).is_ok(),
        Setter::Fixed(fixed) => fixed.accepts(value),
    }
}

/// A value without the quotes around it.
fn unquoted(value: &str) -> &str {
    let within = |quote: char| value.strip_prefix(quote)?.strip_suffix(quote);
    within('"').or_else(|| within('\'')).map_or(value, str::trim)
}

/// Reads a Java properties file. [`decode_properties`](klog_base::decode_properties) makes text
/// of a file's bytes.
///
/// # Errors
/// `BadLine` for each line without a name and separator.
pub fn parse_properties(text: &str) -> Result<Vec<Entry>, Vec<PropertyError>> {
    let mut entries = Vec::new();
    let mut problems = Vec::new();
    for Property { line, name, value } in base::parse_properties(text) {
        match value {
            Some(value) if !name.is_empty() => entries.push((name, value.trim_end().to_owned())),
            _ => problems.push(PropertyError::BadLine { line }),
        }
    }
    if problems.is_empty() { Ok(entries) } else { Err(problems) }
}

#[cfg(test)]
#[path = "properties_file_tests.rs"]
mod tests;
