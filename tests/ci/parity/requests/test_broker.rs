//! klog or Apache Kafka with the same topics and records, and their responses in a comparable form.

use std::sync::LazyLock;

use klog::base::TopicId;
use klog::record::{BatchBuilder, BatchOptions};
use klog::wire::Request;
use klog::wire::create_topics::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};
use klog::wire::describe_cluster::DescribeClusterRequest;
use klog::wire::find_coordinator::FindCoordinatorRequest;
use regex::Regex;

use harness::broker::Broker;
use harness::raw::{PRODUCE, Raw, produce_to};
use harness::wait::until;

/// The time of the first record in [`FULL`]. Each further record is 10 ms later.
pub const FIRST_TIME: i64 = 1_700_000_000_000;
/// A topic with two partitions. The first one has three batches with one, two and one record.
pub const FULL: &str = "full";
/// A topic without records.
pub const EMPTY: &str = "empty";
/// A topic with `cleanup.policy=compact` and without records.
pub const COMPACTED: &str = "compacted";

/// The names of types, and fields that say nothing.
static NOISE: LazyLock<Regex> = LazyLock::new(|| {
    let pattern =
        r"(?-u)(, )?unknown_tags: UnknownTags\(None\)|throttle_time_ms: 0, |\b[A-Z]\w+ \B";
    Regex::new(pattern).expect("a pattern")
});

/// One of the two brokers.
pub struct TestBroker {
    broker: Broker,
    raw: Raw,
    ids: Vec<(&'static str, TopicId)>,
    cluster: String,
}

impl TestBroker {
    pub fn new(broker: Broker) -> TestBroker {
        let mut raw = Raw::connect(broker.address());
        let cluster = raw.call(0, &DescribeClusterRequest::default()).cluster_id.to_string();
        let mut side = TestBroker { broker, raw, ids: Vec::new(), cluster };
        for (name, partitions) in [(FULL, 2), (EMPTY, 1), (COMPACTED, 1)] {
            side.create(name, partitions);
        }
        for (at, values) in [(0, 1), (10, 2), (30, 1)] {
            let batch = batch_at(FIRST_TIME + at, values);
            let answer = side.raw.call(PRODUCE, &produce_to(FULL, 0, &batch));
            assert_eq!(answer.responses[0].partition_responses[0].error_code, 0);
        }
        // Kafka creates the coordinators' topics on demand.
        for key_type in [0, 1] {
            let request =
                FindCoordinatorRequest { key: "a".into(), key_type, ..Default::default() };
            side.wait_for(|raw| raw.call(2, &request).error_code == 0);
        }
        side
    }

    fn create(&mut self, name: &'static str, num_partitions: i32) {
        let compact = CreatableTopicConfig {
            name: "cleanup.policy".into(),
            value: Some("compact".into()),
            ..Default::default()
        };
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions,
            replication_factor: 1,
            configs: if name == COMPACTED { vec![compact] } else { vec![] },
            ..Default::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic], ..Default::default() };
        let created = self.raw.call(7, &request);
        assert_eq!(created.topics[0].error_code, 0, "{created:?}");
        self.ids.push((name, created.topics[0].topic_id));
        self.wait_for(|raw| raw.list(name, -1, -1).error_code == 0);
    }

    fn wait_for(&mut self, mut is_there: impl FnMut(&mut Raw) -> bool) {
        until("the broker is ready", || is_there(&mut self.raw));
    }

    /// The topic's id on this broker.
    pub fn id(&self, name: &str) -> TopicId {
        self.ids.iter().find(|(known, _)| *known == name).expect("a topic of this test").1
    }

    /// The response as text, without values that differ between any two brokers.
    pub fn ask<R: Request>(&mut self, version: i16, request: &R) -> String
    where
        R::Response: std::fmt::Debug,
    {
        self.raw.send(version, request);
        let Some(response) = self.raw.try_receive::<R>(version) else {
            self.raw = Raw::connect(self.broker.address());
            return "no answer".to_owned();
        };
        let mut text = without_words(&format!("{response:?}"));
        text = NOISE.replace_all(&text, "").into_owned();
        for (name, id) in &self.ids {
            text = text.replace(&id.to_string(), &format!("id of {name}"));
        }
        text = text.replace(&*self.cluster, "its own");
        let port = self.broker.address().rsplit(':').next().expect("a port").to_owned();
        text.replace(&format!("port: {port}"), "port: its own")
    }
}

/// Removes error messages, which differ.
fn without_words(text: &str) -> String {
    let mut out = String::new();
    let mut rest = text;
    while let Some(at) = rest.find("message: ") {
        let (before, after) = rest.split_at(at + "message: ".len());
        out.push_str(before);
        out.push('_');
        rest = match after.strip_prefix("Some(\"") {
            Some(words) => {
                let end = words.replace("\\\"", "''").find("\")").expect("the words end");
                &words[end + 2..]
            }
            None => after.strip_prefix("None").expect("words or none"),
        };
    }
    out + rest
}

/// A batch of `values` records without keys, 10 ms apart.
pub fn batch_at(first: i64, values: usize) -> Vec<u8> {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    for at in 0..values as i64 {
        builder.append(first + 10 * at, None, Some(b"value"), []).expect("a record");
    }
    builder.build().expect("a batch").to_vec()
}
