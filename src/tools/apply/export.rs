//! Describes a cluster as a file that [`crate::Manifest`] reads.

use std::collections::BTreeMap;
use std::fmt;

use klog_auth::{Acl, PatternType};
use klog_client::{Admin, ClientError};
use klog_quota::{EntityType, QuotaEntity};
use regex::Regex;
use serde_json::{Value, json};

use crate::claims::topic_of;
use crate::state::{Section, State, Unreadable, Values};
use crate::tree::{Tree, leaf};
use crate::{DEFAULT, UNMANAGED};

/// The part of a cluster to export.
#[derive(Debug, Default)]
pub struct Selection {
    /// Only these topics with their ACLs.
    pub only: Option<TopicScope>,
    pub except: Vec<TopicScope>,
    /// Whether the file is only for this cluster.
    pub pins: bool,
}

/// A pattern for the names of topics.
#[derive(Clone, Debug)]
pub struct TopicScope {
    /// The pattern as typed. The file remembers it.
    pub text: String,
    /// The same pattern, anchored to whole names.
    pub regex: Regex,
}

/// A part of the cluster that the file lacks.
#[derive(Clone, Debug)]
pub enum Omission {
    HiddenTopics,
    HiddenSection { name: String, reason: Unreadable },
    Secret { key: String },
}

impl fmt::Display for Omission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Omission::HiddenTopics => f.write_str("any topic that this user may not describe"),
            Omission::HiddenSection { name, reason } => write!(f, "{name}: {reason}"),
            Omission::Secret { key } => write!(f, "{key}: it may be a secret"),
        }
    }
}

/// The topics, ACLs, quotas and configs of a cluster: sorted, without secrets and defaults.
pub struct Export {
    tree: Tree,
    pub omissions: Vec<Omission>,
}

impl Export {
    /// # Errors
    /// If the cluster does not answer, or refuses for another reason than a missing right.
    pub async fn read(admin: &Admin, selection: &Selection) -> Result<Export, ClientError> {
        let Selection { only, except, pins } = selection;
        let is_wanted = |name: &str| {
            only.iter().all(|it| it.regex.is_match(name))
                && !except.iter().any(|it| it.regex.is_match(name))
        };
        let mut state = State::read(admin, &is_wanted).await?;
        let mut topics = std::mem::take(&mut state.topics);
        topics.retain(|name, _| is_wanted(name) && !state.holds_state(name));
        state.topics = topics;
        if let Ok(Some(acls)) = &mut state.acls {
            acls.retain(|acl| topic_of(acl).map_or(only.is_none(), is_wanted));
        }
        let mut scope = only.as_ref().map(|scope| scope.text.clone());
        let mut omissions = Vec::new();
        if !admin.sees_all_topics().await? {
            omissions.push(Omission::HiddenTopics);
            // Else a user with more rights would prune the topics that this one cannot see.
            scope = Some(Vec::from_iter(state.topics.keys().map(|it| regex::escape(it))).join("|"));
        }
        let mut sections = Vec::from_iter(pins.then(|| leaf("cluster_id", &*state.cluster_id)));
        if !except.is_empty() {
            let all = Vec::from_iter(except.iter().map(|it| it.text.as_str()));
            sections.push(leaf("except_topics", all.join("|")));
        }
        sections.extend(self::sections(&state, scope, only.is_none(), &mut omissions));
        Ok(Export { tree: Tree::Map(sections), omissions })
    }

    pub fn yaml(&self) -> String {
        self.tree.yaml()
    }

    /// The export as a JSON object on one line.
    pub fn json(&self) -> String {
        self.tree.json()
    }
}

/// Only the file of a whole cluster has its configs and quotas.
fn sections(
    state: &State,
    scope: Option<String>,
    is_whole: bool,
    omissions: &mut Vec<Omission>,
) -> Vec<(String, Tree)> {
    let mut sections = Vec::new();
    if is_whole && let Some(values) = visible(&state.configs, "the cluster's configs", omissions) {
        sections.push(("configs".to_owned(), configs(values, omissions)));
    }
    sections.extend(scope.map(|scope| leaf("only_topics", scope)));
    let topics = state.topics.iter().map(|(name, topic)| {
        let mut fields = vec![
            leaf("partitions", topic.partitions),
            leaf("replication_factor", topic.replication_factor),
        ];
        match visible(&topic.configs, &format!("the configs of topic {name}"), omissions) {
            Some(values) if values.own.is_empty() => {}
            Some(values) => fields.push(("configs".to_owned(), configs(values, omissions))),
            None => fields.push(leaf("configs", UNMANAGED)),
        }
        (name.to_string(), Tree::Map(fields))
    });
    sections.push(("topics".to_owned(), Tree::Map(topics.collect())));
    if let Some(Some(all)) = visible(&state.acls, "the ACLs", omissions) {
        sections.push(("acls".to_owned(), acls(all)));
    }
    if is_whole && let Some(all) = visible(&state.quotas, "the quotas", omissions) {
        sections.push(("quotas".to_owned(), Tree::List(all.iter().map(quota).collect())));
    }
    sections
}

fn visible<'a, T>(
    section: &'a Section<T>,
    name: &str,
    omissions: &mut Vec<Omission>,
) -> Option<&'a T> {
    let hidden = |reason| Omission::HiddenSection { name: name.to_owned(), reason };
    section.as_ref().inspect_err(|reason| omissions.push(hidden(**reason))).ok()
}

fn configs(values: &Values, omissions: &mut Vec<Omission>) -> Tree {
    omissions.extend(values.secrets.iter().map(|key| Omission::Secret { key: key.clone() }));
    let typed = |text: &str| match serde_json::from_str::<Value>(text) {
        Ok(value @ (Value::Number(_) | Value::Bool(_))) if value.to_string().as_str() == text => {
            value
        }
        _ => text.into(),
    };
    Tree::Map(values.own.iter().map(|(key, value)| leaf(key, typed(value))).collect())
}

/// ACLs that only differ in their operation share an entry.
fn acls(all: &[Acl]) -> Tree {
    let mut entries: BTreeMap<_, Vec<&Acl>> = BTreeMap::new();
    for acl in all {
        let Acl { principal, resource, name, pattern, permission, host, .. } = acl;
        entries
            .entry((principal, resource, name, pattern, permission, host))
            .or_default()
            .push(acl);
    }
    let entries = entries.values().filter_map(|alike| {
        let acl = alike.first()?;
        let mut fields = vec![
            leaf(acl.permission.word(), acl.principal.to_string()),
            leaf("operations", Value::from_iter(alike.iter().map(|it| it.operation.word()))),
            leaf("resource", acl.target()),
        ];
        // The star at its end would be read as that of a prefix.
        if acl.pattern == PatternType::Literal && acl.name.len() > 1 && acl.name.ends_with('*') {
            fields.push(leaf("pattern", acl.pattern.word()));
        }
        if acl.host != "*" {
            fields.push(leaf("host", &*acl.host));
        }
        Some(Tree::Map(fields))
    });
    Tree::List(entries.collect())
}

fn quota((entity, quotas): (&QuotaEntity, &BTreeMap<String, f64>)) -> Tree {
    let parts = entity.pairs().into_iter().map(|(kind, name)| {
        let key = if kind == EntityType::ClientId { "client_id" } else { kind.name() };
        leaf(key, name.map_or(DEFAULT, |name| name))
    });
    let number = |value: f64| match value.fract() == 0.0 && value.abs() <= i64::MAX as f64 {
        true => json!(value as i64),
        false => json!(value),
    };
    Tree::Map(parts.chain(quotas.iter().map(|(key, value)| leaf(key, number(*value)))).collect())
}
