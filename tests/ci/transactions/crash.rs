//! Transactions while the broker is killed with SIGKILL or loses power. Committed transactions are
//! present completely, and aborted ones are not visible. A transaction with an unknown outcome is
//! present completely or not at all. No transaction stays open.
//!
//! Prints the seed; `KLOG_SEED` sets it. `KLOG_LONG=1` strikes 50 times instead of 2.

use std::thread;
use std::time::Duration;

use rand::RngExt;

use crate::storage::power_cut::cut;
use harness::broker::Broker;
use harness::clients::librdkafka::Admin;
use harness::clients::transactions::SETTINGS;
use harness::cluster::loop_disk::LoopDisk;
use harness::klog_only::KlogOnly;
use harness::loads::txn_outcomes::{Done, Outcome, TransactionLoad, assert_whole, visible};
use harness::seed::{self, rounds};

const PARTITIONS: i32 = 6;
const TOPIC: &str = "t";

fn campaign(broker: &mut Broker, mut strike: impl FnMut(&mut Broker)) {
    Admin::new(broker.address()).create(TOPIC, PARTITIONS, &[("segment.bytes", "1048576")]);
    let mut chance = seed::chance();
    let load = TransactionLoad::start(broker.address(), TOPIC, PARTITIONS, &mut chance);
    for _ in 0..rounds(50, 2) {
        load.wait_for_progress();
        thread::sleep(Duration::from_millis(chance.random_range(0..300)));
        strike(broker);
    }
    load.wait_for_progress();
    assert_whole(&load.finish(), &visible(broker.address(), TOPIC, PARTITIONS));
}

#[test]
fn broker_kills_neither_lose_nor_split_transactions() {
    let mut broker = Broker::with(&SETTINGS);
    campaign(&mut broker, |broker| {
        broker.kill();
        broker.restart();
    });
}

#[test]
fn power_cuts_keep_flushed_transactions_whole() {
    let Some(disk) = LoopDisk::new() else { return };
    println!("this test is about klog alone: {}", KlogOnly::PowerCut);
    let settings = [&SETTINGS[..], &[("log.flush.interval.messages", "1")]].concat();
    let mut broker = Broker::klog(Some(&disk.path().join("data")), &settings);
    campaign(&mut broker, |broker| cut(&disk, broker));
}

/// By default, a power cut takes records that were not flushed, and so parts of transactions. It
/// must not leave a transaction open, as it could by taking a marker but not the record that says
/// that all markers are written.
#[test]
fn power_cuts_leave_no_transaction_open() {
    let Some(disk) = LoopDisk::new() else { return };
    println!("this test is about klog alone: {}", KlogOnly::PowerCut);
    let mut broker = Broker::klog(Some(&disk.path().join("data")), &SETTINGS);
    Admin::new(broker.address()).create(TOPIC, PARTITIONS, &[]);
    let mut chance = seed::chance();
    let load = TransactionLoad::start(broker.address(), TOPIC, PARTITIONS, &mut chance);
    for _ in 0..rounds(50, 2) {
        load.wait_for_progress();
        thread::sleep(Duration::from_millis(chance.random_range(0..1500)));
        cut(&disk, &mut broker);
    }
    load.wait_for_progress();
    let done = load.finish();
    let found = visible(broker.address(), TOPIC, PARTITIONS);
    let never =
        |(name, _, outcome): &&Done| *outcome == Outcome::Aborted && found.contains_key(name);
    let shown: Vec<&Done> = done.iter().filter(never).collect();
    assert!(shown.is_empty(), "aborted, and read: {shown:?}");
}
