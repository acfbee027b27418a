//! A single node keeps groups and transactions when their topics get more partitions. Apache Kafka
//! loses them.

use klog::wire::add_offsets_to_txn::AddOffsetsToTxnRequest;
use klog::wire::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};

use super::requests::{OLD, Producer};
use harness::broker::Broker;
use harness::offsets::{Commit, until_ready};
use harness::raw::Raw;
use harness::toolkit::User;
use harness::wait::until;

const GROUPS: [&str; 12] = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"];

fn node_with_groups() -> Broker {
    let counts =
        [("offsets.topic.num.partitions", "2"), ("transaction.state.log.num.partitions", "2")];
    let broker = Broker::klog(None, &counts);
    broker.create_topic("t", 1, &[]);
    User::at(broker.address()).run("consume t -g first -e").ok();
    let mut raw = Raw::connect(broker.address());
    for group in GROUPS {
        let commit = Commit { group, offset: 1, ..Commit::default() };
        assert_eq!(until_ready(|| (raw.commit(&commit), ())).0, 0);
    }
    broker
}

fn grow(broker: &Broker, topic: &str, partitions: i32) {
    User::at(broker.address()).run(&format!("topics alter {topic} --partitions {partitions}")).ok();
}

fn offsets(broker: &Broker) -> [i64; GROUPS.len()] {
    let mut raw = Raw::connect(broker.address());
    GROUPS.map(|group| until("the group is loaded", || raw.committed(group, 0).ok()).0)
}

#[test]
fn groups_follow_each_growth_of_their_topic() {
    let mut broker = node_with_groups();
    // With 4 partitions, some groups return to where they began.
    for partitions in [3, 4] {
        grow(&broker, "__consumer_offsets", partitions);
        assert_eq!(offsets(&broker), [1; 12], "{partitions} partitions");
    }
    broker.kill();
    broker.restart();
    assert_eq!(offsets(&broker), [1; 12]);
}

#[test]
fn open_transaction_commits_offsets_that_a_start_has_moved() {
    let mut broker = node_with_groups();
    let mut raw = Raw::connect(broker.address());
    let mut producer = Producer::init(&mut raw, "c");
    for group in GROUPS {
        let add = AddOffsetsToTxnRequest {
            transactional_id: "c".into(),
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            group_id: group.into(),
            ..Default::default()
        };
        assert_eq!(raw.call(3, &add).error_code, 0);
        let partitions =
            vec![TxnOffsetCommitRequestPartition { committed_offset: 7, ..Default::default() }];
        let topic =
            TxnOffsetCommitRequestTopic { name: "t".into(), partitions, ..Default::default() };
        let commit = TxnOffsetCommitRequest {
            transactional_id: add.transactional_id,
            group_id: add.group_id,
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            topics: vec![topic],
            ..Default::default()
        };
        assert_eq!(raw.call(2, &commit).topics[0].partitions[0].error_code, 0);
    }
    grow(&broker, "__consumer_offsets", 3);
    grow(&broker, "__transaction_state", 3);
    broker.stop();
    broker.restart();
    assert_eq!(offsets(&broker), [1; 12]);
    let mut raw = Raw::connect(broker.address());
    assert_eq!(until_ready(|| (producer.end(&mut raw, OLD, true), ())).0, 0);
    until("the offsets take effect", || (offsets(&broker) == [7; 12]).then_some(()));
}
