//! Asks a running cluster for its controllers and for a node id.

use std::path::Path;
use std::time::Duration;

use klog_base::with_causes;
use klog_config::{BrokerConfig, Listener, Topology};
use klog_log::{MetaProperties, MetaPropertiesFile, read_meta_properties};
use klog_net::ConnectionError;
use klog_os::Os;
use klog_quorum::{JoinError, JoinLinks, JoinableCluster, Survivor, SurvivorError, find_cluster};

use crate::joining::Settings;
use crate::joining::addresses::controller_address;
use crate::joining::error::JoiningError;

/// The pause between two attempts to reach a cluster.
const PAUSE: Duration = Duration::from_millis(250);

/// A node that is about to join a cluster.
pub struct Applicant {
    /// The configuration with the [`provisional_settings`].
    pub config: BrokerConfig,
    /// Whether the operator has chosen the node id of `config`.
    pub has_id: bool,
    pub links: JoinLinks,
    /// Whether the cluster's controllers presumably listen on their [`controller_address`].
    pub has_default_ports: bool,
    /// Whether [`join`] must neither reserve an id nor wait.
    pub only_checks: bool,
}

/// A node id that the cluster has reserved for this start.
pub struct Reservation {
    cluster: JoinableCluster,
    pub id: i32,
}

impl Reservation {
    /// Gives the id back after a failed start.
    ///
    /// # Errors
    /// The cluster does not answer.
    pub async fn release(&self) -> Result<(), ConnectionError> {
        self.cluster.release_id(self.id).await
    }
}

/// The settings without which a broker's configuration is not valid, until the node at `address`
/// has answered.
pub fn provisional_settings(address: &str, has_id: bool) -> Settings {
    let mut settings = vec![("controller.quorum.bootstrap.servers", address.to_owned())];
    if !has_id {
        settings.push(("node.id", "1".into()));
    }
    settings
}

/// The settings that make the applicant a part of the cluster of `nodes`, which must not be empty.
/// A new node waits for its cluster.
///
/// # Errors
/// The cluster accepts no other nodes, or is not the one of the data directory.
pub async fn join(
    applicant: Applicant,
    nodes: &[String],
) -> Result<(Settings, Option<Reservation>), JoiningError> {
    let Applicant { config, has_id, links, has_default_ports, only_checks } = applicant;
    let mut settings = Settings::new();
    // A node that is only a broker does not join the controllers.
    if config.topology() != Topology::BrokerOnly {
        settings.push(("controller.quorum.auto.join.enable", "true".into()));
    }
    let home = config.metadata_dir();
    let known = properties_in(home);
    let known_id = known.as_ref().map(|known| known.node_id.get());
    let (mut address, mut found) = reach(nodes, &links, false).await;
    let mut waits = !only_checks;
    if let Err(error) = &found
        && config.topology() != Topology::BrokerOnly
        && !only_checks
        && let Some((id, mut others)) = known_controllers(home).unwrap_or_else(|error| {
            // The cluster may need this controller before it can answer.
            tracing::error!(error = with_causes(&error), "cannot read this node's metadata");
            waits = false;
            None
        })
    {
        tracing::warn!(%error, "cannot ask the cluster for its controllers; looking for those that this node knows");
        // All addresses may have changed since.
        let usual = nodes.iter().filter_map(|node| controller_address(node).ok());
        others.extend(Vec::from_iter(usual.filter(|it| has_default_ports && !others.contains(it))));
        settings.push(("node.id", id.to_string()));
        settings.push(("controller.quorum.bootstrap.servers", others.join(",")));
        return Ok((settings, None));
    }
    if found.as_ref().is_err_and(is_absent) && waits {
        (address, found) = reach(nodes, &links, true).await;
    }
    let cluster = found.map_err(|error| JoiningError::Join {
        address: address.to_owned(),
        source: Box::new(error),
    })?;
    if let Some(known) =
        known.filter(|it| !it.cluster_id.is_empty() && *it.cluster_id != *cluster.cluster_id)
    {
        let (folder, address) = (home.to_owned(), address.to_owned());
        let (own, other) = (known.cluster_id, cluster.cluster_id.to_string());
        return Err(JoiningError::OtherCluster { folder, own, address, other });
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
    if let Some(id) = id.or(only_checks.then_some(cluster.next_id)) {
        settings.push(("node.id", id.to_string()));
        return Ok((settings, None));
    }
    let id = cluster.reserve_id(first).await.map_err(JoiningError::Reserve)?;
    settings.push(("node.id", id.to_string()));
    Ok((settings, Some(Reservation { cluster, id })))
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
                if attempt <= nodes.len() && (waits || is_silent(&error)) {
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
fn known_controllers(home: &Path) -> Result<Option<(i32, Vec<String>)>, SurvivorError> {
    let stopped = match Survivor::open(&Os::current(), home) {
        Err(SurvivorError::Empty(_)) => return Ok(None),
        opened => opened?,
    };
    let others = stopped.others.iter().filter_map(|(_, addresses)| addresses.first().cloned());
    Ok(Some((stopped.node(), Vec::from_iter(others))).filter(|(_, others)| !others.is_empty()))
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

/// Whether the node runs, and has no active controller to ask.
fn is_silent(error: &JoinError) -> bool {
    matches!(error, JoinError::Connection(ConnectionError::TimedOut { .. }))
}

/// The ids of the node that has used a data directory.
pub fn properties_in(data: &Path) -> Option<MetaProperties> {
    match read_meta_properties(&*Os::current().disk, data) {
        Ok(MetaPropertiesFile::Read(found) | MetaPropertiesFile::ZooKeeper(found)) => Some(found),
        _ => None,
    }
}
