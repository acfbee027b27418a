//! Carries out a plan, and waits until the cluster has done it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use klog_base::TopicName;
use klog_client::{Admin, ClientError};
use klog_survey::lookup::{self, Partition};
use tokio::time::Instant;

use crate::copied::copied_bytes;
use crate::error::MoveError;
use crate::plan::{Move, MovePlan};
use crate::throttle::{self, release_throttles};

/// The pause between two looks at the moves.
const POLL: Duration = Duration::from_millis(500);
/// All brokers know the new replicas by then.
const METADATA_LAG: Duration = Duration::from_secs(5);

type Moves<'a> = BTreeMap<&'a Partition, &'a Move>;

/// Follows the stages of [`execute`], in the order of these methods.
pub trait MoveObserver {
    /// Whether to call [`on_copied`](Self::on_copied). Its numbers need requests to the brokers.
    fn wants_progress(&self) -> bool;
    /// The controller has the moves. From now on they continue even if the caller stops waiting.
    fn on_started(&mut self, copy_bytes: u64);
    /// The new replicas have grown by `bytes`.
    fn on_copied(&mut self, bytes: u64, partitions_left: usize);
    /// No partition of the plan moves any more.
    fn on_settled(&mut self);
    /// The controller had accepted the moves of `moved` partitions. `failures` are the moves that it
    /// refused, and those that ended on other brokers than planned.
    fn on_verified(&mut self, moved: usize, failures: Vec<MoveError>);
}

/// Starts the moves of a plan and waits for them. `rate` throttles the copies meanwhile, in bytes per
/// second and broker.
///
/// # Errors
/// If no broker answers, or the throttle cannot be changed. The failures of single partitions go to
/// [`MoveObserver::on_verified`].
pub async fn execute(
    admin: &Admin,
    plan: &MovePlan,
    rate: Option<u64>,
    observer: &mut dyn MoveObserver,
) -> Result<(), MoveError> {
    let running = throttle::running(admin).await?;
    if let Some(rate) = rate {
        throttle::limit(admin, plan, rate, &running).await?;
    }
    let moved = move_all(admin, plan, observer).await;
    if rate.is_some() {
        let topics = plan.moves.iter().map(|one| one.partition.0.to_string()).collect();
        release_throttles(admin, topics).await?;
    }
    Ok(moved?)
}

async fn move_all(
    admin: &Admin,
    plan: &MovePlan,
    observer: &mut dyn MoveObserver,
) -> Result<(), ClientError> {
    let mut failures = Vec::new();
    let mut wanted: Moves<'_> = plan.moves.iter().map(|one| (&one.partition, one)).collect();
    let requests = plan.requests();
    if !requests.is_empty() {
        for (key, started) in admin.alter_reassignments(&requests).await? {
            if let Err(source) = started {
                wanted.remove(&key);
                let (topic, partition) = key;
                failures.push(MoveError::MoveRefused { topic, partition, source });
            }
        }
    }
    observer.on_started(u64::try_from(plan.copy_bytes()).unwrap_or_default());
    wait(admin, &Vec::from_iter(wanted.values().copied()), observer).await?;
    observer.on_settled();
    failures.extend(misplaced(admin, &wanted).await?);
    observer.on_verified(wanted.len(), failures);
    Ok(())
}

/// Waits until none of the partitions moves any more.
async fn wait(
    admin: &Admin,
    wanted: &[&Move],
    observer: &mut dyn MoveObserver,
) -> Result<(), ClientError> {
    let mut copied = 0;
    loop {
        let moving = admin.list_reassignments().await?;
        let moving: BTreeSet<(&str, i32)> =
            moving.iter().map(|it| (it.topic.as_str(), it.partition)).collect();
        let partitions = wanted.iter().map(|one| (one.partition.0.as_str(), one.partition.1));
        let left = partitions.filter(|partition| moving.contains(partition)).count();
        if left == 0 {
            return Ok(());
        }
        if observer.wants_progress() {
            let more = copied_bytes(admin, wanted).await.saturating_sub(copied);
            copied += more;
            observer.on_copied(more, left);
        }
        tokio::time::sleep(POLL).await;
    }
}

/// An error for each partition that has other replicas than planned: someone else has changed or
/// cancelled its move.
async fn misplaced(admin: &Admin, wanted: &Moves<'_>) -> Result<Vec<MoveError>, ClientError> {
    let topics: BTreeSet<&TopicName> = wanted.keys().map(|(topic, _)| topic).collect();
    let topics: Vec<TopicName> = topics.into_iter().cloned().collect();
    let give_up_at = Instant::now() + METADATA_LAG;
    while !topics.is_empty() {
        let mut errors = Vec::new();
        for topic in lookup::describe(admin, &topics).await? {
            for partition in &topic.partitions {
                let key = (topic.name.clone(), partition.partition);
                if wanted.get(&key).is_some_and(|one| one.to != partition.replicas) {
                    let (topic, partition) = key;
                    errors.push(MoveError::Misplaced { topic, partition });
                }
            }
        }
        if errors.is_empty() || Instant::now() > give_up_at {
            return Ok(errors);
        }
        tokio::time::sleep(POLL / 5).await;
    }
    Ok(Vec::new())
}
