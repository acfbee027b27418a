//! The promises of transactions, for each client against every other, with both protocols: the
//! first one (KIP-98), and the one in which each transaction has its own epoch (KIP-890).

use std::process::Command;
use std::time::Instant;

use harness::broker::Broker;
use harness::clients::librdkafka::Admin;
use harness::clients::transactions::{UNSTABLE, broker, broker_of_version_1, until_stable};
use harness::clients::transactor::{CLIENTS, Client, Found, Isolation, Transactor};
use harness::process::run;
use harness::raw::Raw;
use harness::wait::until;

const PARTITIONS: i32 = 3;
/// Some clients report this after the broker has aborted their transaction; others report that they
/// are fenced.
const INVALID_STATE: [&str; 2] = ["InvalidTxnStateException", "INVALID_TXN_STATE"];
/// A transaction timeout that no test reaches.
const LONG: &str = "60000";

#[test]
fn every_client_sees_exactly_the_committed_records() {
    on(broker(), all_read_what_each_wrote);
}

#[test]
fn consumers_wait_at_an_open_transaction() {
    on(broker(), all_wait_at_what_is_open);
}

#[test]
fn producer_fences_its_predecessor() {
    on(broker(), each_fences_itself);
}

#[test]
fn broker_aborts_an_overdue_transaction() {
    on(broker(), each_takes_too_long);
}

#[test]
fn transactional_offsets_take_effect_with_the_commit() {
    on(broker(), each_commits_and_aborts_offsets);
}

#[test]
fn restarted_producer_aborts_its_open_transaction() {
    on(broker(), each_crashes);
}

#[test]
fn transaction_version_1_keeps_the_same_promises() {
    let mut scene = Scene::of(broker_of_version_1());
    all_read_what_each_wrote(&mut scene);
    all_wait_at_what_is_open(&mut scene);
    each_fences_itself(&mut scene);
    each_takes_too_long(&mut scene);
    each_commits_and_aborts_offsets(&mut scene);
    each_crashes(&mut scene);
    scene.broker.assert_no_warnings();
}

/// A broker, and one client of each kind.
struct Scene {
    broker: Broker,
    clients: Vec<Transactor>,
    started: Instant,
}

fn on(broker: Broker, what: impl FnOnce(&mut Scene)) {
    let mut scene = Scene::of(broker);
    what(&mut scene);
    scene.broker.assert_no_warnings();
}

impl Scene {
    fn of(broker: Broker) -> Scene {
        let start = |client| Transactor::start(client, broker.address());
        Scene { clients: CLIENTS.into_iter().map(start).collect(), broker, started: Instant::now() }
    }

    /// Runs an action for each client, on its own topic. The topic's name is also the transactional
    /// id.
    fn each(&mut self, what: &str, mut act: impl FnMut(&Broker, &mut Transactor, &str)) {
        for client in &mut self.clients {
            let topic = format!("{what}-{:?}", client.client);
            println!("{:>6} ms: {topic}", self.started.elapsed().as_millis());
            Admin::new(self.broker.address()).create(&topic, PARTITIONS, &[]);
            act(&self.broker, client, &topic);
        }
    }

    /// Checks that every client and kcat read exactly these records, in this order.
    fn all_read(&mut self, topic: &str, isolation: Isolation, wanted: &[(i32, i64, &str)]) {
        let wanted: Vec<Found> = wanted.iter().map(|(p, o, v)| (*p, *o, v.to_string())).collect();
        for client in self.clients.iter_mut().filter(|client| client.client.reads()) {
            let read = client.read(isolation, topic, PARTITIONS);
            assert_eq!(read, wanted, "{topic}: {isolation:?}, read by {:?}", client.client);
        }
        assert_eq!(kcat(&self.broker, isolation, topic), wanted, "{topic}: read by kcat");
    }
}

/// Reads each partition up to its end with kcat.
fn kcat(broker: &Broker, isolation: Isolation, topic: &str) -> Vec<Found> {
    let mut command = Command::new("kcat");
    // See kcat.rs.
    command.env_remove("LD_LIBRARY_PATH");
    command.args(["-b", broker.address(), "-C", "-e", "-q", "-t", topic, "-f", "%p %o %s\n"]);
    command.args(["-X", "fetch.wait.max.ms=20", "-X"]);
    command.arg(format!("isolation.level=read_{}", isolation.name()));
    let text = run(&mut command, b"", harness::wait::PATIENCE).text();
    let found = |line: &str| {
        let mut words = line.split(' ');
        let mut word = || words.next().expect("three words");
        (word().parse().expect("a partition"), word().parse().expect("an offset"), word().into())
    };
    let mut found: Vec<Found> = text.lines().map(found).collect();
    found.sort_by_key(|(partition, ..)| *partition);
    found
}

/// Each transaction leaves a marker, which takes an offset, in each of its partitions.
const COMMITTED: [(i32, i64, &str); 6] =
    [(0, 0, "c1"), (0, 1, "c2"), (0, 6, "c5"), (0, 10, "c6"), (1, 0, "c3"), (2, 2, "c4")];
const ABORTED: [(i32, i64, &str); 7] = [
    (0, 3, "a1"),
    (0, 4, "a2"),
    (0, 8, "a4"),
    (1, 2, "a5"),
    (1, 4, "a7"),
    (2, 0, "a3"),
    (2, 4, "a6"),
];

fn all_read_what_each_wrote(scene: &mut Scene) {
    let mut topics = Vec::new();
    scene.each("write", |_, client, t| {
        client.steps(&format!("init p {t} {LONG}"));
        client.steps(&format!("begin p; send p {t} 0 c1 c2; send p {t} 1 c3; commit p"));
        client.steps(&format!("begin p; send p {t} 0 a1 a2; send p {t} 2 a3; abort p"));
        client.steps(&format!("begin p; send p {t} 2 c4; send p {t} 0 c5; commit p"));
        client
            .steps(&format!("begin p; send p {t} 0 a4; send p {t} 1 a5; send p {t} 2 a6; abort p"));
        client.steps(&format!(
            "begin p; send p {t} 0 c6; commit p; begin p; send p {t} 1 a7; abort p"
        ));
        topics.push(t.to_owned());
    });
    let mut all = [&COMMITTED[..], &ABORTED].concat();
    all.sort();
    for topic in topics {
        until_stable(&scene.broker, &topic, PARTITIONS);
        scene.all_read(&topic, Isolation::Committed, &COMMITTED);
        scene.all_read(&topic, Isolation::Uncommitted, &all);
    }
}

/// The open transaction has the record `first`, and is aborted in the end. Two committed
/// transactions surround it.
fn all_wait_at_what_is_open(scene: &mut Scene) {
    let mut topics = Vec::new();
    scene.each("open", |broker, client, t| {
        client.steps(&format!("init p {t} {LONG}; init q {t}-other {LONG}"));
        client.steps(&format!("begin q; send q {t} 0 before; commit q"));
        until_stable(broker, t, PARTITIONS);
        client.steps(&format!("begin p; begin q; send p {t} 0 first; send q {t} 0 second"));
        client.steps("commit q");
        until_end(broker, t, 5);
        topics.push(t.to_owned());
    });
    let all = [(0, 0, "before"), (0, 2, "first"), (0, 3, "second")];
    for topic in &topics {
        scene.all_read(topic, Isolation::Committed, &all[..1]);
        scene.all_read(topic, Isolation::Uncommitted, &all);
    }
    scene.clients.iter_mut().for_each(|client| client.steps("abort p"));
    for topic in &topics {
        until_stable(&scene.broker, topic, PARTITIONS);
        scene.all_read(topic, Isolation::Committed, &[all[0], all[2]]);
        scene.all_read(topic, Isolation::Uncommitted, &all);
    }
}

/// Waits until partition 0 ends at this offset.
fn until_end(broker: &Broker, topic: &str, wanted: i64) {
    let mut raw = Raw::connect(broker.address());
    until(&format!("{topic} ends at {wanted}"), || {
        raw.end(topic, 0, Isolation::Uncommitted) == wanted
    });
}

fn each_fences_itself(scene: &mut Scene) {
    scene.each("fence", |broker, client, t| {
        client.steps(&format!("init old {t} {LONG}; begin old; send old {t} 0 lost"));
        client.steps(&format!("init new {t} {LONG}"));
        // The old transaction ends before the new producer can begin one.
        until_stable(broker, t, PARTITIONS);
        let error = client.refused("commit old");
        assert!(client.client.fenced().contains(&&*error), "{:?}: {error}", client.client);
        client.steps(&format!("begin new; send new {t} 0 kept; commit new"));
        until_stable(broker, t, PARTITIONS);
        if client.client.reads() {
            assert_eq!(values(client.read(Isolation::Committed, t, PARTITIONS)), ["kept"]);
            assert_eq!(
                values(client.read(Isolation::Uncommitted, t, PARTITIONS)),
                ["lost", "kept"]
            );
        }
    });
}

fn values(found: Vec<Found>) -> Vec<String> {
    found.into_iter().map(|(.., value)| value).collect()
}

/// First every client begins a transaction, and then all of them time out.
fn each_takes_too_long(scene: &mut Scene) {
    scene.each("late", |_, client, t| {
        client.steps(&format!("init p {t} 3000; begin p; send p {t} 0 late; send p {t} 1 late"));
    });
    let Scene { broker, clients, .. } = scene;
    for client in clients {
        let t = &format!("late-{:?}", client.client);
        until_stable(broker, t, PARTITIONS);
        let error = client.refused("commit p");
        let known = client.client.fenced().contains(&&*error) || INVALID_STATE.contains(&&*error);
        assert!(known, "{:?}: {error}", client.client);
        client.steps(&format!("init p {t} {LONG}; begin p; send p {t} 0 kept; commit p"));
        until_stable(broker, t, PARTITIONS);
        if client.client.reads() {
            assert_eq!(values(client.read(Isolation::Committed, t, PARTITIONS)), ["kept"]);
        }
    }
}

fn each_commits_and_aborts_offsets(scene: &mut Scene) {
    scene.each("offsets", |broker, client, t| {
        let g = format!("g-{t}");
        let mut raw = Raw::connect(broker.address());
        let mut committed = |require_stable| raw.committed_in(&g, t, require_stable);
        client.steps(&format!("init p {t} {LONG}; begin p; send p {t} 0 x; offsets p {g} {t} 0 5"));
        assert_eq!((committed(false), committed(true)), (Ok(-1), Err(UNSTABLE)));
        client.steps("commit p");
        // The commit returns before the last marker is written.
        until("the offsets are decided", || committed(true) == Ok(5));
        client.steps(&format!("begin p; send p {t} 0 x; offsets p {g} {t} 0 7"));
        assert_eq!((committed(false), committed(true)), (Ok(5), Err(UNSTABLE)));
        client.steps("abort p");
        until("the offsets are decided", || committed(true) == Ok(5));
        client.steps(&format!("begin p; send p {t} 0 x; offsets p {g} {t} 0 9; commit p"));
        until("the offsets are decided", || committed(true) == Ok(9));
    });
}

fn each_crashes(scene: &mut Scene) {
    scene.each("crash", |broker, client, t| {
        let g = format!("g-{t}");
        let victim = match client.client {
            // librdkafka runs in this process and cannot be killed; confluent-kafka contains it
            // too.
            Client::Librdkafka => Client::ConfluentKafka,
            client => client,
        };
        let mut victim = Transactor::start(victim, broker.address());
        victim.steps(&format!("init p {t} {LONG}; begin p; send p {t} 0 kept; commit p"));
        victim.steps(&format!(
            "begin p; send p {t} 0 lost; send p {t} 1 lost; offsets p {g} {t} 0 1"
        ));
        victim.kill();
        client.steps(&format!("init p {t} {LONG}"));
        until_stable(broker, t, PARTITIONS);
        assert_eq!(Raw::connect(broker.address()).committed_in(&g, t, true), Ok(-1));
        client.steps(&format!("begin p; send p {t} 0 kept; send p {t} 1 kept; commit p"));
        until_stable(broker, t, PARTITIONS);
        if client.client.reads() {
            let read = client.read(Isolation::Committed, t, PARTITIONS);
            assert_eq!(values(read), ["kept", "kept", "kept"]);
        }
    });
}
