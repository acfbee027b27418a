//! Cancels moves: the partitions keep the replicas that they had before.

use std::collections::BTreeSet;

use klog_base::{ErrorCode, TopicName};
use klog_client::{Admin, Reassignment, ReplicaMove};
use serde::Serialize;

use super::MoveOptions;
use super::execute::release_unused;
use crate::connect::explain;
use crate::output::{Outcome, note};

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

/// Cancels the running moves that are `wanted`.
pub async fn cancel(
    admin: &Admin,
    options: &MoveOptions,
    wanted: impl Fn(&Reassignment) -> bool,
) -> anyhow::Result<()> {
    let dry_run = options.change.dry_run;
    let mut outcome = Outcome::new(dry_run, options.common.format);
    let moving = admin.list_reassignments().await.map_err(explain)?;
    let moves: Vec<ReplicaMove> = moving
        .iter()
        .filter(|it| wanted(it))
        .filter_map(|it| {
            let (topic, partition) = (TopicName::new(&it.topic).ok()?, it.partition);
            Some(ReplicaMove { topic, partition, replicas: None })
        })
        .collect();
    if moves.is_empty() {
        note("nothing moves: partitions that have moved already stay where they are");
        return Ok(());
    }
    if dry_run {
        for one in &moves {
            let would = format!("cancel the move of {}[{}]", one.topic, one.partition);
            outcome.done(CancelledMove::of(&one.topic, one.partition), would, String::new())?;
        }
        return outcome.finish();
    }
    for ((topic, partition), cancelled) in
        admin.alter_reassignments(&moves).await.map_err(explain)?
    {
        match cancelled {
            Ok(()) => {
                let did = format!("cancelled the move of {topic}[{partition}]");
                outcome.done(CancelledMove::of(&topic, partition), String::new(), did)?;
            }
            Err(error) if error.code() == Some(ErrorCode::NoReassignmentInProgress) => {
                note(format!("{topic}[{partition}] has just moved"));
            }
            Err(error) => {
                let what = format!("cannot cancel the move of {topic}[{partition}]");
                outcome.failed(explain(error).context(what));
            }
        }
    }
    let topics: BTreeSet<String> = moves.iter().map(|one| one.topic.to_string()).collect();
    release_unused(admin, topics).await?;
    outcome.finish()
}
