//! Finds ACLs that can match no client or no resource.

use std::collections::BTreeSet;

use klog_auth::{Acl, AclHost, PatternType, Principal, ResourceType, WILDCARD};
use klog_base::quoted;

use super::facts::Cluster;
use super::finding::Findings;
use super::finding::Severity::Warning;

/// The principals that the cluster's clients can have.
struct Logins<'a> {
    scram_users: Option<&'a BTreeSet<String>>,
    /// Whether the SCRAM users are all users. Other logins have no list.
    is_scram_only: bool,
    /// A plugin may give clients any principal.
    has_plugin: bool,
}

pub(crate) fn check(cluster: &Cluster, findings: &mut Findings) {
    // Listeners may have values of their own.
    let values = |key: &'static str| {
        let configs = cluster.broker_configs().flat_map(|(_, configs)| configs);
        configs.filter(move |it| it.name.ends_with(key)).map(|it| it.value.as_deref())
    };
    let is_scram = |list: &str| list.split(',').all(|it| it.trim().starts_with("SCRAM-"));
    let is_plugin = |class: &str| !class.is_empty() && !class.starts_with("org.apache.kafka.");
    let mut mechanisms = values("sasl.enabled.mechanisms").peekable();
    let logins = Logins {
        scram_users: cluster.users.as_ref(),
        is_scram_only: mechanisms.peek().is_some()
            && mechanisms.all(|list| list.is_some_and(is_scram))
            && values("ssl.client.auth").flatten().all(|it| it.eq_ignore_ascii_case("none")),
        has_plugin: values("principal.builder.class").flatten().any(is_plugin)
            || values("authorizer.class.name").flatten().any(is_plugin),
    };
    for acl in &cluster.acls {
        if let Some(cause) = flaw(acl, &logins) {
            findings.add(
                (Warning, "unmatched-acl"),
                format!("the ACL \"{acl}\" matches nothing"),
                cause,
                &format!("acls list --for {}", quoted(acl.principal.to_string())),
            );
        }
    }
}

fn flaw(acl: &Acl, logins: &Logins<'_>) -> Option<String> {
    if AclHost::parse(&acl.host).is_err() {
        return Some(format!("brokers compare IP addresses, and {} is none", acl.host));
    }
    let is_wildcard = acl.pattern == PatternType::Literal && acl.name == WILDCARD;
    if acl.resource == ResourceType::Topic && !is_wildcard && acl.name.contains('*') {
        let (pattern, name) = (acl.pattern, &acl.name);
        return Some(format!("its {pattern} pattern is {name}, and no topic has a * in its name"));
    }
    if logins.has_plugin { None } else { unknown_principal(&acl.principal, logins) }
}

fn unknown_principal(principal: &Principal, logins: &Logins<'_>) -> Option<String> {
    let name: &str = &principal.name;
    if principal.kind != "User" {
        return Some(format!("clients have principals of the type User, not {}", principal.kind));
    }
    let is_user = logins.scram_users.is_some_and(|users| users.contains(name));
    if name == WILDCARD || *principal == Principal::ANONYMOUS || is_user {
        return None;
    }
    if name != name.trim() {
        return Some("the user's name begins or ends with a space".to_owned());
    }
    // The subject of a certificate may have a star.
    if name.contains('*') && !name.contains('=') {
        return Some("a * only works as the whole name of a user".to_owned());
    }
    let users = logins.scram_users?;
    if let Some(user) = users.iter().find(|user| user.eq_ignore_ascii_case(name)) {
        return Some(format!("names are case-sensitive, and the user is called {user}"));
    }
    logins.is_scram_only.then(|| format!("clients log in with SCRAM, and {name} has no password"))
}
