//! Protections that Kafka stored as configs at run time. klog reads TLS and SASL only from its own
//! configuration, which must therefore agree with them.

use std::collections::BTreeMap;

use super::broker::BrokerConfig;
use super::kafka_broker_keys::kafka_broker_key;
use super::key::Kind;
use super::prefix;
use super::refused_keys::{self, Class};

/// Stored configs that the node would ignore, each with the line that settles it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "the cluster has security settings that were set at run time, but klog reads them only from its configuration; add {}. Afterwards `klog cluster configs --unset KEY`, with --node for one broker, removes a stored setting",
    .0.join("; ")
)]
pub struct IgnoredProtections(Vec<String>);

impl BrokerConfig {
    /// Compares this configuration with the configs that are stored for its broker. A later entry of
    /// `stored` overrides an earlier one.
    ///
    /// # Errors
    /// The stored configs that klog would ignore.
    pub fn check_stored<'a>(
        &self,
        stored: impl Iterator<Item = (&'a String, &'a String)>,
    ) -> Result<(), IgnoredProtections> {
        let stored: BTreeMap<&String, &String> = stored.collect();
        let lines =
            stored.into_iter().filter_map(|(key, value)| self.missing_line(key, value.trim()));
        let lines: Vec<String> = lines.collect();
        if lines.is_empty() { Ok(()) } else { Err(IgnoredProtections(lines)) }
    }

    fn missing_line(&self, key: &str, value: &str) -> Option<String> {
        let plain = prefix::split(key).map_or(key, |(_, plain)| plain);
        if let Some(Class::Refused(feature)) = refused_keys::class(plain) {
            let is_settled =
                refused_keys::is_harmless(plain, value) || self.unused.contains_key(key);
            return (!is_settled).then(|| format!("{key}= to accept that {}", feature.reason));
        }
        let (own, kind) = self.security.value_of(self, key)?;
        let default = || kafka_broker_key(plain).and_then(|key| key.default).unwrap_or_default();
        let is_same = own.unwrap_or_else(default).trim() == value;
        let value = if kind == Kind::Password || klog_base::is_secret(key, value) {
            "(its secret value)"
        } else {
            value
        };
        (!is_same && self.concerns_a_listener(key)).then(|| format!("{key}={value}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse_properties;

    fn missing(file: &str, key: &str, value: &str) -> Vec<String> {
        let file = format!(
            "listeners=SSL://127.0.0.1:1\nssl.keystore.location=a\nssl.truststore.location=b\n{file}"
        );
        let config = BrokerConfig::load(&parse_properties(&file)).expect("a valid file").config;
        let stored = config.check_stored([(&key.to_owned(), &value.to_owned())].into_iter());
        stored.err().map_or(Vec::new(), |ignored| ignored.0)
    }

    #[test]
    fn stored_protection_must_be_in_the_file() {
        let key = "listener.name.ssl.ssl.client.auth";
        assert_eq!(missing("", key, "required"), [format!("{key}=required")]);
        assert_eq!(missing("ssl.client.auth=required", key, "required"), [""; 0]);
        assert_eq!(missing("", "listener.name.other.ssl.client.auth", "required"), [""; 0]);
        assert_eq!(missing("", "log.retention.ms", "1"), [""; 0]);
    }

    #[test]
    fn stored_password_stays_out_of_the_message() {
        let lines = missing("", "listener.name.ssl.ssl.key.password", "hunter2");
        assert_eq!(lines, ["listener.name.ssl.ssl.key.password=(its secret value)"]);
    }

    #[test]
    fn empty_line_accepts_a_missing_feature() {
        let key = "max.connections.per.ip.overrides";
        assert_eq!(missing("", key, "10.0.0.1:0").len(), 1);
        assert_eq!(missing(&format!("{key}="), key, "10.0.0.1:0"), [""; 0]);
    }
}
