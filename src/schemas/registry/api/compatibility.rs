//! Checks a new schema against the earlier versions of its subject.

use std::collections::BTreeSet;

use serde_json::json;

use super::call::{Call, HIDDEN_DETAILS};
use super::candidate::Candidate;
use super::{ApiError, Outcome};
use crate::annotations::property;
use crate::state::Version;
use crate::{Definition, Level};
use klog_auth::Operation::Describe;
use klog_schema::limits::MAX_REASONS;

fn reserved(definition: &Definition) -> BTreeSet<&str> {
    let names = property(&definition.metadata, "confluent:reserved").unwrap_or_default();
    names.split(',').map(str::trim).filter(|it| !it.is_empty()).collect()
}

/// A reserved name stays reserved, and no field has it.
fn reservation_faults(new: &Candidate, latest: Option<&Version>) -> Vec<String> {
    let names = reserved(&new.definition);
    let dropped =
        latest.iter().flat_map(|it| reserved(&it.definition)).filter(|it| !names.contains(it));
    let used = new.parsed.field_names().into_iter().filter(|it| names.contains(it.as_str()));
    let dropped = dropped.map(|it| format!("the new schema no longer reserves the field {it}"));
    dropped.chain(used.map(|it| format!("the new schema has the reserved field {it}"))).collect()
}

impl Call<'_> {
    /// Refuses the faults that only stored and imported schemas may have.
    pub(crate) fn check_new(&self, subject: &str, new: &Candidate) -> Result<(), ApiError> {
        if !new.normalize && self.state.config(Some(subject)).validate_new_schemas == Some(false) {
            return Ok(());
        }
        new.parsed
            .check_defaults()
            .map_err(|error| self.redacted(subject, &new.definition, error.into()))
    }

    /// Compares with one version, or else with those that the subject's level names.
    pub(crate) fn reasons(
        &self,
        subject: &str,
        new: &Candidate,
        only: Option<&Version>,
    ) -> (Level, Vec<String>) {
        let config = self.state.config(Some(subject));
        let level = config.compatibility_level.unwrap_or_default();
        let in_group = |it: &&Version| {
            let Some(key) = &config.compatibility_group else { return true };
            property(&it.definition.metadata, key) == property(&new.definition.metadata, key)
        };
        let live = || self.state.versions_of(subject).rev().filter(|it| !it.deleted);
        let earlier = match only {
            _ if level == Level::None => Vec::new(),
            Some(_) => Vec::from_iter(only.filter(in_group)),
            None => live()
                .filter(in_group)
                .take(if level.is_transitive() { usize::MAX } else { 1 })
                .collect(),
        };
        let mut reasons = Vec::new();
        for Version { version, definition, .. } in earlier {
            let old = match self.parse(subject, definition) {
                Ok(old) => old,
                Err(error) => {
                    reasons.push(format!("cannot parse version {version}: {error}"));
                    break;
                }
            };
            if level.is_backward() {
                let found = new.parsed.incompatibilities_within(&old, self.budget).into_iter();
                reasons.extend(
                    found.map(|it| format!("the new schema cannot read version {version}: {it}")),
                );
            }
            if level.is_forward() {
                let found = old.incompatibilities_within(&new.parsed, self.budget).into_iter();
                reasons.extend(
                    found.map(|it| format!("version {version} cannot read the new schema: {it}")),
                );
            }
            if !reasons.is_empty() {
                if ![definition, &new.definition].iter().all(|it| self.shows_imports(subject, it)) {
                    reasons = vec![format!("version {version} differs; {HIDDEN_DETAILS}")];
                }
                break;
            }
        }
        if config.validate_fields == Some(true) {
            reasons.extend(reservation_faults(new, only.or(live().next())));
        }
        reasons.truncate(MAX_REASONS);
        (level, reasons)
    }

    pub(crate) fn check(&self, subject: &str, at: Option<&str>) -> Result<Outcome, ApiError> {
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
        let candidate = self.candidate(&subject)?;
        if self.equal(&subject, &candidate, false).is_none() {
            self.check_new(&subject, &candidate)?;
        }
        let (_, reasons) = self.reasons(&subject, &candidate, only);
        let mut body = json!({ "is_compatible": reasons.is_empty() });
        if self.flag("verbose") {
            body["messages"] = reasons.into();
        }
        Ok(body.into())
    }
}
