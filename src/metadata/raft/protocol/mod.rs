//! The quorum's messages in Kafka's protocol. [`QuorumApi`] translates between the messages of
//! `wire` and those of the state machine, in both directions.

mod elections;
mod membership;
mod replication;

use std::sync::Arc;

use bytestring::ByteString;

use super::messages::{Body, NodeId, Request, Response};
use super::voters::{ReplicaKey, address};
use klog_base::{ErrorCode, LeaderEpoch, TopicId};
use klog_wire as wire;

/// The topic of the metadata log, which has one partition.
const TOPIC: &str = "__cluster_metadata";

/// What the messages of one quorum have in common.
#[derive(Clone, Debug)]
pub struct QuorumIdentity {
    pub cluster_id: ByteString,
    /// The listener that received the request. Responses name the leader's address for it.
    pub listener: String,
}

/// An API of the quorum. `None` stands for a message that no correct node sends: its connection is
/// closed.
pub trait QuorumApi: wire::Request {
    /// The cluster of the sender, if the request names it.
    fn cluster_id(&self) -> Option<&str>;

    /// `None` if the request belongs to another API.
    fn encode_quorum_request(request: &Request, identity: &QuorumIdentity) -> Option<Self>;

    fn decode_quorum_request(self, identity: &QuorumIdentity) -> Option<Request>;

    fn encode_quorum_response(response: Response, identity: &QuorumIdentity) -> Self::Response;

    fn decode_quorum_response(
        response: Self::Response,
        identity: &QuorumIdentity,
    ) -> Option<Response>;
}

impl QuorumIdentity {
    /// A request without a cluster id is for every cluster.
    fn accepts(&self, cluster_id: Option<&ByteString>) -> bool {
        cluster_id.is_none_or(|id| *id == self.cluster_id)
    }

    /// The leader's address on the listener, for a response.
    fn leader_address(&self, response: &Response) -> Option<(NodeId, ByteString, u16)> {
        let address = address(&response.endpoints, &self.listener)?;
        Some((response.leader?, address.host, address.port))
    }

    /// Reads what all responses have: error, leader, epoch and the leader's address.
    fn response(
        &self,
        error_code: i16,
        (leader, epoch): (i32, i32),
        address: Option<(ByteString, u16)>,
        body: Body,
    ) -> Option<Response> {
        let listener = self.listener.clone();
        let endpoint = address.map(|(host, port)| (listener, host.to_string(), port));
        Some(Response {
            error: ErrorCode::from_wire(error_code),
            epoch: LeaderEpoch::from_wire(epoch)?,
            leader: (leader >= 0).then_some(leader),
            endpoints: Arc::new(endpoint.into_iter().collect()),
            body,
        })
    }
}

fn leader_id(response: &Response) -> i32 {
    response.leader.unwrap_or(-1)
}

/// The replica that a request is meant for; `None` before KIP-853.
fn receiver(id: i32, directory: TopicId) -> Option<ReplicaKey> {
    (id >= 0).then_some(ReplicaKey { id, directory })
}

/// The only partition of the only topic.
fn only<T>(items: Vec<T>) -> Option<T> {
    let [item] = <[T; 1]>::try_from(items).ok()?;
    Some(item)
}

/// Converts a list of listeners, whose structure each API declares for itself.
macro_rules! listeners {
    ($endpoints:expr => $listener:ty) => {{
        type Listener = $listener;
        let listener = |(name, host, port): &(String, String, u16)| {
            let (name, host, port) = (name.as_str().into(), host.as_str().into(), *port);
            Listener { name, host, port, ..Default::default() }
        };
        $endpoints.iter().map(listener).collect()
    }};
    ($listeners:expr) => {
        $listeners.iter().map(|it| (it.name.to_string(), it.host.to_string(), it.port)).collect()
    };
}
use listeners;

/// The leader's address, as the list in a response.
macro_rules! node_endpoints {
    ($identity:expr, $response:expr => $node:ty) => {{
        type Node = $node;
        let address = $identity.leader_address($response);
        let node = |(node_id, host, port): (i32, _, u16)| {
            let port = port.into();
            Node { node_id, host, port, ..Default::default() }
        };
        address.map(node).into_iter().collect()
    }};
}
use node_endpoints;

/// The address of `leader` in the list of a response.
macro_rules! leader_endpoint {
    ($endpoints:expr, $leader:expr) => {
        $endpoints
            .iter()
            .find(|node| node.node_id == $leader)
            .and_then(|node| Some((node.host.clone(), u16::try_from(node.port).ok()?)))
    };
}
use leader_endpoint;

#[cfg(test)]
mod tests;
