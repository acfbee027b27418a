//! Carries out a plan, and waits until the cluster has done it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use klog_base::TopicName;
use klog_client::Admin;
use tokio::time::Instant;

use super::copied::Copied;
use super::plan::{Move, Plan};
use super::throttle;
use crate::cluster::{self, Partition};
use crate::connect::explain;
use crate::exit::advise;
use crate::output::{Failures, count, message, note};

/// The pause between two looks at the moves.
const POLL: Duration = Duration::from_millis(500);
/// All brokers know the new replicas by then.
const METADATA_LAG: Duration = Duration::from_secs(5);

pub struct Execution<'a> {
    pub admin: &'a Admin,
    pub plan: Plan,
    /// Bytes per second.
    pub throttle: Option<u64>,
    pub shows_progress: bool,
    /// The command that continues after an interruption.
    pub again: String,
}

impl Execution<'_> {
    pub async fn run(self) -> anyhow::Result<()> {
        let running = running(self.admin).await?;
        if let Some(rate) = self.throttle {
            throttle::limit(self.admin, &self.plan, rate, &running).await?;
        }
        let moved = self.move_all().await;
        if self.throttle.is_some() {
            let topics = self.plan.moves.iter().map(|one| one.partition.0.to_string()).collect();
            release_unused(self.admin, topics).await?;
        }
        moved
    }

    async fn move_all(&self) -> anyhow::Result<()> {
        let mut failures = Failures::default();
        let mut wanted: BTreeMap<&Partition, &Move> =
            self.plan.moves.iter().map(|one| (&one.partition, one)).collect();
        let requests = self.plan.requests();
        if !requests.is_empty() {
            let started = self.admin.alter_reassignments(&requests).await.map_err(explain)?;
            for (partition, started) in started {
                if let Err(error) = started {
                    let what = format!("cannot move {}[{}]", partition.0, partition.1);
                    failures.add(explain(error).context(what));
                    wanted.remove(&partition);
                }
            }
        }
        let mut goes_on = GoesOn { again: Some(&self.again) };
        self.wait(&wanted).await?;
        goes_on.again = None;
        for error in self.misplaced(&wanted).await? {
            failures.add(error);
        }
        let done = count(wanted.len(), "partition");
        if !wanted.is_empty() {
            note(format!("{done} moved"));
        }
        failures.finish()
    }

    /// Waits until none of the partitions moves any more.
    async fn wait(&self, wanted: &BTreeMap<&Partition, &Move>) -> anyhow::Result<()> {
        let mut copied = Copied::new(self.admin, self.plan.copy_bytes(), self.shows_progress);
        loop {
            let moving = self.admin.list_reassignments().await.map_err(explain)?;
            let moving: BTreeSet<(&str, i32)> =
                moving.iter().map(|it| (it.topic.as_str(), it.partition)).collect();
            let is_wanted = |(partition, _): &(&&Partition, &&Move)| {
                moving.contains(&(partition.0.as_str(), partition.1))
            };
            let left: Vec<&Move> = wanted.iter().filter(is_wanted).map(|(_, one)| *one).collect();
            if left.is_empty() {
                return Ok(());
            }
            copied.show(wanted.values().copied(), left.len()).await;
            tokio::time::sleep(POLL).await;
        }
    }

    /// An error for each partition that has other replicas than planned: someone else has changed or
    /// cancelled its move.
    async fn misplaced(
        &self,
        wanted: &BTreeMap<&Partition, &Move>,
    ) -> anyhow::Result<Vec<anyhow::Error>> {
        let topics: BTreeSet<&TopicName> = wanted.keys().map(|(topic, _)| topic).collect();
        let topics: Vec<TopicName> = topics.into_iter().cloned().collect();
        let give_up_at = Instant::now() + METADATA_LAG;
        while !topics.is_empty() {
            let mut errors = Vec::new();
            for topic in cluster::describe(self.admin, &topics).await? {
                for partition in &topic.partitions {
                    let key = (topic.name.clone(), partition.partition);
                    if wanted.get(&key).is_some_and(|one| one.to != partition.replicas) {
                        errors.push(anyhow::anyhow!(
                            "{}[{}] has other replicas than planned: another command has changed its move",
                            key.0,
                            key.1
                        ));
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
}

/// The brokers that take part in the cluster.
async fn running(admin: &Admin) -> anyhow::Result<BTreeSet<i32>> {
    let brokers = admin.describe_cluster().await.map_err(explain)?.brokers;
    Ok(brokers.into_iter().map(|broker| broker.id).collect())
}

/// Removes the limit from those of the topics that do not move any more, and from all brokers if no topic
/// does.
pub async fn release_unused(admin: &Admin, mut topics: BTreeSet<String>) -> anyhow::Result<()> {
    let moving = admin.list_reassignments().await.map_err(explain)?;
    topics.retain(|topic| moving.iter().all(|it| it.topic != *topic));
    let brokers = if moving.is_empty() { running(admin).await? } else { BTreeSet::new() };
    let released = throttle::release(admin, &topics, &brokers).await;
    released.map_err(|error| {
        let keys = "leader.replication.throttled.rate and follower.replication.throttled.rate";
        advise(error, format!("`klog cluster configs --node N` shows them: {keys}"))
    })
}

/// Tells the user of an interrupted command that the cluster goes on.
struct GoesOn<'a> {
    again: Option<&'a str>,
}

impl Drop for GoesOn<'_> {
    fn drop(&mut self) {
        if let Some(again) = self.again {
            message(format!(
                "the cluster goes on moving the partitions: `{again}` waits again, --cancel of `move` or `drain` undoes the move"
            ));
        }
    }
}
