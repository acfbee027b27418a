//! Limits the speed of copies with the configs of Kafka's own tool. They name the replicas that the limit
//! applies to, and have to be removed after the move.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;
use klog_client::{Admin, ConfigChange, ConfigOp, ConfigResource};

use super::plan::Plan;
use crate::connect::explain;

const RATES: [&str; 2] =
    ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
const LEADERS: &str = "leader.replication.throttled.replicas";
const FOLLOWERS: &str = "follower.replication.throttled.replicas";

type Changes = Vec<(ConfigResource, Vec<ConfigChange>)>;

/// Limits the copies of a plan to `rate` bytes per second and broker. Stopped brokers copy nothing, and
/// cannot be asked.
pub async fn limit(
    admin: &Admin,
    plan: &Plan,
    rate: u64,
    running: &BTreeSet<i32>,
) -> anyhow::Result<()> {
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
    alter(admin, &changes).await.context("cannot limit the speed of the copies")
}

/// Removes the limit from these topics, and from these brokers.
pub async fn release(
    admin: &Admin,
    topics: &BTreeSet<String>,
    brokers: &BTreeSet<i32>,
) -> anyhow::Result<()> {
    let remove = |name: &str| ConfigChange { name: name.into(), op: ConfigOp::Delete, value: None };
    let of_topics = topics.iter().map(|topic| {
        (ConfigResource::Topic(topic.clone()), [LEADERS, FOLLOWERS].map(remove).to_vec())
    });
    let of_brokers =
        brokers.iter().map(|id| (ConfigResource::Broker(Some(*id)), RATES.map(remove).to_vec()));
    let changes: Changes = of_topics.chain(of_brokers).collect();
    alter(admin, &changes).await.context("cannot remove the limit from the copies")
}

async fn alter(admin: &Admin, changes: &Changes) -> anyhow::Result<()> {
    for (_, altered) in admin.alter_configs(changes, false).await.map_err(explain)? {
        altered.map_err(explain)?;
    }
    Ok(())
}
