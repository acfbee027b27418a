//! Conversion of a group with members from one protocol to the other (KIP-848).

use bytestring::ByteString;

use super::classic_member::encode_target;
use super::member::{ClassicMemberInfo, ConsumerMemberMetadata, CurrentAssignment, MemberState};
use super::topic_ids::by_id;
use super::{
    ConsumerGroup, ConsumerGroupError, ConsumerGroupRecord, ConsumerGroupSettings, MigrationPolicy,
    Topics,
};
use crate::classic::{ClassicGroup, ClassicMember};
use crate::records::ClassicGroupRecord;
use crate::{ClassicGroupSettings, Now, StoredMember};
use klog_assignment::protocol::{Assignment, CONSUMER, PartitionsByName, Subscription};
use klog_base::ErrorCode;

impl ConsumerGroup {
    /// Converts a classic group when the first member of the consumer protocol joins. The other
    /// members keep their partitions.
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND if the migration policy or the present members forbid the conversion.
    pub fn upgrade(
        group: &ClassicGroup,
        config: ConsumerGroupSettings,
        topics: &dyn Topics,
        now: Now,
        out: &mut Vec<ConsumerGroupRecord>,
    ) -> Result<ConsumerGroup, ConsumerGroupError> {
        let refuse = |why: &str| {
            let message =
                format!("Group {} is not a consumer group and cannot become one: {why}.", group.id);
            Err(ConsumerGroupError::new(ErrorCode::GroupIdNotFound, message))
        };
        let allowed =
            matches!(config.migration, MigrationPolicy::Bidirectional | MigrationPolicy::Upgrade);
        let has_members = !group.members.is_empty();
        if has_members && !allowed {
            return refuse(
                "group.consumer.migration.policy forbids the upgrade while it has members",
            );
        }
        if has_members && group.protocol_type.as_deref() != Some(CONSUMER) {
            return refuse("its members are not consumers");
        }
        if group.members.len() >= config.max_size {
            return refuse("it has too many members");
        }
        let mut upgraded = ConsumerGroup::new(group.id.clone(), config);
        let epoch = group.generation.max(0);
        for member in group.members.values() {
            let Some((metadata, assigned)) = to_consumer_member(group, member) else {
                return refuse("a member's subscription or assignment is malformed");
            };
            let target = by_id(&assigned, topics);
            let partitions = target.iter().flat_map(|(topic, numbers)| {
                numbers.iter().map(move |number| ((*topic, *number), epoch))
            });
            let current = CurrentAssignment {
                epoch,
                previous_epoch: epoch,
                state: MemberState::Stable,
                assigned: partitions.collect(),
                revoking: Default::default(),
            };
            let id = &member.id;
            upgraded.persist(ConsumerGroupRecord::Member(id.clone(), Some(metadata)), out);
            upgraded.persist(ConsumerGroupRecord::Target(id.clone(), Some(target)), out);
            upgraded.persist(ConsumerGroupRecord::Current(id.clone(), Some(current)), out);
            upgraded.renew_session(id, now);
        }
        if epoch == 0 {
            return Ok(upgraded); // The group is new.
        }
        let hash = upgraded.persisted.hash;
        upgraded.persist(ConsumerGroupRecord::Group(Some((epoch, hash))), out);
        upgraded.persist(ConsumerGroupRecord::TargetEpoch(Some((epoch, now.wall_ms))), out);
        Ok(upgraded)
    }

    /// Whether to convert the group to the classic protocol: only classic members are left.
    pub fn is_to_downgrade(&self, bounds: &ClassicGroupSettings) -> bool {
        let allowed = matches!(
            self.config.migration,
            MigrationPolicy::Bidirectional | MigrationPolicy::Downgrade
        );
        allowed
            && !self.is_empty()
            && self.persisted.members.len() <= bounds.max_size
            && self.persisted.members.values().all(|member| member.metadata.classic.is_some())
    }

    /// Converts the group to the classic protocol. The members have to rejoin.
    pub fn downgrade(
        &self,
        bounds: ClassicGroupSettings,
        topics: &dyn Topics,
        now: Now,
    ) -> ClassicGroup {
        let protocol = self.common_protocol();
        let members = self.persisted.members.iter().map(|(id, member)| {
            let (protocol_metadata, assignment) = encode_target(member, &protocol, topics);
            let metadata = &member.metadata;
            let classic = metadata.classic.clone().unwrap_or_default();
            let mut stored = ClassicMember {
                id: id.clone(),
                instance_id: metadata.instance_id.clone(),
                client_id: metadata.client_id.clone(),
                host: metadata.host.clone(),
                rebalance_timeout_ms: metadata.rebalance_timeout_ms,
                session_timeout_ms: classic.session_timeout_ms,
                protocols: vec![(protocol.clone(), protocol_metadata)],
                assignment,
                ..ClassicMember::default()
            };
            stored.renew_session(now);
            StoredMember::of(&stored, &protocol)
        });
        let record = ClassicGroupRecord {
            protocol_type: CONSUMER.into(),
            generation: self.persisted.epoch,
            protocol: Some(protocol.clone()),
            leader: self.persisted.members.keys().next().cloned(),
            state_since: now.wall_ms,
            members: members.collect(),
        };
        let mut group = ClassicGroup::load(self.id.clone(), bounds, &record, now);
        group.prepare_rebalance(now, &mut Vec::new()); // No request waits for this group yet.
        group
    }

    /// The first assignor that every member supports.
    fn common_protocol(&self) -> ByteString {
        let all: Vec<&ClassicMemberInfo> = self
            .persisted
            .members
            .values()
            .filter_map(|member| member.metadata.classic.as_ref())
            .collect();
        let by_all = |name: &&ByteString| {
            all.iter().all(|one| one.protocols.iter().any(|(can, _)| can == *name))
        };
        let first = all.first().into_iter().flat_map(|one| &one.protocols).map(|(name, _)| name);
        first.into_iter().find(by_all).cloned().unwrap_or_default()
    }
}

/// Translates a classic member's subscription and assignment.
fn to_consumer_member(
    group: &ClassicGroup,
    member: &ClassicMember,
) -> Option<(ConsumerMemberMetadata, PartitionsByName)> {
    let protocol = group.protocol.as_ref().or_else(|| Some(&member.protocols.first()?.0))?;
    let subscription = Subscription::read(member.metadata(protocol)).ok()?;
    let metadata = ConsumerMemberMetadata {
        instance_id: member.instance_id.clone(),
        rack_id: subscription.rack_id,
        client_id: member.client_id.clone(),
        host: member.host.clone(),
        topics: subscription.topics,
        pattern: None,
        rebalance_timeout_ms: member.rebalance_timeout_ms,
        assignor: None,
        classic: Some(ClassicMemberInfo {
            session_timeout_ms: member.session_timeout_ms,
            protocols: member.protocols.clone(),
        }),
    };
    Some((metadata, Assignment::read(member.assignment.clone()).ok()?.partitions))
}
