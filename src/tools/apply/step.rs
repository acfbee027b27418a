//! The steps of a plan, with the lines that describe them.

use klog_auth::Acl;
use klog_base::{TopicName, ms_text};
use klog_client::{ConfigChange, ConfigResource, NewTopic};
use klog_quota::QuotaEntity;
use serde::Serialize;

use crate::yaml::Place;

/// One request to the cluster.
pub(crate) enum Action {
    Configure(ConfigResource, Vec<ConfigChange>),
    CreateTopic(NewTopic),
    Resize(TopicName, usize),
    AddPartitions(TopicName, i32),
    AlterQuotas(QuotaEntity, Vec<(String, Option<f64>)>),
    CreateAcl(Acl),
    DeleteTopic(TopicName),
    DeleteAcl(Acl),
}

impl Action {
    /// The order of execution. New ACLs precede the deletion of old ones, so that no client is
    /// locked out in between. Old ACLs go last, because the other steps may need them.
    pub(crate) fn rank(&self) -> u8 {
        match self {
            Action::Configure(ConfigResource::Broker(_), _) => 0,
            Action::CreateTopic(_) => 1,
            Action::Resize(..) => 2,
            Action::AddPartitions(..) => 3,
            Action::Configure(..) => 4,
            Action::AlterQuotas(..) => 5,
            Action::CreateAcl(_) => 6,
            Action::DeleteTopic(_) => 7,
            Action::DeleteAcl(_) => 8,
        }
    }

    /// Whether both can be part of one batch.
    pub(crate) fn goes_with(&self, other: &Action) -> bool {
        self.rank() == other.rank()
    }
}

pub struct Step {
    pub(crate) action: Action,
    /// At least one.
    pub lines: Vec<Line>,
    /// The configs that the step sets, to find the line of one that the cluster refuses.
    pub(crate) keys: Vec<(String, Place)>,
    /// `None` for a deletion.
    pub(crate) place: Option<Place>,
}

impl Step {
    /// For example `create topic orders`.
    pub fn summary(&self) -> String {
        let verb = match self.action {
            Action::CreateTopic(_) | Action::CreateAcl(_) => "create",
            Action::DeleteTopic(_) | Action::DeleteAcl(_) => "delete",
            Action::Configure(..) => "change the configs of",
            Action::Resize(..) => "change the replicas of",
            Action::AddPartitions(..) => "add partitions to",
            Action::AlterQuotas(..) => "change the",
        };
        format!("{verb} {}", self.lines.first().map(Line::subject).unwrap_or_default())
    }
}

#[derive(Serialize, Clone, Copy, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum Verb {
    Create,
    Change,
    Delete,
}

/// A change as people and scripts see it.
#[derive(Serialize, Clone)]
pub struct Line {
    pub change: Verb,
    /// `cluster`, `topic`, `acl` or `quota`.
    pub kind: &'static str,
    pub name: Option<String>,
    pub key: Option<String>,
    pub from: Option<String>,
    pub to: Option<String>,
    pub deletes_records: bool,
    pub warning: Option<String>,
}

impl Line {
    pub(crate) fn new(change: Verb, kind: &'static str, name: Option<String>) -> Line {
        let (key, from, to, warning) = (None, None, None, None);
        Line { change, kind, name, key, from, to, deletes_records: false, warning }
    }

    /// The line for one value of the same subject.
    pub(crate) fn of_key(&self, key: &str, from: Option<String>, to: Option<String>) -> Line {
        let change = match (&from, &to) {
            (None, _) => Verb::Create,
            (_, None) => Verb::Delete,
            _ => Verb::Change,
        };
        Line { change, key: Some(key.to_owned()), from, to, ..self.clone() }
    }

    pub(crate) fn with_loss(self, loss: Option<String>) -> Line {
        Line { deletes_records: loss.is_some(), warning: loss, ..self }
    }

    fn subject(&self) -> String {
        match (self.kind, self.name.as_deref().unwrap_or_default()) {
            ("cluster", _) => "the cluster".to_owned(),
            ("quota", name) => format!("quotas of {name}"),
            ("acl", name) => format!("ACL {name}"),
            (kind, name) => format!("{kind} {name}"),
        }
    }

    /// For example `topic orders: partitions 3 -> 6`.
    pub fn text(&self) -> String {
        let is_time = self.key.as_ref().is_some_and(|key| key.ends_with(".ms"));
        let shown = |value: &String| match value.parse() {
            Ok(ms) if is_time => ms_text(ms),
            _ if value.is_empty() => "\"\"".to_owned(),
            _ => value.clone(),
        };
        let values = Vec::from_iter(self.from.iter().chain(&self.to).map(shown)).join(" -> ");
        match &self.key {
            Some(key) => format!("{}: {key} {values}", self.subject()),
            None if values.is_empty() => self.subject(),
            None => format!("{}: {values}", self.subject()),
        }
    }
}
