//! A chain of three stages of exactly-once workers of two clients. Workers and the broker are
//! killed with SIGKILL, frozen workers resume after others have replaced them, and replies are
//! lost. Every record comes out once and in order, no aborted record is visible, and no transaction
//! stays open.
//!
//! Prints the seed; `KLOG_SEED` sets it. `KLOG_LONG=1` causes 100 failures instead of 6.

use std::time::{Duration, Instant};

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;

use harness::broker::Broker;
use harness::clients::transactions::SETTINGS;
use harness::clients::transactor::Client;
use harness::clients::transformer::{FENCED, GAVE_UP, Identity, Stage, Worker};
use harness::loads::txn_history::End;
use harness::loads::txn_load::ChainLoad;
use harness::proxy::Proxy;
use harness::seed::{self, rounds};

const DEADLINE: Duration = harness::wait::PATIENCE;
const PARTITIONS: i32 = 8;
const STAGES: usize = 3;
/// The number of replies that a network failure loses.
const LOST_REPLIES: usize = 30;
const KINDS: [Client; 2] = [Client::FranzGo, Client::ConfluentKafka];

#[test]
fn transaction_chain_survives_kills_and_zombies_exactly_once() {
    let mut random = seed::chance();
    let mut chain = Chain::new();
    chain.wait_for_progress();
    // Replace every worker once, so that each stage has two zombies.
    (0..chain.slots.len()).for_each(|at| chain.replace_frozen(at));
    chain.wait_for_progress();
    let mut turn: Vec<Failure> = Vec::new();
    for number in 1..=rounds(100, 6) {
        if turn.is_empty() {
            turn.extend(FAILURES);
            turn.shuffle(&mut random);
        }
        chain.cause(turn.pop().expect("a failure"), &mut random);
        chain.wait_for_progress();
        println!("{} ms: failure {number}: {} records moved", chain.ms(), chain.load.seen.len());
    }
    chain.end();
}

/// A failure of a worker, of the network or of the broker.
#[derive(Clone, Copy, Debug)]
enum Failure {
    /// Killed and restarted.
    Worker,
    /// Killed and replaced by a worker with another transactional id.
    WorkerForGood,
    Broker,
    /// Replies are lost, so workers do not know the outcome of their requests.
    Network,
    /// Frozen and replaced.
    Freeze,
    /// A frozen worker that was replaced resumes.
    Wake,
}

const FAILURES: [Failure; 6] = [
    Failure::Worker,
    Failure::WorkerForGood,
    Failure::Broker,
    Failure::Network,
    Failure::Freeze,
    Failure::Wake,
];

struct Chain {
    broker: Broker,
    /// The proxy between the broker and the workers.
    network: Proxy,
    load: ChainLoad,
    /// Two workers for each stage.
    slots: Vec<Slot>,
    /// Frozen workers that were replaced.
    zombies: Vec<Worker>,
    fenced: usize,
    /// The number of transactional ids used so far.
    identities: usize,
    started: Instant,
}

struct Slot {
    stage: Stage,
    worker: Worker,
}

impl Chain {
    fn new() -> Chain {
        let network = Proxy::start();
        let advertised = format!("PLAINTEXT://{}", network.address());
        let mut settings = SETTINGS.to_vec();
        settings.push(("advertised.listeners", &advertised));
        let broker = Broker::with(&settings);
        network.set_target(broker.address());
        let stage = |n: usize| Stage {
            group: format!("g{n}"),
            source: format!("t{n}"),
            target: format!("t{}", n + 1),
            partitions: PARTITIONS,
        };
        let stages: Vec<Stage> = (0..STAGES).map(stage).collect();
        let load = ChainLoad::through(&broker, &stages);
        let mut slots = Vec::new();
        for (n, stage) in stages.iter().enumerate() {
            for (k, client) in KINDS.into_iter().enumerate() {
                // Each stage has one static member, of either client in turn.
                let instance = (n + k).is_multiple_of(2).then(|| format!("i{n}"));
                let identity = Identity { client, transactional_id: format!("x{n}-{k}"), instance };
                let worker = Worker::start(identity, broker.address(), stage);
                slots.push(Slot { stage: stage.clone(), worker });
            }
        }
        let (zombies, started) = (Vec::new(), Instant::now());
        Chain { load, slots, zombies, fenced: 0, identities: 0, started, network, broker }
    }

    fn ms(&self) -> u128 {
        self.started.elapsed().as_millis()
    }

    fn cause(&mut self, failure: Failure, random: &mut StdRng) {
        let at = random.random_range(0..self.slots.len());
        println!("{} ms: {failure:?}, {:?}", self.ms(), self.slots[at].worker.identity);
        match failure {
            Failure::Worker => self.kill(at, false),
            Failure::WorkerForGood => self.kill(at, true),
            // Kafka 4.3.1 may lose the marker of a group's offsets if it is killed between the
            // decision and the marker: the coordinator reports the transaction as complete, but it
            // stays open in `__consumer_offsets`, and the group is stuck.
            Failure::Broker if !self.broker.is_klog() => self.kill(at, true),
            Failure::Broker => {
                self.broker.kill();
                self.broker.restart();
            }
            Failure::Network => self.network.drop_responses(LOST_REPLIES),
            Failure::Wake if !self.zombies.is_empty() => {
                let zombie = random.random_range(0..self.zombies.len());
                self.wake(zombie);
            }
            Failure::Freeze | Failure::Wake => self.replace_frozen(at),
        }
    }

    /// Kills a worker and starts it again: with the same transactional id, which aborts its
    /// transaction, or with another one, so that the transaction has to time out.
    fn kill(&mut self, at: usize, as_another: bool) {
        if as_another {
            self.wait_until_at_work(at);
        }
        self.slots[at].worker.kill();
        let mut identity = self.slots[at].worker.identity.clone();
        if as_another {
            self.identities += 1;
            identity.transactional_id = format!("another-{}", self.identities);
        }
        self.replace_worker(at, identity);
    }

    /// Freezes a worker and starts a second one with the same identity.
    fn replace_frozen(&mut self, at: usize) {
        self.wait_until_at_work(at);
        self.slots[at].worker.freeze();
        let identity = self.slots[at].worker.identity.clone();
        let zombie = self.replace_worker(at, identity);
        self.zombies.push(zombie);
    }

    /// Waits until a worker has initialized its producer. Before that it has not fenced its
    /// predecessor, which would fence it after waking up.
    fn wait_until_at_work(&mut self, at: usize) {
        let end = Instant::now() + DEADLINE;
        while !self.slots[at].worker.is_at_work() {
            assert!(
                Instant::now() < end,
                "{:?} does not start to work",
                self.slots[at].worker.identity
            );
            self.continue_load();
        }
    }

    fn replace_worker(&mut self, at: usize, identity: Identity) -> Worker {
        let slot = &mut self.slots[at];
        let worker = Worker::start(identity, self.broker.address(), &slot.stage);
        std::mem::replace(&mut slot.worker, worker)
    }

    /// Wakes a worker that was replaced, and checks that it ends because it is fenced.
    fn wake(&mut self, zombie: usize) {
        let mut zombie = self.zombies.swap_remove(zombie);
        println!("{} ms: {:?} wakes up", self.ms(), zombie.identity);
        zombie.wake();
        let end = Instant::now() + DEADLINE;
        let code = loop {
            self.continue_load();
            if let Some(code) = zombie.ended() {
                break code;
            }
            let now = Instant::now();
            assert!(now < end, "{:?} is not fenced\n{}", zombie.identity, zombie.log());
        };
        assert_eq!(code, FENCED, "{:?}\n{}", zombie.identity, zombie.log());
        println!("{} ms: … and is fenced", self.ms());
        self.fenced += 1;
    }

    fn continue_load(&mut self) {
        self.load.write_and_read();
        self.supervise();
    }

    fn supervise(&mut self) {
        for at in 0..self.slots.len() {
            let worker = &mut self.slots[at].worker;
            let Some(code) = worker.ended() else { continue };
            // A transaction that times out, for example while the broker is down, fences its own
            // worker.
            let allowed = [FENCED, GAVE_UP].contains(&code);
            assert!(allowed, "{:?} ended: {code}\n{}", worker.identity, worker.log());
            println!("{:?} ended ({code}) and is started again", worker.identity);
            let identity = worker.identity.clone();
            self.replace_worker(at, identity);
        }
    }

    /// Waits until each partition of the last stage has at least 20 new records.
    fn wait_for_progress(&mut self) {
        let (end, before) = (Instant::now() + DEADLINE, self.load.progress());
        let makes_progress =
            |now: Vec<usize>| now.iter().zip(&before).all(|(now, before)| *now > before + 20);
        while !makes_progress(self.load.progress()) {
            if Instant::now() > end {
                let open: Vec<End> = self.load.ends_now();
                let open: Vec<&End> = open.iter().filter(|end| end.stable != end.last).collect();
                let now = self.load.progress();
                panic!("no progress: {before:?}, {now:?}; not stable to the end: {open:?}");
            }
            self.continue_load();
        }
    }

    fn end(mut self) {
        while !self.zombies.is_empty() {
            self.wake(0);
        }
        self.load.flush();
        let end = Instant::now() + DEADLINE;
        while self.load.seen.len() < self.load.count() && Instant::now() < end {
            self.load.read();
            self.supervise();
        }
        for slot in &mut self.slots {
            slot.worker.terminate();
            let code = slot.worker.wait(DEADLINE);
            let worker = &slot.worker;
            assert!(
                [0, FENCED, GAVE_UP].contains(&code),
                "{code}: {:?}\n{}",
                worker.identity,
                worker.log()
            );
        }
        self.load.assert_exact();
        println!("{} ms: {} moved, {} fenced", self.ms(), self.load.seen.len(), self.fenced);
    }
}
