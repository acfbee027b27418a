//! Registers a schema: chooses its id and its version.

use serde_json::{Value, json};

use super::call::Call;
use super::candidate::Candidate;
use super::{ApiError, Outcome};
use crate::annotations::{VERSION, is_too_large, property};
use crate::records::{Change, VersionValue};
use crate::state::Version;
use crate::words::Words;
use crate::{Definition, Mode, context_of, qualified};
use klog_auth::Operation::{AlterConfigs, Describe, Write};
use klog_schema::InvalidSchema;
use klog_schema::limits::MAX_SCHEMA_BYTES;

impl Call<'_> {
    pub(crate) fn register(&self, subject: &str) -> Result<Outcome, ApiError> {
        let subject = self.subject(Write, subject)?;
        // The answer and the reasons show earlier versions, and an ACL can deny only Describe.
        self.require(Describe, Some(&subject))?;
        let mut candidate = self.candidate(&subject)?;
        let is_descriptor = candidate.is_descriptor;
        if let Some(known) = self.equal(&subject, &candidate, false) {
            return Ok(self.registered(known, is_descriptor)?.into());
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
            (_, None) if candidate.wants_tags => return Err(ApiError::TagEdit),
            // Forcing has the effect of the level NONE, and so needs the right to set that.
            (_, None) if self.flag("force") => {
                self.require(AlterConfigs, Some(&subject))?;
                self.check_new(&subject, &candidate)?;
            }
            (_, None) => {
                self.check_new(&subject, &candidate)?;
                let (level, reasons) = self.reasons(&subject, &candidate, None);
                if !reasons.is_empty() {
                    return Err(ApiError::Incompatible { subject, level, reasons });
                }
            }
        }
        self.check_storable(&subject, &candidate.definition)?;
        let version = self.version_for(&subject, &candidate)?;
        let metadata = candidate.definition.metadata.as_mut().filter(|_| candidate.id.is_none());
        if let Some(stated) = metadata.and_then(|it| it.get_mut("properties")?.get_mut(VERSION)) {
            *stated = version.to_string().into();
        }
        let value = Some(Box::new(self.value_for(&subject, candidate)?));
        let change = Change::Version { subject: subject.clone(), version, value };
        let mut after = self.state.clone();
        after.replay(change.clone());
        let stored = after.version(&subject, version).expect("the change adds this version");
        // The id of a replaced version stays used.
        let highest = self
            .state
            .version(&subject, version)
            .map(|_| Change::HighestId(self.state.highest_id()));
        Ok(Outcome::new(
            self.registered(stored, is_descriptor)?,
            highest.into_iter().chain([change]).collect(),
        ))
    }

    fn registered(&self, version: &Version, descriptor: bool) -> Result<Value, ApiError> {
        // A serializer learns from the response which rules the version has inherited.
        let Definition { metadata, rule_set, .. } = &version.definition;
        match self.request.accepts_new_fields || metadata.is_some() || rule_set.is_some() {
            true => self.describe_as(version, descriptor),
            false => Ok(json!({ "id": version.id })),
        }
    }

    fn check_storable(&self, subject: &str, definition: &Definition) -> Result<(), ApiError> {
        if definition.schema.len() > MAX_SCHEMA_BYTES {
            return Err(InvalidSchema::TooLarge.into());
        }
        if definition.metadata.iter().chain(&definition.rule_set).any(is_too_large) {
            return Err(ApiError::LargeAnnotations);
        }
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

    /// One schema has one id, text and GUID in all subjects of a context. Hidden subjects do not
    /// count: their id would confirm a guessed schema, and their text may have comments.
    fn value_for(&self, subject: &str, candidate: Candidate) -> Result<VersionValue, ApiError> {
        let Candidate { definition, parsed, normalize, id, .. } = candidate;
        let (guid, context) = (definition.guid(), context_of(subject));
        let fingerprint = Some(definition.fingerprint(&parsed, normalize));
        let is_same = |it: &Version| {
            it.definition == definition
                || (it.definition.has_annotations_of(&definition)
                    && self.state.fingerprint(it, normalize, self.budget) == fingerprint)
        };
        let owner = |id| {
            self.state.with_id(id).filter(|it| it.context() == context).min_by_key(|it| it.sequence)
        };
        if let Some(id) = id {
            return match owner(id).is_none_or(is_same) {
                true => Ok(VersionValue::new(id, guid, definition)),
                false => Err(ApiError::Taken { what: "id", number: id }),
            };
        }
        let name = Words::of(&parsed.record_name(&[0]).unwrap_or_default());
        let known = self.state.with_guid(guid).chain(self.state.all()).find(|it| {
            it.definition.schema_type == definition.schema_type
                && it.words().may_contain(&name)
                && it.context() == context
                && self.shows(it)
                && is_same(it)
                && property(&it.definition.metadata, VERSION)
                    == property(&definition.metadata, VERSION)
                && owner(it.id).is_some_and(is_same)
        });
        if let Some(known) = known {
            return Ok(VersionValue::new(known.id, known.guid, known.definition.clone()));
        }
        let id = self.state.highest_id().checked_add(1).ok_or(ApiError::Exhausted)?;
        Ok(VersionValue::new(id, guid, definition))
    }

    fn version_for(&self, subject: &str, candidate: &Candidate) -> Result<i32, ApiError> {
        let latest = self.state.versions_of(subject).next_back().map_or(0, |it| it.version);
        let next = latest.checked_add(1).ok_or(ApiError::Exhausted)?;
        let given = candidate.version.unwrap_or(next);
        match (candidate.id, self.state.version(subject, given)) {
            (None, _) if given != next => Err(ApiError::NotNextVersion { given, next }),
            (Some(id), Some(owner))
                if owner.id != id
                    && (!owner.deleted || self.state.referrers_of(owner).next().is_some()) =>
            {
                Err(ApiError::Taken { what: "version", number: given })
            }
            _ => Ok(given),
        }
    }
}
