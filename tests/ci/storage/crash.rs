//! kill -9 under load. All acknowledged records are at their offsets, in order and unchanged. An
//! idempotent producer's records are there once.
//!
//! A campaign has several legs. Each writes to its own topic, with random configs and a random
//! codec, through several kills; earlier topics remain and are recovered again. `KLOG_SEED` sets
//! the seed, which is printed. `KLOG_LONG=1` makes 50 kills per producer instead of 4.

use std::thread;
use std::time::Duration;

use rand::RngExt;
use rand::rngs::StdRng;

use harness::broker::Broker;
use harness::dump::{dump, dump_metadata};
use harness::history::{Finding, Promise, assert_none, check};
use harness::loads::load::{IDEMPOTENT, LibrdkafkaLoad, PLAIN, Target, read_all};
use harness::seed::{self, rounds};

#[test]
fn kill_9_loses_no_acked_record_of_a_plain_producer() {
    campaign(PLAIN);
}

#[test]
fn kill_9_loses_and_repeats_no_idempotent_record() {
    campaign(IDEMPOTENT);
}

fn campaign((settings, promise): (&[(&str, &str)], Promise)) {
    let (legs, kills) = (rounds(10, 2), rounds(5, 2));
    let mut chance = seed::chance();
    let mut broker = Broker::start();
    let mut done = Vec::new();
    for leg in 0..legs {
        let target = Target::draw(format!("leg-{leg}"), leg % 2 == 1, &mut chance);
        println!("{target:?}");
        target.create(broker.address());
        let load = LibrdkafkaLoad::start(broker.address(), &target, settings);
        for _ in 0..kills {
            strike(&mut broker, &load, &mut chance);
        }
        load.wait_for_progress();
        done.push((target, load.finish()));
    }
    for (target, (acked, failed)) in &done {
        assert_eq!(*failed, 0, "a producer outlives a restart without an error");
        let found = read_all(broker.address(), target);
        println!("{}: {kills} kills, {} acked, {} found", target.topic, acked.len(), found.len());
        assert_none(&check(promise, acked, &found));
    }
    broker.stop();
    for folder in done.iter().flat_map(|(target, _)| target.folders()) {
        dump(&broker, &folder);
    }
    dump_metadata(&broker);
}

/// Kills the broker at a random moment and restarts it. Sometimes kills it again during recovery.
fn strike(broker: &mut Broker, load: &LibrdkafkaLoad, chance: &mut StdRng) {
    load.wait_for_progress();
    thread::sleep(Duration::from_millis(chance.random_range(0..300)));
    broker.kill();
    if chance.random_bool(0.25) {
        broker.restart_and_kill_after(Duration::from_millis(chance.random_range(0..80)));
    }
    let said = broker.log().len();
    broker.restart();
    if broker.is_klog() {
        let log = broker.log();
        let line = log[said..]
            .lines()
            .find(|line| line.contains("recovered: the last stop was not clean"));
        println!("{}", line.expect("the log says what recovery did"));
    }
}

/// The negative control. With acks=0 a record counts as delivered once it is sent, so a kill must
/// lose some records, and the checker must report them.
#[test]
fn kill_9_with_acks_0_loses_records_and_the_checker_reports_it() {
    let mut broker = Broker::start();
    let target = Target { topic: "t".into(), partitions: 4, configs: vec![], codec: "none" };
    target.create(broker.address());
    let load = LibrdkafkaLoad::start(broker.address(), &target, &[("acks", "0")]);
    load.wait_for_progress();
    broker.freeze();
    load.wait_for_progress();
    broker.kill();
    broker.restart();
    let (acked, _) = load.finish();
    let findings = check(Promise::AtLeastOnce, &acked, &read_all(broker.address(), &target));
    assert!(
        findings.iter().any(|f| matches!(f, Finding::Lost(_))),
        "no loss among {}",
        acked.len()
    );
}
