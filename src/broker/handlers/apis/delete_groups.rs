//! DeleteGroups (key 42), v0 to v3. Deletes groups without members, and their offsets (KIP-229).

use std::sync::Arc;

use bytestring::ByteString;

use super::common::share_groups::to_its_end;
use crate::authorization::{Access, Checked, Guarded, take_refused};
use crate::table::DELETE_GROUP;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_coordinator::until_durable;
use klog_dispatch::{Call, Node};
use klog_wire::delete_groups::{DeletableGroupResult, DeleteGroupsRequest, DeleteGroupsResponse};

pub fn handle(call: Call<DeleteGroupsRequest>) -> Reply<DeleteGroupsResponse> {
    let Call { node, request, .. } = call;
    let deleted = request.groups_names.into_iter().map(|id| (delete(&node, &id), id));
    let deleted = Vec::from_iter(deleted);
    Reply::later(async move {
        let mut results = Vec::with_capacity(deleted.len());
        for (deleted, group_id) in deleted {
            let done = deleted.await;
            let error_code = done.err().unwrap_or_default().to_wire();
            results.push(DeletableGroupResult { group_id, error_code, ..Default::default() });
        }
        DeleteGroupsResponse { results, ..Default::default() }
    })
}

/// Begins to delete a group. A share group first deletes its state at the share coordinator.
fn delete(
    node: &Arc<Node>,
    id: &ByteString,
) -> impl Future<Output = Result<(), ErrorCode>> + use<> {
    let deleted = node.groups.delete(id);
    let has_state = deleted.is_err() && node.groups.share_group(id).is_ok();
    let (node, id) = (node.clone(), id.clone());
    async move {
        if !has_state {
            return until_durable(deleted?).await;
        }
        let (shared, group) = (node.clone(), id.clone());
        let outcomes = to_its_end(async move {
            shared.groups.delete_share_state(&shared.share_states, &group, None).await
        });
        outcomes.await.map_err(|error| error.code)?.into_iter().try_for_each(|(_, done)| done)?;
        until_durable(node.groups.delete(&id)?).await
    }
}

impl Guarded for DeleteGroupsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<DeleteGroupsResponse> {
        let refused =
            take_refused(&mut self.groups_names, |group| access.check(DELETE_GROUP, group));
        let refusal = |(group_id, error_code)| DeletableGroupResult {
            group_id,
            error_code,
            ..Default::default()
        };
        Checked::except(refused, refusal, |response| &mut response.results)
    }
}
