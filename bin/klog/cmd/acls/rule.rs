//! How ACLs look on the command line and in lists.

use klog_apply::acl_syntax::{Target, operation, principal, target};
use klog_auth::{
    Acl, AclFilter, AclHost, InvalidHost, Operation, PatternFilter, Permission, Principal, WILDCARD,
};
use klog_console::output::Row;
use serde::Serialize;

fn host(text: &str) -> Result<String, InvalidHost> {
    Ok(match AclHost::parse(text)? {
        AclHost::Address(address) => address.to_string(),
        AclHost::Any | AclHost::Range(_) => text.to_owned(),
    })
}

/// Options that name rules. Without one of them, a filter selects any value.
#[derive(clap::Args, Debug)]
pub struct RuleArgs {
    /// The principal that may do it, such as User:alice; `User:*` is everyone
    #[arg(long, value_name = "PRINCIPAL", value_parser = principal, conflicts_with = "deny")]
    pub allow: Option<Principal>,
    /// The principal that may not do it, whatever other ACLs allow
    #[arg(long, value_name = "PRINCIPAL", value_parser = principal)]
    pub deny: Option<Principal>,
    /// The operations, separated by commas: read, write, create, describe, all, …
    ///
    /// Also delete, alter, cluster-action, describe-configs, alter-configs, idempotent-write,
    /// create-tokens, describe-tokens and two-phase-commit. Read, write, delete and alter imply
    /// describe.
    #[arg(long = "do", value_name = "OPERATION", value_delimiter = ',', value_parser = operation)]
    pub operations: Vec<Operation>,
    /// The resource: topic:NAME, topic:PREFIX*, group:…, transactional-id:… or cluster
    #[arg(long = "on", value_name = "RESOURCE", value_parser = target)]
    pub targets: Vec<Target>,
    /// Only for clients with this IP address, or in a range such as 10.0.0.0/8
    #[arg(long, value_name = "ADDRESS", value_parser = host)]
    pub host: Option<String>,
}

impl RuleArgs {
    fn rule(&self) -> Option<(Permission, &Principal)> {
        let allow = self.allow.as_ref().map(|who| (Permission::Allow, who));
        allow.or(self.deny.as_ref().map(|who| (Permission::Deny, who)))
    }

    /// Makes an ACL for each operation on each resource.
    pub fn acls(&self) -> Vec<Acl> {
        let Some((permission, principal)) = self.rule() else { return Vec::new() };
        let host = self.host.as_deref().unwrap_or(WILDCARD);
        let pairs =
            self.targets.iter().flat_map(|on| self.operations.iter().map(move |it| (on, *it)));
        let acl = |(on, operation): (&Target, Operation)| Acl {
            resource: on.resource,
            pattern: on.pattern,
            name: on.name.as_str().into(),
            principal: principal.clone(),
            host: host.into(),
            operation,
            permission,
        };
        pairs.map(acl).collect()
    }

    /// Makes a filter for each operation on each resource.
    pub fn filters(&self) -> Vec<AclFilter> {
        let of = AclFilter {
            principal: self.rule().map(|(_, principal)| principal.to_string().into()),
            permission: self.rule().map(|(permission, _)| permission),
            host: self.host.as_deref().map(Into::into),
            ..AclFilter::default()
        };
        let on = |target: &Target| AclFilter {
            resource: Some(target.resource),
            pattern: PatternFilter::Only(target.pattern),
            name: Some(target.name.as_str().into()),
            ..of.clone()
        };
        let mut filters: Vec<AclFilter> = self.targets.iter().map(on).collect();
        if filters.is_empty() {
            filters.push(of);
        }
        if self.operations.is_empty() {
            return filters;
        }
        let with = |filter: &AclFilter, operation| AclFilter {
            operation: Some(operation),
            ..filter.clone()
        };
        filters
            .iter()
            .flat_map(|it| self.operations.iter().map(|operation| with(it, *operation)))
            .collect()
    }
}

/// An ACL in a list.
#[derive(Serialize, Debug)]
pub struct Listed {
    principal: String,
    permission: &'static str,
    operation: &'static str,
    resource_type: &'static str,
    name: String,
    pattern: &'static str,
    host: String,
    #[serde(skip)]
    target: String,
}

impl From<&Acl> for Listed {
    fn from(acl: &Acl) -> Listed {
        Listed {
            principal: acl.principal.to_string(),
            permission: acl.permission.word(),
            operation: acl.operation.word(),
            resource_type: acl.resource.word(),
            name: acl.name.to_string(),
            pattern: acl.pattern.word(),
            host: acl.host.to_string(),
            target: acl.target(),
        }
    }
}

impl Row for Listed {
    const HEADER: &'static [&'static str] =
        &["resource", "principal", "permission", "operation", "host"];
    const WIDE_ONLY: &'static [&'static str] = &["host"];

    fn cells(&self) -> Vec<String> {
        let mut cells = self.fields();
        cells[0].clone_from(&self.target);
        cells
    }
}
