//! The addresses of a new cluster, the configuration of its nodes, and its first profile.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::Path;

use anyhow::{Context as _, anyhow};
use klog_base::host_port;
use klog_console::exit::{Hint as _, usage};
use rustls::pki_types::DnsName;

use super::authority::NODE_NAME;

/// From the port for clients to the one for controllers, as with `klog serve --peers`.
const CONTROLLER: u16 = 1000;
/// From the port for clients to the one for other brokers.
const NODES: u16 = 2000;
const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";

pub struct Node {
    id: usize,
    /// Without brackets.
    pub host: String,
    port: u16,
}

impl Node {
    pub fn folder(&self) -> String {
        format!("node{}", self.id)
    }

    /// The address of the listener whose port is so much above the one for clients.
    pub fn address(&self, above: u16) -> String {
        host_port(&self.host, self.port + above)
    }

    fn is_loopback(&self) -> bool {
        self.host == "localhost" || self.host.parse().is_ok_and(|it: IpAddr| it.is_loopback())
    }
}

/// The nodes of `HOST:PORT`s.
///
/// # Errors
/// A usage error if the nodes could not reach each other.
pub fn nodes(peers: &[String]) -> anyhow::Result<Vec<Node>> {
    let (mut nodes, mut taken) = (Vec::new(), BTreeSet::new());
    for (id, peer) in (1..).zip(peers) {
        let (host, port) = klog_base::split_host_port(peer).unwrap_or_default();
        let host = host.to_ascii_lowercase();
        if !(1..=u16::MAX - NODES).contains(&port) {
            return Err(usage(format!(
                "the port of {peer} is not between 1 and {}",
                u16::MAX - NODES
            )));
        }
        let is_name = DnsName::try_from(host.as_str()).is_ok();
        if !host.parse().map_or(is_name, |it: IpAddr| !it.is_unspecified()) {
            return Err(usage(format!("{host} is no address that clients can connect to")))
                .hint("name each node by its host name or its IP address");
        }
        let node = Node { id, host, port };
        for address in [0, CONTROLLER, NODES].map(|above| node.address(above)) {
            if !taken.insert(address.clone()) {
                return Err(usage(format!("two nodes would listen on {address}")))
                    .hint("a node has its port, and those that are 1000 and 2000 higher");
            }
        }
        nodes.push(node);
    }
    match nodes.iter().find(|node| node.is_loopback()) {
        Some(local) if !nodes.iter().all(Node::is_loopback) => {
            Err(usage(format!("the other nodes cannot reach {}", local.address(0))))
                .hint("name each node by its host name or its IP address")
        }
        _ => Ok(nodes),
    }
}

/// Where the nodes find their files and keep their data.
#[derive(PartialEq, Eq)]
pub enum Layout {
    /// Each on its own machine, in /etc/klog and /var/lib/klog.
    Machines,
    /// All on one machine, below this folder.
    InPlace(String),
}

impl Layout {
    pub fn of(nodes: &[Node], folder: &Path) -> anyhow::Result<Layout> {
        let hosts: BTreeSet<&String> = nodes.iter().map(|node| &node.host).collect();
        if hosts.len() == nodes.len() && !nodes.iter().any(Node::is_loopback) {
            return Ok(Layout::Machines);
        }
        // A comma separates log directories, and `${` begins a placeholder.
        match folder.to_str().filter(|path| !path.contains(',') && !path.contains("${")) {
            Some(path) => Ok(Layout::InPlace(path.trim_end_matches('/').to_owned())),
            None => {
                Err(anyhow!("a configuration file cannot name the directory {}", folder.display()))
                    .hint("choose a path without commas and dollar signs")
            }
        }
    }
}

/// 128 random bits, in characters that no file format has to escape.
pub fn password() -> anyhow::Result<String> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).context("cannot generate a password")?;
    Ok(bytes.iter().map(|byte| format!("{byte:02x}")).collect())
}

/// The address for clients in the klog.yaml of a node.
pub fn address_in(config: &str) -> Option<String> {
    let line = config.lines().find(|line| line.starts_with("advertised.listeners"))?;
    Some(line.split_once("CLIENTS://")?.1.split([',', '"', '\'', ' ']).next()?.to_owned())
}

/// The first administrator's password in the klog.yaml of a node.
pub fn password_in(config: &str) -> Option<String> {
    Some(config.split_once("user_admin=\"")?.1.split_once('"')?.0.to_owned())
}

/// The klog.yaml of a node. `nodes` are the controllers that it calls first.
pub fn config(node: &Node, nodes: &[Node], layout: &Layout, password: &str) -> String {
    let (files, data) = match layout {
        Layout::Machines => ("/etc/klog".to_owned(), "/var/lib/klog".to_owned()),
        Layout::InPlace(folder) => {
            (format!("{folder}/{}", node.folder()), format!("{folder}/{}/data", node.folder()))
        }
    };
    // A string of JSON is one of YAML.
    let text = |text: String| serde_json::Value::from(text).to_string();
    let listeners = |host: &str| {
        let named = [("CLIENTS", 0), ("CONTROLLER", CONTROLLER), ("NODES", NODES)];
        named
            .map(|(name, above)| format!("{name}://{}", host_port(host, node.port + above)))
            .join(",")
    };
    let bound = match (node.is_loopback(), node.host.contains(':')) {
        (true, _) => &node.host,
        (false, true) => "::",
        (false, false) => "0.0.0.0",
    };
    let controllers: Vec<String> = nodes.iter().map(|node| node.address(CONTROLLER)).collect();
    let replication = match nodes.len() {
        0..3 => "",
        _ => "default.replication.factor: 3\nmin.insync.replicas: 2\n",
    };
    format!(
        "\
# Node {id}. `klog serve --config klog.yaml --check` checks this file.
node.id: {id}
log.dirs: {data}
controller.quorum.bootstrap.servers: {controllers}
controller.quorum.auto.join.enable: true
{replication}
# Clients log in over TLS. Controllers and brokers show each other their certificates.
listeners: {bound}
advertised.listeners: {advertised}
listener.security.protocol.map: CLIENTS:SASL_SSL,CONTROLLER:SSL,NODES:SSL
controller.listener.names: CONTROLLER
inter.broker.listener.name: NODES
ssl.keystore.location: {keystore}
ssl.truststore.location: {truststore}
listener.name.controller.ssl.client.auth: required
listener.name.nodes.ssl.client.auth: required

# The first administrator logs in with PLAIN, and the users of `klog users create` with SCRAM.
sasl.enabled.mechanisms: PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
listener.name.clients.plain.sasl.jaas.config: '{PLAIN} user_admin=\"{password}\";'

# Everyone else needs ACLs: `klog acls create`.
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users: User:admin;User:CN={NODE_NAME}
",
        id = node.id,
        data = text(data),
        controllers = text(controllers.join(",")),
        bound = text(listeners(bound)),
        advertised = text(listeners(&node.host)),
        keystore = text(format!("{files}/node.pem")),
        truststore = text(format!("{files}/ca.pem")),
    )
}

/// The administrator's client properties. They have Java's names and contain the CA, so the file
/// also works on another machine, and with Java's clients.
pub fn profile(nodes: &[Node], ca: &str, password: &str) -> String {
    let servers: Vec<String> = nodes.iter().map(|node| node.address(0)).collect();
    let (servers, ca) = (servers.join(","), ca.lines().collect::<Vec<_>>().join("\\n\\\n  "));
    format!(
        "\
bootstrap.servers={servers}
security.protocol=SASL_SSL
sasl.mechanism=PLAIN
sasl.jaas.config={PLAIN} username=\"admin\" password=\"{password}\";
ssl.truststore.type=PEM
ssl.truststore.certificates={ca}
"
    )
}
