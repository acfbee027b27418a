//! A side of a mirror that is read: a cluster or a folder, with the job's names and time range.

use std::collections::BTreeMap;
use std::time::Duration;

use klog_base::{Millis, TopicName};

use crate::error::MirrorError;
use crate::job::{MirrorJob, MirrorNote, Place, Side};
use crate::skipped::Skipped;
use crate::topic::{Groups, Partition, Piece, Positions, Topic};
use crate::{batches, cluster, folder};

enum Reader {
    Cluster(cluster::Reader),
    Folder(folder::Reader),
}

/// Its callers see the names that the topics have on the target.
pub struct Source<'a> {
    job: &'a MirrorJob,
    side: Side,
    reader: Reader,
    /// The first offset at or after a time, by the partition's own name.
    offsets_at: BTreeMap<(Millis, Partition), i64>,
}

impl<'a> Source<'a> {
    pub fn open(job: &'a MirrorJob, side: Side) -> Result<Source<'a>, MirrorError> {
        let reader = match if side == Side::Source { &job.from } else { &job.to } {
            Place::Cluster(client) => Reader::Cluster(cluster::Reader::new(client, side)),
            Place::Folder(path) => Reader::Folder(folder::Reader::open(path)?),
        };
        Ok(Source { job, side, reader, offsets_at: BTreeMap::new() })
    }

    /// Lets a folder skip the batches that are damaged or missing, with a warning.
    pub fn skip_damage(&mut self) {
        if let Reader::Folder(reader) = &mut self.reader {
            reader.skips_damage = true;
        }
    }

    /// The id of the cluster whose offsets the records have.
    pub fn cluster_id(&self) -> String {
        match &self.reader {
            Reader::Cluster(reader) => reader.cluster_id(),
            Reader::Folder(reader) => reader.cluster_id(),
        }
    }

    /// The topics of the job as they are now, and on request the offsets of groups in them.
    pub async fn survey(
        &mut self,
        skipped: &mut Skipped,
    ) -> Result<(Vec<Topic>, Groups), MirrorError> {
        let job = self.job;
        let is_skipped = |name: &str| {
            skipped.has(name) || job.renames.get(name).is_some_and(|to| skipped.has(to))
        };
        let (mut topics, mut groups, hidden) =
            self.read_topics(&|name| job.selects(name) && !is_skipped(name)).await?;
        self.note_hidden(hidden, skipped);
        if let Some(taken) = topics.iter().find(|it| job.renames.values().any(|to| *to == it.name))
        {
            return Err(MirrorError::NameTaken { topic: taken.name.clone() });
        }
        self.apply_times(&mut topics).await?;
        topics.iter_mut().for_each(|topic| topic.name = job.target_name(&topic.name).clone());
        for group in groups.values_mut() {
            let offsets = std::mem::take(&mut group.offsets).into_iter();
            let renamed =
                offsets.map(|((topic, at), it)| ((job.target_name(&topic).clone(), at), it));
            group.offsets = renamed.collect();
        }
        if !skipped.has_topics() {
            job.require_topics(&topics)?;
        }
        Ok((topics, groups))
    }

    /// The same for the copies of `topics`, on the target.
    pub async fn survey_copies(
        &mut self,
        topics: &[Topic],
        skipped: &mut Skipped,
    ) -> Result<(Vec<Topic>, Groups), MirrorError> {
        let names = std::collections::BTreeSet::from_iter(topics.iter().map(|it| it.name.as_str()));
        let (copies, groups, hidden) = self.read_topics(&|name| names.contains(name)).await?;
        self.note_hidden(hidden, skipped);
        Ok((copies, groups))
    }

    /// Says if the job asks for all topics, and the user may not see all.
    pub async fn note_hidden_topics(&self) {
        let wants_all = self.job.patterns.is_empty() && self.job.renames.is_empty();
        if let Reader::Cluster(reader) = &self.reader
            && wants_all
            && reader.hides_topics().await
        {
            (self.job.on_note)(MirrorNote::HiddenTopics);
        }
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
        let (topics, mut groups) = match &mut self.reader {
            Reader::Cluster(reader) => {
                // Groups come first, so that none of them is ahead of the ends of the topics.
                let groups =
                    if job.groups { reader.groups(&mut hidden).await? } else { Groups::new() };
                (reader.topics(is_selected, &*job.on_note).await?, groups)
            }
            Reader::Folder(reader) => reader.survey(is_selected)?,
        };
        groups.retain(|_, group| {
            group.offsets.retain(|(topic, _), _| job.groups && is_selected(topic));
            !group.offsets.is_empty()
        });
        Ok((topics, groups, hidden))
    }

    async fn apply_times(&mut self, topics: &mut [Topic]) -> Result<(), MirrorError> {
        let (since, until) = (self.job.since, self.job.until);
        for time in since.into_iter().chain(until) {
            let extents = || topics.iter().flat_map(Topic::extents);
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
        for topic in topics {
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
    pub async fn read(
        &mut self,
        from: &Positions,
        wait: Duration,
    ) -> Result<Vec<Piece>, MirrorError> {
        let (job, is_source) = (self.job, self.side == Side::Source);
        let own = |name: &TopicName| if is_source { job.source_name(name) } else { name }.clone();
        let renamed = (!job.renames.is_empty()).then(|| {
            Positions::from_iter(from.iter().map(|((name, at), it)| ((own(name), *at), *it)))
        });
        let from = renamed.as_ref().unwrap_or(from);
        let mut pieces = match &mut self.reader {
            Reader::Cluster(reader) => reader.read(from, wait).await?,
            Reader::Folder(reader) => {
                let pieces = reader.read(from)?;
                if pieces.is_empty() {
                    tokio::time::sleep(wait).await;
                }
                pieces
            }
        };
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
}
