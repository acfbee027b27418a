//! This node's place in the quorum of controllers, from its configuration.

use std::net::{IpAddr, SocketAddr};

use klog_base::{BrokerId, TopicId, host_port};
use klog_config::{BrokerConfig, Listener};
use klog_connections::{NodeLinks, controller_endpoint};
use klog_image::records::nodes::BrokerEndpoint;
use klog_net::{ConnectionSettings, is_local_host};
use klog_quorum::{Arrival, QuorumSettings};

#[derive(Clone, Debug, Default)]
pub(crate) struct QuorumMembership {
    /// The address for other nodes; `None` if it has no listener for them.
    pub endpoint: Option<BrokerEndpoint>,
    /// The configured addresses of other controllers.
    others: Vec<(String, u16)>,
    pub connection: ConnectionSettings,
    /// Whether the first bootstrap server is this node.
    pub(super) is_listed_first: bool,
    pub(super) arrival: Arrival,
    /// The id of the cluster, if other nodes have told it or are to learn it.
    pub(super) cluster_id: Option<String>,
    /// This node's id in that cluster, if the configuration has another one.
    pub(super) node_id: Option<i32>,
    /// Whether only the call of a leader has told this node of its quorum.
    was_called: bool,
}

impl QuorumMembership {
    /// `bound` is the address of the first controllers' listener.
    pub(crate) async fn find(
        config: &BrokerConfig,
        bound: Option<SocketAddr>,
        links: &NodeLinks,
    ) -> QuorumMembership {
        let Some((own, bound)) =
            bound.and_then(|bound| Some((controller_endpoint(config, bound)?, bound)))
        else {
            return QuorumMembership::default();
        };
        let voters = config.quorum.voters.iter().filter(|(id, ..)| *id != config.node_id);
        let mut others: Vec<(String, u16)> =
            voters.map(|(_, host, port)| (host.clone(), *port)).collect();
        let mut is_listed_first = false;
        for (at, (host, port)) in config.quorum.servers.iter().enumerate() {
            let is_own =
                *port == own.port && (*host == *own.host || reaches(host, bound.ip()).await);
            is_listed_first |= is_own && at == 0;
            if !is_own && !others.contains(&(host.clone(), *port)) {
                others.push((host.clone(), *port));
            }
        }
        let (endpoint, connection) = (Some(own), links.controllers.clone());
        QuorumMembership {
            endpoint,
            others,
            connection,
            is_listed_first,
            ..QuorumMembership::default()
        }
    }

    /// Whether the configuration names other controllers.
    pub(crate) fn has_others(&self) -> bool {
        !self.others.is_empty()
    }

    /// Whether no other node can give this one the metadata.
    pub(crate) fn is_on_its_own(&self) -> bool {
        !self.has_others() || self.arrival == Arrival::Founds
    }

    /// [`Self::endpoint`] as `host:port`.
    pub(crate) fn own_address(&self) -> Option<String> {
        self.endpoint.as_ref().map(|own| host_port(&own.host, own.port))
    }

    /// The other controllers, as `host:port`.
    pub(crate) fn addresses(&self) -> Vec<String> {
        let address = |(host, port): &(String, u16)| Listener::plaintext(host, *port).address();
        self.others.iter().map(address).collect()
    }

    /// Lets this node take the place of its former self in the quorum of `leader`.
    pub(super) fn rejoin_at(&mut self, leader: (String, u16)) {
        self.others.push(leader);
        self.was_called = true;
    }

    pub(crate) fn settings(
        &self,
        config: &BrokerConfig,
        cluster_id: &str,
        directory_id: TopicId,
    ) -> QuorumSettings {
        let endpoint = |at: &BrokerEndpoint| (at.name.to_string(), at.host.to_string(), at.port);
        let mut quorum = config.quorum.clone();
        quorum.auto_join |= self.was_called;
        QuorumSettings {
            arrival: self.arrival,
            awaits_admission: true,
            probes_machines: config.is_default("controller.quorum.fetch.timeout.ms"),
            node: BrokerId::from_wire(config.node_id).unwrap_or_default(),
            directory_id,
            cluster_id: cluster_id.to_owned(),
            endpoints: self.endpoint.iter().map(endpoint).collect(),
            config: quorum,
            others: self.others.clone(),
            snapshot_bytes: config.metadata_snapshot_bytes,
            connection: self.connection.clone(),
            min_isr: config.topic.min_insync_replicas,
        }
    }
}

/// Whether connections to `host` reach a socket of this machine that is bound to `bound`.
async fn reaches(host: &str, bound: IpAddr) -> bool {
    if bound.is_unspecified() {
        return is_local_host(host).await == Some(true);
    }
    let found = klog_os::resolve(host, 0).await;
    found.is_ok_and(|addresses| addresses.iter().any(|at| at.ip() == bound))
}
