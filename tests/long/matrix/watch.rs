//! Asks the leaders of all partitions again and again how far they are. The answers must never go back.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use klog::net::{ConnectionSettings, RequestConnection};
use klog::wire::Request;
use klog::wire::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use klog::wire::metadata::{MetadataRequest, MetadataRequestTopic};
use klog::wire::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup};

use super::loads::GROUPED;
use harness::loads::cluster_groups::GROUPS;
use harness::loads::late_commits::{OFFSETS, late_commits};

const PAUSE: Duration = Duration::from_millis(100);
/// A node that is paused or cut off does not answer.
const PATIENCE: Duration = Duration::from_millis(500);
/// The latest offset.
const END: i64 = -1;

/// A number of a partition that only grows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mark {
    HighWatermark,
    LastStableOffset,
    /// The leader epoch of the last record.
    Epoch,
    /// The offset that one of the [`GROUPS`] has committed.
    Committed(usize),
}

/// The largest value so far of each mark, by topic and partition.
#[derive(Default)]
pub struct Marks {
    largest: BTreeMap<(String, i32, Mark), i64>,
    pub faults: Vec<Fall>,
}

/// A value that was less than an earlier one.
#[derive(Debug, PartialEq)]
pub struct Fall {
    topic: String,
    partition: i32,
    mark: Mark,
    from: i64,
    to: i64,
}

impl Marks {
    pub fn note(&mut self, topic: &str, partition: i32, mark: Mark, value: i64) {
        let largest = self.largest.entry((topic.to_owned(), partition, mark)).or_insert(value);
        if value < *largest {
            let topic = topic.to_owned();
            self.faults.push(Fall { topic, partition, mark, from: *largest, to: value });
        }
        *largest = value.max(*largest);
    }
}

/// The observer of a cluster.
pub struct Watch {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<Marks>,
    bootstrap: String,
}

impl Watch {
    pub fn start(bootstrap: &str, topics: &[&str]) -> Watch {
        let stop = Arc::<AtomicBool>::default();
        let (stopped, brokers) = (stop.clone(), bootstrap.to_owned());
        let topics: Vec<String> = topics.iter().map(|&topic| topic.to_owned()).collect();
        let thread = thread::spawn(move || {
            let mut observer = Observer {
                topics,
                leaders: BTreeMap::new(),
                offsets_partitions: 0,
                marks: Marks::default(),
            };
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime.expect("a runtime can be made").block_on(async {
                let mut addresses = brokers.split(',').cycle();
                while !stopped.load(Ordering::Relaxed) {
                    observer.observe(addresses.next().expect("an address")).await;
                    tokio::time::sleep(PAUSE).await;
                }
            });
            observer.marks
        });
        Watch { stop, thread, bootstrap: bootstrap.to_owned() }
    }

    pub fn finish(self) {
        self.stop.store(true, Ordering::Relaxed);
        let mut marks = self.thread.join().expect("the observer does not panic");
        if marks.faults.iter().any(|fall| matches!(fall.mark, Mark::Committed(_))) {
            let late = late_commits(&self.bootstrap);
            marks.faults.retain(|fall| match fall.mark {
                Mark::Committed(at) => {
                    !late.contains(&(format!("{}-group", GROUPS[at]), fall.partition, fall.to))
                }
                _ => true,
            });
        }
        let first: Vec<&Fall> = marks.faults.iter().take(10).collect();
        assert!(first.is_empty(), "{} marks went back: {first:?}", marks.faults.len());
        assert!(!marks.largest.is_empty(), "the leaders have answered");
        for group in 0..GROUPS.len() {
            let has = |wanted| {
                marks.largest.keys().any(|(topic, _, mark)| topic == GROUPED && *mark == wanted)
            };
            assert!(
                has(Mark::Committed(group)) || !has(Mark::HighWatermark),
                "the coordinators have answered"
            );
        }
    }
}

struct Observer {
    topics: Vec<String>,
    /// The leader and the epoch of each partition, as the newest metadata has them.
    leaders: BTreeMap<(String, i32), (i32, i32)>,
    /// 0 until the topic of the groups' offsets exists.
    offsets_partitions: usize,
    marks: Marks,
}

impl Observer {
    /// Asks one broker for the leaders, and then each leader that it knows.
    async fn observe(&mut self, address: &str) {
        let topic = |name: &String| MetadataRequestTopic {
            name: Some(name.as_str().into()),
            ..Default::default()
        };
        let topics = Some(self.topics.iter().chain([&OFFSETS.to_owned()]).map(topic).collect());
        let request =
            MetadataRequest { topics, allow_auto_topic_creation: false, ..Default::default() };
        let Some(metadata) = ask(address, 12, &request).await else { return };
        for topic in &metadata.topics {
            if topic.name.as_deref() == Some(OFFSETS) {
                self.offsets_partitions = self.offsets_partitions.max(topic.partitions.len());
            }
            for partition in topic.partitions.iter().filter(|it| it.leader_id >= 0) {
                let name = topic.name.as_ref().expect("the request names topics").to_string();
                let known = self.leaders.entry((name, partition.partition_index)).or_default();
                if partition.leader_epoch >= known.1 {
                    *known = (partition.leader_id, partition.leader_epoch);
                }
            }
        }
        for broker in &metadata.brokers {
            let address = format!("{}:{}", broker.host, broker.port);
            for mark in [Mark::HighWatermark, Mark::LastStableOffset] {
                self.note_ends(broker.node_id, &address, mark).await;
            }
            self.note_commits(broker.node_id, &address).await;
        }
    }

    /// Notes the commits of the groups that this broker coordinates. OffsetFetch has no epoch, so a former
    /// coordinator that does not know of its successor would answer with the commits that it had.
    async fn note_commits(&mut self, broker: i32, address: &str) {
        for (at, protocol) in GROUPS.iter().enumerate() {
            let id = format!("{protocol}-group");
            if self.coordinator(&id) != Some(broker) {
                continue;
            }
            let group = OffsetFetchRequestGroup {
                group_id: id.into(),
                member_epoch: -1,
                topics: None,
                ..Default::default()
            };
            let request = OffsetFetchRequest { groups: vec![group], ..Default::default() };
            let Some(response) = ask(address, 9, &request).await else { return };
            let groups = response.groups.iter().filter(|group| group.error_code == 0);
            for topic in groups.flat_map(|group| &group.topics) {
                for it in topic.partitions.iter().filter(|it| it.error_code == 0) {
                    let (mark, offset) = (Mark::Committed(at), it.committed_offset);
                    self.marks.note(&topic.name, it.partition_index, mark, offset);
                }
            }
        }
    }

    /// The leader of the partition that Java's hash of the group's id selects.
    fn coordinator(&self, group: &str) -> Option<i32> {
        let hash =
            group.bytes().fold(0_i32, |hash, it| hash.wrapping_mul(31).wrapping_add(it.into()));
        let partition = (hash.unsigned_abs() as usize).checked_rem(self.offsets_partitions)?;
        Some(self.leaders.get(&(OFFSETS.to_owned(), i32::try_from(partition).ok()?))?.0)
    }

    async fn note_ends(&mut self, broker: i32, address: &str, mark: Mark) {
        let mut topics: BTreeMap<&str, Vec<ListOffsetsPartition>> = BTreeMap::new();
        for ((topic, partition), (leader, epoch)) in &self.leaders {
            if *leader == broker && topic != OFFSETS {
                topics.entry(topic).or_default().push(ListOffsetsPartition {
                    partition_index: *partition,
                    // A former leader that does not know of its successor refuses a newer epoch.
                    current_leader_epoch: *epoch,
                    timestamp: END,
                    ..Default::default()
                });
            }
        }
        let topic = |(name, partitions): (&str, _)| ListOffsetsTopic {
            name: name.into(),
            partitions,
            ..Default::default()
        };
        let request = ListOffsetsRequest {
            replica_id: -1,
            isolation_level: i8::from(mark == Mark::LastStableOffset),
            topics: topics.into_iter().map(topic).collect(),
            ..Default::default()
        };
        let Some(response) = ask(address, 8, &request).await else { return };
        for topic in &response.topics {
            for it in topic.partitions.iter().filter(|it| it.error_code == 0) {
                self.marks.note(&topic.name, it.partition_index, mark, it.offset);
                self.marks.note(
                    &topic.name,
                    it.partition_index,
                    Mark::Epoch,
                    it.leader_epoch.into(),
                );
            }
        }
    }
}

/// Sends a request through a connection of its own. `None` if there is no answer soon.
async fn ask<R: Request>(address: &str, version: i16, request: &R) -> Option<R::Response> {
    let settings = ConnectionSettings::default();
    let answer = async {
        let connection = RequestConnection::open(address, &settings).await.ok()?;
        connection.call_at(request, version, PATIENCE).await.ok()
    };
    tokio::time::timeout(PATIENCE, answer).await.ok()?
}

#[test]
fn mark_that_goes_back_is_found() {
    let mut marks = Marks::default();
    for (partition, offset) in [(0, 5), (0, 5), (1, 3), (0, 7)] {
        marks.note("t", partition, Mark::HighWatermark, offset);
    }
    marks.note("t", 0, Mark::LastStableOffset, 4);
    assert_eq!(marks.faults, []);
    marks.note("t", 0, Mark::HighWatermark, 6);
    let fall = Fall { topic: "t".into(), partition: 0, mark: Mark::HighWatermark, from: 7, to: 6 };
    assert_eq!(marks.faults, [fall]);
}
