//! A cluster of the random test: klog's commands change it, and librdkafka reads it.

use harness::broker::Broker;
use harness::clients::librdkafka::{self, MustDeliver};
use harness::mirror::{QUICK, command, json_lines};
use harness::process::{Finished, run};
use harness::records::Record;
use harness::wait::{PATIENCE, until};
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::producer::{Producer as _, ThreadedProducer};
use rdkafka::{ClientConfig, Offset, TopicPartitionList};

const JAAS: &str = r#"org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="admin" user_admin="admin" user_eve="eve";"#;
const GUARDED: [(&str, &str); 8] = [
    ("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
    ("inter.broker.listener.name", "PLAINTEXT"),
    ("sasl.enabled.mechanisms", "PLAIN"),
    ("sasl.mechanism.inter.broker.protocol", "PLAIN"),
    ("listener.name.plaintext.plain.sasl.jaas.config", JAAS),
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ("super.users", "User:admin;User:ANONYMOUS"),
    // Retention must not act between `--verify` and the consumer, so the test predicts it.
    ("log.retention.check.interval.ms", "86400000"),
];

pub struct Side {
    address: String,
    _broker: Broker,
}

impl Side {
    pub fn klog() -> Side {
        Side::of(Broker::klog(None, &[&GUARDED[..], &QUICK].concat()))
    }

    pub fn kafka() -> Side {
        Side::of(Broker::kafka_with(&[&GUARDED[..], &QUICK].concat()))
    }

    fn of(broker: Broker) -> Side {
        Side { address: broker.address().to_owned(), _broker: broker }.started()
    }

    fn started(self) -> Side {
        until("the broker has started", || {
            self.attempt("topics create probe --dry-run", "").ok.then_some(())
        });
        self
    }

    pub fn properties<'a>(&'a self, user: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
        let login = [
            ("security.protocol", "SASL_PLAINTEXT"),
            ("sasl.mechanism", "PLAIN"),
            ("sasl.username", user),
            ("sasl.password", user),
        ];
        login.into_iter().chain([("bootstrap.servers", &*self.address)])
    }

    /// Runs a command as the administrator.
    pub fn attempt(&self, line: &str, input: &str) -> Finished {
        let login = self.properties("admin").map(|(key, value)| format!("-X{key}={value}"));
        run(command(line).args(login), input.as_bytes(), PATIENCE)
    }

    pub fn change(&self, line: &str, input: &str) {
        println!("{}: {line}", self.address);
        self.attempt(line, input).output();
    }

    /// 0 for a missing topic.
    pub fn partitions(&self, topic: &str) -> i32 {
        let listed = json_lines(&self.attempt("topics list --format json", "").text());
        let found = listed.iter().find(|it| it["name"] == topic);
        found.map_or(0, |it| it["partitions"].as_i64().expect("a number") as i32)
    }

    /// Changes a topic, and waits for its partitions: Kafka's broker learns after the controller.
    pub fn reshape(&self, verb: &str, topic: &str, options: &str, partitions: i32) {
        self.change(&format!("topics {verb} {topic} {options}"), "");
        until("the broker knows the change", || {
            (self.partitions(topic) == partitions).then_some(())
        });
    }

    pub fn config(&self, topic: &str, key: &str) -> String {
        let all = self.attempt(&format!("topics configs {topic} --all --format json"), "").text();
        let found = json_lines(&all).into_iter().find(|it| it["key"] == key).expect("the key");
        found["value"].as_str().expect("a value").to_owned()
    }

    fn client(&self) -> ClientConfig {
        let all = self.properties("admin").chain([("fetch.wait.max.ms", "10")]);
        all.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
    }

    pub fn write_aborted(&self, topic: &str) {
        let producer: ThreadedProducer<_> = self
            .client()
            .set("transactional.id", topic)
            .create_with_context(MustDeliver)
            .expect("a producer");
        producer.init_transactions(PATIENCE).expect("a producer id");
        producer.begin_transaction().expect("no transaction is open");
        librdkafka::send(&producer, topic, &Record::new(Some(b"key-0"), Some(b"aborted")));
        librdkafka::flush(&producer);
        producer.abort_transaction(PATIENCE).expect("the transaction ends");
    }

    pub fn records(&self, topic: &str) -> Vec<Record> {
        librdkafka::read_to_end_with(self.client(), topic, self.partitions(topic))
    }

    /// The offsets of the group that has the topic's name.
    pub fn committed(&self, topic: &str, partitions: i32) -> Vec<Option<i64>> {
        let consumer: BaseConsumer =
            self.client().set("group.id", topic).create().expect("a consumer");
        let mut wanted = TopicPartitionList::new();
        wanted.add_partition_range(topic, 0, partitions - 1);
        let found = until("the coordinator answers", || {
            consumer.committed_offsets(wanted.clone(), PATIENCE).ok()
        });
        let offset = |at| match found.find_partition(topic, at)?.offset() {
            Offset::Offset(offset) => Some(offset),
            _ => None,
        };
        (0..partitions).map(offset).collect()
    }
}
