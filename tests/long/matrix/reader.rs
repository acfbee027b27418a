//! A consumer that reads a topic while the cluster fails. It must see every record once and in order, and
//! each at the offset where it stays.

use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use rdkafka::consumer::BaseConsumer;

use super::PARTITIONS;
use harness::clients::librdkafka::{self, config};
use harness::clients::supervised::Supervised;
use harness::history::RecordLocation;
use harness::loads::load::number_of;

/// For the next record, once the cluster has healed.
const DEADLINE: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(100);

/// The history of one consumer.
#[derive(Default)]
struct Seen {
    records: Vec<RecordLocation>,
    positions: [i64; PARTITIONS as usize],
}

pub struct Reader {
    address: String,
    topic: &'static str,
    /// A consumer that takes over reads from the beginning.
    histories: Arc<Mutex<Vec<Seen>>>,
    consumer: Supervised,
}

impl Reader {
    pub fn start(address: &str, topic: &'static str) -> Reader {
        let mut settings = config(address);
        settings.set("isolation.level", "read_uncommitted").set("socket.timeout.ms", "5000");
        settings.set("reconnect.backoff.max.ms", "100").set("check.crcs", "true");
        let histories = Arc::<Mutex<Vec<Seen>>>::default();
        let shared = histories.clone();
        let consumer = Supervised::start(move || {
            let (histories, mut all) = (shared.clone(), shared.lock().expect("no panic"));
            let own = all.len();
            all.push(Seen::default());
            let read = move |consumer: &BaseConsumer| {
                let Some(record) = librdkafka::next_despite_errors(consumer, POLL) else { return };
                let number = number_of(record.value.as_deref().unwrap_or_default());
                let (partition, offset) = (record.partition, record.offset);
                let seen = &mut histories.lock().expect("no panic")[own];
                seen.records.push(RecordLocation { number, partition, offset });
                seen.positions[partition as usize] = offset + 1;
            };
            (librdkafka::consumer(&settings, topic, PARTITIONS), read)
        });
        Reader { address: address.to_owned(), topic, histories, consumer }
    }

    /// Waits until the consumer has reached the present end of each partition. Returns its records, after
    /// those of each consumer that it has replaced.
    pub fn finish(self) -> Vec<Vec<RecordLocation>> {
        let ends = ends(&self.address, self.topic);
        let (mut positions, mut since) = (self.positions(), Instant::now());
        while positions.iter().zip(&ends).any(|(position, end)| position < end) {
            assert!(!self.consumer.has_panicked(), "a consumer saw bytes that were not sent");
            assert!(
                since.elapsed() < DEADLINE,
                "what a consumer saw ends at {positions:?}, not {ends:?}"
            );
            thread::sleep(POLL);
            if self.positions() != positions {
                (positions, since) = (self.positions(), Instant::now());
            }
        }
        self.consumer.finish();
        let mut histories = self.histories.lock().expect("no panic");
        histories.iter_mut().map(|seen| std::mem::take(&mut seen.records)).collect()
    }

    fn positions(&self) -> [i64; PARTITIONS as usize] {
        self.histories.lock().expect("no panic").last().expect("a consumer").positions
    }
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
