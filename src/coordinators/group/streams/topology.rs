//! The topology of a Streams application, as its members send it, and the checks that need no
//! metadata.

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;

use crate::ConsumerGroupError;
use klog_base::{ErrorCode, Order as _, TopicName, shortened};

/// The most tasks of a group, without standby tasks.
pub const MAX_TASKS: i32 = 50_000;
const MAX_SUBTOPOLOGIES: usize = 1_000;
/// Kafka Streams reads a topic once. Each further reader adds tasks that no partition pays for.
const MAX_REPEATED_INPUTS: usize = 100;
/// The most mentions of topics in all subtopologies together.
const MAX_TOPICS: usize = 10_000;
/// A topology is one record, which has to fit a batch of `__consumer_offsets`.
const MAX_BYTES: usize = 512 << 10;
/// Every list of tasks repeats the id of a subtopology.
const MAX_ID_BYTES: usize = 255;

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Topology {
    pub epoch: i32,
    /// In the order of [`Topology::new`].
    pub subtopologies: Vec<Subtopology>,
}

/// A connected part of a topology. It has a task for each partition of its largest input.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Subtopology {
    pub id: ByteString,
    /// The input topics that the user creates.
    pub sources: Vec<ByteString>,
    /// The input topics that other subtopologies write.
    pub repartition_sources: Vec<InternalTopic>,
    pub repartition_sinks: Vec<ByteString>,
    pub changelogs: Vec<InternalTopic>,
    pub copartition_groups: Vec<CopartitionGroup>,
}

/// A repartition topic or a changelog, which the broker creates.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct InternalTopic {
    pub name: ByteString,
    /// 0 leaves the number to the coordinator.
    pub partitions: i32,
    /// 0 and −1 mean the broker's default.
    pub replication_factor: i16,
    pub configs: Vec<(ByteString, ByteString)>,
}

/// Inputs that need equal partition counts, as indexes into the lists of their subtopology.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct CopartitionGroup {
    pub sources: Vec<i16>,
    pub repartition_sources: Vec<i16>,
}

impl Subtopology {
    /// The topics that the tasks read.
    pub fn inputs(&self) -> impl Iterator<Item = &ByteString> {
        self.sources.iter().chain(self.repartition_sources.iter().map(|topic| &topic.name))
    }

    pub fn internal_topics(&self) -> impl Iterator<Item = &InternalTopic> {
        self.repartition_sources.iter().chain(&self.changelogs)
    }

    /// Every topic that the subtopology names.
    pub fn topics(&self) -> impl Iterator<Item = &ByteString> {
        let changelogs = self.changelogs.iter().map(|topic| &topic.name);
        self.inputs().chain(&self.repartition_sinks).chain(changelogs)
    }

    /// The topics of a copartition group; `None` if an index is out of range.
    pub(super) fn copartitioned(&self, group: &CopartitionGroup) -> Option<BTreeSet<&ByteString>> {
        let sources = group.sources.iter().map(|at| self.sources.get(usize::try_from(*at).ok()?));
        let repartitioned = group.repartition_sources.iter().map(|at| {
            self.repartition_sources.get(usize::try_from(*at).ok()?).map(|topic| &topic.name)
        });
        sources.chain(repartitioned).collect()
    }

    /// An upper bound of the stored size.
    fn bytes(&self) -> usize {
        let names = self.topics().map(|name| name.len() + 12);
        let configs = self.internal_topics().flat_map(|topic| &topic.configs);
        let configs = configs.map(|(key, value)| key.len() + value.len() + 8);
        let groups = self.copartition_groups.iter();
        let groups = groups.map(|it| 2 * (it.sources.len() + it.repartition_sources.len()) + 8);
        self.id.len() + 16 + names.chain(configs).chain(groups).sum::<usize>()
    }
}

impl Topology {
    /// Sorts the subtopologies. Kafka Streams numbers them, upstream ones first.
    pub fn new(epoch: i32, mut subtopologies: Vec<Subtopology>) -> Topology {
        subtopologies.order_by(|a, b| sort_key(&a.id).cmp(&sort_key(&b.id)));
        Topology { epoch, subtopologies }
    }

    pub fn subtopology(&self, id: &str) -> Option<&Subtopology> {
        let at = self.subtopologies.binary_search_by(|it| sort_key(&it.id).cmp(&sort_key(id)));
        self.subtopologies.get(at.ok()?)
    }

    /// Every mention of a topic.
    pub fn topics(&self) -> impl Iterator<Item = &ByteString> {
        self.subtopologies.iter().flat_map(Subtopology::topics)
    }

    /// The subtopology that reads each input topic.
    pub(super) fn readers(&self) -> BTreeMap<&str, &ByteString> {
        let all = self.subtopologies.iter();
        all.flat_map(|it| it.inputs().map(move |topic| (&**topic, &it.id))).collect()
    }

    /// # Errors
    /// STREAMS_INVALID_TOPOLOGY if the topology could not run with any set of topics.
    pub(super) fn check(&self) -> Result<(), ConsumerGroupError> {
        let checked = self.check_size().and_then(|()| self.check_parts());
        let checked = checked.and_then(|()| self.repartition_counts(|_| Some(1)).map(drop));
        checked.map_err(|why| ConsumerGroupError::new(ErrorCode::StreamsInvalidTopology, why))
    }

    fn check_size(&self) -> Result<(), String> {
        let all = || self.subtopologies.iter();
        let repeated = all().flat_map(Subtopology::inputs).count() - self.readers().len();
        for (what, size, limit) in [
            ("subtopologies", all().len(), MAX_SUBTOPOLOGIES),
            ("topics", self.topics().count(), MAX_TOPICS),
            ("bytes", all().map(Subtopology::bytes).sum(), MAX_BYTES),
            ("bytes in an id", all().map(|it| it.id.len()).max().unwrap_or(0), MAX_ID_BYTES),
            ("repeated input topics", repeated, MAX_REPEATED_INPUTS),
        ] {
            if size > limit {
                return Err(format!("the topology has {size} {what}; the limit is {limit}"));
            }
        }
        Ok(())
    }

    fn check_parts(&self) -> Result<(), String> {
        for name in self.topics() {
            match TopicName::new(name) {
                Ok(name) if !name.is_internal() => {}
                Ok(_) => return Err(format!("a topology may not use the broker's topic {name}")),
                Err(_) => return Err(format!("'{}' is not a topic name", shortened(name, 300))),
            }
        }
        let mut ids = BTreeSet::new();
        for subtopology in &self.subtopologies {
            let id = &subtopology.id;
            if !ids.insert(id) {
                return Err(format!("two subtopologies have the id {id}"));
            }
            if subtopology.inputs().next().is_none() {
                return Err(format!("subtopology {id} reads no topic"));
            }
            let mut groups = subtopology.copartition_groups.iter();
            if groups.any(|group| subtopology.copartitioned(group).is_none()) {
                return Err(format!("a copartition group of subtopology {id} has a wrong index"));
            }
            if let Some(topic) = subtopology.changelogs.iter().find(|it| it.partitions != 0) {
                let name = &topic.name;
                return Err(format!("changelog {name} may not set its number of partitions"));
            }
            let mut repartitioned = subtopology.repartition_sources.iter();
            if let Some(topic) = repartitioned.find(|it| !(0..=MAX_TASKS).contains(&it.partitions))
            {
                let InternalTopic { name, partitions, .. } = topic;
                return Err(format!("topic {name} cannot have {partitions} partitions"));
            }
        }
        Ok(())
    }
}

/// Sorts numbers by their value.
fn sort_key(id: &str) -> (usize, &str) {
    (id.len(), id)
}
