//! Compares a schema on both sides, and copies its subjects with their ids and versions.

use std::collections::{HashMap, HashSet};

use klog_registry::{Definition, Reference, context_of, qualified};
use klog_schema::Schema;
use klog_schema::framing::SchemaId;
use klog_schema::limits::MAX_IMPORT_DEPTH;

use super::catalog::Catalog;
use super::{Purpose, SchemaFault};
use crate::error::MirrorError;
use crate::folder::{self, Versions};
use crate::job::{MirrorJob, Place, Side};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lookup {
    /// The target has the schema, or will get it.
    Present,
    /// The mirror cannot reach the schemas of a side.
    LeftOut,
    /// The source has schemas, but not this one.
    Unknown,
}

pub(crate) struct Import<'a> {
    job: &'a MirrorJob,
    purpose: Purpose,
    from: Catalog<'a>,
    to: Catalog<'a>,
    /// The target's subjects that were begun since [`Self::begin`]. Subjects may refer to each other.
    begun: HashMap<String, SubjectCopy>,
    has_added: bool,
}

/// The versions of a subject that are still to be copied, and those that the target had.
struct SubjectCopy {
    left: Versions,
    present: Versions,
}

impl<'a> Import<'a> {
    pub(crate) fn new(job: &'a MirrorJob, purpose: Purpose) -> Import<'a> {
        let [from, to] =
            [&job.registries.from, &job.registries.to].map(|it| Catalog::new(it.as_ref()));
        Import { job, purpose, from, to, begun: HashMap::new(), has_added: false }
    }

    fn is_backup(&self) -> bool {
        matches!(self.job.to, Place::Folder(_))
    }

    pub(crate) fn can_write(&self) -> bool {
        self.is_backup() || self.job.registries.to.is_some()
    }

    /// Subjects may have got versions since the last lookups.
    pub(crate) fn begin(&mut self) {
        self.begun.clear();
    }

    /// Reads the stored schemas of a side again if they lack one of the ids.
    pub(crate) async fn refresh(&mut self, ids: &HashSet<SchemaId>) -> Result<(), MirrorError> {
        let ids = Vec::from_iter(ids.iter().copied());
        self.from.refresh(self.job, Side::Source, &ids).await?;
        self.to.refresh(self.job, Side::Target, &ids).await
    }

    /// `usual` is the subject that is named after the topic, and `renamed` its name on the target.
    pub(crate) async fn id(
        &mut self,
        id: SchemaId,
        usual: &str,
        renamed: &str,
    ) -> Result<Lookup, SchemaFault> {
        if self.from.is_empty() || self.to.is_empty() && !self.can_write() {
            return Ok(Lookup::LeftOut);
        }
        let Some(definition) = self.from.definition(id, usual).await? else {
            return Ok(Lookup::Unknown);
        };
        let subjects = self.from.subjects_of(id, usual).await?;
        if self.purpose == Purpose::Verify || !self.can_write() {
            return match self.target_has(id, renamed, &definition).await? {
                true => {
                    let subject = subjects.first().map_or(usual, String::as_str);
                    self.compare_references(subject, &definition).await.map(|()| Lookup::Present)
                }
                false if self.purpose == Purpose::Verify => Err(SchemaFault::Missing(id)),
                false => Ok(Lookup::LeftOut),
            };
        }
        if subjects.iter().all(|it| context_of(it).is_empty()) {
            self.target_has(id, renamed, &definition).await?;
        }
        if subjects.is_empty() || subjects.iter().any(|it| it == usual) {
            self.subject(usual, renamed).await?;
        } else {
            for subject in subjects {
                self.subject(&subject, &subject).await?;
            }
        }
        if let (Place::Folder(path), Catalog::Stored(subjects)) = (&self.job.to, &self.to)
            && std::mem::take(&mut self.has_added)
        {
            folder::write_subjects(path, subjects).map_err(MirrorError::Folder)?;
            // Reading computes the GUIDs.
            self.to.refresh(self.job, Side::Target, &[id]).await?;
        }
        let is_there =
            self.purpose == Purpose::Plan || self.target_has(id, renamed, &definition).await?;
        is_there.then_some(Lookup::Present).ok_or(SchemaFault::Missing(id))
    }

    /// Refuses an id that the source does not show, unless it may be binary data or does no harm.
    pub(crate) async fn check_unknown(
        &self,
        id: SchemaId,
        usual: &str,
        is_framed: bool,
    ) -> Result<(), SchemaFault> {
        // A backup without a schema is better than none.
        if self.job.accept_loss || self.is_backup() && self.purpose != Purpose::Verify {
            return Ok(());
        }
        let is_id = is_framed || !self.from.versions(usual).await?.is_empty();
        let is_harmful = match self.to.definition(id, usual).await? {
            // A folder outlasts the deletion of a schema.
            Some(_) => !self.is_backup(),
            None => matches!(self.from, Catalog::Registry(_)),
        };
        if is_id && is_harmful { Err(SchemaFault::Unknown(id)) } else { Ok(()) }
    }

    /// # Errors
    /// If the id means another schema there.
    async fn target_has(
        &self,
        id: SchemaId,
        subject: &str,
        definition: &Definition,
    ) -> Result<bool, SchemaFault> {
        let Some(other) = self.to.definition(id, subject).await? else { return Ok(false) };
        self.are_alike(definition, &other)
            .await?
            .then_some(true)
            .ok_or(SchemaFault::OtherSchema(id))
    }

    /// Registries differ in the layout of the text that they store.
    async fn are_alike(&self, one: &Definition, other: &Definition) -> Result<bool, SchemaFault> {
        if one == other {
            return Ok(true);
        }
        if !one.has_rules_of(other)
            || !one.references.iter().all(|it| other.references.contains(it))
        {
            return Ok(false);
        }
        let imports = match (&self.from, &self.to) {
            (Catalog::Registry(client), _) | (_, Catalog::Registry(client)) => {
                client.imports("", &one.references).await?
            }
            _ => Vec::new(),
        };
        let [one, other] = [one, other].map(|it| {
            Some(Schema::parse(it.schema_type, &it.schema, &imports).ok()?.canonical(true))
        });
        Ok(one.is_some() && one == other)
    }

    /// Equal texts mean different schemas if their references do.
    async fn compare_references(
        &self,
        subject: &str,
        definition: &Definition,
    ) -> Result<(), SchemaFault> {
        let referred = |subject: &str, definition: &Definition| {
            let place = |it: &Reference| (qualified(context_of(subject), &it.subject), it.version);
            Vec::from_iter(definition.references.iter().map(place))
        };
        let (mut left, mut seen) = (referred(subject, definition), HashSet::new());
        while let Some((subject, version)) = left.pop() {
            if !seen.insert((subject.clone(), version)) {
                continue;
            }
            let original = self.from.versions(&subject).await?.remove(&version);
            match original.zip(self.to.versions(&subject).await?.remove(&version)) {
                Some((one, other))
                    if self.are_alike(&one.definition, &other.definition).await? =>
                {
                    left.extend(referred(&subject, &one.definition));
                }
                _ => return Err(SchemaFault::OtherVersion { subject, version }),
            }
        }
        Ok(())
    }

    /// Copies all versions to the subject `name`, and all subjects that they refer to.
    async fn subject(&mut self, subject: &str, name: &str) -> Result<(), SchemaFault> {
        let mut referred = Vec::new();
        self.versions(subject, name, i32::MAX, 0, &mut referred).await?;
        while let Some(next) = referred.pop() {
            self.versions(&next, &next, i32::MAX, 0, &mut referred).await?;
        }
        Ok(())
    }

    /// Copies the versions up to `last`, each after those that it refers to. Adds their subjects to
    /// `referred`.
    async fn versions(
        &mut self,
        subject: &str,
        name: &str,
        last: i32,
        depth: usize,
        referred: &mut Vec<String>,
    ) -> Result<(), SchemaFault> {
        if depth > MAX_IMPORT_DEPTH {
            return Ok(());
        }
        if !self.begun.contains_key(name) {
            let (present, left) =
                (self.to.versions(name).await?, self.from.versions(subject).await?);
            self.begun.insert(name.to_owned(), SubjectCopy { left, present });
        }
        while let Some(copy) = self.begun.get_mut(name)
            && let Some(next) = copy.left.first_entry().filter(|next| *next.key() <= last)
        {
            let (version, it) = next.remove_entry();
            let present = copy.present.remove(&version);
            for reference in &it.definition.references {
                let other = qualified(context_of(subject), &reference.subject);
                Box::pin(self.versions(&other, &other, reference.version, depth + 1, referred))
                    .await?;
                referred.push(other);
            }
            let has_id = self.target_has(SchemaId::Number(it.id), name, &it.definition).await?;
            match present {
                Some(other)
                    if has_id && self.are_alike(&it.definition, &other.definition).await? => {}
                // A folder follows a subject that was deleted and registered again.
                Some(_) if !self.is_backup() => {
                    return Err(SchemaFault::OtherVersion { subject: name.to_owned(), version });
                }
                _ if self.purpose == Purpose::Plan => {}
                _ => {
                    self.to.add(name, version, it).await?;
                    self.has_added = true;
                }
            }
        }
        Ok(())
    }
}
