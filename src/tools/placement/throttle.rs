//! Limits the speed of copies with the configs of Kafka's own tool. They name the replicas that the limit
//! applies to, and have to be removed after the move.

use std::collections::{BTreeMap, BTreeSet};

use klog_client::{Admin, ClientError, ConfigChange, ConfigOp, ConfigResource};

use crate::error::MoveError;
use crate::plan::MovePlan;

const RATES: [&str; 2] =
    ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
const LEADERS: &str = "leader.replication.throttled.replicas";
const FOLLOWERS: &str = "follower.replication.throttled.replicas";

type Changes = Vec<(ConfigResource, Vec<ConfigChange>)>;

/// Limits the copies of a plan to `rate` bytes per second and broker. Stopped brokers copy nothing, and
/// cannot be asked.
pub(crate) async fn limit(
    admin: &Admin,
    plan: &MovePlan,
    rate: u64,
    running: &BTreeSet<i32>,
) -> Result<(), MoveError> {
    let mut topics: BTreeMap<&str, [Vec<String>; 2]> = BTreeMap::new();
    let mut brokers = BTreeSet::new();
    for one in plan.moves.iter().filter(|one| one.added().next().is_some()) {
        let (topic, partition) = &one.partition;
        let [leaders, followers] = topics.entry(topic.as_str()).or_default();
        let replica = |id: i32| format!("{partition}:{id}");
        leaders.extend(one.from.iter().copied().map(replica));
        followers.extend(one.added().map(replica));
        brokers.extend(one.from.iter().chain(&one.to).copied());
    }
    let set = |name: &str, value: String| ConfigChange {
        name: name.to_owned(),
        op: ConfigOp::Set,
        value: Some(value),
    };
    let of_topics = topics.into_iter().map(|(topic, [leaders, followers])| {
        let lists = [set(LEADERS, leaders.join(",")), set(FOLLOWERS, followers.join(","))];
        (ConfigResource::Topic(topic.to_owned()), lists.to_vec())
    });
    let of_brokers = brokers.intersection(running).copied().map(|id| {
        let rates = RATES.map(|name| set(name, rate.to_string()));
        (ConfigResource::Broker(Some(id)), rates.to_vec())
    });
    let changes: Changes = of_topics.chain(of_brokers).collect();
    alter(admin, &changes).await.map_err(MoveError::ThrottleNotSet)
}

/// Removes the limit from those of the topics that do not move any more, and from all brokers if no
/// topic does.
///
/// # Errors
/// If no broker answers, or the cluster refuses.
pub async fn release_throttles(
    admin: &Admin,
    mut topics: BTreeSet<String>,
) -> Result<(), MoveError> {
    let moving = admin.list_reassignments().await?;
    topics.retain(|topic| moving.iter().all(|it| it.topic != *topic));
    let brokers = if moving.is_empty() { running(admin).await? } else { BTreeSet::new() };
    let remove = |name: &str| ConfigChange { name: name.into(), op: ConfigOp::Delete, value: None };
    let of_topics = topics.iter().map(|topic| {
        (ConfigResource::Topic(topic.clone()), [LEADERS, FOLLOWERS].map(remove).to_vec())
    });
    let of_brokers =
        brokers.iter().map(|id| (ConfigResource::Broker(Some(*id)), RATES.map(remove).to_vec()));
    let changes: Changes = of_topics.chain(of_brokers).collect();
    alter(admin, &changes).await.map_err(MoveError::ThrottleNotRemoved)
}

/// The brokers that take part in the cluster.
///
/// # Errors
/// If no broker answers.
pub async fn running(admin: &Admin) -> Result<BTreeSet<i32>, ClientError> {
    let brokers = admin.describe_cluster().await?.brokers;
    Ok(brokers.into_iter().map(|broker| broker.id).collect())
}

async fn alter(admin: &Admin, changes: &Changes) -> Result<(), ClientError> {
    for (_, altered) in admin.alter_configs(changes, false).await? {
        altered?;
    }
    Ok(())
}
