//! Reads the filters of DescribeAcls and DeleteAcls.

use super::api_error::ApiError;
use klog_auth::{AclFilter, Operation, PatternFilter, Permission, ResourceType, optional};
use klog_base::ErrorCode;
use klog_dispatch::Node;
use klog_wire::delete_acls::DeleteAclsFilter;
use klog_wire::describe_acls::DescribeAclsRequest;

/// ACLs cannot be used without an authorizer.
pub(crate) fn check_enabled(node: &Node) -> Result<(), ApiError> {
    match &node.authorizer {
        Some(_) => Ok(()),
        None => Err(ApiError::new(
            ErrorCode::SecurityDisabled,
            "the broker checks no ACLs: authorizer.class.name is empty",
        )),
    }
}

pub fn of_request(request: DescribeAclsRequest) -> Result<AclFilter, ApiError> {
    parse(DeleteAclsFilter {
        resource_type_filter: request.resource_type_filter,
        resource_name_filter: request.resource_name_filter,
        pattern_type_filter: request.pattern_type_filter,
        principal_filter: request.principal_filter,
        host_filter: request.host_filter,
        operation: request.operation,
        permission_type: request.permission_type,
        ..Default::default()
    })
}

pub fn parse(filter: DeleteAclsFilter) -> Result<AclFilter, ApiError> {
    let unknown = |what: &str, code: i8| {
        ApiError::new(ErrorCode::InvalidRequest, format!("unknown {what} {code}"))
    };
    let (resource, pattern) = (filter.resource_type_filter, filter.pattern_type_filter);
    Ok(AclFilter {
        resource: optional(resource, ResourceType::from_wire)
            .map_err(|code| unknown("resource type", code))?,
        pattern: PatternFilter::from_wire(pattern)
            .ok_or_else(|| unknown("pattern type", pattern))?,
        name: filter.resource_name_filter,
        principal: filter.principal_filter,
        host: filter.host_filter,
        operation: optional(filter.operation, Operation::from_wire)
            .map_err(|code| unknown("operation", code))?,
        permission: optional(filter.permission_type, Permission::from_wire)
            .map_err(|code| unknown("permission", code))?,
    })
}
