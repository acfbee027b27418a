//! The schemas of one side: from its registry, or else from the registry's topic and the file of a
//! folder.

use klog_registry::client::{RegistryClient, RegistryError, VersionChoice};
use klog_registry::records::{Change, VersionValue};
use klog_registry::{Definition, Mode, State, context_of};
use klog_schema::framing::SchemaId;

use crate::error::{MirrorError, is_denied};
use crate::folder::{self, Subjects, Versions};
use crate::job::{MirrorJob, Place, Side};
use crate::source::Source;

pub(crate) enum Catalog<'a> {
    Registry(&'a RegistryClient),
    /// Empty if the side has no schemas that the mirror can read.
    Stored(Subjects),
}

/// `None` for the registry's "not found".
fn found<T>(answer: Result<T, RegistryError>) -> Result<Option<T>, RegistryError> {
    match answer {
        Err(RegistryError::Refused { code: 40401..=40409, .. }) => Ok(None),
        other => other.map(Some),
    }
}

fn with_id(subjects: &Subjects, id: SchemaId) -> impl Iterator<Item = (&String, &VersionValue)> {
    let has_id = move |it: &&VersionValue| match id {
        SchemaId::Number(number) => it.id == number,
        SchemaId::Guid(guid) => it.guid.as_ref().and_then(|it| it.parse().ok()) == Some(guid),
    };
    subjects.iter().filter_map(move |(name, all)| Some((name, all.values().find(has_id)?)))
}

impl<'a> Catalog<'a> {
    pub(crate) fn new(registry: Option<&'a RegistryClient>) -> Catalog<'a> {
        registry.map_or(Catalog::Stored(Subjects::new()), Catalog::Registry)
    }

    pub(crate) fn is_empty(&self) -> bool {
        matches!(self, Catalog::Stored(subjects) if subjects.is_empty())
    }

    /// Reads stored schemas again, unless they include all `ids`.
    pub(crate) async fn refresh(
        &mut self,
        job: &MirrorJob,
        side: Side,
        ids: &[SchemaId],
    ) -> Result<(), MirrorError> {
        let Catalog::Stored(subjects) = self else { return Ok(()) };
        if ids.iter().all(|id| with_id(subjects, *id).next().is_some()) {
            return Ok(());
        }
        let mut state = State::default();
        if let Place::Folder(path) = job.place(side) {
            // A dry run has not created it.
            let Some(stored) = folder::read_subjects(path)? else { return Ok(()) };
            for (subject, versions) in stored {
                for (version, value) in versions {
                    let (subject, value) = (subject.clone(), Some(value.into()));
                    state.replay(Change::Version { subject, version, value });
                }
            }
        }
        let mut source = Source::open(job, side)?;
        source.skip_damage();
        match source.replay_registry(&mut state).await {
            Err(MirrorError::TopicRefused { source, .. }) if is_denied(&source) => {}
            other => other?,
        }
        for change in state.snapshot() {
            if let Change::Version { subject, version, value: Some(value) } = change {
                subjects.entry(subject).or_default().insert(version, *value);
            }
        }
        Ok(())
    }

    /// `subject` selects among contexts with the same id, as it does for a consumer.
    pub(crate) async fn definition(
        &self,
        id: SchemaId,
        subject: &str,
    ) -> Result<Option<Definition>, RegistryError> {
        match self {
            Catalog::Registry(client) => found(client.definition_for(id, subject).await),
            Catalog::Stored(subjects) => {
                let all = with_id(subjects, id).filter(|it| it.0.starts_with(context_of(subject)));
                let meant = all.min_by_key(|(name, _)| {
                    (name[context_of(name).len()..] != *subject, context_of(name))
                });
                Ok(meant.map(|(_, it)| it.definition.clone()))
            }
        }
    }

    pub(crate) async fn subjects_of(
        &self,
        id: SchemaId,
        subject: &str,
    ) -> Result<Vec<String>, RegistryError> {
        match (self, id) {
            (Catalog::Registry(client), SchemaId::Number(id)) => {
                client.subjects_for(id, subject).await
            }
            (Catalog::Registry(client), SchemaId::Guid(_)) => {
                Ok(client.subjects_of_guid(id).await?.into_iter().map(|it| it.0).collect())
            }
            (Catalog::Stored(all), _) => Ok(with_id(all, id).map(|it| it.0.clone()).collect()),
        }
    }

    /// Includes soft-deleted versions.
    pub(crate) async fn versions(&self, subject: &str) -> Result<Versions, RegistryError> {
        let client = match self {
            Catalog::Registry(client) => client,
            Catalog::Stored(all) => return Ok(all.get(subject).cloned().unwrap_or_default()),
        };
        let all = found(client.versions(subject, true).await)?.unwrap_or_default();
        let live = found(client.versions(subject, false).await)?.unwrap_or_default();
        let mut versions = Versions::new();
        for version in all {
            let it = client.version(subject, VersionChoice::Number(version), true).await?;
            let (id, definition, deleted) = (it.id, it.definition, !live.contains(&version));
            let value =
                VersionValue { id, guid: None, md5: None, timestamp: None, definition, deleted };
            versions.insert(version, value);
        }
        Ok(versions)
    }

    pub(crate) async fn add(
        &mut self,
        subject: &str,
        version: i32,
        it: VersionValue,
    ) -> Result<(), RegistryError> {
        let client = match self {
            Catalog::Registry(client) => client,
            Catalog::Stored(all) => {
                all.entry(subject.to_owned()).or_default().insert(version, it);
                return Ok(());
            }
        };
        let mode = client.mode(Some(subject)).await?.and_then(|it| it.parse().ok());
        client.set_mode(Some(subject), Mode::Import, true).await?;
        let registered =
            client.register(subject, &it.definition, false, [Some(it.id), Some(version)]).await;
        // IMPORT is from an interrupted run.
        match mode.filter(|mode| *mode != Mode::Import) {
            Some(mode) => client.set_mode(Some(subject), mode, false).await?,
            None => client.clear_mode(subject).await?,
        }
        registered?;
        if it.deleted {
            client.delete(subject, Some(version), false).await?;
        }
        Ok(())
    }
}
