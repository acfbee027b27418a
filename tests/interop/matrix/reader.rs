//! A consumer that reads a topic while the cluster fails. It must see every record once and in order, and
//! each at the offset where it stays.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use rdkafka::consumer::BaseConsumer;

use super::PARTITIONS;
use crate::history::RecordLocation;
use crate::librdkafka::{self, config};
use crate::load::number_of;

const DEADLINE: Duration = Duration::from_secs(60);

pub struct Reader {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<Vec<RecordLocation>>,
}

impl Reader {
    pub fn start(address: &str, topic: &'static str) -> Reader {
        let stop = Arc::<AtomicBool>::default();
        let mut settings = config(address);
        settings.set("isolation.level", "read_uncommitted").set("socket.timeout.ms", "5000");
        settings.set("reconnect.backoff.max.ms", "100").set("check.crcs", "true");
        let consumer = librdkafka::consumer(&settings, topic, PARTITIONS);
        let (stopped, address) = (stop.clone(), address.to_owned());
        let thread = thread::spawn(move || read(&consumer, &stopped, || ends(&address, topic)));
        Reader { stop, thread }
    }

    /// Waits until the consumer has reached the present end of each partition. Returns its records.
    pub fn finish(self) -> Vec<RecordLocation> {
        self.stop.store(true, Ordering::Relaxed);
        self.thread.join().expect("the consumer sees every record, with the bytes that were sent")
    }
}

fn read(
    consumer: &BaseConsumer,
    stop: &AtomicBool,
    ends: impl FnOnce() -> Vec<i64>,
) -> Vec<RecordLocation> {
    let mut seen = Vec::new();
    let mut poll = |positions: &mut [i64]| {
        let wait = Duration::from_millis(100);
        let Some(record) = librdkafka::next_despite_errors(consumer, wait) else { return };
        let number = number_of(record.value.as_deref().unwrap_or_default());
        let (partition, offset) = (record.partition, record.offset);
        seen.push(RecordLocation { number, partition, offset });
        positions[partition as usize] = offset + 1;
    };
    let mut positions = [0; PARTITIONS as usize];
    while !stop.load(Ordering::Relaxed) {
        poll(&mut positions);
    }
    let (ends, deadline) = (ends(), Instant::now() + DEADLINE);
    while positions.iter().zip(&ends).any(|(position, end)| position < end) {
        assert!(
            Instant::now() < deadline,
            "what a consumer saw ends at {positions:?}, not {ends:?}"
        );
        poll(&mut positions);
    }
    seen
}

/// The high watermarks, from a client that has met no fault.
fn ends(address: &str, topic: &str) -> Vec<i64> {
    let mut settings = config(address);
    let observer: BaseConsumer = settings.set("group.id", "unused").create().expect("a consumer");
    (0..PARTITIONS).map(|it| librdkafka::offset_range(&observer, topic, it).1).collect()
}

/// The first record of a partition that a consumer has seen although another one is stored in its place.
pub fn difference(
    seen: &[RecordLocation],
    stored: &[RecordLocation],
) -> Option<(RecordLocation, Option<RecordLocation>)> {
    (0..PARTITIONS).find_map(|partition| {
        let is_here = move |it: &RecordLocation| it.partition == partition;
        let mut stored = stored.iter().copied().filter(is_here);
        let mut pairs = seen.iter().copied().filter(is_here).map(|seen| (seen, stored.next()));
        pairs.find(|(seen, stored)| Some(*seen) != *stored)
    })
}

#[test]
fn skipped_repeated_and_changed_records_are_found() {
    let at = |number, offset| RecordLocation { number, partition: 1, offset };
    let stored = [at(1, 0), at(2, 1), at(3, 2)];
    assert_eq!(difference(&stored, &stored), None);
    let skipped = [stored[0], stored[2]];
    assert_eq!(difference(&skipped, &stored), Some((stored[2], Some(stored[1]))));
    let repeated = [stored[0], stored[1], stored[1], stored[2]];
    assert_eq!(difference(&repeated, &stored), Some((stored[1], Some(stored[2]))));
    let changed = [stored[0], at(9, 1), stored[2]];
    assert_eq!(difference(&changed, &stored), Some((changed[1], Some(stored[1]))));
    assert_eq!(difference(&stored, &stored[..2]), Some((stored[2], None)));
    assert_eq!(difference(&stored[..2], &stored), None, "a late request has added a record");
}
