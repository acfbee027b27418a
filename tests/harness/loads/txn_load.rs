//! The input of a chain of workers, and the records at its end.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use rdkafka::consumer::BaseConsumer;
use rdkafka::producer::ThreadedProducer;

use crate::broker::Broker;
use crate::clients::librdkafka::{self, Admin, MustDeliver, config};
use crate::clients::transactor::{Client, Isolation, Transactor};
use crate::clients::transformer::Stage;
use crate::loads::txn_history::{End, Seen, faults, seen};
use crate::records::Record;
use crate::wait::{ensure, within};

const KEYS_PER_PARTITION: i32 = 5;
/// The maximum number of records in the chain.
const AHEAD: usize = 1000;
/// The time within which transactions that their producers have abandoned must end.
const STABLE_DEADLINE: Duration = Duration::from_secs(30);

/// Writes numbered records of many keys to the first stage's source, and reads the committed
/// records of the last stage's target.
pub struct ChainLoad {
    stages: Vec<Stage>,
    address: String,
    producer: ThreadedProducer<MustDeliver>,
    consumer: BaseConsumer,
    /// The number of records of each key.
    written: BTreeMap<u32, u32>,
    pub seen: Vec<Seen>,
}

impl ChainLoad {
    /// Creates the topics of all stages.
    pub fn through(broker: &Broker, stages: &[Stage]) -> ChainLoad {
        let partitions = stages[0].partitions;
        let admin = Admin::new(broker.address());
        admin.create(&stages[0].source, partitions, &[]);
        stages.iter().for_each(|stage| admin.create(&stage.target, partitions, &[]));
        ChainLoad::new(broker.address(), stages)
    }

    /// Like [`ChainLoad::through`], with topics that exist.
    pub fn new(address: &str, stages: &[Stage]) -> ChainLoad {
        let mut settings = config(address);
        settings.set("isolation.level", "read_committed").set("fetch.wait.max.ms", "50");
        settings.set("reconnect.backoff.max.ms", "100");
        let last = &stages[stages.len() - 1].target;
        ChainLoad {
            producer: librdkafka::producer(address, "none"),
            consumer: librdkafka::consumer(&settings, last, stages[0].partitions),
            address: address.to_owned(),
            stages: stages.to_vec(),
            written: BTreeMap::new(),
            seen: Vec::new(),
        }
    }

    fn partitions(&self) -> i32 {
        self.stages[0].partitions
    }

    pub fn count(&self) -> usize {
        self.written.values().map(|count| *count as usize).sum()
    }

    /// Writes a record of each key unless the chain is full, and reads for 20 ms.
    pub fn write_and_read(&mut self) {
        if self.count() < self.seen.len() + AHEAD {
            (0..self.partitions() * KEYS_PER_PARTITION).for_each(|key| self.write(key));
        }
        self.read();
    }

    fn write(&mut self, key: i32) {
        let count = self.written.entry(key as u32).or_default();
        let record = Record {
            partition: key % self.stages[0].partitions,
            key: Some(key.to_string().into_bytes()),
            value: Some(format!("{key} {count}").into_bytes()),
            ..Record::default()
        };
        *count += 1;
        librdkafka::send(&self.producer, &self.stages[0].source, &record);
    }

    /// Reads for 20 ms.
    pub fn read(&mut self) {
        let moment = Instant::now() + Duration::from_millis(20);
        while Instant::now() < moment {
            let next = librdkafka::next_despite_errors(&self.consumer, Duration::from_millis(10));
            let Some(record) = next else { continue };
            let value = String::from_utf8(record.value.expect("a value")).expect("text");
            let record = seen(record.partition, record.offset, &value).expect("a record of ours");
            self.seen.push(record);
        }
    }

    /// The number of records that came out of each partition.
    pub fn progress(&self) -> Vec<usize> {
        let mut of = vec![0; self.partitions() as usize];
        self.seen.iter().for_each(|record| of[record.partition as usize] += 1);
        of
    }

    /// Waits until all records are acknowledged.
    pub fn flush(&self) {
        librdkafka::flush(&self.producer);
    }

    /// Checks that every record went through each stage once and in order, and that no transaction
    /// is open.
    pub fn assert_exact(&self) {
        let ends = self.ends();
        assert_eq!(
            faults(&self.written, &self.seen, &ends),
            [],
            "every record arrives once and in order"
        );
        let mut reader = Transactor::start(Client::Librdkafka, &self.address);
        for Stage { target, partitions, .. } in &self.stages {
            let read = reader.read(Isolation::Committed, target, *partitions);
            let parse = |(p, o, value): &(i32, i64, String)| seen(*p, *o, value).expect("ours");
            let read: Vec<Seen> = read.iter().map(parse).collect();
            assert_eq!(faults(&self.written, &read, &[]), [], "in {target}");
        }
    }

    /// The ends of all targets. Waits until no transaction is open there, but not beyond the
    /// deadline.
    fn ends(&self) -> Vec<End> {
        let deadline = Instant::now() + STABLE_DEADLINE;
        loop {
            let ends = self.ends_now();
            if ends.iter().all(|end| end.stable == end.last) || Instant::now() > deadline {
                return ends;
            }
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// The present ends of all targets.
    pub fn ends_now(&self) -> Vec<End> {
        let of = |stage: &Stage| ends(&self.address, &stage.target, stage.partitions);
        self.stages.iter().flat_map(of).collect()
    }
}

/// The present ends of a topic.
fn ends(address: &str, topic: &str, partitions: i32) -> Vec<End> {
    let [committed, all] = ["read_committed", "read_uncommitted"].map(|isolation| {
        let mut settings = config(address);
        settings.set("isolation.level", isolation);
        let consumer: BaseConsumer = settings.create().expect("a consumer can be made");
        consumer
    });
    let end =
        |consumer: &BaseConsumer, partition| librdkafka::offset_range(consumer, topic, partition).1;
    let of = |partition| End {
        topic: topic.to_owned(),
        partition,
        stable: end(&committed, partition),
        last: end(&all, partition),
    };
    (0..partitions).map(of).collect()
}

/// Waits until no transaction is open in a topic.
pub fn until_stable(address: &str, topic: &str, partitions: i32) {
    within(2 * STABLE_DEADLINE).until("all transactions have ended", || {
        let mut ends = ends(address, topic, partitions);
        ends.retain(|end| end.stable != end.last);
        ensure(ends.is_empty(), ends)
    });
}
