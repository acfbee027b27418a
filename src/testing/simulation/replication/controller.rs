//! The active controller: it passes requests to `klog_image`, as `klog_controller` does. Its
//! decisions are committed at once; the quorum has a simulation of its own.

use klog_image::records::topics::{PartitionChangeRecord, PartitionRecord};
use klog_image::{ClusterAnswer, ClusterCommand, Image, Joining, MetadataRecord, Sessions};
use klog_replica::{IsrAnswer, IsrChange};
use klog_wire::alter_partition::{AlterPartitionRequest, request};
use klog_wire::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use klog_wire::broker_heartbeat::BrokerHeartbeatRequest;
use klog_wire::elect_leaders::ElectLeadersRequest;

use super::machine::{TOPIC_ID, partition};
use super::metadata::Metadata;
use super::settings::{Sabotage, Settings};

/// The type of an unclean election in ElectLeaders.
const UNCLEAN: i8 = 1;

#[derive(Debug)]
pub struct Controller {
    pub metadata: Metadata,
    sessions: Sessions,
    session_ms: i64,
    /// The leader epochs that may begin without all committed records.
    pub unclean: Vec<i32>,
    sabotage: Option<Sabotage>,
}

impl Controller {
    pub fn new(settings: &Settings, session_ms: i64) -> Controller {
        let replicas: Vec<i32> = (1..=settings.replicas as i32).collect();
        let metadata = Metadata::new(&replicas, settings.min_isr);
        let sessions = Sessions::new(session_ms, &metadata.image, 0);
        Controller {
            metadata,
            sessions,
            session_ms,
            unclean: Vec::new(),
            sabotage: settings.sabotage,
        }
    }

    pub fn partition(&self) -> &PartitionRecord {
        self.metadata.partition()
    }

    /// Another controller becomes active, with an image from a snapshot and new sessions.
    pub fn fail_over(&mut self, now_ms: i64) {
        let snapshot = std::mem::take(&mut self.metadata.image).to_records();
        let end = self.metadata.end;
        self.metadata.append(&snapshot);
        self.metadata.end = end;
        self.sessions = Sessions::new(self.session_ms, &self.metadata.image, now_ms);
    }

    /// Registers a process. `previous` is the broker epoch at whose end the broker had all its data.
    /// Returns the new broker epoch.
    pub fn register(&mut self, id: i32, run: u64, previous: Option<i64>) -> Option<i64> {
        // The connections of a dead process end before its successor starts.
        if self.metadata.run_of(id).is_some_and(|known| known > run) {
            return None;
        }
        let joining = Joining {
            broker: self.metadata.registration(id, run),
            previous_epoch: previous.unwrap_or(-1),
            // The new process listens at the address of the old one, which proves its end.
            has_session: false,
            least_free_id: None,
            is_only_broker: false,
        };
        match self.commit(&ClusterCommand::Join(Box::new(joining)))? {
            ClusterAnswer::BrokerEpoch(epoch) => Some(epoch),
            other => panic!("{other:?} answers a registration"),
        }
    }

    /// Handles a heartbeat. Returns whether the broker may stop.
    pub fn heartbeat(&mut self, request: &BrokerHeartbeatRequest, now_ms: i64) -> bool {
        let Metadata { image, end } = &self.metadata;
        let broker = image.broker(request.broker_id);
        let Some(broker) = broker.filter(|it| it.broker_epoch == request.broker_epoch) else {
            return false;
        };
        let (response, commands) = self.sessions.heartbeat(image, broker, request, *end, now_ms);
        commands.iter().all(|command| self.commit(command).is_some()) && response.should_shut_down
    }

    /// Fences brokers that were not heard of during a session.
    pub fn fence_silent(&mut self, now_ms: i64) {
        for command in self.sessions.expired(&self.metadata.image, now_ms) {
            self.commit(&command);
        }
    }

    /// Handles AlterPartition. `None`: the leader repeats the request.
    pub fn alter_isr(&mut self, (id, epoch): (i32, i64), asked: &IsrChange) -> Option<IsrAnswer> {
        let mut wanted = asked.to_wire(0);
        if self.sabotage == Some(Sabotage::IgnoreRestarts) {
            wanted.new_isr_with_epochs.iter_mut().for_each(|replica| replica.broker_epoch = -1);
        }
        let partitions = vec![wanted];
        let topic = request::TopicData { topic_id: TOPIC_ID, partitions, ..Default::default() };
        let request = AlterPartitionRequest {
            broker_id: id,
            broker_epoch: epoch,
            topics: vec![topic],
            ..Default::default()
        };
        match self.commit(&ClusterCommand::AlterIsr(request))? {
            ClusterAnswer::Isr(response) => IsrAnswer::from_wire(&response.topics[0].partitions[0]),
            other => panic!("{other:?} answers a change of the in-sync replicas"),
        }
    }

    /// Begins to move the partition to other brokers. `None` cancels a move.
    pub fn reassign(&mut self, replicas: Option<Vec<i32>>) {
        let partitions = vec![ReassignablePartition { replicas, ..Default::default() }];
        let name = partition().topic.as_str().into();
        let topics = vec![ReassignableTopic { name, partitions, ..Default::default() }];
        let request = AlterPartitionReassignmentsRequest { topics, ..Default::default() };
        self.commit(&ClusterCommand::Reassign(request));
    }

    /// Makes a replica the preferred leader, and elects the preferred one if it is in sync.
    pub fn move_leader(&mut self, to: i32) {
        let mut replicas = self.partition().replicas.clone();
        let Some(at) = replicas.iter().position(|id| *id == to) else { return };
        if self.sabotage == Some(Sabotage::ElectAnyone) {
            let change = PartitionChangeRecord {
                partition_id: 0,
                topic_id: TOPIC_ID,
                leader: to,
                isr: Some(vec![to]),
                ..Default::default()
            };
            return self.metadata.append(&[change.into()]);
        }
        if !self.partition().is_moving() {
            replicas.swap(0, at);
            self.reassign(Some(replicas));
        }
        self.commit(&ClusterCommand::BalanceLeaders);
    }

    /// Elects a live replica although it may lack committed records.
    pub fn elect_uncleanly(&mut self) {
        let request = ElectLeadersRequest {
            election_type: UNCLEAN,
            topic_partitions: None,
            ..Default::default()
        };
        self.commit(&ClusterCommand::ElectLeaders(request));
    }

    /// Decides on a command, and replays the decision. `None` if the command is refused.
    fn commit(&mut self, command: &ClusterCommand) -> Option<ClusterAnswer> {
        let (answer, mut records) = command.decide(&self.metadata.image).ok()?;
        if self.sabotage == Some(Sabotage::IgnoreRestarts)
            && matches!(command, ClusterCommand::Join(_))
        {
            records.retain(|record| !matches!(record, MetadataRecord::PartitionChange(_)));
        }
        let complete = complete_replicas(self.partition());
        let may_lose = may_lose_records(command, &self.metadata.image, &complete);
        let epoch_before = self.partition().leader_epoch;
        self.metadata.append(&records);
        let PartitionRecord { leader, leader_epoch, .. } = *self.partition();
        if may_lose && leader_epoch > epoch_before && leader >= 0 && !complete.contains(&leader) {
            self.unclean.push(leader_epoch);
        }
        Some(answer)
    }
}

/// The replicas that have all committed records, as the metadata claims.
fn complete_replicas(partition: &PartitionRecord) -> Vec<i32> {
    let eligible = partition.eligible_leader_replicas.iter().flatten();
    partition.isr.iter().chain(eligible).copied().collect()
}

/// Whether a decision may elect a leader that lacks records: the operator has asked for that, or every
/// complete replica has lost data. The checker excuses no other election.
fn may_lose_records(command: &ClusterCommand, image: &Image, complete: &[i32]) -> bool {
    match command {
        ClusterCommand::ElectLeaders(_) => true,
        ClusterCommand::Join(joining) => complete.iter().all(|id| {
            let known = image.broker(*id).map(|broker| broker.broker_epoch);
            *id == joining.broker.broker_id && known != Some(joining.previous_epoch)
        }),
        _ => complete.is_empty(),
    }
}
