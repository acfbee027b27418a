//! DescribeAcls (key 29), v1 to v3. The ACLs that a filter selects, by resource. Without an authorizer:
//! error 54.

use std::collections::BTreeMap;

use bytestring::ByteString;

use super::common::acl_filter;
use super::common::api_error::error_fields;
use klog_auth::{Acl, PatternType, ResourceType};
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_wire::describe_acls::{
    AclDescription, DescribeAclsRequest, DescribeAclsResource, DescribeAclsResponse,
};

pub fn handle(call: Call<DescribeAclsRequest>) -> Reply<DescribeAclsResponse> {
    let Call { node, request, .. } = call;
    let filter = acl_filter::check_enabled(&node).and_then(|()| acl_filter::of_request(request));
    let (error_code, error_message) = error_fields(&filter);
    let mut resources: BTreeMap<(ResourceType, PatternType, ByteString), Vec<AclDescription>> =
        BTreeMap::new();
    let image = node.image();
    if let Ok(filter) = filter {
        for acl in image.acls().iter().filter(|acl| filter.matches(acl)) {
            let key = (acl.resource, acl.pattern, acl.name.clone());
            resources.entry(key).or_default().push(describe(acl));
        }
    }
    let resource = |((kind, pattern, name), acls): ((ResourceType, PatternType, ByteString), _)| {
        DescribeAclsResource {
            resource_type: kind.to_wire(),
            resource_name: name,
            pattern_type: pattern.to_wire(),
            acls,
            ..Default::default()
        }
    };
    let resources = resources.into_iter().map(resource).collect();
    Reply::ready(DescribeAclsResponse {
        error_code,
        error_message,
        resources,
        ..Default::default()
    })
}

fn describe(acl: &Acl) -> AclDescription {
    AclDescription {
        principal: acl.principal.to_string().into(),
        host: acl.host.clone(),
        operation: acl.operation.to_wire(),
        permission_type: acl.permission.to_wire(),
        ..Default::default()
    }
}
