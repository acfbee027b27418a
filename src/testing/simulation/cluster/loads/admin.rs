//! An operator who changes topics and configs, and moves replicas and leaders.

use std::collections::BTreeMap;
use std::rc::Rc;

use klog_client::{
    ClientError, ConfigChange, ConfigOp, ConfigResource, ReplicaMove, TopicId, TopicName,
};

use super::{Setup, Topic};
use crate::cluster::Invariant;
use crate::cluster::health::{PATIENCE, check_whole};
use crate::cluster::settings::DATA;
use crate::cluster::state::{Cluster, Connected, text, until};
use crate::machine::{between, chance, note, pause, pick, reached};

const WORK: &str = "changes of the metadata";
/// The config that the operator raises by one with each change.
const COUNTER: &str = "max.message.bytes";
const FIRST_COUNT: u64 = 100_000;
const MAX_TOPICS: usize = 4;

/// The acknowledged state of a topic. Changes without an answer may have gone further.
#[derive(Debug)]
struct Expected {
    id: TopicId,
    partitions: usize,
    count: u64,
    /// `None` after a deletion without an answer.
    exists: Option<bool>,
}

struct Operator {
    cluster: Rc<Cluster>,
    topics: BTreeMap<TopicName, Expected>,
    changes: u64,
}

type Results<K, T> = Result<Vec<(K, Result<T, ClientError>)>, ClientError>;

fn only<K, T>(results: Results<K, T>) -> Result<T, String> {
    results.map_err(text)?.into_iter().next().ok_or("no result")?.1.map_err(text)
}

impl Operator {
    async fn change(&mut self, client: &Connected) -> Result<(), String> {
        self.changes += 1;
        let living = self.topics.iter().filter(|(_, it)| it.exists == Some(true));
        let living = Vec::from_iter(living.map(|(name, _)| name.clone()));
        if living.is_empty() || living.len() < MAX_TOPICS && chance(300) {
            return self.create(client).await;
        }
        let name = pick(&living);
        let names = [name.clone()];
        let admin = client.admin();
        let expected = self.topics.get_mut(&name).expect("the name is from this map");
        match between(0, 3) {
            0 => {
                // The trash keeps only the replicas that are in sync, and forgets the eligible ones.
                let undeletes = chance(400) && check_whole(&self.cluster).await.is_ok();
                expected.exists = None;
                only(admin.delete_topics(&names).await)?;
                expected.exists = Some(false);
                if undeletes {
                    expected.exists = None;
                    admin.undelete_topic(&name, expected.id, false).await.map_err(text)?;
                    expected.exists = self.cluster.is_timely().then_some(true);
                }
            }
            1 if expected.partitions < 3 => {
                let total = expected.partitions + 1;
                only(admin.create_partitions(&[(name, total as i32)], false).await)?;
                expected.partitions = total;
            }
            _ => {
                let count = FIRST_COUNT + self.changes;
                let value = Some(count.to_string());
                let change = ConfigChange { name: COUNTER.into(), op: ConfigOp::Set, value };
                let changes = [(ConfigResource::Topic(name.to_string()), vec![change])];
                only(admin.alter_configs(&changes, false).await)?;
                if self.cluster.is_timely() {
                    expected.count = count;
                }
            }
        }
        Ok(())
    }

    async fn create(&mut self, client: &Connected) -> Result<(), String> {
        let topic = Topic::new(&format!("topic-{}", self.changes), 1).with(COUNTER, FIRST_COUNT);
        let id = only(client.admin().create_topics(&[topic.to_new()], false).await)?.id;
        note(format_args!("has created {}", topic.name));
        let expected = Expected { id, partitions: 1, count: FIRST_COUNT, exists: Some(true) };
        self.topics.insert(topic.name, expected);
        Ok(())
    }

    async fn verify(&self) -> Result<(), String> {
        let client = self.cluster.client().await;
        let found = client.admin().describe_all_topics().await.map_err(text)?;
        for (name, expected) in &self.topics {
            let topic = found.iter().find(|topic| topic.id == expected.id);
            let mut holds = expected.exists.is_none_or(|exists| exists == topic.is_some());
            if let Some(topic) = topic {
                let resource = [ConfigResource::Topic(name.to_string())];
                let configs = only(client.admin().describe_configs(&resource, false).await)?;
                let count =
                    configs.into_iter().find(|it| it.name == COUNTER).and_then(|it| it.value);
                let count = count.and_then(|it| it.parse().ok()).unwrap_or(0);
                holds &= topic.partitions.len() >= expected.partitions;
                holds &= count >= expected.count;
            }
            let detail = || format!("{name} should be {expected:?}, and is {topic:?}");
            Invariant::OneCluster.check(holds, detail);
        }
        Ok(())
    }
}

/// Moves a partition to any brokers, in any order.
async fn reassign(
    cluster: &Cluster,
    client: &Connected,
    topic: &TopicName,
    partition: i32,
) -> Result<(), String> {
    let mut brokers = staying_brokers(cluster);
    let mut replicas = Vec::new();
    while replicas.len() < cluster.plan.replicas() {
        let last = brokers.len().checked_sub(1).ok_or("too few brokers")?;
        replicas.push(brokers.remove(between(0, last as u64) as usize));
    }
    assign(client, topic, partition, replicas).await
}

/// Gives a partition a replica on one more broker, if there is one. Returns the earlier replicas.
pub(super) async fn add_replica(
    cluster: &Cluster,
    client: &Connected,
    topic: &TopicName,
    partition: i32,
) -> Result<Vec<i32>, String> {
    let mut described = only(client.admin().describe_topics(std::slice::from_ref(topic)).await)?;
    let replicas = described.partitions.remove(partition as usize).replicas;
    let more = staying_brokers(cluster).into_iter().find(|id| !replicas.contains(id));
    assign(client, topic, partition, replicas.iter().copied().chain(more).collect()).await?;
    pause(1000, 1500).await;
    Ok(replicas)
}

fn staying_brokers(cluster: &Cluster) -> Vec<i32> {
    let staying = cluster.brokers().into_iter().filter(|node| !node.is_leaving.get());
    staying.filter_map(|node| node.serving_id()).collect()
}

pub(super) async fn assign(
    client: &Connected,
    topic: &TopicName,
    partition: i32,
    replicas: Vec<i32>,
) -> Result<(), String> {
    note(format_args!("moves {topic}-{partition} to {replicas:?}"));
    let wanted = ReplicaMove { topic: topic.clone(), partition, replicas: Some(replicas) };
    only(client.admin().alter_reassignments(&[wanted]).await)?;
    reached("reassignments");
    Ok(())
}

/// Moves a replica or the leader of any partition, also of the coordinators.
async fn move_something(cluster: &Cluster, client: &Connected) -> Result<(), String> {
    let admin = client.admin();
    let topics = admin.describe_all_topics().await.map_err(text)?;
    let topic = topics.get(between(0, topics.len() as u64) as usize).ok_or("no topic")?;
    let state = topic.partitions.get(between(0, 2) as usize).ok_or("no partition")?;
    let partition = state.partition;
    match between(0, 3) {
        0 => only(admin.elect_leaders(Some(&[(topic.name.clone(), partition)]), false).await),
        1 if cluster.plan.drives > 1 => {
            let path = format!("/d{}{DATA}", between(0, 1));
            let broker = pick(&state.replicas);
            admin.move_replica_to_dir(broker, &topic.name, partition, &path).await.map_err(text)
        }
        _ => reassign(cluster, client, &topic.name, partition).await,
    }
}

pub(super) async fn run(setup: Setup) {
    let cluster = setup.finish(&[WORK]);
    let mut operator = Operator { cluster: cluster.clone(), topics: BTreeMap::new(), changes: 0 };
    while !cluster.is_draining() {
        let client = cluster.client().await;
        if chance(400) {
            let _ = move_something(&cluster, &client).await; // the other loads check the result
        } else if operator.change(&client).await.is_ok() {
            reached("changes of topics");
            cluster.succeeded(WORK);
        }
        pause(50, 2500).await;
    }
    // All brokers learn of the last change.
    pause(2000, 2000).await;
    until("the topics are described", PATIENCE, async || operator.verify().await).await;
}
