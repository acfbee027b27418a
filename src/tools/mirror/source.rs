//! A side of a mirror that is read: a cluster or a folder, with the job's names and time range.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use klog_base::{Millis, TopicName};
use klog_client::GroupOffsets;
use klog_registry::State;
use klog_registry::records::Change;

use crate::error::{MirrorError, Transient};
use crate::job::{MirrorJob, MirrorNote, OnNote, Place, Side};
use crate::skipped::Skipped;
use crate::topic::{
    DEAD_LETTER_TOPIC, Groups, Partition, Piece, Positions, ROUND_BYTES, Topic, bytes_per_partition,
};
use crate::{batches, cluster, folder};

enum Reader {
    Cluster(cluster::Reader),
    Folder(folder::Reader),
}

impl Reader {
    async fn read(
        &mut self,
        from: &Positions,
        each: usize,
        wait: Duration,
    ) -> Result<Vec<Piece>, MirrorError> {
        match self {
            Reader::Cluster(reader) => reader.read(from, each, wait).await,
            Reader::Folder(reader) => {
                let pieces = reader.read(from, each)?;
                if pieces.is_empty() {
                    tokio::time::sleep(wait).await;
                }
                Ok(pieces)
            }
        }
    }
}

/// Its callers see the names that the topics have on the target.
pub(crate) struct Source<'a> {
    job: &'a MirrorJob,
    pub side: Side,
    reader: Reader,
    /// The first offset at or after a time, by the partition's own name.
    offsets_at: BTreeMap<(Millis, Partition), i64>,
    /// The start of the reads that have returned nothing.
    stalled_since: Option<Instant>,
}

impl<'a> Source<'a> {
    pub(crate) fn open(job: &'a MirrorJob, side: Side) -> Result<Source<'a>, MirrorError> {
        let reader = match job.place(side) {
            Place::Cluster(client) => Reader::Cluster(cluster::Reader::new(client, side)),
            Place::Folder(path) => Reader::Folder(folder::Reader::open(path)?),
        };
        Ok(Source { job, side, reader, offsets_at: BTreeMap::new(), stalled_since: None })
    }

    /// If the job accepts losses, lets a folder skip damaged and missing batches, with a warning.
    pub(crate) fn skip_damage(&mut self) {
        if let Reader::Folder(reader) = &mut self.reader {
            reader.skips_damage = self.job.accept_loss;
        }
    }

    /// The id of the cluster whose offsets the records have.
    pub(crate) fn cluster_id(&self) -> String {
        match &self.reader {
            Reader::Cluster(reader) => reader.cluster_id(),
            Reader::Folder(reader) => reader.cluster_id(),
        }
    }

    /// The topic of the side's schema registry, if the side says so.
    pub(crate) async fn registry_topic(&self) -> Result<Option<String>, MirrorError> {
        match &self.reader {
            Reader::Cluster(reader) => reader.registry_topic().await,
            Reader::Folder(reader) => Ok(reader.registry_topic()),
        }
    }

    /// Replays the topic of the side's registry, if there is one. Replaces the last survey.
    pub(crate) async fn replay_registry(&mut self, state: &mut State) -> Result<(), MirrorError> {
        let name = self.registry_topic().await?;
        let is_it = |it: &str| it == name.as_deref().unwrap_or(TopicName::SCHEMAS);
        let topics = match &mut self.reader {
            Reader::Cluster(reader) => reader.topics(&is_it, &drop).await?,
            Reader::Folder(reader) => reader.survey(&is_it)?.0,
        };
        let Some((partition, extent)) = topics.iter().flat_map(Topic::extents).next() else {
            return Ok(());
        };
        let mut position = extent.start;
        while position < extent.end {
            let from = [(partition.clone(), position)].into();
            for piece in self.reader.read(&from, ROUND_BYTES, Duration::from_millis(200)).await? {
                for batch in &piece.batches {
                    // A registry skips invalid records too.
                    let changes = batches::decode(batch)?
                        .into_iter()
                        .filter_map(|it| Change::parse(&it.key?, it.value.as_deref()).ok()?);
                    changes.for_each(|change| state.replay(change));
                }
                position = piece.next;
            }
        }
        Ok(())
    }

    /// The size of a partition in a folder.
    pub(crate) fn stored_bytes(&self, (topic, number): &Partition) -> Option<u64> {
        let Reader::Folder(reader) = &self.reader else { return None };
        reader.stored_bytes(&(self.job.source_name(topic).clone(), *number))
    }

    /// Asks for offsets that a survey lacks, as a cluster does not list hidden groups. The topics
    /// have their own names. `None` if the group is hidden.
    pub(crate) async fn confirm_offsets(
        &self,
        id: &str,
        is_share: bool,
    ) -> Result<Option<GroupOffsets>, MirrorError> {
        match &self.reader {
            Reader::Cluster(reader) => reader.offsets_of(id, is_share).await,
            Reader::Folder(_) => Ok(Some(GroupOffsets::new())),
        }
    }

    /// The topics of the job as they are now, and on request the offsets of groups in them.
    pub(crate) async fn survey(
        &mut self,
        skipped: &mut Skipped,
    ) -> Result<(Vec<Topic>, Groups), MirrorError> {
        let (job, registry) = (self.job, self.registry_topic().await?);
        let registry = registry.as_deref().unwrap_or(TopicName::SCHEMAS);
        let is_skipped = |name: &str| {
            // Appended records would overwrite the schemas of the target's registry.
            let is_replaced = name == registry && (job.registries.has_both() || job.append);
            is_replaced
                || skipped.has(name)
                || job.renames.get(name).is_some_and(|to| skipped.has(to))
        };
        let (mut topics, mut groups, hidden) =
            self.read_topics(&|name| job.selects(name) && !is_skipped(name)).await?;
        self.note_hidden(hidden, skipped);
        if let Some(taken) = topics.iter().find(|it| job.renames.values().any(|to| *to == it.name))
        {
            return Err(MirrorError::NameTaken { topic: taken.name.clone() });
        }
        let keeps_name = |topic: &Topic| !job.renames.contains_key(&topic.name);
        if job.append && job.is_one_cluster() && topics.iter().any(keeps_name) {
            return Err(MirrorError::SameCluster);
        }
        topics.iter_mut().for_each(|topic| topic.holds_schemas = *topic.name == *registry);
        self.apply_times(&mut topics).await?;
        topics.iter_mut().for_each(|topic| topic.name = job.target_name(&topic.name).clone());
        for (id, group) in &mut groups {
            if group.is_share && group.configs.is_none() {
                (job.on_note)(MirrorNote::ShareConfigsDenied { group: id.clone() });
            }
            let offsets = std::mem::take(&mut group.offsets).into_iter();
            let renamed =
                offsets.map(|((topic, at), it)| ((job.target_name(&topic).clone(), at), it));
            group.offsets = renamed.collect();
            if let Some(name) = group.configs.as_mut().and_then(|it| it.get_mut(DEAD_LETTER_TOPIC))
                && let Some(new) = job.renames.get(name.as_str()).filter(|_| !job.is_one_cluster())
            {
                *name = new.to_string();
            }
        }
        if !skipped.has_topics() {
            job.require_topics(&topics)?;
        }
        Ok((topics, groups))
    }

    /// The same for the copies of `topics`, on the target. A folder adds the job's topics that the
    /// source lacks: it is their only copy.
    pub(crate) async fn survey_copies(
        &mut self,
        topics: &[Topic],
        skipped: &mut Skipped,
    ) -> Result<(Vec<Topic>, Groups), MirrorError> {
        let names = std::collections::BTreeSet::from_iter(topics.iter().map(|it| it.name.as_str()));
        let (job, is_folder) = (self.job, matches!(self.reader, Reader::Folder(_)));
        let is_selected = |name: &str| {
            names.contains(name) || is_folder && job.selects(name) && !skipped.has(name)
        };
        let (copies, groups, hidden) = self.read_topics(&is_selected).await?;
        self.note_hidden(hidden, skipped);
        Ok((copies, groups))
    }

    /// Says if the job asks for all topics, and the user may not see all.
    ///
    /// # Errors
    /// If the user then sees none.
    pub(crate) async fn check_hidden_topics(
        &self,
        topics: &[Topic],
        skipped: &Skipped,
    ) -> Result<(), MirrorError> {
        let wants_all = self.job.patterns.is_empty() && self.job.renames.is_empty();
        if let Reader::Cluster(reader) = &self.reader
            && wants_all
            && reader.hides_topics().await
        {
            if topics.is_empty() && !skipped.has_topics() && !self.job.follow {
                return Err(MirrorError::NoTopics);
            }
            (self.job.on_note)(MirrorNote::HiddenTopics);
        }
        Ok(())
    }

    fn note_hidden(&self, groups: Vec<String>, skipped: &mut Skipped) {
        // On the target, a group that matters shows as a difference.
        for group in groups.into_iter().filter(|_| self.side == Side::Source) {
            skipped.add_group(group.clone(), MirrorError::OffsetsDenied { group, side: self.side });
        }
    }

    /// Also returns the groups whose offsets the user may not read.
    async fn read_topics(
        &mut self,
        is_selected: &(dyn Fn(&str) -> bool + Sync),
    ) -> Result<(Vec<Topic>, Groups, Vec<String>), MirrorError> {
        let (job, mut hidden) = (self.job, Vec::new());
        // A topic that is appended to keeps its own configs.
        let on_configs: &OnNote = if job.append { &drop } else { &*job.on_note };
        let (topics, mut groups) = match &mut self.reader {
            Reader::Cluster(reader) => {
                // Groups come first, so that none of them is ahead of the ends of the topics.
                let groups =
                    if job.groups { reader.groups(&mut hidden).await? } else { Groups::new() };
                let sees_none = job.groups && groups.is_empty() && hidden.is_empty();
                if sees_none && self.side == Side::Source && reader.hides_groups().await {
                    (job.on_note)(MirrorNote::HiddenGroups);
                }
                (reader.topics(is_selected, on_configs).await?, groups)
            }
            Reader::Folder(reader) => {
                let (topics, groups) = reader.survey(is_selected)?;
                for topic in topics.iter().filter(|topic| topic.configs.is_none()) {
                    on_configs(MirrorNote::ConfigsUnknown { topic: topic.name.clone() });
                }
                (topics, groups)
            }
        };
        groups.retain(|_, group| {
            group.offsets.retain(|(topic, _), _| job.groups && is_selected(topic));
            !group.offsets.is_empty()
        });
        Ok((topics, groups, hidden))
    }

    async fn apply_times(&mut self, topics: &mut [Topic]) -> Result<(), MirrorError> {
        let (since, until) = (self.job.since, self.job.until);
        // The records of a time range may need schemas of any time.
        let is_alone = topics.len() == 1;
        let mut topics =
            Vec::from_iter(topics.iter_mut().filter(|it| is_alone || !it.holds_schemas));
        self.offsets_at.retain(|_, offset| *offset != i64::MAX);
        for time in since.into_iter().chain(until) {
            let extents = || topics.iter().flat_map(|topic| topic.extents());
            let new =
                extents().filter(|(key, _)| !self.offsets_at.contains_key(&(time, key.clone())));
            let new = Vec::from_iter(new);
            let found = match &mut self.reader {
                _ if new.is_empty() => continue,
                Reader::Cluster(reader) => reader.offsets_at(time).await?,
                Reader::Folder(reader) => reader.offsets_at(time, &new)?,
            };
            for (key, extent) in new {
                // An end is open if no record is as new.
                let none = if Some(time) == until { i64::MAX } else { extent.end };
                self.offsets_at
                    .insert((time, key.clone()), found.get(&key).copied().unwrap_or(none));
            }
        }
        for topic in &mut topics {
            for (number, extent) in (0..).zip(&mut topic.partitions) {
                let at = |time: Option<Millis>| {
                    self.offsets_at.get(&(time?, (topic.name.clone(), number)))
                };
                if let Some(end) = at(until).filter(|end| **end <= extent.end) {
                    (extent.end, extent.is_cut) = (*end.max(&extent.start), true);
                }
                extent.from = at(since)
                    .map_or(extent.start, |from| (*from).min(extent.end).max(extent.start));
            }
        }
        Ok(())
    }

    /// Reads from some of the positions. Without new records, waits up to `wait` for them.
    pub(crate) async fn read(
        &mut self,
        from: &Positions,
        wait: Duration,
    ) -> Result<Vec<Piece>, MirrorError> {
        self.read_up_to(from, bytes_per_partition(from.len()), wait).await
    }

    /// The same with `each` bytes per partition, or one larger batch.
    pub(crate) async fn read_up_to(
        &mut self,
        from: &Positions,
        each: usize,
        wait: Duration,
    ) -> Result<Vec<Piece>, MirrorError> {
        let (job, is_source) = (self.job, self.side == Side::Source);
        let own = |name: &TopicName| if is_source { job.source_name(name) } else { name }.clone();
        let renamed = (!job.renames.is_empty()).then(|| {
            Positions::from_iter(from.iter().map(|((name, at), it)| ((own(name), *at), *it)))
        });
        let from = renamed.as_ref().unwrap_or(from);
        let mut pieces = self.reader.read(from, each, wait).await?;
        self.check_progress(from, &pieces)?;
        for piece in pieces.iter_mut().filter(|_| is_source) {
            let end =
                job.until.and_then(|time| self.offsets_at.get(&(time, piece.partition.clone())));
            if let Some(end) = end.filter(|end| **end < piece.next) {
                piece.batches = batches::before(std::mem::take(&mut piece.batches), *end)?;
                piece.next = *end;
            }
            piece.partition.0 = job.target_name(&piece.partition.0).clone();
        }
        Ok(pieces)
    }

    /// A job with a time limit reads only offsets that the side has announced.
    fn check_progress(&mut self, from: &Positions, pieces: &[Piece]) -> Result<(), MirrorError> {
        let Some(partition) = from.keys().next().filter(|_| pieces.is_empty()) else {
            self.stalled_since = None;
            return Ok(());
        };
        let stalled = self.stalled_since.get_or_insert_with(Instant::now).elapsed();
        if self.job.retry_limit.is_some_and(|limit| stalled >= limit) {
            let cause = Transient::NoRecords { partition: partition.clone(), side: self.side };
            return Err(MirrorError::RetryLimit(cause));
        }
        Ok(())
    }
}
