//! The effective configs of a Streams group (KIP-1071).

use std::collections::BTreeMap;

use super::broker::BrokerConfig;
use super::value::list;

/// Each field has the name of a config that begins with `streams.`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StreamsGroupConfig {
    pub session_timeout_ms: i32,
    pub heartbeat_interval_ms: i32,
    pub initial_rebalance_delay_ms: i32,
    pub assignment_interval_ms: i32,
    pub num_standby_replicas: usize,
    pub rack_aware_assignment_tags: Vec<String>,
    pub task_offset_interval_ms: i32,
    pub acceptable_recovery_lag: i64,
}

impl BrokerConfig {
    /// Merges a Streams group's own configs with the broker's settings, within the broker's limits.
    pub fn streams_group(&self, overrides: &BTreeMap<String, String>) -> StreamsGroupConfig {
        let number = |name| i32::try_from(self.group_number(overrides, name)).unwrap_or(i32::MAX);
        let or =
            |name, of_broker| if overrides.contains_key(name) { number(name) } else { of_broker };
        let standbys = or("streams.num.standby.replicas", self.streams_standby_replicas);
        let tags = overrides.get("streams.rack.aware.assignment.tags").map(|tags| list(tags));
        StreamsGroupConfig {
            session_timeout_ms: or("streams.session.timeout.ms", self.streams_session_ms),
            heartbeat_interval_ms: or("streams.heartbeat.interval.ms", self.streams_heartbeat_ms),
            initial_rebalance_delay_ms: or(
                "streams.initial.rebalance.delay.ms",
                self.streams_initial_delay_ms,
            ),
            assignment_interval_ms: or(
                "streams.assignment.interval.ms",
                self.streams_assignment_ms,
            ),
            num_standby_replicas: usize::try_from(standbys).unwrap_or(0),
            rack_aware_assignment_tags: tags.unwrap_or_else(|| self.streams_required_tags.clone()),
            task_offset_interval_ms: number("streams.task.offset.interval.ms"),
            acceptable_recovery_lag: self
                .group_number(overrides, "streams.acceptable.recovery.lag"),
        }
    }
}
