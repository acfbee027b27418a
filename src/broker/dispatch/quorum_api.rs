//! The APIs between the nodes of the quorum. [`klog_raft`] answers them; Fetch and FetchSnapshot also
//! serve the brokers that read the metadata log. A connection has one request at a time.

use crate::Call;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_raft::{Fetch, FetchSnapshot, QuorumApi, Request};
use klog_wire::fetch::{FetchRequest, FetchResponse};

/// The longest wait of a Fetch, and the most records in a response.
const MAX_WAIT_MS: i64 = 10_000;
const MAX_BYTES: i32 = 8 << 20;

/// A request that no correct node sends gets no response: a doubtful one can stop a Kafka controller.
pub fn handle<R>(call: Call<R>) -> Reply<R::Response>
where
    R: QuorumApi + Send + 'static,
    R::Response: Send,
{
    if is_foreign(&call) {
        return Reply::Close;
    }
    let Call { node, request, .. } = call;
    let Some(controller) = node.controller.clone() else { return Reply::Close };
    let identity = controller.store.identity().clone();
    let Some(mut request) = request.decode_quorum_request(&identity) else { return Reply::Close };
    if let Request::Fetch(Fetch { max_wait_ms, .. }) = &mut request {
        *max_wait_ms = (*max_wait_ms).min(MAX_WAIT_MS);
    }
    if let Request::Fetch(Fetch { max_bytes, .. })
    | Request::FetchSnapshot(FetchSnapshot { max_bytes, .. }) = &mut request
    {
        *max_bytes = (*max_bytes).clamp(0, MAX_BYTES);
    }
    Reply::Blocked(Box::pin(async move {
        let served = tokio::select! {
            biased;
            served = controller.store.serve(request) => served,
            () = node.tasks.stopping() => None,
        };
        match served {
            Some(response) => Reply::ready(R::encode_quorum_response(response, &identity)),
            None => Reply::Close,
        }
    }))
}

/// Fetch on a controllers' listener: the metadata log.
pub fn fetch(call: Call<FetchRequest>) -> Reply<FetchResponse> {
    if is_foreign(&call) {
        // A broker that has joined another cluster stops and says so.
        let error_code = ErrorCode::InconsistentClusterId.to_wire();
        return Reply::ready(FetchResponse { error_code, ..Default::default() });
    }
    handle(call)
}

/// Whether a node of another cluster has sent the request. Logs that.
fn is_foreign<R: QuorumApi>(call: &Call<R>) -> bool {
    let own = &call.node.cluster_id;
    let Some(other) = call.request.cluster_id().filter(|other| other != own) else { return false };
    if let Some(suppressed) = call.node.server.log_limiter.allow() {
        let peer = call.origin.peer.ip();
        tracing::error!(%peer, other, own, suppressed, "a node of another cluster lists this node as a controller");
    }
    true
}
