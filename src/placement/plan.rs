//! The partitions to move, with the bytes to copy.

use klog_client::ReplicaMove;
use serde::Serialize;

use super::inventory::Placed;
use crate::cluster::Partition;
use crate::output::{ListFormat, Row, Rows, count, note, size};

#[derive(Default)]
pub struct Plan {
    pub moves: Vec<Move>,
}

/// The new replicas of a partition, the preferred leader first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Move {
    pub partition: Partition,
    pub from: Vec<i32>,
    pub to: Vec<i32>,
    /// The size of one replica.
    bytes: i64,
    /// Whether the cluster already works on it, since an earlier command.
    is_running: bool,
}

#[derive(Serialize)]
struct MoveRow {
    topic: String,
    partition: i32,
    from: Vec<i32>,
    to: Vec<i32>,
    copy_bytes: i64,
    dry_run: bool,
}

impl Row for MoveRow {
    const HEADER: &'static [&'static str] = &["topic", "partition", "from", "to", "copy"];
    const NUMBERS: &'static [&'static str] = &["partition", "copy"];

    fn cells(&self) -> Vec<String> {
        let mut cells = self.plain();
        cells[4] = size(u64::try_from(self.copy_bytes).unwrap_or_default());
        cells
    }

    fn plain(&self) -> Vec<String> {
        let ids = |ids: &[i32]| ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(",");
        vec![
            self.topic.clone(),
            self.partition.to_string(),
            ids(&self.from),
            ids(&self.to),
            self.copy_bytes.to_string(),
        ]
    }
}

impl Plan {
    /// Adds a partition if its replicas change, or are already changing in this way.
    pub fn add(&mut self, partition: &Partition, now: &Placed, to: Vec<i32>) {
        let is_target = now.replicas.brokers == to;
        if is_target && now.moves_from.is_none() {
            return;
        }
        self.moves.push(Move {
            partition: partition.clone(),
            from: now.moves_from.clone().unwrap_or_else(|| now.replicas.brokers.clone()),
            to,
            bytes: now.replicas.bytes,
            is_running: is_target,
        });
    }

    pub fn copy_bytes(&self) -> i64 {
        self.moves.iter().map(Move::copy_bytes).sum()
    }

    /// The requests for the controller. It already knows of running moves.
    pub fn requests(&self) -> Vec<ReplicaMove> {
        let request = |one: &Move| {
            let ((topic, partition), replicas) = (one.partition.clone(), Some(one.to.clone()));
            ReplicaMove { topic, partition, replicas }
        };
        self.moves.iter().filter(|one| !one.is_running).map(request).collect()
    }

    pub fn print(&self, dry_run: bool, format: ListFormat) -> anyhow::Result<()> {
        let mut rows = Rows::new(format);
        for one in &self.moves {
            rows.push(MoveRow {
                topic: one.partition.0.to_string(),
                partition: one.partition.1,
                from: one.from.clone(),
                to: one.to.clone(),
                copy_bytes: one.copy_bytes(),
                dry_run,
            })?;
        }
        rows.finish()?;
        if !self.moves.is_empty() {
            let would = if dry_run { "would move" } else { "moving" };
            let partitions = count(self.moves.len(), "partition");
            let bytes = size(u64::try_from(self.copy_bytes()).unwrap_or_default());
            note(format!("{would} {partitions}, {bytes} to copy"));
        }
        Ok(())
    }
}

impl Move {
    /// The brokers that copy the partition.
    pub fn added(&self) -> impl Iterator<Item = i32> {
        self.to.iter().copied().filter(|id| !self.from.contains(id))
    }

    pub fn copy_bytes(&self) -> i64 {
        self.bytes * self.added().count() as i64
    }
}
