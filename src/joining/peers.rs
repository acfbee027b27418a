//! Finds this node in the list of a cluster's controllers.

use std::time::Duration;

use klog_config::{Entry, Listener};
use klog_net::is_local_host;

use crate::Settings;
use crate::addresses::{controller_address, listeners};
use crate::error::JoiningError;

const PAUSE: Duration = Duration::from_secs(1);
/// With so many peers, these settings are the defaults.
const REPLICATED: (usize, [(&str, &str); 2]) =
    (3, [("default.replication.factor", "3"), ("min.insync.replicas", "2")]);

/// The controllers of a cluster, and the addresses that this node was given.
pub struct PeerList<'a> {
    /// The addresses for clients, in the order of the node ids.
    pub peers: &'a [String],
    pub listen: Option<&'a str>,
    pub advertise: Option<&'a str>,
    /// Whether [`Self::find_own`] must not wait.
    pub only_checks: bool,
}

impl PeerList<'_> {
    /// The settings of a node that is not listed, without its listeners. `configured` are the
    /// operator's own settings.
    pub fn unlisted_settings(&self, configured: &[Entry]) -> Settings {
        let mut settings = self.defaults(configured);
        settings.push(("process.roles", "broker".into()));
        settings
    }

    /// The settings of the peer at index `at`. `configured` are the operator's own settings.
    ///
    /// # Errors
    /// An address is not valid, or has no port for controllers.
    pub async fn listed_settings(
        &self,
        at: usize,
        configured: &[Entry],
    ) -> Result<Settings, JoiningError> {
        let peer = &self.peers[at];
        let controllers: Vec<String> =
            self.peers.iter().map(|peer| controller_address(peer)).collect::<Result<_, _>>()?;
        let mut settings = self.defaults(configured);
        settings.push(("node.id", (at + 1).to_string()));
        settings.push(("controller.quorum.bootstrap.servers", controllers.join(",")));
        if configured.iter().all(|entry| entry.key != "listeners") {
            let own = Listener::parse(peer)
                .map_err(|problem| JoiningError::InvalidPeer { peer: peer.clone(), problem })?;
            let listen = match (self.listen, is_local_host(&own.host).await) {
                (Some(listen), _) => listen.to_owned(),
                (None, Some(true)) => peer.clone(),
                (None, _) => format!("0.0.0.0:{}", own.port),
            };
            settings.extend(listeners(&listen, &controller_address(&listen)?));
            let advertised = format!("PLAINTEXT://{peer},CONTROLLER://{}", controllers[at]);
            settings.push(("advertised.listeners", advertised));
        }
        Ok(settings)
    }

    /// The settings that all nodes get, unless the operator has chosen others.
    fn defaults(&self, configured: &[Entry]) -> Settings {
        let (least, defaults) = REPLICATED;
        let is_wanted =
            |key: &str| self.peers.len() >= least && configured.iter().all(|it| it.key != key);
        defaults
            .iter()
            .filter(|(key, _)| is_wanted(key))
            .map(|(k, v)| (*k, v.to_string()))
            .collect()
    }

    /// The index of this node; `None` if it is not listed. Waits for names that are not known yet.
    ///
    /// # Errors
    /// The list has a node twice, or does not tell which one this is.
    pub async fn find_own(&self) -> Result<Option<usize>, JoiningError> {
        let peers = self.peers;
        if let Some(at) = (0..peers.len()).find(|at| peers[..*at].contains(&peers[*at])) {
            return Err(JoiningError::DuplicatePeer { peer: peers[at].clone() });
        }
        let named = [self.advertise, self.listen].into_iter().flatten();
        if let Some(at) = named.clone().find_map(|own| peers.iter().position(|peer| peer == own)) {
            return Ok(Some(at));
        }
        // A node with an address of its own is another one, also on the machine of a peer.
        if named.clone().any(|own| !own.starts_with("0.0.0.0:") && !own.starts_with("[::]:")) {
            return Ok(None);
        }
        let hosts: Vec<String> =
            peers.iter().filter_map(|peer| Some(Listener::parse(peer).ok()?.host)).collect();
        let name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
        let has_name =
            |host: &String| host == name.trim() || host.split('.').next() == Some(name.trim());
        let mut own: Vec<usize> = (0..hosts.len()).filter(|at| has_name(&hosts[*at])).collect();
        let mut has_warned = false;
        while own.is_empty() {
            let mut unknown = Vec::new();
            for (at, host) in hosts.iter().enumerate() {
                match is_local_host(host).await {
                    Some(true) => own.push(at),
                    Some(false) => {}
                    None => unknown.push(host.clone()),
                }
            }
            if !own.is_empty() || unknown.is_empty() {
                break;
            }
            if self.only_checks {
                return Err(JoiningError::UnresolvedPeers { hosts: unknown });
            }
            let unknown = unknown.join(", ");
            if !std::mem::replace(&mut has_warned, true) {
                tracing::warn!(
                    "waiting for the addresses of {unknown}: one of them may be this node"
                );
            }
            tokio::time::sleep(PAUSE).await;
        }
        match own[..] {
            [] => Ok(None),
            [at] => Ok(Some(at)),
            [first, ..] => Err(JoiningError::SeveralLocalPeers { first: peers[first].clone() }),
        }
    }
}
