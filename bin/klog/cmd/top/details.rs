//! The pages behind a row: the partitions of a topic or a group, and the tail of a topic.

use std::collections::HashMap;
use std::time::Duration;

use klog_base::{TopicName, printable, with_causes};
use klog_client::{
    Admin, Client, ConsumedRecord, Consumer, ConsumerConfig, Isolation, PartitionDescription,
    StartAt,
};
use klog_console::cluster::Partition;
use klog_survey::lag::Position;
use klog_survey::partitions::ids;
use tokio::sync::mpsc::Sender;

use super::figures::Figures;
use super::rows::{Rate, bytes};
use super::sheet::{Cell, Listed};

/// A tail begins so many records before the end of each partition.
const RECENT: i64 = 20;
/// A tail that falls further behind skips to the end: nobody reads so fast.
const BEHIND: i64 = 500;
/// No screen shows more bytes of a key or value.
const SHOWN_BYTES: usize = 512;
const PAUSE: Duration = Duration::from_millis(200);

/// The client id and host of the member that reads a partition.
pub type Owners = HashMap<Partition, (String, String)>;

/// News for the open page.
pub enum News {
    Owners(Owners),
    Records(Vec<RecordRow>),
    Failure(String),
}

pub struct PartitionRow<'a> {
    partition: &'a PartitionDescription,
    rate: Rate,
    end: Option<i64>,
    size: Option<i64>,
}

pub fn partitions<'a>(figures: &'a Figures, topic: &str) -> Vec<PartitionRow<'a>> {
    let Some((row, described)) = figures.topic(topic) else { return Vec::new() };
    let (ends, sizes) = (figures.sample.ends.of(topic), figures.sample.sizes.of(topic));
    let rows = described.partitions.iter().zip(&row.rates).map(|(partition, rate)| {
        let (end, size) = (ends.value(partition.partition), sizes.value(partition.partition));
        PartitionRow { partition, rate: *rate, end, size }
    });
    rows.collect()
}

impl Listed for PartitionRow<'_> {
    const COLUMNS: &'static [&'static str] =
        &["partition", "leader", "replicas", "isr", "end", "records/s", "bytes/s", "size"];
    const WIDE: &'static [&'static str] = &["size", "bytes/s", "end"];

    fn values(&self) -> Vec<Cell> {
        vec![
            Cell::Exact(Some(self.partition.partition.into())),
            Cell::Exact(self.partition.leader.map(i64::from)),
            Cell::Text(ids(&self.partition.replicas)),
            Cell::Text(ids(&self.partition.isr)),
            Cell::Exact(self.end),
            Cell::Amount(self.rate.records),
            Cell::Bytes(self.rate.bytes),
            bytes(self.size),
        ]
    }

    fn key(&self) -> String {
        self.partition.partition.to_string()
    }

    fn is_wrong(&self) -> bool {
        self.end.is_none() || self.partition.isr.len() < self.partition.replicas.len()
    }
}

pub struct OffsetRow<'a> {
    topic: &'a TopicName,
    position: Position,
    end: Option<i64>,
    owner: Option<&'a (String, String)>,
}

pub fn offsets<'a>(figures: &'a Figures, group: &str, owners: &'a Owners) -> Vec<OffsetRow<'a>> {
    let positions = figures.group(group).into_iter().flat_map(|(_, group)| group.positions());
    let rows = positions.map(|(topic, position)| {
        let end = figures.sample.ends.of(topic).value(position.partition);
        let owner = owners.get(&(topic.clone(), position.partition));
        OffsetRow { topic, position, end, owner }
    });
    rows.collect()
}

impl Listed for OffsetRow<'_> {
    const COLUMNS: &'static [&'static str] =
        &["topic", "partition", "committed", "end", "lag", "client", "host"];
    const WIDE: &'static [&'static str] = &["host", "end", "committed"];

    fn values(&self) -> Vec<Cell> {
        let (client, host) = self.owner.cloned().unwrap_or_else(|| ("-".into(), "-".into()));
        vec![
            Cell::Text(self.topic.to_string()),
            Cell::Exact(Some(self.position.partition.into())),
            Cell::Exact(Some(self.position.committed)),
            Cell::Exact(self.end),
            Cell::Exact(self.position.lag(self.end)),
            Cell::Text(client),
            Cell::Text(host),
        ]
    }

    fn key(&self) -> String {
        format!("{}:{}", self.topic, self.position.partition)
    }
}

/// Reports the members of a group until the page closes.
pub async fn follow_members(client: Client, group: String, interval: Duration, news: Sender<News>) {
    let admin = Admin::new(&client);
    while !news.is_closed() {
        for (_, described) in admin.describe_groups(std::slice::from_ref(&group)).await {
            let owners = described.map(|described| {
                let mut owners = Owners::new();
                for member in described.members {
                    for (topic, numbers) in member.assignment.unwrap_or_default() {
                        let owner = || (member.client_id.clone(), member.host.clone());
                        owners.extend(numbers.iter().map(|at| ((topic.clone(), *at), owner())));
                    }
                }
                owners
            });
            let failure = |error| News::Failure(with_causes(&error));
            // The loop ends with the page.
            let _ = news.send(owners.map_or_else(failure, News::Owners)).await;
        }
        tokio::time::sleep(interval).await;
    }
}

pub struct RecordRow {
    pub timestamp: Option<i64>,
    pub partition: i32,
    pub offset: i64,
    key: String,
    value: String,
}

impl RecordRow {
    fn of(record: &ConsumedRecord) -> RecordRow {
        let text = |bytes: Option<&[u8]>| {
            bytes.map_or("-".to_owned(), |it| printable(&it[..it.len().min(SHOWN_BYTES)]))
        };
        let ConsumedRecord { timestamp, partition, offset, .. } = *record;
        let (key, value) = (text(record.key.as_deref()), text(record.value.as_deref()));
        RecordRow { timestamp, partition, offset, key, value }
    }
}

impl Listed for RecordRow {
    const COLUMNS: &'static [&'static str] = &["time", "partition", "offset", "key", "value"];

    fn values(&self) -> Vec<Cell> {
        let time = self.timestamp.and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
        let time = time.map(|time| time.to_zoned(jiff::tz::TimeZone::system()));
        vec![
            Cell::Text(time.map_or("-".into(), |it| it.strftime("%m-%d %H:%M:%S").to_string())),
            Cell::Exact(Some(self.partition.into())),
            Cell::Exact(Some(self.offset)),
            Cell::Text(self.key.clone()),
            Cell::Text(self.value.clone()),
        ]
    }

    fn key(&self) -> String {
        format!("{} {}", self.key, self.value)
    }
}

/// Reports the newest committed records of these partitions until the page closes.
pub async fn follow_records(
    client: Client,
    topic: TopicName,
    numbers: Vec<i32>,
    news: Sender<News>,
) {
    let config = ConsumerConfig {
        isolation: Isolation::ReadCommitted,
        max_poll_records: 2000,
        prefetch_bytes: 1 << 20,
        fetch_max_bytes: 1 << 20,
        ..ConsumerConfig::default()
    };
    let (consumer, start) = (Consumer::new(&client, config), StartAt::Last(RECENT));
    consumer.assign(&Vec::from_iter(numbers.iter().map(|at| (topic.clone(), *at, start))));
    loop {
        let polled = match consumer.poll(Duration::from_secs(1)).await {
            Ok(records) => News::Records(records.iter().map(RecordRow::of).collect()),
            Err(error) => News::Failure(with_causes(&error)),
        };
        if news.send(polled).await.is_err() {
            return;
        }
        for at in numbers.iter().copied() {
            let ends = consumer.position(&topic, at).zip(consumer.watermarks(&topic, at));
            if ends.is_some_and(|(position, it)| it.high_watermark - position > BEHIND) {
                // The partition is assigned.
                let _ = consumer.seek(&topic, at, start);
            }
        }
        tokio::time::sleep(PAUSE).await;
    }
}
