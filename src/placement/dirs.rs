//! `klog cluster move --dir`: moves replicas between the log directories of their brokers.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use anyhow::anyhow;
use klog_client::{Admin, LogDir, LogDirPartition};
use serde::Serialize;

use super::MoveOptions;
use crate::cluster::Partition;
use crate::connect::explain;
use crate::exit::advise;
use crate::output::{Failures, Progress, Row, Rows, count, note, size};

const POLL: Duration = Duration::from_millis(250);

#[derive(Serialize, Clone)]
struct DirMove {
    #[serde(skip)]
    key: Partition,
    topic: String,
    partition: i32,
    node: i32,
    from: String,
    to: String,
    copy_bytes: u64,
    dry_run: bool,
}

impl Row for DirMove {
    const HEADER: &'static [&'static str] = &["topic", "partition", "node", "from", "to", "copy"];
    const NUMBERS: &'static [&'static str] = &["partition", "node", "copy"];
    const TEXT: &'static [&'static str] = &["from", "to"];

    fn cells(&self) -> Vec<String> {
        let mut cells = self.plain();
        cells[5] = size(self.copy_bytes);
        cells
    }

    fn plain(&self) -> Vec<String> {
        let (partition, node) = (self.partition.to_string(), self.node.to_string());
        let (from, to, bytes) = (self.from.clone(), self.to.clone(), self.copy_bytes.to_string());
        vec![self.topic.clone(), partition, node, from, to, bytes]
    }
}

/// Moves the replicas on `node`, or on all nodes that have the directory `to`.
pub async fn run(
    admin: &Admin,
    partitions: &[Partition],
    (node, to): (Option<i32>, &Path),
    options: &MoveOptions,
    shows_progress: bool,
) -> anyhow::Result<()> {
    let mut dirs = admin.describe_log_dirs().await.map_err(explain)?;
    dirs.retain(|dir| node.is_none_or(|node| node == dir.broker));
    let plan = plan(&dirs, partitions, to, options.change.dry_run)?;
    let mut rows = Rows::new(options.common.format);
    plan.iter().try_for_each(|one| rows.push(one.clone()))?;
    rows.finish()?;
    if plan.is_empty() || options.change.dry_run {
        match plan.len() {
            0 => note("no replica is in another directory of such a node: nothing to move"),
            moves => note(format!("would move {}", count(moves, "replica"))),
        }
        return Ok(());
    }
    let (mut failures, mut moving) = (Failures::default(), Vec::new());
    for one in plan {
        match admin.move_replica_to_dir(one.node, &one.key.0, one.partition, &one.to).await {
            Ok(()) => moving.push(one),
            Err(error) => failures.add(explain(error).context(cannot_move(&one))),
        }
    }
    let moved = wait(admin, moving, &mut failures, shows_progress).await?;
    note(format!("{} moved", count(moved, "replica")));
    failures.finish()
}

fn cannot_move(one: &DirMove) -> String {
    format!("cannot move {}[{}] on node {}", one.topic, one.partition, one.node)
}

fn plan(
    dirs: &[LogDir],
    partitions: &[Partition],
    to: &Path,
    dry_run: bool,
) -> anyhow::Result<Vec<DirMove>> {
    let targets: Vec<&LogDir> = dirs.iter().filter(|dir| Path::new(&dir.path) == to).collect();
    if targets.is_empty() {
        let error = anyhow!("{} is no log directory of such a node", to.display());
        return Err(advise(error, "`klog cluster disks` shows them all"));
    }
    let mut plan = Vec::new();
    for key in partitions {
        for target in &targets {
            let others =
                dirs.iter().filter(|it| it.broker == target.broker && it.path != target.path);
            let found =
                others.filter_map(|dir| Some((dir, find(dir, key).filter(|it| !it.future)?)));
            plan.extend(found.map(|(from, replica)| DirMove {
                key: key.clone(),
                topic: key.0.to_string(),
                partition: key.1,
                node: target.broker,
                from: from.path.clone(),
                to: target.path.clone(),
                copy_bytes: replica.size_bytes.unsigned_abs(),
                dry_run,
            }));
        }
    }
    Ok(plan)
}

fn find<'a>(dir: &'a LogDir, (topic, number): &Partition) -> Option<&'a LogDirPartition> {
    dir.partitions.iter().find(|it| it.partition == *number && it.topic == **topic)
}

/// Waits until no replica has an unfinished copy. Returns the number of those that have arrived.
async fn wait(
    admin: &Admin,
    mut moving: Vec<DirMove>,
    failures: &mut Failures,
    shows_progress: bool,
) -> anyhow::Result<usize> {
    let total = moving.iter().map(|one| one.copy_bytes).sum();
    let (progress, mut moved) = (Progress::bytes(shows_progress, Some(total)), 0);
    while !moving.is_empty() {
        tokio::time::sleep(POLL).await;
        let mut dirs = Vec::new();
        for node in moving.iter().map(|one| one.node).collect::<BTreeSet<i32>>() {
            dirs.extend(admin.describe_log_dirs_of(node).await.map_err(explain)?);
        }
        moving.retain(|one| {
            let target = dirs.iter().find(|dir| dir.broker == one.node && dir.path == one.to);
            match target.and_then(|dir| find(dir, &one.key)) {
                Some(copy) if copy.future => return true,
                Some(_) => moved += 1,
                None => {
                    failures.add(anyhow!("its node gave the copy up").context(cannot_move(one)))
                }
            }
            progress.advance_to(one.copy_bytes, || format!("{} moved", count(moved, "replica")));
            false
        });
    }
    progress.finish();
    Ok(moved)
}
