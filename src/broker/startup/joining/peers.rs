//! Finds this node in the list of a cluster's controllers.

use std::time::Duration;

use klog_config::{Entry, Listener};
use klog_net::is_local_host;
use klog_os::platform::host_name;

use crate::joining::Settings;
use crate::joining::addresses::{broker_listeners, controller_address, listeners};
use crate::joining::error::JoiningError;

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

    /// The listeners of a node that is not listed. It listens where it advertises, as a listed one does,
    /// and without an address it has the port of the peers and a name like theirs.
    ///
    /// # Errors
    /// An address is not valid.
    pub async fn unlisted_listeners(&self) -> Result<Settings, JoiningError> {
        let parse = |peer: &str| {
            let invalid = |problem| JoiningError::InvalidPeer { peer: peer.into(), problem };
            Listener::parse(peer).map_err(invalid)
        };
        let listen = self.listen.map(parse).transpose()?;
        let own = match (self.advertise, listen) {
            (Some(advertised), _) => parse(advertised)?,
            (None, Some(listen)) if !["0.0.0.0", "::"].contains(&&*listen.host) => listen,
            (None, listen) => {
                let host = sibling_name(&host_name(), &self.hosts()).unwrap_or_else(host_name);
                Listener::plaintext(&host, listen.unwrap_or(parse(&self.peers[0])?).port)
            }
        };
        let mut settings = broker_listeners(&self.listen_address(&own).await);
        if self.listen != Some(&own.address()) {
            settings.push(("advertised.listeners", format!("PLAINTEXT://{}", own.address())));
        }
        Ok(settings)
    }

    async fn listen_address(&self, own: &Listener) -> String {
        match (self.listen, is_local_host(&own.host).await) {
            (Some(listen), _) => listen.to_owned(),
            (None, Some(true)) => own.address(),
            (None, _) => format!("0.0.0.0:{}", own.port),
        }
    }

    fn hosts(&self) -> Vec<String> {
        self.peers.iter().filter_map(|peer| Some(Listener::parse(peer).ok()?.host)).collect()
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
            let listen = self.listen_address(&own).await;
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
        let (hosts, name) = (self.hosts(), host_name());
        let has_name = |host: &String| *host == name || host.split('.').next() == Some(&name);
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
            // One more pod of a StatefulSet knows by its name that it is not listed.
            if !own.is_empty() || unknown.is_empty() || sibling_name(&name, &hosts).is_some() {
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

/// The full name of the host `klog-3` beside peers like `klog-0.klog`. `None` unless the names differ
/// only in their numbers.
fn sibling_name(name: &str, hosts: &[String]) -> Option<String> {
    let stem = |label: &str| label.trim_end_matches(|it: char| it.is_ascii_digit()).to_owned();
    let first = hosts.first()?;
    let (label, domain) = first.split_at(first.find('.').unwrap_or(first.len()));
    let is_sibling = stem(name) == stem(label) && !["", name].contains(&&*stem(name));
    is_sibling.then(|| format!("{name}{domain}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn further_pod_has_the_domain_of_the_listed_ones() {
        let name = |own, peer: &str| sibling_name(own, &[peer.to_owned()]);
        assert_eq!(name("klog-3", "klog-0.klog.svc").as_deref(), Some("klog-3.klog.svc"));
        assert_eq!(name("node4", "node1").as_deref(), Some("node4"));
        assert_eq!(
            [name("other4", "node1"), name("7", "10.0.0.1"), name("a", "a1")],
            [const { None }; 3]
        );
    }
}
