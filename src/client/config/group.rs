//! Settings of a member of a consumer group.

use std::time::Duration;

use super::value::{self, Expected};
use crate::assignor::Assignor;

/// The protocol with which a member joins its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum GroupProtocol {
    /// The group's leader assigns the partitions.
    Classic,
    /// The coordinator assigns the partitions, and sets the session timeout and the heartbeat
    /// interval (KIP-848). Needs klog, or Apache Kafka 4.0 or later.
    Consumer,
}

impl GroupProtocol {
    /// The protocol's name, and the properties that only the other protocol uses.
    pub(super) fn unused_properties(self) -> (&'static str, &'static [&'static str]) {
        match self {
            GroupProtocol::Classic => ("classic", &["group.remote.assignor"]),
            GroupProtocol::Consumer => (
                "consumer",
                &["session.timeout.ms", "heartbeat.interval.ms", "partition.assignment.strategy"],
            ),
        }
    }
}

/// Settings of a member of a consumer group.
#[derive(Clone, Debug)]
pub struct GroupConfig {
    /// The group. Required for a [`GroupConsumer`](crate::GroupConsumer). `group.id`
    pub id: Option<String>,
    /// Makes the member static: it keeps its partitions across a short restart (KIP-345).
    /// `group.instance.id`
    pub instance_id: Option<String>,
    /// Time without a heartbeat after which the group removes the member. `session.timeout.ms`
    pub session_timeout: Duration,
    /// Time between heartbeats. `heartbeat.interval.ms`
    pub heartbeat_interval: Duration,
    /// Time between polls after which the member leaves the group; also the time limit of a
    /// rebalance. `max.poll.interval.ms`
    pub max_poll_interval: Duration,
    /// Assignors that the member supports, in order of preference; never empty.
    /// `partition.assignment.strategy`
    pub assignors: Vec<Assignor>,
    /// Time between automatic commits; None if the program commits. `enable.auto.commit`,
    /// `auto.commit.interval.ms`
    pub auto_commit: Option<Duration>,
    /// Whether a poll marks the records of earlier polls as processed, for the next commit.
    /// `enable.auto.offset.store`
    pub auto_store: bool,
    /// Only the classic protocol uses `session_timeout`, `heartbeat_interval` and `assignors`.
    /// `group.protocol`
    pub protocol: GroupProtocol,
    /// The coordinator's assignor in the consumer protocol, such as `uniform` or `range`; None for
    /// its default. `group.remote.assignor`
    pub remote_assignor: Option<String>,
}

/// Kafka's default.
const COMMIT_INTERVAL: Duration = Duration::from_secs(5);

impl Default for GroupConfig {
    fn default() -> GroupConfig {
        GroupConfig {
            id: None,
            instance_id: None,
            session_timeout: Duration::from_secs(45),
            heartbeat_interval: Duration::from_secs(3),
            max_poll_interval: Duration::from_secs(300),
            assignors: vec![Assignor::CooperativeSticky],
            auto_commit: Some(COMMIT_INTERVAL),
            auto_store: true,
            protocol: GroupProtocol::Classic,
            remote_assignor: None,
        }
    }
}

impl GroupConfig {
    pub(super) fn set_protocol(&mut self, text: &str) -> Result<(), Expected> {
        self.protocol = match &*text.to_ascii_lowercase() {
            "classic" => GroupProtocol::Classic,
            "consumer" => GroupProtocol::Consumer,
            _ => return Err("classic or consumer"),
        };
        Ok(())
    }

    pub(super) fn set_auto_commit(&mut self, text: &str) -> Result<(), Expected> {
        let every = self.auto_commit.unwrap_or(COMMIT_INTERVAL);
        self.auto_commit = value::boolean(text)?.then_some(every);
        Ok(())
    }

    /// Has no effect if automatic commits are off.
    pub(super) fn set_commit_interval(&mut self, text: &str) -> Result<(), Expected> {
        let every = value::millis(text)?;
        self.auto_commit = self.auto_commit.map(|_| every);
        Ok(())
    }

    /// Checks that heartbeats are more frequent than the session timeout. Adapts their interval
    /// unless it `is_configured`.
    pub(super) fn settle_heartbeat(
        &mut self,
        is_configured: bool,
    ) -> Result<(), (&'static str, Expected)> {
        if !is_configured {
            self.heartbeat_interval = self.heartbeat_interval.min(self.session_timeout / 3);
        }
        match self.heartbeat_interval < self.session_timeout {
            true => Ok(()),
            false => Err(("heartbeat.interval.ms", "less than session.timeout.ms")),
        }
    }

    /// Takes librdkafka's names and Java's classes.
    pub(super) fn set_assignors(&mut self, text: &str) -> Result<(), Expected> {
        let wanted = "range, roundrobin, sticky, cooperative-sticky or Java's classes of these, separated by commas";
        let names = text.split(',').map(str::trim).filter(|name| !name.is_empty());
        let assignors: Option<Vec<Assignor>> = names.map(assignor).collect();
        self.assignors = assignors.filter(|list| !list.is_empty()).ok_or(wanted)?;
        Ok(())
    }
}

fn assignor(name: &str) -> Option<Assignor> {
    const PACKAGE: &str = "org.apache.kafka.clients.consumer.";
    match name.strip_prefix(PACKAGE) {
        Some("RangeAssignor") => Some(Assignor::Range),
        Some("RoundRobinAssignor") => Some(Assignor::RoundRobin),
        Some("StickyAssignor") => Some(Assignor::Sticky),
        Some("CooperativeStickyAssignor") => Some(Assignor::CooperativeSticky),
        Some(_) => None,
        None => Assignor::named(name),
    }
}
