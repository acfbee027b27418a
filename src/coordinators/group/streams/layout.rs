//! Applies a topology to the cluster's topics: the partition counts of the internal topics, and the
//! number of tasks. The counts have to equal Kafka's, because a group may move between the two.

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;

use super::heartbeat::{Status, StatusCode};
use super::member::Task;
use super::topology::{InternalTopic, MAX_TASKS, Subtopology, Topology};
use crate::Topics;

/// The most topics that a status names.
const NAMED: usize = 5;

/// Partition counts by topic.
type Counts = BTreeMap<ByteString, i32>;

/// The sizes of a topology whose source topics exist and fit together.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Layout {
    /// The number of tasks of each subtopology.
    pub tasks: BTreeMap<ByteString, i32>,
    /// The partition counts of the source topics and the internal topics.
    pub partitions: Counts,
    /// The internal topics that do not exist, with their partition counts.
    pub missing: Vec<InternalTopic>,
}

impl Layout {
    pub(crate) fn has_task(&self, (subtopology, partition): &Task) -> bool {
        self.tasks.get(subtopology).is_some_and(|count| (0..*count).contains(partition))
    }

    /// The status of a group that waits for its internal topics.
    pub(crate) fn status(&self) -> Option<Status> {
        let names = listed(self.missing.iter().map(|topic| &topic.name))?;
        let detail = format!("missing internal topics: {names}");
        Some(Status { code: StatusCode::MissingInternalTopics, detail })
    }
}

impl Topology {
    /// # Errors
    /// Source topics are missing, or partition counts contradict each other.
    pub(super) fn layout(&self, topics: &dyn Topics) -> Result<Layout, Status> {
        let existing = |name: &str| topics.by_name(name).map(|(_, count)| count);
        let sources = self.subtopologies.iter().flat_map(|it| &it.sources);
        let missing: BTreeSet<&ByteString> = sources.filter(|it| existing(it).is_none()).collect();
        if let Some(names) = listed(missing.into_iter()) {
            let detail = format!("missing source topics: {names}");
            return Err(Status { code: StatusCode::MissingSourceTopics, detail });
        }
        self.layout_with(&existing)
            .map_err(|detail| Status { code: StatusCode::IncorrectlyPartitionedTopics, detail })
    }

    fn layout_with(&self, existing: &dyn Fn(&str) -> Option<i32>) -> Result<Layout, String> {
        let mut partitions = self.repartition_counts(existing)?;
        self.copartition(existing, &mut partitions)?;
        let mut tasks = BTreeMap::new();
        for subtopology in &self.subtopologies {
            let count =
                |name: &ByteString| partitions.get(name).copied().or_else(|| existing(name));
            let count = subtopology.inputs().filter_map(count).max().unwrap_or(0);
            tasks.insert(subtopology.id.clone(), count);
            partitions.extend(subtopology.changelogs.iter().map(|it| (it.name.clone(), count)));
        }
        let total: i64 = tasks.values().map(|count| i64::from(*count)).sum();
        if total > i64::from(MAX_TASKS) {
            return Err(format!("the topology has {total} tasks; the limit is {MAX_TASKS}"));
        }
        let mut missing = BTreeMap::new();
        for topic in self.subtopologies.iter().flat_map(Subtopology::internal_topics) {
            let (name, needed) = (&topic.name, partitions.get(&topic.name).copied().unwrap_or(0));
            match existing(name) {
                Some(found) if found != needed => {
                    return Err(format!("topic {name} has {found} partitions, but needs {needed}"));
                }
                Some(_) => {}
                None => {
                    missing.insert(name, InternalTopic { partitions: needed, ..topic.clone() });
                }
            }
        }
        let sources = self.subtopologies.iter().flat_map(|it| &it.sources);
        partitions.extend(sources.filter_map(|name| Some((name.clone(), existing(name)?))));
        Ok(Layout { tasks, partitions, missing: missing.into_values().collect() })
    }

    /// The partition counts of the repartition topics, before copartitioning. A topic without a
    /// given count gets the largest known count among the inputs of the first subtopology that
    /// writes to it. Foreign-key joins form cycles, so not all inputs can be known.
    pub(super) fn repartition_counts(
        &self,
        source_count: impl Fn(&str) -> Option<i32>,
    ) -> Result<Counts, String> {
        let given = self.repartition_sources().filter(|topic| topic.partitions != 0);
        let mut counts: Counts = given.map(|it| (it.name.clone(), it.partitions)).collect();
        let mut waiting: Vec<&Subtopology> = self.subtopologies.iter().collect();
        loop {
            let before = waiting.len();
            waiting.retain(|subtopology| {
                let sources = subtopology.sources.iter().filter_map(|name| source_count(name));
                let repartitioned = subtopology.repartition_sources.iter();
                let repartitioned = repartitioned.filter_map(|it| counts.get(&it.name).copied());
                let Some(largest) = sources.chain(repartitioned).max() else { return true };
                for sink in &subtopology.repartition_sinks {
                    counts.entry(sink.clone()).or_insert(largest);
                }
                false
            });
            if waiting.len() == before {
                break;
            }
        }
        match self.repartition_sources().find(|topic| !counts.contains_key(&topic.name)) {
            Some(topic) => {
                Err(format!("no source topic leads to repartition topic {}", topic.name))
            }
            None => Ok(counts),
        }
    }

    /// Gives the topics of each copartition group one count: that of the topics whose count cannot
    /// change, or else the largest.
    fn copartition(
        &self,
        existing: &dyn Fn(&str) -> Option<i32>,
        counts: &mut Counts,
    ) -> Result<(), String> {
        let flexible = self.repartition_sources().filter(|topic| topic.partitions == 0);
        let flexible: BTreeSet<&ByteString> = flexible.map(|topic| &topic.name).collect();
        for subtopology in &self.subtopologies {
            for group in &subtopology.copartition_groups {
                let names = subtopology.copartitioned(group).unwrap_or_default();
                let count = |name: &ByteString| existing(name).or(counts.get(name).copied());
                let (free, fixed): (Vec<(&ByteString, i32)>, Vec<_>) = names
                    .into_iter()
                    .filter_map(|name| Some((name, count(name)?)))
                    .partition(|(name, _)| flexible.contains(name));
                if let Some([(a, of_a), (b, of_b)]) = fixed.windows(2).find(|it| it[0].1 != it[1].1)
                {
                    return Err(format!(
                        "topics {a} and {b} need equal partition counts, but have {of_a} and {of_b}"
                    ));
                }
                let largest = free.iter().map(|(_, count)| *count).max();
                let Some(count) = fixed.first().map(|(_, count)| *count).or(largest) else {
                    continue;
                };
                counts.extend(free.into_iter().map(|(name, _)| (name.clone(), count)));
            }
        }
        Ok(())
    }

    fn repartition_sources(&self) -> impl Iterator<Item = &InternalTopic> {
        self.subtopologies.iter().flat_map(|it| &it.repartition_sources)
    }

    /// An FNV-1a hash of the topics that exist. Kafka computes another one, so a group that moves
    /// between Kafka and klog starts one more epoch.
    pub(super) fn hash_topics(&self, topics: &dyn Topics) -> i64 {
        let found = self.topics().filter_map(|name| topics.by_name(name));
        let bytes = found.flat_map(|(id, count)| id.0.into_iter().chain(count.to_be_bytes()));
        let add = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        bytes.fold(0xcbf2_9ce4_8422_2325, add).cast_signed()
    }
}

/// The first names, for a status; `None` without any.
fn listed<'a>(names: impl ExactSizeIterator<Item = &'a ByteString>) -> Option<String> {
    let count = names.len();
    let first = names.take(NAMED).map(|name| &**name).collect::<Vec<&str>>().join(", ");
    match count {
        0 => None,
        1..=NAMED => Some(first),
        _ => Some(format!("{first} and {} more", count - NAMED)),
    }
}
