//! DeleteGroups (key 42), v0 to v3. Deletes groups without members, and their offsets (KIP-229).

use crate::api::authorization::{Access, Checked, Guarded, take_refused};
use crate::api::dispatch::Call;
use crate::api::table::DELETE_GROUP;
use crate::coordinator::until_durable;
use crate::server::Reply;
use crate::wire::delete_groups::{DeletableGroupResult, DeleteGroupsRequest, DeleteGroupsResponse};

pub fn handle(call: Call<DeleteGroupsRequest>) -> Reply<DeleteGroupsResponse> {
    let Call { node, request, .. } = call;
    let ids = request.groups_names.into_iter();
    let deleted: Vec<_> = ids.map(|id| (node.groups.delete(&id), id)).collect();
    Reply::later(async move {
        let mut results = Vec::with_capacity(deleted.len());
        for (deleted, group_id) in deleted {
            let done = match deleted {
                Ok(durable) => until_durable(durable).await,
                Err(code) => Err(code),
            };
            let error_code = done.err().unwrap_or_default().to_wire();
            results.push(DeletableGroupResult { group_id, error_code, ..Default::default() });
        }
        DeleteGroupsResponse { results, ..Default::default() }
    })
}

impl Guarded for DeleteGroupsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<DeleteGroupsResponse> {
        let refused =
            take_refused(&mut self.groups_names, |group| access.check(DELETE_GROUP, group));
        if refused.is_empty() {
            return Checked::Allowed;
        }
        let refusal = |(group_id, error_code)| DeletableGroupResult {
            group_id,
            error_code,
            ..Default::default()
        };
        Checked::partly(move |response: &mut DeleteGroupsResponse| {
            response.results.extend(refused.into_iter().map(refusal));
        })
    }
}
