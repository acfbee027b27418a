//! Finds the controllers of a cluster and a free node id, for a new node.

use std::sync::Arc;
use std::time::Duration;

use bytestring::ByteString;

use klog_base::TopicId;
use klog_config::Listener as Address;
use klog_image::{CLAIMED_FEATURES, RESERVATION_RACK};
use klog_net::{ConnectionError, ConnectionSettings, RequestConnection};
use klog_os::Os;
use klog_wire::broker_registration::{BrokerRegistrationRequest, Listener};
use klog_wire::describe_cluster::{DescribeClusterBroker, DescribeClusterRequest};
use klog_wire::describe_quorum::{DescribeQuorumRequest, request};
use klog_wire::unregister_broker::UnregisterBrokerRequest;

use super::{CONTROLLERS, METADATA_TOPIC};

const TIMEOUT: Duration = Duration::from_secs(10);
const BROKERS: i8 = 1;

const ATTEMPTS: usize = 50;
const PAUSE: Duration = Duration::from_millis(100);

/// A cluster that accepts new nodes.
#[derive(Debug)]
pub struct JoinableCluster {
    connection: Arc<RequestConnection>,
    pub cluster_id: ByteString,
    /// The controllers' addresses, as `host:port`.
    pub controllers: Vec<String>,
    links: JoinLinks,
    /// The id after those of all nodes.
    pub next_id: i32,
    /// The addresses of brokers and voters, each with the id of its node.
    nodes: Vec<(String, i32)>,
}

/// How a new node connects to a cluster.
#[derive(Clone, Debug, Default)]
pub struct JoinLinks {
    /// To the node that it knows.
    pub node: ConnectionSettings,
    /// To the controllers.
    pub controllers: ConnectionSettings,
    /// The names of the new node's listeners. One of them must also be the name of the listener that
    /// it asks.
    pub listeners: Vec<String>,
}

/// The reason why a node cannot join a cluster.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    #[error(transparent)]
    Connection(#[from] ConnectionError),
    #[error("cannot connect to the controller at {0}")]
    Controller(String, #[source] ConnectionError),
    #[error("the node at {0} has no controller listener")]
    Alone(String),
}

/// Asks the node at `address`.
///
/// # Errors
/// See [`JoinError`].
pub async fn find_cluster(address: &str, links: &JoinLinks) -> Result<JoinableCluster, JoinError> {
    let connection = RequestConnection::open(address, &links.node).await?;
    let brokers = DescribeClusterRequest {
        endpoint_type: BROKERS,
        include_fenced_brokers: true,
        ..Default::default()
    };
    let brokers = connection.call(&brokers, TIMEOUT).await?;
    let partition = request::PartitionData { partition_index: 0, ..Default::default() };
    let topic = request::TopicData {
        topic_name: METADATA_TOPIC.into(),
        partitions: vec![partition],
        ..Default::default()
    };
    let quorum = DescribeQuorumRequest { topics: vec![topic], ..Default::default() };
    let quorum = connection.call(&quorum, TIMEOUT).await?;
    let listeners = quorum.nodes.iter().flat_map(|node| &node.listeners);
    let (mut controllers, mut unreachable) = (Vec::new(), None);
    for at in listeners {
        let address = Address::plaintext(&at.host, at.port).address();
        match is_controller(&address, &links.controllers).await {
            Ok(true) => controllers.push(address),
            Ok(false) => {}
            Err(cause) => unreachable = Some(JoinError::Controller(address, cause)),
        }
    }
    if controllers.is_empty() {
        return Err(unreachable.unwrap_or_else(|| JoinError::Alone(address.to_owned())));
    }
    let ids = brokers.brokers.iter().map(|broker| broker.broker_id);
    let highest = ids.chain(quorum.nodes.iter().map(|node| node.node_id)).max().unwrap_or(0);
    let of_voters = quorum.nodes.iter().flat_map(|node| {
        node.listeners.iter().map(|at| (Address::plaintext(&at.host, at.port), node.node_id))
    });
    let of_brokers = brokers.brokers.iter().filter_map(|at| {
        Some((Address::plaintext(&at.host, u16::try_from(at.port).ok()?), at.broker_id))
    });
    let nodes = of_voters.chain(of_brokers).map(|(at, id)| (at.address(), id)).collect();
    Ok(JoinableCluster {
        nodes,
        connection,
        cluster_id: brokers.cluster_id,
        controllers,
        links: links.clone(),
        next_id: highest.saturating_add(1),
    })
}

impl JoinableCluster {
    /// The node that had one of these addresses. A machine with a new disk takes its place.
    pub fn node_at(&self, addresses: &[String]) -> Option<i32> {
        self.nodes.iter().find(|(address, _)| addresses.contains(address)).map(|(_, id)| *id)
    }

    /// Gives a reserved id back, unless a broker has registered with it.
    ///
    /// # Errors
    /// The connection broke.
    pub async fn release_id(&self, id: i32) -> Result<(), ConnectionError> {
        let describe =
            DescribeClusterRequest { include_fenced_brokers: true, ..Default::default() };
        let brokers = self.connection.call(&describe, TIMEOUT).await?.brokers;
        let rack = brokers.iter().find(|broker| broker.broker_id == id).map(|it| &it.rack);
        if let Some(Some(rack)) = rack
            && rack.starts_with(RESERVATION_RACK)
        {
            let request = UnregisterBrokerRequest { broker_id: id, ..Default::default() };
            self.connection.call(&request, TIMEOUT).await?;
        }
        Ok(())
    }

    /// Reserves an id for a new node. If the node is killed now, it finds the id by its address.
    ///
    /// # Errors
    /// The connection broke.
    pub async fn reserve_id(&self, own: &Address) -> Result<i32, ConnectionError> {
        let os = Os::current();
        // The cluster's metadata show the broker with this name, and its id.
        let marker = format!("{RESERVATION_RACK}{}", TopicId(os.random_id()));
        // A node that is asked names only brokers with the listener that it is asked on.
        let listener = |name: &String| Listener {
            name: name.as_str().into(),
            host: own.host.as_str().into(),
            port: own.port,
            ..Default::default()
        };
        let request = BrokerRegistrationRequest {
            broker_id: -1,
            cluster_id: self.cluster_id.clone(),
            incarnation_id: TopicId(os.random_id()),
            listeners: self.links.listeners.iter().map(listener).collect(),
            features: CLAIMED_FEATURES.map(Into::into).into(),
            rack: Some(marker.as_str().into()),
            log_dirs: vec![TopicId(os.random_id())],
            ..Default::default()
        };
        if !self.register(&request).await {
            // Apache Kafka's controllers give no ids.
            return Ok(self.next_id);
        }
        let describe =
            DescribeClusterRequest { include_fenced_brokers: true, ..Default::default() };
        for _ in 0..ATTEMPTS {
            let described = self.connection.call(&describe, TIMEOUT).await?;
            let is_own = |broker: &&DescribeClusterBroker| broker.rack.as_deref() == Some(&*marker);
            if let Some(own) = described.brokers.iter().find(is_own) {
                return Ok(own.broker_id);
            }
            tokio::time::sleep(PAUSE).await;
        }
        Ok(self.next_id)
    }

    /// Sends the request to the active controller. Returns whether it was accepted.
    async fn register(&self, request: &BrokerRegistrationRequest) -> bool {
        for controller in &self.controllers {
            let open = RequestConnection::open(controller, &self.links.controllers);
            let Ok(connection) = open.await else { continue };
            let answer = connection.call(request, TIMEOUT).await;
            if answer.is_ok_and(|answer| answer.error_code == 0) {
                return true;
            }
        }
        false
    }
}

/// A node that is alone names its address for clients.
async fn is_controller(
    address: &str,
    settings: &ConnectionSettings,
) -> Result<bool, ConnectionError> {
    let connection = RequestConnection::open(address, settings).await?;
    let request = DescribeClusterRequest { endpoint_type: CONTROLLERS, ..Default::default() };
    let answer = connection.call(&request, TIMEOUT).await;
    Ok(answer.is_ok_and(|answer| answer.error_code == 0 && !answer.cluster_id.is_empty()))
}
