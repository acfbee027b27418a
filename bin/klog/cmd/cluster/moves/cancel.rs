//! `--cancel` of the commands that move replicas.

use klog_base::TopicName;
use klog_client::{Admin, Reassignment};
use klog_console::connect::explain;
use klog_console::moves::{explain_move, release_leftovers};
use klog_console::omissions;
use klog_console::output::{Outcome, note};
use klog_placement::{Cancellation, running_moves};
use serde::Serialize;

use super::MoveOptions;

/// The JSON line of a change; `Outcome` adds `dry_run`.
#[derive(Serialize)]
struct CancelledMove<'a> {
    topic: &'a str,
    partition: i32,
    change: &'static str,
}

impl CancelledMove<'_> {
    fn of(topic: &TopicName, partition: i32) -> CancelledMove<'_> {
        CancelledMove { topic: topic.as_str(), partition, change: "cancel" }
    }
}

/// Cancels the running moves that are `wanted`, among those of one topic or of all.
pub async fn cancel(
    admin: &Admin,
    options: &MoveOptions,
    topic: Option<&TopicName>,
    wanted: &dyn Fn(&Reassignment) -> bool,
) -> anyhow::Result<()> {
    let dry_run = options.change.dry_run;
    let mut outcome = Outcome::new(dry_run, options.common.format);
    let moves = running_moves(admin, wanted).await.map_err(explain)?;
    if moves.is_empty() {
        note("nothing moves: partitions that have moved already stay where they are");
        return if dry_run { Ok(()) } else { release_leftovers(admin, topic).await };
    }
    if dry_run {
        for (topic, partition) in &moves {
            let would = format!("cancel the move of {topic}[{partition}]");
            outcome.done(CancelledMove::of(topic, *partition), would, String::new())?;
        }
        return Ok(());
    }
    for cancellation in klog_placement::cancel(admin, &moves).await.map_err(explain)? {
        match cancellation {
            Cancellation::Cancelled((topic, partition)) => {
                let did = format!("cancelled the move of {topic}[{partition}]");
                outcome.done(CancelledMove::of(&topic, partition), String::new(), did)?;
            }
            Cancellation::TooLate((topic, partition)) => {
                omissions::add(anyhow::anyhow!(
                    "cannot cancel the move of {topic}[{partition}]: it has just ended"
                ));
            }
            Cancellation::Failed(error) => omissions::add(explain_move(error)),
        }
    }
    release_leftovers(admin, topic).await?;
    Ok(())
}
