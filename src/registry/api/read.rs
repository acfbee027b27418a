//! Reads subjects, versions and ids. A client sees the subjects whose topics it may describe.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::call::{Call, decoded};
use super::{ApiError, Body, Outcome};
use crate::imports::{context_of, qualified};
use crate::state::Version;
use klog_auth::Operation::Describe;

type Answer = Result<Outcome, ApiError>;

impl<'a> Call<'a> {
    /// The visible versions under the parameter `subjectPrefix`; `:*:` stands for all contexts.
    fn listed(&self) -> impl Iterator<Item = &'a Version> {
        let prefix = self.parameter("subjectPrefix").unwrap_or_default();
        let (in_any, own) = (prefix.strip_prefix(":*:"), qualified("", prefix));
        self.state.all().filter(move |it| {
            let name = &it.subject[context_of(&it.subject).len()..];
            in_any.map_or(it.subject.starts_with(&own), |rest| name.starts_with(rest))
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

    pub fn contexts(&self) -> Answer {
        let named = self.listed().map(|it| context_of(&it.subject).trim_matches(':'));
        Ok(self.page(BTreeSet::from_iter(named.filter(|it| !it.is_empty()).chain(["."]))))
    }

    pub fn subjects(&self) -> Answer {
        let all: Vec<_> = self.listed().collect();
        let subjects = all.chunk_by(|a, b| a.subject == b.subject);
        let subjects = subjects.filter(|versions| self.lists(versions.iter().all(|it| it.deleted)));
        Ok(self.page(subjects.map(|versions| &*versions[0].subject)))
    }

    pub fn schemas(&self) -> Answer {
        let all: Vec<_> = self.listed().filter(|it| self.lists(it.deleted)).collect();
        let latest_only = self.flag("latestOnly");
        let groups = all.chunk_by(|a, b| latest_only && a.subject == b.subject);
        let shown = self.paged(groups.filter_map(<[_]>::last)).map(|it| self.describe(it));
        Ok(shown.collect::<Result<Value, _>>()?.into())
    }

    /// The visible versions with an id; never empty. The parameter `subject` selects the context.
    fn with_id(&self, id: &str) -> Result<Vec<&'a Version>, ApiError> {
        let id = id.parse().map_err(|_| ApiError::NoSuchSchema)?;
        let wanted = context_of(self.parameter("subject").unwrap_or_default());
        let mut contexts = self.state.with_id(id).map(|it| context_of(&it.subject));
        let has_wanted = self.state.with_id(id).any(|it| context_of(&it.subject) == wanted);
        let context = if has_wanted || !wanted.is_empty() { Some(wanted) } else { contexts.next() };
        self.visible(self.state.with_id(id).filter(|it| Some(context_of(&it.subject)) == context))
    }

    fn visible(
        &self,
        all: impl Iterator<Item = &'a Version>,
    ) -> Result<Vec<&'a Version>, ApiError> {
        let (shown, hidden): (Vec<_>, Vec<_>) = all.partition(|it| self.shows(it));
        if shown.is_empty() {
            let first = hidden.first().ok_or(ApiError::NoSuchSchema)?;
            // The audit log gets the name of the subject; the client does not.
            return self.require(Describe, Some(&first.subject)).map(|()| vec![*first]).map_err(
                |_| {
                    let resource = "the topic of a subject with this schema".to_owned();
                    ApiError::Forbidden { right: format!("{Describe:?}"), resource }
                },
            );
        }
        Ok(shown)
    }

    pub fn by_id(&self, id: &str) -> Answer {
        let mut body = self.definition_of(self.with_id(id)?[0])?;
        if self.flag("fetchMaxId") {
            body["maxId"] = self.state.highest_id().into();
        }
        Ok(body.into())
    }

    pub fn by_guid(&self, guid: &str) -> Answer {
        let guid = guid.parse().map_err(|_| ApiError::NoSuchSchema)?;
        Ok(self.definition_of(self.visible(self.state.with_guid(guid))?[0])?.into())
    }

    pub fn text_by_id(&self, id: &str) -> Answer {
        Ok(Outcome { body: Body::Text(self.text_of(self.with_id(id)?[0])?), changes: Vec::new() })
    }

    pub fn subjects_of_id(&self, id: &str) -> Answer {
        let versions = self.with_id(id)?.into_iter().filter(|it| self.lists(it.deleted));
        Ok(self.page(BTreeSet::from_iter(versions.map(|it| &*it.subject))))
    }

    pub fn versions_of_id(&self, id: &str) -> Answer {
        let versions = self.with_id(id)?.into_iter().filter(|it| self.lists(it.deleted));
        Ok(self.page(versions.map(|it| json!({ "subject": &*it.subject, "version": it.version }))))
    }

    pub fn versions(&self, subject: &str) -> Answer {
        let all = self.existing(&self.subject(Describe, subject)?, self.lists(true))?;
        Ok(self.page(all.iter().filter(|it| self.lists(it.deleted)).map(|it| it.version)))
    }

    fn named(&self, subject: &str, at: &str) -> Result<&'a Version, ApiError> {
        self.find(&self.subject(Describe, subject)?, at, self.flag("deleted"))
    }

    pub fn version(&self, subject: &str, at: &str) -> Answer {
        Ok(self.describe(self.named(subject, at)?)?.into())
    }

    pub fn text(&self, subject: &str, at: &str) -> Answer {
        let body = Body::Text(self.text_of(self.named(subject, at)?)?);
        Ok(Outcome { body, changes: Vec::new() })
    }

    pub fn referrers(&self, subject: &str, at: &str) -> Answer {
        let version = self.find(&self.subject(Describe, subject)?, at, true)?;
        let referrers = self.state.referrers_of(version).filter(|it| !it.deleted);
        Ok(self.page(BTreeSet::from_iter(referrers.map(|it| it.id))))
    }

    /// The latest version whose metadata has each parameter `key` with its `value`.
    pub fn latest_with_metadata(&self, subject: &str) -> Answer {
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
