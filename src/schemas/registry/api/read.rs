//! Reads subjects, versions and ids. A client sees the subjects whose topics it may describe.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::call::{Call, decoded};
use super::{ApiError, Body, Outcome};
use crate::state::Version;
use crate::{annotations, context_of};
use klog_auth::Operation::Describe;
use klog_base::Order as _;

type Answer = Result<Outcome, ApiError>;

/// The bytes that the parameter `format` may add to a list: many small schemas can refer to a large one.
const MAX_LIST_GROWTH: usize = 32 << 20;

impl<'a> Call<'a> {
    /// The visible versions under the parameter `subjectPrefix`; `:*:` stands for all contexts.
    fn listed(&self) -> impl Iterator<Item = &'a Version> {
        let prefix = self.parameter("subjectPrefix").unwrap_or_default();
        let (in_any, own) = (prefix.strip_prefix(":*:"), self.qualified(prefix));
        let names_context = self.context.is_some() || prefix.starts_with(":.:");
        self.state.all().filter(move |it| {
            let name = &it.subject[context_of(&it.subject).len()..];
            in_any.map_or(it.subject.starts_with(&own), |rest| name.starts_with(rest))
                && (!names_context || it.context() == context_of(&own))
                && self.shows(it)
        })
    }

    /// Applies the parameters `deleted` and `deletedOnly`.
    fn lists(&self, is_deleted: bool) -> bool {
        match self.flag("deletedOnly") || self.flag("deleted_only") {
            true => is_deleted,
            false => !is_deleted || self.flag("deleted"),
        }
    }

    pub(crate) fn contexts(&self) -> Answer {
        let named = self.listed().map(|it| context_of(&it.subject).trim_matches(':'));
        let prefix =
            self.parameter("contextPrefix").unwrap_or_default().trim_start_matches([':', '.']);
        let all = named.filter(|it| !it.is_empty()).chain(["."]);
        Ok(self.page(BTreeSet::from_iter(all.filter(|it| it[1..].starts_with(prefix)))))
    }

    pub(crate) fn subjects(&self) -> Answer {
        let all: Vec<_> = self.listed().collect();
        let subjects = all.chunk_by(|a, b| a.subject == b.subject);
        let subjects = subjects.filter(|versions| self.lists(versions.iter().all(|it| it.deleted)));
        Ok(self.page(subjects.map(|versions| &*versions[0].subject)))
    }

    pub(crate) fn schemas(&self) -> Answer {
        let all: Vec<_> = self.listed().filter(|it| self.lists(it.deleted)).collect();
        let latest_only = self.flag("latestOnly");
        let groups = all.chunk_by(|a, b| latest_only && a.subject == b.subject);
        let has_rule = |it: &&&Version| {
            let mut rules = it.definition.rule_set.iter().flat_map(annotations::rules);
            self.parameter("ruleType")
                .is_none_or(|kind| kind.is_empty() || rules.any(|rule| rule["type"] == kind))
        };
        let mut aliases: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for name in self.state.configured().take_while(|_| self.flag("aliases")) {
            if let Some(meant) = self.alias_of(name) {
                aliases.entry(meant).or_default().push(name);
            }
        }
        let mut growth = 0;
        let shown = self.paged(groups.filter_map(<[_]>::last).filter(has_rule)).map(|it| {
            let mut body = self.describe(it)?;
            let text = body["schema"].as_str().unwrap_or_default();
            growth += text.len().saturating_sub(it.definition.schema.len());
            if growth > MAX_LIST_GROWTH {
                let text = "this format makes the list too long; use offset and limit";
                return Err(ApiError::BadRequest(text.to_owned()));
            }
            if let Some(names) = aliases.get(&*it.subject) {
                body["aliases"] = json!(names);
            }
            Ok::<_, ApiError>(body)
        });
        Ok(shown.collect::<Result<Value, _>>()?.into())
    }

    /// The visible versions with an id, the meant one first; never empty. Contexts may use the same
    /// id. Unless the request names one, the context with the parameter `subject` wins, then the
    /// default context, then the only one.
    fn with_id(&self, id: &str) -> Result<Vec<&'a Version>, ApiError> {
        let id = id.parse().map_err(|_| ApiError::NoSuchSchema)?;
        let hint = self.parameter("subject").unwrap_or_default();
        let subject = self.qualified(hint);
        let subject = self.alias_of(&subject).unwrap_or(subject);
        let (named, name) = subject.split_at(context_of(&subject).len());
        let has_name = |it: &Version| it.subject[it.context().len()..] == *name && self.shows(it);
        let all = || self.state.with_id(id);
        let mut contexts =
            BTreeSet::from_iter(all().filter(|it| has_name(it)).map(Version::context));
        if contexts.is_empty() {
            contexts.extend(all().map(Version::context));
        }
        let is_named = self.context.is_some() || hint.starts_with(":.:") || !named.is_empty();
        let context =
            contexts.first().filter(|_| !is_named && contexts.len() == 1).unwrap_or(&named);
        let mut found = self.visible(all().filter(|it| it.context() == *context))?;
        found.order_by_key(|it| (!has_name(it), it.sequence));
        let meant = &found[0].definition;
        let live = found.iter().position(|it| {
            !it.deleted && it.definition == *meant && has_name(it) == has_name(found[0])
        });
        found.swap(0, live.unwrap_or(0));
        Ok(found)
    }

    /// A hidden schema looks like a missing one: a GUID would confirm a guessed text.
    fn visible(
        &self,
        all: impl Iterator<Item = &'a Version>,
    ) -> Result<Vec<&'a Version>, ApiError> {
        let (shown, hidden): (Vec<_>, Vec<_>) = all.partition(|it| self.shows(it));
        if shown.is_empty() {
            // The audit log gets the refusal.
            let first =
                hidden.first().filter(|it| self.require(Describe, Some(&it.subject)).is_ok());
            return first.map(|it| vec![*it]).ok_or(ApiError::NoSuchSchema);
        }
        Ok(shown)
    }

    /// The visible versions with a GUID, those in the context of the path first.
    fn with_guid(&self, guid: &str) -> Result<Vec<&'a Version>, ApiError> {
        let guid = guid.parse().map_err(|_| ApiError::NoSuchSchema)?;
        let (mut found, context) = (self.visible(self.state.with_guid(guid))?, self.qualified(""));
        found.order_by_key(|it| (it.context() != context, it.sequence));
        Ok(found)
    }

    pub(crate) fn ids_of_guid(&self, guid: &str) -> Answer {
        let ids = BTreeSet::from_iter(self.with_guid(guid)?.iter().map(|it| (it.context(), it.id)));
        Ok(self.page(ids.into_iter().map(|(context, id)| {
            let context = if context.is_empty() { "." } else { context.trim_matches(':') };
            json!({ "context": context, "id": id })
        })))
    }

    pub(crate) fn by_id(&self, id: &str) -> Answer {
        let mut body = self.definition_of(self.with_id(id)?[0])?;
        if self.flag("fetchMaxId") {
            body["maxId"] = self.state.highest_id().into();
        }
        Ok(body.into())
    }

    pub(crate) fn by_guid(&self, guid: &str) -> Answer {
        Ok(self.definition_of(self.with_guid(guid)?[0])?.into())
    }

    pub(crate) fn text_by_id(&self, id: &str) -> Answer {
        Ok(Outcome { body: Body::Text(self.text_of(self.with_id(id)?[0])?), changes: Vec::new() })
    }

    pub(crate) fn subjects_of_id(&self, id: &str) -> Answer {
        let versions = self.with_id(id)?.into_iter().filter(|it| self.lists(it.deleted));
        Ok(self.page(BTreeSet::from_iter(versions.map(|it| &*it.subject))))
    }

    pub(crate) fn versions_of_id(&self, id: &str) -> Answer {
        let versions = self.with_id(id)?.into_iter().filter(|it| self.lists(it.deleted));
        Ok(self.page(versions.map(|it| json!({ "subject": &*it.subject, "version": it.version }))))
    }

    pub(crate) fn versions(&self, subject: &str) -> Answer {
        let all = self.existing(&self.subject(Describe, subject)?, self.lists(true))?;
        let signed = self.flag("deletedAsNegative");
        let number = |it: &&Version| {
            if signed && it.deleted { it.version.saturating_neg() } else { it.version }
        };
        Ok(self.page(all.iter().filter(|it| self.lists(it.deleted)).map(number)))
    }

    fn named(&self, subject: &str, at: &str) -> Result<&'a Version, ApiError> {
        self.in_any_context(subject, &|subject| self.find(subject, at, self.flag("deleted")))
    }

    pub(crate) fn version(&self, subject: &str, at: &str) -> Answer {
        Ok(self.describe(self.named(subject, at)?)?.into())
    }

    pub(crate) fn text(&self, subject: &str, at: &str) -> Answer {
        let body = Body::Text(self.text_of(self.named(subject, at)?)?);
        Ok(Outcome { body, changes: Vec::new() })
    }

    pub(crate) fn referrers(&self, subject: &str, at: &str) -> Answer {
        let version = self.find(&self.subject(Describe, subject)?, at, true)?;
        let referrers = self.state.referrers_of(version).filter(|it| !it.deleted && self.shows(it));
        Ok(self.page(BTreeSet::from_iter(referrers.map(|it| it.id))))
    }

    /// The latest version whose metadata has each parameter `key` with its `value`.
    pub(crate) fn latest_with_metadata(&self, subject: &str) -> Answer {
        let all = self.existing(&self.subject(Describe, subject)?, self.flag("deleted"))?;
        let has = |it: &Version, (key, value): (&str, &str)| {
            let Some(metadata) = &it.definition.metadata else { return false };
            // Python's client escapes these parameters twice.
            let twice = decoded(key).ok().zip(decoded(value).ok());
            metadata["properties"][key] == value
                || twice.is_some_and(|(key, value)| metadata["properties"][key] == value)
        };
        let wanted = || self.parameters("key").zip(self.parameters("value"));
        let found = all.iter().rfind(|it| wanted().all(|pair| has(it, pair)));
        Ok(self.describe(found.ok_or(ApiError::NoSuchSchema)?)?.into())
    }
}
