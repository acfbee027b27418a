//! The partitions that a fetch reads.

use std::sync::Arc;

use bytestring::ByteString;

use super::parked_fetches::Waiter;
use klog_base::TopicId;

/// A partition in a fetch: named by topic name up to v12, by topic id from v13 on.
#[derive(Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Debug)]
pub struct PartitionKey {
    /// The topic's name; empty if the request uses ids.
    pub topic: ByteString,
    /// The topic's id; zero if the request uses names.
    pub topic_id: TopicId,
    pub partition: i32,
}

/// A consumer's position in a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FetchPosition {
    /// The first wanted offset.
    pub offset: i64,
    /// The leader epoch that the client knows; -1: none.
    pub leader_epoch: i32,
    /// The epoch of the last record that the client read; -1: none.
    pub last_epoch: i32,
    /// The start of the follower's log; -1 from a consumer.
    pub log_start: i64,
    /// The most bytes to return.
    pub max_bytes: i32,
}

/// The offsets that the last response reported for a partition. They are only reported again after
/// a change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ReportedOffsets {
    pub high_watermark: i64,
    pub log_start: i64,
}

/// A partition that a fetch reads.
#[derive(Clone, Debug)]
pub struct PlannedPartition {
    /// Identifies it in the session. Without a session: its place in the plan.
    pub number: usize,
    pub key: PartitionKey,
    pub position: FetchPosition,
    pub last_reported: Option<ReportedOffsets>,
    /// Whether the partition already wakes the session at its next change.
    pub is_watched: bool,
}

/// The partitions that a fetch reads.
#[derive(Clone, Debug)]
pub struct FetchPlan {
    /// The session id; 0: none.
    pub session_id: i32,
    /// The partitions in the order of serving. Others of the session have no changes.
    pub partitions: Vec<PlannedPartition>,
    /// The number of partitions of the session.
    pub in_session: usize,
    /// Whether the response only contains partitions with changes.
    pub incremental: bool,
    /// Partitions report changes here. Without a session, `None` until the fetch waits.
    pub changes: Option<Arc<Waiter>>,
}

impl FetchPlan {
    /// A plan that reads everything that the request names.
    pub fn full(
        session_id: i32,
        changes: Option<Arc<Waiter>>,
        positions: Vec<(PartitionKey, FetchPosition)>,
    ) -> FetchPlan {
        let planned = |(number, (key, position))| PlannedPartition {
            number,
            key,
            position,
            last_reported: None,
            is_watched: false,
        };
        let partitions: Vec<_> = positions.into_iter().enumerate().map(planned).collect();
        let in_session = partitions.len();
        FetchPlan { session_id, partitions, in_session, incremental: false, changes }
    }

    /// The places of all partitions.
    pub fn all(&self) -> Vec<usize> {
        (0..self.partitions.len()).collect()
    }
}
