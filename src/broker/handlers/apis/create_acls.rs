//! CreateAcls (key 30), v1 to v3. Creates all valid ACLs in one change, and refuses each invalid one
//! alone. An ACL that exists is no error. Without an authorizer: error 54.

use super::common::acl_filter::check_enabled;
use super::common::api_error::{ApiError, error_fields};
use crate::authorization::{Access, Checked, Guarded};
use crate::table::CREATE_ACLS;
use klog_auth::{
    Acl, AclHost, CLUSTER_NAME, InvalidHost, Operation, PatternType, Permission, Principal,
    ResourceType,
};
use klog_base::{ErrorCode, TopicId};
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::{AclCommand, Command};
use klog_wire::create_acls::{
    AclCreation, AclCreationResult, CreateAclsRequest, CreateAclsResponse,
};

/// The first metadata.version with ranges of addresses (4.4-IV1).
const RANGES_SINCE: i16 = 32;

pub fn handle(call: Call<CreateAclsRequest>) -> Reply<CreateAclsResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let enabled = check_enabled(&node);
        let has_ranges = node.image().metadata_version() >= RANGES_SINCE;
        let parse = |acl| enabled.clone().and_then(|()| parse(acl, has_ranges));
        let mut parsed: Vec<Result<Acl, ApiError>> =
            request.creations.into_iter().map(parse).collect();
        if let Some((acl, cause)) =
            parsed.iter().flatten().find_map(|acl| Some((acl, mismatch(acl)?)))
            && let Some(suppressed) = node.server.log_limiter.allow()
        {
            tracing::warn!(acl = acl.to_string(), cause, suppressed, "an ACL has no effect");
        }
        let valid = parsed.iter().flatten().map(|acl| (acl.clone(), TopicId(node.os.random_id())));
        let valid: Vec<(Acl, TopicId)> = valid.collect();
        if !valid.is_empty()
            && let Err(error) = node.store.submit(Command::Acls(AclCommand::Create(valid))).await
        {
            let error = ApiError::from(error);
            parsed.iter_mut().filter(|acl| acl.is_ok()).for_each(|acl| *acl = Err(error.clone()));
        }
        let result = |acl: &Result<Acl, ApiError>| {
            let (error_code, error_message) = error_fields(acl);
            AclCreationResult { error_code, error_message, ..Default::default() }
        };
        let results = parsed.iter().map(result).collect();
        CreateAclsResponse { results, ..Default::default() }
    })
}

/// Kafka stores ACLs that match no client, and tools copy them between clusters.
fn mismatch(acl: &Acl) -> Option<String> {
    let of_host = || AclHost::parse(&acl.host).err().map(|cause| cause.to_string());
    acl.principal.mismatch().or_else(of_host)
}

fn parse(acl: AclCreation, has_ranges: bool) -> Result<Acl, ApiError> {
    let invalid = |message: String| ApiError::new(ErrorCode::InvalidRequest, message);
    let unknown = |what: &str, code: i8| invalid(format!("an ACL cannot have the {what} {code}"));
    let resource = ResourceType::from_wire(acl.resource_type)
        .ok_or_else(|| unknown("resource type", acl.resource_type))?;
    if resource == ResourceType::Cluster && &*acl.resource_name != CLUSTER_NAME {
        return Err(invalid(format!("the cluster's only name is {CLUSTER_NAME}")));
    }
    if acl.resource_name.is_empty() {
        return Err(invalid("the resource has no name".into()));
    }
    match AclHost::parse(&acl.host) {
        Ok(AclHost::Range(_)) if !has_ranges => {
            let message = format!("a range of addresses needs metadata.version {RANGES_SINCE}");
            return Err(ApiError::new(ErrorCode::UnsupportedVersion, message));
        }
        Ok(_) | Err(InvalidHost::Name) => {}
        Err(cause) => return Err(invalid(cause.to_string())),
    }
    Ok(Acl {
        resource,
        pattern: PatternType::from_wire(acl.resource_pattern_type)
            .ok_or_else(|| unknown("pattern type", acl.resource_pattern_type))?,
        name: acl.resource_name,
        principal: Principal::parse(&acl.principal).ok_or_else(|| {
            invalid(format!("{} is not a principal; write User:NAME", acl.principal))
        })?,
        host: acl.host,
        operation: Operation::from_wire(acl.operation)
            .ok_or_else(|| unknown("operation", acl.operation))?,
        permission: Permission::from_wire(acl.permission_type)
            .ok_or_else(|| unknown("permission", acl.permission_type))?,
    })
}

impl Guarded for CreateAclsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<CreateAclsResponse> {
        if access.allows_cluster(CREATE_ACLS) {
            return Checked::Allowed;
        }
        let error_code = CREATE_ACLS.error().to_wire();
        let result = AclCreationResult { error_code, error_message: None, ..Default::default() };
        let results = vec![result; self.creations.len()];
        Checked::Refused(CreateAclsResponse { results, ..Default::default() })
    }
}
