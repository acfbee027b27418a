//! The content of a registry. Only [`State::replay`] changes it, and a copy costs nothing, so a
//! request works on one state without a lock.

use std::sync::{Arc, OnceLock};

use imbl::{OrdMap, OrdSet};

use super::definition::Fingerprint;
use super::imports::{self, Unresolved, context_of, qualified};
use super::records::{Change, VersionValue};
use super::settings::Config;
use super::{Definition, Level, Mode};
use klog_schema::Schema;
use klog_schema::framing::Guid;

/// A subject and a version.
type Place = (Arc<str>, i32);

/// One version of a subject.
#[derive(Clone, Debug)]
pub(super) struct Version {
    pub subject: Arc<str>,
    pub version: i32,
    pub id: i32,
    pub guid: Guid,
    pub deleted: bool,
    pub definition: Definition,
    /// Without and with normalization; `None` if the schema does not parse. Replay parses nothing.
    fingerprints: [OnceLock<Option<Fingerprint>>; 2],
}

#[derive(Clone, Debug, Default)]
pub struct State {
    versions: OrdMap<Place, Arc<Version>>,
    by_id: OrdSet<(i32, Place)>,
    by_guid: OrdSet<([u8; 16], Place)>,
    /// A version, and one that refers to it.
    referrers: OrdSet<(Place, Place)>,
    configs: OrdMap<Option<String>, Config>,
    modes: OrdMap<Option<String>, Mode>,
    highest_id: i32,
}

fn first_place() -> Place {
    (Arc::default(), i32::MIN)
}

impl Version {
    fn place(&self) -> Place {
        (self.subject.clone(), self.version)
    }

    fn referred(&self) -> impl Iterator<Item = Place> {
        let references = self.definition.references.iter();
        references.map(|it| (qualified(context_of(&self.subject), &it.subject).into(), it.version))
    }

    pub fn to_change(&self, deleted: bool) -> Change {
        let (guid, definition) = (Some(self.guid.to_string()), self.definition.clone());
        let value = Some(Box::new(VersionValue { id: self.id, guid, definition, deleted }));
        Change::Version { subject: self.subject.to_string(), version: self.version, value }
    }
}

impl State {
    pub fn replay(&mut self, change: Change) {
        match change {
            Change::Version { subject, version, value } => {
                let subject: Arc<str> = subject.into();
                self.remove(&(subject.clone(), version));
                let Some(value) = value else { return };
                let VersionValue { id, guid, definition, deleted } = *value;
                let guid = guid.and_then(|it| it.parse().ok()).unwrap_or_else(|| definition.guid());
                let fingerprints = Default::default();
                self.insert(Version {
                    subject,
                    version,
                    id,
                    guid,
                    deleted,
                    definition,
                    fingerprints,
                });
            }
            Change::Config { subject, value: Some(it) } => drop(self.configs.insert(subject, it)),
            Change::Config { subject, value: None } => drop(self.configs.remove(&subject)),
            Change::Mode { subject, value: Some(it) } => drop(self.modes.insert(subject, it)),
            Change::Mode { subject, value: None } => drop(self.modes.remove(&subject)),
            Change::DeleteSubject { subject, version } => {
                let live =
                    self.versions_of(&subject).filter(|it| it.version <= version && !it.deleted);
                let deleted: Vec<_> =
                    live.map(|it| Version { deleted: true, ..it.clone() }).collect();
                deleted.into_iter().for_each(|it| self.insert(it));
            }
            Change::ClearSubject { subject } => {
                let is_meant =
                    |it: &&Version| subject.as_ref().is_none_or(|one| **one == *it.subject);
                let cleared =
                    self.all().filter(|it| it.deleted).filter(is_meant).map(Version::place);
                cleared.collect::<Vec<_>>().iter().for_each(|place| self.remove(place));
            }
            Change::HighestId(id) => self.highest_id = self.highest_id.max(id),
        }
    }

    fn insert(&mut self, version: Version) {
        self.highest_id = self.highest_id.max(version.id);
        self.by_id.insert((version.id, version.place()));
        self.by_guid.insert((version.guid.0, version.place()));
        self.referrers.extend(version.referred().map(|referred| (referred, version.place())));
        self.versions.insert(version.place(), Arc::new(version));
    }

    fn remove(&mut self, place: &Place) {
        let Some(version) = self.versions.remove(place) else { return };
        self.by_id.remove(&(version.id, place.clone()));
        self.by_guid.remove(&(version.guid.0, place.clone()));
        for referred in version.referred() {
            self.referrers.remove(&(referred, place.clone()));
        }
    }

    /// The number of versions, with soft-deleted ones.
    pub fn version_count(&self) -> usize {
        self.versions.len()
    }

    /// The highest id that a schema has had.
    pub fn highest_id(&self) -> i32 {
        self.highest_id
    }

    /// By subject and version. Like all lookups here, it includes soft-deleted versions.
    pub(super) fn all(&self) -> impl Iterator<Item = &Version> {
        self.versions.values().map(|it| &**it)
    }

    /// The oldest first.
    pub(super) fn versions_of(
        &self,
        subject: &str,
    ) -> impl DoubleEndedIterator<Item = &Version> + use<'_> {
        let subject: Arc<str> = subject.into();
        self.versions.range((subject.clone(), i32::MIN)..=(subject, i32::MAX)).map(|(_, it)| &**it)
    }

    pub(super) fn version(&self, subject: &str, version: i32) -> Option<&Version> {
        self.versions.get(&(subject.into(), version)).map(|it| &**it)
    }

    fn indexed<'a, K: Ord + Clone + 'a>(
        &'a self,
        index: &'a OrdSet<(K, Place)>,
        key: K,
    ) -> impl Iterator<Item = &'a Version> {
        let entries = index.range((key.clone(), first_place())..).take_while(move |it| it.0 == key);
        entries.filter_map(|(_, place)| self.versions.get(place)).map(|it| &**it)
    }

    /// In all contexts: each context of Confluent's registry counts its ids from 1.
    pub(super) fn with_id(&self, id: i32) -> impl Iterator<Item = &Version> {
        self.indexed(&self.by_id, id)
    }

    pub(super) fn with_guid(&self, guid: Guid) -> impl Iterator<Item = &Version> {
        self.indexed(&self.by_guid, guid.0)
    }

    pub(super) fn referrers_of(&self, version: &Version) -> impl Iterator<Item = &Version> {
        self.indexed(&self.referrers, version.place())
    }

    pub(super) fn own_config(&self, subject: Option<&str>) -> Option<Config> {
        self.configs.get(&subject.map(str::to_owned)).copied()
    }

    /// The config that applies; it always has a level.
    pub(super) fn config(&self, subject: Option<&str>) -> Config {
        let default = Config { compatibility_level: Some(Level::default()), normalize: None };
        let [own, global] = [subject, None].map(|it| self.own_config(it).unwrap_or_default());
        own.or(global).or(default)
    }

    pub(super) fn own_mode(&self, subject: Option<&str>) -> Option<Mode> {
        self.modes.get(&subject.map(str::to_owned)).copied()
    }

    /// The mode that applies.
    pub(super) fn mode(&self, subject: Option<&str>) -> Mode {
        match self.own_mode(None).unwrap_or_default() {
            Mode::ReadonlyOverride => Mode::ReadonlyOverride,
            global => self.own_mode(subject).unwrap_or(global),
        }
    }

    /// Parses a definition for a subject, with the versions that it refers to.
    pub(super) fn parse(&self, subject: &str, it: &Definition) -> Result<Schema, Unresolved> {
        let find = |subject: &str, version| Some(&self.version(subject, version)?.definition);
        let imports = imports::collect(context_of(subject), &it.references, find)?;
        Schema::parse(it.schema_type, &it.schema, &imports).map_err(Unresolved::Invalid)
    }

    pub(super) fn fingerprint(&self, of: &Version, normalize: bool) -> Option<Fingerprint> {
        *of.fingerprints[usize::from(normalize)].get_or_init(|| {
            let parsed = self.parse(&of.subject, &of.definition).ok()?;
            Some(of.definition.fingerprint(&parsed, normalize))
        })
    }
}
