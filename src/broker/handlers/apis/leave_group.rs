//! LeaveGroup (key 13), v0 to v5. A member leaves its group. v3: several members, also by instance
//! id (KIP-345).

use crate::apis::common::durable_reply::once_durable;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_group::LeavingMember;
use klog_wire::Fields as _;
use klog_wire::leave_group::{LeaveGroupRequest, LeaveGroupResponse, MemberResponse};

pub fn handle(call: Call<LeaveGroupRequest>) -> Reply<LeaveGroupResponse> {
    let Call { node, version, request, .. } = call;
    let leaving: Vec<LeavingMember> = if version >= 3 {
        let leaving = request.members.into_iter().map(|member| LeavingMember {
            member_id: member.member_id,
            instance_id: member.group_instance_id,
        });
        leaving.collect()
    } else {
        vec![LeavingMember { member_id: request.member_id, instance_id: None }]
    };
    let (outcomes, durable) = match node.groups.leave(&request.group_id, &leaving) {
        Ok(left) => left,
        // An unknown group has no members: each gets this error.
        Err(ErrorCode::UnknownMemberId) => {
            (vec![Err(ErrorCode::UnknownMemberId); leaving.len()], None)
        }
        Err(code) => return Reply::ready(failed(code)),
    };
    let code = |outcome: Result<(), ErrorCode>| outcome.err().unwrap_or_default().to_wire();
    if version < 3 {
        let error_code = outcomes.into_iter().next().map_or(0, code);
        let response = LeaveGroupResponse { error_code, ..Default::default() };
        return once_durable(durable, response, |_, code| failed(code));
    }
    let members = leaving.into_iter().zip(outcomes).map(|(leaving, outcome)| MemberResponse {
        member_id: leaving.member_id,
        group_instance_id: leaving.instance_id,
        error_code: code(outcome),
        ..Default::default()
    });
    let response = LeaveGroupResponse { members: members.collect(), ..Default::default() };
    once_durable(durable, response, |_, code| failed(code))
}

fn failed(code: ErrorCode) -> LeaveGroupResponse {
    LeaveGroupResponse::failed(code)
}
