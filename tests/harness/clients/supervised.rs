//! A consumer of librdkafka that is replaced when it deadlocks.
//!
//! librdkafka (seen in 2.12.1) can take two of its locks in the wrong order when a broker disappears during
//! OffsetForLeaderEpoch. Its main thread then stands still for ever, and so may any call of the consumer.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext};

const PROBE_INTERVAL: Duration = Duration::from_millis(100);
const PATIENCE: Duration = Duration::from_secs(60);

pub struct Supervised {
    stop: Arc<AtomicBool>,
    supervisor: JoinHandle<()>,
}

impl Supervised {
    /// Repeats a step with a consumer. `create` makes both: now, and after each deadlock.
    pub fn start<C, S>(mut create: impl FnMut() -> (BaseConsumer<C>, S) + Send + 'static) -> Self
    where
        C: ConsumerContext + 'static,
        S: FnMut(&BaseConsumer<C>) + Send + 'static,
    {
        let stop = Arc::<AtomicBool>::default();
        let (stopped, mut worker) = (stop.clone(), Worker::start(create(), &stop));
        let supervisor = thread::spawn(move || {
            while !worker.thread.is_finished() {
                thread::sleep(PROBE_INTERVAL);
                if worker.is_deadlocked() {
                    println!("librdkafka has deadlocked; a new consumer takes over");
                    worker = Worker::start(create(), &stopped);
                }
            }
            worker.thread.join().expect("the consumer does not panic");
        });
        Supervised { stop, supervisor }
    }

    pub fn has_panicked(&self) -> bool {
        self.supervisor.is_finished()
    }

    /// Ends the steps, and closes the consumer.
    pub fn finish(self) {
        self.stop.store(true, Ordering::Relaxed);
        self.supervisor.join().expect("the consumer does not panic");
    }
}

struct Worker<C: ConsumerContext> {
    consumer: Arc<BaseConsumer<C>>,
    thread: JoinHandle<()>,
}

impl<C: ConsumerContext + 'static> Worker<C> {
    fn start(
        (consumer, mut step): (BaseConsumer<C>, impl FnMut(&BaseConsumer<C>) + Send + 'static),
        stop: &Arc<AtomicBool>,
    ) -> Self {
        let consumer = Arc::new(consumer);
        let (own, stop) = (consumer.clone(), stop.clone());
        let thread = thread::spawn(move || {
            while !stop.load(Ordering::Relaxed) {
                step(&own);
            }
        });
        Worker { consumer, thread }
    }

    /// The main thread of librdkafka answers this question without a broker, so a cluster that stalls does not
    /// look like a deadlock. A question without an answer keeps the consumer, which could not be closed.
    fn is_deadlocked(&self) -> bool {
        let (consumer, (answer, answered)) = (self.consumer.clone(), mpsc::channel());
        thread::spawn(move || {
            drop(consumer.assignment());
            drop((consumer, answer));
        });
        answered.recv_timeout(PATIENCE) == Err::<(), _>(mpsc::RecvTimeoutError::Timeout)
    }
}
