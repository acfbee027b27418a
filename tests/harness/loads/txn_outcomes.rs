//! Producers that commit and abort transactions, and know the outcome of each. Committed transactions are
//! present completely, and aborted ones are not visible. A transaction with an unknown outcome is present
//! completely or not at all.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use rdkafka::error::{KafkaError, RDKafkaError};
use rdkafka::producer::{BaseRecord, DefaultProducerContext, Producer, ThreadedProducer};

use crate::clients::librdkafka::{self, config};
use crate::loads::txn_load::until_stable;
use crate::wait::within;

/// Handles delivery reports on its own thread; a commit waits for them.
type Transactional = ThreadedProducer<DefaultProducerContext>;

/// The producers of a load.
pub const WORKERS: u64 = 3;
const DEADLINE: Duration = Duration::from_secs(120);
/// A producer gives up a connection on which it gets no response for this time.
pub const SOCKET_TIMEOUT: Duration = Duration::from_secs(2);
/// Between two transactions of a producer.
const PAUSE: Duration = Duration::from_millis(5);
/// The time that a call may wait for a broker that is down.
const CALL: Duration = Duration::from_secs(10);

/// The outcome of a transaction, as its producer knows it.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Outcome {
    Committed,
    Aborted,
    Unknown,
}

/// A transaction's name, its number of records, and its outcome.
pub type Done = (String, usize, Outcome);

/// Producers that commit and abort until they are stopped.
pub struct TransactionLoad {
    stop: Arc<AtomicBool>,
    committed: Arc<AtomicUsize>,
    workers: Vec<thread::JoinHandle<Vec<Done>>>,
}

impl TransactionLoad {
    pub fn start(
        address: &str,
        topic: &'static str,
        partitions: i32,
        chance: &mut StdRng,
    ) -> TransactionLoad {
        let (stop, committed) = (Arc::<AtomicBool>::default(), Arc::<AtomicUsize>::default());
        let worker = |id: u64| {
            let (stop, committed) = (Arc::clone(&stop), Arc::clone(&committed));
            let (address, chance) = (address.to_owned(), StdRng::seed_from_u64(chance.random()));
            let mut worker = Worker { address, topic, partitions, id, chance };
            thread::spawn(move || worker.work(&stop, &committed))
        };
        let workers = (0..WORKERS).map(worker).collect();
        TransactionLoad { stop, committed, workers }
    }

    pub fn wait_for_progress(&self) {
        let count = || self.committed.load(Ordering::Relaxed);
        let wanted = count() + 20;
        let wait = within(DEADLINE).every(Duration::from_millis(2));
        wait.until(&format!("{wanted} transactions are committed"), || count() >= wanted);
    }

    pub fn finish(self) -> Vec<Done> {
        self.stop.store(true, Ordering::Relaxed);
        let all = self.workers.into_iter();
        all.flat_map(|worker| worker.join().expect("no worker panics")).collect()
    }
}

/// A producer, and what it writes to.
struct Worker {
    address: String,
    topic: &'static str,
    partitions: i32,
    id: u64,
    chance: StdRng,
}

impl Worker {
    fn work(&mut self, stop: &AtomicBool, committed: &AtomicUsize) -> Vec<Done> {
        let (mut done, mut producer) = (Vec::new(), None);
        while !stop.load(Ordering::Relaxed) {
            let Some(ready) = producer.take().or_else(|| self.begin()) else { continue };
            let name = format!("{}-{}", self.id, done.len());
            let count = self.chance.random_range(1..12);
            let outcome = self.transact(&ready, &name, count);
            if outcome != Ok(Outcome::Unknown) {
                producer = Some(ready);
            } else {
                println!("the outcome of {name} is unknown");
            }
            let outcome = outcome.unwrap_or(Outcome::Aborted);
            if outcome == Outcome::Committed {
                committed.fetch_add(1, Ordering::Relaxed);
            }
            done.push((name, count, outcome));
            thread::sleep(PAUSE);
        }
        done
    }

    /// Starts a producer, which fences the previous one with this id.
    fn begin(&self) -> Option<Transactional> {
        let producer: Transactional = config(&self.address)
            .set("transactional.id", transactional_id(self.id))
            .set("transaction.timeout.ms", "20000")
            .set("socket.timeout.ms", SOCKET_TIMEOUT.as_millis().to_string())
            .set("reconnect.backoff.ms", "10")
            .set("reconnect.backoff.max.ms", "100")
            .set("linger.ms", "0")
            .create()
            .expect("a producer can be made");
        producer.init_transactions(CALL).is_ok().then_some(producer)
    }

    /// Runs one transaction. Returns `Err` if it had to be aborted.
    fn transact(
        &mut self,
        producer: &Transactional,
        name: &str,
        count: usize,
    ) -> Result<Outcome, ()> {
        if producer.begin_transaction().is_err() {
            return Ok(Outcome::Unknown);
        }
        for at in 0..count {
            let value = format!("{name} {at}");
            let partition = self.chance.random_range(0..self.partitions);
            let record: BaseRecord<'_, str, str> = BaseRecord::to(self.topic).partition(partition);
            if producer.send(record.payload(&value)).is_err() {
                return end(|| producer.abort_transaction(CALL)).map_or(Ok(Outcome::Unknown), Err);
            }
        }
        if self.chance.random_ratio(1, 4) {
            let aborted = end(|| producer.abort_transaction(CALL));
            return Ok(aborted.map_or(Outcome::Unknown, |()| Outcome::Aborted));
        }
        match end_or(|| producer.commit_transaction(CALL)) {
            Ok(()) => Ok(Outcome::Committed),
            Err(error) if error.as_ref().is_some_and(RDKafkaError::txn_requires_abort) => {
                end(|| producer.abort_transaction(CALL)).map_or(Ok(Outcome::Unknown), Err)
            }
            Err(_) => Ok(Outcome::Unknown),
        }
    }
}

pub fn transactional_id(worker: u64) -> String {
    format!("worker-{worker}")
}

/// Takes over the identity of a worker, and aborts a transaction.
pub fn intrude(address: &str, topic: &'static str, partition: i32, id: u64) {
    let random = StdRng::seed_from_u64(id);
    let intruder = Worker {
        address: address.to_owned(),
        topic,
        partitions: partition + 1,
        id,
        chance: random,
    };
    let Some(producer) = intruder.begin() else { return };
    producer.begin_transaction().expect("the producer has begun");
    let record: BaseRecord<'_, str, str> = BaseRecord::to(topic).partition(partition);
    producer.send(record.payload("intruder 0")).expect("the queue has room");
    // The worker may try to go on with this transaction, or take its identity back.
    producer.flush(CALL).ok();
    thread::sleep(PAUSE);
    producer.abort_transaction(CALL).ok();
}

/// Repeats a call while its error is retriable. `None` if it fails for good.
fn end(call: impl Fn() -> Result<(), KafkaError>) -> Option<()> {
    end_or(call).ok()
}

fn end_or(call: impl Fn() -> Result<(), KafkaError>) -> Result<(), Option<RDKafkaError>> {
    let deadline = Instant::now() + DEADLINE;
    loop {
        match call() {
            Ok(()) => return Ok(()),
            Err(KafkaError::Transaction(error)) if error.is_retriable() => {
                assert!(Instant::now() < deadline, "{error}");
            }
            Err(KafkaError::Transaction(error)) => {
                println!("a transaction has failed: {error}");
                return Err(Some(error));
            }
            Err(_) => return Err(None),
        }
    }
}

/// The number of visible records of each transaction, once no transaction is open.
pub fn visible(address: &str, topic: &str, partitions: i32) -> BTreeMap<String, usize> {
    until_stable(address, topic, partitions);
    let mut found = BTreeMap::new();
    for record in librdkafka::read_to_end(address, topic, partitions) {
        let value = String::from_utf8(record.value.unwrap_or_default()).expect("text");
        let name = value.split(' ').next().expect("a name").to_owned();
        *found.entry(name).or_default() += 1;
    }
    found
}

/// Fails if the visible records of a transaction do not match its outcome.
pub fn assert_whole(done: &[Done], found: &BTreeMap<String, usize>) {
    let count = |of| done.iter().filter(|(_, _, outcome)| *outcome == of).count();
    let [committed, aborted, unknown] =
        [Outcome::Committed, Outcome::Aborted, Outcome::Unknown].map(count);
    println!("{committed} committed, {aborted} aborted, {unknown} unknown");
    let findings = findings(done, found);
    assert!(findings.is_empty(), "{}", findings.join("\n"));
}

/// Describes each transaction whose visible records do not match its outcome.
fn findings(done: &[Done], found: &BTreeMap<String, usize>) -> Vec<String> {
    let judge = |(name, count, outcome): &Done| {
        let seen = found.get(name).copied().unwrap_or(0);
        let right = match outcome {
            Outcome::Committed => seen == *count,
            Outcome::Aborted => seen == 0,
            Outcome::Unknown => seen == 0 || seen == *count,
        };
        (!right).then(|| format!("{name}: {outcome:?}, {count} records, {seen} seen"))
    };
    let known: BTreeSet<&String> = done.iter().map(|(name, ..)| name).collect();
    let unknown =
        found.keys().filter(|name| !known.contains(name)).map(|name| format!("{name} is seen"));
    done.iter().filter_map(judge).chain(unknown).collect()
}

#[test]
fn checker_finds_lost_split_and_leaked_transactions() {
    assert_eq!(findings(&[], &BTreeMap::from([("a".to_owned(), 1)])), ["a is seen"]);
    let done = |outcome| vec![("a".to_owned(), 3, outcome)];
    let found = |seen: usize| BTreeMap::from([("a".to_owned(), seen)]);
    for (outcome, seen, right) in [
        (Outcome::Committed, 3, true),
        (Outcome::Committed, 2, false),
        (Outcome::Committed, 4, false),
        (Outcome::Aborted, 0, true),
        (Outcome::Aborted, 1, false),
        (Outcome::Unknown, 3, true),
        (Outcome::Unknown, 0, true),
        (Outcome::Unknown, 1, false),
    ] {
        let wrong = findings(&done(outcome), &found(seen));
        assert_eq!(wrong.is_empty(), right, "{outcome:?} {seen}: {wrong:?}");
    }
}
