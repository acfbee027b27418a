//! kill -9 of a broker that has written five batches of a producer and answered none. The producer
//! sends all of them again.

use std::thread;
use std::time::{Duration, Instant};

use klog::record::{BatchOptions, BatchProducer};

use harness::broker::Broker;
use harness::cluster::replicas::batches;
use harness::history::{Finding, Promise, RecordLocation, assert_none, check};
use harness::loads::client_load::ClientLoad;
use harness::loads::forgotten_batches::{explains, forgotten};
use harness::loads::java_load::JavaLoad;
use harness::loads::load::{Target, read_all};
use harness::proxy::Proxy;
use harness::raw::{Raw, batch_of};
use harness::seed::is_long;

const TOPIC: &str = "t";
const OUT_OF_ORDER_SEQUENCE_NUMBER: i16 = 45;
const DEADLINE: Duration = harness::wait::PATIENCE;

#[test]
fn last_five_batches_are_recognised_after_kill_9() {
    let mut broker = Broker::start();
    let produce_all = |broker: &Broker| -> Vec<(i16, i64)> {
        let mut raw = Raw::connect(broker.address());
        raw.make_topic(TOPIC);
        let produce = |base_sequence| {
            let producer = BatchProducer { id: 7, epoch: 0, base_sequence };
            let batch = batch_of(&[b"v"], BatchOptions { producer, ..Default::default() });
            let written = raw.produce(TOPIC, &batch);
            (written.error_code, written.base_offset)
        };
        (0..5).map(produce).collect()
    };
    let written = [(0, 0), (0, 1), (0, 2), (0, 3), (0, 4)];
    assert_eq!(produce_all(&broker), written);
    broker.kill();
    broker.restart();
    let again = produce_all(&broker);
    match broker.is_klog() {
        true => assert_eq!(again, written),
        // Kafka recognises only the last one.
        false => {
            let refused = (OUT_OF_ORDER_SEQUENCE_NUMBER, -1);
            assert_eq!(again, [refused, refused, refused, refused, written[4]]);
            assert_eq!(forgotten(&broker.log()).len(), 4);
        }
    }
}

type Start = fn(&[(&str, &str)]) -> Broker;

/// The broker under test, and in a campaign also Apache Kafka.
fn brokers() -> Vec<Start> {
    if is_long() { vec![Broker::with, Broker::kafka_with] } else { vec![Broker::with] }
}

#[test]
fn klog_client_repeats_no_batch_that_a_broker_has_forgotten() {
    for start in brokers() {
        let (_broker, acked, found) = kill_with_batches_in_flight(start, |address| {
            let load = ClientLoad::start(address, TOPIC, 1, None);
            move || load.finish()
        });
        assert_none(&check(Promise::Once, &acked, &found));
    }
}

/// The control: Kafka's own producer repeats what Kafka's broker has forgotten, and nothing else.
#[test]
fn java_producer_repeats_only_batches_that_kafka_has_forgotten() {
    for start in brokers() {
        let (broker, acked, found) = kill_with_batches_in_flight(start, |address| {
            let load = JavaLoad::start(address, TOPIC, 1);
            move || load.finish()
        });
        let mut findings = check(Promise::Once, &acked, &found);
        if !broker.is_klog() {
            let is_duplicate = |it: &Finding| matches!(it, Finding::Duplicate { .. });
            assert!(findings.iter().any(is_duplicate), "Kafka has recognised all batches");
            let batches = batches(&broker.data_dir().join("t-0")).expect("readable segments");
            let forgotten = forgotten(&broker.log());
            findings.retain(|finding| !explains(&forgotten, finding, TOPIC, 0, &batches));
        }
        assert_none(&findings);
    }
}

/// Kills and restarts a broker that has written all requests in flight, while no response arrives.
/// Returns the acknowledged records, and those in the topic.
fn kill_with_batches_in_flight<F: FnOnce() -> Vec<RecordLocation>>(
    start: Start,
    load: impl FnOnce(&str) -> F,
) -> (Broker, Vec<RecordLocation>, Vec<RecordLocation>) {
    let network = Proxy::start();
    let advertised = format!("PLAINTEXT://{}", network.address());
    let mut broker = start(&[("advertised.listeners", &advertised)]);
    network.set_target(broker.address());
    Raw::connect(broker.address()).make_topic(TOPIC);
    let finish = load(network.address());
    until_end(&broker, |before, now| now > before && now > 100);
    network.drop_responses_during(|| {
        // The producer has sent all that it may send without a response.
        until_end(&broker, |before, now| now == before);
        broker.kill();
    });
    broker.restart();
    let acked = finish();
    let target = Target { topic: TOPIC.into(), partitions: 1, configs: vec![], codec: "none" };
    let found = read_all(broker.address(), &target);
    println!("{} acked, {} found", acked.len(), found.len());
    (broker, acked, found)
}

/// Compares the end offset with that of half a second ago until `condition` holds.
fn until_end(broker: &Broker, condition: impl Fn(i64, i64) -> bool) {
    let (mut raw, end) = (Raw::connect(broker.address()), Instant::now() + DEADLINE);
    let mut before = raw.latest(TOPIC);
    loop {
        thread::sleep(Duration::from_millis(500));
        let now = raw.latest(TOPIC);
        if condition(before, now) {
            return;
        }
        assert!(Instant::now() < end, "the log ends at {now}");
        before = now;
    }
}
