//! Reads both sides of a mirror and compares them record by record.

use std::collections::VecDeque;
use std::time::Duration;

use klog_base::TopicName;
use klog_record::{Batch, Record};
use serde::Serialize;

use crate::batches;
use crate::error::MirrorError;
use crate::job::{MirrorJob, Side};
use crate::retries::Retries;
use crate::sides::{Access, Source, Target};
use crate::topic::{Extent, Groups, Partition, Topic};

/// Receives the topic and the bytes of each read.
type OnRead<'a> = &'a (dyn Fn(&TopicName, u64) + Sync);

/// The result of comparing one topic.
#[derive(Debug, Default, Serialize)]
pub struct Compared {
    pub topic: String,
    /// Records that both sides have alike.
    pub equal: u64,
    /// Records that retention or compaction has removed from one side.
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

/// Compares each selected topic. A difference is a result, not an error.
///
/// # Errors
/// A side cannot be read, or the target is no copy of the source.
pub async fn verify(job: &MirrorJob, on_read: OnRead<'_>) -> Result<Vec<Compared>, MirrorError> {
    let (mut retries, mut compared) = (Retries::new(job.retry_limit), Vec::new());
    while let Err(error) = compare(job, on_read, &mut compared).await {
        retries.on_failure(error).await?;
    }
    Ok(compared)
}

/// Compares the topics that `compared` lacks.
async fn compare(
    job: &MirrorJob,
    on_read: OnRead<'_>,
    compared: &mut Vec<Compared>,
) -> Result<(), MirrorError> {
    let mut source = Source::open(&job.from, Side::Source)?;
    let mut state = Target::open(job, &source, Access::Inspect).await?;
    let (topics, groups) = source.survey(job).await?;
    job.require_topics(&topics)?;
    let positions = state.prepare(&topics, &*job.on_note).await?;
    let mut target = Source::open(&job.to, Side::Target)?;
    let (copies, copied_groups) = target.survey(job).await?;
    let groups = state.translate_groups(groups);
    for topic in &topics {
        if compared.iter().any(|row| row.topic == *topic.name) {
            continue;
        }
        let mut row = Compared { topic: topic.name.to_string(), ..Compared::default() };
        let copy = copies.iter().find(|copy| copy.name == topic.name);
        for (at, (partition, extent)) in topic.extents().enumerate() {
            let copy = copy.and_then(|copy| Some((copy, *copy.partitions.get(at)?)));
            let Some((copy, copied)) = copy else {
                row.differs(|| format!("the target has no partition {at}"));
                continue;
            };
            let position = positions.get(&partition).copied().unwrap_or(extent.start);
            let mut pair = Pair {
                original: Records::new(&mut source, topic, &partition, extent, on_read),
                copy: Records::new(&mut target, copy, &partition, copied, on_read),
                state: &state,
            };
            pair.compare(position, &mut row).await?;
        }
        compare_groups(topic, &groups, &copied_groups, &mut row);
        compared.push(row);
    }
    Ok(())
}

/// A group may be further on the target, where it may already run.
fn compare_groups(topic: &Topic, wanted: &Groups, found: &Groups, row: &mut Compared) {
    for (group, offsets) in wanted {
        for (partition, committed) in offsets.iter().filter(|((of, _), _)| *of == topic.name) {
            let found = found.get(group).and_then(|it| it.get(partition)).map(|it| it.offset);
            if found.is_none_or(|found| found < committed.offset) {
                let found = found.map_or("-".to_owned(), |found| found.to_string());
                let (number, wanted) = (partition.1, committed.offset);
                row.differs(|| {
                    format!("group {group} is at {found} in partition {number}, not at {wanted}")
                });
            }
        }
    }
}

/// One partition on both sides.
struct Pair<'a> {
    original: Records<'a>,
    copy: Records<'a>,
    state: &'a Target,
}

impl Pair<'_> {
    /// `position` is the source's offset behind the copied records.
    async fn compare(&mut self, position: i64, row: &mut Compared) -> Result<(), MirrorError> {
        let partition = self.original.partition;
        let number = partition.1;
        let translate = |offset| self.state.translate(partition, offset).unwrap_or(0);
        let (start, end) = (self.original.extent.start, self.original.extent.end.min(position));
        let (first_shared, shared_end) = (translate(start), translate(end));
        let mut copy = self.copy.next().await?;
        loop {
            let original = self.original.next().await?;
            if original.as_ref().is_some_and(|record| record.offset >= position) {
                row.pending += 1;
                continue;
            }
            let place = original.as_ref().map_or(shared_end, |record| translate(record.offset));
            while let Some(extra) = copy.take_if(|record| record.offset < place) {
                if extra.offset < first_shared || self.original.topic.may_be_compacted {
                    row.cleaned += 1;
                } else {
                    let at = extra.offset;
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
            match copy.take_if(|record| is_mapped && record.offset == place) {
                Some(found) => {
                    match (Record { offset: at, ..found }) == original {
                        true => row.equal += 1,
                        false => {
                            row.differs(|| format!("offset {at} of partition {number} differs"))
                        }
                    }
                    copy = self.copy.next().await?;
                }
                None if place < self.copy.extent.start => row.cleaned += 1,
                None if is_mapped && self.copy.topic.may_be_compacted => row.cleaned += 1,
                None => {
                    row.differs(|| format!("the target lacks offset {at} of partition {number}"))
                }
            }
        }
    }
}

/// The committed records of a partition, one by one.
struct Records<'a> {
    side: &'a mut Source,
    topic: &'a Topic,
    partition: &'a Partition,
    extent: Extent,
    position: i64,
    batches: VecDeque<Batch>,
    records: std::vec::IntoIter<Record>,
    on_read: OnRead<'a>,
}

impl<'a> Records<'a> {
    fn new(
        side: &'a mut Source,
        topic: &'a Topic,
        partition: &'a Partition,
        extent: Extent,
        on_read: OnRead<'a>,
    ) -> Records<'a> {
        let (position, batches, records) = (extent.start, VecDeque::new(), Default::default());
        Records { side, topic, partition, extent, position, batches, records, on_read }
    }

    async fn next(&mut self) -> Result<Option<Record>, MirrorError> {
        loop {
            if let Some(record) = self.records.next() {
                return Ok(Some(record).filter(|record| record.offset < self.extent.end));
            }
            if let Some(batch) = self.batches.pop_front() {
                self.records = batches::decode(&batch)?.into_iter();
                continue;
            }
            if self.position >= self.extent.end {
                return Ok(None);
            }
            let from = [(self.partition.clone(), self.position)].into();
            for piece in self.side.read(&from, Duration::from_millis(200)).await? {
                (self.on_read)(&self.topic.name, piece.bytes());
                self.position = piece.next;
                self.batches.extend(piece.batches);
            }
        }
    }
}
