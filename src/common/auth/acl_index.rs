//! Decides whether a principal may do an operation, as Kafka's `StandardAuthorizer`.

use core::net::IpAddr;
use std::collections::BTreeMap;
use std::sync::Arc;

use bytestring::ByteString;
use imbl::OrdMap;

use super::acl::{Acl, Operation, PatternType, Permission, ResourceType, WILDCARD};
use super::acl_host::AclHost;
use super::principal::Principal;

const EVERYONE: Principal =
    Principal { kind: ByteString::from_static("User"), name: ByteString::from_static(WILDCARD) };

/// The ACLs, ordered for quick decisions. Clones share their content, and a change copies only the
/// ACLs of one pattern.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AclIndex {
    by_type: OrdMap<ResourceType, Patterns>,
    /// The number of ACLs that allow a principal something on a type of resource.
    grants: OrdMap<(ResourceType, Principal), usize>,
}

/// The ACLs for one type of resource.
#[derive(Clone, Debug, Default, PartialEq)]
struct Patterns {
    literal: OrdMap<ByteString, Rules>,
    prefixed: OrdMap<ByteString, Rules>,
    /// The number of prefixes of each length in bytes. A decision looks up one prefix for each length.
    prefix_lengths: Arc<BTreeMap<usize, usize>>,
}

/// The ACLs of one pattern, by principal. Never empty.
type Rules = Arc<BTreeMap<Principal, Vec<Rule>>>;

#[derive(Clone, Debug, PartialEq)]
struct Rule {
    acl: Arc<Acl>,
    /// `None` matches no client.
    host: Option<AclHost>,
}

/// A client that asks for something.
#[derive(Clone, Copy, Debug)]
pub struct Client<'a> {
    pub principal: &'a Principal,
    pub address: IpAddr,
}

/// The decision of the ACLs about an operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// This rule decides.
    Rule(Arc<Acl>),
    /// There are ACLs for the resource, but none allows the operation.
    NoRule,
    /// There is no ACL for the resource, whoever asks.
    NoAcl,
}

impl AclIndex {
    pub fn insert(&mut self, acl: Arc<Acl>) {
        if acl.permission == Permission::Allow {
            *self.grants.entry((acl.resource, acl.principal.clone())).or_default() += 1;
        }
        let patterns = self.by_type.entry(acl.resource).or_default();
        let rules = match acl.pattern {
            PatternType::Literal => patterns.literal.entry(acl.name.clone()).or_default(),
            PatternType::Prefixed => patterns.prefixed.entry(acl.name.clone()).or_default(),
        };
        if rules.is_empty() && acl.pattern == PatternType::Prefixed {
            *Arc::make_mut(&mut patterns.prefix_lengths).entry(acl.name.len()).or_default() += 1;
        }
        let own = Arc::make_mut(rules).entry(acl.principal.clone()).or_default();
        let at = own.partition_point(|rule| rule.acl < acl);
        own.insert(at, Rule { host: AclHost::parse(&acl.host).ok(), acl });
    }

    pub fn contains(&self, acl: &Acl) -> bool {
        let rules = self.by_type.get(&acl.resource).and_then(|patterns| match acl.pattern {
            PatternType::Literal => patterns.literal.get(&acl.name),
            PatternType::Prefixed => patterns.prefixed.get(&acl.name),
        });
        let own = rules.and_then(|rules| rules.get(&acl.principal));
        own.is_some_and(|own| own.iter().any(|rule| *rule.acl == *acl))
    }

    /// All ACLs, ordered by resource.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Acl>> {
        let patterns = self.by_type.values();
        let rules = patterns.flat_map(|it| it.literal.values().chain(it.prefixed.values()));
        rules.flat_map(|rules| rules.values()).flatten().map(|rule| &rule.acl)
    }

    /// Removes one of these ACLs, if there are several.
    pub fn remove(&mut self, acl: &Acl) {
        let Some(patterns) = self.by_type.get_mut(&acl.resource) else { return };
        let of_pattern = match acl.pattern {
            PatternType::Literal => &mut patterns.literal,
            PatternType::Prefixed => &mut patterns.prefixed,
        };
        let Some(rules) = of_pattern.get_mut(&acl.name) else { return };
        let rules = Arc::make_mut(rules);
        if let Some(own) = rules.get_mut(&acl.principal) {
            if let Some(at) = own.iter().position(|rule| *rule.acl == *acl) {
                own.remove(at);
                let key = (acl.resource, acl.principal.clone());
                match self.grants.get_mut(&key).filter(|_| acl.permission == Permission::Allow) {
                    Some(1) => drop(self.grants.remove(&key)),
                    Some(count) => *count -= 1,
                    None => {}
                }
            }
            if own.is_empty() {
                rules.remove(&acl.principal);
            }
        }
        if !rules.is_empty() {
            return;
        }
        of_pattern.remove(&acl.name);
        if acl.pattern == PatternType::Prefixed {
            let lengths = Arc::make_mut(&mut patterns.prefix_lengths);
            let count = lengths.get_mut(&acl.name.len());
            if count.is_some_and(|count| {
                *count -= 1;
                *count == 0
            }) {
                lengths.remove(&acl.name.len());
            }
        }
        if patterns.literal.is_empty() && patterns.prefixed.is_empty() {
            self.by_type.remove(&acl.resource);
        }
    }

    /// Decides on an operation: any ban wins over any permission. Allocates nothing.
    pub fn decide(
        &self,
        client: Client<'_>,
        wanted: Operation,
        resource: ResourceType,
        name: &str,
    ) -> Verdict {
        let (mut has_acls, mut allowed) = (false, None);
        for rules in self.by_type.get(&resource).into_iter().flat_map(|it| it.matching(name)) {
            has_acls = true;
            for rule in rules_for(rules, client).filter(|rule| rule.acl.covers(wanted)) {
                match rule.acl.permission {
                    Permission::Deny => return Verdict::Rule(rule.acl.clone()),
                    Permission::Allow => allowed = allowed.or(Some(&rule.acl)),
                }
            }
        }
        match allowed {
            Some(acl) => Verdict::Rule(acl.clone()),
            None if has_acls => Verdict::NoRule,
            None => Verdict::NoAcl,
        }
    }

    /// Whether an ACL allows a principal anything on a type of resource, from any address.
    pub fn has_grants(&self, principal: &Principal, resource: ResourceType) -> bool {
        let has = |principal: Principal| self.grants.contains_key(&(resource, principal));
        has(principal.clone()) || has(EVERYONE)
    }

    /// A rule that allows an operation on at least one resource of a type, where no ban takes it
    /// back.
    pub fn decide_for_any(
        &self,
        client: Client<'_>,
        wanted: Operation,
        resource: ResourceType,
    ) -> Option<Arc<Acl>> {
        let patterns = self.by_type.get(&resource)?;
        if !self.has_grants(client.principal, resource) {
            return None;
        }
        let find = |rules: &Rules, permission| -> Option<Arc<Acl>> {
            let exact = |rule: &&Rule| {
                matches!(rule.acl.operation, Operation::All) || rule.acl.operation == wanted
            };
            let mut rules = rules_for(rules, client).filter(exact);
            rules.find(|rule| rule.acl.permission == permission).map(|rule| rule.acl.clone())
        };
        let is_banned = |rules: &Rules| find(rules, Permission::Deny).is_some();
        if patterns.literal.get(WILDCARD).is_some_and(is_banned) {
            return None;
        }
        if let Some(rule) =
            patterns.literal.get(WILDCARD).and_then(|rules| find(rules, Permission::Allow))
        {
            return Some(rule);
        }
        let allowing = |(name, rules): (&ByteString, &Rules)| {
            find(rules, Permission::Allow).filter(|_| !patterns.prefixes_of(name).any(is_banned))
        };
        let mut literal = patterns.literal.iter().filter(|(_, rules)| !is_banned(rules));
        literal.find_map(allowing).or_else(|| patterns.prefixed.iter().find_map(allowing))
    }
}

impl Patterns {
    /// The rules of all patterns that match a name.
    fn matching<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Rules> {
        let exact = self.literal.get(name).filter(|_| name != WILDCARD);
        exact.into_iter().chain(self.literal.get(WILDCARD)).chain(self.prefixes_of(name))
    }

    fn prefixes_of<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Rules> {
        let lengths = self.prefix_lengths.range(..=name.len());
        lengths.filter_map(move |(length, _)| self.prefixed.get(name.get(..*length)?))
    }
}

fn rules_for<'a>(rules: &'a Rules, client: Client<'_>) -> impl Iterator<Item = &'a Rule> {
    let of = [rules.get(client.principal), rules.get(&EVERYONE)];
    let matching = of.into_iter().flatten().flatten();
    matching.filter(move |rule| rule.host.is_some_and(|host| host.matches(client.address)))
}

#[cfg(test)]
#[path = "acl_index_tests.rs"]
mod tests;
