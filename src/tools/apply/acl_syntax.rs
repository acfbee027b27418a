//! Parses the parts of an ACL, which files and options spell in the same way.

use klog_auth::{Acl, CLUSTER_NAME, Operation, PatternType, Permission, Principal, ResourceType};

/// Why a text is no part of an ACL. Each message shows the valid form.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AclSyntaxError {
    #[error("write User:{name}")]
    Principal { name: String },
    #[error("operations are {}", Vec::from_iter(Operation::ALL.iter().map(|it| it.word())).join(", "))]
    Operation,
    #[error("resources are {}", Vec::from_iter(ResourceType::ALL.iter().map(|it| it.word())).join(", "))]
    ResourceType,
    #[error("the cluster has no name: write cluster")]
    NamedCluster,
    #[error("write {resource}:NAME, {resource}:PREFIX* or {resource}:* for all")]
    MissingName { resource: ResourceType },
    #[error(
        "{target} is no pattern: an ACL is for {resource}:NAME, {resource}:PREFIX* or {resource}:*"
    )]
    Wildcard { target: String, resource: ResourceType },
}

/// The resources of an ACL: `topic:orders`, `topic:ord*` or `cluster`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    pub resource: ResourceType,
    pub pattern: PatternType,
    pub name: String,
}

/// Parses a principal, such as `User:alice`.
///
/// # Errors
/// If the type or the name is missing.
pub fn principal(text: &str) -> Result<Principal, AclSyntaxError> {
    let parsed = Principal::parse(text).filter(|principal| !principal.name.is_empty());
    parsed.ok_or_else(|| AclSyntaxError::Principal { name: text.trim_matches(':').to_owned() })
}

/// # Errors
/// If there is no such operation.
pub fn operation(text: &str) -> Result<Operation, AclSyntaxError> {
    Operation::parse(text).ok_or(AclSyntaxError::Operation)
}

/// # Errors
/// If the type of the resource is unknown, or the name does not fit it.
pub fn target(text: &str) -> Result<Target, AclSyntaxError> {
    let (kind, name) = text.split_once(':').unwrap_or((text, ""));
    let resource = ResourceType::parse(kind).ok_or(AclSyntaxError::ResourceType)?;
    let (pattern, name) = match (resource, name.strip_suffix('*')) {
        (ResourceType::Cluster, _) if name.is_empty() || name == CLUSTER_NAME => {
            (PatternType::Literal, CLUSTER_NAME)
        }
        (ResourceType::Cluster, _) => return Err(AclSyntaxError::NamedCluster),
        (_, Some(prefix)) if !prefix.is_empty() => (PatternType::Prefixed, prefix),
        _ => (PatternType::Literal, name),
    };
    match name.is_empty() {
        true => Err(AclSyntaxError::MissingName { resource }),
        false => Ok(Target { resource, pattern, name: name.into() }),
    }
}

/// Refuses a new ban whose name is meant as a pattern. It would deny nothing, and no client would
/// complain.
///
/// # Errors
/// For `.*`, and for a topic's name with an operator, such as `*-dlq`.
pub fn check_wildcards(acl: &Acl) -> Result<(), AclSyntaxError> {
    let has_operator =
        acl.name.trim_end_matches('*').contains(['*', '+', '?', '|', '[', '\\', '^']);
    let is_dot_star = acl.pattern == PatternType::Prefixed && &*acl.name == ".";
    let is_pattern = is_dot_star || acl.resource == ResourceType::Topic && has_operator;
    if is_pattern && acl.permission == Permission::Deny {
        return Err(AclSyntaxError::Wildcard { target: acl.target(), resource: acl.resource });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resource_may_end_in_a_star() {
        let parse = |text| {
            let target = target(text).expect(text);
            (target.resource.word(), target.pattern.word(), target.name)
        };
        assert_eq!(parse("topic:orders"), ("topic", "literal", "orders".into()));
        assert_eq!(parse("topic:ord*"), ("topic", "prefixed", "ord".into()));
        assert_eq!(parse("Group:*"), ("group", "literal", "*".into()));
        assert_eq!(parse("cluster"), ("cluster", "literal", "kafka-cluster".into()));
        assert_eq!(parse("TransactionalId:a:b"), ("transactional-id", "literal", "a:b".into()));
        for wrong in ["orders", "topic", "topic:", "cluster:x"] {
            assert!(target(wrong).is_err(), "{wrong}");
        }
    }
}
