//! Warns of records that retention deletes soon: rescued and copied records keep their old
//! timestamps.

use klog_base::{Millis, TopicName};
use klog_client::{Admin, ConfigResource};
use klog_console::output::local_time;
use klog_console::values;

/// Younger timestamps need no check: no useful topic deletes records that soon.
const OLD_MS: i64 = 60_000;
/// Timestamps before February 1970 are probably seconds.
const FEBRUARY_1970: i64 = 31 * 86_400_000;

/// Compares the oldest timestamp with the topic's retention.
pub struct RetentionCheck {
    admin: Admin,
    topic: TopicName,
    started: Millis,
    oldest: i64,
    state: State,
}

enum State {
    /// No old timestamp so far: the topic's retention is not known.
    Unknown,
    /// The topic deletes records from before this time.
    Deletes { before: i64, retention_ms: i64 },
    /// No further warning is needed.
    Done,
}

impl RetentionCheck {
    /// Sends no request yet.
    pub fn new(admin: Admin, topic: TopicName) -> RetentionCheck {
        let started = values::now();
        RetentionCheck { admin, topic, started, oldest: i64::MAX, state: State::Unknown }
    }

    /// Remembers the oldest timestamp; −1 means that the record has none.
    pub fn note(&mut self, timestamp: Option<i64>) {
        if let Some(timestamp) = timestamp.filter(|at| *at >= 0) {
            self.oldest = self.oldest.min(timestamp);
        }
    }

    /// Warns once if retention deletes the oldest record. Call this after the first delivery: the
    /// topic exists then.
    pub async fn warn(&mut self) {
        if matches!(self.state, State::Unknown) && self.oldest < self.started.0 - OLD_MS {
            self.state = match self.retention_ms().await {
                Some(retention_ms) => State::Deletes {
                    before: self.started.0.saturating_sub(retention_ms),
                    retention_ms,
                },
                None => State::Done,
            };
        }
        let State::Deletes { before, retention_ms } = self.state else { return };
        if self.oldest < before {
            let (topic, oldest) = (&self.topic, local_time(Some(self.oldest)));
            let seconds = match self.oldest < FEBRUARY_1970 {
                true => " (seconds instead of milliseconds?)",
                false => "",
            };
            tracing::warn!(
                "retention will soon delete records just written to {topic}: the oldest timestamp is {oldest}{seconds}, \
                 and retention.ms is {retention_ms}; `klog topics alter {topic} -c retention.ms=-1` keeps all records"
            );
            self.state = State::Done;
        }
    }

    /// `None` if the topic deletes no records by age or sets their timestamps itself, or if its
    /// configs are unknown.
    async fn retention_ms(&self) -> Option<i64> {
        let topic = ConfigResource::Topic(self.topic.to_string());
        let described = self.admin.describe_configs(&[topic], false).await.ok()?;
        let configs = described.into_iter().next()?.1.ok()?;
        let value = |name: &str| {
            configs
                .iter()
                .find(|config| config.name == name)
                .and_then(|config| config.value.as_deref())
        };
        let deletes = value("cleanup.policy").is_none_or(|policy| policy.contains("delete"));
        let keeps_timestamps = value("message.timestamp.type") != Some("LogAppendTime");
        let retention_ms = value("retention.ms")?.parse().ok();
        retention_ms.filter(|ms: &i64| *ms >= 0 && deletes && keeps_timestamps)
    }
}
