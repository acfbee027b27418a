//! Turns `--peers`, `--join` and `--controller-listen` into the settings of a node among others.

use anyhow::anyhow;
use klog_client::Role;
use klog_config::{BrokerConfig, Entry};
use klog_console::client_args::ClientArgs;
use klog_console::connect::Properties;
use klog_console::exit::{Hint as _, advise};
use klog_console::security::protocol_hint;
use klog_quorum::{JoinError, JoinLinks};
use klog_startup::NodeLinks;
use klog_startup::joining::{
    Applicant, JoiningError, PeerList, Reservation, Settings, controller_address, properties_in,
    provisional_settings,
};

use super::args::Args;
use super::hints::{CONTROLLER_PORT, OTHER_CLUSTER};
use super::settings;

/// The place of a node among others.
pub struct Neighbours {
    /// The settings that the options stand for.
    pub settings: Settings,
    /// The node's id is only its place in `--peers`.
    pub has_id_by_place: bool,
    reserved: Option<Reservation>,
}

impl Neighbours {
    /// Gives a reserved id back after a failed start.
    pub async fn leave(self) {
        if let Some(reserved) = self.reserved
            && let Err(error) = reserved.release().await
        {
            let id = reserved.id;
            tracing::warn!(%error, "cannot release the node id; run `klog cluster remove {id}`");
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

/// Finds this node's place. A new node waits for its cluster.
///
/// # Errors
/// The cluster accepts no other nodes, or is not the one of the data directory.
pub async fn find(args: &Args) -> anyhow::Result<Neighbours> {
    let placed = |settings| Ok(Neighbours { settings, has_id_by_place: false, reserved: None });
    if let Some(address) = &args.join {
        return join(args, own_listeners(args)?, std::slice::from_ref(address)).await;
    }
    if args.peers.is_empty() {
        return placed(if has_any(args) { own_listeners(args)? } else { Vec::new() });
    }
    let peers = PeerList {
        peers: &args.peers,
        listen: args.listen.as_deref(),
        advertise: args.advertise.as_deref(),
        only_checks: args.only_checks(),
    };
    let own = peers.find_own().await.map_err(explain)?;
    let configured = settings::entries(args)?;
    if let Some(at) = own {
        let mut settings = peers.listed_settings(at, &configured).await.map_err(explain)?;
        let config = settings::load(args, settings.clone())?.config;
        let known = properties_in(config.metadata_dir()).filter(|_| !has_id(args, &configured));
        settings.extend(known.as_ref().map(|known| ("node.id", known.node_id.get().to_string())));
        let has_id_by_place = known.is_none() && !has_id(args, &configured);
        return Ok(Neighbours { settings, has_id_by_place, reserved: None });
    }
    let mut settings = peers.unlisted_settings(&configured);
    if args.config.is_none() {
        settings.extend(peers.unlisted_listeners().await.map_err(explain)?);
    }
    join(args, settings, &args.peers).await
}

/// Whether the operator has chosen the node's id.
fn has_id(args: &Args, configured: &[Entry]) -> bool {
    args.node_id.is_some()
        || configured.iter().any(|it| ["node.id", "broker.id"].contains(&&*it.key))
}

async fn join(args: &Args, mut settings: Settings, nodes: &[String]) -> anyhow::Result<Neighbours> {
    let has_id = has_id(args, &settings::entries(args)?);
    let provisional = [settings.clone(), provisional_settings(&nodes[0], has_id)].concat();
    let config = settings::load(args, provisional)?.config;
    let applicant = Applicant {
        links: links(args, &config)?,
        config,
        has_id,
        has_default_ports: args.config.is_none(),
        only_checks: args.only_checks(),
    };
    let (of_cluster, reserved) =
        klog_startup::joining::join(applicant, nodes).await.map_err(explain)?;
    settings.extend(of_cluster);
    Ok(Neighbours { settings, has_id_by_place: false, reserved })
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
    let configured = settings::entries(args)?;
    klog_startup::joining::own_listeners(
        args.listen.as_deref(),
        args.controller_listen.as_deref(),
        &configured,
    )
    .hint(CONTROLLER_PORT)
}

/// How this node connects to the cluster before it is a part of it.
fn links(args: &Args, config: &BrokerConfig) -> anyhow::Result<JoinLinks> {
    let NodeLinks { brokers: mut node, controllers } = NodeLinks::new(config)?;
    if args.command_config.is_some() || !args.properties.is_empty() {
        let client = ClientArgs {
            properties: args.properties.clone(),
            command_config: args.command_config.clone(),
            ..ClientArgs::default()
        };
        let properties = Properties::gather(&client, Role::Admin)?;
        let (client, ()) = properties.configs(Role::Admin, client.timeout(), |_| Ok(()))?;
        node.security = client.security;
    }
    let listeners = config.listeners.iter().map(|listener| listener.name.clone()).collect();
    Ok(JoinLinks { node, controllers, listeners })
}

fn explain(error: JoiningError) -> anyhow::Error {
    match error {
        JoiningError::Join { address, source } => explain_join(*source, &address),
        JoiningError::NoControllerPort(_) => advise(error, CONTROLLER_PORT),
        JoiningError::OtherCluster { .. } => advise(error, OTHER_CLUSTER),
        JoiningError::DuplicatePeer { peer } => {
            advise(anyhow!("--peers names {peer} twice"), "name each node once")
        }
        JoiningError::UnresolvedPeers { .. } => {
            advise(error, "--advertise HOST:PORT says which of the peers this node is")
        }
        JoiningError::SeveralLocalPeers { ref first } => {
            let hint = format!("say which one this node is: --listen {first}");
            advise(error, hint)
        }
        JoiningError::InvalidPeer { .. } | JoiningError::Reserve(_) => error.into(),
    }
}

fn explain_join(error: JoinError, address: &str) -> anyhow::Error {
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
