//! Data directories of older Kafkas: klog takes them over, and hands them back to the same version.

use std::time::Duration;

use rdkafka::TopicPartitionList;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};

use harness::broker::Broker;
use harness::clients::librdkafka::{self, Admin, config};
use harness::records::one_of_each;
use harness::wait::within;

const WAIT: Duration = Duration::from_secs(60);
/// The names of these groups have hashes of both signs, which Kafka maps to partitions of
/// `__consumer_offsets`.
const GROUPS: [&str; 2] = ["orders", "payments"];

fn offsets(offset: i64) -> TopicPartitionList {
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset("t", 0, rdkafka::Offset::Offset(offset)).expect("an offset");
    offsets
}

fn group(broker: &Broker, id: &str) -> BaseConsumer {
    config(broker.address()).set("group.id", id).create().expect("a consumer")
}

/// One broker's turn: checks the records and offsets of the turns before, then adds more.
fn take_turn(broker: &Broker, turn: usize) {
    let records = one_of_each(0);
    let count = turn * records.len();
    assert_eq!(librdkafka::consume(broker.address(), "t", 1, count).len(), count);
    librdkafka::produce(broker.address(), "t", "zstd", &records);
    for id in GROUPS {
        let group = group(broker, id);
        if turn > 0 {
            let committed = group.committed_offsets(offsets(0), WAIT).expect("answered");
            assert_eq!(committed, offsets(turn as i64), "{id}");
        }
        // A new Kafka refuses commits until each partition of `__consumer_offsets` has a leader.
        within(WAIT).until(&format!("{id} commits"), || {
            group.commit(&offsets(turn as i64 + 1), CommitMode::Sync)
        });
    }
}

fn older_kafka_and_klog_take_turns(version: &'static str) {
    let mut broker = Broker::older_kafka(version, &[]);
    Admin::new(broker.address()).create("t", 1, &[("retention.ms", "-1")]);
    for turn in 0..3 {
        take_turn(&broker, turn);
        broker.stop();
        broker.hand_over();
    }
}

#[test]
#[ignore = "campaign kafka"]
fn kafka_3_6_and_klog_take_turns_on_one_directory() {
    older_kafka_and_klog_take_turns("3.6.2");
}

#[test]
#[ignore = "campaign kafka"]
fn kafka_4_3_and_klog_take_turns_on_one_directory() {
    older_kafka_and_klog_take_turns("4.3.1");
}
