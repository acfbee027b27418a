//! ListGroups (key 16), v0 to v5. The groups of this coordinator. COORDINATOR_LOAD_IN_PROGRESS until
//! they are loaded. v4: states (KIP-518); v5: types (KIP-848).

use crate::apis::common::durable_reply::once_durable;
use crate::authorization::{Access, Checked, Guarded};
use crate::table::{LIST_ALL_GROUPS, LIST_GROUP};
use klog_auth::CLUSTER_NAME;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_wire::Fields as _;
use klog_wire::list_groups::{ListGroupsRequest, ListGroupsResponse, ListedGroup};

pub fn handle(call: Call<ListGroupsRequest>) -> Reply<ListGroupsResponse> {
    let Call { node, request, .. } = call;
    let (groups, durable) = match node.groups.list() {
        Ok(listed) => listed,
        Err(code) => return Reply::ready(failed(code)),
    };
    let wanted = |filter: &[bytestring::ByteString], value: &str| {
        filter.is_empty() || filter.iter().any(|one| one.eq_ignore_ascii_case(value))
    };
    let wanted = groups.into_iter().filter(|group| {
        wanted(&request.states_filter, group.state) && wanted(&request.types_filter, group.kind)
    });
    let groups = wanted.map(|group| ListedGroup {
        group_id: group.id,
        protocol_type: group.protocol_type,
        group_state: group.state.into(),
        group_type: group.kind.into(),
        ..Default::default()
    });
    let response = ListGroupsResponse { groups: groups.collect(), ..Default::default() };
    once_durable(durable.into_iter().flatten(), response, |_, code| failed(code))
}

fn failed(code: ErrorCode) -> ListGroupsResponse {
    ListGroupsResponse::failed(code)
}

impl Guarded for ListGroupsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<ListGroupsResponse> {
        if access.permits(LIST_ALL_GROUPS, CLUSTER_NAME) {
            return Checked::Allowed;
        }
        let access = access.clone();
        Checked::partly(move |response: &mut ListGroupsResponse| {
            response.groups.retain(|group| access.permits(LIST_GROUP, &group.group_id));
        })
    }
}
