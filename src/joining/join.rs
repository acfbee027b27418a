//! The settings of a node that has others beside it: `--peers`, `--join` and `--controller-listen`.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use klog_base::with_causes;
use klog_broker::{IdentityError, NodeLinks};
use klog_client::{ConnectionError, Role};
use klog_config::{BrokerConfig, Listener, Topology};
use klog_log::{MetaProperties, MetaPropertiesFile, read_meta_properties};
use klog_os::Os;
use klog_quorum::{JoinError, JoinLinks, JoinableCluster, Survivor, find_cluster};

use super::args::Args;
use super::hints::OTHER_CLUSTER;
use super::{peers, settings};
use crate::client_args::ClientArgs;
use crate::connect::Properties;
use crate::exit::{Hint as _, advise};
use crate::security::protocol_hint;

const LISTEN: &str = "127.0.0.1:9092";
/// From the port for clients to the one for controllers.
const CONTROLLER_PORTS: u16 = 1000;

/// The pause between two attempts to reach a cluster.
const PAUSE: Duration = Duration::from_millis(250);

pub type Settings = Vec<(&'static str, String)>;

/// The place of a node among others.
#[derive(Default)]
pub struct Neighbours {
    /// The settings that the options stand for.
    pub settings: Settings,
    /// A node id that the cluster has reserved for this start.
    reserved: Option<(JoinableCluster, i32)>,
}

impl Neighbours {
    /// Gives a reserved id back after a failed start.
    pub async fn leave(self) {
        if let Some((cluster, id)) = self.reserved
            && let Err(error) = cluster.release_id(id).await
        {
            tracing::warn!(%error, "cannot give the node id back: `klog cluster remove {id}` does");
        }
    }
}

pub fn has_any(args: &Args) -> bool {
    args.join.is_some() || args.controller_listen.is_some() || !args.peers.is_empty()
}

/// Refuses to run alone where others were to join.
///
/// # Errors
/// The listener for controllers is open to other machines, without permission.
pub fn require_listener(args: &Args, config: &BrokerConfig) -> anyhow::Result<()> {
    match &args.controller_listen {
        Some(address) if config.controller_sockets.is_empty() => {
            Err(anyhow!("{address} lets other machines connect without authentication"))
                .hint("use 127.0.0.1, or add --set klog.allow.anonymous.listeners=true")
        }
        _ => Ok(()),
    }
}

/// The settings that make a node reachable for others, with the addresses for clients and for
/// controllers.
pub fn listeners(clients: &str, controllers: &str) -> Settings {
    vec![
        ("listeners", format!("PLAINTEXT://{clients},CONTROLLER://{controllers}")),
        ("controller.listener.names", "CONTROLLER".into()),
        ("inter.broker.listener.name", "PLAINTEXT".into()),
        ("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT".into()),
    ]
}

/// The address for controllers that belongs to one for clients.
///
/// # Errors
/// There is no such port.
pub fn controller_address(clients: &str) -> anyhow::Result<String> {
    let parts = clients.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let address = parts.and_then(|(host, port): (&str, u16)| {
        let port = if port == 0 { 0 } else { port.checked_add(CONTROLLER_PORTS)? };
        Some(format!("{host}:{port}"))
    });
    address
        .ok_or_else(|| anyhow!("no port for other nodes follows from {clients}"))
        .hint("--controller-listen HOST:PORT selects one")
}

/// Finds this node's place. A new node waits for its cluster.
///
/// # Errors
/// The cluster accepts no other nodes, or is not the one of the data directory.
pub async fn find(args: &Args) -> anyhow::Result<Neighbours> {
    let placed = |settings| Ok(Neighbours { settings, reserved: None });
    if let Some(address) = &args.join {
        return join(args, own_listeners(args)?, std::slice::from_ref(address)).await;
    }
    if args.peers.is_empty() {
        return placed(if has_any(args) { own_listeners(args)? } else { Vec::new() });
    }
    if let Some(settings) = peers::settings(args).await? {
        return placed(settings);
    }
    let mut settings = peers::defaults(args)?;
    settings.push(("process.roles", "broker".into()));
    if args.config.is_none() {
        let clients = args.listen.as_deref().unwrap_or(LISTEN);
        settings.push(("listeners", format!("PLAINTEXT://{clients}")));
        settings.push(("controller.listener.names", "CONTROLLER".into()));
    }
    join(args, settings, &args.peers).await
}

async fn join(args: &Args, mut settings: Settings, nodes: &[String]) -> anyhow::Result<Neighbours> {
    let (config, has_id) = before_joining(args, &settings, &nodes[0])?;
    // A node that is only a broker does not join the controllers.
    if config.topology() != Topology::BrokerOnly {
        settings.push(("controller.quorum.auto.join.enable", "true".into()));
    }
    let (home, links) = (config.metadata_dir(), links(args, &config)?);
    let known = properties_in(home);
    let known_id = known.as_ref().map(|known| known.node_id.get());
    let (mut address, mut found) = reach(nodes, &links, false).await;
    if let Err(error) = &found
        && config.topology() != Topology::BrokerOnly
        && !args.only_checks()
        && let Some((id, mut others)) = known_controllers(home)
    {
        tracing::warn!(%error, "cannot ask the cluster for its controllers; looking for those that this node knows");
        // All addresses may have changed since.
        let usual = nodes.iter().filter_map(|node| controller_address(node).ok());
        others.extend(Vec::from_iter(
            usual.filter(|it| args.config.is_none() && !others.contains(it)),
        ));
        settings.push(("node.id", id.to_string()));
        settings.push(("controller.quorum.bootstrap.servers", others.join(",")));
        return Ok(Neighbours { settings, reserved: None });
    }
    if found.as_ref().is_err_and(is_absent) && !args.only_checks() {
        (address, found) = reach(nodes, &links, true).await;
    }
    let cluster = found.map_err(|error| explain(error, address))?;
    if let Some(known) =
        known.filter(|it| !it.cluster_id.is_empty() && *it.cluster_id != *cluster.cluster_id)
    {
        let (folder, address) = (home.to_owned(), address.to_owned());
        let (own, other) = (known.cluster_id, cluster.cluster_id.to_string());
        let error = IdentityError::OtherCluster { folder, own, address, other };
        return Err(advise(error, OTHER_CLUSTER));
    }
    settings.push(("controller.quorum.bootstrap.servers", cluster.controllers.join(",")));
    let own = config.advertised_listeners.iter().chain(&config.advertised_controllers);
    let own = own.chain(&config.listeners).chain(&config.controller_sockets);
    // Nodes on several machines may listen on the same unspecified address.
    let is_own = |at: &&Listener| at.port != 0 && !["", "0.0.0.0", "::"].contains(&&*at.host);
    let nowhere = Listener::plaintext("", 1);
    let first = own.clone().find(is_own).unwrap_or(&nowhere);
    let own: Vec<String> = own.map(Listener::address).collect();
    let id = known_id.or(has_id.then_some(config.node_id)).or_else(|| cluster.node_at(&own));
    if let Some(id) = id.or(args.only_checks().then_some(cluster.next_id)) {
        settings.push(("node.id", id.to_string()));
        return Ok(Neighbours { settings, reserved: None });
    }
    let id = cluster.reserve_id(first).await.context("cannot reserve a node id")?;
    settings.push(("node.id", id.to_string()));
    Ok(Neighbours { settings, reserved: Some((cluster, id)) })
}

/// Asks the nodes in turn, and returns the last one with its answer. If it `waits`, it goes on while
/// they are not there yet.
async fn reach<'a>(
    nodes: &'a [String],
    links: &JoinLinks,
    waits: bool,
) -> (&'a str, Result<JoinableCluster, JoinError>) {
    let mut attempt = 0;
    loop {
        let address = &nodes[attempt % nodes.len()];
        attempt += 1;
        match find_cluster(address, links).await {
            Err(error) if is_absent(&error) && (waits || attempt < nodes.len()) => {
                if waits && attempt <= nodes.len() {
                    tracing::warn!(
                        error = with_causes(&error),
                        "waiting for the cluster at {address}"
                    );
                }
            }
            found => return (address, found),
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// The id of the node that has used a directory, and the other controllers in its metadata. `None` if it
/// knows none: it must not take itself for the cluster that it is to join.
fn known_controllers(home: &Path) -> Option<(i32, Vec<String>)> {
    let stopped = Survivor::open(&Os::real(), home).ok()?;
    let others = stopped.others.iter().filter_map(|(_, addresses)| addresses.first().cloned());
    Some((stopped.node(), Vec::from_iter(others))).filter(|(_, others)| !others.is_empty())
}

/// Whether the node may only be starting.
fn is_absent(error: &JoinError) -> bool {
    use ConnectionError::{Connect, Resolve, SetupTimedOut, TimedOut};
    matches!(
        error,
        JoinError::Connection(
            Resolve { .. } | Connect { .. } | SetupTimedOut { .. } | TimedOut { .. }
        )
    )
}

fn explain(error: JoinError, address: &str) -> anyhow::Error {
    let hint = match &error {
        JoinError::Alone(_) => {
            let listen = controller_address(address).unwrap_or_else(|_| "HOST:PORT".into());
            let hint =
                format!("start that node with --controller-listen {listen}, then this one again");
            return advise(error, hint);
        }
        JoinError::Controller(..) => Some(
            "--config FILE has the security between the nodes: a copy of another node's file, with this node's addresses",
        ),
        JoinError::Connection(cause) => protocol_hint(cause),
    };
    let error = anyhow::Error::new(error).context(format!("cannot join the cluster at {address}"));
    advise(error, hint.unwrap_or("--join takes the address of a running node"))
}

/// The listeners for which options stand.
fn own_listeners(args: &Args) -> anyhow::Result<Settings> {
    if let Some(file) = &args.config {
        return match args.listen {
            None => Ok(Vec::new()),
            Some(_) => Err(anyhow!("--listen replaces all listeners of {}", file.display()))
                .hint("with --join and --config, the file has this node's addresses"),
        };
    }
    let clients = args.listen.as_deref().unwrap_or(LISTEN);
    let controllers = match &args.controller_listen {
        Some(address) => address.clone(),
        None => controller_address(clients)?,
    };
    Ok(listeners(clients, &controllers))
}

/// The configuration as far as it is known before the cluster answers, and whether it has a node id.
fn before_joining(
    args: &Args,
    settings: &[(&'static str, String)],
    address: &str,
) -> anyhow::Result<(BrokerConfig, bool)> {
    let has_id = args.node_id.is_some()
        || settings::entries(args)?.iter().any(|it| ["node.id", "broker.id"].contains(&&*it.key));
    let mut settings = settings.to_vec();
    // A broker is not valid without them.
    settings.push(("controller.quorum.bootstrap.servers", address.to_owned()));
    if !has_id {
        settings.push(("node.id", "1".into()));
    }
    Ok((settings::load(args, settings)?.config, has_id))
}

/// How this node connects to the cluster before it is a part of it.
fn links(args: &Args, config: &BrokerConfig) -> anyhow::Result<JoinLinks> {
    let NodeLinks { brokers: mut node, controllers } = NodeLinks::new(config)?;
    if args.command_config.is_some() || !args.properties.is_empty() {
        let client = ClientArgs {
            bootstrap_server: Vec::new(),
            properties: args.properties.clone(),
            command_config: args.command_config.clone(),
            profile: None,
            timeout: None,
        };
        let properties = Properties::gather(&client, Role::Admin)?;
        let (client, ()) = properties.configs(Role::Admin, client.timeout(), |_| Ok(()))?;
        node.security = client.security;
    }
    let listeners = config.listeners.iter().map(|listener| listener.name.clone()).collect();
    Ok(JoinLinks { node, controllers, listeners })
}

/// The ids of the node that has used a data directory.
fn properties_in(data: &Path) -> Option<MetaProperties> {
    match read_meta_properties(&*Os::real().disk, data) {
        Ok(MetaPropertiesFile::Read(found) | MetaPropertiesFile::ZooKeeper(found)) => Some(found),
        _ => None,
    }
}
