//! Takes a request from its frame to its handler: limits, forwarding, quotas and rights.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use bytestring::ByteString;

use super::authorization::{Access, Checked, guard};
use super::node::Node;
use super::quirks;
use super::served::{Listeners, Served};
use klog_base::{Cursor, ErrorCode};
use klog_connections::reply::frame;
use klog_connections::{
    Answer, Dispatched, Origin, Proof, Refusal, Reply, RequestQuota, Server, Service, time_polls,
};
use klog_image::Image;
use klog_os::Instant;
use klog_wire::alter_configs::AlterConfigsRequest;
use klog_wire::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse};
use klog_wire::envelope::EnvelopeRequest;
use klog_wire::incremental_alter_configs::IncrementalAlterConfigsRequest;
use klog_wire::produce::ProduceRequest;
use klog_wire::{EncodeError, Request, RequestHeader, decode_client_id};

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

/// The functions that serve one API.
pub struct Handler<R: Request> {
    /// How often the request repeats a resource whose description is much longer than its name.
    pub repetitions: fn(&R) -> usize,
    /// Takes out of the request what the client may not do.
    pub authorize: fn(&mut R, &Access) -> Checked<R::Response>,
    pub handle: fn(Call<R>) -> Reply<R::Response>,
}

/// The largest request without records. 100,000 partitions take half of it. Decoded lists may take
/// many times as much memory.
const MAX_BYTES_WITHOUT_RECORDS: usize = 8 << 20;

/// An Envelope adds its client's principal and address to a request.
const ENVELOPE_BYTES: usize = 128 << 10;
const MAX_REPETITIONS: usize = 16;

/// The resource type of a broker's log levels, which that broker changes itself.
const BROKER_LOGGER: i8 = 8;
/// The changes of delegation tokens.
const TOKEN_APIS: [i16; 3] = [38, 39, 40];

impl Service for Node {
    fn server(&self) -> &Server {
        &self.server
    }

    fn dispatch(self: &Arc<Node>, origin: Origin, frame: Bytes) -> Result<Dispatched, Refusal> {
        dispatch(self, origin, frame)
    }

    fn disconnected(&self, peer: SocketAddr) {
        self.controller.iter().for_each(|controller| controller.disconnected(peer));
        self.shares.disconnected(peer);
        self.telemetry.disconnected(peer);
    }
}

fn api_name(node: &Node, key: i16) -> String {
    Served::find(node.apis, key)
        .map_or_else(|| format!("API {key}"), |it| format!("{} (API {key})", it.api.name))
}

fn dispatch(node: &Arc<Node>, origin: Origin, bytes: Bytes) -> Result<Dispatched, Refusal> {
    let size = bytes.len();
    let mut input = Cursor::new(bytes.clone());
    let header = RequestHeader::decode(&mut input)?;
    let (key, version) = (header.api_key, header.api_version);
    let limit = match key {
        _ if key == ProduceRequest::API.key => usize::MAX,
        _ if key == EnvelopeRequest::API.key => MAX_BYTES_WITHOUT_RECORDS + ENVELOPE_BYTES,
        _ => MAX_BYTES_WITHOUT_RECORDS,
    };
    if size > limit {
        return Err(Refusal::TooLarge { api: api_name(node, key), size, limit });
    }
    let not_served = || {
        let client_id = decode_client_id(false, &mut Cursor::new(input.rest().clone()));
        let client_id = client_id.ok().flatten().unwrap_or_default();
        Refusal::NotServed { api: api_name(node, key), version, client_id }
    };
    let served = Served::find(node.apis, key).ok_or_else(not_served)?;
    // The controller would not know how the client has logged in.
    let is_refused = || TOKEN_APIS.contains(&key) && !origin.may_use_tokens();
    let is_forwarded = served.is_forwarded() && node.forwards_to_controller();
    if is_forwarded && !is_refused() && !changes_log_levels(&header, input.rest()) {
        let node = node.clone();
        return Ok(Dispatched::Later(Box::pin(async move {
            let cluster = node.cluster.as_ref().ok_or(Refusal::Closed)?;
            let principal = origin.principal.to_forwarded(origin.proof == Proof::Token);
            let response = cluster.forward(bytes, principal, origin.peer.ip()).await;
            let response = response.map_err(Refusal::Forward)?;
            if let Some(throttle) = &origin.throttle {
                throttle.follow_controller(&node.server.quotas, key, version, &response);
            }
            Ok(response)
        })));
    }
    let is_here = match served.listeners {
        Listeners::Brokers => !origin.is_for_controller,
        Listeners::Controllers => origin.is_for_controller,
        Listeners::Both | Listeners::Forwarded => true,
        Listeners::ForwardedOnly => node.controller.is_some(),
    };
    match is_here && (served.min..=served.max).contains(&version) {
        true => (served.handle)(node, origin, header, input.rest().clone()),
        false if key == ApiVersionsRequest::API.key => {
            Ok(unsupported_api_versions(served, header.correlation_id)?)
        }
        false => Err(not_served()),
    }
}

/// The response to an unknown version of ApiVersions: v0, with the range that the client can retry
/// (KIP-511).
fn unsupported_api_versions(own: &Served, correlation_id: i32) -> Result<Dispatched, EncodeError> {
    let (api_key, min_version, max_version) = (own.api.key, own.advertised_min, own.max);
    let response = ApiVersionsResponse {
        error_code: ErrorCode::UnsupportedVersion.to_wire(),
        api_keys: vec![ApiVersion { api_key, min_version, max_version, ..Default::default() }],
        ..Default::default()
    };
    Ok(Dispatched::Ready(frame::<ApiVersionsRequest>(&response.into(), 0, correlation_id)?))
}

fn changes_log_levels(header: &RequestHeader, rest: &Bytes) -> bool {
    let (key, version) = (header.api_key, header.api_version);
    if key == IncrementalAlterConfigsRequest::API.key {
        let request = decode::<IncrementalAlterConfigsRequest>(version, rest);
        request.is_some_and(|request| {
            request.resources.iter().any(|resource| resource.resource_type == BROKER_LOGGER)
        })
    } else if key == AlterConfigsRequest::API.key {
        let request = decode::<AlterConfigsRequest>(version, rest);
        request.is_some_and(|request| {
            request.resources.iter().any(|resource| resource.resource_type == BROKER_LOGGER)
        })
    } else {
        false
    }
}

fn decode<R: Request>(version: i16, rest: &Bytes) -> Option<R> {
    if !(R::API.versions.min..=R::API.versions.max).contains(&version) {
        return None;
    }
    let mut input = Cursor::new(rest.clone());
    decode_client_id(R::API.flexible(version), &mut input).ok()?;
    R::decode(version, input.rest().clone()).ok()
}

/// Decodes the `rest` of a frame, serves the request, and encodes the response.
///
/// # Errors
/// The reason to close the connection.
pub fn handle<R: Request + 'static>(
    node: &Arc<Node>,
    origin: Origin,
    header: RequestHeader,
    rest: Bytes,
    handler: Handler<R>,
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
    let count = (handler.repetitions)(&request);
    if count > MAX_REPETITIONS {
        return Err(Refusal::Repetitive { api: R::API.name, count, limit: MAX_REPETITIONS });
    }
    let access = Access::new::<R>(node, &origin, version);
    let quota = origin.throttle.as_ref().and_then(|throttle| {
        let quota = RequestQuota::new(
            &node.server.quotas,
            throttle,
            &origin.principal,
            client_id.as_ref(),
        )?;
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
        Some(access) => guard(&access, call, &handler),
        None => (handler.handle)(call),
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
            node.server.request_stats.count_errors(R::API.key, &answer.response);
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
