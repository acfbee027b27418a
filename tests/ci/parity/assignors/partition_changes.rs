//! The controller's decisions about a partition against Kafka's: elections, in-sync replicas,
//! eligible leaders and reassignments, in random histories.

use klog::base::{ErrorCode, TopicId};
use klog::meta::records::cluster::{ConfigRecord, FeatureLevelRecord};
use klog::meta::records::nodes::{BrokerFeature, RegisterBrokerRecord};
use klog::meta::records::topics::{PartitionRecord, TopicRecord};
use klog::meta::{
    BrokerChange, ClusterAnswer, ClusterCommand, Image, Joining, MetadataRecord, ResourceKind,
};
use klog::wire::alter_partition::{AlterPartitionRequest, BrokerState, request};
use klog::wire::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use klog::wire::elect_leaders::ElectLeadersRequest;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;

use crate::parity::assignors::kafka::{ask_kafka, case_count};

const BROKERS: std::ops::RangeInclusive<i32> = 1..=5;
const TOPIC: TopicId = TopicId([7; 16]);

/// The log directory of a broker.
fn dir(broker: i32) -> TopicId {
    let mut id = [0; 16];
    (id[7], id[15]) = (1, broker as u8);
    TopicId(id)
}

fn broker(id: i32) -> RegisterBrokerRecord {
    let feature = |name: &str, max_supported_version| BrokerFeature {
        name: name.into(),
        max_supported_version,
        ..Default::default()
    };
    RegisterBrokerRecord {
        broker_id: id,
        incarnation_id: dir(id),
        broker_epoch: 1,
        fenced: false,
        log_dirs: vec![dir(id)],
        features: vec![
            feature("metadata.version", 33),
            feature("eligible.leader.replicas.version", 1),
        ],
        ..Default::default()
    }
}

/// A cluster with one partition.
struct Cluster {
    image: Image,
    min_isr: usize,
    tracks_elr: bool,
    allows_unclean: bool,
}

impl Cluster {
    fn new(random: &mut StdRng) -> Cluster {
        let (min_isr, tracks_elr) = (random.random_range(1..4), random.random());
        let allows_unclean = random.random_range(0..4) == 0;
        let mut image = Image::default();
        let feature = |name: &str, feature_level| -> MetadataRecord {
            FeatureLevelRecord { name: name.into(), feature_level, ..Default::default() }.into()
        };
        let config = |name: &str, value: String| -> MetadataRecord {
            ConfigRecord {
                resource_type: ResourceKind::Topic as i8,
                resource_name: "t".into(),
                name: name.into(),
                value: Some(value.into()),
                ..Default::default()
            }
            .into()
        };
        let mut records = vec![
            feature("metadata.version", 33),
            feature("eligible.leader.replicas.version", i16::from(tracks_elr)),
            config("min.insync.replicas", min_isr.to_string()),
            config("unclean.leader.election.enable", allows_unclean.to_string()),
        ];
        records.extend(BROKERS.map(|id| broker(id).into()));
        let replicas = some_brokers(random);
        records
            .push(TopicRecord { name: "t".into(), topic_id: TOPIC, ..Default::default() }.into());
        let partition = PartitionRecord {
            partition_id: 0,
            topic_id: TOPIC,
            leader: replicas[0],
            isr: replicas.clone(),
            directories: replicas.iter().map(|id| dir(*id)).collect(),
            replicas,
            leader_epoch: 0,
            partition_epoch: 0,
            ..Default::default()
        };
        records.push(partition.into());
        records.iter().for_each(|record| image.replay(record).expect("a valid record"));
        Cluster { image, min_isr, tracks_elr, allows_unclean }
    }

    fn partition(&self) -> &PartitionRecord {
        &self.image.topic("t").expect("the topic exists").partitions[0]
    }

    fn is_live(&self, id: i32) -> bool {
        self.image.broker(id).is_some_and(|broker| !broker.fenced)
    }

    /// A random change that is possible: its name and argument for Kafka, and klog's command.
    fn random_change(&self, random: &mut StdRng) -> (&'static str, Vec<i32>, ClusterCommand) {
        let partition = self.partition();
        let id = random.random_range(BROKERS);
        let change = |change| ClusterCommand::ChangeBroker { id, epoch: 1, change };
        let elect = |election_type| {
            let request =
                ElectLeadersRequest { election_type, topic_partitions: None, ..Default::default() };
            ClusterCommand::ElectLeaders(request)
        };
        match random.random_range(0..12) {
            0..3 if self.is_live(id) => ("fence", vec![id], change(BrokerChange::Fence)),
            0..5 if !self.is_live(id) => ("unfence", vec![id], change(BrokerChange::Unfence)),
            5 => {
                let mut broker = broker(id);
                broker.incarnation_id = TopicId(random.random());
                let joining = Joining { is_only_broker: false, ..Joining::alone(broker) };
                ("lose", vec![id], ClusterCommand::Join(Box::new(joining)))
            }
            6 if partition.leader != partition.replicas[0] => ("preferred", vec![], elect(0)),
            8 => {
                let target = some_brokers(random);
                let replicas = Some(target.clone());
                let partition = ReassignablePartition { replicas, ..Default::default() };
                let topic = ReassignableTopic {
                    name: "t".into(),
                    partitions: vec![partition],
                    ..Default::default()
                };
                let request = AlterPartitionReassignmentsRequest {
                    topics: vec![topic],
                    ..Default::default()
                };
                ("move", target, ClusterCommand::Reassign(request))
            }
            _ if partition.leader < 0 => ("unclean", vec![], elect(1)),
            _ => {
                let mut isr = partition.replicas.clone();
                isr.retain(|id| {
                    *id == partition.leader || self.is_live(*id) && random.random_range(0..4) > 0
                });
                let replica = |id: &i32| BrokerState { broker_id: *id, ..Default::default() };
                let data = request::PartitionData {
                    leader_epoch: partition.leader_epoch,
                    partition_epoch: partition.partition_epoch,
                    new_isr_with_epochs: isr.iter().map(replica).collect(),
                    ..Default::default()
                };
                let topic = request::TopicData {
                    topic_id: TOPIC,
                    partitions: vec![data],
                    ..Default::default()
                };
                let request = AlterPartitionRequest {
                    broker_id: partition.leader,
                    broker_epoch: 1,
                    topics: vec![topic],
                    ..Default::default()
                };
                ("isr", isr, ClusterCommand::AlterIsr(request))
            }
        }
    }

    /// Whether Kafka's controller looks at the partition when a broker changes so.
    fn concerns(&self, change: &str, argument: &[i32]) -> bool {
        let partition = self.partition();
        let elr = partition.eligible_leader_replicas.as_deref().unwrap_or_default();
        match change {
            "unfence" => partition.leader < 0,
            "fence" => partition.isr.contains(&argument[0]),
            "lose" => [&partition.isr, elr].concat().contains(&argument[0]),
            _ => true,
        }
    }

    /// The case as a line for Kafka.
    fn line(&self, change: &str, argument: &[i32]) -> String {
        let partition = self.partition();
        let live: Vec<i32> = BROKERS.filter(|id| self.is_live(*id)).collect();
        let elr = partition.eligible_leader_replicas.as_deref().unwrap_or_default();
        let last = partition.last_known_elr.as_deref().unwrap_or_default();
        let min_isr = self.min_isr.min(partition.replicas.len());
        format!(
            "{} {} {} {} {} {} {} {} {} {min_isr} {} {} {change} {}",
            text(&partition.replicas),
            text(&partition.isr),
            text(&partition.adding_replicas),
            text(&partition.removing_replicas),
            text(elr),
            text(last),
            partition.leader,
            partition.leader_recovery_state,
            text(&live),
            u8::from(self.tracks_elr),
            u8::from(self.allows_unclean),
            text(argument),
        )
    }

    /// The partition in the words of Kafka's answer, with its leader epoch since `epoch`.
    fn answer(&self, epoch: i32) -> String {
        let partition = self.partition();
        format!(
            "{} {} {} {} {} {} {} {} {}",
            partition.leader,
            partition.leader_epoch - epoch,
            text(&partition.replicas),
            text(&partition.isr),
            text(&partition.adding_replicas),
            text(&partition.removing_replicas),
            text(partition.eligible_leader_replicas.as_deref().unwrap_or_default()),
            text(partition.last_known_elr.as_deref().unwrap_or_default()),
            partition.leader_recovery_state,
        )
    }
}

fn some_brokers(random: &mut StdRng) -> Vec<i32> {
    let mut ids: Vec<i32> = BROKERS.collect();
    ids.shuffle(random);
    ids.truncate(random.random_range(1..5));
    ids
}

fn text(ids: &[i32]) -> String {
    let ids: Vec<String> = ids.iter().map(i32::to_string).collect();
    if ids.is_empty() { "-".into() } else { ids.join("+") }
}

/// Removes what klog leaves out on purpose: an eligible leader that has no replica any longer, and
/// "no leader" as the last leader.
fn corrected(answer: &str) -> String {
    let mut words: Vec<String> = answer.split(' ').map(str::to_owned).collect();
    let replicas: Vec<&str> = answer.split(' ').nth(2).unwrap_or("-").split('+').collect();
    let mut elr: Vec<&str> = answer.split(' ').nth(6).unwrap_or("-").split('+').collect();
    elr.retain(|id| replicas.contains(id));
    elr.sort_unstable();
    words[6] = if elr.is_empty() { "-".into() } else { elr.join("+") };
    if words[7] == "-1" {
        words[7] = "-".into();
    }
    words.join(" ")
}

#[test]
fn partition_changes_are_those_of_kafkas_controller() {
    let mut random = harness::seed::chance();
    let (mut lines, mut answers) = (Vec::new(), Vec::new());
    for _ in 0..case_count(300) {
        let mut cluster = Cluster::new(&mut random);
        for _ in 0..40 {
            let (change, argument, command) = cluster.random_change(&mut random);
            let concerns = cluster.concerns(change, &argument);
            let (line, epoch) = (cluster.line(change, &argument), cluster.partition().leader_epoch);
            let (answer, records) = match command.decide(&cluster.image) {
                Ok(decided) => decided,
                Err(refused) => panic!("{line}: {refused}"),
            };
            if let ClusterAnswer::Isr(response) = &answer {
                let code = response.topics[0].partitions[0].error_code;
                // A leader that cannot be in sync is refused before Kafka's builder is asked.
                if code != 0 && code != ErrorCode::NewLeaderElected.to_wire() {
                    continue;
                }
            }
            for record in &records {
                cluster.image.replay(record).expect("a valid record");
            }
            if change == "lose" {
                // Back at once, in the epoch that the other commands name.
                let back = broker(argument[0]);
                cluster
                    .image
                    .replay(&RegisterBrokerRecord { fenced: true, ..back }.into())
                    .unwrap();
            }
            if concerns {
                lines.push(line);
                answers.push(cluster.answer(epoch));
            }
        }
    }
    let kafkas = ask_kafka("PartitionChanges", &lines);
    for ((line, answer), kafka) in lines.iter().zip(&answers).zip(&kafkas) {
        assert_eq!(*answer, corrected(kafka), "{line}");
    }
}
