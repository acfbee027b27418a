//! Appends to the topics of a target cluster, each record exactly once.
//!
//! The mirror is the only producer of its topics. Before it sends records, it stores the offsets
//! that they will get (the [`OffsetMap`]). So the end of a partition is the mirror's position, and
//! no crash separates the two. The records need no transaction, which would show consumers with
//! `read_uncommitted` the aborted copies.
//!
//! The sequence of each batch is its planned offset, under one producer id for all runs. So the
//! broker refuses a batch that is late or early, and a batch of another producer stands out.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use klog_base::{ErrorCode, TopicId, TopicName};
use klog_client::{Client, Isolation};
use klog_record::BatchHeader;
use klog_wire::init_producer_id::InitProducerIdRequest;

use super::configs::Limits;
use super::leaders::Leaders;
use super::sender::{self, Outgoing, Sender, sequence_at};
use super::state::{Commits, Entry, Link, State, Stored, chunk_entry, link_entry};
use super::topics::{create_missing, require_absent};
use crate::batches::{MERGED_BYTES, repack};
use crate::error::{MirrorError, Step, Transient, failed, refused};
use crate::job::{MirrorJob, Side};
use crate::offset_map::OffsetMap;
use crate::target::Access;
use crate::topic::{Extent, Partition, Piece, Positions, Topic};

pub(crate) struct Writer {
    pub(super) leaders: Leaders,
    access: Access,
    pub(super) state: State,
    pub(super) links: BTreeMap<TopicName, Link>,
    maps: BTreeMap<Partition, OffsetMap>,
    /// Partitions whose end was found to be the mirror's, since the target was opened.
    checked: BTreeSet<Partition>,
    pub(super) commits: Commits,
    /// Whether groups were committed since the target was opened.
    pub(super) has_committed_groups: bool,
    pub(super) limits: BTreeMap<TopicName, Limits>,
    /// Batches whose offsets are stored, and that are not sent yet.
    planned: Vec<Outgoing>,
    sender: Sender,
}

impl Writer {
    pub(crate) async fn open(
        client: &Client,
        mirror: &str,
        access: Access,
    ) -> Result<Writer, MirrorError> {
        let (state, Stored { links, maps, commits, .. }) =
            State::open(client, mirror, access).await?;
        Ok(Writer {
            leaders: Leaders::new(client, Side::Target),
            access,
            state,
            links,
            maps,
            checked: BTreeSet::new(),
            commits,
            has_committed_groups: false,
            limits: BTreeMap::new(),
            planned: Vec::new(),
            sender: Sender::default(),
        })
    }

    pub(crate) fn topic_ids(&self) -> impl Iterator<Item = (TopicName, TopicId)> {
        self.leaders.topics.values().map(|topic| (topic.name.clone(), topic.id))
    }

    pub(crate) fn translate(&self, partition: &Partition, offset: i64) -> Option<i64> {
        let map = self.maps.get(partition).filter(|_| self.checked.contains(partition))?;
        Some(map.target_of(offset))
    }

    pub(crate) fn origin(&self, partition: &Partition) -> Option<i64> {
        self.maps.get(partition).filter(|_| self.checked.contains(partition))?.origin()
    }

    /// Refuses a topic that is its own source, and one that has lost the id in `known`: a mirror
    /// that runs does not undo the deletion of a topic.
    pub(crate) async fn check_ids(
        &self,
        topics: &[Topic],
        known: &BTreeMap<TopicName, TopicId>,
        source_is_cluster: bool,
    ) -> Result<(), MirrorError> {
        let found = self.leaders.describe(&names(topics)).await?;
        for Topic { name, id, .. } in topics {
            let target_id = found.get(name).map(|topic| topic.id);
            if source_is_cluster && !id.is_zero() && target_id == Some(*id) {
                return Err(MirrorError::SameCluster);
            }
            if known.get(name).is_some_and(|known| target_id != Some(*known)) {
                if target_id.is_none() {
                    require_absent(&self.leaders, name).await?;
                }
                return Err(MirrorError::TargetDeleted { topic: name.clone() });
            }
        }
        Ok(())
    }

    pub(crate) async fn prepare(
        &mut self,
        topics: &[Topic],
        job: &MirrorJob,
    ) -> Result<Positions, MirrorError> {
        let (names, on_note) = (names(topics), &*job.on_note);
        self.leaders.refresh(&names).await?;
        let existing = self.leaders.topics.keys().cloned().collect();
        // A topic with other records must not even get more partitions.
        let mut extents = self.leaders.extents().await?;
        topics.iter().try_for_each(|topic| self.check_topic(topic, &extents))?;
        if self.access == Access::Write && create_missing(&self.leaders, topics, on_note).await? {
            self.leaders.refresh(&names).await?;
            extents = self.leaders.extents().await?;
        }
        self.read_configs(topics, &existing, job).await?;
        let (mut entries, mut unchecked) = (Vec::new(), Vec::new());
        for topic in topics {
            self.check_topic(topic, &extents)?;
            self.link(topic, &mut entries).await?;
            for (key, source) in topic.extents() {
                let Some(extent) = extents.get(&key).copied() else {
                    match self.access {
                        Access::Inspect => continue,
                        Access::Write => {
                            return Err(Transient::MissingPartition { partition: key }.into());
                        }
                    }
                };
                let end = extent.high_watermark;
                if !self.maps.contains_key(&key) && extent.start < end {
                    return Err(foreign(&key));
                }
                let map = self.maps.entry(key.clone());
                let map = map.or_insert_with(|| OffsetMap::new(source.from, end));
                map.forget_before(extent.start);
                if !self.checked.contains(&key) {
                    unchecked.push((key, extent));
                } else if map.target_end() != end {
                    // The next attempt finds out who has written the last batch.
                    return Err(Transient::EndChanged { partition: key }.into());
                }
            }
        }
        self.resume(unchecked).await?;
        let keys = || topics.iter().flat_map(Topic::extents).map(|(key, _)| key);
        keys().for_each(|key| self.take_changes(&key, &mut entries));
        self.state.store(entries).await?;
        let position = |key: Partition| Some((key.clone(), self.maps.get(&key)?.source_end()));
        Ok(keys().filter(|key| self.checked.contains(key)).filter_map(position).collect())
    }

    /// The link of a topic, if the target still has the topic that the link is about.
    fn link_of(&self, name: &TopicName) -> Option<&Link> {
        let id = self.leaders.topics.get(name)?.id.to_string();
        self.links.get(name).filter(|link| link.target_id == id)
    }

    fn check_topic(
        &self,
        topic: &Topic,
        extents: &BTreeMap<Partition, Extent>,
    ) -> Result<(), MirrorError> {
        let name = &topic.name;
        match self.link_of(name) {
            Some(link) if link.source_id == topic.id.to_string() => Ok(()),
            Some(_) => Err(MirrorError::SourceRecreated { topic: name.clone() }),
            None => {
                let mut own = extents.range((name.clone(), 0)..=(name.clone(), i32::MAX));
                own.find(|(_, it)| it.start < it.high_watermark)
                    .map_or(Ok(()), |it| Err(foreign(it.0)))
            }
        }
    }

    /// Starts the copy of a topic that is new on the target.
    async fn link(&mut self, topic: &Topic, entries: &mut Vec<Entry>) -> Result<(), MirrorError> {
        let name = &topic.name;
        let Some(target_id) = self.leaders.topics.get(name).map(|it| it.id.to_string()) else {
            return Ok(());
        };
        if self.link_of(name).is_some() {
            return Ok(());
        }
        let own = (name.clone(), 0)..=(name.clone(), i32::MAX);
        for (key, map) in self.maps.extract_if(own, |_, _| true) {
            self.checked.remove(&key);
            entries.extend(map.numbers().map(|number| chunk_entry(&key, number, None)));
        }
        let producer_id = match self.access {
            Access::Write => self.new_producer_id().await?,
            Access::Inspect => -1,
        };
        let link = Link {
            source_id: topic.id.to_string(),
            target_id,
            producer_id,
            replaced: BTreeMap::new(),
            groups_ms: None,
        };
        entries.push(link_entry(name, &link));
        self.links.insert(name.clone(), link);
        Ok(())
    }

    async fn new_producer_id(&self) -> Result<i64, MirrorError> {
        let client = &self.leaders.client;
        let request = InitProducerIdRequest {
            transactional_id: None,
            transaction_timeout_ms: i32::MAX,
            ..Default::default()
        };
        let asked = async {
            let connection = client.any_connection().await?;
            let response = connection.call(&request, client.config().request_timeout).await?;
            let code = ErrorCode::from_wire(response.error_code).ok();
            code.map_err(|code| refused("InitProducerId".to_owned(), code, None))?;
            Ok(response.producer_id)
        };
        asked.await.map_err(failed(Step::InitProducerId))
    }

    /// Cuts the maps at the ends of their partitions, if the mirror has written these ends.
    async fn resume(&mut self, partitions: Vec<(Partition, Extent)>) -> Result<(), MirrorError> {
        let has_records = partitions.iter().filter(|(_, it)| it.start < it.high_watermark);
        let last = has_records.map(|(key, it)| (key.clone(), it.high_watermark - 1)).collect();
        let last_batches = self.headers_at(last).await?;
        let mut unfinished = Vec::new();
        for (key, extent) in partitions {
            let (Some(map), Some(link)) = (self.maps.get_mut(&key), self.links.get(&key.0)) else {
                continue;
            };
            let end = extent.high_watermark;
            let is_own = last_batches.get(&key).map(|header| {
                header.producer_id == link.producer_id
                    && header.base_sequence == sequence_at(header.base_offset)
            });
            if is_own == Some(false) || (is_own.is_none() && end > map.target_end()) {
                return Err(foreign(&key));
            }
            // Beside a mirror that runs, the state that was read may be old.
            if end < map.target_start() || (end > map.target_end() && self.access == Access::Write)
            {
                return Err(MirrorError::EndNotMapped { partition: key });
            }
            if end < map.target_end() {
                unfinished.push((key.clone(), link.producer_id, end));
            }
            map.truncate(end);
            self.checked.insert(key);
        }
        match self.access {
            Access::Write => sender::require_settled(&self.leaders, &unfinished).await,
            Access::Inspect => Ok(()),
        }
    }

    /// The headers of the batches at these offsets, unless compaction has removed them.
    async fn headers_at(
        &self,
        mut left: Positions,
    ) -> Result<BTreeMap<Partition, BatchHeader>, MirrorError> {
        let mut headers = BTreeMap::new();
        while !left.is_empty() {
            let isolation = Isolation::ReadUncommitted;
            let fetched = self.leaders.fetch(left.iter(), MERGED_BYTES, isolation, Duration::ZERO);
            let before = left.len();
            for fetched in fetched.await?.into_iter().filter(|it| !it.bytes.is_empty()) {
                match BatchHeader::parse(&fetched.bytes) {
                    Ok(header) if left.remove(&fetched.partition).is_some() => {
                        headers.insert(fetched.partition, header);
                    }
                    Err(klog_record::BatchError::Magic { .. }) => {
                        return Err(foreign(&fetched.partition));
                    }
                    Ok(_) | Err(_) => {}
                }
            }
            // A broker returns the first batch that it has, whatever its size.
            if left.len() == before {
                break;
            }
        }
        Ok(headers)
    }

    fn take_changes(&mut self, key: &Partition, entries: &mut Vec<Entry>) {
        for (number, chunk) in
            self.maps.get_mut(key).map(OffsetMap::take_changes).unwrap_or_default()
        {
            entries.push(chunk_entry(key, number, chunk));
        }
    }

    /// Stores the offsets of `pieces`, and meanwhile sends the pieces of the call before.
    pub(crate) async fn write(&mut self, pieces: Vec<Piece>) -> Result<(), MirrorError> {
        let (mut entries, mut planned) = (Vec::new(), Vec::new());
        for Piece { partition, batches, next } in pieces {
            let (Some(map), Some(link)) =
                (self.maps.get_mut(&partition), self.links.get(&partition.0))
            else {
                return Err(MirrorError::NotPrepared { partition });
            };
            let (offset, producer_id) = (map.target_end(), link.producer_id);
            let limits = self.limits.get(&partition.0);
            limits.map_or(Ok(()), |it| it.check_age(&partition.0, &batches))?;
            let limit = limits.map_or(usize::MAX, |it| it.batch_bytes);
            let batches = repack(batches, limit, |first, count| map.push(first, count)).map_err(
                |source| MirrorError::Unreadable {
                    partition: partition.clone(),
                    side: Side::Source,
                    source,
                },
            )?;
            map.push(next, 0);
            self.take_changes(&partition, &mut entries);
            planned.push(Outgoing { partition, producer_id, offset, batches: batches.into() });
        }
        let due = std::mem::replace(&mut self.planned, planned);
        tokio::try_join!(self.state.store(entries), self.sender.send(&self.leaders, due))?;
        Ok(())
    }
}

fn names(topics: &[Topic]) -> Vec<TopicName> {
    topics.iter().map(|topic| topic.name.clone()).collect()
}

fn foreign(partition: &Partition) -> MirrorError {
    MirrorError::ForeignRecords { partition: partition.clone() }
}
