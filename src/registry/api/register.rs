//! The requests that bring a schema: registration, lookup, and the check of compatibility.

use serde::Deserialize;
use serde_json::{Value, json};

use super::call::Call;
use super::{ApiError, Outcome};
use crate::imports::{context_of, qualified};
use crate::records::{Change, VersionValue};
use crate::state::Version;
use crate::{Definition, Level, Mode};
use klog_auth::Operation::{AlterConfigs, Describe, Write};
use klog_schema::limits::{MAX_IMPORTS, MAX_REASONS, MAX_SCHEMA_BYTES};
use klog_schema::{InvalidSchema, Schema};

#[derive(Deserialize)]
struct Submitted {
    #[serde(default)]
    id: Option<i32>,
    #[serde(default)]
    version: Option<i32>,
    #[serde(flatten)]
    definition: Definition,
}

/// A valid schema from a request.
struct Candidate {
    /// With the canonical text, and without references to `latest`.
    definition: Definition,
    parsed: Schema,
    normalize: bool,
    id: Option<i32>,
    version: Option<i32>,
}

/// Clients send `{}` or members that are null for annotations that they do not have.
fn is_blank(value: &Value) -> bool {
    match value {
        Value::Object(members) => members.values().all(is_blank),
        Value::Array(items) => items.is_empty(),
        other => other.is_null(),
    }
}

impl<'a> Call<'a> {
    fn candidate(&self, subject: &str) -> Result<Candidate, ApiError> {
        let body = self.request.body.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&self.request.body);
        let Submitted { id, version, mut definition } =
            serde_json::from_slice(body).map_err(|error| match error.is_data() {
                true => ApiError::InvalidDefinition(error.to_string().chars().take(300).collect()),
                false => ApiError::BadRequest(format!("the request is not JSON: {error}")),
            })?;
        if definition.references.len() > MAX_IMPORTS {
            return Err(InvalidSchema::TooManyImports.into());
        }
        for reference in &mut definition.references {
            let referred =
                self.subject(Describe, &qualified(context_of(subject), &reference.subject))?;
            let found = self.find(&referred, &reference.version.to_string(), reference.version > 0);
            let missing =
                |_| ApiError::MissingReference { subject: referred, version: reference.version };
            reference.version = found.map_err(missing)?.version;
        }
        let normalize =
            self.flag("normalize") || self.state.config(Some(subject)).normalize == Some(true);
        let parsed = self.state.parse(subject, &definition)?;
        if normalize {
            parsed.check_defaults()?;
        }
        definition.schema = parsed.canonical(normalize);
        definition.metadata.take_if(|it| is_blank(it));
        definition.rule_set.take_if(|it| is_blank(it));
        let [id, version] = [id, version].map(|number| number.filter(|it| *it > 0));
        Ok(Candidate { definition, parsed, normalize, id, version })
    }

    /// The latest version of the subject with the same schema. A candidate without annotations
    /// matches any: a serializer knows only the text.
    fn equal(&self, subject: &str, candidate: &Candidate, deleted: bool) -> Option<&'a Version> {
        let Candidate { definition: wanted, parsed, normalize, .. } = candidate;
        let fingerprint = wanted.fingerprint(parsed, *normalize);
        let versions = || {
            self.state.versions_of(subject).rev().filter(|it| {
                let Definition { metadata, rule_set, schema_type, .. } = &it.definition;
                (deleted || !it.deleted)
                    && *schema_type == wanted.schema_type
                    && (wanted.metadata.is_none() || wanted.metadata == *metadata)
                    && (wanted.rule_set.is_none() || wanted.rule_set == *rule_set)
                    && candidate.id.is_none_or(|id| id == it.id)
                    && candidate.version.is_none_or(|version| version == it.version)
            })
        };
        versions().find(|it| {
            it.definition == *wanted || self.state.fingerprint(it, *normalize) == Some(fingerprint)
        })
    }

    pub fn look_up(&self, subject: &str) -> Result<Outcome, ApiError> {
        let (subject, deleted) = (self.subject(Describe, subject)?, self.flag("deleted"));
        self.existing(&subject, deleted)?;
        let candidate = Candidate { id: None, version: None, ..self.candidate(&subject)? };
        let found = self.equal(&subject, &candidate, deleted).ok_or(ApiError::NoSuchSchema)?;
        Ok(self.describe(found)?.into())
    }

    pub fn register(&self, subject: &str) -> Result<Outcome, ApiError> {
        let subject = self.subject(Write, subject)?;
        let candidate = self.candidate(&subject)?;
        if let Some(known) = self.equal(&subject, &candidate, false) {
            return Ok(self.registered(known)?.into());
        }
        match (self.require_writable(Some(&subject))?, candidate.id) {
            (mode @ Mode::Import, None) => {
                return Err(ApiError::WrongMode { mode, action: "a registration without an id" });
            }
            // An id concerns all subjects: the highest one would leave none for them.
            (Mode::Import, Some(_)) => self.require(AlterConfigs, None)?,
            (mode, Some(_)) => {
                return Err(ApiError::WrongMode { mode, action: "a registration with an id" });
            }
            (_, None) => {
                let (level, reasons) = self.reasons(&subject, &candidate, None);
                if !reasons.is_empty() {
                    return Err(ApiError::Incompatible { subject, level, reasons });
                }
            }
        }
        self.check_storable(&subject, &candidate.definition)?;
        let (id, version) =
            (self.id_for(&subject, &candidate)?, self.version_for(&subject, &candidate)?);
        let (guid, definition) = (candidate.definition.guid().to_string(), candidate.definition);
        let value =
            Some(Box::new(VersionValue { id, guid: Some(guid), definition, deleted: false }));
        let change = Change::Version { subject: subject.clone(), version, value };
        let mut after = self.state.clone();
        after.replay(change.clone());
        let stored = after.version(&subject, version).expect("the change adds this version");
        Ok(Outcome::new(self.registered(stored)?, vec![change]))
    }

    fn registered(&self, version: &Version) -> Result<Value, ApiError> {
        match self.request.accepts_new_fields {
            true => self.describe(version),
            false => Ok(json!({ "id": version.id })),
        }
    }

    /// The stored text is not the submitted one, and must be readable too.
    fn check_storable(&self, subject: &str, definition: &Definition) -> Result<(), ApiError> {
        if definition.schema.len() > MAX_SCHEMA_BYTES {
            return Err(InvalidSchema::TooLarge.into());
        }
        self.state.parse(subject, definition)?;
        // An import also brings the versions that soft-deleted ones refer to.
        let is_import = self.state.mode(Some(subject)) == Mode::Import;
        for reference in &definition.references {
            let (subject, version) =
                (qualified(context_of(subject), &reference.subject), reference.version);
            if !is_import && self.state.version(&subject, version).is_none_or(|it| it.deleted) {
                return Err(ApiError::MissingReference { subject, version });
            }
        }
        Ok(())
    }

    /// One schema has one id in all subjects.
    fn id_for(&self, subject: &str, candidate: &Candidate) -> Result<i32, ApiError> {
        let Candidate { definition, parsed, normalize, .. } = candidate;
        let is_near = |it: &&Version| context_of(&it.subject) == context_of(subject);
        let Some(id) = candidate.id else {
            let mut same = self.state.with_guid(definition.guid()).filter(is_near);
            let known = same.find(|it| it.definition == *definition).map(|it| it.id);
            return known.or(self.state.highest_id().checked_add(1)).ok_or(ApiError::Exhausted);
        };
        let fingerprint = Some(definition.fingerprint(parsed, *normalize));
        match self.state.with_id(id).find(is_near) {
            Some(owner) if self.state.fingerprint(owner, *normalize) != fingerprint => {
                Err(ApiError::Taken { what: "id", number: id })
            }
            _ => Ok(id),
        }
    }

    fn version_for(&self, subject: &str, candidate: &Candidate) -> Result<i32, ApiError> {
        let latest = self.state.versions_of(subject).next_back().map_or(0, |it| it.version);
        let next = latest.checked_add(1).ok_or(ApiError::Exhausted)?;
        let given = candidate.version.unwrap_or(next);
        match (candidate.id, self.state.version(subject, given)) {
            (None, _) if given != next => Err(ApiError::NotNextVersion { given, next }),
            (Some(id), Some(owner)) if owner.id != id => {
                Err(ApiError::Taken { what: "version", number: given })
            }
            _ => Ok(given),
        }
    }

    /// Compares with one version, or else with those that the subject's level names.
    fn reasons(
        &self,
        subject: &str,
        new: &Candidate,
        only: Option<&Version>,
    ) -> (Level, Vec<String>) {
        let level = self.state.config(Some(subject)).compatibility_level.unwrap_or_default();
        let live = self.state.versions_of(subject).rev().filter(|it| !it.deleted);
        let earlier = match only {
            _ if level == Level::None => Vec::new(),
            Some(only) => vec![only],
            None => live.take(if level.is_transitive() { usize::MAX } else { 1 }).collect(),
        };
        let mut reasons = Vec::new();
        for Version { version, definition, .. } in earlier {
            let old = match self.state.parse(subject, definition) {
                Ok(old) => old,
                Err(error) => {
                    reasons
                        .push(format!("cannot parse version {version}: {}", ApiError::from(error)));
                    break;
                }
            };
            if level.is_backward() {
                let found = new.parsed.incompatibilities(&old).into_iter();
                reasons.extend(
                    found.map(|it| format!("the new schema cannot read version {version}: {it}")),
                );
            }
            if level.is_forward() {
                let found = old.incompatibilities(&new.parsed).into_iter();
                reasons.extend(
                    found.map(|it| format!("version {version} cannot read the new schema: {it}")),
                );
            }
            if !reasons.is_empty() {
                break;
            }
        }
        reasons.truncate(MAX_REASONS);
        (level, reasons)
    }

    pub fn check(&self, subject: &str, at: Option<&str>) -> Result<Outcome, ApiError> {
        let subject = self.subject(Describe, subject)?;
        let only = match at.map(|at| (self.find(&subject, at, false), at.parse::<i32>())) {
            None => None,
            Some((Err(ApiError::NoSuchSubject { .. }), Ok(version @ 1..))) => {
                return Err(ApiError::NoSuchVersion { version });
            }
            // Any schema may be the first of its subject.
            Some((Err(ApiError::NoSuchSubject { .. }), _)) => None,
            Some((found, _)) => Some(found?),
        };
        let (_, reasons) = self.reasons(&subject, &self.candidate(&subject)?, only);
        let mut body = json!({ "is_compatible": reasons.is_empty() });
        if self.flag("verbose") {
            body["messages"] = reasons.into();
        }
        Ok(body.into())
    }
}
