//! The operator's settings for all nodes. Clients use the configured listener. The nodes reach each
//! other on 127.0.0.1, and log in with a password that is new at each start.

use klog_base::TopicId;
use klog_config::{BrokerConfig, Entry, Listener, SecurityProtocol};
use klog_os::Os;

use super::error::LayoutError;
use super::folder::{Addresses, CONTROLLER, port_of};
use crate::joining::addresses::{HOST, LOOPBACK};

/// The name of the listener for other brokers.
pub(crate) const BROKERS: &str = "BROKERS";
/// The user of the nodes, which may do everything.
const USER: &str = "klog-nodes";
const MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";

/// These keys concern the security of the whole cluster.
const OF_ALL: [&str; 3] = ["authorizer.class.name", "listener.security.protocol.map", "listeners"];
/// Settings of a single node.
const OF_ONE: [&str; 9] = [
    "advertised.listeners",
    "broker.id",
    "controller.quorum.auto.join.enable",
    "controller.quorum.voters",
    "log.dir",
    "log.dirs",
    "metadata.log.dir",
    "security.inter.broker.protocol",
    "super.users",
];

/// The settings that the nodes of a cluster have in common.
pub struct SharedSettings {
    config: BrokerConfig,
    entries: Vec<(String, String)>,
    /// The listener of the first node for clients.
    clients: Listener,
    protocol: SecurityProtocol,
    password: String,
}

impl SharedSettings {
    /// Whether a key needs shared settings: a node cannot simply add it to its own.
    pub fn is_required_by(key: &str) -> bool {
        OF_ALL.contains(&key)
    }

    /// `config` is the result of loading `entries`.
    ///
    /// # Errors
    /// The settings have several listeners for clients.
    pub fn new(config: BrokerConfig, entries: Vec<Entry>) -> Result<SharedSettings, LayoutError> {
        let mut clients = config.listeners.clone();
        if clients.len() > 1 {
            clients.retain(|it| Some(&it.name) != config.inter_broker_listener.as_ref());
        }
        let [client] = &*clients else {
            return Err(LayoutError::SeveralListeners);
        };
        let protocol = config.protocol_of(client).unwrap_or(SecurityProtocol::Plaintext);
        let entries = entries.into_iter().map(|entry| (entry.key, entry.value));
        Ok(SharedSettings {
            entries: entries.filter(|(key, _)| !OF_ONE.contains(&&**key)).collect(),
            clients: client.clone(),
            protocol,
            password: TopicId(Os::real().random_id()).to_string(),
            config,
        })
    }

    /// The port of the first node.
    pub(super) fn port(&self) -> u16 {
        self.clients.port
    }

    /// The settings of the user.
    pub(super) fn settings(&self) -> impl Iterator<Item = (&str, String)> {
        self.entries.iter().map(|(key, value)| (&**key, value.clone()))
    }

    /// The settings that make a node reachable for clients and for the others.
    pub(super) fn listeners(&self, own: &Addresses) -> Vec<(&'static str, String)> {
        let port = port_of(&own.clients);
        let between = format!("{BROKERS}://{},{CONTROLLER}://{}", own.brokers, own.controllers);
        let is_default = self.config.is_default("listeners");
        let host = if is_default { LOOPBACK } else { &self.clients.host };
        let clients = Listener { name: self.clients.name.clone(), host: host.into(), port };
        let mut settings = vec![
            ("listeners", format!("{clients},{between}")),
            (
                "listener.security.protocol.map",
                format!(
                    "{}:{},{BROKERS}:SASL_PLAINTEXT,{CONTROLLER}:SASL_PLAINTEXT",
                    clients.name, self.protocol
                ),
            ),
            ("controller.listener.names", CONTROLLER.into()),
            ("inter.broker.listener.name", BROKERS.into()),
            ("sasl.mechanism.inter.broker.protocol", "PLAIN".into()),
            ("sasl.mechanism.controller.protocol", "PLAIN".into()),
            ("listener.name.brokers.sasl.enabled.mechanisms", "PLAIN".into()),
            ("listener.name.controller.sasl.enabled.mechanisms", "PLAIN".into()),
        ];
        let login = format!("{} user_{USER}=\"{}\";", self.login(), self.password);
        settings.push(("listener.name.brokers.plain.sasl.jaas.config", login.clone()));
        settings.push(("listener.name.controller.plain.sasl.jaas.config", login));
        // Other ports have the same distance to those of the first node.
        let moved = |known: &Listener| {
            let port = known.port.wrapping_add(port.wrapping_sub(self.clients.port));
            Listener { port, ..known.clone() }
        };
        let advertised =
            self.config.advertised_listeners.iter().find(|it| it.name == self.clients.name);
        if let Some(known) = advertised.or(is_default.then_some(&self.clients)) {
            settings.push(("advertised.listeners", format!("{},{between}", moved(known))));
        }
        if let Some(metrics) = self.config.metrics_listener.as_ref().filter(|it| it.port > 0) {
            settings.push(("klog.metrics.listener", moved(metrics).address()));
        }
        if self.config.checks_acls {
            let users = self.config.super_users.iter().cloned().chain([format!("User:{USER}")]);
            settings.push(("super.users", users.collect::<Vec<_>>().join(";")));
        }
        settings
    }

    fn login(&self) -> String {
        format!("{MODULE} required username=\"{USER}\" password=\"{}\"", self.password)
    }

    /// The properties of a client that administers the cluster.
    pub(super) fn admin_properties(&self, nodes: &[Addresses]) -> String {
        let servers: Vec<&str> = nodes.iter().map(|own| &*own.brokers).collect();
        format!(
            "# For --command-config. Works on this machine ({HOST}), until the next start of the cluster.\n\
             bootstrap.servers={}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n\
             sasl.jaas.config={};\n",
            servers.join(","),
            self.login()
        )
    }
}
