//! The audit log: each refusal at the level info, and each permission at debug, with the rule that
//! decided.

use std::fmt;
use std::net::IpAddr;

use super::Right;
use klog_auth::{
    Acl, Operation, PatternType, Permission, Principal, ResourceType, Verdict, WILDCARD, target,
};
use klog_base::quoted;
use klog_net::ClientLogLimiter;

/// The target of the audit log's lines.
pub(crate) const AUDIT: &str = "klog::audit";

const UNUSUAL: &str = "none: a name has unusual characters, or is too long";
const MAX_WORD_BYTES: usize = 300;

/// The right that a client asked for.
pub(crate) struct Question<'a> {
    pub principal: &'a Principal,
    pub address: IpAddr,
    pub api: &'static str,
    pub right: Right,
    pub name: &'a str,
}

/// Why a client may do something, or not.
#[derive(Debug)]
pub(crate) enum Reason {
    SuperUser,
    Acls(Verdict),
    /// The node has not read the ACLs yet.
    NotLoaded,
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reason::SuperUser => f.write_str("super.users"),
            Reason::Acls(Verdict::Rule(acl)) => write!(f, "{acl}"),
            Reason::Acls(Verdict::NoRule) => f.write_str("no ACL allows this"),
            Reason::Acls(Verdict::NoAcl) => f.write_str("the resource has no ACL"),
            Reason::NotLoaded => f.write_str("this node has not read the ACLs yet"),
        }
    }
}

pub(crate) fn log(
    question: &Question<'_>,
    allowed: bool,
    reason: &Reason,
    limiter: &ClientLogLimiter<Principal>,
) {
    let Question { principal, address, api, right, name } = question;
    let host = address.to_canonical();
    // As strings, which the log escapes: clients choose the names.
    let resource = || target(right.resource, PatternType::Literal, name);
    if allowed {
        tracing::debug!(
            target: AUDIT,
            principal = principal.to_string(),
            operation = %right.operation,
            %host,
            resource = resource(),
            api,
            rule = reason.to_string(),
            "allowed"
        );
        return;
    }
    // A client that retries would fill the disk.
    let Some(suppressed) = limiter.allow(principal) else { return };
    tracing::info!(
        target: AUDIT,
        principal = principal.to_string(),
        operation = %right.operation,
        %host,
        resource = resource(),
        api,
        rule = reason.to_string(),
        remedy = remedy(question, reason),
        suppressed,
        "denied"
    );
}

/// The command that would allow the request.
pub(crate) fn remedy(question: &Question<'_>, reason: &Reason) -> String {
    let Question { principal, right, name, .. } = question;
    match reason {
        Reason::NotLoaded => "add the principal to super.users".into(),
        Reason::Acls(Verdict::Rule(ban)) => command("delete", ban),
        _ if right.operation == Operation::ClusterAction => {
            format!(
                "{principal} needs cluster-action, as a node of the cluster: add it to super.users"
            )
        }
        _ => {
            // To write to any topic is enough.
            let (operation, resource, name) = match right.operation {
                Operation::IdempotentWrite => (Operation::Write, ResourceType::Topic, "TOPIC"),
                operation => (operation, right.resource, *name),
            };
            let acl = Acl {
                resource,
                pattern: PatternType::Literal,
                name: name.into(),
                principal: (*principal).clone(),
                host: "*".into(),
                operation,
                permission: Permission::Allow,
            };
            // A star would make the command allow other resources, or other users.
            match name.contains('*') || principal.name == WILDCARD {
                true => UNUSUAL.into(),
                false => command("create", &acl),
            }
        }
    }
}

/// The command that creates or deletes an ACL. The log would escape quotes and backslashes in it.
fn command(verb: &str, acl: &Acl) -> String {
    let (principal, target) = (acl.principal.to_string(), acl.target());
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_.:,=/@+* ".contains(letter);
    let words = [&principal, &target, &*acl.host];
    if !words.iter().all(|word| word.len() <= MAX_WORD_BYTES && word.chars().all(is_plain)) {
        return UNUSUAL.into();
    }
    let host = match &*acl.host {
        WILDCARD => String::new(),
        host => format!(" --host {}", quoted(host)),
    };
    let (permission, operation) = (acl.permission, acl.operation);
    let (principal, target) = (quoted(principal), quoted(target));
    format!("klog acls {verb} --{permission} {principal} --do {operation} --on {target}{host}")
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::fetch::{FETCH, REPLICATE};

    #[test]
    fn remedy_is_a_command_that_a_shell_can_run() {
        let alice = Principal::user("CN=alice, O=Ex");
        let ask = |right, name| Question {
            principal: &alice,
            address: [127, 0, 0, 1].into(),
            api: "Fetch",
            right,
            name,
        };
        let no_rule = Reason::Acls(Verdict::NoRule);
        assert_eq!(
            remedy(&ask(FETCH, "orders"), &no_rule),
            "klog acls create --allow 'User:CN=alice, O=Ex' --do read --on topic:orders"
        );
        for name in ["a\n", "x'; rm", "*", "bill*", "$(id)", "a\\"] {
            assert_eq!(remedy(&ask(FETCH, name), &no_rule), UNUSUAL, "{name}");
        }
        assert!(
            remedy(&ask(REPLICATE, "kafka-cluster"), &no_rule).ends_with("add it to super.users")
        );
        let ban = Acl {
            resource: FETCH.resource,
            pattern: PatternType::Prefixed,
            name: "ord".into(),
            principal: Principal::user("*"),
            host: "10.0.0.1".into(),
            operation: Operation::All,
            permission: Permission::Deny,
        };
        let banned = Reason::Acls(Verdict::Rule(Arc::new(ban)));
        assert_eq!(
            remedy(&ask(FETCH, "orders"), &banned),
            "klog acls delete --deny 'User:*' --do all --on 'topic:ord*' --host 10.0.0.1"
        );
    }
}
