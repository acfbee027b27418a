//! Heartbeat (key 12), v0 to v4. Keeps a classic member's session alive. REBALANCE_IN_PROGRESS asks
//! the member to join again. v3: static members.

use crate::apis::common::durable_reply::once_durable;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_wire::Fields as _;
use klog_wire::heartbeat::{HeartbeatRequest, HeartbeatResponse};

pub fn handle(call: Call<HeartbeatRequest>) -> Reply<HeartbeatResponse> {
    let Call { node, request, .. } = call;
    let instance = request.group_instance_id.as_ref();
    let (member, generation) = (&request.member_id, request.generation_id);
    match node.groups.heartbeat(&request.group_id, member, instance, generation) {
        Ok(durable) => once_durable(durable, respond(ErrorCode::None), |_, code| respond(code)),
        Err(code) => Reply::ready(respond(code)),
    }
}

fn respond(code: ErrorCode) -> HeartbeatResponse {
    HeartbeatResponse::failed(code)
}
