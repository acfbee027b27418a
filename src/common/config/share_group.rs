//! The configs of one share group: its own, merged with those of the broker.

use std::collections::BTreeMap;

use super::broker::BrokerConfig;
use klog_base::iso_duration;

/// The config by which a topic accepts dead letters.
pub const DEAD_LETTERS_ENABLED: &str = "errors.deadletterqueue.group.enable";
/// The group config that names the topic for dead letters.
pub const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";
/// The group config that puts keys and values into dead letters.
pub const DEAD_LETTER_COPIES: &str = "errors.deadletterqueue.copy.record.enable";

/// Where a group begins to read a topic.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ShareReset {
    Earliest,
    Latest,
    /// At the first record of the last ms.
    Ago(i64),
}

impl ShareReset {
    /// Reads `earliest`, `latest`, or `by_duration:` with an ISO 8601 duration of days, hours, minutes
    /// and seconds.
    pub(super) fn parse(value: &str) -> Option<ShareReset> {
        match value {
            "earliest" => return Some(ShareReset::Earliest),
            "latest" => return Some(ShareReset::Latest),
            _ => {}
        }
        let duration = iso_duration(value.strip_prefix("by_duration:")?)?;
        Some(ShareReset::Ago(i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)))
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareGroupConfig {
    pub session_timeout_ms: i32,
    pub heartbeat_interval_ms: i32,
    pub lock_ms: i32,
    pub max_deliveries: i16,
    pub max_locks: i64,
    pub may_renew: bool,
    pub backoff_ms: i64,
    pub max_backoff_ms: i64,
    pub reset: ShareReset,
    pub read_committed: bool,
    pub dead_letter_topic: Option<String>,
    pub copies_dead_letters: bool,
}

impl BrokerConfig {
    pub fn share_group(&self, overrides: &BTreeMap<String, String>) -> ShareGroupConfig {
        let number =
            |name: &str| i32::try_from(self.group_number(overrides, name)).unwrap_or(i32::MAX);
        let text = |name: &str| overrides.get(name).map_or("", |value| value.trim());
        let is = |name: &str, word: &str| text(name).eq_ignore_ascii_case(word);
        let dead_letter_topic = text(DEAD_LETTER_TOPIC);
        ShareGroupConfig {
            session_timeout_ms: number("share.session.timeout.ms"),
            heartbeat_interval_ms: number("share.heartbeat.interval.ms"),
            lock_ms: number("share.record.lock.duration.ms"),
            max_deliveries: i16::try_from(number("share.delivery.count.limit")).unwrap_or(i16::MAX),
            max_locks: number("share.partition.max.record.locks").into(),
            may_renew: !is("share.renew.acknowledge.enable", "false"),
            backoff_ms: number("klog.share.retry.backoff.ms").into(),
            max_backoff_ms: number("klog.share.retry.backoff.max.ms").into(),
            reset: ShareReset::parse(text("share.auto.offset.reset")).unwrap_or(ShareReset::Latest),
            read_committed: is("share.isolation.level", "read_committed"),
            dead_letter_topic: (!dead_letter_topic.is_empty())
                .then(|| dead_letter_topic.to_owned()),
            copies_dead_letters: is(DEAD_LETTER_COPIES, "true"),
        }
    }
}
