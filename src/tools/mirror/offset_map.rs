//! Which offset of the target has which record of the source. Pure.
//!
//! The target has no gaps, while the source has markers, aborted records and the holes of
//! compaction. So the map is a list of runs: offsets to skip, then records to count. It is stored
//! in chunks, so that a change rewrites only the last one.

use std::collections::{BTreeSet, VecDeque};

use serde::{Deserialize, Serialize};

const RUNS_PER_CHUNK: usize = 128;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Chunk {
    /// Counts the chunks of a partition.
    pub number: u64,
    source: i64,
    target: i64,
    /// Offsets of the source without a record to copy, then offsets with one.
    runs: Vec<(u32, u32)>,
}

impl Chunk {
    /// For each run: the first record's offsets in source and target, and the number of records.
    fn places(&self) -> impl Iterator<Item = (i64, i64, i64)> {
        self.runs.iter().scan((self.source, self.target), |(source, target), (skip, count)| {
            let (first, count) = (source.saturating_add(i64::from(*skip)), i64::from(*count));
            let place = (first, *target, count);
            (*source, *target) = (first.saturating_add(count), target.saturating_add(count));
            Some(place)
        })
    }

    fn end(&self) -> (i64, i64) {
        let (source, target, count) = self.places().last().unwrap_or((self.source, self.target, 0));
        (source.saturating_add(count), target.saturating_add(count))
    }
}

#[derive(Debug)]
pub(crate) struct OffsetMap {
    closed: VecDeque<Chunk>,
    open: Chunk,
    /// The ends of `open`, in source and target.
    end: (i64, i64),
    changed: BTreeSet<u64>,
}

impl OffsetMap {
    pub(crate) fn new(source: i64, target: i64) -> OffsetMap {
        let open = Chunk { number: 0, source, target, runs: Vec::new() };
        OffsetMap { closed: VecDeque::new(), open, end: (source, target), changed: [0].into() }
    }

    /// The map of stored chunks, in the order of their numbers. `None` if they do not fit together.
    pub(crate) fn from_chunks(mut chunks: Vec<Chunk>) -> Option<OffsetMap> {
        let fits = |pair: &[Chunk]| {
            let (source, target) = pair[0].end();
            source <= pair[1].source && target == pair[1].target
        };
        let open = chunks.windows(2).all(fits).then(|| chunks.pop())??;
        Some(OffsetMap { closed: chunks.into(), end: open.end(), open, changed: BTreeSet::new() })
    }

    /// The next offset to read.
    pub(crate) fn source_end(&self) -> i64 {
        self.end.0
    }

    /// The next offset to write.
    pub(crate) fn target_end(&self) -> i64 {
        self.end.1
    }

    /// The source's offset at which the copy began, until the target deletes these records.
    pub(crate) fn origin(&self) -> Option<i64> {
        let first = self.closed.front().unwrap_or(&self.open);
        (first.number == 0).then_some(first.source)
    }

    pub(crate) fn target_start(&self) -> i64 {
        self.closed.front().unwrap_or(&self.open).target
    }

    /// Appends `count` records from the source's offset `first` on. Without records, only skips to
    /// `first`.
    pub(crate) fn push(&mut self, first: i64, count: u32) {
        let skip = first.saturating_sub(self.end.0).max(0);
        if skip == 0 && count == 0 {
            return;
        }
        let (first, short) = (self.end.0 + skip, u32::try_from(skip).ok());
        let joined = self.open.runs.last().and_then(|(skipped, counted)| match (counted, short?) {
            (0, skip) => Some((skipped.checked_add(skip)?, count)),
            (_, 0) => Some((*skipped, counted.checked_add(count)?)),
            _ => None,
        });
        match (joined, short) {
            (Some(run), _) => {
                self.open.runs.pop();
                self.open.runs.push(run);
            }
            (None, Some(skip)) if self.open.runs.len() < RUNS_PER_CHUNK => {
                self.open.runs.push((skip, count));
            }
            (None, _) => {
                let (number, runs) = (self.open.number + 1, vec![(0, count)]);
                let chunk = Chunk { number, source: first, target: self.end.1, runs };
                self.closed.push_back(std::mem::replace(&mut self.open, chunk));
            }
        }
        self.end = (first.saturating_add(count.into()), self.end.1.saturating_add(count.into()));
        self.changed.insert(self.open.number);
    }

    /// Forgets the records from the target's offset `end` on: they were planned, but not written.
    pub(crate) fn truncate(&mut self, end: i64) {
        if end >= self.end.1 {
            return;
        }
        while self.open.target > end
            && let Some(earlier) = self.closed.pop_back()
        {
            self.changed.insert(std::mem::replace(&mut self.open, earlier).number);
        }
        let mut places = self.open.places().enumerate();
        let cut = places.find(|(_, (_, target, count))| target + count > end);
        drop(places);
        if let Some((at, (_, target, _))) = cut {
            self.open.runs.truncate(at + 1);
            self.open.runs[at].1 = u32::try_from(end - target).unwrap_or(0);
        }
        self.end = self.open.end();
        self.changed.insert(self.open.number);
    }

    /// Forgets chunks whose records the target has deleted.
    pub(crate) fn forget_before(&mut self, target_start: i64) {
        while self.closed.get(1).unwrap_or(&self.open).target < target_start
            && let Some(chunk) = self.closed.pop_front()
        {
            self.changed.insert(chunk.number);
        }
    }

    /// The target's offset of the first copied record at or behind the source's `offset`.
    pub(crate) fn target_of(&self, offset: i64) -> i64 {
        let chunk = if offset >= self.open.source {
            &self.open
        } else {
            let behind = self.closed.partition_point(|chunk| chunk.source <= offset);
            self.closed.get(behind.saturating_sub(1)).unwrap_or(&self.open)
        };
        match chunk.places().find(|(source, _, count)| offset < source.saturating_add(*count)) {
            Some((source, target, _)) => target + offset.saturating_sub(source).max(0),
            None => chunk.end().1,
        }
    }

    /// The chunks that have changed since the last call, by number; `None` for a removed one.
    pub(crate) fn take_changes(&mut self) -> Vec<(u64, Option<Chunk>)> {
        let find = |number: u64| match self.closed.binary_search_by_key(&number, |it| it.number) {
            Ok(at) => self.closed.get(at).cloned(),
            Err(_) => (self.open.number == number).then(|| self.open.clone()),
        };
        let changes = self.changed.iter().map(|number| (*number, find(*number))).collect();
        self.changed.clear();
        changes
    }

    pub(crate) fn numbers(&self) -> impl Iterator<Item = u64> {
        self.closed.iter().chain([&self.open]).map(|chunk| chunk.number)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn stored_map_equals_a_list_of_all_records(
            steps in prop::collection::vec((0..40u8, 0..3i64, 0..4u32), 0..900),
        ) {
            let (mut map, mut list) = (OffsetMap::new(5, 100), Vec::new());
            let mut stored = BTreeMap::new();
            for (kind, skip, count) in steps {
                if kind == 0 {
                    list.truncate(list.len().saturating_sub(count as usize * 5));
                    map.truncate(100 + list.len() as i64);
                } else {
                    let first = map.source_end() + if kind == 1 { skip << 33 } else { skip };
                    list.extend(first..first + i64::from(count));
                    map.push(first, count);
                }
                for (number, chunk) in map.take_changes() {
                    match chunk {
                        Some(chunk) => stored.insert(number, chunk),
                        None => stored.remove(&number),
                    };
                }
            }
            stored.extend(map.take_changes().into_iter().filter_map(|(n, it)| Some((n, it?))));
            let map = OffsetMap::from_chunks(stored.into_values().collect()).unwrap();
            prop_assert_eq!(map.target_end(), 100 + list.len() as i64);
            for offset in list.iter().flat_map(|at| [at - 1, *at, at + 1]).chain([0, i64::MAX]) {
                let wanted = 100 + list.partition_point(|at| *at < offset) as i64;
                prop_assert_eq!(map.target_of(offset), wanted);
            }
        }
    }

    #[test]
    fn truncated_map_continues_at_the_first_unwritten_record() {
        let mut map = OffsetMap::new(0, 0);
        map.push(0, 2);
        map.push(7, 3);
        map.truncate(2);
        assert_eq!((map.source_end(), map.target_end()), (7, 2));
    }
}
