//! AlterPartition: a leader changes the in-sync replicas of its partitions.

use super::command::Refused;
use super::image::{Image, Topic};
use super::records::topics::PartitionRecord;
use super::registrations::{default_dir, is_active, may_lead, registered};
use super::transition::{Election, Rules, Transition};
use super::{MetadataRecord, partitions};
use klog_base::ErrorCode;
use klog_wire::alter_partition::request::PartitionData as Wanted;
use klog_wire::alter_partition::{
    AlterPartitionRequest, AlterPartitionResponse, PartitionData, TopicData,
};

/// The leader is still checking its log after an unclean election.
const RECOVERING: i8 = 1;

/// Decides on each partition of the request by itself.
///
/// # Errors
/// BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH: for the whole request.
pub(super) fn alter_isr(
    image: &Image,
    request: &AlterPartitionRequest,
) -> Result<(AlterPartitionResponse, Vec<MetadataRecord>), Refused> {
    registered(image, request.broker_id, request.broker_epoch)?;
    let mut records = Vec::new();
    let topics = request.topics.iter().map(|topic| {
        let known = image.topic_by_id(topic.topic_id);
        let decide = |wanted: &Wanted| {
            let decided = match known {
                Some(known) => alter_one(image, request.broker_id, known, wanted, &mut records),
                None => Err(ErrorCode::UnknownTopicId),
            };
            decided.unwrap_or_else(|code| PartitionData {
                partition_index: wanted.partition_index,
                error_code: code.to_wire(),
                ..Default::default()
            })
        };
        let partitions = topic.partitions.iter().map(decide).collect();
        TopicData { topic_id: topic.topic_id, partitions, ..Default::default() }
    });
    let response = AlterPartitionResponse { topics: topics.collect(), ..Default::default() };
    Ok((response, records))
}

fn alter_one(
    image: &Image,
    leader: i32,
    topic: &Topic,
    wanted: &Wanted,
    records: &mut Vec<MetadataRecord>,
) -> Result<PartitionData, ErrorCode> {
    let at = usize::try_from(wanted.partition_index).ok();
    let partition = at.and_then(|at| topic.partitions.get(at));
    let partition = partition.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    check(image, leader, partition, wanted)?;
    let may_lead = |id| may_lead(image, partition, id);
    let rules = Rules::of(image, topic, &may_lead);
    let mut next = Transition::of(partition);
    next.isr = ids(wanted);
    next.recovery_state = wanted.leader_recovery_state;
    if rules.allows_unclean {
        next.election = Election::Unclean;
    }
    let mut changed = partition.clone();
    if let Some(record) = next.record(&rules, |id| default_dir(image, id)) {
        partitions::apply(&mut changed, &record);
        records.push(record.into());
    }
    if changed.leader != leader {
        // The change has completed a reassignment that moves the leader too.
        return Err(ErrorCode::NewLeaderElected);
    }
    Ok(PartitionData {
        partition_index: wanted.partition_index,
        leader_id: changed.leader,
        leader_epoch: changed.leader_epoch,
        isr: changed.isr,
        leader_recovery_state: changed.leader_recovery_state,
        partition_epoch: changed.partition_epoch,
        ..Default::default()
    })
}

fn ids(wanted: &Wanted) -> Vec<i32> {
    let with_epochs = wanted.new_isr_with_epochs.iter().map(|replica| replica.broker_id);
    // Only one of the two is set, depending on the request's version.
    wanted.new_isr.iter().copied().chain(with_epochs).collect()
}

/// A request that is ahead of this controller means that another one is active.
fn check(
    image: &Image,
    leader: i32,
    partition: &PartitionRecord,
    wanted: &Wanted,
) -> Result<(), ErrorCode> {
    if wanted.leader_epoch > partition.leader_epoch
        || wanted.partition_epoch > partition.partition_epoch
    {
        return Err(ErrorCode::NotController);
    }
    if wanted.leader_epoch < partition.leader_epoch {
        return Err(ErrorCode::FencedLeaderEpoch);
    }
    if leader != partition.leader {
        return Err(ErrorCode::InvalidRequest);
    }
    if wanted.partition_epoch < partition.partition_epoch {
        return Err(ErrorCode::InvalidUpdateVersion);
    }
    let isr = ids(wanted);
    let is_repeated = |at: usize| isr[..at].contains(&isr[at]);
    let is_recovering = wanted.leader_recovery_state == RECOVERING;
    if !isr.contains(&leader)
        || isr.iter().any(|id| !partition.replicas.contains(id))
        || (0..isr.len()).any(is_repeated)
        || !(0..=RECOVERING).contains(&wanted.leader_recovery_state)
        || is_recovering && (isr.len() > 1 || partition.leader_recovery_state != RECOVERING)
    {
        return Err(ErrorCode::InvalidRequest);
    }
    let may_be_in_sync = |id: i32, epoch: i64| {
        let broker = image.broker(id).filter(|broker| is_active(broker));
        broker.is_some_and(|broker| epoch == -1 || epoch == broker.broker_epoch)
    };
    let with_epochs = wanted.new_isr_with_epochs.iter();
    let epochs = with_epochs.map(|replica| (replica.broker_id, replica.broker_epoch));
    let mut replicas = wanted.new_isr.iter().map(|id| (*id, -1)).chain(epochs);
    match replicas.all(|(id, epoch)| may_be_in_sync(id, epoch)) {
        true => Ok(()),
        false => Err(ErrorCode::IneligibleReplica),
    }
}
