//! The roles of a node. klog is a broker of a cluster, one of its controllers, or both.

use super::Source;
use super::broker::BrokerConfig;
use super::key_table::filled_by_rows;
use super::listener::Listener;
use super::security_protocol::SecurityProtocol;
use super::value::InvalidValue;

const RACK_AWARE_SELECTOR: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

/// The roles of a process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Topology {
    /// Broker and controller, without a listener for other nodes.
    Standalone,
    /// Broker and controller of a cluster, which may have no other node yet.
    Combined,
    /// A broker whose controllers are other processes.
    BrokerOnly,
    ControllerOnly,
}

/// The cluster that a broker joins.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClusterConfig {
    /// The addresses of controllers, as `host:port`. At least one.
    pub controllers: Vec<String>,
}

filled_by_rows! {
    /// The quorum of controllers that a node with the role `controller` belongs to.
    #[derive(Clone, PartialEq, Eq, Debug)]
    pub struct QuorumConfig {
        /// `controller.quorum.voters`: ids, hosts and ports.
        pub voters: Vec<(i32, String, u16)>,
        /// `controller.quorum.bootstrap.servers`.
        pub servers: Vec<(String, u16)>,
        /// `controller.quorum.auto.join.enable`.
        pub auto_join: bool,
        /// The node becomes a voter only together with another one, so that their number stays odd. No key
        /// sets it: `--join`, `--controller-listen` and `--peers` do.
        pub joins_in_pairs: bool,
        /// `node.id` is only the node's place in `--peers`, so a cluster that exists may correct it.
        pub has_id_by_place: bool,
        /// The id of a cluster that this node founds, from `CLUSTER_ID`; else the id is random.
        pub new_cluster_id: Option<String>,
        /// The ports of listeners for controllers that klog does not open.
        pub closed_ports: Vec<u16>,
        /// `controller.quorum.election.timeout.ms`.
        pub election_ms: i64,
        /// `controller.quorum.election.backoff.max.ms`.
        pub election_backoff_ms: i64,
        /// `controller.quorum.fetch.timeout.ms`.
        pub fetch_ms: i64,
        /// `controller.quorum.request.timeout.ms`.
        pub request_ms: i64,
        /// `controller.quorum.retry.backoff.ms`.
        pub retry_backoff_ms: i64,
    }
}

impl Default for QuorumConfig {
    fn default() -> QuorumConfig {
        BrokerConfig::default().quorum
    }
}

/// Selects the replica that a consumer reads from (KIP-392).
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum ReplicaSelector {
    /// The leader.
    #[default]
    Leader,
    /// An in-sync replica in the consumer's rack, if there is one.
    RackAware,
    /// A Java plug-in. Only a single node accepts one, because it has nothing to select.
    PlugIn(String),
}

impl ReplicaSelector {
    pub(super) fn parse(class: &str) -> ReplicaSelector {
        match class.trim() {
            "" => ReplicaSelector::Leader,
            RACK_AWARE_SELECTOR => ReplicaSelector::RackAware,
            class => ReplicaSelector::PlugIn(class.into()),
        }
    }

    /// The name of the Java class; empty for the leader.
    pub fn class(&self) -> &str {
        match self {
            ReplicaSelector::Leader => "",
            ReplicaSelector::RackAware => RACK_AWARE_SELECTOR,
            ReplicaSelector::PlugIn(class) => class,
        }
    }
}

/// An invalid key, and the reason.
pub(super) type Refusal = (&'static str, InvalidValue);

/// The keys that decide which cluster a node joins.
pub(super) const ROLE_KEYS: [&str; 5] = [
    "broker.id",
    "controller.quorum.bootstrap.servers",
    "controller.quorum.voters",
    "node.id",
    "process.roles",
];

impl BrokerConfig {
    pub fn topology(&self) -> Topology {
        match (&self.cluster, &*self.roles) {
            (Some(_), _) | (_, ["broker"]) => Topology::BrokerOnly,
            _ if self.controller_sockets.is_empty() => Topology::Standalone,
            (_, ["controller"]) => Topology::ControllerOnly,
            _ => Topology::Combined,
        }
    }

    /// Finds the controllers that the node needs, and the listener between its brokers.
    ///
    /// # Errors
    /// If the controllers' addresses are missing or invalid.
    pub(super) fn find_cluster(&mut self) -> Result<(), Refusal> {
        if self.topology() != Topology::BrokerOnly {
            return find_quorum(self);
        }
        // As in Kafka, the default is the name of security.inter.broker.protocol.
        let protocol = self.security.text("", "security.inter.broker.protocol").to_uppercase();
        self.inter_broker_listener.get_or_insert(protocol);
        self.cluster = Some(join(self)?);
        Ok(())
    }
}

fn join(config: &BrokerConfig) -> Result<ClusterConfig, Refusal> {
    const SERVERS: &str = "controller.quorum.bootstrap.servers";
    const VOTERS: &str = "controller.quorum.voters";
    let mut of_voters = Vec::new();
    for voter in &config.quorum_voters {
        let (id, address) = parse_voter(voter).map_err(|message| (VOTERS, message))?;
        if id == config.node_id {
            let message = format!(
                "{voter} is a controller with the id of this broker; set node.id to an id of its own"
            );
            return Err((VOTERS, message));
        }
        of_voters.push(parse_address(address).map_err(|message| (VOTERS, message))?);
    }
    let servers = config.quorum_bootstrap_servers.iter().map(|server| parse_address(server));
    let servers = servers.collect::<Result<Vec<_>, _>>().map_err(|message| (SERVERS, message))?;
    let controllers = if servers.is_empty() { of_voters } else { servers };
    if controllers.is_empty() {
        let message = format!(
            "a broker needs the cluster's controllers; set {SERVERS} to their addresses, as HOST:PORT"
        );
        return Err(("process.roles", message));
    }
    Ok(ClusterConfig { controllers })
}

fn parse_voter(voter: &str) -> Result<(i32, &str), InvalidValue> {
    let parts =
        voter.split_once('@').and_then(|(id, address)| Some((id.trim().parse().ok()?, address)));
    parts.ok_or_else(|| format!("{voter:?} must look like ID@HOST:PORT"))
}

/// Returns the address as `host:port`, without the protocol that Kafka allows before it.
fn parse_address(text: &str) -> Result<String, InvalidValue> {
    let is_host = |host: &str| match host.contains(':') {
        true => host.parse::<core::net::Ipv6Addr>().is_ok(),
        false => {
            let is_valid = |letter: char| letter.is_alphanumeric() || "-._".contains(letter);
            !host.is_empty() && host.chars().all(is_valid)
        }
    };
    let listener = Listener::parse(text.trim()).ok();
    let valid = listener.filter(|listener| listener.port > 0 && is_host(&listener.host));
    let valid = valid.ok_or_else(|| format!("{text:?} must look like HOST:PORT"))?;
    Ok(valid.address())
}

fn find_quorum(config: &mut BrokerConfig) -> Result<(), Refusal> {
    let at = |address: &str| parse_address(address).and_then(|address| Listener::parse(&address));
    let voter = |voter: &String| {
        let (id, address) = parse_voter(voter)?;
        at(address).map(|at| (id, at.host, at.port))
    };
    let voters = config.quorum_voters.iter().map(voter).collect::<Result<_, _>>();
    config.quorum.voters = voters.map_err(|message| ("controller.quorum.voters", message))?;
    let server = |server: &String| at(server).map(|at| (at.host, at.port));
    let servers = config.quorum_bootstrap_servers.iter().map(server).collect::<Result<_, _>>();
    config.quorum.servers =
        servers.map_err(|message| ("controller.quorum.bootstrap.servers", message))?;
    Ok(())
}

/// Checks that a node without a listener for controllers has no other controllers beside it.
pub(super) fn check_alone(config: &BrokerConfig, refuse: &mut impl FnMut(&str, String)) {
    const REASON: &str = "klog opens a listener for them only if it is in listeners and in controller.listener.names, and is on \
                          127.0.0.1, authenticates its clients, or klog.allow.anonymous.listeners is true; or set \
                          process.roles=broker to join their cluster as a broker";
    let QuorumConfig { voters, servers, auto_join, .. } = &config.quorum;
    if *auto_join {
        let message = format!("this node has no listener for other controllers. {REASON}");
        refuse("controller.quorum.auto.join.enable", message);
    }
    if let Some((id, ..)) = voters.iter().find(|(id, ..)| *id != config.node_id) {
        let message =
            format!("node {id} is another controller (this node is {}). {REASON}", config.node_id);
        refuse("controller.quorum.voters", message);
    }
    if let Some((host, port)) = servers.iter().find(|server| **server != servers[0]) {
        let first = &servers[0];
        let message =
            format!("{}:{} and {host}:{port} are several controllers. {REASON}", first.0, first.1);
        refuse("controller.quorum.bootstrap.servers", message);
    }
}

/// Checks the keys that matter only to a broker of a cluster.
pub(super) fn check(config: &BrokerConfig, refuse: &mut impl FnMut(&str, String)) {
    if config.source("node.id") == Source::Default {
        refuse(
            "node.id",
            "is missing; a broker needs an id that no other node of its cluster has".into(),
        );
    }
    check_listeners(config, refuse);
    if let ReplicaSelector::PlugIn(class) = &config.replica_selector {
        let message = format!(
            "klog runs no Java plug-ins such as {class}; use {RACK_AWARE_SELECTOR}, or remove the line to read from leaders"
        );
        refuse("replica.selector.class", message);
    }
    for (key, value, least) in [
        ("broker.heartbeat.interval.ms", config.broker_heartbeat_ms, 1),
        ("initial.broker.registration.timeout.ms", config.registration_timeout_ms, 1),
        ("replica.fetch.wait.max.ms", config.replica_fetch_wait_ms.into(), 0),
        ("replica.high.watermark.checkpoint.interval.ms", config.hwm_checkpoint_ms, 1),
        ("replica.lag.time.max.ms", config.replica_lag_ms, 1),
    ] {
        if value < least {
            refuse(key, format!("must be at least {least}"));
        }
    }
    let (wait, lag) = (i64::from(config.replica_fetch_wait_ms), config.replica_lag_ms);
    if wait > lag {
        let message = format!(
            "{wait} is longer than replica.lag.time.max.ms, {lag}; idle followers would leave the in-sync replicas"
        );
        refuse("replica.fetch.wait.max.ms", message);
    }
}

fn check_listeners(config: &BrokerConfig, refuse: &mut impl FnMut(&str, String)) {
    for (key, listeners) in
        [("listeners", &config.listeners), ("advertised.listeners", &config.advertised_listeners)]
    {
        let mut names = listeners.iter().map(|listener| &listener.name);
        if let Some(name) = names.find(|name| config.controller_listeners.contains(name)) {
            let message = format!(
                "{name} is a listener for controllers, but this node is only a broker; remove it here"
            );
            refuse(key, message);
        }
    }
    if let Some(name) = config.controller_listeners.first()
        && controller_protocol(config, name).is_none()
    {
        let message = format!(
            "{name} has no protocol; add {name}:PLAINTEXT to listener.security.protocol.map"
        );
        refuse("controller.listener.names", message);
    }
    let between_brokers = config.inter_broker_listener.as_deref().unwrap_or_default();
    if !config.listeners.iter().any(|listener| listener.name == between_brokers) {
        let names: Vec<&str> =
            config.listeners.iter().map(|listener| listener.name.as_str()).collect();
        let message = format!(
            "{between_brokers} is not in listeners; name the one that the other brokers connect to: {}",
            names.join(" or ")
        );
        refuse("inter.broker.listener.name", message);
    }
}

/// The protocol of a controllers' listener. As in Kafka, it is PLAINTEXT if no protocols are mapped.
pub(super) fn controller_protocol(config: &BrokerConfig, name: &str) -> Option<SecurityProtocol> {
    let mapped = config.security_protocols.iter().find(|(mapped, _)| mapped == name);
    let named = || SecurityProtocol::parse(name);
    let default = || config.security_protocols.is_empty().then_some(SecurityProtocol::Plaintext);
    mapped.map(|(_, protocol)| *protocol).or_else(named).or_else(default)
}
