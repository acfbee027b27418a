//! Checks that concern several keys.

use super::broker::BrokerConfig;
use super::broker_values::synonym;
use super::dynamic::CORDONED_LOG_DIRS;
use super::listener::Listener;
use super::load::Entry;
use super::problem::ConfigError;
use super::security_protocol::SecurityProtocol;
use super::{Source, cluster};
use crate::Topology;

impl BrokerConfig {
    pub(super) fn check(&self, entries: &[&Entry], errors: &mut Vec<ConfigError>) {
        let entry_of = |key: &str| entries.iter().rev().find(|entry| synonym(&entry.key).0 == key);
        let mut refuse = |key: &str, message: String| {
            let origin = entry_of(key).map_or(Source::Default, |entry| entry.source.clone());
            errors.push(ConfigError { key: key.into(), origin, message });
        };
        let named = |key: &str| entries.iter().find(|entry| entry.key == key);
        if let (Some(old), Some(new)) = (named("broker.id"), named("node.id"))
            && (old.source == Source::CommandLine) == (new.source == Source::CommandLine)
            && old.value.trim() != new.value.trim()
        {
            refuse(
                "broker.id",
                format!("is {}, but node.id is {}; remove one of them", old.value, new.value),
            );
        }
        if self.zookeeper_projection && self.zookeeper_connect.is_empty() {
            refuse("klog.zookeeper.projection", "needs zookeeper.connect".into());
        }
        if self.zookeeper_projection && !cfg!(feature = "zookeeper") {
            refuse("klog.zookeeper.projection", "this klog was built without ZooKeeper".into());
        }
        if let Err(message) = self.check_cordoned(&self.cordoned_log_dirs.join(",")) {
            refuse(CORDONED_LOG_DIRS, message);
        }
        if self.topology() == Topology::BrokerOnly {
            cluster::check(self, &mut refuse);
        } else if self.controller_sockets.is_empty() {
            cluster::check_alone(self, &mut refuse);
        }
        if self.listeners.is_empty() && self.roles.contains(&"broker") {
            refuse("listeners", "names only listeners for controllers".into());
        }
        if !self.controller_sockets.is_empty() && self.broker_session_ms < 1 {
            refuse("broker.session.timeout.ms", "must be at least 1".into());
        }
        if !self.roles.contains(&"broker") && self.controller_sockets.is_empty() {
            let message = "a controller needs a listener of controller.listener.names that is on 127.0.0.1 or authenticates its \
                           clients, or klog.allow.anonymous.listeners=true";
            refuse("listeners", message.into());
        }
        for (key, listeners) in
            [("listeners", &self.listeners), ("advertised.listeners", &self.advertised_listeners)]
        {
            for listener in listeners {
                if let Err(why) = self.check_protocol(listener) {
                    refuse(key, why);
                }
            }
        }
        for listener in self.listeners.iter().chain(&self.controller_sockets) {
            if let Err((key, why)) = self.check_tls(listener) {
                refuse(key, why);
            }
        }
        if !self.allow_anonymous
            && let Some(open) = self
                .listeners
                .iter()
                .find(|listener| !listener.is_local() && !self.authenticates(listener))
        {
            let with_tls = self.protocol_of(open).is_some_and(SecurityProtocol::has_tls);
            let remedy = if with_tls { "set ssl.client.auth=required" } else { "use 127.0.0.1" };
            refuse(
                "listeners",
                format!(
                    "{open} lets other machines connect without authentication; {remedy}, or set klog.allow.anonymous.listeners=true to accept that"
                ),
            );
        }
        if let Err((key, why)) = self.remote.check() {
            refuse(key, why);
        }
        if let Err((key, why)) = self.check_registry() {
            refuse(key, why);
        }
        if let Err((key, why)) = self.check_metrics() {
            refuse(key, why);
        }
        let (queued, largest) = (self.queued_request_bytes, self.request_max_bytes);
        if usize::try_from(queued).is_ok_and(|queued| queued < largest) {
            refuse(
                "queued.max.request.bytes",
                format!("{queued} is less than one request of socket.request.max.bytes, {largest}"),
            );
        }
        let wild = self
            .listeners
            .iter()
            .any(|listener| matches!(listener.host.as_str(), "" | "0.0.0.0" | "::"));
        if wild && self.advertised_listeners.is_empty() {
            refuse("listeners", "has no specific host; set advertised.listeners to the address that clients connect to".into());
        }
        if self
            .advertised_listeners
            .iter()
            .any(|listener| matches!(listener.host.as_str(), "" | "0.0.0.0" | "::"))
        {
            refuse("advertised.listeners", "must name a host that clients can reach".into());
        }
    }

    fn check_protocol(&self, listener: &Listener) -> Result<(), String> {
        match self.protocol_of(listener) {
            Some(_) => Ok(()),
            None => Err(format!(
                "{listener} has no protocol; add {0}:PLAINTEXT to listener.security.protocol.map, or {0} to \
                 controller.listener.names if it is for Kafka's controllers",
                listener.name
            )),
        }
    }

    /// Checks that a listener with TLS has its files, as far as this is possible without reading them.
    fn check_tls(&self, listener: &Listener) -> Result<(), (&'static str, String)> {
        let Some(protocol) = self.protocol_of(listener).filter(|it| it.has_tls()) else {
            return Ok(());
        };
        let name = &listener.name;
        let is_set = |key: &str| self.security.of_listener(name, key).is_some();
        for (file, text) in [
            ("ssl.keystore.location", "ssl.keystore.key"),
            ("ssl.truststore.location", "ssl.truststore.certificates"),
        ] {
            if is_set(file) && is_set(text) {
                return Err((text, format!("listener {name} has {file} too; remove one of them")));
            }
        }
        if !is_set("ssl.keystore.location") {
            for key in ["ssl.keystore.key", "ssl.keystore.certificate.chain"] {
                if !is_set(key) {
                    let message = format!(
                        "listener {name} uses {protocol} and needs a certificate: a file with the private key and the \
                         certificate, as PEM, PKCS12 or JKS"
                    );
                    return Err(("ssl.keystore.location", message));
                }
            }
        }
        let wants_clients = self.security.client_auth(name, protocol) != "none";
        if wants_clients
            && !is_set("ssl.truststore.location")
            && !is_set("ssl.truststore.certificates")
        {
            let message = format!(
                "listener {name} asks clients for certificates and needs the CAs that issue them; without this file, \
                 certificates of every public CA would do"
            );
            return Err(("ssl.truststore.location", message));
        }
        Ok(())
    }
}
