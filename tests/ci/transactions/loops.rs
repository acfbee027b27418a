//! The consume-transform-produce loop of each client. Each one aborts a fifth of its transactions
//! and is killed with SIGKILL during one; every record is copied once and in order.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use harness::broker::Broker;
use harness::clients::librdkafka_transformer::transform;
use harness::clients::transactions::{broker, broker_of_version_1};
use harness::clients::transactor::Client;
use harness::clients::transformer::{Identity, Stage, Worker};
use harness::loads::txn_load::ChainLoad;

const DEADLINE: Duration = harness::wait::PATIENCE;
/// Enough for several transactions of up to 100 records, including an aborted one.
const ENOUGH: usize = 600;

const PROGRAMS: [Client; 4] =
    [Client::Java, Client::ConfluentKafka, Client::FranzGo, Client::Aiokafka];

#[test]
fn every_client_copies_records_exactly_once() {
    let broker = broker();
    PROGRAMS.into_iter().for_each(|client| a_program_moves_each_record_once(client, &broker));
    broker.assert_no_warnings();
}

#[test]
fn every_client_copies_exactly_once_with_transaction_version_1() {
    let broker = broker_of_version_1();
    PROGRAMS.into_iter().for_each(|client| a_program_moves_each_record_once(client, &broker));
    broker.assert_no_warnings();
}

#[test]
fn librdkafka_copies_records_exactly_once() {
    let broker = broker();
    let stage = stage(Client::Librdkafka);
    let mut load = ChainLoad::through(&broker, std::slice::from_ref(&stage));
    for enough in [ENOUGH, 2 * ENOUGH] {
        let stop = AtomicBool::new(false);
        thread::scope(|scope| {
            scope.spawn(|| transform(broker.address(), &stage, "one", &stop));
            write_and_read_until(&mut load, enough);
            if enough == 2 * ENOUGH {
                drain(&mut load);
            }
            stop.store(true, Ordering::Relaxed);
        });
    }
    load.assert_exact();
    broker.assert_no_warnings();
}

fn a_program_moves_each_record_once(client: Client, broker: &Broker) {
    let stage = stage(client);
    let mut load = ChainLoad::through(broker, std::slice::from_ref(&stage));
    let transactional_id = format!("x-{client:?}");
    let identity = Identity { client, transactional_id, instance: None };
    let mut worker = Worker::start(identity.clone(), broker.address(), &stage);
    write_and_read_until(&mut load, ENOUGH);
    worker.kill();
    let mut worker = Worker::start(identity, broker.address(), &stage);
    write_and_read_until(&mut load, 2 * ENOUGH);
    drain(&mut load);
    worker.terminate();
    let code = worker.wait(DEADLINE);
    // A JVM exits with 143 after SIGTERM.
    assert!([0, 143].contains(&code), "{client:?} ended: {code}\n{}", worker.log());
    load.assert_exact();
}

fn stage(client: Client) -> Stage {
    Stage {
        group: format!("g-{client:?}"),
        source: format!("from-{client:?}"),
        target: format!("to-{client:?}"),
        partitions: 3,
    }
}

fn write_and_read_until(load: &mut ChainLoad, enough: usize) {
    let end = Instant::now() + DEADLINE;
    while load.seen.len() < enough {
        assert!(Instant::now() < end, "only {} of {} came out", load.seen.len(), load.count());
        load.write_and_read();
    }
}

/// Waits until every record came out.
fn drain(load: &mut ChainLoad) {
    load.flush();
    let end = Instant::now() + DEADLINE;
    while load.seen.len() < load.count() && Instant::now() < end {
        load.read();
    }
}
