//! What the controllers of a cluster have on disk and in their logs, and what must hold for them after
//! any faults.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use klog::meta::{Image, MetadataRecord};
use klog::record::control::ControlRecord;
use klog::record::{Batch, records, split_batches};
use klog::wire::describe_quorum::{
    DescribeQuorumRequest, DescribeQuorumResponse, PartitionData, request,
};

use crate::cluster::kafka_cluster::{KafkaCluster, KafkaNode};
use crate::cluster::replicas::batches;
use crate::wait::until;

const SNAPSHOT: &str = ".checkpoint";
/// What Kafka's controllers report as errors while another one becomes active, or on a slow machine.
const EXPECTED_ERRORS: [&str; 6] = [
    "NotControllerException",
    "There is no finalized MetadataVersion",
    "Exceptionally slow controller event",
    "controller event queue overloaded",
    "RegistrationResponseHandler: channel manager timed out before sending the request",
    // A controller of Kafka takes requests before its quorum has started.
    "\"kafka.server.ControllerServer.raftManager()\" is null",
];

/// The quorum as its leader sees it.
pub fn describe(cluster: &KafkaCluster) -> PartitionData {
    let partitions = vec![request::PartitionData::default()];
    let topic_name = "__cluster_metadata".into();
    let topic = request::TopicData { topic_name, partitions, ..Default::default() };
    let request = DescribeQuorumRequest { topics: vec![topic], ..Default::default() };
    until("the active controller describes the quorum", || {
        let active = &cluster.controllers[cluster.active_controller()];
        let response: DescribeQuorumResponse = active.ask(2, &request);
        let partition = response.topics.into_iter().next()?.partitions.into_iter().next()?;
        (partition.error_code == 0 && partition.high_watermark >= 0).then_some(partition)
    })
}

/// Waits until all controllers have what is committed now. Returns the end of that.
pub fn until_caught_up(cluster: &KafkaCluster) -> i64 {
    let end = describe(cluster).high_watermark;
    until("all controllers have the metadata log", || {
        let voters = describe(cluster).current_voters;
        let has_all = |node: &KafkaNode| {
            voters.iter().any(|voter| voter.replica_id == node.id && voter.log_end_offset >= end)
        };
        cluster.controllers.iter().all(has_all).then_some(end)
    })
}

/// Checks the controllers: none has ended or complained, all have the same log, no epoch had two leaders,
/// and all come to the same image. Returns it.
pub fn verify(cluster: &mut KafkaCluster) -> Image {
    cluster.controllers.iter_mut().for_each(KafkaNode::assert_running);
    let (end, stored) = until("all controllers are registered", || {
        let end = until_caught_up(cluster);
        let stored: Vec<Stored> = cluster.controllers.iter().map(Stored::read).collect();
        let image = stored.iter().find_map(|it| it.image(end, end + 1))?;
        let is_registered = |node: &KafkaNode| image.controller(node.id).is_some();
        cluster.controllers.iter().all(is_registered).then_some((end, stored))
    });
    assert_same_log(&stored, end);
    let leaders = leaders(cluster, &stored);
    for (epoch, leaders) in &leaders {
        assert_eq!(leaders.len(), 1, "several controllers led epoch {epoch}: {leaders:?}");
    }
    let snapshots: Vec<usize> = stored.iter().map(|it| it.snapshots.len()).collect();
    println!("the quorum: {} records, snapshots {snapshots:?}, leaders {leaders:?}", end);
    for node in &cluster.controllers {
        let errors = complaints(&node.log(), &[" ERROR ", " FATAL ", "klog: bug"]);
        assert_eq!(errors, [""; 0], "controller {} complains", node.id);
    }
    same_image(&stored, end)
}

/// The metadata log and the snapshots of a controller.
struct Stored {
    node: i32,
    batches: Vec<Batch>,
    /// By their end offsets.
    snapshots: BTreeMap<i64, Vec<Batch>>,
}

impl Stored {
    fn read(node: &KafkaNode) -> Stored {
        let folder = node.metadata_folder();
        let snapshots = || {
            let mut found = BTreeMap::new();
            for entry in fs::read_dir(&folder).ok()? {
                let path = entry.ok()?.path();
                let name = path.file_name()?.to_str()?.to_owned();
                let Some((end, _)) = name.strip_suffix(SNAPSHOT).and_then(|id| id.split_once('-'))
                else {
                    continue;
                };
                let batches = split_batches(fs::read(&path).ok()?.into());
                let batches: Vec<Batch> = batches.collect::<Result<_, _>>().ok()?;
                found.insert(end.parse().ok()?, batches);
            }
            // The one with which the quorum was formatted.
            found.remove(&0);
            Some(found)
        };
        // The controller may delete a file meanwhile.
        let read = || Some((snapshots()?, batches(&folder)?));
        let (snapshots, batches) = until("the metadata log can be read", read);
        Stored { node: node.id, batches, snapshots }
    }

    /// The image of the records before `end`, from the newest snapshot before `newest` on. `None` if the
    /// controller has not all of them.
    fn image(&self, end: i64, newest: i64) -> Option<Image> {
        let (mut image, mut at) = (Image::default(), 0);
        if let Some((snapshot, batches)) = self.snapshots.range(..newest).next_back() {
            batches.iter().for_each(|batch| replay(&mut image, batch));
            at = *snapshot;
        }
        for batch in &self.batches {
            let header = batch.header();
            if header.last_offset() < at {
                continue;
            }
            if header.base_offset != at || at >= end {
                break;
            }
            replay(&mut image, batch);
            at = header.last_offset() + 1;
        }
        (at >= end).then_some(image)
    }
}

fn replay(image: &mut Image, batch: &Batch) {
    if batch.header().is_control() {
        return;
    }
    for record in records(batch, 1 << 30).expect("records") {
        let value = record.expect("a whole record").value.unwrap_or_default();
        let record = MetadataRecord::decode(value).expect("a known record");
        image.replay(&record).expect("the records agree");
    }
}

/// Compares what the controllers have in common: each deletes old records by itself.
fn assert_same_log(stored: &[Stored], end: i64) {
    let mut known: BTreeMap<i64, (i32, &Batch)> = BTreeMap::new();
    for Stored { node, batches, .. } in stored {
        let last = batches.last().map_or(0, |batch| batch.header().last_offset());
        assert!(last + 1 >= end, "controller {node} ends at {last}, before {end}");
        for batch in batches.iter().filter(|batch| batch.header().last_offset() < end) {
            let offset = batch.header().base_offset;
            let (other, first) = known.entry(offset).or_insert((*node, batch));
            assert!(
                first.bytes() == batch.bytes(),
                "controllers {other} and {node} differ at offset {offset}"
            );
        }
    }
}

/// The leaders of each epoch, from the first record of each and from the controllers' own reports.
fn leaders(cluster: &KafkaCluster, stored: &[Stored]) -> BTreeMap<i32, BTreeSet<i32>> {
    let mut leaders: BTreeMap<i32, BTreeSet<i32>> = BTreeMap::new();
    for batch in stored.iter().flat_map(|it| &it.batches).filter(|it| it.header().is_control()) {
        for record in records(batch, 1 << 30).expect("records") {
            let record = record.expect("a whole record");
            let control = ControlRecord::parse(record.key.as_ref(), record.value.as_ref());
            if let ControlRecord::LeaderChange(change) = control.expect("a control record") {
                let epoch = batch.header().partition_leader_epoch;
                leaders.entry(epoch).or_default().insert(change.leader_id);
            }
        }
    }
    let number = |text: &str| {
        let digits = text.split_once("epoch=")?.1;
        let end = digits.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(digits.len());
        digits[..end].parse::<i32>().ok()
    };
    for node in &cluster.controllers {
        let (log, own) = (node.log(), format!("node {} leads the controllers", node.id));
        let led = log.lines().filter_map(|line| {
            let kafkas = line.split_once("Completed transition to Leader(").map(|it| it.1);
            let klogs = line.split_once(&*own).map(|it| it.1);
            number(kafkas.or(klogs)?)
        });
        led.for_each(|epoch| {
            leaders.entry(epoch).or_default().insert(node.id);
        });
    }
    assert!(!leaders.is_empty(), "a quorum has had a leader");
    leaders
}

/// The entries of a log at these levels, without the errors that Kafka causes by itself.
pub fn complaints(log: &str, levels: &[&str]) -> Vec<String> {
    let lines: Vec<&str> = log.lines().collect();
    // Java names the exception in the next line.
    let with_next = |at: usize| lines[at..lines.len().min(at + 2)].join("\n");
    let is_error = |line: &str| levels.iter().any(|it| line.contains(it));
    let errors = (0..lines.len()).filter(|at| is_error(lines[*at])).map(with_next);
    errors.filter(|error| !EXPECTED_ERRORS.iter().any(|known| error.contains(known))).collect()
}

/// Each snapshot must be the image of the log up to its end, whichever controller wrote it.
fn same_image(stored: &[Stored], end: i64) -> Image {
    let ends: BTreeSet<i64> =
        stored.iter().flat_map(|it| it.snapshots.keys().copied()).chain([end]).collect();
    let mut last = None;
    for at in ends {
        let mut first: Option<(String, Vec<MetadataRecord>)> = None;
        for it in stored {
            for (from, newest) in [("a snapshot", at + 1), ("the log", at)] {
                let Some(image) = it.image(at, newest) else { continue };
                let (name, records) = (format!("{from} of {}", it.node), content(&image));
                let (other, known) = first.get_or_insert_with(|| (name.clone(), records.clone()));
                let differs = known.iter().zip(&records).find(|(a, b)| a != b);
                let lengths = (known.len(), records.len());
                assert!(
                    *known == records,
                    "image at {at}: {other} and {name} differ: {lengths:?} {differs:#?}"
                );
                last = Some(image);
            }
        }
    }
    last.expect("a controller has all records")
}

/// The image's records. Kafka stores some lists as sets, without an order.
pub fn content(image: &Image) -> Vec<MetadataRecord> {
    let mut records = image.to_records();
    for record in &mut records {
        match record {
            MetadataRecord::RegisterBroker(broker) => {
                broker.end_points.sort_by(|a, b| a.name.cmp(&b.name));
                broker.features.sort_by(|a, b| a.name.cmp(&b.name));
                broker.log_dirs.sort();
            }
            MetadataRecord::RegisterController(controller) => {
                controller.features.sort_by(|a, b| a.name.cmp(&b.name));
            }
            _ => {}
        }
    }
    records
}
