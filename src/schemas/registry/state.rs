//! The content of a registry. Only [`State::replay`] changes it, and a copy costs nothing, so a
//! request works on one state without a lock.

use std::sync::{Arc, OnceLock};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use imbl::{OrdMap, OrdSet};

use super::definition::Fingerprint;
use super::imports::{self, Unresolved, context_of, qualified};
use super::records::{Change, VersionValue};
use super::settings::Config;
use super::words::Words;
use super::{Definition, Level, Mode};
use klog_schema::framing::Guid;
use klog_schema::{InvalidSchema, Schema, StepBudget};

/// The context whose settings apply where no others do.
const GLOBAL_CONTEXT: &str = ":.__GLOBAL:";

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
    pub timestamp: Option<i64>,
    /// The position among all versions in the topic. The first version with an id owns it.
    pub sequence: u64,
    words: OnceLock<Words>,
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
    configs: OrdMap<Option<String>, Arc<Config>>,
    modes: OrdMap<Option<String>, Mode>,
    highest_id: i32,
    sequence: u64,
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

    fn guids(&self) -> Vec<Guid> {
        match &self.definition {
            Definition { metadata: None, rule_set: None, .. } => vec![self.guid],
            annotated => vec![self.guid, annotated.guid(), annotated.json_guid()],
        }
    }

    pub(crate) fn context(&self) -> &str {
        context_of(&self.subject)
    }

    pub(crate) fn words(&self) -> &Words {
        self.words.get_or_init(|| Words::of(&self.definition.schema))
    }

    pub(crate) fn to_change(&self, deleted: bool) -> Change {
        let value = Some(Box::new(VersionValue {
            deleted,
            ..VersionValue::new(self.id, self.guid, self.definition.clone())
        }));
        Change::Version { subject: self.subject.to_string(), version: self.version, value }
    }
}

impl VersionValue {
    pub(super) fn new(id: i32, guid: Guid, definition: Definition) -> VersionValue {
        let md5 = (guid != definition.guid()).then(|| STANDARD.encode(guid.0));
        VersionValue {
            id,
            guid: Some(guid.to_string()),
            md5,
            timestamp: None,
            definition,
            deleted: false,
        }
    }
}

/// The keys of the settings that apply to a subject or a context, the strongest first.
fn scopes(subject: Option<&str>) -> [Option<&str>; 4] {
    [subject, subject.map(context_of).filter(|it| !it.is_empty()), None, Some(GLOBAL_CONTEXT)]
}

impl State {
    /// Describes a record of another registry that klog cannot serve as it was meant.
    pub(super) fn warning_about(&self, change: &Change) -> Option<String> {
        match change {
            Change::Version { subject, value: Some(new), .. } => {
                let other = self.with_id(new.id).find(|it| it.context() == context_of(subject))?;
                (other.definition.schema != new.definition.schema).then(|| format!(
"id {} has different schemas in the subjects {:?} and {subject:?}; a request without a subject gets the earlier one", new.id, other.subject))
            }
            Change::Config { subject, value: Some(config) } if !config.unsupported.is_empty() => {
                let keys = Vec::from_iter(config.unsupported.keys());
                let scope =
                    subject.as_ref().map_or("the registry".to_owned(), |it| format!("{it:?}"));
                Some(format!("ignoring the unsupported settings {keys:?} of {scope}"))
            }
            _ => None,
        }
    }

    pub fn replay(&mut self, change: Change) {
        match change {
            Change::Version { subject, version, value } => {
                let subject: Arc<str> = subject.into();
                let before = self.version(&subject, version).map(|it| (it.id, it.sequence));
                self.remove(&(subject.clone(), version));
                let Some(value) = value else { return };
                let VersionValue { id, guid, md5, timestamp, definition, deleted } = *value;
                let md5 = || Some(Guid(STANDARD.decode(md5?).ok()?.try_into().ok()?));
                let guid = guid
                    .and_then(|it| it.parse().ok())
                    .or_else(md5)
                    .unwrap_or_else(|| definition.guid());
                self.sequence += 1;
                let sequence = before.filter(|it| it.0 == id).map_or(self.sequence, |it| it.1);
                let fingerprints = Default::default();
                self.insert(Version {
                    subject,
                    version,
                    id,
                    guid,
                    deleted,
                    definition,
                    timestamp,
                    sequence,
                    words: OnceLock::new(),
                    fingerprints,
                });
            }
            Change::Config { subject, value: Some(it) } => {
                drop(self.configs.insert(subject, it.into()))
            }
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
                let is_meant = |it: &&Version| {
                    subject.as_ref().is_none_or(|one| **one == *it.subject || one == it.context())
                };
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
        self.by_guid.extend(version.guids().iter().map(|guid| (guid.0, version.place())));
        self.referrers.extend(version.referred().map(|referred| (referred, version.place())));
        self.versions.insert(version.place(), Arc::new(version));
    }

    fn remove(&mut self, place: &Place) {
        let Some(version) = self.versions.remove(place) else { return };
        self.by_id.remove(&(version.id, place.clone()));
        for guid in version.guids() {
            self.by_guid.remove(&(guid.0, place.clone()));
        }
        for referred in version.referred() {
            self.referrers.remove(&(referred, place.clone()));
        }
    }

    /// The number of versions, with soft-deleted ones.
    pub fn version_count(&self) -> usize {
        self.versions.len()
    }

    /// A record for each version, with soft-deleted ones.
    pub fn snapshot(&self) -> impl Iterator<Item = Change> {
        self.all().map(|it| it.to_change(it.deleted))
    }

    /// The highest id that a schema has had.
    pub fn highest_id(&self) -> i32 {
        self.highest_id
    }

    /// By subject and version. Like all lookups here, it includes soft-deleted versions.
    pub(super) fn all(&self) -> impl Iterator<Item = &Version> {
        self.versions.values().map(|it| &**it)
    }

    /// The named contexts, as `:.name:`.
    pub(super) fn contexts(&self) -> impl Iterator<Item = &str> {
        let from = |start: String| {
            let later = self.versions.range((Arc::from(start), i32::MIN)..).map(|(_, it)| it);
            later
                .take_while(|it| it.subject.starts_with(":."))
                .map(|it| it.context())
                .find(|it| !it.is_empty())
        };
        // A semicolon is the letter after a colon.
        std::iter::successors(from(":.".to_owned()), move |it| {
            from(format!("{};", &it[..it.len() - 1]))
        })
    }

    /// The subjects that have a config of their own.
    pub(super) fn configured(&self) -> impl Iterator<Item = &str> {
        self.configs.keys().filter_map(Option::as_deref)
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

    pub(super) fn own_config(&self, subject: Option<&str>) -> Option<&Config> {
        self.configs.get(&subject.map(str::to_owned)).map(|it| &**it)
    }

    /// The config that applies; it always has a level.
    pub(super) fn config(&self, subject: Option<&str>) -> Config {
        let layers = scopes(subject).into_iter().filter_map(|it| self.own_config(it));
        let mut config = layers.fold(Config::default(), Config::or);
        config.compatibility_level.get_or_insert(Level::default());
        config.alias = self.own_config(subject).and_then(|it| it.alias.clone());
        config
    }

    pub(super) fn own_mode(&self, subject: Option<&str>) -> Option<Mode> {
        self.modes.get(&subject.map(str::to_owned)).copied()
    }

    /// The mode that applies.
    pub(super) fn mode(&self, subject: Option<&str>) -> Mode {
        let modes = || scopes(subject).into_iter().filter_map(|it| self.own_mode(it));
        modes().find(|it| *it == Mode::ReadonlyOverride).or(modes().next()).unwrap_or_default()
    }

    /// Parses a definition for a subject, with the versions that it refers to.
    pub(super) fn parse(
        &self,
        subject: &str,
        it: &Definition,
        budget: &StepBudget,
    ) -> Result<Schema, Unresolved> {
        if !budget.spend_bytes(it.schema.len()) {
            return Err(Unresolved::Invalid(InvalidSchema::TooManyImports));
        }
        let find = |subject: &str, version| {
            let found = &self.version(subject, version)?.definition;
            budget.spend_bytes(found.schema.len()).then_some(found)
        };
        let imports = imports::collect(context_of(subject), &it.references, find)?;
        Schema::parse(it.schema_type, &it.schema, &imports).map_err(Unresolved::Invalid)
    }

    pub(super) fn fingerprint(
        &self,
        of: &Version,
        normalize: bool,
        budget: &StepBudget,
    ) -> Option<Fingerprint> {
        let cell = &of.fingerprints[usize::from(normalize)];
        if let Some(known) = cell.get() {
            return *known;
        }
        match self.parse(&of.subject, &of.definition, budget) {
            Err(_) if budget.left() == 0 => None,
            // An import may still bring the reference.
            Err(Unresolved::Missing { .. }) => None,
            parsed => {
                *cell.get_or_init(|| Some(of.definition.fingerprint(&parsed.ok()?, normalize)))
            }
        }
    }
}
