//! `klog mirror --verify`: reads both sides and compares them record by record.

use std::collections::VecDeque;
use std::time::Duration;

use anyhow::anyhow;
use klog_record::{Batch, Record};
use serde::Serialize;

use super::copy::{Retries, require_topics};
use super::sides::{self, Access, Place, Source, Target};
use super::topic::{Extent, Groups, Topic};
use super::{Args, batches, cluster};
use crate::cluster::Partition;
use crate::exit::Hint as _;
use crate::output::{Progress, Row, Rows, count, or_dash};

#[derive(Default, Serialize)]
struct Compared {
    topic: String,
    /// Records that both sides have alike.
    equal: u64,
    /// Records that retention or compaction has removed from one side.
    cleaned: u64,
    /// Records of the source behind the end of the copy.
    pending: u64,
    /// Records and offsets of groups that differ, or that one side lacks without a reason.
    different: u64,
    /// The first difference.
    detail: Option<String>,
}

impl Row for Compared {
    const HEADER: &'static [&'static str] =
        &["topic", "equal", "cleaned", "pending", "different", "detail"];
    const NUMBERS: &'static [&'static str] = &["equal", "cleaned", "pending", "different"];

    fn cells(&self) -> Vec<String> {
        let numbers = [self.equal, self.cleaned, self.pending, self.different];
        let mut cells = vec![self.topic.clone()];
        cells.extend(numbers.map(|number| number.to_string()));
        cells.push(or_dash(&self.detail));
        cells
    }

    fn is_bad(&self) -> bool {
        self.pending > 0 || self.different > 0
    }
}

impl Compared {
    fn differs(&mut self, detail: impl FnOnce() -> String) {
        self.different += 1;
        self.detail.get_or_insert_with(detail);
    }
}

pub async fn run(args: &Args, shows_progress: bool) -> anyhow::Result<()> {
    let (from, to) = sides::connect(args).await?;
    let (mut retries, progress) = (Retries::new(args), Progress::bytes(shows_progress, None));
    let mut compared = Vec::new();
    while let Err(error) = compare(args, (&from, &to), &progress, &mut compared).await {
        retries.on_failure(error).await?;
    }
    progress.finish();
    let bad = compared.iter().filter(|row| row.is_bad()).count();
    let hint = match compared.iter().any(|row| row.different > 0) {
        true => "the column detail names the first difference of each topic",
        false => "the same command without --verify copies the pending records",
    };
    let mut rows = Rows::new(args.format);
    compared.into_iter().try_for_each(|row| rows.push(row))?;
    rows.finish_or(|| "the source has no topics that you may see".to_owned())?;
    match bad {
        0 => Ok(()),
        _ => Err(anyhow!("the sides differ in {}", count(bad, "topic"))).hint(hint),
    }
}

/// Compares the topics that `compared` lacks.
async fn compare(
    args: &Args,
    (from, to): (&Place, &Place),
    progress: &Progress,
    compared: &mut Vec<Compared>,
) -> anyhow::Result<()> {
    let mut source = Source::open(from)?;
    let mut state = Target::open(to, args, &source, Access::Inspect).await?;
    let (topics, groups) = source.survey(&args.patterns, args.groups).await?;
    require_topics(args, &topics)?;
    let positions = state.prepare(&topics).await?;
    let mut target = match to {
        Place::Cluster(client) => Source::Cluster(cluster::Reader::new(client, "target")),
        Place::Folder(_) => Source::open(to)?,
    };
    let (copies, copied_groups) = target.survey(&args.patterns, args.groups).await?;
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
                original: Records::new(&mut source, topic, &partition, extent, progress),
                copy: Records::new(&mut target, copy, &partition, copied, progress),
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
                let (number, found) = (partition.1, or_dash(&found));
                let wanted = committed.offset;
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
    async fn compare(&mut self, position: i64, row: &mut Compared) -> anyhow::Result<()> {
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
    progress: &'a Progress,
}

impl<'a> Records<'a> {
    fn new(
        side: &'a mut Source,
        topic: &'a Topic,
        partition: &'a Partition,
        extent: Extent,
        progress: &'a Progress,
    ) -> Records<'a> {
        let (position, batches, records) = (extent.start, VecDeque::new(), Default::default());
        Records { side, topic, partition, extent, position, batches, records, progress }
    }

    async fn next(&mut self) -> anyhow::Result<Option<Record>> {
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
                self.progress.advance_to(piece.bytes(), || self.topic.name.to_string());
                self.position = piece.next;
                self.batches.extend(piece.batches);
            }
        }
    }
}
