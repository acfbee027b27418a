//! A producer under load that records every acknowledgement, and a reader that checks the topic
//! afterwards.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use rand::RngExt;
use rand::rngs::StdRng;
use rdkafka::ClientContext;
use rdkafka::message::Message;
use rdkafka::producer::{BaseRecord, DeliveryResult, Producer, ProducerContext, ThreadedProducer};

use crate::clients::librdkafka::{self, Admin};
use crate::history::{Promise, RecordLocation};
use crate::records::Record;
use crate::wait::within;

const DEADLINE: Duration = Duration::from_secs(120);

/// Producer settings, with the guarantee that each may rely on. The plain producer has one request
/// in flight, because retries would otherwise change the order.
pub const PLAIN: (&[(&str, &str)], Promise) =
    (&[("acks", "1"), ("max.in.flight.requests.per.connection", "1")], Promise::AtLeastOnce);
pub const IDEMPOTENT: (&[(&str, &str)], Promise) =
    (&[("acks", "all"), ("enable.idempotence", "true")], Promise::Once);

/// A topic to write to.
#[derive(Clone, Debug)]
pub struct Target {
    pub topic: String,
    pub partitions: i32,
    pub configs: Vec<(&'static str, String)>,
    pub codec: &'static str,
}

impl Target {
    /// A random target: small segments that roll by size and by time, any codec, one partition or
    /// several.
    pub fn draw(topic: String, flush_each: bool, chance: &mut StdRng) -> Target {
        let mut configs = vec![
            ("segment.bytes", (1 << chance.random_range(20..22)).to_string()),
            ("segment.ms", chance.random_range(200..2000).to_string()),
            ("index.interval.bytes", [0, 512, 4096][chance.random_range(0..3)].to_string()),
        ];
        if flush_each {
            configs.push(("flush.messages", "1".to_owned()));
        }
        let codec = ["none", "gzip", "snappy", "lz4", "zstd"][chance.random_range(0..5)];
        Target { topic, partitions: chance.random_range(1..6), configs, codec }
    }

    pub fn create(&self, address: &str) {
        let configs: Vec<(&str, &str)> =
            self.configs.iter().map(|(key, value)| (*key, value.as_str())).collect();
        Admin::new(address).create(&self.topic, self.partitions, &configs);
    }

    /// The names of the partition folders.
    pub fn folders(&self) -> impl Iterator<Item = String> {
        (0..self.partitions).map(|partition| format!("{}-{partition}", self.topic))
    }
}

/// A producer that sends numbered records until it is stopped.
pub struct LibrdkafkaLoad {
    stop: Arc<AtomicBool>,
    reports: DeliveryReports,
    sender: thread::JoinHandle<()>,
}

/// The delivery reports of a producer.
#[derive(Clone, Default)]
struct DeliveryReports {
    acked: Arc<Mutex<Vec<(RecordLocation, Instant)>>>,
    failed: Arc<AtomicU64>,
}

impl ClientContext for DeliveryReports {}

impl ProducerContext for DeliveryReports {
    type DeliveryOpaque = Box<u64>;

    fn delivery(&self, result: &DeliveryResult<'_>, number: Box<u64>) {
        match result {
            Ok(record) => {
                let place = RecordLocation {
                    number: *number,
                    partition: record.partition(),
                    // librdkafka uses −1001 for an unknown offset.
                    offset: record.offset().max(-1),
                };
                let now = Instant::now();
                self.acked.lock().expect("nobody panics here").push((place, now));
            }
            Err((error, _)) => {
                eprintln!("record {number} failed: {error}");
                self.failed.fetch_add(1, Ordering::Relaxed);
            }
        }
    }
}

impl LibrdkafkaLoad {
    /// Sends about 10,000 records per second, if the queue has room.
    pub fn start(address: &str, target: &Target, settings: &[(&str, &str)]) -> LibrdkafkaLoad {
        LibrdkafkaLoad::paced(address, target, settings, Duration::from_millis(5))
    }

    /// Sends 50 records, and again after each pause.
    pub fn paced(
        address: &str,
        target: &Target,
        settings: &[(&str, &str)],
        pause: Duration,
    ) -> LibrdkafkaLoad {
        let mut config = librdkafka::config(address);
        config.set("linger.ms", "2").set("queue.buffering.max.messages", "5000");
        config.set("reconnect.backoff.ms", "10").set("reconnect.backoff.max.ms", "100");
        config.set("retry.backoff.ms", "10").set("compression.type", target.codec);
        for (key, value) in settings {
            config.set(*key, *value);
        }
        let reports = DeliveryReports::default();
        let producer: ThreadedProducer<DeliveryReports> =
            config.create_with_context(reports.clone()).expect("a producer can be made");
        let stop = Arc::new(AtomicBool::new(false));
        let (stopped, target) = (Arc::clone(&stop), target.clone());
        let sender = thread::spawn(move || send_until(&stopped, &producer, &target, pause));
        LibrdkafkaLoad { stop, reports, sender }
    }

    /// The acknowledged records so far, with their times.
    pub fn acked(&self) -> Vec<(RecordLocation, Instant)> {
        self.reports.acked.lock().expect("nobody panics here").clone()
    }

    fn count(&self) -> usize {
        self.reports.acked.lock().expect("nobody panics here").len()
    }

    /// Waits for 300 more acknowledgements.
    pub fn wait_for_progress(&self) {
        let wanted = self.count() + 300;
        let wait = within(DEADLINE).every(Duration::from_millis(2));
        wait.until(&format!("{wanted} records are acknowledged"), || self.count() >= wanted);
    }

    /// Stops the producer and waits for all records. Returns the acknowledged records and the
    /// number of failures.
    pub fn finish(self) -> (Vec<RecordLocation>, u64) {
        self.stop.store(true, Ordering::Relaxed);
        self.sender.join().expect("the sender does not panic");
        let acked = self.reports.acked.lock().expect("nobody panics here");
        let mut acked: Vec<RecordLocation> = acked.iter().map(|(place, _)| *place).collect();
        acked.sort_by_key(|place| place.number);
        (acked, self.reports.failed.load(Ordering::Relaxed))
    }
}

fn send_until(
    stopped: &AtomicBool,
    producer: &ThreadedProducer<DeliveryReports>,
    target: &Target,
    pause: Duration,
) {
    let mut number = 0;
    while !stopped.load(Ordering::Relaxed) {
        for _ in 0..50 {
            let value = value(number);
            let partition = (number % 7) as i32 % target.partitions;
            let record: BaseRecord<'_, str, [u8], _> =
                BaseRecord::with_opaque_to(&target.topic, Box::new(number)).partition(partition);
            if producer.send(record.payload(&value[..])).is_ok() {
                number += 1;
            }
        }
        thread::sleep(pause);
    }
    producer.flush(DEADLINE).expect("all that was sent is answered in time");
}

/// The value of a record: its number, then bytes that depend on it.
pub fn value(number: u64) -> Vec<u8> {
    let mut value = format!("{number} ").into_bytes();
    let filling = usize::try_from(number * 37 % 900).expect("small");
    value.extend((0..filling).map(|i| (number as usize + i) as u8));
    value
}

/// The number in a record's value. Fails if the other bytes do not belong to it.
pub fn number_of(bytes: &[u8]) -> u64 {
    let number = bytes.split(|byte| *byte == b' ').next().and_then(|n| std::str::from_utf8(n).ok());
    let number = number.and_then(|n| n.parse().ok()).expect("a value begins with its number");
    assert!(bytes == value(number), "record {number} has other bytes than were sent");
    number
}

/// Reads the topic up to its present end, and checks each value. Offsets must be dense from 0 on.
///
/// The topic may grow although its producer has finished: after a cut, the network still delivers
/// requests that the producer has repeated elsewhere.
pub fn read_all(address: &str, target: &Target) -> Vec<RecordLocation> {
    let Target { topic, partitions, .. } = target;
    let mut settings = librdkafka::config(address);
    let consumer = librdkafka::consumer(settings.set("check.crcs", "true"), topic, *partitions);
    let end_of = |partition| {
        let (start, end) = librdkafka::offset_range(&consumer, topic, partition);
        assert_eq!(start, 0, "partition {partition} of {topic} begins at its beginning");
        end
    };
    let mut unread: Vec<Range<i64>> = (0..*partitions).map(|it| 0..end_of(it)).collect();
    let mut found = Vec::new();
    while unread.iter().any(|offsets| !offsets.is_empty()) {
        let record = librdkafka::next(&consumer, DEADLINE);
        let Record { partition, offset, value, .. } =
            record.unwrap_or_else(|| panic!("{topic}: offsets {unread:?} do not arrive"));
        if let Some(wanted) = unread[partition as usize].next() {
            assert_eq!(offset, wanted, "the next offset of {topic}-{partition}");
            let number = number_of(value.as_deref().unwrap_or_default());
            found.push(RecordLocation { number, partition, offset });
        }
    }
    found.sort_by_key(|place| place.partition);
    found
}
