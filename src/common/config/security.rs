//! The settings for TLS and SASL on listeners. A key with the prefix of a listener or mechanism
//! overrides the plain one.

use std::collections::BTreeMap;

use super::broker::BrokerConfig;
use super::cluster::controller_protocol;
use super::kafka_broker_keys::kafka_broker_key;
use super::key::{Key, Kind};
use super::listener::Listener;
use super::prefix;
use super::security_keys::security_key;
use super::security_protocol::SecurityProtocol;
use super::value::InvalidValue;
use crate::Topology;
use klog_base::Secret;

/// Kafka reads this key only with the prefix of a mechanism.
const JAAS: &str = "sasl.jaas.config";
/// The keys for connections to other nodes.
const BETWEEN_NODES: [&str; 5] = [
    "sasl.kerberos.service.name",
    "sasl.mechanism.controller.protocol",
    "sasl.mechanism.inter.broker.protocol",
    "security.inter.broker.protocol",
    "ssl.endpoint.identification.algorithm",
];

/// The settings for TLS and SASL on listeners. All values are secrets, so none is printed by
/// accident. The case of listeners and mechanisms does not matter.
#[derive(Clone, Default, PartialEq, Debug)]
pub struct SecurityConfig {
    /// The values by key; the prefix is in lower case.
    values: BTreeMap<String, Secret>,
}

impl SecurityConfig {
    /// The value of a key for a listener. `None` if it is not set, or empty.
    pub fn of_listener(&self, listener: &str, key: &str) -> Option<&Secret> {
        let own = self.values.get(&full_name(listener, None, key));
        own.or_else(|| self.values.get(key)).filter(|value| !value.expose().is_empty())
    }

    /// The value of a key for a mechanism of a listener, else that for the listener.
    /// `sasl.jaas.config` has an effect only with the prefix of a mechanism.
    pub fn of_mechanism(&self, listener: &str, mechanism: &str, key: &str) -> Option<&Secret> {
        match self.values.get(&full_name(listener, Some(mechanism), key)) {
            Some(own) => Some(own).filter(|value| !value.expose().is_empty()),
            None if key == JAAS => None,
            None => self.of_listener(listener, key),
        }
    }

    /// The value of a key for a listener as text, else Kafka's default. Empty if it has none.
    pub fn text(&self, listener: &str, key: &str) -> &str {
        let default = || kafka_broker_key(key).and_then(|key| key.default).unwrap_or_default();
        self.of_listener(listener, key).map_or_else(default, Secret::expose)
    }

    /// The value of a key for a mechanism of a listener as text, else Kafka's default.
    pub fn text_of_mechanism(&self, listener: &str, mechanism: &str, key: &str) -> &str {
        let default = || kafka_broker_key(key).and_then(|key| key.default).unwrap_or_default();
        self.of_mechanism(listener, mechanism, key).map_or_else(default, Secret::expose)
    }

    /// Whether a listener wants certificates of its clients: `none`, `requested` or `required`. With
    /// SASL, only the key with the listener's prefix has an effect.
    pub fn client_auth(&self, listener: &str, protocol: SecurityProtocol) -> &str {
        const KEY: &str = "ssl.client.auth";
        match protocol {
            SecurityProtocol::Ssl => self.text(listener, KEY),
            SecurityProtocol::SaslSsl => {
                let own = self.values.get(&full_name(listener, None, KEY));
                own.map(Secret::expose).filter(|value| !value.is_empty()).unwrap_or("none")
            }
            SecurityProtocol::Plaintext | SecurityProtocol::SaslPlaintext => "none",
        }
    }

    /// The value that counts for a key with or without prefix, if it is set, and the key's type.
    /// `None` for a key of another kind.
    pub(super) fn value_of(
        &self,
        config: &BrokerConfig,
        name: &str,
    ) -> Option<(Option<&str>, Kind)> {
        let Name { listener, mechanism, key } = Name::parse(name)?;
        let listener = listener.unwrap_or_default();
        let mut all = config.listeners.iter().chain(&config.controller_sockets);
        let protocol = all
            .find(|it| it.name.eq_ignore_ascii_case(listener))
            .and_then(|it| config.protocol_of(it));
        let value = match (mechanism, protocol) {
            (_, Some(protocol)) if key.name == "ssl.client.auth" => {
                Some(self.client_auth(listener, protocol))
            }
            (Some(mechanism), _) => {
                self.of_mechanism(listener, mechanism, key.name).map(Secret::expose)
            }
            (None, _) => self.of_listener(listener, key.name).map(Secret::expose),
        };
        Some((value, key.kind))
    }

    /// Settings that are probably mistakes.
    pub(super) fn warnings(&self) -> Vec<String> {
        let without_mechanism = |key: &&String| {
            Name::parse(key).is_some_and(|name| name.key.name == JAAS && name.mechanism.is_none())
        };
        let ignored = self.values.keys().filter(without_mechanism);
        let warning = |key| {
            format!(
                "{key} is ignored, as in Kafka: a listener reads listener.name.NAME.MECHANISM.{JAAS}, such as \
                 listener.name.sasl_ssl.plain.{JAAS}"
            )
        };
        ignored.map(warning).collect()
    }

    /// Sets a key with or without prefix. `None` for a key of another kind.
    pub(super) fn set(&mut self, name: &str, value: &str) -> Option<Result<(), InvalidValue>> {
        let Name { listener, mechanism, key } = Name::parse(name)?;
        let value = value.trim();
        if !value.is_empty()
            && let Some(Err(message)) = kafka_broker_key(key.name).map(|key| key.check(value))
        {
            return Some(Err(message));
        }
        let name = listener.map(|listener| full_name(listener, mechanism, key.name));
        self.values.insert(name.unwrap_or_else(|| key.name.into()), Secret::new(value));
        Some(Ok(()))
    }

    /// The value of a plain key, or its default; passwords are hidden. `None` for a key of another
    /// kind.
    pub(super) fn get(&self, name: &str) -> Option<String> {
        let key = security_key(name)?;
        Some(match self.values.get(name).filter(|value| !value.expose().is_empty()) {
            Some(_) if key.kind == Kind::Password => "(hidden)".into(),
            Some(value) => value.expose().into(),
            None => kafka_broker_key(name).and_then(|key| key.default).unwrap_or_default().into(),
        })
    }
}

/// A key with its prefix.
struct Name<'a> {
    listener: Option<&'a str>,
    mechanism: Option<&'a str>,
    key: &'static Key,
}

impl Name<'_> {
    fn parse(name: &str) -> Option<Name<'_>> {
        let Some((listener, rest)) = prefix::split(name) else {
            return Some(Name { listener: None, mechanism: None, key: security_key(name)? });
        };
        let listener = Some(listener);
        if let Some(key) = security_key(rest) {
            return Some(Name { listener, mechanism: None, key });
        }
        let (mechanism, rest) = rest.split_once('.')?;
        let key = security_key(rest).filter(|key| !key.name.starts_with("ssl."))?;
        Some(Name { listener, mechanism: Some(mechanism), key })
    }
}

fn full_name(listener: &str, mechanism: Option<&str>, key: &str) -> String {
    let mut prefix = format!("listener.name.{listener}.");
    if let Some(mechanism) = mechanism {
        prefix += mechanism;
        prefix.push('.');
    }
    prefix.make_ascii_lowercase();
    prefix + key
}

impl BrokerConfig {
    /// The protocol of a listener. `None` if neither its name nor `listener.security.protocol.map`
    /// says it, which the check of the configuration refuses.
    pub fn protocol_of(&self, listener: &Listener) -> Option<SecurityProtocol> {
        match self.controller_listeners.contains(&listener.name) {
            true => controller_protocol(self, &listener.name),
            false => listener.protocol(&self.security_protocols),
        }
    }

    /// The listener on which the brokers reach each other.
    pub fn listener_of_brokers(&self) -> Option<(&str, SecurityProtocol)> {
        let name = self.inter_broker_listener.as_ref()?;
        let listener = self.listeners.iter().find(|listener| listener.name == *name)?;
        Some((name, self.protocol_of(listener)?))
    }

    /// The listener on which all nodes reach the controllers.
    pub fn listener_of_controllers(&self) -> Option<(&str, SecurityProtocol)> {
        let name = self.controller_listeners.first()?;
        Some((name, controller_protocol(self, name)?))
    }

    /// Whether every client of a listener has proved who it is.
    pub fn authenticates(&self, listener: &Listener) -> bool {
        self.protocol_of(listener).is_some_and(|protocol| {
            protocol.has_sasl() || self.security.client_auth(&listener.name, protocol) == "required"
        })
    }

    /// Whether a key for TLS or SASL concerns one of the listeners. `true` for other keys.
    pub(super) fn concerns_a_listener(&self, name: &str) -> bool {
        let Some(Name { listener: named, mechanism, key }) = Name::parse(name) else { return true };
        let is_meant = |listener: &&Listener| {
            named.is_none_or(|named| listener.name.eq_ignore_ascii_case(named))
        };
        let has_mechanism = |listener: &&Listener| {
            let mechanisms = self.security.text(&listener.name, "sasl.enabled.mechanisms");
            [("sasl.oauthbearer.", "OAUTHBEARER"), ("sasl.kerberos.", "GSSAPI")]
                .iter()
                .all(|(family, name)| !key.name.starts_with(family) || mechanisms.contains(name))
        };
        let own = self.listeners.iter().chain(&self.controller_sockets);
        let mut protocols =
            own.filter(is_meant).filter(has_mechanism).filter_map(|it| self.protocol_of(it));
        let is_alone = self.topology() == Topology::Standalone;
        match key.name {
            name if BETWEEN_NODES.contains(&name) => !is_alone,
            JAAS if mechanism.is_none() => false,
            "ssl.client.auth" if named.is_none() => protocols.any(|it| it == SecurityProtocol::Ssl),
            name if name.starts_with("ssl.") => protocols.any(SecurityProtocol::has_tls),
            _ => protocols.any(SecurityProtocol::has_sasl),
        }
    }
}

#[cfg(test)]
#[path = "security_tests.rs"]
mod tests;
