//! Compares the files with the cluster. Pure: the result is a list of steps.

use std::collections::{BTreeMap, BTreeSet};

use klog_auth::{Acl, AclHost};
use klog_base::{Order as _, TopicName, count, is_secret};
use klog_client::{ConfigChange, ConfigOp, ConfigResource, NewTopic};
use klog_config::{BrokerConfig, nearest};
use klog_quota::QuotaEntity;

use crate::acl_syntax::check_wildcards;
use crate::claims::Section::{Configs, Quotas, Topics};
use crate::exclusion::IdleExclusion;
use crate::manifest::{self, Manifest, Placed};
use crate::risk;
use crate::state::{self, Section, State, Values};
use crate::step::{Action, Line, Step, Verb};
use crate::yaml::{Place, Problem, UnmanagedConfig};

/// Controllers with eligible leader replicas set this for the cluster, and refuse its removal.
const PERMANENT: &str = "min.insync.replicas";

#[derive(Default)]
pub struct Plan {
    pub cluster_id: String,
    pub steps: Vec<Step>,
    /// Any of these stops the whole plan.
    pub problems: Vec<Problem>,
    /// The parts that lack a right, each with the reason.
    pub skipped: Vec<String>,
    /// The number of things that only pruning would delete.
    pub kept: usize,
    /// Only in a plan that deletes topics.
    pub idle_exclusions: Vec<IdleExclusion>,
    pub(crate) prunes: bool,
}

impl Plan {
    pub(crate) fn make(manifest: &Manifest, state: &State, prunes: bool) -> Plan {
        let mut plan = Plan { cluster_id: state.cluster_id.clone(), prunes, ..Plan::default() };
        if let Some((id, place)) =
            manifest.cluster_id.as_ref().filter(|it| it.0 != state.cluster_id)
        {
            let text = format!("the file is for cluster {id}, but this is {}", state.cluster_id);
            plan.problems.push(place.problem(text));
            return plan;
        }
        if let Some((wanted, found)) =
            plan.both(&manifest.configs, &state.configs, "the cluster's configs")
        {
            plan.check_cluster_keys(wanted, found);
            let subject = Line::new(Verb::Change, "cluster", None);
            let is_claimed = manifest.claims.has(Configs, None);
            plan.configs(ConfigResource::Broker(None), &subject, (wanted, is_claimed), found);
        }
        for (name, (wanted, place)) in &manifest.topics {
            match state.topics.get(name) {
                None => plan.create_topic(name, wanted, place),
                Some(found) => plan.alter_topic(name, wanted, found, state.brokers),
            }
        }
        let mut deleted = Vec::new();
        for name in state.topics.keys().filter(|name| !manifest.topics.contains_key(*name)) {
            if !state.holds_state(name)
                && manifest.claims.has(Topics, Some(name))
                && plan.may_delete()
            {
                let line = Line::new(Verb::Delete, "topic", Some(name.to_string()));
                let line = line.with_loss(Some("deletes all its records".to_owned()));
                plan.add(Action::DeleteTopic(name.clone()), line, None);
                deleted.push(name);
            }
        }
        for pattern in manifest.claims.exclusions().filter(|_| !deleted.is_empty()) {
            if !state.topics.keys().any(|name| pattern.is_match(name)) {
                plan.idle_exclusions.push(IdleExclusion::new(pattern, &deleted));
            }
        }
        if let Some((wanted, found)) = plan.both(&manifest.acls, &state.acls, "the ACLs") {
            plan.acls(manifest, wanted, found.as_deref());
        }
        if let Some((wanted, found)) = plan.both(&manifest.quotas, &state.quotas, "the quotas") {
            let (no_wanted, no_found) = (Placed::new(), BTreeMap::new());
            let others = found.keys().filter(|_| manifest.claims.has(Quotas, None));
            for entity in BTreeSet::from_iter(wanted.keys().chain(others)) {
                let wanted = wanted.get(entity).unwrap_or(&no_wanted);
                plan.quotas(entity, wanted, found.get(entity).unwrap_or(&no_found));
            }
        }
        plan.steps.order_by_key(|step| step.action.rank());
        plan
    }

    pub fn changes(&self) -> usize {
        self.steps.iter().map(|step| step.lines.len()).sum()
    }

    /// The number of changes that can delete records.
    pub fn losses(&self) -> usize {
        self.steps.iter().flat_map(|step| &step.lines).filter(|line| line.deletes_records).count()
    }

    /// Both sides of a section, if the files have it and the cluster shows it.
    fn both<'a, W, F>(
        &mut self,
        wanted: &'a Option<W>,
        found: &'a Section<F>,
        name: &str,
    ) -> Option<(&'a W, &'a F)> {
        let wanted = wanted.as_ref()?;
        let found = found.as_ref().map_err(|right| self.skipped.push(format!("{name}: {right}")));
        Some((wanted, found.ok()?))
    }

    fn may_delete(&mut self) -> bool {
        self.kept += usize::from(!self.prunes);
        self.prunes
    }

    fn add(&mut self, action: Action, line: Line, place: Option<&Place>) {
        self.steps.push(Step {
            action,
            lines: vec![line],
            keys: Vec::new(),
            place: place.cloned(),
        });
    }

    fn create_topic(&mut self, name: &TopicName, wanted: &manifest::Topic, place: &Place) {
        let configs = wanted.configs.iter().flatten();
        let topic = NewTopic {
            partitions: wanted.partitions.as_ref().map(|(number, _)| *number),
            replication_factor: wanted.replication_factor.as_ref().map(|(number, _)| *number),
            configs: configs
                .clone()
                .map(|(key, (value, _))| (key.clone(), value.clone()))
                .collect(),
            ..NewTopic::new(name.clone())
        };
        let mut parts = Vec::from_iter(topic.partitions.map(|it| count(it, "partition")));
        parts.extend(topic.replication_factor.map(|it| count(it, "replica")));
        parts.extend(topic.configs.iter().map(|(key, value)| format!("{key}={value}")));
        let to = (!parts.is_empty()).then(|| parts.join(", "));
        self.steps.push(Step {
            action: Action::CreateTopic(topic),
            lines: vec![Line { to, ..Line::new(Verb::Create, "topic", Some(name.to_string())) }],
            keys: configs.map(|(key, (_, place))| (key.clone(), place.clone())).collect(),
            place: Some(place.clone()),
        });
    }

    fn alter_topic(
        &mut self,
        name: &TopicName,
        wanted: &manifest::Topic,
        found: &state::Topic,
        brokers: usize,
    ) {
        let subject = Line::new(Verb::Change, "topic", Some(name.to_string()));
        let line = |key, from: usize, to: usize, warning: &str| Line {
            warning: Some(warning.to_owned()),
            ..subject.of_key(key, Some(from.to_string()), Some(to.to_string()))
        };
        if let Some((number, place)) = &wanted.partitions {
            let (from, to) = (found.partitions, *number as usize);
            if to < from {
                let text =
                    format!("topic {name} has {from} partitions, and Kafka cannot remove any");
                self.problems.push(place.problem(text));
            } else if to > from {
                let warning = "new records of a key may go to another partition than earlier ones";
                let action = Action::AddPartitions(name.clone(), *number);
                self.add(action, line("partitions", from, to, warning), Some(place));
            }
        }
        if let Some((number, place)) = &wanted.replication_factor {
            let (from, to) = (found.replication_factor, *number as usize);
            if to != from && to > brokers {
                let brokers = count(brokers, "running broker");
                let text = format!("topic {name} cannot have {to} replicas on {brokers}");
                self.problems.push(place.problem(text));
            } else if to != from {
                let warning = match to > from {
                    true => "copies all its records; --throttle limits the rate",
                    false => "the topic survives the loss of fewer nodes",
                };
                let action = Action::Resize(name.clone(), to);
                self.add(action, line("replication_factor", from, to, warning), Some(place));
            }
        }
        // Without a config in the files, only pruning has a use for the topic's.
        if !self.prunes && found.configs.is_err() && wanted.configs.iter().flatten().count() == 0 {
            return;
        }
        let section = format!("the configs of topic {name}");
        if let Some((wanted, found)) = self.both(&wanted.configs, &found.configs, &section) {
            self.configs(ConfigResource::Topic(name.to_string()), &subject, (wanted, true), found);
        }
    }

    /// Brokers accept any name, because plugins have configs of their own. They hide the values of
    /// unknown names and of secrets, so that no later plan could compare them.
    fn check_cluster_keys(&mut self, wanted: &Placed<String, String>, found: &Values) {
        let known = BrokerConfig::known_names();
        for (key, (value, place)) in wanted.iter().filter(|(key, _)| !found.own.contains_key(*key))
        {
            let name = key.strip_prefix("listener.name.").and_then(|rest| rest.split_once('.'));
            let name = name.map_or(key.as_str(), |(_, name)| name);
            let (text, config) = if is_secret(key, value) {
                (
                    format!("{key} is a secret, which files do not hold"),
                    Some(UnmanagedConfig::Secret),
                )
            } else if known.contains(&name) {
                continue;
            } else if let Some(near) = nearest(name, known.iter().copied()) {
                (format!("unknown config {key}: did you mean {near}?"), None)
            } else {
                (format!("unknown config {key}"), Some(UnmanagedConfig::Unknown))
            };
            self.problems.push(Problem { config, ..place.problem(text) });
        }
    }

    fn configs(
        &mut self,
        resource: ConfigResource,
        subject: &Line,
        (wanted, is_claimed): (&Placed<String, String>, bool),
        found: &Values,
    ) {
        let (mut changes, mut lines, mut keys) = (Vec::new(), Vec::new(), Vec::new());
        for key in BTreeSet::from_iter(wanted.keys().chain(found.own.keys())) {
            let (own, to) = (found.own.get(key), wanted.get(key));
            let is_permanent = key == PERMANENT && resource == ConfigResource::Broker(None);
            match (own, to) {
                (Some(own), Some((to, _))) if is_same(own, to) => continue,
                (_, None) if is_permanent || !is_claimed || !self.may_delete() => continue,
                _ => keys.extend(to.map(|(_, place)| (key.clone(), place.clone()))),
            }
            let to = to.map(|(value, _)| value.clone());
            let loss = risk::loss(key, found.effective(key), to.as_deref());
            lines.push(subject.of_key(key, own.cloned(), to.clone()).with_loss(loss));
            let op = if to.is_some() { ConfigOp::Set } else { ConfigOp::Delete };
            changes.push(ConfigChange { name: key.clone(), op, value: to });
        }
        if !changes.is_empty() {
            let place = keys.first().map(|(_, place)| place.clone());
            self.steps.push(Step {
                action: Action::Configure(resource, changes),
                lines,
                keys,
                place,
            });
        }
    }

    fn acls(&mut self, manifest: &Manifest, wanted: &BTreeMap<Acl, Place>, found: Option<&[Acl]>) {
        let Some(found) = found else {
            let text = "the cluster checks no ACLs: its nodes need authorizer.class.name";
            return self.problems.extend(wanted.values().min().map(|place| place.problem(text)));
        };
        let found = BTreeSet::from_iter(found);
        let line = |verb, acl: &Acl| Line::new(verb, "acl", Some(acl.to_string()));
        for (acl, place) in wanted.iter().filter(|(acl, _)| !found.contains(acl)) {
            self.problems
                .extend(check_wildcards(acl).err().map(|it| place.problem(it.to_string())));
            match AclHost::parse(&acl.host) {
                Ok(_) => {
                    self.add(Action::CreateAcl(acl.clone()), line(Verb::Create, acl), Some(place))
                }
                Err(error) => self.problems.push(place.problem(error.to_string())),
            }
        }
        for acl in found.into_iter().filter(|acl| !wanted.contains_key(acl)) {
            if manifest.claims.has_acl(acl) && self.may_delete() {
                self.add(Action::DeleteAcl(acl.clone()), line(Verb::Delete, acl), None);
            }
        }
    }

    fn quotas(
        &mut self,
        entity: &QuotaEntity,
        wanted: &Placed<String, f64>,
        found: &BTreeMap<String, f64>,
    ) {
        let subject = Line::new(Verb::Change, "quota", Some(entity.to_string()));
        let (mut changes, mut lines) = (Vec::new(), Vec::new());
        for key in BTreeSet::from_iter(wanted.keys().chain(found.keys())) {
            let (from, to) = (found.get(key).copied(), wanted.get(key).map(|(value, _)| *value));
            if from != to && (to.is_some() || self.may_delete()) {
                let text = |value: Option<f64>| value.map(|value| value.to_string());
                lines.push(subject.of_key(key, text(from), text(to)));
                changes.push((key.clone(), to));
            }
        }
        if !changes.is_empty() {
            let place = wanted.values().map(|(_, place)| place.clone()).min();
            let action = Action::AlterQuotas(entity.clone(), changes);
            self.steps.push(Step { action, lines, keys: Vec::new(), place });
        }
    }
}

/// Brokers describe a value in their own spelling: `0.50` as `0.5`, `a, b` as `a,b`.
fn is_same(one: &str, other: &str) -> bool {
    let is_same_item = |(one, other): (&str, &str)| {
        let (one, other) = (one.trim(), other.trim());
        match (one.parse::<i64>(), other.parse::<i64>(), one.parse::<f64>(), other.parse::<f64>()) {
            (Ok(one), Ok(other), ..) => one == other,
            (.., Ok(one), Ok(other)) if one.is_finite() => one == other,
            _ if matches!(one, "true" | "false") => one.eq_ignore_ascii_case(other),
            _ => one == other,
        }
    };
    let (one, other) = (one.split(','), other.split(','));
    one.clone().count() == other.clone().count() && one.zip(other).all(is_same_item)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_compared_without_their_spelling() {
        for (one, other) in [("0.5", "0.50"), ("1.0", "1"), ("true", "True"), ("a,b", "a, b")] {
            assert!(is_same(one, other), "{one} and {other}");
        }
        for (one, other) in [("9007199254740993", "9007199254740992"), ("a,b", "a"), ("a", "A")] {
            assert!(!is_same(one, other), "{one} and {other}");
        }
    }
}
