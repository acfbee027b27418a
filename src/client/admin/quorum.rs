//! The quorum of controllers: its members, and how far each has read the metadata log (KIP-595,
//! KIP-853).

use std::sync::Arc;

use bytestring::ByteString;
use tokio::time::Instant;

use super::super::error::ClientError;
use super::super::handle::Purpose;
use super::Admin;
use klog_base::{ErrorCode, Order as _, TopicId};
use klog_net::RequestConnection;
use klog_wire::Request;
use klog_wire::add_raft_voter::{AddRaftVoterRequest, Listener};
use klog_wire::describe_cluster::DescribeClusterRequest;
use klog_wire::describe_quorum::{
    self as wire, DescribeQuorumRequest, PartitionData, ReplicaState, request,
};
use klog_wire::remove_raft_voter::RemoveRaftVoterRequest;
use klog_wire::unregister_broker::UnregisterBrokerRequest;
use klog_wire::unregister_controller::UnregisterControllerRequest;

/// The topic of the metadata log.
const METADATA_TOPIC: &str = "__cluster_metadata";
/// The endpoint type of controllers in DescribeCluster (KIP-919).
const CONTROLLERS: i8 = 2;

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct QuorumDescription {
    /// The active controller.
    pub leader: i32,
    pub leader_epoch: i32,
    /// The end of the committed part of the metadata log.
    pub high_watermark: i64,
    /// The controllers that elect the leader, sorted by id.
    pub voters: Vec<QuorumReplica>,
    /// Brokers and other controllers that read the metadata log, sorted by id.
    pub observers: Vec<QuorumReplica>,
}

/// A node that reads the metadata log.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct QuorumReplica {
    /// The node's `node.id`.
    pub id: i32,
    /// The id of the node's metadata directory. `None` if the broker did not send one: before Kafka
    /// 3.9, or with a fixed set of voters.
    pub directory_id: Option<TopicId>,
    /// The end of the node's log; `None` if the leader does not know it.
    pub log_end_offset: Option<i64>,
    /// The time of the node's last fetch in ms since 1970, by the leader's clock.
    pub last_fetch: Option<i64>,
    /// The last time when the node had the whole log, by the leader's clock.
    pub last_caught_up: Option<i64>,
    /// The listeners for other controllers. Only known of voters.
    pub endpoints: Vec<QuorumEndpoint>,
}

/// A listener for controllers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct QuorumEndpoint {
    /// The listener's name.
    pub listener: String,
    pub host: String,
    pub port: u16,
}

impl Admin {
    /// Describes the quorum of controllers.
    ///
    /// # Errors
    /// If no broker answers, or no controller is active. `Unsupported` for a cluster with ZooKeeper.
    pub async fn describe_quorum(&self) -> Result<QuorumDescription, ClientError> {
        let partition = request::PartitionData { partition_index: 0, ..Default::default() };
        let topic = request::TopicData {
            topic_name: METADATA_TOPIC.into(),
            partitions: vec![partition],
            ..Default::default()
        };
        let request = &DescribeQuorumRequest { topics: vec![topic], ..Default::default() };
        let timeout = self.client.config().request_timeout;
        let describe = |connection: Arc<RequestConnection>| async move {
            let response = connection.call(request, timeout).await?;
            check(response.error_code, response.error_message.as_ref())?;
            let partition = response.topics.first().and_then(|topic| topic.partitions.first());
            let Some(partition) = partition else {
                return Err(refused(ErrorCode::UnknownServerError, Some("the response is empty")));
            };
            check(partition.error_code, partition.error_message.as_ref())?;
            if partition.leader_id < 0 {
                return Err(refused(ErrorCode::LeaderNotAvailable, None));
            }
            Ok(description(partition, &response.nodes))
        };
        self.client.with_any_broker(describe).await
    }

    /// Makes a controller a voter of the quorum. The controller must run and have read most of the
    /// metadata log.
    ///
    /// # Errors
    /// If no broker can pass the request on, or the active controller refuses.
    pub async fn add_voter(
        &self,
        id: i32,
        directory_id: TopicId,
        endpoints: &[QuorumEndpoint],
    ) -> Result<(), ClientError> {
        let listener = |endpoint: &QuorumEndpoint| Listener {
            name: endpoint.listener.as_str().into(),
            host: endpoint.host.as_str().into(),
            port: endpoint.port,
            ..Listener::default()
        };
        let request = AddRaftVoterRequest {
            cluster_id: self.client.cluster_id().map(Into::into),
            timeout_ms: self.broker_timeout_ms(),
            voter_id: id,
            voter_directory_id: directory_id,
            listeners: endpoints.iter().map(listener).collect(),
            ..AddRaftVoterRequest::default()
        };
        let code = |response: &<AddRaftVoterRequest as Request>::Response| {
            (response.error_code, response.error_message.clone())
        };
        self.change_nodes(&request, code).await
    }

    /// Takes a controller's vote away. It goes on reading the metadata log as long as it runs.
    ///
    /// # Errors
    /// As [`Self::add_voter`].
    pub async fn remove_voter(&self, id: i32, directory_id: TopicId) -> Result<(), ClientError> {
        let request = RemoveRaftVoterRequest {
            cluster_id: self.client.cluster_id().map(Into::into),
            voter_id: id,
            voter_directory_id: directory_id,
            ..RemoveRaftVoterRequest::default()
        };
        let code = |response: &<RemoveRaftVoterRequest as Request>::Response| {
            (response.error_code, response.error_message.clone())
        };
        self.change_nodes(&request, code).await
    }

    /// Removes the registration of a broker.
    ///
    /// # Errors
    /// As [`Self::add_voter`].
    pub async fn unregister_broker(&self, id: i32) -> Result<(), ClientError> {
        let request = UnregisterBrokerRequest { broker_id: id, ..Default::default() };
        let code = |response: &<UnregisterBrokerRequest as Request>::Response| {
            (response.error_code, response.error_message.clone())
        };
        self.change_nodes(&request, code).await
    }

    /// Removes the registration of a controller that has left the cluster (KIP-1312).
    ///
    /// # Errors
    /// As [`Self::add_voter`]; CONTROLLER_ID_NOT_REGISTERED.
    pub async fn unregister_controller(&self, id: i32) -> Result<(), ClientError> {
        let request = UnregisterControllerRequest { controller_id: id, ..Default::default() };
        let code = |response: &<UnregisterControllerRequest as Request>::Response| {
            (response.error_code, response.error_message.clone())
        };
        self.change_nodes(&request, code).await
    }

    /// Sends a change to a broker that passes it on to the active controller. Only refusals are
    /// retried: after a lost connection the change may have happened.
    async fn change_nodes<R: Request>(
        &self,
        request: &R,
        code: impl Fn(&R::Response) -> (i16, Option<ByteString>),
    ) -> Result<(), ClientError> {
        let give_up_at = Instant::now() + self.client.config().api_timeout;
        let mut failures = 0;
        loop {
            let connection = self.broker_with::<R>().await?;
            let response = connection.call(request, self.client.config().request_timeout).await?;
            let (code, message) = code(&response);
            let Err(cause) = check(code, message.as_ref()) else { return Ok(()) };
            // After a timeout the active controller may still complete the change.
            let has_timed_out = cause.code() == Some(ErrorCode::RequestTimedOut);
            if has_timed_out
                || !self.client.pause_before_retry(&cause, &mut failures, give_up_at).await
            {
                return Err(cause);
            }
        }
    }

    /// A connection to a broker that serves `R`. Not all may do so during an upgrade.
    async fn broker_with<R: Request>(&self) -> Result<Arc<RequestConnection>, ClientError> {
        let mut ids: Vec<i32> = self.client.cluster().brokers.keys().copied().collect();
        ids.order();
        let mut last = None;
        for id in ids {
            match self.client.broker(id, Purpose::General).await {
                Ok(connection) => match connection.version::<R>() {
                    Ok(_) => return Ok(connection),
                    Err(cause) => last = Some(cause),
                },
                Err(cause) => last = last.or(Some(cause)),
            }
        }
        Err(last.map_or(ClientError::Closed, ClientError::from))
    }

    /// The addresses of all controllers, as one of them reports them: of its own listener. Also has
    /// controllers that are no voters, if they have registered.
    ///
    /// # Errors
    /// If the controller at `endpoint` cannot be reached from here, or refuses.
    pub async fn controllers_known_at(
        &self,
        endpoint: &QuorumEndpoint,
    ) -> Result<Vec<(i32, QuorumEndpoint)>, ClientError> {
        let address = klog_base::host_port(&endpoint.host, endpoint.port);
        let settings = self.client.config().connection();
        let connection = Arc::new(RequestConnection::open(&address, &settings).await?);
        let request = DescribeClusterRequest {
            endpoint_type: CONTROLLERS,
            ..DescribeClusterRequest::default()
        };
        let response = connection.call(&request, self.client.config().request_timeout).await;
        connection.close();
        let response = response?;
        check(response.error_code, response.error_message.as_ref())?;
        let controller = |node: &klog_wire::describe_cluster::DescribeClusterBroker| {
            let port = u16::try_from(node.port).ok()?;
            let (listener, host) = (endpoint.listener.clone(), node.host.to_string());
            Some((node.broker_id, QuorumEndpoint { listener, host, port }))
        };
        Ok(response.brokers.iter().filter_map(controller).collect())
    }
}

fn check(code: i16, message: Option<&ByteString>) -> Result<(), ClientError> {
    ClientError::check(code, message.map(|message| &**message), || "the quorum".into())
}

fn refused(code: ErrorCode, message: Option<&str>) -> ClientError {
    let (what, message) = ("the quorum".to_owned(), message.map(str::to_owned));
    ClientError::Refused { what, code, message }
}

fn description(partition: &PartitionData, nodes: &[wire::Node]) -> QuorumDescription {
    let replica = |state: &ReplicaState| {
        let known = |number: i64| Some(number).filter(|number| *number >= 0);
        let node = nodes.iter().find(|node| node.node_id == state.replica_id);
        let endpoint = |listener: &wire::Listener| QuorumEndpoint {
            listener: listener.name.to_string(),
            host: listener.host.to_string(),
            port: listener.port,
        };
        let listeners = node.map_or(&[][..], |node| &node.listeners);
        QuorumReplica {
            id: state.replica_id,
            directory_id: Some(state.replica_directory_id).filter(|id| !id.is_zero()),
            log_end_offset: known(state.log_end_offset),
            last_fetch: known(state.last_fetch_timestamp),
            last_caught_up: known(state.last_caught_up_timestamp),
            endpoints: listeners.iter().map(endpoint).collect(),
        }
    };
    let sorted = |states: &[ReplicaState]| {
        let mut replicas: Vec<QuorumReplica> = states.iter().map(replica).collect();
        replicas.order_by_key(|replica| replica.id);
        replicas
    };
    QuorumDescription {
        leader: partition.leader_id,
        leader_epoch: partition.leader_epoch,
        high_watermark: partition.high_watermark,
        voters: sorted(&partition.current_voters),
        observers: sorted(&partition.observers),
    }
}
