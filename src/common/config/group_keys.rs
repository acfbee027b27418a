//! Configs of groups (KIP-848, KIP-932, KIP-1071): names, defaults and valid values. They override
//! the broker's settings for one group.

use std::collections::BTreeMap;

use super::broker::BrokerConfig;
use super::kafka_broker_keys::kafka_broker_key;
use super::key::Kind;
use super::share_group::ShareReset;
use super::spec::{KeySpec, Valid, key};
use super::value::{InvalidValue, list};
use klog_base::Order as _;

const WARM_UP: &str =
    "For the warm-up tasks of Streams groups, which klog does not assign. Stored without effect.";
const OFFLOAD: &str = "Computes assignments in a separate thread. klog always computes them at once. Stored without effect.";

const fn internal(spec: KeySpec) -> KeySpec {
    KeySpec { internal: true, ..spec }
}

/// All configs of groups, sorted by name.
#[rustfmt::skip]
pub const GROUP_KEYS: &[KeySpec] = &[
    key("consumer.assignment.interval.ms", Kind::Int, "1000", Valid::AtLeast(0), Some("group.consumer.assignment.interval.ms"),
        "The shortest time between two assignments, in ms. klog always assigns at once. Stored without effect."),
    internal(key("consumer.assignor.offload.enable", Kind::Boolean, "true", Valid::Any, Some("group.consumer.assignor.offload.enable"), OFFLOAD)),
    key("consumer.heartbeat.interval.ms", Kind::Int, "5000", Valid::AtLeast(1), Some("group.consumer.heartbeat.interval.ms"),
        "The time between two heartbeats of a member, in ms. Default: the broker's `group.consumer.heartbeat.interval.ms`."),
    key("consumer.session.timeout.ms", Kind::Int, "45000", Valid::AtLeast(1), Some("group.consumer.session.timeout.ms"),
        "The time without a heartbeat after which the group removes a member, in ms. Default: the broker's `group.consumer.session.timeout.ms`."),
    key("errors.deadletterqueue.copy.record.enable", Kind::Boolean, "false", Valid::Any, None,
        "Whether a dead letter has the key and the value of its record."),
    key("errors.deadletterqueue.topic.name", Kind::String, "", Valid::By(dead_letter_topic), None,
        "The topic for dead letters of a share group. Without it, records that are rejected or fail too often are skipped."),
    internal(key("klog.share.retry.backoff.max.ms", Kind::Int, "300000", Valid::AtLeast(0), None,
        "The longest wait of a released record, in ms.")),
    internal(key("klog.share.retry.backoff.ms", Kind::Int, "0", Valid::AtLeast(0), None,
        "How long a released record waits after its first delivery, in ms. The wait doubles with each delivery.")),
    key("share.assignment.interval.ms", Kind::Int, "1000", Valid::AtLeast(0), Some("group.share.assignment.interval.ms"),
        "The shortest time between two assignments, in ms. klog always assigns at once. Stored without effect."),
    internal(key("share.assignor.offload.enable", Kind::Boolean, "true", Valid::Any, Some("group.share.assignor.offload.enable"), OFFLOAD)),
    key("share.auto.offset.reset", Kind::String, "latest", Valid::By(offset_reset), None,
        "Where a share group begins to read a topic: `earliest`, `latest`, or as in `by_duration:PT1H`."),
    key("share.delivery.count.limit", Kind::Int, "5", Valid::AtLeast(2), Some("group.share.delivery.count.limit"),
        "How often a record is delivered at most."),
    key("share.heartbeat.interval.ms", Kind::Int, "5000", Valid::AtLeast(1), Some("group.share.heartbeat.interval.ms"),
        "The time between two heartbeats of a member of a share group, in ms."),
    key("share.isolation.level", Kind::String, "read_uncommitted", Valid::Words(&["read_committed", "read_uncommitted"]), None,
        "With `read_committed`, a share group gets only committed records."),
    key("share.partition.max.record.locks", Kind::Int, "2000", Valid::AtLeast(100), Some("group.share.partition.max.record.locks"),
        "The most records of a partition from the oldest unfinished one to the newest delivered one."),
    key("share.record.lock.duration.ms", Kind::Int, "30000", Valid::AtLeast(1000), Some("group.share.record.lock.duration.ms"),
        "How long a member may hold a record, in ms."),
    key("share.renew.acknowledge.enable", Kind::Boolean, "true", Valid::Any, None,
        "Whether members may renew their locks."),
    key("share.session.timeout.ms", Kind::Int, "45000", Valid::AtLeast(1), Some("group.share.session.timeout.ms"),
        "The time without a heartbeat after which a share group removes a member, in ms."),
    internal(key("streams.acceptable.recovery.lag", Kind::Long, "10000", Valid::AtLeast(0), Some("group.streams.acceptable.recovery.lag"),
        "The lag in records up to which a member of a Streams group counts its state as caught up.")),
    key("streams.assignment.interval.ms", Kind::Int, "1000", Valid::AtLeast(0), Some("group.streams.assignment.interval.ms"),
        "The shortest time between two assignments of a Streams group, in ms."),
    key("streams.assignor.name", Kind::String, "sticky", Valid::Any, Some("group.streams.assignors"),
        "The assignor of a Streams group. klog has only `sticky`."),
    internal(key("streams.assignor.offload.enable", Kind::Boolean, "true", Valid::Any, Some("group.streams.assignor.offload.enable"), OFFLOAD)),
    key("streams.heartbeat.interval.ms", Kind::Int, "5000", Valid::AtLeast(1), Some("group.streams.heartbeat.interval.ms"),
        "The time between two heartbeats of a member of a Streams group, in ms."),
    key("streams.initial.rebalance.delay.ms", Kind::Int, "3000", Valid::AtLeast(0), Some("group.streams.initial.rebalance.delay.ms"),
        "How long an empty Streams group waits for more members before it assigns tasks, in ms."),
    key("streams.num.standby.replicas", Kind::Int, "0", Valid::AtLeast(0), Some("group.streams.num.standby.replicas"),
        "The number of standby tasks for each task with state."),
    internal(key("streams.num.warmup.replicas", Kind::Int, "2", Valid::AtLeast(0), Some("group.streams.num.warmup.replicas"), WARM_UP)),
    key("streams.rack.aware.assignment.tags", Kind::List, "", Valid::By(distinct), Some("group.streams.rack.aware.assignment.tags"),
        "The client tags that members should have. A member that lacks one gets a warning. The assignment ignores tags."),
    key("streams.session.timeout.ms", Kind::Int, "45000", Valid::AtLeast(1), Some("group.streams.session.timeout.ms"),
        "The time without a heartbeat after which a Streams group removes a member, in ms."),
    internal(key("streams.task.offset.interval.ms", Kind::Int, "60000", Valid::AtLeast(1), Some("group.streams.task.offset.interval.ms"),
        "The time between two reports of a member's changelog offsets, in ms.")),
];

/// Pairs of session timeout and heartbeat interval. The timeout must be longer.
const SESSIONS: [(&str, &str); 3] = [
    ("consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"),
    ("share.session.timeout.ms", "share.heartbeat.interval.ms"),
    ("streams.session.timeout.ms", "streams.heartbeat.interval.ms"),
];

/// The configs of a consumer group that have an effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ConsumerGroupConfig {
    /// `consumer.session.timeout.ms`.
    pub session_timeout_ms: i32,
    /// `consumer.heartbeat.interval.ms`.
    pub heartbeat_interval_ms: i32,
}

/// Finds a key by its name.
pub fn group_key(name: &str) -> Option<&'static KeySpec> {
    GROUP_KEYS.iter().find(|spec| spec.key.name == name)
}

impl BrokerConfig {
    /// Checks a config of a group against its type and the broker's limits. `None` for an unknown
    /// key.
    ///
    /// # Errors
    /// What the value should be.
    pub fn check_group(&self, name: &str, value: &str) -> Option<Result<(), InvalidValue>> {
        let spec = group_key(name)?;
        let (least, most) = self.group_bounds(name);
        let is_bounded = least != i64::MIN || most != i64::MAX;
        Some(spec.check(value).and_then(|()| {
            let assignors = || self.kafka_value("group.streams.assignors").unwrap_or_default();
            match value.trim().parse::<i64>() {
                Ok(number) if is_bounded && !(least..=most).contains(&number) => {
                    let which = if number < least { "min" } else { "max" };
                    let key = bound_key(name, which).unwrap_or_default();
                    let range = match (least, most) {
                        (i64::MIN, most) => format!("at most {most}"),
                        (least, i64::MAX) => format!("at least {least}"),
                        _ => format!("in the range {least} to {most}"),
                    };
                    Err(format!("must be {range}, as the broker says in {key}"))
                }
                _ if name == "errors.deadletterqueue.topic.name"
                    && !value.trim().is_empty()
                    && !value.trim().starts_with(&self.dead_letter_prefix) =>
                {
                    Err(format!("must begin with {}, as the broker says", self.dead_letter_prefix))
                }
                _ if name == "streams.assignor.name" => match list(&assignors())
                    .contains(&value.trim().to_owned())
                {
                    true => Ok(()),
                    false => Err(format!("must be one of the broker's assignors: {}", assignors())),
                },
                _ => Ok(()),
            }
        }))
    }

    /// Checks the configs of a group together.
    ///
    /// # Errors
    /// If two of them contradict each other.
    pub fn check_group_sessions(
        &self,
        overrides: &BTreeMap<String, String>,
    ) -> Result<(), InvalidValue> {
        for (session, heartbeat) in SESSIONS {
            let set = overrides.contains_key(session) || overrides.contains_key(heartbeat);
            let (length, interval) =
                (self.group_number(overrides, session), self.group_number(overrides, heartbeat));
            if set && length <= interval {
                return Err(format!("{session}={length} must be above {heartbeat}={interval}"));
            }
        }
        Ok(())
    }

    /// Merges a consumer group's own configs with the broker's settings. The broker's limits may
    /// have changed since a value was set; the nearest valid value then counts.
    pub fn consumer_group(&self, overrides: &BTreeMap<String, String>) -> ConsumerGroupConfig {
        let number = |name: &str| {
            let number = self.group_number(overrides, name);
            i32::try_from(number).unwrap_or(i32::MAX)
        };
        ConsumerGroupConfig {
            session_timeout_ms: number("consumer.session.timeout.ms"),
            heartbeat_interval_ms: number("consumer.heartbeat.interval.ms"),
        }
    }

    /// The group's own value within the broker's limits, else the broker's value.
    pub(super) fn group_number(&self, overrides: &BTreeMap<String, String>, name: &str) -> i64 {
        let parse = |value: &String| value.trim().parse::<i64>().ok();
        let (least, most) = self.group_bounds(name);
        // A minimum above the maximum has no effect.
        let within = |number: i64| if least <= most { number.clamp(least, most) } else { number };
        let own = overrides.get(name).and_then(parse).map(within);
        let spec = group_key(name);
        let of_broker = || self.kafka_value(spec?.broker_key?).as_ref().and_then(parse);
        let default = || spec?.default?.parse().ok();
        own.or_else(of_broker).or_else(default).unwrap_or_default()
    }

    /// The broker's limits for a group's value. Those of `share.session.timeout.ms` are
    /// `group.share.min.session.timeout.ms` and `group.share.max.session.timeout.ms`.
    pub(super) fn group_bounds(&self, name: &str) -> (i64, i64) {
        let bound = |which| self.kafka_value(&bound_key(name, which)?)?.trim().parse::<i64>().ok();
        (bound("min").unwrap_or(i64::MIN), bound("max").unwrap_or(i64::MAX))
    }

    /// The value of any broker key of Kafka, also of one without effect.
    pub fn kafka_value(&self, key: &str) -> Option<String> {
        let unused = || self.unused.get(key).cloned();
        let default = || kafka_broker_key(key)?.default.map(str::to_owned);
        self.get(key).or_else(unused).or_else(default)
    }
}

/// The broker's key that limits a config of groups. `which` is `min` or `max`.
fn bound_key(name: &str, which: &str) -> Option<String> {
    let (kind, rest) = name.split_once('.')?;
    Some(format!("group.{kind}.{which}.{}", rest.trim_start_matches("num.")))
}

/// Whether a key of the broker limits the values that groups may set.
pub(super) fn limits_group_config(key: &str) -> bool {
    let bounds = |spec: &KeySpec| ["min", "max"].map(|which| bound_key(spec.key.name, which));
    GROUP_KEYS.iter().flat_map(bounds).flatten().any(|bound| bound == key)
}

fn dead_letter_topic(value: &str) -> Result<(), InvalidValue> {
    match value.trim() {
        "" => Ok(()),
        name if name.starts_with("__") => Err("must not begin with __".into()),
        name => klog_base::TopicName::new(name).map(drop).map_err(|error| error.to_string()),
    }
}

fn distinct(value: &str) -> Result<(), InvalidValue> {
    let mut items = list(value);
    let all = items.len();
    items.order();
    items.dedup();
    if items.len() == all { Ok(()) } else { Err("must not name a tag twice".into()) }
}

fn offset_reset(value: &str) -> Result<(), InvalidValue> {
    let reset = ShareReset::parse(value);
    reset.map(drop).ok_or_else(|| "must be earliest, latest, or by_duration:PnDTnHnMn.nS".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn overrides(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn group_keys_are_sorted_and_accept_their_defaults() {
        assert!(GROUP_KEYS.is_sorted_by_key(|spec| spec.key.name));
        let broker = BrokerConfig::default();
        for spec in GROUP_KEYS {
            let default = spec.default.unwrap();
            assert_eq!(broker.check_group(spec.key.name, default), Some(Ok(())), "{spec:?}");
        }
        assert_eq!(broker.check_group("no.such", "1"), None);
    }

    #[test]
    fn group_config_is_held_to_the_bounds_of_the_broker() {
        let mut broker = BrokerConfig::default();
        let session = "consumer.session.timeout.ms";
        assert!(broker.check_group(session, "1000").unwrap().is_err());
        let set = overrides(&[(session, "1000")]);
        assert_eq!(broker.consumer_group(&set).session_timeout_ms, 45_000);
        broker.unused = overrides(&[("group.consumer.min.session.timeout.ms", "900")]);
        assert!(broker.check_group(session, "1000").unwrap().is_ok());
        assert_eq!(broker.consumer_group(&set).session_timeout_ms, 1000);
        assert!(broker.check_group_sessions(&set).is_err(), "a heartbeat comes every 5 s");
        assert_eq!(broker.consumer_group(&BTreeMap::new()).session_timeout_ms, 45_000);
    }

    #[test]
    fn share_group_offset_reset_is_a_word_or_a_duration() {
        for (value, valid) in [
            ("earliest", true),
            ("by_duration:PT1H", true),
            ("by_duration:P1DT2H3M4.5S", true),
            ("by_duration:PT", false),
            ("by_duration:P", false),
            ("by_duration:PT1M1H", false),
            ("by_duration:-PT1H", false),
            ("by_duration:PTé", false),
            ("never", false),
        ] {
            assert_eq!(offset_reset(value).is_ok(), valid, "{value}");
        }
    }
}
