//! Elections that somebody asks for: ElectLeaders (KIP-460), and the regular return of leadership to
//! the preferred replicas.

use bytestring::ByteString;

use super::MetadataRecord;
use super::command::{Refused, refuse};
use super::image::{Image, Topic};
use super::records::topics::PartitionRecord;
use super::registrations::{LOST, default_dir, directory, is_active, may_lead};
use super::transition::{Election, NO_LEADER, Rules, Transition, allows_unclean};
use super::trash::TRASH_FEATURE;
use klog_base::ErrorCode;
use klog_wire::elect_leaders::{
    ElectLeadersRequest, ElectLeadersResponse, PartitionResult, ReplicaElectionResult,
};

/// Elects leaders for the partitions of the request, or for all.
///
/// # Errors
/// INVALID_REQUEST: an unknown kind of election.
pub(super) fn elect_leaders(
    image: &Image,
    request: &ElectLeadersRequest,
) -> Result<(ElectLeadersResponse, Vec<MetadataRecord>), Refused> {
    let election = match request.election_type {
        0 => Election::Preferred,
        1 => Election::Unclean,
        other => {
            return refuse(ErrorCode::InvalidRequest, format!("unknown election type {other}"));
        }
    };
    let mut records = Vec::new();
    let mut elect = |topic: Option<&Topic>, partition_id: i32| {
        let elected = elect(image, topic, partition_id, election);
        let code = elected.as_ref().err().copied().unwrap_or(ErrorCode::None);
        records.extend(elected.ok());
        PartitionResult {
            partition_id,
            error_code: code.to_wire(),
            error_message: None,
            ..Default::default()
        }
    };
    let result = |topic: ByteString, partition_result| ReplicaElectionResult {
        topic,
        partition_result,
        ..Default::default()
    };
    let results = match &request.topic_partitions {
        Some(topics) => {
            let of_topic = |topic: &klog_wire::elect_leaders::TopicPartitions| {
                let known = image.topic(&topic.topic).map(|known| &**known);
                let results = topic.partitions.iter().map(|id| elect(known, *id)).collect();
                result(topic.topic.clone(), results)
            };
            topics.iter().map(of_topic).collect()
        }
        // The response lists only partitions that needed an election.
        None => {
            let needless = ErrorCode::ElectionNotNeeded.to_wire();
            let of_topic = |topic: &std::sync::Arc<Topic>| {
                let results = topic.partitions.iter().map(|it| elect(Some(topic), it.partition_id));
                let needed = results.filter(|result| result.error_code != needless).collect();
                result(topic.name.as_str().into(), needed)
            };
            image
                .topics()
                .map(of_topic)
                .filter(|topic| !topic.partition_result.is_empty())
                .collect()
        }
    };
    let response = ElectLeadersResponse { replica_election_results: results, ..Default::default() };
    Ok((response, records))
}

fn elect(
    image: &Image,
    topic: Option<&Topic>,
    partition: i32,
    election: Election,
) -> Result<MetadataRecord, ErrorCode> {
    let topic = topic.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let at = usize::try_from(partition).ok();
    let partition = at.and_then(|at| topic.partitions.get(at));
    let partition = partition.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let is_needed = match election {
        Election::Preferred => !has_preferred_leader(partition),
        Election::Unclean | Election::Online => partition.leader == NO_LEADER,
    };
    if !is_needed {
        return Err(ErrorCode::ElectionNotNeeded);
    }
    let anew = || begin_anew(image, topic, partition).filter(|_| election == Election::Unclean);
    hold(image, topic, partition, election).or_else(anew).ok_or(match election {
        Election::Preferred => ErrorCode::PreferredLeaderNotAvailable,
        Election::Unclean | Election::Online => ErrorCode::EligibleLeadersNotAvailable,
    })
}

fn hold(
    image: &Image,
    topic: &Topic,
    partition: &PartitionRecord,
    election: Election,
) -> Option<MetadataRecord> {
    let may_lead = |id| may_lead(image, partition, id);
    let rules = Rules::of(image, topic, &may_lead);
    let mut next = Transition::of(partition);
    next.election = election;
    next.record(&rules, |id| default_dir(image, id)).map(MetadataRecord::from)
}

/// Elects a replica that has lost its log. A broker of klog then begins an empty one.
fn begin_anew(image: &Image, topic: &Topic, partition: &PartitionRecord) -> Option<MetadataRecord> {
    let waits = |id: &i32| {
        let broker = image.broker(*id).filter(|broker| is_active(broker));
        let is_klog =
            broker.is_some_and(|it| it.features.iter().any(|it| it.name == TRASH_FEATURE));
        is_klog && directory(partition, *id) == Some(LOST)
    };
    let chosen = partition.replicas.iter().copied().find(waits)?;
    let may_lead = |id| id == chosen;
    let mut next = Transition::of(partition);
    next.election = Election::Unclean;
    next.directories.insert(chosen, default_dir(image, chosen));
    let rules = Rules::of(image, topic, &may_lead);
    next.record(&rules, |id| default_dir(image, id)).map(MetadataRecord::from)
}

fn has_preferred_leader(partition: &PartitionRecord) -> bool {
    partition.replicas.first() == Some(&partition.leader)
}

/// Gives up to `at_most` partitions back to their preferred replicas.
pub(super) fn balance_leaders(image: &Image, at_most: usize) -> Vec<MetadataRecord> {
    let partitions =
        image.topics().flat_map(|topic| topic.partitions.iter().map(move |it| (topic, it)));
    let others = partitions.filter(|(_, partition)| !has_preferred_leader(partition));
    let elections = others.filter_map(|(topic, it)| hold(image, topic, it, Election::Preferred));
    elections.take(at_most).collect()
}

/// Elects leaders uncleanly where the topic allows it and no replica with all records is left.
pub(super) fn elect_uncleanly(image: &Image, at_most: usize) -> Vec<MetadataRecord> {
    let topics = image.topics().filter(|topic| allows_unclean(image, topic));
    let partitions = topics.flat_map(|topic| topic.partitions.iter().map(move |it| (topic, it)));
    let leaderless = partitions.filter(|(_, partition)| partition.leader == NO_LEADER);
    let elections = leaderless.filter_map(|(topic, it)| hold(image, topic, it, Election::Unclean));
    elections.take(at_most).collect()
}
