//! Compares the index with Kafka's rules, applied to each ACL in turn.

use std::net::IpAddr;
use std::sync::Arc;

use proptest::prelude::*;

use super::*;
use crate::{Acl, Operation, PatternType, Permission, Principal, ResourceType};

const HOSTS: [&str; 5] = ["*", "10.0.0.1", "::1", "0:0:0:0:0:0:0:1", "not an address"];
const CLIENTS: [&str; 3] = ["10.0.0.1", "::1", "::ffff:10.0.0.1"];
const NAMES: [&str; 9] = ["*", "a", "ab", "abc", "abé", "b", "ba", "hardcode", ""];
const USERS: [&str; 3] = ["*", "alice", "bob"];

fn acl() -> impl Strategy<Value = Acl> {
    let operations = Operation::ALL.len();
    (
        any::<bool>(),
        0..2_usize,
        0..NAMES.len(),
        0..USERS.len(),
        0..HOSTS.len(),
        0..operations,
        any::<bool>(),
    )
        .prop_map(|(topic, pattern, name, user, host, operation, allow)| Acl {
            resource: if topic { ResourceType::Topic } else { ResourceType::Group },
            pattern: PatternType::ALL[pattern],
            name: NAMES[name].into(),
            principal: Principal::user(USERS[user]),
            host: HOSTS[host].into(),
            operation: Operation::ALL[operation],
            permission: if allow { Permission::Allow } else { Permission::Deny },
        })
}

/// The rules of section "Authorization" in Kafka's documentation, without any index.
fn scan(acls: &[Acl], user: &str, address: IpAddr, wanted: Operation, name: &str) -> Verdict {
    let of_resource: Vec<&Acl> = acls
        .iter()
        .filter(|acl| acl.resource == ResourceType::Topic && acl.matches_name(name))
        .collect();
    let is_for = |acl: &&&Acl| {
        let host = acl.host.parse().map(|host: IpAddr| host == address.to_canonical());
        [user, "*"].contains(&&*acl.principal.name)
            && (&*acl.host == "*" || host.unwrap_or(false))
            && acl.covers(wanted)
    };
    let matching: Vec<&&Acl> = of_resource.iter().filter(is_for).collect();
    let first = |permission| matching.iter().find(|acl| acl.permission == permission);
    match first(Permission::Deny).or(first(Permission::Allow)) {
        Some(acl) => Verdict::Rule(Arc::new((**acl).clone())),
        None if of_resource.is_empty() => Verdict::NoAcl,
        None => Verdict::NoRule,
    }
}

/// Several rules may decide alike.
fn outcome(verdict: &Verdict) -> Result<Permission, bool> {
    match verdict {
        Verdict::Rule(acl) => Ok(acl.permission),
        Verdict::NoRule => Err(true),
        Verdict::NoAcl => Err(false),
    }
}

proptest! {
    #[test]
    fn index_decides_as_a_scan_also_after_removals(
        acls in prop::collection::vec((acl(), any::<bool>()), 0..24),
    ) {
        let mut index = AclIndex::default();
        acls.iter().for_each(|(acl, _)| index.insert(Arc::new(acl.clone())));
        let before = index.clone();
        let of = |kept: bool| acls.iter().filter(move |(_, it)| *it == kept).map(|(acl, _)| acl.clone());
        of(false).for_each(|acl| index.remove(&acl));
        let all: Vec<Acl> = acls.iter().map(|(acl, _)| acl.clone()).collect();
        let left: Vec<Acl> = of(true).collect();
        for (index, acls) in [(&before, &all), (&index, &left)] {
            for (user, address, name) in USERS.iter().flat_map(|user| {
                CLIENTS.iter().flat_map(move |address| NAMES.iter().map(move |name| (user, address, name)))
            }) {
                let (principal, address) = (Principal::user(*user), address.parse().expect("an address"));
                let client = Client { principal: &principal, address };
                for wanted in Operation::ALL {
                    let found = index.decide(client, *wanted, ResourceType::Topic, name);
                    let expected = scan(acls, user, address, *wanted, name);
                    prop_assert_eq!(outcome(&found), outcome(&expected), "{} {} {}", user, wanted, name);
                    if let Verdict::Rule(acl) = found {
                        prop_assert!(acls.contains(&acl));
                    }
                }
            }
        }
        prop_assert_eq!(index.iter().count(), left.len());
        prop_assert!(left.iter().all(|acl| index.contains(acl)));
        left.iter().for_each(|acl| index.remove(acl));
        prop_assert_eq!(index, AclIndex::default());
    }
}

fn topic(
    pattern: PatternType,
    name: &str,
    operation: Operation,
    permission: Permission,
) -> Arc<Acl> {
    Arc::new(Acl {
        resource: ResourceType::Topic,
        pattern,
        name: name.into(),
        principal: Principal::user("alice"),
        host: "*".into(),
        operation,
        permission,
    })
}

#[test]
fn permission_for_any_resource_needs_one_without_a_ban() {
    use Operation::{Read, Write};
    use PatternType::{Literal, Prefixed};
    use Permission::{Allow, Deny};
    let alice = Principal::user("alice");
    let client = Client { principal: &alice, address: IpAddr::from([127, 0, 0, 1]) };
    let may_write = |acls: &[Arc<Acl>]| {
        let mut index = AclIndex::default();
        acls.iter().for_each(|acl| index.insert(acl.clone()));
        index.decide_for_any(client, Write, ResourceType::Topic).is_some()
    };
    let (own, prefix) = (topic(Literal, "abc", Write, Allow), topic(Prefixed, "ab", Write, Allow));
    assert!(!may_write(&[topic(Literal, "abc", Read, Allow)]));
    assert!(may_write(std::slice::from_ref(&own)));
    assert!(may_write(&[own.clone(), topic(Literal, "b", Write, Deny)]));
    assert!(!may_write(&[own.clone(), topic(Literal, "abc", Write, Deny)]));
    assert!(!may_write(&[own.clone(), topic(Prefixed, "a", Write, Deny)]));
    assert!(!may_write(&[own, prefix.clone(), topic(Literal, "*", Write, Deny)]));
    assert!(may_write(&[prefix.clone(), topic(Prefixed, "abc", Write, Deny)]));
    assert!(!may_write(&[prefix, topic(Prefixed, "ab", Write, Deny)]));
}
