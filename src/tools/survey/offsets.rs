//! Reads the offsets of all partitions, from all brokers at the same time.

use std::collections::{BTreeMap, HashMap};

use klog_base::TopicName;
use klog_client::Admin;
use tokio::time::Instant;

use super::{Survey, at_once};

/// A number with the time of its answer, for rates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reading {
    pub value: i64,
    pub at: Instant,
}

/// A number of each partition. Lacks partitions whose leader did not answer.
#[derive(Default)]
pub struct Readings(HashMap<TopicName, Vec<Option<Reading>>>);

impl Readings {
    pub fn of(&self, topic: &str) -> TopicReadings<'_> {
        TopicReadings(self.0.get(topic).map_or(&[], Vec::as_slice))
    }

    /// The survey bounds the topics and partitions that an answer can name.
    fn extend(
        &mut self,
        survey: &Survey,
        (topic, at): (&str, Instant),
        values: impl Iterator<Item = (i32, i64)>,
    ) {
        let Some(topic) = survey.topic(topic) else { return };
        let all = self.0.entry(topic.name.clone());
        let all = all.or_insert_with(|| vec![None; topic.partitions.len()]);
        for (partition, value) in values {
            if let Some(slot) = all.get_mut(partition as usize) {
                *slot = Some(Reading { value, at });
            }
        }
    }
}

/// The readings of one topic.
#[derive(Clone, Copy)]
pub struct TopicReadings<'a>(&'a [Option<Reading>]);

impl TopicReadings<'_> {
    pub fn get(self, partition: i32) -> Option<Reading> {
        *self.0.get(partition as usize)?
    }

    pub fn value(self, partition: i32) -> Option<i64> {
        Some(self.get(partition)?.value)
    }
}

/// An end of a log.
#[derive(Clone, Copy)]
pub enum Edge {
    Start,
    End,
}

/// The partitions of each leader that has answered.
pub fn by_leader(survey: &Survey) -> BTreeMap<i32, Vec<(TopicName, Vec<i32>)>> {
    let mut led: BTreeMap<i32, Vec<(TopicName, Vec<i32>)>> =
        survey.answering().map(|(id, _)| (id, Vec::new())).collect();
    for topic in &survey.topics {
        for partition in &topic.partitions {
            let Some(topics) = partition.leader.and_then(|id| led.get_mut(&id)) else { continue };
            match topics.last_mut() {
                Some((name, numbers)) if *name == topic.name => numbers.push(partition.partition),
                _ => topics.push((topic.name.clone(), vec![partition.partition])),
            }
        }
    }
    led.retain(|_, topics| !topics.is_empty());
    led
}

/// The start or end offset of each partition.
pub async fn offsets(admin: &Admin, survey: &Survey, edge: Edge) -> Readings {
    let asked = by_leader(survey).into_iter().map(|(leader, partitions)| {
        let admin = admin.clone();
        async move {
            let found = match edge {
                Edge::Start => admin.sample_start_offsets(leader, &partitions).await,
                Edge::End => admin.sample_end_offsets(leader, &partitions).await,
            };
            (found.unwrap_or_default(), Instant::now())
        }
    });
    let mut readings = Readings::default();
    for (topics, at) in at_once(asked).await {
        for (topic, offsets) in topics {
            readings.extend(survey, (&topic, at), offsets.into_iter());
        }
    }
    readings
}

/// The size of each partition on its leader, in bytes.
pub fn sizes(survey: &Survey) -> Readings {
    let mut readings = Readings::default();
    for (node, told) in survey.answering() {
        let dirs = told.dirs.iter().flatten();
        for replicas in dirs.flat_map(|dir| dir.partitions.chunk_by(|a, b| a.topic == b.topic)) {
            let Some(topic) = survey.topic(&replicas[0].topic) else { continue };
            let leader = |at: i32| topic.partitions.get(at as usize)?.leader;
            let led = replicas.iter().filter(|it| !it.future && leader(it.partition) == Some(node));
            let sizes = led.map(|it| (it.partition, it.size_bytes));
            readings.extend(survey, (&topic.name, told.at), sizes);
        }
    }
    readings
}
