//! The rows of the three lists: topics, groups and nodes.

use std::collections::VecDeque;

use klog_console::output::{Row, or_dash};
use klog_console::values;
use klog_survey::nodes::NodeRow;
use serde::{Serialize, Serializer};
use tokio::time::Instant;

use super::sheet::{Cell, Listed, Order};

/// What is written per second; `None` before the second sample, or without an answer.
#[derive(Serialize, Clone, Copy, Default, Debug, PartialEq)]
pub struct Rate {
    #[serde(rename = "records_per_second", serialize_with = "whole")]
    pub records: Option<f64>,
    /// As stored: compressed, and of one replica.
    #[serde(rename = "bytes_per_second", serialize_with = "whole")]
    pub bytes: Option<f64>,
}

impl Rate {
    /// Adds the known parts.
    pub fn add(&mut self, other: Rate) {
        for (sum, part) in [(&mut self.records, other.records), (&mut self.bytes, other.bytes)] {
            if let Some(part) = part {
                *sum.get_or_insert(0.0) += part;
            }
        }
    }
}

/// Rounds up, so that only an idle topic has the rate 0. "Never" is null.
fn whole<S: Serializer>(value: &Option<f64>, serializer: S) -> Result<S::Ok, S::Error> {
    value.filter(|it| it.is_finite()).map(|it| it.ceil() as u64).serialize(serializer)
}

pub fn bytes(bytes: Option<i64>) -> Cell {
    Cell::Bytes(bytes.map(|bytes| bytes as f64))
}

fn number(count: usize) -> Cell {
    Cell::Exact(i64::try_from(count).ok())
}

#[derive(Serialize, Clone)]
pub struct TopicRow {
    pub topic: String,
    pub partitions: usize,
    #[serde(flatten)]
    pub rate: Rate,
    /// Of the leaders' replicas.
    pub size_bytes: Option<i64>,
    pub under_replicated: usize,
    pub offline: usize,
    pub last_timestamp: Option<i64>,
    /// The groups with an offset in the topic.
    pub groups: Vec<String>,
    /// By partition.
    #[serde(skip)]
    pub rates: Vec<Rate>,
    #[serde(skip)]
    pub history: Vec<f32>,
}

impl TopicRow {
    fn age(&self) -> Cell {
        let ms = self.last_timestamp.map(|at| values::now().0.saturating_sub(at).max(0));
        Cell::Seconds(ms.map(|ms| (ms / 1000) as f64))
    }

    /// The last two columns as a sentence, because a narrow screen lacks them.
    pub fn activity(&self) -> Option<String> {
        let last = self.last_timestamp.map(|_| format!("last record {} ago", self.age().shown()));
        let readers =
            (!self.groups.is_empty()).then(|| format!("read by {}", self.groups.join(", ")));
        last.into_iter().chain(readers).reduce(|last, readers| format!("{last}; {readers}"))
    }
}

impl Listed for TopicRow {
    const COLUMNS: &'static [&'static str] =
        &["topic", "partitions", "records/s", "bytes/s", "size", "health", "last record", "groups"];
    const WIDE: &'static [&'static str] =
        &["groups", "last record", "partitions", "size", "bytes/s"];
    const TREND: Option<&'static str> = Some("trend");
    const ORDER: Order = Order { column: 2, is_descending: true };

    fn values(&self) -> Vec<Cell> {
        let health = match (self.offline, self.under_replicated) {
            (0, 0) => "ok".to_owned(),
            (0, under) => format!("{under} under-replicated"),
            (offline, _) => format!("{offline} offline"),
        };
        vec![
            Cell::Text(self.topic.clone()),
            number(self.partitions),
            Cell::Amount(self.rate.records),
            Cell::Bytes(self.rate.bytes),
            bytes(self.size_bytes),
            Cell::Text(health),
            self.age(),
            Cell::Text(if self.groups.is_empty() { "-".to_owned() } else { self.groups.join(",") }),
        ]
    }

    fn key(&self) -> String {
        self.topic.clone()
    }

    fn history(&self) -> &[f32] {
        &self.history
    }

    fn is_wrong(&self) -> bool {
        self.offline + self.under_replicated > 0
    }
}

/// A group at one moment. Both offsets are sums over its partitions.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    pub at: Instant,
    pub partitions: usize,
    pub committed: i64,
    pub lag: i64,
}

#[derive(Serialize, Clone)]
pub struct GroupRow {
    pub group: String,
    pub state: Option<String>,
    pub partitions: usize,
    /// `None` without offsets, or while a partition is offline.
    pub lag: Option<i64>,
    /// By its commits.
    #[serde(serialize_with = "whole")]
    pub records_per_second: Option<f64>,
    /// Infinite while the lag does not shrink.
    #[serde(serialize_with = "whole")]
    pub catch_up_seconds: Option<f64>,
    /// The recent samples, the oldest first.
    #[serde(skip)]
    pub window: VecDeque<Progress>,
    #[serde(skip)]
    pub history: Vec<f32>,
}

impl Listed for GroupRow {
    const COLUMNS: &'static [&'static str] =
        &["group", "state", "partitions", "lag", "records/s", "catch-up"];
    const WIDE: &'static [&'static str] = &["partitions", "state", "records/s"];
    const TREND: Option<&'static str> = Some("lag trend");
    const ORDER: Order = Order { column: 3, is_descending: true };

    fn values(&self) -> Vec<Cell> {
        vec![
            Cell::Text(self.group.clone()),
            Cell::Text(or_dash(&self.state)),
            number(self.partitions),
            Cell::Amount(self.lag.map(|lag| lag as f64)),
            Cell::Amount(self.records_per_second),
            Cell::Seconds(self.catch_up_seconds),
        ]
    }

    fn key(&self) -> String {
        self.group.clone()
    }

    fn history(&self) -> &[f32] {
        &self.history
    }
}

#[derive(Serialize, Clone)]
pub struct NodeTraffic {
    #[serde(flatten)]
    pub node: NodeRow,
    /// Of the partitions that the node leads.
    #[serde(flatten)]
    pub rate: Rate,
    #[serde(skip)]
    pub history: Vec<f32>,
}

impl Listed for NodeTraffic {
    const COLUMNS: &'static [&'static str] = &[
        "node",
        "address",
        "role",
        "state",
        "leads",
        "replicas",
        "records/s",
        "bytes/s",
        "size",
        "free",
    ];
    const WIDE: &'static [&'static str] =
        &["role", "replicas", "size", "address", "free", "bytes/s"];
    const TREND: Option<&'static str> = Some("trend");

    fn values(&self) -> Vec<Cell> {
        let node = &self.node;
        vec![
            Cell::Exact(Some(node.node.into())),
            Cell::Text(or_dash(&node.address)),
            Cell::Text(or_dash(&node.role)),
            Cell::Text(node.state.to_string()),
            node.leads.map_or(Cell::Exact(None), number),
            number(node.replicas),
            Cell::Amount(self.rate.records),
            Cell::Bytes(self.rate.bytes),
            bytes(node.size_bytes),
            bytes(node.free_bytes),
        ]
    }

    fn key(&self) -> String {
        format!("{} {}", self.node.node, or_dash(&self.node.address))
    }

    fn history(&self) -> &[f32] {
        &self.history
    }

    fn is_wrong(&self) -> bool {
        self.node.is_wrong()
    }
}

/// Lets `--once` print a list as all commands do.
macro_rules! printed {
    ($row:ty, $numbers:expr) => {
        impl Row for $row {
            const HEADER: &'static [&'static str] = Self::COLUMNS;
            const NUMBERS: &'static [&'static str] = $numbers;
            const WIDE_ONLY: &'static [&'static str] = Self::WIDE;

            fn cells(&self) -> Vec<String> {
                self.values().iter().map(Cell::shown).collect()
            }

            fn plain(&self) -> Vec<String> {
                self.values().iter().map(Cell::raw).collect()
            }

            fn is_bad(&self) -> bool {
                self.is_wrong()
            }
        }
    };
}

printed!(TopicRow, &["partitions", "records/s", "bytes/s", "size", "last record"]);
printed!(GroupRow, &["partitions", "lag", "records/s", "catch-up"]);
printed!(NodeTraffic, &["node", "leads", "replicas", "records/s", "bytes/s", "size", "free"]);
