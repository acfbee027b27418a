//! EndTxn of older clients, when the coordinator of a cluster changes.

use std::time::Duration;

use klog::wire::end_txn::EndTxnRequest;

use crate::transactions::requests::{OLD, Producer, V1};
use harness::cluster::kafka_cluster::{KafkaCluster, Program};
use harness::loads::cluster_load::PROPERTIES;
use harness::raw::Raw;
use harness::wait::until;

const ID: &str = "a";
/// One more than the replicas of a partition.
const BROKERS: usize = 4;

/// A cluster, and a producer with one record in an open transaction. Returns the coordinator too.
fn with_open_transaction() -> (KafkaCluster, Producer, usize) {
    let cluster = KafkaCluster::with(&[Program::Klog], &[Program::Klog; BROKERS], &PROPERTIES);
    cluster.create_replicated("t", &[]);
    let first = until("there is a coordinator", || cluster.coordinator(0, ID, 1));
    cluster.until_in_sync(&["t", "__transaction_state"], 3);
    let mut producer = Producer::init(&mut Raw::connect(&cluster.brokers[first].address), ID);
    begin(&cluster, &mut producer, first);
    (cluster, producer, first)
}

/// Begins a transaction with one record.
fn begin(cluster: &KafkaCluster, producer: &mut Producer, coordinator: usize) {
    let mut raw = Raw::connect(&cluster.brokers[coordinator].address);
    until("the partition is added", || (producer.add(&mut raw, vec![0]) == 0).then_some(()));
    until("the record is written", || {
        (producer.produce(&mut leader(cluster, coordinator), V1, 0) == 0).then_some(())
    });
}

/// Connects to the leader of the topic, as a broker knows it.
fn leader(cluster: &KafkaCluster, asked: usize) -> Raw {
    let leader = until("the topic has a leader", || {
        let id =
            Raw::connect(&cluster.brokers[asked].address).describe("t").partitions[0].leader_id;
        cluster.brokers.iter().find(|broker| broker.id == id)
    });
    Raw::connect(&leader.address)
}

#[test]
fn late_end_does_not_split_a_transaction_after_the_coordinator_has_come_back() {
    let (mut cluster, mut producer, first) = with_open_transaction();
    let mut cut = Raw::connect(&cluster.brokers[first].address);
    assert_eq!(producer.add(&mut cut, vec![0]), 0);
    let late = producer.end_request(true);

    // The producer gives up its connection, commits at the next coordinator, and goes on.
    cluster.brokers[first].pause();
    let witness = (first + 1) % BROKERS;
    let second = until("another broker coordinates", || {
        cluster.coordinator(witness, ID, 1).filter(|now| *now != first)
    });
    until("the transaction is committed", || {
        let mut raw = Raw::connect(&cluster.brokers[second].address);
        (producer.end(&mut raw, OLD, true) == 0).then_some(())
    });
    begin(&cluster, &mut producer, second);

    cluster.brokers[first].resume();
    until("the first broker coordinates again", || {
        cluster.coordinator(witness, ID, 1).filter(|now| *now == first)
    });
    cluster.until_in_sync(&["t", "__transaction_state"], 3);
    let mut next = Raw::connect(&cluster.brokers[first].address);
    until("it has loaded the transaction", || {
        (producer.add(&mut next, vec![0]) == 0).then_some(())
    });
    cut.send(OLD, &late);
    assert!(cut.is_closed(), "the broker does not answer");
    let mut raw = Raw::connect(&cluster.brokers[first].address);
    assert_eq!(producer.end(&mut raw, OLD, false), 0, "the next transaction was open still");
}

/// The request may mean a later transaction, which a successor knows of.
#[test]
fn coordinator_that_is_cut_off_does_not_confirm_a_commit() {
    let (mut cluster, mut producer, first) = with_open_transaction();
    let mut raw = Raw::connect(&cluster.brokers[first].address);
    assert_eq!(producer.end(&mut raw, OLD, true), 0);
    until("a repeated commit succeeds", || (producer.end(&mut raw, OLD, true) == 0).then_some(()));

    let others = Vec::from_iter((0..BROKERS).filter(|other| *other != first));
    others.iter().for_each(|other| cluster.brokers[*other].pause());
    raw.send(OLD, &producer.end_request(true));
    // On a busy machine, the coordinator may have lost its followers or its role, and refuse at once.
    let is_confirmed = !raw.is_silent_for(Duration::from_secs(1))
        && raw.receive::<EndTxnRequest>(OLD).1.error_code == 0;
    others.iter().for_each(|other| cluster.brokers[*other].resume());
    assert!(!is_confirmed, "the coordinator has confirmed a commit without its followers");
}
