//! Selects ACLs, for DescribeAcls and DeleteAcls.

use bytestring::ByteString;

use super::acl::{Acl, Operation, PatternType, Permission, ResourceType, WILDCARD};

/// The protocol's number for "any value".
const ANY: i8 = 1;
/// The protocol's number for patterns that match a name.
const MATCH: i8 = 2;

/// Which ACLs a client asks for. `None` means any.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct AclFilter {
    pub resource: Option<ResourceType>,
    pub pattern: PatternFilter,
    pub name: Option<ByteString>,
    pub principal: Option<ByteString>,
    pub host: Option<ByteString>,
    pub operation: Option<Operation>,
    pub permission: Option<Permission>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum PatternFilter {
    /// Patterns with the name itself.
    #[default]
    Any,
    /// Patterns that match the name, such as `*`.
    Match,
    /// Patterns of one type with the name itself.
    Only(PatternType),
}

impl PatternFilter {
    /// `None` if no pattern has this number.
    pub fn from_wire(code: i8) -> Option<PatternFilter> {
        match code {
            ANY => Some(PatternFilter::Any),
            MATCH => Some(PatternFilter::Match),
            code => PatternType::from_wire(code).map(PatternFilter::Only),
        }
    }
}

/// Reads a value of a filter: `Ok(None)` for "any", and an error for an unknown number.
pub fn optional<T>(code: i8, read: impl FnOnce(i8) -> Option<T>) -> Result<Option<T>, i8> {
    if code == ANY { Ok(None) } else { read(code).map(Some).ok_or(code) }
}

impl AclFilter {
    pub fn matches(&self, acl: &Acl) -> bool {
        let is = |wanted: &Option<ByteString>, value: &str| {
            wanted.as_ref().is_none_or(|wanted| **wanted == *value)
        };
        self.resource.is_none_or(|resource| resource == acl.resource)
            && self.matches_pattern(acl)
            && self.principal.as_ref().is_none_or(|wanted| **wanted == *acl.principal.to_string())
            && is(&self.host, &acl.host)
            && self.operation.is_none_or(|operation| operation == acl.operation)
            && self.permission.is_none_or(|permission| permission == acl.permission)
    }

    fn matches_pattern(&self, acl: &Acl) -> bool {
        let is_same = self.name.as_ref().is_none_or(|name| *name == acl.name);
        match (self.pattern, &self.name) {
            (PatternFilter::Any, _) => is_same,
            (PatternFilter::Only(pattern), _) => pattern == acl.pattern && is_same,
            (PatternFilter::Match, None) => true,
            (PatternFilter::Match, Some(name)) => match acl.pattern {
                PatternType::Literal => is_same || &*acl.name == WILDCARD,
                PatternType::Prefixed => name.starts_with(&*acl.name),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Principal;

    #[test]
    fn filter_selects_by_pattern_as_kafka_does() {
        let acl = |pattern, name: &'static str| Acl {
            resource: ResourceType::Topic,
            pattern,
            name: name.into(),
            principal: Principal::user("alice"),
            host: "*".into(),
            operation: Operation::Read,
            permission: Permission::Allow,
        };
        let acls = [
            acl(PatternType::Literal, "orders"),
            acl(PatternType::Literal, "*"),
            acl(PatternType::Prefixed, "ord"),
            acl(PatternType::Prefixed, "orders"),
            acl(PatternType::Literal, "ord"),
        ];
        let found = |pattern, name: &'static str| -> Vec<usize> {
            let filter = AclFilter { pattern, name: Some(name.into()), ..Default::default() };
            (0..acls.len()).filter(|at| filter.matches(&acls[*at])).collect()
        };
        assert_eq!(found(PatternFilter::Match, "orders"), [0, 1, 2, 3]);
        assert_eq!(found(PatternFilter::Any, "orders"), [0, 3]);
        assert_eq!(found(PatternFilter::Only(PatternType::Prefixed), "orders"), [3]);
        assert_eq!(found(PatternFilter::Only(PatternType::Literal), "*"), [1]);
        let of_bob = AclFilter { principal: Some("User:bob".into()), ..Default::default() };
        assert!(!of_bob.matches(&acls[0]));
        let any = AclFilter::default();
        assert!(acls.iter().all(|acl| any.matches(acl)));
    }

    #[test]
    fn unknown_number_is_no_filter() {
        assert_eq!(optional(1, Operation::from_wire), Ok(None));
        assert_eq!(optional(3, Operation::from_wire), Ok(Some(Operation::Read)));
        assert_eq!(optional(0, Operation::from_wire), Err(0));
        assert_eq!(PatternFilter::from_wire(0), None);
    }
}
