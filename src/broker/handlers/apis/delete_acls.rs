//! DeleteAcls (key 31), v1 to v3. Deletes the ACLs that each filter selects, all in one change, and
//! returns them. Without an authorizer: error 54.

use super::common::acl_filter::{check_enabled, parse};
use super::common::api_error::{ApiError, error_fields};
use crate::authorization::{Access, Checked, Guarded};
use crate::table::DELETE_ACLS;
use klog_auth::{Acl, AclFilter};
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::{AclCommand, Answer, Command};
use klog_wire::delete_acls::{
    DeleteAclsFilterResult, DeleteAclsMatchingAcl, DeleteAclsRequest, DeleteAclsResponse,
};

pub fn handle(call: Call<DeleteAclsRequest>) -> Reply<DeleteAclsResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let enabled = check_enabled(&node);
        let parsed =
            request.filters.into_iter().map(|filter| enabled.clone().and_then(|()| parse(filter)));
        let parsed: Vec<Result<AclFilter, ApiError>> = parsed.collect();
        let valid: Vec<AclFilter> = parsed.iter().flatten().cloned().collect();
        let deleted = if valid.is_empty() {
            Ok(Vec::new())
        } else {
            node.store.submit(Command::Acls(AclCommand::Delete(valid))).await.map(Answer::acls)
        };
        let mut deleted = deleted.map(Vec::into_iter).map_err(ApiError::from);
        let results = parsed.into_iter().map(|filter| {
            let acls = filter.and_then(|_| match &mut deleted {
                Ok(deleted) => Ok(deleted.next().unwrap_or_default()),
                Err(error) => Err(error.clone()),
            });
            let (error_code, error_message) = error_fields(&acls);
            let matching_acls = acls.unwrap_or_default().into_iter().map(matching).collect();
            DeleteAclsFilterResult {
                error_code,
                error_message,
                matching_acls,
                ..Default::default()
            }
        });
        DeleteAclsResponse { filter_results: results.collect(), ..Default::default() }
    })
}

fn matching(acl: Acl) -> DeleteAclsMatchingAcl {
    DeleteAclsMatchingAcl {
        error_message: None,
        resource_type: acl.resource.to_wire(),
        resource_name: acl.name,
        pattern_type: acl.pattern.to_wire(),
        principal: acl.principal.to_string().into(),
        host: acl.host,
        operation: acl.operation.to_wire(),
        permission_type: acl.permission.to_wire(),
        ..Default::default()
    }
}

impl Guarded for DeleteAclsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<DeleteAclsResponse> {
        if access.allows_cluster(DELETE_ACLS) {
            return Checked::Allowed;
        }
        let error_code = DELETE_ACLS.error().to_wire();
        let result =
            DeleteAclsFilterResult { error_code, error_message: None, ..Default::default() };
        let filter_results = vec![result; self.filters.len()];
        Checked::Refused(DeleteAclsResponse { filter_results, ..Default::default() })
    }
}
