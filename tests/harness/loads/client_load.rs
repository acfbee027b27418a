//! An idempotent producer of klog's client library that writes numbered records until it is stopped.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use klog::base::TopicName;
use klog::client::{Client, Delivery, Producer, ProducerConfig, ProducerRecord};

use crate::history::RecordLocation;
use crate::loads::load::value;

/// Records in one step, and the pause after it: 500 records per second, in few batches. A replica that moves
/// copies all that was written before.
const STEP: (u64, Duration) = (50, Duration::from_millis(100));

pub struct ClientLoad {
    stop: Arc<AtomicBool>,
    sender: thread::JoinHandle<Vec<RecordLocation>>,
}

impl ClientLoad {
    /// Writes to all partitions of a topic. With `keys`, the records have this many different keys,
    /// and a key stays in its partition.
    pub fn start(address: &str, topic: &str, partitions: i32, keys: Option<u64>) -> ClientLoad {
        let stop = Arc::new(AtomicBool::new(false));
        let (stopped, address) = (Arc::clone(&stop), address.to_owned());
        let record = {
            let topic = TopicName::new(topic).expect("a valid name");
            move |number: u64| ProducerRecord {
                partition: Some(
                    (keys.map_or(number, |keys| number % keys) % partitions as u64) as i32,
                ),
                key: keys.map(|keys| key(number, keys).into()),
                ..ProducerRecord::new(topic.clone(), value(number))
            }
        };
        let sender = thread::spawn(move || {
            let runtime = tokio::runtime::Runtime::new().expect("a runtime can be made");
            runtime.block_on(send_until(&stopped, &address, record))
        });
        ClientLoad { stop, sender }
    }

    /// Stops the producer. Returns the acknowledged records, which are all: a failed one fails the
    /// test.
    pub fn finish(self) -> Vec<RecordLocation> {
        self.stop.store(true, Ordering::Relaxed);
        self.sender.join().expect("every record is acknowledged")
    }
}

/// The key of a record, if there are `keys` different ones.
pub fn key(number: u64, keys: u64) -> String {
    format!("key-{}", number % keys)
}

async fn send_until(
    stopped: &AtomicBool,
    address: &str,
    record: impl Fn(u64) -> ProducerRecord,
) -> Vec<RecordLocation> {
    let client = Client::connect_to(address).await.expect("a broker answers");
    // A busy machine takes its time to start brokers.
    let delivery_timeout = Duration::from_secs(600);
    let config = ProducerConfig { delivery_timeout, ..ProducerConfig::default() };
    let producer = Producer::new(&client, config);
    let mut deliveries: Vec<Delivery> = Vec::new();
    while !stopped.load(Ordering::Relaxed) {
        for _ in 0..STEP.0 {
            let number = deliveries.len() as u64;
            deliveries.push(producer.send(record(number)).await.expect("the buffer has room"));
        }
        tokio::time::sleep(STEP.1).await;
    }
    let mut acked = Vec::with_capacity(deliveries.len());
    for (number, delivery) in (0..).zip(deliveries) {
        let written = delivery.await.unwrap_or_else(|error| panic!("record {number}: {error}"));
        let offset = written.offset.unwrap_or(-1);
        acked.push(RecordLocation { number, partition: written.partition, offset });
    }
    acked
}
