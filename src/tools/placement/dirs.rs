//! Moves replicas between the log directories of their brokers.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use klog_client::{Admin, ClientError, LogDir, LogDirPartition};
use klog_survey::lookup::Partition;

use crate::error::{CopyAbandoned, MoveError};

const POLL: Duration = Duration::from_millis(250);

/// The move of one replica to another directory of its node.
#[derive(Clone, Debug)]
pub struct DirMove {
    pub partition: Partition,
    pub node: i32,
    pub from: String,
    pub to: String,
    pub copy_bytes: u64,
}

/// Plans the moves into the directory `to`: on `node`, or on all nodes that have it.
///
/// # Errors
/// If no such node has the directory, or no broker answers.
pub async fn plan_dir_moves(
    admin: &Admin,
    partitions: &[Partition],
    node: Option<i32>,
    to: &Path,
) -> Result<Vec<DirMove>, MoveError> {
    let mut dirs = admin.describe_log_dirs().await?;
    dirs.retain(|dir| node.is_none_or(|node| node == dir.broker));
    let targets: Vec<&LogDir> = dirs.iter().filter(|dir| Path::new(&dir.path) == to).collect();
    if targets.is_empty() {
        return Err(MoveError::UnknownDir { path: to.to_owned() });
    }
    let mut plan = Vec::new();
    for key in partitions {
        for target in &targets {
            let others =
                dirs.iter().filter(|it| it.broker == target.broker && it.path != target.path);
            let found =
                others.filter_map(|dir| Some((dir, find(dir, key).filter(|it| !it.future)?)));
            plan.extend(found.map(|(from, replica)| DirMove {
                partition: key.clone(),
                node: target.broker,
                from: from.path.clone(),
                to: target.path.clone(),
                copy_bytes: replica.size_bytes.unsigned_abs(),
            }));
        }
    }
    Ok(plan)
}

fn find<'a>(dir: &'a LogDir, (topic, number): &Partition) -> Option<&'a LogDirPartition> {
    dir.partitions.iter().find(|it| it.partition == *number && it.topic == **topic)
}

/// The state of started moves between directories.
#[derive(Debug, Default)]
pub struct DirMoves {
    moving: Vec<DirMove>,
    /// The number of replicas that have arrived.
    pub moved: usize,
    pub failures: Vec<MoveError>,
}

impl DirMoves {
    pub async fn start(admin: &Admin, plan: Vec<DirMove>) -> DirMoves {
        let mut moves = DirMoves::default();
        for one in plan {
            let ((topic, partition), node) = (one.partition.clone(), one.node);
            match admin.move_replica_to_dir(node, &topic, partition, &one.to).await {
                Ok(()) => moves.moving.push(one),
                Err(source) => {
                    moves.failures.push(MoveError::DirMoveRefused {
                        topic,
                        partition,
                        node,
                        source,
                    });
                }
            }
        }
        moves
    }

    /// The size of the replicas that still move.
    pub fn copy_bytes(&self) -> u64 {
        self.moving.iter().map(|one| one.copy_bytes).sum()
    }

    /// Waits until no replica has an unfinished copy. `on_ended` gets each move that ends, and the
    /// number of replicas that have arrived so far.
    ///
    /// # Errors
    /// If a node does not answer.
    pub async fn wait(
        &mut self,
        admin: &Admin,
        on_ended: &dyn Fn(&DirMove, usize),
    ) -> Result<(), ClientError> {
        while !self.moving.is_empty() {
            tokio::time::sleep(POLL).await;
            let mut dirs = Vec::new();
            for node in self.moving.iter().map(|one| one.node).collect::<BTreeSet<i32>>() {
                dirs.extend(admin.describe_log_dirs_of(node).await?);
            }
            self.moving.retain(|one| {
                let target = dirs.iter().find(|dir| dir.broker == one.node && dir.path == one.to);
                match target.and_then(|dir| find(dir, &one.partition)) {
                    Some(copy) if copy.future => return true,
                    Some(_) => self.moved += 1,
                    None => self.failures.push(MoveError::DirMoveAbandoned {
                        topic: one.partition.0.clone(),
                        partition: one.partition.1,
                        node: one.node,
                        source: CopyAbandoned,
                    }),
                }
                on_ended(one, self.moved);
                false
            });
        }
        Ok(())
    }
}
