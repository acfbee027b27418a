//! Workers that copy records from topic to topic exactly once, while the brokers of their cluster fail.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crate::clients::transactor::Client;
use crate::clients::transformer::{FENCED, GAVE_UP, Identity, Stage, Worker};
use crate::loads::txn_load::ChainLoad;

const DEADLINE: Duration = Duration::from_secs(120);
pub const SOURCE: &str = "source";
pub const TARGET: &str = "target";

/// Two workers, and the thread that writes their input and reads their output. The workers are killed on
/// drop.
pub struct Chain {
    stop: Arc<AtomicBool>,
    /// Set if the test has failed.
    is_abandoned: Arc<AtomicBool>,
    /// How many workers had to be started again.
    restarts: Arc<AtomicUsize>,
    thread: Option<JoinHandle<()>>,
}

impl Chain {
    /// The topics [`SOURCE`] and [`TARGET`] must exist.
    pub fn start(address: &str, partitions: i32, clients: [Client; 2]) -> Chain {
        let stage = Stage {
            group: "chain".into(),
            source: SOURCE.into(),
            target: TARGET.into(),
            partitions,
        };
        let (stop, is_abandoned) = (Arc::<AtomicBool>::default(), Arc::<AtomicBool>::default());
        let restarts = Arc::<AtomicUsize>::default();
        let (flags, count) = ((stop.clone(), is_abandoned.clone()), restarts.clone());
        let address = address.to_owned();
        let run = move || run((&flags.0, &flags.1), &count, &address, &stage, clients);
        Chain { stop, is_abandoned, restarts, thread: Some(thread::spawn(run)) }
    }

    /// Checks that every record was copied once and in order, and that no aborted one is visible.
    pub fn finish(mut self) {
        self.stop.store(true, Ordering::Relaxed);
        let thread = self.thread.take().expect("it is stopped once");
        thread.join().expect("all records are copied exactly once");
    }

    /// What has happened to the workers so far.
    pub fn errors(&self) -> Option<String> {
        let restarts = self.restarts.load(Ordering::Relaxed);
        (restarts > 0).then(|| "a transactional worker was fenced".to_owned())
    }
}

impl Drop for Chain {
    fn drop(&mut self) {
        self.is_abandoned.store(true, Ordering::Relaxed);
        self.stop.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            thread.join().ok();
        }
    }
}

fn run(
    (stop, is_abandoned): (&AtomicBool, &AtomicBool),
    restarts: &AtomicUsize,
    address: &str,
    stage: &Stage,
    clients: [Client; 2],
) {
    let mut load = ChainLoad::new(address, std::slice::from_ref(stage));
    let start = |client: Client| {
        let transactional_id = format!("{client:?}");
        Worker::start(Identity { client, transactional_id, instance: None }, address, stage)
    };
    let mut workers = clients.map(start);
    let supervise = |workers: &mut [Worker; 2]| {
        for worker in workers {
            let Some(code) = worker.ended() else { continue };
            // A transaction that outlasts its timeout while a broker is down fences its own worker.
            let allowed = [FENCED, GAVE_UP].contains(&code);
            assert!(allowed, "{:?} ended: {code}\n{}", worker.identity, worker.log());
            println!("{:?} ended ({code}) and is started again", worker.identity);
            *worker = start(worker.identity.client);
            restarts.fetch_add(1, Ordering::Relaxed);
        }
    };
    while !stop.load(Ordering::Relaxed) {
        load.write_and_read();
        supervise(&mut workers);
    }
    if is_abandoned.load(Ordering::Relaxed) {
        return;
    }
    load.flush();
    let end = Instant::now() + DEADLINE;
    while load.seen.len() < load.count() && Instant::now() < end {
        load.read();
        supervise(&mut workers);
    }
    for worker in &mut workers {
        worker.terminate();
        // A JVM exits with 143 after SIGTERM.
        let code = worker.wait(DEADLINE);
        let allowed = [0, 143, FENCED, GAVE_UP].contains(&code);
        assert!(allowed, "{:?} ended: {code}\n{}", worker.identity, worker.log());
    }
    load.assert_exact();
    println!("chain: {} records copied, {restarts:?} workers started again", load.seen.len());
}
