//! FindCoordinator (key 10), v0 to v6. The coordinator of a group (key type 0) or transactional id
//! (1) is the leader of its partition of `__consumer_offsets` or `__transaction_state`. The request
//! creates the topic if necessary. v4: several keys (KIP-699). v6: the share coordinator (2).

use std::sync::Arc;

use bytestring::ByteString;

use super::common::api_error::{ApiError, error_fields};
use crate::authorization::{Access, Checked, Guarded, take_refused};
use crate::table::{FIND_GROUP, FIND_SHARE_STATE, FIND_TRANSACTION};
use klog_auth::CLUSTER_NAME;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_connections::endpoints::endpoint;
use klog_coordinator::CoordinatorTopic;
use klog_dispatch::{Call, Node};
use klog_image::Image;
use klog_net::ListenerName;
use klog_share::ShareKey;
use klog_wire::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};

const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;
const SHARE: i8 = 2;

pub fn handle(call: Call<FindCoordinatorRequest>) -> Reply<FindCoordinatorResponse> {
    let Call { node, origin, version, request, .. } = call;
    // A client without rights leaves no keys, and must not create the topic.
    if version >= 4 && request.coordinator_keys.is_empty() {
        return Reply::ready(FindCoordinatorResponse::default());
    }
    Reply::later(async move {
        let topic = create_topic(&node, request.key_type, version).await;
        let image = node.image();
        let coordinator = |key: ByteString| {
            let topic = topic.as_ref().copied().map_err(ApiError::clone);
            let found = topic.and_then(|topic| find(&image, &origin.listener, topic, &key));
            coordinator(key, &found)
        };
        if version >= 4 {
            let coordinators = request.coordinator_keys.into_iter().map(coordinator).collect();
            return FindCoordinatorResponse { coordinators, ..Default::default() };
        }
        let only = coordinator(request.key);
        FindCoordinatorResponse {
            error_code: only.error_code,
            error_message: only.error_message,
            node_id: only.node_id,
            host: only.host,
            port: only.port,
            ..Default::default()
        }
    })
}

/// The topic for this type of key, which exists then.
async fn create_topic(
    node: &Arc<Node>,
    key_type: i8,
    version: i16,
) -> Result<CoordinatorTopic, ApiError> {
    let topic = match key_type {
        GROUP => CoordinatorTopic::Offsets,
        TRANSACTION => CoordinatorTopic::Transactions,
        SHARE if version >= 6 => CoordinatorTopic::Shares,
        other => {
            let message = format!("unknown key type {other}");
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        }
    };
    match node.create_coordinator_topic(topic).await.map_err(ApiError::from) {
        // Too few brokers are running. Clients retry only this code.
        Err(error) if error.code == ErrorCode::InvalidReplicationFactor => {
            if node.server.log_limiter.allow().is_some() {
                let key = match topic {
                    CoordinatorTopic::Offsets => "offsets.topic.replication.factor",
                    CoordinatorTopic::Transactions => "transaction.state.log.replication.factor",
                    CoordinatorTopic::Shares => "share.coordinator.state.topic.replication.factor",
                };
                tracing::warn!(
                    "cannot create {}, and clients wait for it: start more brokers, or lower {key}",
                    topic.name()
                );
            }
            Err(ApiError { code: ErrorCode::CoordinatorNotAvailable, ..error })
        }
        created => created.map(|()| topic),
    }
}

type CoordinatorAddress = Result<(i32, ByteString, u16), ApiError>;

/// Finds the leader of an id's partition, and its address for clients of this listener.
fn find(
    image: &Image,
    listener: &ListenerName,
    topic: CoordinatorTopic,
    id: &str,
) -> CoordinatorAddress {
    if topic == CoordinatorTopic::Shares && ShareKey::parse(id).is_none() {
        return Err(ApiError::new(
            ErrorCode::InvalidRequest,
            "the key must be GROUP:TOPIC_ID:PARTITION",
        ));
    }
    let unavailable = |message| ApiError::new(ErrorCode::CoordinatorNotAvailable, message);
    let leader = topic
        .leader_for(image, id)
        .and_then(|id| image.brokers().find(|broker| broker.broker_id == id && !broker.fenced));
    let leader = leader.ok_or_else(|| unavailable("the coordinator's partition has no leader"))?;
    let address = endpoint(leader, listener)
        .ok_or_else(|| unavailable("the broker has no advertised address for this listener"))?;
    Ok((leader.broker_id, address.host.clone(), address.port))
}

fn coordinator(key: ByteString, found: &CoordinatorAddress) -> Coordinator {
    let (error_code, error_message) = error_fields(found);
    let (node_id, host, port) = match found {
        Ok((node_id, host, port)) => (*node_id, host.clone(), i32::from(*port)),
        Err(_) => (-1, ByteString::new(), -1),
    };
    Coordinator { key, node_id, host, port, error_code, error_message, ..Default::default() }
}

impl Guarded for FindCoordinatorRequest {
    fn authorize(&mut self, access: &Access) -> Checked<FindCoordinatorResponse> {
        let right = match self.key_type {
            GROUP => FIND_GROUP,
            TRANSACTION => FIND_TRANSACTION,
            SHARE if access.version >= 6 => FIND_SHARE_STATE,
            // The handler refuses other types.
            _ => return Checked::Allowed,
        };
        let error_code = right.error().to_wire();
        if access.version < 4 {
            return match access.allows(right, &self.key) {
                true => Checked::Allowed,
                false => Checked::Refused(FindCoordinatorResponse {
                    error_code,
                    node_id: -1,
                    port: -1,
                    ..Default::default()
                }),
            };
        }
        let is_share = self.key_type == SHARE;
        let refused = take_refused(&mut self.coordinator_keys, |key| {
            access.check(right, if is_share { CLUSTER_NAME } else { key })
        });
        let refusal = |(key, error_code)| Coordinator {
            key,
            node_id: -1,
            port: -1,
            error_code,
            ..Default::default()
        };
        Checked::except(refused, refusal, |response| &mut response.coordinators)
    }
}
