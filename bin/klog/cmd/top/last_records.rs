//! Follows the time of each topic's last record. A broker reads its log for the answer, so klog asks
//! for all partitions once, and later for one that has grown.

use std::collections::HashMap;
use std::time::Duration;

use klog_base::{TopicId, TopicName};
use klog_client::Admin;
use klog_survey::offsets::Readings;
use klog_survey::{Survey, activity};
use tokio::time::Instant;

const RETRY_AFTER: Duration = Duration::from_secs(30);

#[derive(Clone, Default)]
pub struct LastRecords(HashMap<TopicName, LastRecord>);

#[derive(Clone)]
struct LastRecord {
    id: TopicId,
    /// By partition.
    ends: Vec<Option<i64>>,
    timestamp: Option<i64>,
    failed_at: Option<Instant>,
}

impl LastRecords {
    pub fn of(&self, topic: &str) -> Option<i64> {
        self.0.get(topic).filter(|it| it.failed_at.is_none())?.timestamp
    }

    pub async fn updated(
        &self,
        admin: &Admin,
        survey: &Survey,
        ends: &Readings,
        within: Duration,
    ) -> LastRecords {
        let (mut topics, mut asked) = (HashMap::new(), Vec::new());
        for topic in survey.topics.iter().filter(|it| !it.internal) {
            let known = self.0.get(&topic.name).filter(|it| {
                it.id == topic.id && it.failed_at.is_none_or(|at| at.elapsed() < RETRY_AFTER)
            });
            let (timestamp, failed_at) =
                known.map_or((None, None), |it| (it.timestamp, it.failed_at));
            let readings = ends.of(&topic.name);
            let ends =
                Vec::from_iter(topic.partitions.iter().map(|it| readings.value(it.partition)));
            let mut has_grown = false;
            for (at, end) in ends.iter().enumerate().filter(|_| failed_at.is_none()) {
                let is_asked = match known.and_then(|it| *it.ends.get(at)?) {
                    None => *end > Some(0),
                    before => *end > before && !std::mem::replace(&mut has_grown, true),
                };
                asked.extend(is_asked.then(|| (topic.name.clone(), at as i32)));
            }
            topics.insert(
                topic.name.clone(),
                LastRecord { id: topic.id, ends, timestamp, failed_at },
            );
        }
        let found = activity::last_timestamps(admin, &asked, within).await;
        for partition in &asked {
            let Some(last) = topics.get_mut(&partition.0) else { continue };
            match found.get(partition) {
                Some(timestamp) => last.timestamp = last.timestamp.max(*timestamp),
                None => last.failed_at = Some(Instant::now()),
            }
        }
        LastRecords(topics)
    }
}
