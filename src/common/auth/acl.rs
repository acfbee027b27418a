//! ACLs: who may do what to which resource.

use std::fmt;

use bytestring::ByteString;

use super::Principal;

/// Declares an enum with the protocol's numbers and klog's words for its values.
macro_rules! words {
    ($(#[$attribute:meta])* $name:ident { $($value:ident = $code:literal, $word:literal;)* }) => {
        $(#[$attribute])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum $name { $($value = $code,)* }

        impl $name {
            pub const ALL: &[$name] = &[$($name::$value,)*];

            /// The value with this number in the protocol.
            pub fn from_wire(code: i8) -> Option<$name> {
                match code {
                    $($code => Some($name::$value),)*
                    _ => None,
                }
            }

            pub fn to_wire(self) -> i8 {
                self as i8
            }

            pub const fn word(self) -> &'static str {
                match self { $($name::$value => $word,)* }
            }

            /// Reads klog's word or Kafka's name: `describe-configs`, `DescribeConfigs` and
            /// `DESCRIBE_CONFIGS` are the same.
            pub fn parse(text: &str) -> Option<$name> {
                let letters = |text: &str| -> String {
                    text.chars().filter(|it| !matches!(it, '-' | '_')).map(|it| it.to_ascii_lowercase()).collect()
                };
                let wanted = letters(text);
                $name::ALL.iter().copied().find(|value| letters(value.word()) == wanted)
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.word())
            }
        }
    };
}

words! {
    /// The kind of a resource that ACLs protect.
    ResourceType {
        Topic = 2, "topic";
        Group = 3, "group";
        Cluster = 4, "cluster";
        TransactionalId = 5, "transactional-id";
        DelegationToken = 6, "delegation-token";
        User = 7, "user";
    }
}

words! {
    /// The way in which the name in an ACL matches the names of resources.
    PatternType {
        Literal = 3, "literal";
        Prefixed = 4, "prefixed";
    }
}

words! {
    Operation {
        All = 2, "all";
        Read = 3, "read";
        Write = 4, "write";
        Create = 5, "create";
        Delete = 6, "delete";
        Alter = 7, "alter";
        Describe = 8, "describe";
        ClusterAction = 9, "cluster-action";
        DescribeConfigs = 10, "describe-configs";
        AlterConfigs = 11, "alter-configs";
        IdempotentWrite = 12, "idempotent-write";
        CreateTokens = 13, "create-tokens";
        DescribeTokens = 14, "describe-tokens";
        TwoPhaseCommit = 15, "two-phase-commit";
    }
}

words! {
    Permission {
        Deny = 2, "deny";
        Allow = 3, "allow";
    }
}

/// The name of the only resource of type [`ResourceType::Cluster`].
pub const CLUSTER_NAME: &str = "kafka-cluster";

/// The name of a literal pattern that matches all resources of a type, and the host that matches all
/// addresses.
pub const WILDCARD: &str = "*";

/// A rule: a principal may, or may not, do an operation to the resources that a pattern matches.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Acl {
    pub resource: ResourceType,
    pub pattern: PatternType,
    pub name: ByteString,
    pub principal: Principal,
    /// An IP address or `*`.
    pub host: ByteString,
    pub operation: Operation,
    pub permission: Permission,
}

impl Operation {
    /// Whether permission for this operation includes `wanted`.
    pub fn implies(self, wanted: Operation) -> bool {
        use Operation::{All, Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};
        self == wanted
            || match wanted {
                Describe => matches!(self, All | Read | Write | Delete | Alter),
                DescribeConfigs => matches!(self, All | AlterConfigs),
                _ => self == All,
            }
    }
}

impl Acl {
    /// Whether the rule decides on an operation. A ban covers only the operation that it names.
    pub fn covers(&self, wanted: Operation) -> bool {
        match self.permission {
            Permission::Allow => self.operation.implies(wanted),
            Permission::Deny => {
                matches!(self.operation, Operation::All) || self.operation == wanted
            }
        }
    }

    /// Whether the pattern matches the name of a resource of its type.
    pub fn matches_name(&self, name: &str) -> bool {
        match self.pattern {
            PatternType::Literal => *self.name == *name || &*self.name == WILDCARD,
            PatternType::Prefixed => name.starts_with(&*self.name),
        }
    }
}

/// `allow User:alice to read topic:orders from *`.
impl fmt::Display for Acl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Acl { principal, host, operation, permission, .. } = self;
        write!(f, "{permission} {principal} to {operation} {} from {host}", self.target())
    }
}

impl Acl {
    /// The resources as on the command line: `topic:orders`, `topic:orders*` for a prefix, or `cluster`.
    pub fn target(&self) -> String {
        target(self.resource, self.pattern, &self.name)
    }
}

/// See [`Acl::target`].
pub fn target(resource: ResourceType, pattern: PatternType, name: &str) -> String {
    match (resource, pattern) {
        (ResourceType::Cluster, _) => resource.to_string(),
        (_, PatternType::Literal) => format!("{resource}:{name}"),
        (_, PatternType::Prefixed) => format!("{resource}:{name}*"),
    }
}
