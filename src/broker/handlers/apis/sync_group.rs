//! SyncGroup (key 14), v0 to v5. Distributes the leader's assignment. The response waits until it
//! is stored. v3: static members; v5: protocol type and name.

use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_group::{SyncGroup, SyncGroupReply};
use klog_wire::sync_group::{SyncGroupRequest, SyncGroupResponse};

pub fn handle(call: Call<SyncGroupRequest>) -> Reply<SyncGroupResponse> {
    let Call { node, version, request, .. } = call;
    let failed = |code| Reply::ready(respond(SyncGroupReply::failed(code)));
    if version >= 5 && (request.protocol_type.is_none() || request.protocol_name.is_none()) {
        return failed(ErrorCode::InconsistentGroupProtocol);
    }
    if request.group_id.is_empty() {
        return failed(ErrorCode::InvalidGroupId);
    }
    let sync = SyncGroup {
        member_id: request.member_id,
        instance_id: request.group_instance_id,
        generation: request.generation_id,
        protocol_type: request.protocol_type,
        protocol: request.protocol_name,
        assignments: request
            .assignments
            .into_iter()
            .map(|member| (member.member_id, member.assignment))
            .collect(),
    };
    match node.groups.sync(&request.group_id, sync) {
        Ok(reply) => Reply::later(async move {
            respond(reply.received().await.unwrap_or_else(SyncGroupReply::failed))
        }),
        Err(code) => failed(code),
    }
}

fn respond(synced: SyncGroupReply) -> SyncGroupResponse {
    SyncGroupResponse {
        error_code: synced.error.to_wire(),
        protocol_type: synced.protocol_type,
        protocol_name: synced.protocol,
        assignment: synced.assignment,
        ..Default::default()
    }
}
