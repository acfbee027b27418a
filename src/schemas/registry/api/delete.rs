//! Deletes versions and subjects. A soft delete hides a version, but its id stays readable; only a
//! soft-deleted version can be deleted permanently.

use serde_json::Value;

use super::call::Call;
use super::{ApiError, Outcome};
use crate::records::Change;
use crate::state::Version;
use klog_auth::Operation::{AlterConfigs, Delete};
use klog_base::Order as _;

impl Call<'_> {
    pub(crate) fn delete_version(&self, subject: &str, at: &str) -> Result<Outcome, ApiError> {
        let (subject, is_permanent) = (self.subject(Delete, subject)?, self.flag("permanent"));
        let is_number = at.parse::<u32>().is_ok();
        let found = self.find(&subject, at, is_permanent || is_number)?;
        let version = found.version;
        self.require_writable(Some(&subject))?;
        let mut changes = match (is_permanent, found.deleted) {
            (false, true) => return Err(ApiError::VersionSoftDeleted { version }),
            (true, false) => return Err(ApiError::VersionNotSoftDeleted { version }),
            (false, false) => self.soft_delete(found),
            (true, true) => self.tombstones(&[found]),
        };
        self.require_unreferenced(&[found], is_permanent)?;
        let is_last = self
            .state
            .versions_of(&subject)
            .all(|it| (it.deleted && !is_permanent) || it.version == version);
        if is_last {
            changes.extend(self.without_settings(&subject, is_permanent));
        }
        Ok(Outcome::new(version.into(), changes))
    }

    pub(crate) fn delete_subject(&self, subject: &str) -> Result<Outcome, ApiError> {
        let (subject, is_permanent) = (self.subject(Delete, subject)?, self.flag("permanent"));
        let mut versions = self.existing(&subject, true)?;
        self.require_writable(Some(&subject))?;
        let latest = versions.iter().rfind(|it| !it.deleted).map(|it| it.version);
        let mut changes = match (is_permanent, latest) {
            (false, None) => return Err(ApiError::SubjectSoftDeleted { subject }),
            (true, Some(_)) => return Err(ApiError::SubjectNotSoftDeleted { subject }),
            (false, Some(version)) => {
                versions.retain(|it| !it.deleted);
                // Compaction keeps only the last such record, so it must cover the earlier ones.
                let highest = self.state.versions_of(&subject).next_back();
                let version = highest.map_or(version, |it| it.version);
                vec![Change::DeleteSubject { subject: subject.clone(), version }]
            }
            (true, None) => self.tombstones(&versions),
        };
        self.require_unreferenced(&versions, is_permanent)?;
        changes.extend(self.without_settings(&subject, is_permanent));
        Ok(Outcome::new(Value::from_iter(versions.iter().map(|it| it.version)), changes))
    }

    /// A context exists through its subjects, so only its settings are left to delete.
    pub(crate) fn delete_context(&self) -> Result<Outcome, ApiError> {
        self.require(AlterConfigs, None)?;
        let context = self.qualified("");
        if self.state.all().any(|it| it.context() == context) {
            return Err(ApiError::ContextNotEmpty);
        }
        self.require_writable(Some(&context))?;
        Ok(Outcome::new(serde_json::json!({}), self.without_settings(&context, true).collect()))
    }

    /// Records with the id of a soft-deleted referrer stay readable, so it keeps its references.
    /// `versions` are sorted, and of one subject.
    fn require_unreferenced(&self, versions: &[&Version], for_good: bool) -> Result<(), ApiError> {
        for version in versions {
            let goes_too = |it: &Version| {
                it.subject == version.subject
                    && versions.binary_search_by_key(&it.version, |it| it.version).is_ok()
            };
            let mut referrers = self.state.referrers_of(version);
            if let Some(by) = referrers.find(|it| (for_good || !it.deleted) && !goes_too(it)) {
                let (subject, version) = (version.subject.to_string(), version.version);
                return Err(ApiError::Referenced {
                    subject,
                    version,
                    by: self.shows(by).then_some(by.id),
                });
            }
        }
        Ok(())
    }

    /// If an inherited id has two schemas, the earlier record owns it. The later ones are written
    /// again, so that compaction keeps this order.
    fn soft_delete(&self, version: &Version) -> Vec<Change> {
        let is_later =
            |it: &&Version| it.context() == version.context() && it.sequence > version.sequence;
        let mut later = Vec::from_iter(self.state.with_id(version.id).filter(is_later));
        later.retain(|it| it.definition != version.definition);
        later.order_by_key(|it| it.sequence);
        [version.to_change(true)]
            .into_iter()
            .chain(later.iter().map(|it| it.to_change(it.deleted)))
            .collect()
    }

    fn tombstones(&self, versions: &[&Version]) -> Vec<Change> {
        let tombstone = |it: &&Version| Change::Version {
            subject: it.subject.to_string(),
            version: it.version,
            value: None,
        };
        let highest = Change::HighestId(self.state.highest_id());
        std::iter::once(highest).chain(versions.iter().map(tombstone)).collect()
    }

    /// A subject loses its mode with its last live version, and its config with the last of all.
    fn without_settings(&self, name: &str, for_good: bool) -> impl Iterator<Item = Change> + use<> {
        let subject = || Some(name.to_owned());
        let config = self.state.own_config(Some(name)).filter(|_| for_good);
        let config = config.map(|_| Change::Config { subject: subject(), value: None });
        let mode = self.state.own_mode(Some(name));
        config.into_iter().chain(mode.map(|_| Change::Mode { subject: subject(), value: None }))
    }
}
