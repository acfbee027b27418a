//! Lists, creates and deletes ACLs (KIP-140, KIP-290).

use super::super::error::ClientError;
use super::{Admin, is_not_controller};
use klog_auth::{
    Acl, AclFilter, Operation, PatternFilter, PatternType, Permission, Principal, ResourceType,
};
use klog_base::Order as _;
use klog_wire::create_acls::{AclCreation, CreateAclsRequest, CreateAclsResponse};
use klog_wire::delete_acls::{
    DeleteAclsFilter, DeleteAclsMatchingAcl, DeleteAclsRequest, DeleteAclsResponse,
};
use klog_wire::describe_acls::DescribeAclsRequest;

/// The protocol's number for "any value".
const ANY: i8 = 1;
/// The protocol's number for patterns that match a name.
const MATCH: i8 = 2;

impl Admin {
    /// The ACLs that a filter selects. ACLs that this version of klog does not know are left out.
    ///
    /// # Errors
    /// If no broker answers, the client may not list ACLs, or the cluster checks none
    /// (SECURITY_DISABLED).
    pub async fn list_acls(&self, filter: &AclFilter) -> Result<Vec<Acl>, ClientError> {
        let filter = to_wire(filter);
        let request = DescribeAclsRequest {
            resource_type_filter: filter.resource_type_filter,
            resource_name_filter: filter.resource_name_filter,
            pattern_type_filter: filter.pattern_type_filter,
            principal_filter: filter.principal_filter,
            host_filter: filter.host_filter,
            operation: filter.operation,
            permission_type: filter.permission_type,
            ..Default::default()
        };
        let response = self.client.call_any_broker(&request).await?;
        ClientError::check(response.error_code, response.error_message.as_deref(), || {
            "ACLs".into()
        })?;
        let mut acls = Vec::new();
        for resource in response.resources {
            acls.extend(resource.acls.into_iter().filter_map(|acl| {
                from_wire(DeleteAclsMatchingAcl {
                    resource_type: resource.resource_type,
                    resource_name: resource.resource_name.clone(),
                    pattern_type: resource.pattern_type,
                    principal: acl.principal,
                    host: acl.host,
                    operation: acl.operation,
                    permission_type: acl.permission_type,
                    ..Default::default()
                })
            }));
        }
        acls.order();
        Ok(acls)
    }

    /// Creates ACLs. One that exists is no error.
    ///
    /// # Errors
    /// If no broker answers; per ACL the controller's error.
    pub async fn create_acls(
        &self,
        acls: &[Acl],
    ) -> Result<Vec<Result<(), ClientError>>, ClientError> {
        let creation = |acl: &Acl| AclCreation {
            resource_type: acl.resource.to_wire(),
            resource_name: acl.name.clone(),
            resource_pattern_type: acl.pattern.to_wire(),
            principal: acl.principal.to_string().into(),
            host: acl.host.clone(),
            operation: acl.operation.to_wire(),
            permission_type: acl.permission.to_wire(),
            ..Default::default()
        };
        let request = CreateAclsRequest {
            creations: acls.iter().map(creation).collect(),
            ..Default::default()
        };
        let refuses = |response: &CreateAclsResponse| {
            is_not_controller(response.results.iter().map(|result| result.error_code))
        };
        let response = self.client.call_controller(&request, refuses).await?;
        let results = acls.iter().zip(response.results).map(|(acl, result)| {
            ClientError::check(result.error_code, result.error_message.as_deref(), || {
                acl.to_string()
            })
        });
        Ok(results.collect())
    }

    /// Deletes the ACLs that each filter selects, and returns them.
    ///
    /// # Errors
    /// If no broker answers; per filter the controller's error.
    pub async fn delete_acls(
        &self,
        filters: &[AclFilter],
    ) -> Result<Vec<Result<Vec<Acl>, ClientError>>, ClientError> {
        let request = DeleteAclsRequest {
            filters: filters.iter().map(to_wire).collect(),
            ..Default::default()
        };
        let refuses = |response: &DeleteAclsResponse| {
            is_not_controller(response.filter_results.iter().map(|result| result.error_code))
        };
        let response = self.client.call_controller(&request, refuses).await?;
        let results = response.filter_results.into_iter().map(|result| {
            ClientError::check(result.error_code, result.error_message.as_deref(), || {
                "ACLs".into()
            })?;
            Ok(result.matching_acls.into_iter().filter_map(from_wire).collect())
        });
        Ok(results.collect())
    }
}

fn to_wire(filter: &AclFilter) -> DeleteAclsFilter {
    DeleteAclsFilter {
        resource_type_filter: filter.resource.map_or(ANY, ResourceType::to_wire),
        resource_name_filter: filter.name.clone(),
        pattern_type_filter: match filter.pattern {
            PatternFilter::Any => ANY,
            PatternFilter::Match => MATCH,
            PatternFilter::Only(pattern) => pattern.to_wire(),
        },
        principal_filter: filter.principal.clone(),
        host_filter: filter.host.clone(),
        operation: filter.operation.map_or(ANY, Operation::to_wire),
        permission_type: filter.permission.map_or(ANY, Permission::to_wire),
        ..Default::default()
    }
}

fn from_wire(acl: DeleteAclsMatchingAcl) -> Option<Acl> {
    Some(Acl {
        resource: ResourceType::from_wire(acl.resource_type)?,
        pattern: PatternType::from_wire(acl.pattern_type)?,
        name: acl.resource_name,
        principal: Principal::parse(&acl.principal)?,
        host: acl.host,
        operation: Operation::from_wire(acl.operation)?,
        permission: Permission::from_wire(acl.permission_type)?,
    })
}
