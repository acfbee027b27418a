//! A consumer group on a cluster under faults. The history of what its members received and committed
//! shows whether a record was skipped or a commit lost.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _, ConsumerContext, Rebalance};
use rdkafka::message::Message as _;
use rdkafka::{ClientContext, Offset, TopicPartitionList};

use crate::clients::librdkafka::{config, offset_range};
use crate::clients::supervised::Supervised;
use crate::loads::late_commits::late_commits;
use crate::wait::until;

/// The protocols of groups.
pub const GROUPS: [&str; 2] = ["classic", "consumer"];
const DEADLINE: Duration = Duration::from_secs(120);
const COMMIT_INTERVAL: Duration = Duration::from_millis(200);

/// A step of a member, in the order in which it was noted.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Event {
    Received {
        assignment: usize,
        partition: i32,
        offset: i64,
    },
    /// The coordinator has acknowledged the commit.
    Committed {
        partition: i32,
        offset: i64,
    },
}

#[derive(Clone, Debug, PartialEq)]
pub enum Fault {
    /// A member began after records that no member had received.
    Skipped { partition: i32, received_until: i64, began_at: i64 },
    /// A member began before an acknowledged commit.
    CommitLost { partition: i32, committed: i64, began_at: i64 },
    /// No member received the last records.
    Unread { partition: i32, received_until: i64, end: i64 },
}

#[derive(Default)]
struct Progress {
    committed: i64,
    /// Every record below this offset was received.
    received_until: i64,
    /// Offsets after that which were received too.
    ahead: BTreeSet<i64>,
}

/// Returns every fault of a group that read partitions with these ends.
pub fn faults(events: &[Event], ends: &BTreeMap<i32, i64>) -> Vec<Fault> {
    let mut found = Vec::new();
    let mut partitions: BTreeMap<i32, Progress> = BTreeMap::new();
    // By assignment and partition.
    let mut next: BTreeMap<(usize, i32), i64> = BTreeMap::new();
    for event in events {
        match *event {
            Event::Committed { partition, offset } => {
                partitions.entry(partition).or_default().committed = offset;
            }
            Event::Received { assignment, partition, offset } => {
                let progress = partitions.entry(partition).or_default();
                let Progress { committed, received_until, .. } = *progress;
                let began_at = offset;
                if next.insert((assignment, partition), offset + 1) != Some(offset) {
                    if began_at > received_until {
                        found.push(Fault::Skipped { partition, received_until, began_at });
                    }
                    if began_at < committed {
                        found.push(Fault::CommitLost { partition, committed, began_at });
                    }
                }
                progress.ahead.insert(offset);
                while progress.ahead.remove(&progress.received_until) {
                    progress.received_until += 1;
                }
            }
        }
    }
    for (&partition, &end) in ends {
        let received_until = partitions.get(&partition).map_or(0, |it| it.received_until);
        if received_until < end {
            found.push(Fault::Unread { partition, received_until, end });
        }
    }
    found
}

#[derive(Default)]
struct History {
    events: Vec<Event>,
    /// What the members' clients reported.
    errors: BTreeSet<String>,
}

/// The number of a member's assignment. Each rebalance takes one that no member has had.
#[derive(Default)]
struct Assignments(AtomicUsize);

impl ClientContext for Assignments {
    /// librdkafka says why it has given up a position, unless the group has no offset.
    fn log(&self, _: RDKafkaLogLevel, facility: &str, message: &str) {
        if facility == "OFFSET" {
            println!("{message}");
        }
    }
}

impl ConsumerContext for Assignments {
    fn pre_rebalance(&self, _: &BaseConsumer<Assignments>, _: &Rebalance<'_>) {
        static NEXT: AtomicUsize = AtomicUsize::new(0);
        self.0.store(NEXT.fetch_add(1, Ordering::Relaxed), Ordering::Relaxed);
    }
}

/// A group with two members.
pub struct GroupLoad {
    address: String,
    topic: &'static str,
    protocol: &'static str,
    history: Arc<Mutex<History>>,
    members: [Supervised; 2],
}

impl GroupLoad {
    /// `protocol`: `classic` or `consumer`.
    pub fn start(address: &str, topic: &'static str, protocol: &'static str) -> GroupLoad {
        commit_the_start(address, topic, protocol);
        let history = Arc::<Mutex<History>>::default();
        let member = |_| {
            let (address, history) = (address.to_owned(), history.clone());
            Supervised::start(move || {
                let (consumer, history) = (consumer(&address, protocol), history.clone());
                consumer.subscribe(&[topic]).expect("a subscription");
                (consumer, move |consumer: &BaseConsumer<Assignments>| {
                    receive(consumer, &history);
                    commit(consumer, &history);
                })
            })
        };
        let members = std::array::from_fn(member);
        GroupLoad { address: address.to_owned(), topic, protocol, history, members }
    }

    /// What the members' clients have reported so far.
    pub fn errors(&self) -> BTreeSet<String> {
        self.history.lock().expect("no member panicked").errors.clone()
    }

    /// Waits until the group has committed the end of each partition, and checks its history.
    pub fn finish(self, partitions: i32) {
        let observer = consumer(&self.address, self.protocol);
        let end = |partition| (partition, offset_range(&observer, self.topic, partition).1);
        let ends: BTreeMap<i32, i64> = (0..partitions).map(end).collect();
        let deadline = Instant::now() + DEADLINE;
        let mut committed = BTreeMap::new();
        while committed != ends && Instant::now() < deadline {
            assert!(!self.members.iter().any(Supervised::has_panicked), "a member panicked");
            thread::sleep(COMMIT_INTERVAL);
            committed = committed_offsets(&observer, self.topic, partitions);
        }
        let protocol = self.protocol;
        assert_eq!(committed, ends, "the {protocol} group commits all records");
        self.members.into_iter().for_each(Supervised::finish);
        let history = self.history.lock().expect("no member panicked");
        let mut found = faults(&history.events, &ends);
        if !found.is_empty() {
            let (late, group) = (late_commits(&self.address), format!("{protocol}-group"));
            found.retain(|fault| match *fault {
                Fault::CommitLost { partition, began_at, .. } => {
                    !late.contains(&(group.clone(), partition, began_at))
                }
                _ => true,
            });
        }
        assert!(found.is_empty(), "{protocol} group: {} faults, {:?}", found.len(), found[0]);
        println!("{protocol} group: {} events; errors: {:?}", history.events.len(), history.errors);
    }
}

/// Spares the members the search for the first offset. If its answer is late, librdkafka 2.12.1 repeats
/// the search at any time, and returns to that offset whatever the group has committed since.
fn commit_the_start(address: &str, topic: &str, protocol: &str) {
    let mut settings = config(address);
    let stranger: BaseConsumer =
        settings.set("group.id", format!("{protocol}-group")).create().expect("a consumer");
    until("the group has its first offsets", || {
        let metadata = stranger.fetch_metadata(Some(topic), DEADLINE).ok()?;
        let mut start = TopicPartitionList::new();
        for partition in metadata.topics().first()?.partitions() {
            start.add_partition_offset(topic, partition.id(), Offset::Offset(0)).expect("valid");
        }
        stranger.commit(&start, CommitMode::Sync).ok()
    });
}

fn consumer(address: &str, protocol: &str) -> BaseConsumer<Assignments> {
    let mut settings = config(address);
    settings.set("group.id", format!("{protocol}-group")).set("group.protocol", protocol);
    settings.set("enable.auto.commit", "false").set("auto.offset.reset", "earliest");
    settings.set("reconnect.backoff.max.ms", "100").set_log_level(RDKafkaLogLevel::Warning);
    if protocol == "classic" {
        settings.set("session.timeout.ms", "6000").set("heartbeat.interval.ms", "500");
    }
    settings.create_with_context(Assignments::default()).expect("a consumer can be made")
}

fn receive(consumer: &BaseConsumer<Assignments>, history: &Mutex<History>) {
    let end = Instant::now() + COMMIT_INTERVAL;
    while let Some(left) = end.checked_duration_since(Instant::now()) {
        let Some(polled) = consumer.poll(left) else { return };
        let mut history = history.lock().expect("no panic");
        match polled {
            Ok(record) => {
                let (partition, offset) = (record.partition(), record.offset());
                let assignment = consumer.context().0.load(Ordering::Relaxed);
                history.events.push(Event::Received { assignment, partition, offset });
            }
            Err(error) => drop(history.errors.insert(error.to_string())),
        }
    }
}

fn commit(consumer: &BaseConsumer<Assignments>, history: &Mutex<History>) {
    let mut next = TopicPartitionList::new();
    let position = consumer.position().expect("the consumer has a state");
    for one in position.elements() {
        if let Offset::Offset(_) = one.offset() {
            next.add_partition_offset(one.topic(), one.partition(), one.offset()).expect("valid");
        }
    }
    if next.count() == 0 {
        return;
    }
    let committed = consumer.commit(&next, CommitMode::Sync);
    let mut history = history.lock().expect("no panic");
    match committed {
        Ok(()) => history.events.extend(
            offsets(&next).map(|(partition, offset)| Event::Committed { partition, offset }),
        ),
        Err(error) => drop(history.errors.insert(error.to_string())),
    }
}

/// The offsets of the partitions that have one.
fn offsets(list: &TopicPartitionList) -> impl Iterator<Item = (i32, i64)> {
    list.elements()
        .into_iter()
        .filter_map(|one| match one.offset() {
            Offset::Offset(offset) => Some((one.partition(), offset)),
            _ => None,
        })
        .collect::<Vec<_>>()
        .into_iter()
}

fn committed_offsets(
    observer: &BaseConsumer<Assignments>,
    topic: &str,
    partitions: i32,
) -> BTreeMap<i32, i64> {
    let mut wanted = TopicPartitionList::new();
    wanted.add_partition_range(topic, 0, partitions - 1);
    let committed = observer.committed_offsets(wanted, DEADLINE);
    committed.map(|committed| offsets(&committed).collect()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn received(assignment: usize, offset: i64) -> Event {
        Event::Received { assignment, partition: 0, offset }
    }

    fn ends(end: i64) -> BTreeMap<i32, i64> {
        BTreeMap::from([(0, end)])
    }

    #[test]
    fn group_may_receive_uncommitted_records_again() {
        let commit = Event::Committed { partition: 0, offset: 1 };
        let events = [received(0, 0), received(0, 1), commit, received(1, 1), received(1, 2)];
        assert_eq!(faults(&events, &ends(3)), []);
    }

    #[test]
    fn record_that_a_group_skips_is_found() {
        let skipped = Fault::Skipped { partition: 0, received_until: 1, began_at: 2 };
        let unread = Fault::Unread { partition: 0, received_until: 1, end: 3 };
        assert_eq!(faults(&[received(0, 0), received(1, 2)], &ends(3)), [skipped, unread]);
    }

    #[test]
    fn commit_that_a_coordinator_loses_is_found() {
        let commit = Event::Committed { partition: 0, offset: 2 };
        let events = [received(0, 0), received(0, 1), commit, received(1, 1)];
        let lost = Fault::CommitLost { partition: 0, committed: 2, began_at: 1 };
        assert_eq!(faults(&events, &ends(2)), [lost]);
    }
}
