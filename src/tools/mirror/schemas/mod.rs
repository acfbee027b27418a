//! Finds the ids of schemas in records, so that the schemas reach the target before the records.

mod catalog;
mod import;

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::time::Instant;

use klog_base::TopicName;
use klog_record::Record;
use klog_registry::client::{RegistryClient, RegistryError};
use klog_schema::framing::{self, KEY_HEADER, SchemaId, VALUE_HEADER};

use self::import::{Import, Lookup};
use crate::batches::decode;
use crate::error::{MirrorError, Transient};
use crate::job::{MirrorJob, MirrorNote, Place, Side};
use crate::source::Source;
use crate::topic::{Partition, Piece, Topic};

/// Binary data may look like ids. Keys or values with so many that the source lacks, and none that
/// it has, are such data.
const UNKNOWN_IDS: usize = 200;
/// Only the first of these ids are worth reading the topic of a registry again.
const REFRESHES: usize = 3;

/// The registries that the user has named.
pub struct Registries {
    pub from: Option<RegistryClient>,
    pub to: Option<RegistryClient>,
}

impl Registries {
    pub(crate) fn has_both(&self) -> bool {
        self.from.is_some() && self.to.is_some()
    }
}

/// The reason why records would decode differently on the target.
#[derive(Debug, thiserror::Error)]
pub enum SchemaFault {
    #[error(transparent)]
    Registry(#[from] RegistryError),
    /// A failure of the topic or the file with the schemas.
    #[error(transparent)]
    Storage(#[from] MirrorError),
    #[error("id {0} is another schema on the target")]
    OtherSchema(SchemaId),
    #[error("version {version} of subject {subject} is another schema on the target")]
    OtherVersion { subject: String, version: i32 },
    #[error("the target lacks schema {0}")]
    Missing(SchemaId),
    #[error("the source lacks schema {0}, or hides it from this user")]
    Unknown(SchemaId),
}

/// Decides about a schema that the target lacks: it is copied, accepted, or a failure.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Copy,
    Plan,
    Verify,
}

/// The findings about the keys or the values of a topic.
#[derive(Default)]
struct Field {
    known: HashSet<SchemaId>,
    unknown: HashSet<SchemaId>,
    has_unframed: bool,
    /// Whether an id stood in anything but data that [look binary](looks_binary).
    has_framed: bool,
}

impl Field {
    fn is_new(&self, id: SchemaId) -> bool {
        let is_binary = self.known.is_empty() && self.unknown.len() >= UNKNOWN_IDS;
        !is_binary && !self.known.contains(&id) && !self.unknown.contains(&id)
    }

    /// The ids that were not looked up yet.
    fn scan(&mut self, records: &[Record], is_key: bool) -> HashSet<SchemaId> {
        let header = if is_key { KEY_HEADER } else { VALUE_HEADER };
        let (mut ids, mut last) = (HashSet::new(), None);
        for record in records {
            let Some(bytes) = (if is_key { &record.key } else { &record.value }) else { continue };
            let named = record.headers.iter().rfind(|it| *it.key == *header.as_bytes());
            let named = named.and_then(|it| framing::split_header(it.value.as_deref()?));
            let Some((id, _)) = named.or_else(|| framing::split_prefix(bytes)) else {
                self.has_unframed = true;
                continue;
            };
            self.has_framed |= named.is_some() || !looks_binary(bytes, is_key);
            if last.replace(id) != Some(id) && self.is_new(id) {
                ids.insert(id);
            }
        }
        ids
    }
}

/// Numbers, UUIDs and data that begin with their length often begin like an id too.
fn looks_binary(bytes: &[u8], is_key: bool) -> bool {
    let sizes: &[usize] = if is_key { &framing::NUMERIC_KEY_BYTES } else { &[8, 16] };
    let is_length =
        |(first, rest): (&[u8; 4], &[u8])| u32::from_be_bytes(*first) as usize == rest.len();
    sizes.contains(&bytes.len()) || bytes.split_first_chunk().is_some_and(is_length)
}

/// A registry that does not answer, and the topics that wait for it.
struct Outage {
    cause: RegistryError,
    topics: BTreeSet<TopicName>,
    retry_at: Instant,
}

/// The schemas of one attempt.
pub(crate) struct Schemas<'a> {
    job: &'a MirrorJob,
    import: Import<'a>,
    /// Whether the sides share their registry, or the mirror copies its topic.
    is_settled: bool,
    /// Partitions of which a batch was examined since the last survey.
    sampled: BTreeSet<Partition>,
    /// By topic, and whether they are its keys.
    fields: BTreeMap<(TopicName, bool), Field>,
    /// Topics with an id that the source has.
    with_schemas: BTreeSet<TopicName>,
    outage: Option<Outage>,
}

impl<'a> Schemas<'a> {
    pub(crate) fn new(job: &'a MirrorJob, purpose: Purpose) -> Schemas<'a> {
        let is_settled = job.is_one_cluster() && !job.registries.has_both();
        let (import, (sampled, fields, with_schemas)) =
            (Import::new(job, purpose), Default::default());
        Schemas { job, import, is_settled, sampled, fields, with_schemas, outage: None }
    }

    pub(crate) async fn on_survey(&mut self, topics: &[Topic]) -> Result<(), MirrorError> {
        self.sampled.clear();
        self.outage.take_if(|outage| outage.retry_at <= Instant::now());
        if let Some(topic) = topics.iter().find(|it| it.holds_schemas && !self.is_settled) {
            self.is_settled = matches!(self.job.to, Place::Folder(_)) || {
                let served = Source::open(self.job, Side::Target)?.registry_topic().await?;
                served.is_none_or(|name| name == *topic.name)
            };
        }
        Ok(())
    }

    /// Whether the target needs no single schemas.
    pub(crate) fn is_settled(&self) -> bool {
        self.is_settled
    }

    /// Examines the first batch of a piece, and later the partition's next new batch all the same.
    pub(crate) async fn sample(&mut self, piece: Piece) -> Result<(), MirrorError> {
        let examined = self.carry(std::slice::from_ref(&piece)).await;
        self.sampled.remove(&piece.partition);
        examined
    }

    /// Whether the schemas are copied one by one.
    fn imports(&self) -> bool {
        !self.is_settled && self.import.can_write()
    }

    /// Whether the topic's records must wait for a registry.
    pub(crate) fn holds_back(&self, topic: &TopicName) -> bool {
        self.outage.as_ref().is_some_and(|outage| outage.topics.contains(topic))
    }

    pub(crate) fn outage(&self) -> Option<MirrorError> {
        let Outage { cause, topics, .. } = self.outage.as_ref()?;
        let topics = topics.iter().map(ToString::to_string).collect();
        Some(MirrorError::RetryLimit(Transient::Registry { topics, cause: cause.clone().into() }))
    }

    /// Decoding costs more than copying. So unless the user has named a registry, one batch of each
    /// partition decides whether the others are examined.
    pub(crate) async fn carry(&mut self, pieces: &[Piece]) -> Result<(), MirrorError> {
        let Registries { from, to } = &self.job.registries;
        let reads_all = self.imports() && (from.is_some() || to.is_some());
        for Piece { partition, batches, .. } in pieces {
            for batch in batches {
                let is_needed = reads_all || self.with_schemas.contains(&partition.0);
                if !is_needed && !self.sampled.insert(partition.clone()) {
                    break;
                }
                match decode(batch) {
                    Ok(records) => self.examine(&partition.0, &records).await?,
                    Err(source) if is_needed => {
                        let (partition, side) = (partition.clone(), Side::Source);
                        return Err(MirrorError::Unreadable { partition, side, source });
                    }
                    Err(_) => {}
                }
            }
        }
        Ok(())
    }

    /// The outage of a registry is no error here: see [`Self::holds_back`].
    pub(crate) async fn examine(
        &mut self,
        topic: &TopicName,
        records: &[Record],
    ) -> Result<(), MirrorError> {
        for is_key in [true, false] {
            let ids = self.fields.entry((topic.clone(), is_key)).or_default().scan(records, is_key);
            if ids.is_empty() {
                continue;
            }
            if let Some(outage) = &mut self.outage {
                outage.topics.insert(topic.clone());
                break;
            }
            let started = Instant::now();
            match self.look_up(topic, is_key, ids).await {
                Ok(()) => {}
                Err(SchemaFault::Registry(cause)) if cause.is_outage() => {
                    // The other topics get most of the time.
                    let retry_at = Instant::now() + 3 * started.elapsed();
                    self.outage = Some(Outage { cause, topics: [topic.clone()].into(), retry_at });
                }
                Err(SchemaFault::Storage(error @ MirrorError::Transient(_))) => return Err(error),
                Err(fault) => {
                    return Err(MirrorError::Schemas {
                        topic: topic.clone(),
                        source: fault.into(),
                    });
                }
            }
        }
        Ok(())
    }

    async fn look_up(
        &mut self,
        topic: &TopicName,
        is_key: bool,
        ids: HashSet<SchemaId>,
    ) -> Result<(), SchemaFault> {
        let (job, original) = (self.job, self.job.source_name(topic));
        let [usual, renamed] = [original, topic]
            .map(|name| format!("{name}-{}", if is_key { "key" } else { "value" }));
        if original != topic && !self.imports() && !job.append {
            (job.on_note)(MirrorNote::SubjectLeftOut { subject: renamed.clone() });
        }
        if self.is_settled {
            return Ok(());
        }
        let field = self.fields.entry((topic.clone(), is_key)).or_default();
        self.import.begin();
        if !field.known.is_empty() || field.unknown.len() < REFRESHES {
            self.import.refresh(&ids).await?;
        }
        for id in ids {
            if !field.is_new(id) {
                continue;
            }
            let lookup = self.import.id(id, &usual, &renamed).await?;
            let topic = topic.clone();
            let is_framed = field.has_framed && !field.has_unframed;
            match lookup {
                Lookup::Present => drop(self.with_schemas.insert(topic)),
                Lookup::LeftOut => (job.on_note)(MirrorNote::SchemasLeftOut { topic, is_framed }),
                Lookup::Unknown => {
                    self.import.check_unknown(id, &usual, is_framed).await?;
                    (job.on_note)(MirrorNote::SchemasUnknown { topic, is_framed });
                }
            }
            let seen =
                if lookup == Lookup::Present { &mut field.known } else { &mut field.unknown };
            seen.insert(id);
        }
        Ok(())
    }
}
