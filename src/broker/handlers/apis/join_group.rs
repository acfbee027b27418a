//! JoinGroup (key 11), v0 to v9. The response waits for the end of the rebalance.
//!
//! - v1: rebalance timeout
//! - v4: a new member first gets an id and has to join again with it (KIP-394)
//! - v5: static members (KIP-345)
//! - v9: a returning leader may leave the assignment unchanged

use bytestring::ByteString;

use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::{Call, Node};
use klog_group::{JoinGroup, JoinGroupReply};
use klog_wire::join_group::{JoinGroupRequest, JoinGroupResponse, JoinGroupResponseMember};

pub fn handle(call: Call<JoinGroupRequest>) -> Reply<JoinGroupResponse> {
    let Call { node, version, origin, client_id, request, .. } = call;
    let member_id = request.member_id.clone();
    let failed = |code| {
        let member_id =
            if code == ErrorCode::NotCoordinator { ByteString::new() } else { member_id.clone() };
        Reply::ready(respond(version, JoinGroupReply::failed(code, member_id)))
    };
    if request.group_id.is_empty() {
        return failed(ErrorCode::InvalidGroupId);
    }
    let client_id = client_id.unwrap_or_default();
    let join = JoinGroup {
        member_id: request.member_id,
        new_member_id: new_member_id(
            &node,
            request.group_instance_id.as_ref().unwrap_or(&client_id),
        ),
        instance_id: request.group_instance_id,
        host: format!("/{}", origin.peer.ip()).into(),
        client_id,
        rebalance_timeout_ms: match request.rebalance_timeout_ms {
            given if given >= 0 => given,
            _ => request.session_timeout_ms,
        },
        session_timeout_ms: request.session_timeout_ms,
        protocol_type: request.protocol_type,
        protocols: request
            .protocols
            .into_iter()
            .map(|protocol| (protocol.name, protocol.metadata))
            .collect(),
        requires_known_member_id: version >= 4,
        supports_skipping_assignment: version >= 9,
    };
    match node.groups.join(&request.group_id, join) {
        Ok(reply) => Reply::later(async move {
            let failed = |code| JoinGroupReply::failed(code, ByteString::new());
            respond(version, reply.received().await.unwrap_or_else(failed))
        }),
        Err(code) => failed(code),
    }
}

/// A new member id, in Kafka's format: `name-` and a random UUID.
pub(super) fn new_member_id(node: &Node, name: &str) -> ByteString {
    let hex: String = node.os.random_id().iter().map(|byte| format!("{byte:02x}")).collect();
    let parts = [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]];
    // The id must fit into a string of the protocol.
    let name = &name[..name.floor_char_boundary(1000)];
    format!("{name}-{}", parts.join("-")).into()
}

fn respond(version: i16, joined: JoinGroupReply) -> JoinGroupResponse {
    let members = joined.members.into_iter().map(|member| JoinGroupResponseMember {
        member_id: member.id,
        group_instance_id: member.instance_id,
        metadata: member.metadata,
        ..Default::default()
    });
    JoinGroupResponse {
        error_code: joined.error.to_wire(),
        generation_id: joined.generation,
        protocol_type: joined.protocol_type,
        protocol_name: match joined.protocol {
            None if version < 7 => Some(ByteString::new()),
            protocol => protocol,
        },
        leader: joined.leader,
        skip_assignment: joined.skip_assignment,
        member_id: joined.member_id,
        members: members.collect(),
        ..Default::default()
    }
}
