//! The group leader's part of a rebalance: assigns partitions to members.

use std::collections::BTreeSet;
use std::time::Duration;

use bytestring::ByteString;
use tokio::time::Instant;

use super::super::assignor::{Assignments, Assignor, Member, Members, TopicInfo, Topics};
use super::super::cluster::Cluster;
use super::super::handle::Client;
use klog_assignment::protocol::Subscription;
use klog_base::TopicName;
use klog_wire::join_group::JoinGroupResponseMember;

/// How long the leader waits for topics that are missing from its metadata. The other members wait
/// for it meanwhile.
const TOPIC_WAIT: Duration = Duration::from_secs(5);

/// The topics on which an assignment is based. A change requires a rebalance.
#[derive(Debug)]
pub(super) struct TopicSnapshot {
    topics: BTreeSet<TopicName>,
    seen: Topics,
}

impl TopicSnapshot {
    pub(super) fn is_outdated(&self, cluster: &Cluster) -> bool {
        existing_topics(cluster, &self.topics) != self.seen
    }

    /// Whether members subscribe to topics that do not exist; metadata is refreshed until they do.
    pub(super) fn misses_topics(&self) -> bool {
        self.seen.len() < self.topics.len()
    }
}

/// Assigns partitions to members. A member whose subscription is invalid gets none.
pub(super) async fn assign_partitions(
    client: &Client,
    assignor: Assignor,
    joined: Vec<JoinGroupResponseMember>,
) -> (Assignments, TopicSnapshot) {
    let mut members = Members::new();
    for member in joined {
        let subscription = Subscription::read(member.metadata).unwrap_or_else(|cause| {
            let member = &*member.member_id;
            tracing::warn!(member, %cause, "ignoring a member with an invalid subscription");
            Subscription::default()
        });
        let instance_id = member.group_instance_id;
        members.insert(member.member_id, Member { instance_id, subscription });
    }
    let names = members.values().flat_map(|member| &member.subscription.topics);
    let topics = names.filter_map(|name| TopicName::new(name).ok()).collect();
    let seen = wait_for_topics(client, &topics).await;
    let assignments = assignor.assign(&members, &seen);
    (assignments, TopicSnapshot { topics, seen })
}

async fn wait_for_topics(client: &Client, topics: &BTreeSet<TopicName>) -> Topics {
    let mut updates = client.watch_metadata();
    client.track(topics);
    let give_up_at = Instant::now() + TOPIC_WAIT;
    loop {
        let cluster = updates.borrow_and_update().clone();
        if topics.iter().all(|topic| cluster.topic(topic).is_some()) {
            return existing_topics(&cluster, topics);
        }
        let changed = tokio::time::timeout_at(give_up_at, updates.changed()).await;
        if !matches!(changed, Ok(Ok(()))) {
            return existing_topics(&cluster, topics);
        }
    }
}

/// The existing topics, with partition counts and racks.
fn existing_topics(cluster: &Cluster, topics: &BTreeSet<TopicName>) -> Topics {
    let mut seen = Topics::new();
    for name in topics {
        let Some(topic) = cluster.topic(name).filter(|topic| topic.error.is_none()) else {
            continue;
        };
        let rack = |id: &i32| cluster.brokers.get(id).and_then(|b| b.rack.as_deref());
        let racks = |replicas: &[i32]| replicas.iter().filter_map(rack).map(Into::into).collect();
        let info = TopicInfo {
            partitions: topic.partitions.len() as i32,
            racks: topic.partitions.iter().map(|p| racks(&p.replicas)).collect(),
        };
        seen.insert(ByteString::from(name.as_str()), info);
    }
    seen
}
