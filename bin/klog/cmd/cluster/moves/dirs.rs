//! `klog cluster move --dir`

use std::time::Duration;

use klog_client::Admin;
use klog_console::connect::explain;
use klog_console::moves::{STALL_LIMIT, report_failures, stalled};
use klog_console::output::{Progress, Row, Rows, count, note, size};
use klog_placement::{DirMove, DirMoves};
use serde::Serialize;

use super::MoveOptions;

#[derive(Serialize)]
struct DirMoveRow {
    topic: String,
    partition: i32,
    node: i32,
    from: String,
    to: String,
    copy_bytes: u64,
    dry_run: bool,
}

impl Row for DirMoveRow {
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

/// Shows a plan, carries it out, and waits until it is done.
pub async fn carry_out(
    admin: &Admin,
    plan: Vec<DirMove>,
    options: &MoveOptions,
    shows_progress: bool,
) -> anyhow::Result<()> {
    let mut rows = Rows::new(options.common.format);
    for DirMove { partition: (topic, partition), node, from, to, copy_bytes } in plan.clone() {
        let (topic, dry_run) = (topic.to_string(), options.change.dry_run);
        rows.push(DirMoveRow { topic, partition, node, from, to, copy_bytes, dry_run })?;
    }
    rows.finish()?;
    if plan.is_empty() || options.change.dry_run {
        match plan.len() {
            0 => note("no replica is in another directory of such a node: nothing to move"),
            moves => note(format!("would move {}", count(moves, "replica"))),
        }
        return Ok(());
    }
    let mut moves = DirMoves::start(admin, plan).await;
    let progress = Progress::bytes(shows_progress, Some(moves.copy_bytes()));
    let on_ended = |one: &DirMove, moved: usize| {
        progress.advance_to(one.copy_bytes, || format!("{} moved", count(moved, "replica")));
    };
    let limit = options.common.client.timeout.unwrap_or(STALL_LIMIT);
    tokio::select! {
        ended = moves.wait(admin, &on_ended) => ended.map_err(explain)?,
        () = until_stalled(admin, limit) => return Err(stalled(limit)),
    }
    progress.finish();
    note(format!("{} moved", count(moves.moved, "replica")));
    report_failures(moves.failures)
}

/// Ends once the unfinished copies have kept their sizes for `limit`.
async fn until_stalled(admin: &Admin, limit: Duration) {
    let mut before = None;
    loop {
        let dirs = admin.describe_log_dirs().await.unwrap_or_default();
        let copies = dirs.iter().flat_map(|dir| &dir.partitions).filter(|it| it.future);
        let sizes = Some(copies.map(|it| it.size_bytes).fold(0, i64::saturating_add));
        if sizes == before {
            return;
        }
        before = sizes;
        tokio::time::sleep(limit).await;
    }
}
