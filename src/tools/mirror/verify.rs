//! Reads both sides of a mirror and compares them record by record.

use std::collections::{HashMap, VecDeque};
use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use klog_base::TopicName;
use klog_record::{Batch, Record};
use serde::Serialize;

use crate::batches;
use crate::error::MirrorError;
use crate::job::{MirrorJob, Side};
use crate::retries::Retries;
use crate::schemas::{Purpose, Schemas};
use crate::skipped::Skipped;
use crate::source::Source;
use crate::target::{Access, Target};
use crate::topic::{Extent, Group, Groups, Partition, Topic, has_offset, now_ms};

/// Receives the topic and the bytes of each read.
type OnRead<'a> = &'a (dyn Fn(&TopicName, u64) + Sync);

/// The result of comparing one topic.
#[derive(Debug, Default, Serialize)]
pub struct Compared {
    pub topic: String,
    /// Records that both sides have alike.
    pub equal: u64,
    /// Records that the source has deleted, and those that a later record of their key replaces.
    pub cleaned: u64,
    /// Records of the source behind the end of the copy.
    pub pending: u64,
    /// Records and offsets of groups that differ, or that one side lacks without a reason.
    pub different: u64,
    /// The first difference.
    pub detail: Option<String>,
}

impl Compared {
    fn differs(&mut self, detail: impl FnOnce() -> String) {
        self.different += 1;
        self.detail.get_or_insert_with(detail);
    }
}

/// Adds a row for each selected topic to `compared`. A difference is a result, not an error.
///
/// # Errors
/// A side or some topics cannot be read, or the target is no copy of the source.
pub async fn verify(
    job: &MirrorJob,
    on_read: OnRead<'_>,
    compared: &mut Vec<Compared>,
) -> Result<(), MirrorError> {
    let (mut retries, mut skipped) = (Retries::new(job.retry_limit), Skipped::default());
    while let Err(error) = compare(job, on_read, compared, &mut skipped).await {
        if let Err(error) = skipped.add(error)
            && let Err(error) = retries.on_failure(error).await
        {
            return skipped.finish(Err(error));
        }
    }
    skipped.finish(Ok(()))
}

/// Compares the topics that `compared` lacks.
async fn compare(
    job: &MirrorJob,
    on_read: OnRead<'_>,
    compared: &mut Vec<Compared>,
    skipped: &mut Skipped,
) -> Result<(), MirrorError> {
    let mut source = Source::open(job, Side::Source)?;
    let mut state = Target::open(job, &source, Access::Inspect).await?;
    let (topics, groups) = source.survey(skipped).await?;
    if topics.is_empty() && !skipped.has_topics() {
        return Err(MirrorError::NoTopics);
    }
    source.check_hidden_topics(&topics, skipped).await?;
    let positions = state.prepare(&topics, job).await?;
    let mut target = Source::open(job, Side::Target)?;
    let (copies, copied_groups) = target.survey_copies(&topics, skipped).await?;
    let groups = state.translate_groups(groups);
    let mut schemas = Schemas::new(job, Purpose::Verify);
    schemas.on_survey(&topics).await?;
    for topic in &topics {
        if compared.iter().any(|row| row.topic == *topic.name) {
            continue;
        }
        let mut row = Compared { topic: topic.name.to_string(), ..Compared::default() };
        let copy = copies.iter().find(|copy| copy.name == topic.name);
        let compacts = |it: &Topic| it.may_be_compacted && it.configs.is_some();
        if copy.is_some_and(compacts) && !topic.has_policy("compact") && !job.accept_loss {
            row.differs(|| "only the target compacts the topic".to_owned());
        }
        let deletes = |it: &Topic| it.configs.is_some() && !it.has_policy("compact");
        let is_compacted = topic.configs.is_some() && topic.has_policy("compact");
        if is_compacted && copy.is_some_and(deletes) && !job.accept_loss {
            row.differs(|| "only the source compacts the topic".to_owned());
        }
        let before = |ms: Option<i64>| ms.map_or(i64::MIN, |ms| now_ms().saturating_sub(ms));
        for (at, (partition, extent)) in topic.extents().enumerate() {
            let copy = copy.and_then(|copy| Some((copy, *copy.partitions.get(at)?)));
            let Some((copy, copied)) = copy else {
                row.differs(|| format!("the target has no partition {at}"));
                continue;
            };
            let position = positions.get(&partition).copied().unwrap_or(extent.from);
            if position > extent.high_watermark {
                row.differs(|| format!("the source has lost the end of partition {at}"));
            } else if position < extent.start {
                row.differs(|| format!("the source has deleted offset {position} of partition {at}, which is not copied"));
            }
            let expiry = topic.retention_ms().filter(|_| job.accept_loss);
            let mut pair = Pair {
                original: Records::new(&mut source, topic, &partition, extent, on_read),
                copy: Records::new(&mut target, copy, &partition, copied, on_read),
                state: &state,
                expired_before: before(expiry),
                expiring_before: before(state.limits(&topic.name).and_then(|it| it.retention_ms)),
                unexplained: Unexplained::default(),
            };
            pair.original.schemas = Some(&mut schemas);
            pair.compare(position, &mut row).await?;
            pair.unexplained.report(partition.1, &mut row);
            if extent.unstable() > 0 {
                row.pending += extent.unstable().unsigned_abs();
                row.detail.get_or_insert_with(|| format!("partition {at} has an open transaction"));
            }
        }
        for ((_, at), extra) in copy.iter().flat_map(|it| it.extents()).skip(topic.partitions.len())
        {
            if extra.start < extra.high_watermark {
                row.differs(|| format!("only the target has records in partition {at}"));
            }
        }
        compare_groups(topic, &groups, &copied_groups, &state, &mut row);
        compared.extend((!schemas.holds_back(&topic.name)).then_some(row));
    }
    for copy in copies.iter().filter(|copy| topics.iter().all(|it| it.name != copy.name)) {
        if compared.iter().all(|row| row.topic != *copy.name) {
            compared.push(read_through(&mut target, copy, on_read).await?);
        }
    }
    schemas.outage().map_or(Ok(()), Err)
}

/// Checks the batches of a topic that only the target has.
async fn read_through(
    target: &mut Source<'_>,
    topic: &Topic,
    on_read: OnRead<'_>,
) -> Result<Compared, MirrorError> {
    let detail = Some("only the directory has the topic".to_owned());
    let mut row = Compared { topic: topic.name.to_string(), detail, ..Compared::default() };
    for (partition, extent) in topic.extents() {
        let mut records = Records::new(target, topic, &partition, extent, on_read);
        while records.next().await?.is_some() {
            row.cleaned += 1;
        }
    }
    Ok(row)
}

fn compare_groups(
    topic: &Topic,
    wanted: &Groups,
    found: &Groups,
    state: &Target<'_>,
    row: &mut Compared,
) {
    for (id, group) in found {
        for partition in group.offsets.keys().filter(|(of, _)| *of == topic.name) {
            // Other groups are the target's own.
            let is_shared = wanted.contains_key(id) || state.has_copied(id, partition);
            if is_shared && !has_offset(wanted, id, partition) {
                let number = partition.1;
                row.differs(|| {
                    format!("only the target has an offset of group {id} in partition {number}")
                });
            }
        }
    }
    for (id, group) in wanted {
        let copy = found.get(id).filter(|copy| copy.is_share == group.is_share);
        if let Some(copy) = copy.filter(|_| group.offsets.keys().any(|(of, _)| *of == topic.name)) {
            for (key, _) in group.configs.iter().flatten().filter(|it| Group::is_portable(it.0)) {
                if !copy.configs.as_ref().is_some_and(|own| own.contains_key(key)) {
                    row.differs(|| format!("the target lacks or hides {key} of group {id}"));
                }
            }
        }
        for (partition, committed) in group.offsets.iter().filter(|((of, _), _)| *of == topic.name)
        {
            let found = copy.and_then(|it| it.offsets.get(partition)).map(|it| it.offset);
            if found != Some(committed.offset) {
                let found = found.map_or("-".to_owned(), |found| found.to_string());
                let (number, wanted) = (partition.1, committed.offset);
                row.differs(|| {
                    format!("group {id} is at {found} in partition {number}, not at {wanted}")
                });
            }
        }
    }
}

/// Records that only one side has. Compaction explains one if a later record has its key.
#[derive(Default)]
struct Unexplained {
    /// The last such record of each key, by the key's hash: its side and its offset there.
    by_key: HashMap<(u64, bool), i64>,
    hasher: RandomState,
}

impl Unexplained {
    fn add(&mut self, side: Side, record: &Record, row: &mut Compared) {
        let key = (self.hasher.hash_one(&record.key), side == Side::Target);
        // The cleaner drops a record without a key, and a tombstone after a while.
        let earlier = if record.key.is_some() && record.value.is_some() {
            self.by_key.insert(key, record.offset)
        } else {
            row.cleaned += 1;
            self.by_key.remove(&key)
        };
        row.cleaned += u64::from(earlier.is_some());
    }

    /// Both sides have this record, so they may lack the earlier ones of its key.
    fn explain(&mut self, record: &Record, row: &mut Compared) {
        if !self.by_key.is_empty() {
            let hash = self.hasher.hash_one(&record.key);
            row.cleaned +=
                [true, false].iter().filter_map(|it| self.by_key.remove(&(hash, *it))).count()
                    as u64;
        }
    }

    fn report(self, number: i32, row: &mut Compared) {
        let Some(((_, is_target), at)) = self.by_key.iter().min_by_key(|(_, at)| **at) else {
            return;
        };
        row.different += self.by_key.len() as u64;
        row.detail.get_or_insert_with(|| match is_target {
            true => format!(
                "the source has deleted the key of the target's offset {at} of partition {number}"
            ),
            false => format!("the target lacks offset {at} of partition {number}"),
        });
    }
}

/// One partition on both sides.
struct Pair<'a, 'job> {
    original: Records<'a, 'job>,
    copy: Records<'a, 'job>,
    state: &'a Target<'job>,
    /// The user accepts that the target has deleted older records, which the source will delete too.
    expired_before: i64,
    /// The target's retention will delete older records, which the source keeps.
    expiring_before: i64,
    unexplained: Unexplained,
}

impl Pair<'_, '_> {
    /// `position` is the source's offset after the copied records.
    async fn compare(&mut self, position: i64, row: &mut Compared) -> Result<(), MirrorError> {
        let (partition, source) = (self.original.partition, self.original.topic);
        let number = partition.1;
        let translate = |offset| self.state.translate(partition, offset).unwrap_or(0);
        let (start, end) = (self.original.extent.from, self.original.extent.end.min(position));
        // Without retention, only compaction moves the start of a log.
        let is_cut = source.has_policy("delete") || start > self.original.extent.start;
        let (first_shared, shared_end) =
            (if is_cut { translate(start) } else { 0 }, translate(end));
        // Hidden configs explain no missing record.
        let are_compacted = source.configs.is_some()
            && source.has_policy("compact")
            && self.copy.topic.may_be_compacted;
        let mut copy = self.copy.next().await?;
        loop {
            let original = self.original.next().await?;
            if let Some(pending) = original.as_ref().filter(|record| record.offset >= position) {
                self.unexplained.explain(pending, row);
                row.pending += 1;
                continue;
            }
            let place = original.as_ref().map_or(shared_end, |record| translate(record.offset));
            while let Some(extra) = copy.take_if(|record| record.offset < place) {
                let at = extra.offset;
                if at < first_shared {
                    row.cleaned += 1;
                } else if source.may_be_compacted || !is_cut && at < translate(start) {
                    self.unexplained.add(Side::Target, &extra, row);
                } else {
                    row.differs(|| {
                        format!("only the target has offset {at} of partition {number}")
                    });
                }
                copy = self.copy.next().await?;
            }
            let Some(original) = original else { return Ok(()) };
            let at = original.offset;
            // The map forgets records that the target has deleted.
            let is_mapped = translate(at.saturating_add(1)) > place;
            let is_deleted = place < self.copy.extent.start;
            match copy.take_if(|record| is_mapped && record.offset == place) {
                Some(found) => {
                    self.unexplained.explain(&original, row);
                    match (Record { offset: at, ..found }) == original {
                        true if (0..self.expiring_before).contains(&original.timestamp) => {
                            row.differs(|| format!("retention.ms of the target will delete offset {at} of partition {number}"));
                        }
                        true => row.equal += 1,
                        false => {
                            row.differs(|| format!("offset {at} of partition {number} differs"))
                        }
                    }
                    copy = self.copy.next().await?;
                }
                None if is_deleted && original.timestamp < self.expired_before => row.cleaned += 1,
                None if are_compacted && (is_mapped || is_deleted) => {
                    self.unexplained.add(Side::Source, &original, row);
                }
                None => {
                    let verb = if is_deleted { "has deleted" } else { "lacks" };
                    row.differs(|| format!("the target {verb} offset {at} of partition {number}"));
                }
            }
        }
    }
}

/// The committed records of a partition, one by one.
struct Records<'a, 'job> {
    side: &'a mut Source<'job>,
    /// Checks that the target has the schemas of these records.
    schemas: Option<&'a mut Schemas<'job>>,
    topic: &'a Topic,
    partition: &'a Partition,
    extent: Extent,
    position: i64,
    batches: VecDeque<Batch>,
    records: std::vec::IntoIter<Record>,
    on_read: OnRead<'a>,
}

impl<'a, 'job> Records<'a, 'job> {
    fn new(
        side: &'a mut Source<'job>,
        topic: &'a Topic,
        partition: &'a Partition,
        extent: Extent,
        on_read: OnRead<'a>,
    ) -> Records<'a, 'job> {
        let (position, batches, records) = (extent.from, VecDeque::new(), Default::default());
        Records {
            side,
            schemas: None,
            topic,
            partition,
            extent,
            position,
            batches,
            records,
            on_read,
        }
    }

    async fn next(&mut self) -> Result<Option<Record>, MirrorError> {
        loop {
            if let Some(record) = self.records.next() {
                return Ok(Some(record).filter(|record| record.offset < self.extent.end));
            }
            if let Some(batch) = self.batches.pop_front() {
                let records =
                    batches::decode(&batch).map_err(|source| MirrorError::Unreadable {
                        partition: self.partition.clone(),
                        side: self.side.side,
                        source,
                    })?;
                if let Some(schemas) = &mut self.schemas {
                    schemas.examine(&self.topic.name, &records).await?;
                }
                self.records = records.into_iter();
                continue;
            }
            if self.position >= self.extent.end {
                return Ok(None);
            }
            let from = [(self.partition.clone(), self.position)].into();
            let pieces = self.side.read(&from, Duration::from_millis(200)).await?;
            for piece in pieces {
                (self.on_read)(&self.topic.name, piece.bytes());
                self.position = piece.next;
                self.batches.extend(piece.batches);
            }
        }
    }
}
