//! Moves partitions to other brokers (KIP-455): begins, cancels and completes reassignments. Until
//! the new replicas are in sync, a partition has the old and the new ones.

use super::MetadataRecord;
use super::command::{Refused, refuse};
use super::image::{Image, Topic};
use super::records::topics::{PartitionChangeRecord, PartitionRecord};
use super::registrations::{default_dir, may_lead};
use super::topics::check_replicas;
use super::transition::{Election, Rules, Transition};
use klog_base::{ErrorCode, Order as _};
use klog_wire::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ReassignablePartition,
    ReassignablePartitionResponse, ReassignableTopicResponse,
};

impl PartitionRecord {
    /// Whether the partition is being moved to other brokers.
    pub fn is_moving(&self) -> bool {
        !self.adding_replicas.is_empty() || !self.removing_replicas.is_empty()
    }
}

/// Removes the old replicas once the new ones are in sync.
pub(super) fn complete(next: &mut Transition<'_>) {
    if next.adding.is_empty() && next.removing.is_empty() {
        return;
    }
    let without = |from: &[i32]| -> Vec<i32> {
        from.iter().filter(|id| !next.removing.contains(id)).copied().collect()
    };
    let (isr, replicas) = (without(&next.isr), without(&next.replicas));
    let has_all = |wanted: &[i32]| wanted.iter().all(|id| isr.contains(id));
    // With fewer replicas than before, completing early would leave a smaller ISR (KAFKA-14190).
    let shrinks = next.adding.len() < next.removing.len();
    if isr.is_empty() || !has_all(&next.adding) || shrinks && !has_all(&replicas) {
        return;
    }
    (next.isr, next.replicas) = (isr, replicas);
    next.adding.clear();
    next.removing.clear();
}

/// Decides on each partition of the request by itself.
pub(super) fn reassign_all(
    image: &Image,
    request: &AlterPartitionReassignmentsRequest,
) -> (AlterPartitionReassignmentsResponse, Vec<MetadataRecord>) {
    let may_resize = request.allow_replication_factor_change;
    let mut records = Vec::new();
    let responses = request.topics.iter().map(|topic| {
        let known = image.topic(&topic.name);
        let one = |wanted: &ReassignablePartition| {
            let at = usize::try_from(wanted.partition_index).ok();
            let found = known.and_then(|topic| Some((topic, topic.partitions.get(at?)?)));
            let decided = match found {
                Some((topic, partition)) => {
                    reassign(image, topic, partition, wanted.replicas.as_deref(), may_resize)
                }
                None => refuse(ErrorCode::UnknownTopicOrPartition, "the partition does not exist"),
            };
            let refused = match decided {
                Ok(record) => {
                    records.extend(record.map(MetadataRecord::from));
                    None
                }
                Err(refused) => Some(refused),
            };
            ReassignablePartitionResponse {
                partition_index: wanted.partition_index,
                error_code: refused.as_ref().map_or(0, |refused| refused.code.to_wire()),
                error_message: refused.map(|refused| refused.message.into()),
                ..Default::default()
            }
        };
        let partitions = topic.partitions.iter().map(one).collect();
        ReassignableTopicResponse { name: topic.name.clone(), partitions, ..Default::default() }
    });
    let response = AlterPartitionReassignmentsResponse {
        allow_replication_factor_change: may_resize,
        error_message: None,
        responses: responses.collect(),
        ..Default::default()
    };
    (response, records)
}

/// Moves a partition to `target`, or back if there is no target.
fn reassign(
    image: &Image,
    topic: &Topic,
    partition: &PartitionRecord,
    target: Option<&[i32]>,
    may_resize: bool,
) -> Result<Option<PartitionChangeRecord>, Refused> {
    let may_lead = |id| may_lead(image, partition, id);
    let rules = Rules::of(image, topic, &may_lead);
    let next = match target {
        Some(target) => {
            let added = target.iter().copied().filter(|id| !partition.replicas.contains(id));
            super::tiering::check_hosts(image, topic.id, &Vec::from_iter(added))?;
            let next = begin(image, partition, target)?;
            if !may_resize && target.len() != size(partition) {
                let message =
                    format!("the partition has {} replicas, not {}", size(partition), target.len());
                return refuse(ErrorCode::InvalidReplicationFactor, message);
            }
            next
        }
        None => cancel(&rules, partition)?,
    };
    Ok(next.record(&rules, |id| default_dir(image, id)))
}

/// Moves a partition to brokers that exist.
pub(super) fn move_to(
    image: &Image,
    topic: &Topic,
    partition: &PartitionRecord,
    target: &[i32],
) -> Option<PartitionChangeRecord> {
    reassign(image, topic, partition, Some(target), true).ok().flatten()
}

/// The number of replicas that the partition has, or will have after its reassignment.
fn size(partition: &PartitionRecord) -> usize {
    partition.replicas.len().saturating_sub(partition.removing_replicas.len())
}

fn begin<'a>(
    image: &Image,
    partition: &'a PartitionRecord,
    target: &[i32],
) -> Result<Transition<'a>, Refused> {
    check_replicas(image, target, target.len())?;
    let difference = |from: &[i32], without: &[i32]| {
        let mut ids: Vec<i32> = from.iter().filter(|id| !without.contains(id)).copied().collect();
        ids.order();
        ids
    };
    let mut next = Transition::of(partition);
    next.adding = difference(target, &partition.replicas);
    next.removing = difference(&partition.replicas, target);
    next.replicas = [target, &next.removing].concat();
    Ok(next)
}

fn cancel<'a>(
    rules: &Rules<'_>,
    partition: &'a PartitionRecord,
) -> Result<Transition<'a>, Refused> {
    if !partition.is_moving() {
        return refuse(
            ErrorCode::NoReassignmentInProgress,
            "the partition is not being moved to other brokers",
        );
    }
    let mut next = Transition::of(partition);
    let is_old = |id: &i32| !partition.adding_replicas.contains(id);
    next.replicas.retain(is_old);
    next.isr.retain(is_old);
    next.adding.clear();
    next.removing.clear();
    if next.isr.is_empty() {
        if !rules.allows_unclean {
            return refuse(
                ErrorCode::InvalidReplicaAssignment,
                "none of the previous replicas is in sync; going back to them could lose records",
            );
        }
        next.isr = next.replicas.iter().take(1).copied().collect();
    }
    if rules.allows_unclean {
        next.election = Election::Unclean;
    }
    Ok(next)
}
