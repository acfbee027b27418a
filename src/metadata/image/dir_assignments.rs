//! AssignReplicasToDirs: a broker reports the log directories of its replicas (KIP-858).

use super::command::Refused;
use super::image::{Image, Topic};
use super::registrations::{Change, LOST, change_partition, default_dir, may_lead, registered};
use super::transition::{Rules, Transition};
use super::{MetadataRecord, partitions};
use klog_base::{ErrorCode, TopicId};
use klog_wire::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, DirectoryData, PartitionData,
    TopicData,
};

/// Notes the directories. A replica in a directory that is offline leaves the ISR.
///
/// # Errors
/// BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH
pub(super) fn assign_dirs(
    image: &Image,
    request: &AssignReplicasToDirsRequest,
) -> Result<(AssignReplicasToDirsResponse, Vec<MetadataRecord>), Refused> {
    let id = request.broker_id;
    let broker = registered(image, id, request.broker_epoch)?;
    let mut records = Vec::new();
    let mut directories = Vec::with_capacity(request.directories.len());
    for dir in &request.directories {
        let is_online = broker.log_dirs.contains(&dir.id);
        let mut topics = Vec::with_capacity(dir.topics.len());
        for topic in &dir.topics {
            let known = image.topic_by_id(topic.topic_id);
            let mut assign = |partition: i32| {
                let known = known.ok_or(ErrorCode::UnknownTopicId)?;
                records.extend(assign_one(image, known, partition, (id, dir.id), is_online)?);
                Ok(())
            };
            let result = |partition_index: i32| PartitionData {
                partition_index,
                error_code: assign(partition_index)
                    .err()
                    .map_or(0, |code: ErrorCode| code.to_wire()),
                ..Default::default()
            };
            let partitions = topic.partitions.iter().map(|it| it.partition_index).map(result);
            topics.push(TopicData {
                topic_id: topic.topic_id,
                partitions: partitions.collect(),
                ..Default::default()
            });
        }
        directories.push(DirectoryData { id: dir.id, topics, ..Default::default() });
    }
    Ok((AssignReplicasToDirsResponse { directories, ..Default::default() }, records))
}

fn assign_one(
    image: &Image,
    topic: &Topic,
    partition: i32,
    (broker, dir): (i32, TopicId),
    is_online: bool,
) -> Result<Vec<MetadataRecord>, ErrorCode> {
    let at = usize::try_from(partition).ok();
    let partition = at.and_then(|at| topic.partitions.get(at));
    let partition = partition.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    if !partition.replicas.contains(&broker) {
        return Err(ErrorCode::NotLeaderOrFollower);
    }
    // A leader whose folder was moved from a directory that is gone stays the leader.
    let stays = |id| is_online && id == broker && id == partition.leader;
    let may_lead = |id| stays(id) || may_lead(image, partition, id);
    let mut next = Transition::of(partition);
    next.directories.insert(broker, dir);
    let rules = Rules::of(image, topic, &may_lead);
    let Some(record) = next.record(&rules, |id| default_dir(image, id)) else {
        return Ok(Vec::new());
    };
    let mut assigned = partition.clone();
    partitions::apply(&mut assigned, &record);
    let mut records = vec![record.into()];
    if !is_online {
        // A lost replica begins anew, which it may only do once it is not eligible.
        let lost = (dir == LOST).then_some(broker);
        let change = Change { removed: Some(broker), lost, ..Change::default() };
        records.extend(change_partition(image, topic, &assigned, &change));
    }
    Ok(records)
}
