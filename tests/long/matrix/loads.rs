//! The loads of the matrix. Each one checks its own history at its end.

use std::collections::BTreeSet;
use std::time::Duration;

use rand::SeedableRng;
use rand::rngs::StdRng;

use super::PARTITIONS;
use super::reader::{Reader, difference};
use super::scene::Scene;
use super::watch::Watch;
use harness::clients::transactor::Client;
use harness::cluster::kafka_cluster::KafkaCluster;
use harness::cluster::quorum_state;
use harness::history::{Finding, Promise, assert_none, check};
use harness::loads::client_load::ClientLoad;
use harness::loads::cluster_chain::{Chain, SOURCE, TARGET};
use harness::loads::cluster_groups::{GROUPS, GroupLoad};
use harness::loads::cluster_load::{KEYS, assert_newest};
use harness::loads::load::{self, IDEMPOTENT, Target, read_all};
use harness::loads::queue::{self, DEAD_LETTERS, JOBS, Queue, TAKES_DEAD_LETTERS};
use harness::loads::topic_load::{TopicLoad, assert_created};
use harness::loads::txn_outcomes::{self, assert_whole, visible};
use harness::loads::word_count::{self, WordCount};

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Load {
    /// A plain producer and a consumer.
    Rw,
    /// A plain producer that may lose records.
    Weak,
    /// An idempotent producer with five requests in flight, and a consumer.
    Id,
    /// Transactions that commit and abort.
    Tx,
    /// Workers that consume, transform and produce in transactions.
    Ctp,
    /// Two consumer groups, one of each protocol.
    Grp,
    /// ListOffsets for all partitions.
    Lo,
    /// New topics.
    Adm,
    /// A compacted topic.
    Cmp,
    /// A share group with dead letters, whose members die.
    Shr,
    /// A Streams group that counts words exactly once, and whose program is killed.
    Str,
}

/// A topic of a load.
pub struct Topic {
    pub load: Load,
    pub name: &'static str,
    pub configs: &'static [(&'static str, &'static str)],
    pub is_compacted: bool,
}

/// The topic that the groups read.
pub const GROUPED: &str = "grouped";
/// A partition begins a new segment every few seconds.
const SHORT_SEGMENTS: (&str, &str) = ("segment.ms", "3000");
const COMPACT: [(&str, &str); 3] =
    [("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0.01"), SHORT_SEGMENTS];

pub const TOPICS: &[Topic] = &[
    topic(Load::Rw, "plain", &[SHORT_SEGMENTS]),
    topic(Load::Weak, "weak", &[SHORT_SEGMENTS]),
    topic(Load::Id, "idempotent", &[SHORT_SEGMENTS]),
    topic(Load::Tx, "transactions", &[SHORT_SEGMENTS]),
    topic(Load::Ctp, SOURCE, &[]),
    topic(Load::Ctp, TARGET, &[]),
    topic(Load::Grp, GROUPED, &[]),
    topic(Load::Shr, JOBS, &[]),
    topic(Load::Shr, DEAD_LETTERS, &[TAKES_DEAD_LETTERS]),
    Topic { load: Load::Cmp, name: "compacted", configs: &COMPACT, is_compacted: true },
];

const fn topic(
    load: Load,
    name: &'static str,
    configs: &'static [(&'static str, &'static str)],
) -> Topic {
    Topic { load, name, configs, is_compacted: false }
}

const PLAIN: (&[(&str, &str)], Promise) =
    (&[("acks", "all"), ("enable.idempotence", "false")], Promise::AtLeastOnce);
/// 500 records per second.
const PAUSE: Duration = Duration::from_millis(100);

/// A load that has started.
pub trait Running {
    /// Waits until the load has got further.
    fn wait_for_progress(&mut self) {}

    /// The reports of its clients so far, if that does not fail the test at once.
    fn errors(&self) -> BTreeSet<String> {
        BTreeSet::new()
    }

    /// Stops the load, and checks its history.
    fn finish(self: Box<Self>, cluster: &mut KafkaCluster);
}

impl Load {
    /// The settings that the nodes need for it.
    pub fn properties(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Load::Shr => &queue::PROPERTIES,
            Load::Str => &word_count::PROPERTIES,
            _ => &[],
        }
    }

    pub fn start(self, scene: &mut Scene) -> Option<Box<dyn Running>> {
        let address = scene.cluster.bootstrap();
        let topics = scene.topics.iter().map(|topic| topic.name);
        Some(match self {
            Load::Rw => Produced::start(&address, "plain", PLAIN, true),
            Load::Weak => Produced::start(&address, "weak", PLAIN, false),
            Load::Id => Produced::start(&address, "idempotent", IDEMPOTENT, true),
            Load::Tx => {
                let mut random = StdRng::from_rng(&mut scene.random);
                Box::new(txn_outcomes::TransactionLoad::start(
                    &address,
                    "transactions",
                    PARTITIONS,
                    &mut random,
                ))
            }
            Load::Ctp => Box::new(Chain::start(
                &address,
                PARTITIONS,
                [Client::FranzGo, Client::ConfluentKafka],
            )),
            Load::Grp => Box::new(Grouped {
                producer: ClientLoad::start(&address, GROUPED, PARTITIONS, None),
                groups: GROUPS.map(|it| GroupLoad::start(&address, GROUPED, it)),
            }),
            Load::Lo => Box::new(Watch::start(&address, &topics.collect::<Vec<_>>())),
            Load::Adm => Box::new(TopicLoad::start(&address)),
            Load::Cmp => Box::new(ClientLoad::start(&address, "compacted", PARTITIONS, Some(KEYS))),
            Load::Shr => Box::new(Queue::start(&address, &mut scene.random)),
            Load::Str => Box::new(WordCount::start(&address, StdRng::from_rng(&mut scene.random))),
        })
    }
}

/// A producer of librdkafka, and a consumer that follows it unless records may be lost.
struct Produced {
    target: Target,
    promise: Promise,
    load: load::LibrdkafkaLoad,
    reader: Option<Reader>,
}

impl Produced {
    fn start(
        address: &str,
        topic: &'static str,
        (settings, promise): (&[(&str, &str)], Promise),
        is_safe: bool,
    ) -> Box<Produced> {
        // A client that is cut off tries another broker soon.
        let settings = [settings, &[("socket.timeout.ms", "5000")]].concat();
        let target = target(topic);
        let load = load::LibrdkafkaLoad::paced(address, &target, &settings, PAUSE);
        let reader = is_safe.then(|| Reader::start(address, topic));
        Box::new(Produced { target, promise, load, reader })
    }
}

impl Running for Produced {
    fn wait_for_progress(&mut self) {
        self.load.wait_for_progress();
    }

    fn finish(self: Box<Self>, cluster: &mut KafkaCluster) {
        let (acked, failed) = self.load.finish();
        assert_eq!(failed, 0, "librdkafka delivers every record");
        // Late requests may still add records, so the stored ones are read last.
        let seen = self.reader.map(Reader::finish);
        let found = read_all(&cluster.bootstrap(), &self.target);
        println!("{}: {} acked, {} found", self.target.topic, acked.len(), found.len());
        let mut findings = check(self.promise, &acked, &found);
        if self.promise == Promise::AtLeastOnce {
            // A plain producer goes on with a new leader before the old one has failed its last request.
            findings.retain(|finding| !matches!(finding, Finding::OutOfOrder { .. }));
        }
        if seen.is_none() {
            findings.retain(|finding| !finding.is_loss());
        }
        assert_none(&findings);
        let different = seen.iter().flatten().find_map(|seen| difference(seen, &found));
        assert_eq!(different, None, "what a consumer saw, and what is stored there");
    }
}

fn target(topic: &str) -> Target {
    Target { topic: topic.to_owned(), partitions: PARTITIONS, configs: vec![], codec: "none" }
}

/// A producer of klog's client library, and groups that read its records.
struct Grouped {
    producer: ClientLoad,
    groups: [GroupLoad; 2],
}

impl Running for Grouped {
    fn errors(&self) -> BTreeSet<String> {
        self.groups.iter().flat_map(GroupLoad::errors).collect()
    }

    fn finish(self: Box<Self>, cluster: &mut KafkaCluster) {
        let acked = self.producer.finish();
        assert_none(&check(
            Promise::Once,
            &acked,
            &read_all(&cluster.bootstrap(), &target(GROUPED)),
        ));
        self.groups.into_iter().for_each(|group| group.finish(PARTITIONS));
    }
}

impl Running for txn_outcomes::TransactionLoad {
    fn wait_for_progress(&mut self) {
        txn_outcomes::TransactionLoad::wait_for_progress(self);
    }

    fn finish(self: Box<Self>, cluster: &mut KafkaCluster) {
        let done = txn_outcomes::TransactionLoad::finish(*self);
        assert_whole(&done, &visible(&cluster.bootstrap(), "transactions", PARTITIONS));
    }
}

impl Running for Chain {
    fn finish(self: Box<Self>, _: &mut KafkaCluster) {
        Chain::finish(*self);
    }
}

impl Running for Queue {
    fn wait_for_progress(&mut self) {
        Queue::wait_for_progress(self);
    }

    fn finish(self: Box<Self>, _: &mut KafkaCluster) {
        assert_eq!(Queue::finish(*self), 0, "dead letters lack their records");
    }
}

impl Running for WordCount {
    fn finish(self: Box<Self>, _: &mut KafkaCluster) {
        WordCount::finish(*self);
    }
}

impl Running for Watch {
    fn finish(self: Box<Self>, _: &mut KafkaCluster) {
        Watch::finish(*self);
    }
}

impl Running for TopicLoad {
    fn finish(self: Box<Self>, cluster: &mut KafkaCluster) {
        let created = TopicLoad::finish(*self);
        assert_created(&quorum_state::verify(cluster), &created);
    }
}

impl Running for ClientLoad {
    fn finish(self: Box<Self>, cluster: &mut KafkaCluster) {
        assert_newest(cluster, "compacted", &ClientLoad::finish(*self));
    }
}
