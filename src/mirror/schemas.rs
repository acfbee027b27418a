//! Copies the schemas that records use, with their ids, before the records.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use klog_base::TopicName;
use klog_record::Record;
use klog_registry::client::{Registered, RegistryClient, RegistryError, VersionChoice};
use klog_registry::{Definition, Mode};
use klog_schema::framing::{self, KEY_HEADER, SchemaId, VALUE_HEADER};

use crate::batches::decode;
use crate::error::{MirrorError, Transient};
use crate::job::{MirrorJob, MirrorNote};
use crate::target::Access;
use crate::topic::{Piece, Topic};

/// Binary data may look like ids. Keys or values with so many that the source's registry lacks, and
/// none that it has, are such data.
const UNKNOWN_IDS: usize = 200;

pub struct Registries {
    pub from: RegistryClient,
    pub to: RegistryClient,
}

/// The reason why records would decode differently on the target.
#[derive(Debug, thiserror::Error)]
pub enum SchemaFault {
    #[error(transparent)]
    Registry(#[from] RegistryError),
    #[error("id {0} is another schema in the target's registry")]
    OtherSchema(SchemaId),
    #[error("version {version} of subject {subject} is another schema in the target's registry")]
    OtherVersion { subject: String, version: i32 },
    #[error("the target's registry lacks schema {0}")]
    Missing(SchemaId),
}

/// The schemas of one attempt.
pub struct Schemas<'a> {
    job: &'a MirrorJob,
    access: Access,
    /// Whether records need no word about their schemas.
    is_settled: bool,
    seen_topics: BTreeSet<TopicName>,
    /// Each id that was looked up, and whether the source's registry has it.
    ids: std::collections::HashMap<SchemaId, bool>,
    /// The unknown ids of a topic's keys and of its values, until a known one comes.
    unknown: BTreeMap<TopicName, [Option<usize>; 2]>,
}

/// `None` for the registry's "not found".
fn found<T>(answer: Result<T, RegistryError>) -> Result<Option<T>, RegistryError> {
    match answer {
        Err(RegistryError::Refused { code: 40401..=40409, .. }) => Ok(None),
        other => other.map(Some),
    }
}

/// The ids of the key's schema and of the value's.
fn ids_in(record: &Record) -> [Option<SchemaId>; 2] {
    [(KEY_HEADER, &record.key), (VALUE_HEADER, &record.value)].map(|(header, bytes)| {
        let named = record.headers.iter().rfind(|it| *it.key == *header.as_bytes());
        let in_header = named.and_then(|it| framing::split_header(it.value.as_deref()?));
        in_header.or_else(|| framing::split_prefix(bytes.as_deref()?)).map(|(id, _)| id)
    })
}

impl<'a> Schemas<'a> {
    /// With [`Access::Inspect`], a schema that the target lacks is a failure.
    pub fn new(job: &'a MirrorJob, access: Access, topics: &[Topic]) -> Schemas<'a> {
        let is_settled =
            job.is_one_cluster() || topics.iter().any(|it| *it.name == *TopicName::SCHEMAS);
        let (seen_topics, ids, unknown) = Default::default();
        Schemas { job, access, is_settled, seen_topics, ids, unknown }
    }

    /// Without registries, only looks at the first batch of each topic, for a note.
    pub async fn carry(&mut self, pieces: &[Piece]) -> Result<(), MirrorError> {
        for Piece { partition, batches, .. } in pieces.iter().filter(|it| !it.batches.is_empty()) {
            let topic = &partition.0;
            let is_first =
                !self.seen_topics.contains(topic) && self.seen_topics.insert(topic.clone());
            let Some(registries) = &self.job.registries else {
                let records =
                    (is_first && !self.is_settled).then(|| decode(&batches[0]).ok()).flatten();
                if records.iter().flatten().any(|it| ids_in(it) != [None; 2]) {
                    (self.job.on_note)(MirrorNote::SchemasLeftOut { topic: topic.clone() });
                }
                continue;
            };
            let failed = |fault: SchemaFault| match fault {
                SchemaFault::Registry(ref error) if error.is_outage() => {
                    Transient::Registry { cause: fault.into() }.into()
                }
                _ => MirrorError::Schemas { topic: topic.clone(), source: fault.into() },
            };
            let mut import = Import { registries, access: self.access, subjects: HashSet::new() };
            let name = self.job.source_name(topic);
            for batch in batches {
                for record in decode(batch)? {
                    for (field, id) in ids_in(&record).into_iter().enumerate() {
                        let Some(id) = id else { continue };
                        let unknown =
                            &mut self.unknown.entry(topic.clone()).or_insert([Some(0); 2])[field];
                        if !self.ids.contains_key(&id)
                            && unknown.is_none_or(|count| count < UNKNOWN_IDS)
                        {
                            let subject = format!("{name}-{}", ["key", "value"][field]);
                            let is_known = import.id(id, subject).await.map_err(failed)?;
                            if !is_known {
                                (self.job.on_note)(MirrorNote::SchemasUnknown {
                                    topic: topic.clone(),
                                });
                            }
                            self.ids.insert(id, is_known);
                            *unknown = unknown.map(|count| count + 1);
                        }
                        unknown.take_if(|_| self.ids.get(&id) == Some(&true));
                    }
                }
            }
        }
        Ok(())
    }
}

struct Import<'a> {
    registries: &'a Registries,
    access: Access,
    /// Subjects that were begun. References may form a circle.
    subjects: HashSet<String>,
}

impl Import<'_> {
    /// Copies the subjects that have a schema. A GUID does not lead to them, so `usual` stands in.
    /// Returns whether the source has the schema.
    async fn id(&mut self, id: SchemaId, usual: String) -> Result<bool, SchemaFault> {
        let from = &self.registries.from;
        let Some(definition) = found(from.definition(id).await)? else { return Ok(false) };
        if self.target_has(id, &definition).await? && self.access == Access::Inspect {
            return Ok(true);
        }
        let subjects = match id {
            _ if self.access == Access::Inspect => Vec::new(),
            SchemaId::Number(number) => from.subjects_of(number).await?,
            SchemaId::Guid(_) => vec![usual],
        };
        for subject in subjects {
            self.subject(subject).await?;
        }
        self.target_has(id, &definition).await?.then_some(true).ok_or(SchemaFault::Missing(id))
    }

    /// # Errors
    /// If the id means another schema there.
    async fn target_has(&self, id: SchemaId, definition: &Definition) -> Result<bool, SchemaFault> {
        let Registries { from, to } = self.registries;
        let Some(other) = found(to.definition(id).await)? else { return Ok(false) };
        let is_same = other == *definition
            || from.schema(id, "").await?.canonical(true)
                == to.schema(id, "").await?.canonical(true);
        is_same.then_some(true).ok_or(SchemaFault::OtherSchema(id))
    }

    /// Copies all versions, each after those that it refers to.
    async fn subject(&mut self, subject: String) -> Result<(), SchemaFault> {
        let Registries { from, to } = self.registries;
        if !self.subjects.insert(subject.clone()) {
            return Ok(());
        }
        let live = found(from.versions(&subject, false).await)?.unwrap_or_default();
        for version in found(from.versions(&subject, true).await)?.unwrap_or_default() {
            let at = VersionChoice::Number(version);
            let registered = from.version(&subject, at, true).await?;
            for reference in &registered.definition.references {
                let referred = klog_registry::qualified(
                    klog_registry::context_of(&subject),
                    &reference.subject,
                );
                Box::pin(self.subject(referred)).await?;
            }
            let has_id =
                self.target_has(SchemaId::Number(registered.id), &registered.definition).await?;
            match found(to.version(&subject, at, true).await)? {
                Some(_) if has_id => continue,
                Some(_) => return Err(SchemaFault::OtherVersion { subject, version }),
                None => self.register(&registered).await?,
            }
            if !live.contains(&version) {
                to.delete(&subject, Some(version), false).await?;
            }
        }
        Ok(())
    }

    async fn register(&self, it: &Registered) -> Result<(), RegistryError> {
        let (to, subject) = (&self.registries.to, it.subject.as_str());
        let mode =
            to.mode(Some(subject)).await?.and_then(|it| serde_json::from_value(it.into()).ok());
        to.set_mode(Some(subject), Mode::Import, true).await?;
        let registered =
            to.register(subject, &it.definition, false, [Some(it.id), Some(it.version)]).await;
        // IMPORT is from an interrupted run.
        match mode.filter(|mode| *mode != Mode::Import) {
            Some(mode) => to.set_mode(Some(subject), mode, false).await?,
            None => to.clear_mode(subject).await?,
        }
        registered.map(drop)
    }
}
