//! Shows moves of replicas, for all commands that start some: the plan, the progress, and hints.

use std::cell::Cell;
use std::time::Duration;

use klog_base::TopicName;
use klog_client::Admin;
use klog_placement::{
    Inventory, MoveError, MoveObserver, MovePlan, execute, release_throttles, running_brokers,
};
use klog_survey::lookup;
use serde::Serialize;
use tokio::time::Instant;

use crate::admin_args::Common;
use crate::connect::explain;
use crate::exit::advise;
use crate::output::{ListFormat, Progress, Row, Rows, count, message, note, size, stop_on};

/// The longest wait for a move that copies nothing, without `--timeout`. It outlasts a restart.
pub const STALL_LIMIT: Duration = Duration::from_secs(600);

/// How a command carries out its plan.
pub struct MoveCommand {
    pub dry_run: bool,
    pub format: ListFormat,
    /// Bytes per second.
    pub throttle: Option<u64>,
    pub shows_progress: bool,
    /// `--timeout`, which limits the time without progress.
    pub timeout: Option<Duration>,
    /// The command line that continues after an interruption.
    pub again: String,
    /// The command line that undoes the moves.
    pub undo: String,
}

impl MoveCommand {
    /// Shows a plan, carries it out, and waits until it is done.
    ///
    /// # Errors
    /// If the cluster refuses, the move stalls, or a partition ends on other brokers.
    pub async fn carry_out(&self, admin: &Admin, plan: &MovePlan) -> anyhow::Result<()> {
        self.print(plan)?;
        for id in plan.awaited(&running_brokers(admin).await.map_err(explain)?) {
            message(format!("node {id} is not running: the move waits until it starts again"));
        }
        if self.dry_run {
            return Ok(());
        }
        let limit = self.timeout.unwrap_or(STALL_LIMIT);
        let stall = Stall { limit, since: Cell::new(None) };
        let mut display = MoveDisplay {
            command: self,
            stall: &stall,
            partitions_left: plan.moves.len(),
            waiting: None,
            result: Ok(()),
        };
        tokio::select! {
            done = execute(admin, plan, self.throttle, &mut display) => done.map_err(explain_move)?,
            () = stall.exceeded() => return Err(stalled(limit)),
        }
        std::mem::replace(&mut display.result, Ok(()))
    }

    /// For a plan without moves: an earlier run may have been interrupted before it removed its throttle.
    ///
    /// # Errors
    /// If the cluster refuses.
    pub async fn clean_up(&self, admin: &Admin, topic: Option<&TopicName>) -> anyhow::Result<()> {
        match self.throttle.is_some() && !self.dry_run {
            true => release_leftovers(admin, topic).await,
            false => Ok(()),
        }
    }

    fn print(&self, plan: &MovePlan) -> anyhow::Result<()> {
        let dry_run = self.dry_run;
        let rows = plan.moves.iter().map(|one| MoveRow {
            topic: one.partition.0.to_string(),
            partition: one.partition.1,
            from: one.from.clone(),
            to: one.to.clone(),
            copy_bytes: one.copy_bytes(),
            dry_run,
        });
        Rows::of(self.format, rows)?.finish()?;
        if !plan.moves.is_empty() {
            let would = if dry_run { "would move" } else { "moving" };
            let partitions = count(plan.moves.len(), "partition");
            let bytes = size(u64::try_from(plan.copy_bytes()).unwrap_or_default());
            note(format!("{would} {partitions}, {bytes} to copy"));
        }
        Ok(())
    }
}

/// Removes the throttle from one topic or from all, unless they still move.
///
/// # Errors
/// If the cluster refuses.
pub async fn release_leftovers(admin: &Admin, topic: Option<&TopicName>) -> anyhow::Result<()> {
    let topics = match topic {
        Some(topic) => [topic.to_string()].into(),
        None => admin
            .list_topics()
            .await
            .map_err(explain)?
            .iter()
            .map(|it| it.name.to_string())
            .collect(),
    };
    release_throttles(admin, topics).await.map_err(explain_move)
}

/// Gives each partition of a topic `replicas` replicas, and waits until they are in sync.
///
/// # Errors
/// If too few brokers run, or the cluster refuses.
pub async fn resize(
    admin: &Admin,
    topic: &TopicName,
    (replicas, throttle): (usize, Option<u64>),
    dry_run: bool,
    common: &Common,
) -> anyhow::Result<()> {
    // Refuses a topic that does not exist.
    lookup::partitions_of(admin, topic, &[]).await.map_err(explain)?;
    let inventory = Inventory::with(admin, Some(topic)).await.map_err(explain)?;
    let plan = MovePlan::resize(&inventory, topic, replicas).map_err(explain_move)?;
    if plan.moves.is_empty() {
        note(format!("{topic} already has {}", count(replicas, "replica")));
        return Ok(());
    }
    let again = format!("klog topics alter {topic} -r {replicas}");
    let undo = format!("klog cluster move {topic} --cancel");
    let command = MoveCommand {
        dry_run,
        format: common.format,
        throttle,
        shows_progress: false,
        timeout: common.client.timeout,
        again,
        undo,
    };
    command.carry_out(admin, &plan).await
}

/// Adds a hint to an error of a move.
pub fn explain_move(error: MoveError) -> anyhow::Error {
    let hint = match &error {
        MoveError::Client(cause) => return explain(cause.clone()),
        MoveError::MoveRefused { source, .. }
        | MoveError::CancelRefused { source, .. }
        | MoveError::DirMoveRefused { source, .. }
        | MoveError::ThrottleNotSet(source)
        | MoveError::VoterNotRemoved { source, .. }
        | MoveError::NotUnregistered { source, .. } => {
            return explain(source.clone()).context(error.to_string());
        }
        MoveError::TooFewBrokers(_)
        | MoveError::Misplaced { .. }
        | MoveError::DirMoveAbandoned { .. } => return error.into(),
        MoveError::UnknownBroker { .. }
        | MoveError::UnknownNode { .. }
        | MoveError::TooManyReplicas { .. } => "`klog cluster` shows all nodes".to_owned(),
        MoveError::UnknownDir { .. } => "`klog cluster disks` shows them all".to_owned(),
        MoveError::CannotLeave { topic, source, .. } => {
            let fewer = source.brokers.max(1);
            format!("start another node first, or `klog topics alter {topic} -r {fewer}`")
        }
        MoveError::ThrottleNotRemoved(_) => {
            let keys = "leader.replication.throttled.rate and follower.replication.throttled.rate";
            format!("`klog cluster configs --node N` shows them: {keys}")
        }
    };
    advise(error, hint)
}

/// Reports the failures of single moves.
///
/// # Errors
/// The first failure.
pub fn report_failures(errors: Vec<MoveError>) -> anyhow::Result<()> {
    stop_on(errors.into_iter().map(explain_move).collect())
}

/// The error for a move that has copied nothing for so long.
pub fn stalled(limit: Duration) -> anyhow::Error {
    let error = anyhow::anyhow!("the move has made no progress for {limit:?}");
    advise(error, "`klog cluster` shows nodes and disks that are down; --timeout waits longer")
}

/// The deadline of a move, which starts again with each progress.
struct Stall {
    limit: Duration,
    /// The last progress, while the cluster moves partitions.
    since: Cell<Option<Instant>>,
}

impl Stall {
    fn elapsed(&self) -> Duration {
        self.since.get().map(|since| since.elapsed()).unwrap_or_default()
    }

    async fn exceeded(&self) {
        while self.elapsed() <= self.limit {
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
    }
}

struct MoveDisplay<'a> {
    command: &'a MoveCommand,
    stall: &'a Stall,
    partitions_left: usize,
    /// The bar, while the cluster moves partitions.
    waiting: Option<Progress>,
    result: anyhow::Result<()>,
}

impl MoveObserver for MoveDisplay<'_> {
    fn wants_progress(&self) -> bool {
        // Sizes cost requests, so without a bar klog asks only as often as the deadline needs.
        self.command.shows_progress || self.stall.elapsed() > self.stall.limit / 10
    }

    fn on_started(&mut self, copy_bytes: u64) {
        self.stall.since.set(Some(Instant::now()));
        self.waiting = Some(Progress::bytes(self.command.shows_progress, Some(copy_bytes)));
    }

    fn on_copied(&mut self, bytes: u64, partitions_left: usize) {
        if bytes > 0 || partitions_left < self.partitions_left {
            self.stall.since.set(Some(Instant::now()));
        }
        self.partitions_left = partitions_left;
        if let Some(progress) = &self.waiting {
            progress.advance_to(bytes, || format!("{} left", count(partitions_left, "partition")));
        }
    }

    fn on_settled(&mut self) {
        self.stall.since.set(None);
        self.waiting = None;
    }

    fn on_verified(&mut self, moved: usize, failures: Vec<MoveError>) {
        if moved > 0 {
            note(format!("{} moved", count(moved, "partition")));
        }
        self.result = report_failures(failures);
    }
}

/// Tells the user of an interrupted command that the cluster goes on.
impl Drop for MoveDisplay<'_> {
    fn drop(&mut self) {
        if let Some(progress) = &self.waiting {
            progress.finish();
            let MoveCommand { again, undo, .. } = self.command;
            message(format!(
                "the cluster keeps moving the partitions: `{again}` waits again, `{undo}` undoes the move"
            ));
        }
    }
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
