//! The stored state of a share partition, and how updates change it.

use std::fmt;

use bytestring::ByteString;

use super::runs::Runs;
use klog_base::{ErrorCode, TopicId};

/// A partition, as one share group reads it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ShareKey {
    pub group: ByteString,
    pub topic_id: TopicId,
    pub partition: i32,
}

impl ShareKey {
    /// Reads the form that [`fmt::Display`] writes, which is the key of FindCoordinator.
    pub fn parse(text: &str) -> Option<ShareKey> {
        let mut parts = text.rsplitn(3, ':');
        let partition = parts.next()?.parse().ok()?;
        let topic_id = TopicId::parse(parts.next()?)?;
        let group = parts.next().filter(|group| !group.trim().is_empty())?.into();
        Some(ShareKey { group, topic_id, partition })
    }
}

impl fmt::Display for ShareKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.group, self.topic_id, self.partition)
    }
}

/// Records with the same stored state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StateRange {
    pub first: i64,
    pub last: i64,
    /// Kafka's number: 0 available, 2 acknowledged, 3 archiving, 4 archived.
    pub state: i8,
    pub deliveries: i16,
}

/// A change of the stored state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StateUpdate {
    /// −1 leaves the start offset as it is.
    pub start: i64,
    /// The finished records at or above the start offset; −1 if unknown.
    pub complete: i32,
    pub ranges: Vec<StateRange>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareState {
    /// Grows when the group's offsets are reset.
    pub state_epoch: i32,
    /// The epoch of the newest leader that has read the state.
    pub leader_epoch: i32,
    /// All records below are finished; −1 until a leader has chosen where to begin.
    pub start: i64,
    pub complete: i32,
    /// In order of offset. Records without a range were never delivered.
    pub ranges: Vec<StateRange>,
}

impl ShareState {
    pub fn new(state_epoch: i32, start: i64) -> ShareState {
        let complete = if start < 0 { -1 } else { 0 };
        ShareState { state_epoch, leader_epoch: 0, start, complete, ranges: Vec::new() }
    }

    /// Checks the epochs of a leader; −1 is any epoch.
    ///
    /// # Errors
    /// FENCED_LEADER_EPOCH; FENCED_STATE_EPOCH.
    pub fn check(&self, leader_epoch: i32, state_epoch: i32) -> Result<(), ErrorCode> {
        if leader_epoch != -1 && leader_epoch < self.leader_epoch {
            return Err(ErrorCode::FencedLeaderEpoch);
        }
        if state_epoch != -1 && state_epoch < self.state_epoch {
            return Err(ErrorCode::FencedStateEpoch);
        }
        Ok(())
    }

    /// Where ranges overlap, more deliveries win, and then the higher state. The start never falls.
    pub fn apply(&mut self, update: &StateUpdate) {
        if update.start == -1 || update.start >= self.start {
            self.complete = update.complete;
        }
        self.start = self.start.max(update.start);
        let mut runs = Runs::default();
        for range in self.ranges.iter().chain(&update.ranges).filter(|it| it.last < i64::MAX) {
            let new = (range.deliveries, range.state);
            let first = range.first.max(self.start).max(0);
            runs.update(first, range.last, |old| old.map_or(new, |old| new.max(*old)));
        }
        let range = |(first, last, (deliveries, state)): (i64, i64, &(i16, i8))| StateRange {
            first,
            last,
            state: *state,
            deliveries: *deliveries,
        };
        self.ranges = runs.iter().map(range).collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ranges(all: &[(i64, i64, i8, i16)]) -> Vec<StateRange> {
        let range =
            |&(first, last, state, deliveries)| StateRange { first, last, state, deliveries };
        all.iter().map(range).collect()
    }

    #[test]
    fn more_deliveries_win_and_then_the_higher_state() {
        let mut state = ShareState::new(1, 0);
        let mut apply = |start, all: &[_]| {
            state.apply(&StateUpdate { start, complete: 0, ranges: ranges(all) });
            (state.start, state.ranges.clone())
        };
        apply(0, &[(0, 9, 0, 2)]);
        let merged = ranges(&[(2, 5, 0, 2), (6, 7, 2, 2), (8, 9, 0, 2), (10, 11, 4, 1)]);
        assert_eq!(apply(2, &[(6, 7, 2, 2), (8, 11, 4, 1)]), (2, merged.clone()));
        assert_eq!(apply(1, &[(0, 1, 0, 5)]), (2, merged));
    }

    #[test]
    fn key_is_written_as_kafka_writes_it() {
        let text = "a:b:89DJnOYwTaami8Ym4zWINg:7";
        let key = ShareKey::parse(text).unwrap();
        assert_eq!((&*key.group, key.partition, &*key.to_string()), ("a:b", 7, text));
        assert_eq!(ShareKey::parse("g:nonsense:7"), None);
    }
}
