//! Whether the cluster survives the loss of a node now, for the quorum and for each partition.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use klog_client::{Admin, ClientError, ConfigResource, QuorumDescription, TopicDescription};
use tokio::time::{Instant, sleep};

use super::nodes::is_full;
use super::{Survey, settings, voters};

/// A running voter fetches several times within this time.
const HEARD_WITHIN: Duration = Duration::from_secs(2);

/// A consequence of a node's stop.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outage {
    /// Too few of the other voters run.
    Quorum { running: usize, needed: usize },
    /// No other in-sync replica runs.
    Offline { topic: String, partition: i32 },
    /// Fewer replicas than `min.insync.replicas` would be in sync.
    Writes { topic: String, partition: i32 },
}

/// The voters that catch up with the leader from now on. One that has just stopped looks healthy in a
/// single description.
///
/// # Errors
/// No controller is active.
pub async fn running_voters(admin: &Admin) -> Result<BTreeSet<i32>, ClientError> {
    let (begun, mut quorum) = (Instant::now(), admin.describe_quorum().await?);
    let ids =
        |quorum: &QuorumDescription| BTreeSet::from_iter(quorum.voters.iter().map(|it| it.id));
    // Before Kafka 3.3 the leader tells no times.
    let Some(since) = voters::time(&quorum) else { return Ok(ids(&quorum)) };
    while voters::silent_since(&quorum, since).next().is_some() && begun.elapsed() < HEARD_WITHIN {
        sleep(HEARD_WITHIN / 20).await;
        quorum = admin.describe_quorum().await?;
    }
    Ok(&ids(&quorum) - &voters::silent_since(&quorum, since).collect())
}

/// `voters` is their number afterwards: one less if the node is removed, and not only stopped.
pub fn of_quorum(node: i32, running: &BTreeSet<i32>, voters: usize) -> Option<Outage> {
    let (running, needed) = (running.iter().filter(|id| **id != node).count(), voters / 2 + 1);
    (running < needed).then_some(Outage::Quorum { running, needed })
}

/// All that would stop with a node.
///
/// # Errors
/// The quorum, or the configs of a topic, cannot be read.
pub async fn outages(
    admin: &Admin,
    survey: &Survey,
    node: i32,
) -> Result<Vec<Outage>, ClientError> {
    let mut found = Vec::new();
    if let Some(quorum) = survey.quorum().filter(|it| it.voters.iter().any(|it| it.id == node)) {
        found.extend(of_quorum(node, &running_voters(admin).await?, quorum.voters.len()));
    }
    let is_here = |it: &&TopicDescription| it.partitions.iter().any(|it| it.isr.contains(&node));
    let resource = |topic: &TopicDescription| ConfigResource::Topic(topic.name.to_string());
    let topics = Vec::from_iter(survey.topics.iter().filter(is_here));
    let mut configs: BTreeMap<_, _> =
        settings::configs(admin, topics.iter().copied().map(resource)).await;
    // A replica on a full disk stays in sync only until the next record.
    let with_room = survey.answering().filter(|(_, told)| !told.dirs.iter().flatten().any(is_full));
    let running = BTreeSet::from_iter(with_room.map(|(id, _)| id));
    for topic in topics {
        let configs = configs.remove(&resource(topic)).transpose()?.unwrap_or_default();
        let min_isr =
            settings::value(&configs, "min.insync.replicas").and_then(|it| it.parse().ok());
        // An unknown minimum may be all replicas.
        found.extend(of_topic(topic, node, &running, min_isr.unwrap_or(usize::MAX)));
    }
    Ok(found)
}

fn of_topic(
    topic: &TopicDescription,
    node: i32,
    running: &BTreeSet<i32>,
    min_isr: usize,
) -> Vec<Outage> {
    let here = topic.partitions.iter().filter(|partition| partition.isr.contains(&node));
    let outages = here.filter_map(|it| {
        let (topic, partition) = (topic.name.to_string(), it.partition);
        match it.isr.iter().filter(|id| **id != node && running.contains(id)).count() {
            0 => Some(Outage::Offline { topic, partition }),
            others if others < min_isr.min(it.replicas.len()) => {
                Some(Outage::Writes { topic, partition })
            }
            _ => None,
        }
    });
    outages.collect()
}
