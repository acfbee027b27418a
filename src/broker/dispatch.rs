//! The table of served APIs. ApiVersions responses derive from it, so klog never advertises an API
//! that it does not handle.

use std::future::Future;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use bytestring::ByteString;

use super::authentication::{LoginError, Proof};
use super::authorization::{Access, Guarded, guard};
use super::cluster::{FORWARDED, is_forwarded};
use super::controller::controller_served;
use super::node::Node;
use super::quotas::{RequestQuota, Throttle, time_polls};
use super::reply::{Answer, Reply, frame};
use super::{handlers, quirks};
use crate::auth::Principal;
use crate::base::Cursor;
use crate::meta::Image;
use crate::net::ListenerName;
use crate::os::Chunk;
use crate::wire::envelope::EnvelopeRequest;
use crate::wire::produce::ProduceRequest;
use crate::wire::{Api, DecodeError, EncodeError, Request, RequestHeader, decode_client_id};

/// A request with its context.
#[derive(Debug)]
pub struct Call<R> {
    /// The node that serves the request.
    pub node: Arc<Node>,
    /// The connection that the request came from.
    pub origin: Origin,
    /// The client id in the request's header.
    pub client_id: Option<ByteString>,
    pub version: i16,
    pub request: R,
    /// `None` if the client has no quotas.
    pub quota: Option<Arc<RequestQuota>>,
    /// The metadata against which the client's rights were checked; `None` without an authorizer.
    pub checked_image: Option<Arc<Image>>,
}

/// The connection that a request came from.
#[derive(Clone, Debug)]
pub struct Origin {
    /// The client's address.
    pub peer: SocketAddr,
    /// The time from which the connection has been read.
    pub connected: Instant,
    /// The listener that accepted the connection.
    pub listener: ListenerName,
    /// The client: its login, or the owner of its certificate.
    pub principal: Principal,
    pub proof: Proof,
    /// Whether the handler already runs in the pool for heavy requests.
    pub offloaded: bool,
    /// Pauses the connection. `None` without quotas.
    pub throttle: Option<Arc<Throttle>>,
}

impl Origin {
    /// Whether the client may have delegation tokens. A token cannot make others.
    pub fn may_use_tokens(&self) -> bool {
        self.proof == Proof::Own
    }
}

/// A response that is not there yet.
pub type PendingResponse = Pin<Box<dyn Future<Output = Result<Vec<Chunk>, Refusal>> + Send>>;

/// The result of dispatching a frame.
pub enum Dispatched {
    /// The encoded response.
    Ready(Vec<Chunk>),
    /// The response is pending.
    Later(PendingResponse),
    /// The request has no response.
    Silent,
    /// Run this in the pool for heavy requests, before the connection's next request.
    Offload(HeavyJob),
    /// Wait for this before the connection's next request.
    Blocked(BlockedRequest),
}

/// A request that waits for another broker.
pub type BlockedRequest = Pin<Box<dyn Future<Output = Result<Dispatched, Refusal>> + Send>>;

/// The part of a heavy request that is still to be served.
pub type HeavyJob = Box<dyn FnOnce() -> Result<Dispatched, Refusal> + Send>;

/// The reason why the broker closes a connection instead of answering a request.
#[derive(Debug, thiserror::Error)]
pub enum Refusal {
    /// An unknown API, or an unsupported version of it.
    #[error("unsupported version {version} of {}, from client {client_id:?}; see ApiVersions", api_name(*key))]
    NotServed { key: i16, version: i16, client_id: ByteString },
    /// A request that is too large for an API without records.
    #[error(
        "a request of {} has {size} bytes; requests without records may have {MAX_BYTES_WITHOUT_RECORDS}", api_name(*key)
    )]
    TooLarge { key: i16, size: usize },
    /// A short request that asks for a long response.
    #[error(
        "a request of {api} repeats its resources {count} times; the limit is {MAX_REPETITIONS}"
    )]
    Repetitive { api: &'static str, count: usize },
    /// The client has not logged in.
    #[error(transparent)]
    Login(#[from] LoginError),
    /// The request cannot be parsed.
    #[error(transparent)]
    Malformed(#[from] DecodeError),
    /// The handler set a field that the response's version does not have.
    #[error("bug: {0}")]
    Encode(#[from] EncodeError),
    /// The active controller has not handled a request that only it can handle.
    #[error("cannot forward the request to the controller: {0}")]
    Forward(String),
    /// The handler asked to close the connection.
    #[error("request refused")]
    Closed,
    /// The broker has stopped.
    #[error("the broker is stopping")]
    Stopped,
}

/// The largest request without records. 100,000 partitions take half of it. Decoded lists may take
/// many times as much memory.
const MAX_BYTES_WITHOUT_RECORDS: usize = 8 << 20;

/// An Envelope adds its client's principal and address to a request.
const ENVELOPE_BYTES: usize = 128 << 10;
const MAX_REPETITIONS: usize = 16;

/// The changes of delegation tokens.
const TOKEN_APIS: [i16; 3] = [38, 39, 40];

pub(super) type Handle =
    fn(&Arc<Node>, Origin, RequestHeader, Bytes) -> Result<Dispatched, Refusal>;

/// A served API.
#[derive(Clone, Copy)]
pub struct Served {
    pub api: Api,
    /// The first served version.
    pub min: i16,
    /// The last served version.
    pub max: i16,
    /// The first advertised version.
    pub advertised_min: i16,
    pub(super) handle: Handle,
}

/// Declares a table of served APIs. Each row has the message, its versions, and the first advertised
/// version if that is another one. The handler is `<handlers>::<api>::handle`.
macro_rules! serve {
    ($table:ident, $handlers:ident;
     $($module:ident::$request:ident, $min:literal..=$max:literal $(, advertised from $from:literal)?;)*) => {
        /// Every served API, by key.
        pub const $table: &[$crate::broker::dispatch::Served] = &[$($crate::broker::dispatch::Served {
            api: <crate::wire::$module::$request as crate::wire::Request>::API,
            min: $min,
            max: $max,
            advertised_min: $crate::broker::dispatch::serve!(@from $min $($from)?),
            handle: |node, origin, header, rest| {
                $crate::broker::dispatch::handle::<crate::wire::$module::$request>(
                    node, origin, header, rest, $handlers::$module::handle,
                )
            },
        },)*];
    };
    (@from $min:literal) => { $min };
    (@from $min:literal $from:literal) => { $from };
}
pub(super) use serve;

serve! { SERVED, handlers;
    // librdkafka up to 2.11 does not compress for a broker that does not advertise Produce v0.
    produce::ProduceRequest, 3..=13, advertised from 0;
    fetch::FetchRequest, 4..=18;
    list_offsets::ListOffsetsRequest, 1..=11;
    metadata::MetadataRequest, 0..=13;
    offset_commit::OffsetCommitRequest, 2..=10;
    offset_fetch::OffsetFetchRequest, 1..=10;
    find_coordinator::FindCoordinatorRequest, 0..=6;
    join_group::JoinGroupRequest, 0..=9;
    heartbeat::HeartbeatRequest, 0..=4;
    leave_group::LeaveGroupRequest, 0..=5;
    sync_group::SyncGroupRequest, 0..=5;
    describe_groups::DescribeGroupsRequest, 0..=6;
    list_groups::ListGroupsRequest, 0..=5;
    sasl_handshake::SaslHandshakeRequest, 0..=1;
    api_versions::ApiVersionsRequest, 0..=5;
    describe_acls::DescribeAclsRequest, 1..=3;
    create_acls::CreateAclsRequest, 1..=3;
    delete_acls::DeleteAclsRequest, 1..=3;
    create_topics::CreateTopicsRequest, 2..=7;
    delete_topics::DeleteTopicsRequest, 1..=6;
    delete_records::DeleteRecordsRequest, 0..=2;
    init_producer_id::InitProducerIdRequest, 0..=5;
    offset_for_leader_epoch::OffsetForLeaderEpochRequest, 2..=4;
    add_partitions_to_txn::AddPartitionsToTxnRequest, 0..=5;
    add_offsets_to_txn::AddOffsetsToTxnRequest, 0..=4;
    end_txn::EndTxnRequest, 0..=5;
    write_txn_markers::WriteTxnMarkersRequest, 1..=2;
    txn_offset_commit::TxnOffsetCommitRequest, 0..=6;
    describe_configs::DescribeConfigsRequest, 1..=4;
    alter_configs::AlterConfigsRequest, 0..=2;
    alter_replica_log_dirs::AlterReplicaLogDirsRequest, 1..=2;
    describe_log_dirs::DescribeLogDirsRequest, 1..=5;
    sasl_authenticate::SaslAuthenticateRequest, 0..=2;
    create_partitions::CreatePartitionsRequest, 0..=3;
    create_delegation_token::CreateDelegationTokenRequest, 1..=3;
    renew_delegation_token::RenewDelegationTokenRequest, 1..=2;
    expire_delegation_token::ExpireDelegationTokenRequest, 1..=2;
    describe_delegation_token::DescribeDelegationTokenRequest, 1..=3;
    delete_groups::DeleteGroupsRequest, 0..=3;
    elect_leaders::ElectLeadersRequest, 0..=2;
    alter_partition_reassignments::AlterPartitionReassignmentsRequest, 0..=1;
    incremental_alter_configs::IncrementalAlterConfigsRequest, 0..=1;
    list_partition_reassignments::ListPartitionReassignmentsRequest, 0..=0;
    offset_delete::OffsetDeleteRequest, 0..=0;
    describe_client_quotas::DescribeClientQuotasRequest, 0..=1;
    alter_client_quotas::AlterClientQuotasRequest, 0..=1;
    describe_user_scram_credentials::DescribeUserScramCredentialsRequest, 0..=0;
    alter_user_scram_credentials::AlterUserScramCredentialsRequest, 0..=0;
    describe_quorum::DescribeQuorumRequest, 0..=2;
    update_features::UpdateFeaturesRequest, 0..=2;
    describe_cluster::DescribeClusterRequest, 0..=2;
    describe_producers::DescribeProducersRequest, 0..=0;
    describe_transactions::DescribeTransactionsRequest, 0..=0;
    list_transactions::ListTransactionsRequest, 0..=2;
    consumer_group_heartbeat::ConsumerGroupHeartbeatRequest, 0..=1;
    consumer_group_describe::ConsumerGroupDescribeRequest, 0..=1;
    list_config_resources::ListConfigResourcesRequest, 0..=1;
    describe_topic_partitions::DescribeTopicPartitionsRequest, 0..=0;
    unregister_controller::UnregisterControllerRequest, 0..=0;
}

/// The served API with this key.
pub fn served(key: i16) -> Option<&'static Served> {
    SERVED.iter().find(|served| served.api.key == key)
}

fn api_name(key: i16) -> String {
    let known = SERVED.iter().chain(controller_served()).find(|served| served.api.key == key);
    known.map_or_else(|| format!("API {key}"), |served| format!("{} (API {key})", served.api.name))
}

/// Decodes a frame and calls the request's handler.
///
/// # Errors
/// The reason to close the connection.
pub fn dispatch(node: &Arc<Node>, origin: Origin, bytes: Bytes) -> Result<Dispatched, Refusal> {
    let size = bytes.len();
    let whole = node.forwards_to_controller().then(|| bytes.clone());
    let mut input = Cursor::new(bytes);
    let header = RequestHeader::decode(&mut input)?;
    let (key, version) = (header.api_key, header.api_version);
    let limit = match key {
        _ if key == ProduceRequest::API.key => usize::MAX,
        _ if key == EnvelopeRequest::API.key => MAX_BYTES_WITHOUT_RECORDS + ENVELOPE_BYTES,
        _ => MAX_BYTES_WITHOUT_RECORDS,
    };
    if size > limit {
        return Err(Refusal::TooLarge { key, size });
    }
    // The controller would not know how the client has logged in.
    let is_refused = TOKEN_APIS.contains(&key) && !origin.may_use_tokens();
    if let Some(whole) = whole.filter(|_| !is_refused && is_forwarded(&header, input.rest())) {
        let node = node.clone();
        return Ok(Dispatched::Later(Box::pin(async move {
            let cluster = node.cluster.as_ref().ok_or(Refusal::Closed)?;
            let response = cluster.forward(whole, &origin).await?;
            if let Some(throttle) = &origin.throttle {
                throttle.follow_controller(&node.quotas, key, version, &response);
            }
            Ok(response)
        })));
    }
    let served = match &node.controller {
        Some(controller) if controller.has_accepted(&origin.listener) => {
            controller_served().find(|served| served.api.key == key)
        }
        // A client may ask any broker for what the active controller does.
        Some(_) if FORWARDED.contains(&key) => {
            served(key).or_else(|| controller_served().find(|served| served.api.key == key))
        }
        _ => served(key),
    };
    let not_served = || {
        let client_id = decode_client_id(false, &mut Cursor::new(input.rest().clone()));
        Refusal::NotServed { key, version, client_id: client_id.ok().flatten().unwrap_or_default() }
    };
    let served = served.ok_or_else(not_served)?;
    if !(served.min..=served.max).contains(&version) {
        if key == crate::wire::api_versions::ApiVersionsRequest::API.key {
            return Ok(handlers::api_versions::unsupported(header.correlation_id)?);
        }
        return Err(not_served());
    }
    (served.handle)(node, origin, header, input.rest().clone())
}

pub(super) fn handle<R: Guarded + 'static>(
    node: &Arc<Node>,
    origin: Origin,
    header: RequestHeader,
    rest: Bytes,
    handler: impl FnOnce(Call<R>) -> Reply<R::Response>,
) -> Result<Dispatched, Refusal>
where
    R::Response: Send,
{
    let version = header.api_version;
    let size = rest.len();
    let mut input = Cursor::new(rest);
    let client_id = decode_client_id(R::API.flexible(version), &mut input)?;
    let body = quirks::normalize_request(header.api_key, version, input.rest().clone());
    let request = R::decode(version, body)?;
    let count = request.repetitions();
    if count > MAX_REPETITIONS {
        return Err(Refusal::Repetitive { api: R::API.name, count });
    }
    let access = Access::new::<R>(node, &origin, version);
    let quota = origin.throttle.as_ref().and_then(|throttle| {
        let quota =
            RequestQuota::new(&node.quotas, throttle, &origin.principal, client_id.as_ref())?;
        quota.begin(R::API.key, version, size).then_some(quota)
    });
    let start = quota.as_ref().map(|_| Instant::now());
    let call = Call {
        node: node.clone(),
        origin,
        client_id,
        version,
        request,
        quota: quota.clone(),
        checked_image: None,
    };
    let reply = match access {
        Some(access) => guard(&access, call, handler),
        None => handler(call),
    };
    if let Some((quota, start)) = quota.as_ref().zip(start) {
        quota.count_reply(&reply, start.elapsed());
    }
    encode::<R>(node, reply, header, quota)
}

fn encode<R: Request + 'static>(
    node: &Arc<Node>,
    reply: Reply<R::Response>,
    header: RequestHeader,
    quota: Option<Arc<RequestQuota>>,
) -> Result<Dispatched, Refusal>
where
    R::Response: Send,
{
    let encoded =
        move |node: &Node, mut answer: Answer<R::Response>, quota: Option<Arc<RequestQuota>>| {
            if let Some(quota) = quota {
                quota.complete(&mut answer.response);
            }
            node.request_stats.count_errors(R::API.key, &answer.response);
            frame::<R>(&answer, header.api_version, header.correlation_id)
        };
    match reply {
        Reply::Ready(answer) => Ok(Dispatched::Ready(encoded(node, answer, quota)?)),
        Reply::Later(answer) => {
            let node = node.clone();
            Ok(Dispatched::Later(Box::pin(async move {
                let answer = match &quota {
                    None => answer.await,
                    Some(quota) => {
                        let (answer, took) = time_polls(answer).await;
                        quota.count_work(took);
                        answer
                    }
                };
                Ok(encoded(&node, answer, quota)?)
            })))
        }
        Reply::Offload(serve) => {
            let node = node.clone();
            Ok(Dispatched::Offload(Box::new(move || {
                let start = quota.as_ref().map(|_| Instant::now());
                let reply = serve();
                if let Some((quota, start)) = quota.as_ref().zip(start) {
                    quota.count_reply(&reply, start.elapsed());
                }
                encode::<R>(&node, reply, header, quota)
            })))
        }
        Reply::Blocked(reply) => {
            let node = node.clone();
            Ok(Dispatched::Blocked(Box::pin(async move {
                encode::<R>(&node, reply.await, header, quota)
            })))
        }
        Reply::Silent => Ok(Dispatched::Silent),
        Reply::Close => Err(Refusal::Closed),
    }
}
