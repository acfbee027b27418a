//! DescribeGroups (key 15), v0 to v6. Classic groups with members and assignments. An unknown group
//! has the state Dead; from v6 on it is error 69.

use bytestring::ByteString;

use crate::apis::common::durable_reply::once_durable;
use crate::authorization::{
    Access, Checked, GROUP_OPERATIONS, Guarded, count_repetitions, take_refused,
};
use crate::table::DESCRIBE_GROUP;
use klog_auth::ResourceType;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_coordinator::GroupDescription as Description;
use klog_dispatch::Call;
use klog_wire::describe_groups::{
    DescribeGroupsRequest, DescribeGroupsResponse, DescribedGroup, DescribedGroupMember,
};

pub fn handle(call: Call<DescribeGroupsRequest>) -> Reply<DescribeGroupsResponse> {
    let Call { node, version, request, .. } = call;
    let operations =
        if request.include_authorized_operations { GROUP_OPERATIONS } else { i32::MIN };
    let (mut groups, mut waits) = (Vec::with_capacity(request.groups.len()), Vec::new());
    for id in request.groups {
        let described = node.groups.describe(&id).map(|(group, durable)| {
            waits.extend(durable);
            describe(version, id.clone(), group)
        });
        let described = described.unwrap_or_else(|code| failed(id, code));
        groups.push(DescribedGroup { authorized_operations: operations, ..described });
    }
    let response = DescribeGroupsResponse { groups, ..Default::default() };
    once_durable(waits, response, |response, code| {
        let groups = response.groups.into_iter().map(|group| failed(group.group_id, code));
        DescribeGroupsResponse { groups: groups.collect(), ..Default::default() }
    })
}

fn failed(group_id: ByteString, code: ErrorCode) -> DescribedGroup {
    DescribedGroup { group_id, error_code: code.to_wire(), ..Default::default() }
}

fn describe(version: i16, group_id: ByteString, group: Option<Description>) -> DescribedGroup {
    let described = match group {
        Some(Description::Classic(described)) => described,
        Some(_) => {
            let message = format!("Group {group_id} is not a classic group.");
            return dead(version, group_id, message);
        }
        None => {
            let message = format!("group {group_id} does not exist");
            return dead(version, group_id, message);
        }
    };
    let members = described.members.into_iter().map(|member| DescribedGroupMember {
        member_id: member.id,
        group_instance_id: member.instance_id,
        client_id: member.client_id,
        client_host: member.host,
        member_metadata: member.metadata,
        member_assignment: member.assignment,
        ..Default::default()
    });
    DescribedGroup {
        group_id,
        group_state: described.state.name().into(),
        protocol_type: described.protocol_type,
        protocol_data: described.protocol,
        members: members.collect(),
        ..Default::default()
    }
}

/// The response for an unknown group.
fn dead(version: i16, group_id: ByteString, message: String) -> DescribedGroup {
    let dead = DescribedGroup { group_id, group_state: "Dead".into(), ..Default::default() };
    if version < 6 {
        return dead;
    }
    DescribedGroup {
        error_code: ErrorCode::GroupIdNotFound.to_wire(),
        error_message: Some(message.into()),
        ..dead
    }
}

impl Guarded for DescribeGroupsRequest {
    fn repetitions(&self) -> usize {
        count_repetitions(&self.groups)
    }

    fn authorize(&mut self, access: &Access) -> Checked<DescribeGroupsResponse> {
        let refused = take_refused(&mut self.groups, |group| access.check(DESCRIBE_GROUP, group));
        let (access, with_operations) = (access.clone(), self.include_authorized_operations);
        let refusal =
            |(group_id, error_code)| DescribedGroup { group_id, error_code, ..Default::default() };
        Checked::partly(move |response: &mut DescribeGroupsResponse| {
            for group in response.groups.iter_mut().filter(|_| with_operations) {
                group.authorized_operations =
                    access.operations(ResourceType::Group, &group.group_id);
            }
            response.groups.extend(refused.into_iter().map(refusal));
        })
    }
}
