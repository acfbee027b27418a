//! The consumer protocol (KIP-848): heartbeats and descriptions.

use bytestring::ByteString;

use super::image_topics::TopicFilter;
use super::update::Changes;
use super::{CoordinatedGroup, GroupCoordinator, copied};
use crate::leadership::Durable;
use klog_base::{ErrorCode, TopicId, TopicPartition};
use klog_group::{
    ConsumerGroup, ConsumerGroupError, ConsumerGroupRecord, ConsumerGroupSettings,
    CoordinatorRecord, Group, Heartbeat, HeartbeatReply,
};
use klog_image::{GROUP_VERSION_FEATURE, group_config};

impl GroupCoordinator {
    /// Whether the cluster's `group.version` allows the consumer protocol.
    pub fn has_consumer_groups(&self) -> bool {
        self.storage.image().features().get(GROUP_VERSION_FEATURE).is_some_and(|level| *level >= 1)
    }

    /// The heartbeat interval that the broker sends to a group's members, in ms.
    pub fn consumer_heartbeat_ms(&self, id: &str) -> i32 {
        group_config(&self.storage.config, &self.storage.image(), id).heartbeat_interval_ms
    }

    pub(super) fn consumer_session_ms(&self, id: &str) -> i32 {
        group_config(&self.storage.config, &self.storage.image(), id).session_timeout_ms
    }

    /// Handles a ConsumerGroupHeartbeat. The caller waits for [`Durable`] before it answers.
    ///
    /// # Errors
    /// As [`ConsumerGroup::heartbeat`] and [`ConsumerGroup::upgrade`]; UNKNOWN_MEMBER_ID if the
    /// group does not exist and the request is not a join; as [`GroupCoordinator::check`].
    pub fn consumer_heartbeat(
        &self,
        id: &ByteString,
        heartbeat: Heartbeat,
        is_seen: TopicFilter<'_>,
    ) -> Result<(HeartbeatReply, Durable), ConsumerGroupError> {
        let not_here = |code| ConsumerGroupError::new(code, String::new());
        let partition = self.partition(id).map_err(not_here)?;
        // For an unknown group, UNKNOWN_MEMBER_ID makes the member join again. Kafka's
        // GROUP_ID_NOT_FOUND would stop the member.
        let found = match heartbeat.epoch == 0 {
            true => self.find_or_create(&partition, id),
            false => partition.find(id).ok_or_else(|| {
                let message = format!("Group {id} not found.");
                ConsumerGroupError::new(ErrorCode::UnknownMemberId, message)
            })?,
        };
        let heartbeat = copied::heartbeat(heartbeat);
        let (reply, written) = self.update_group(&found, |coordinated, changes| {
            self.apply_heartbeat(coordinated, heartbeat, is_seen, changes)
        });
        if reply.is_err() {
            partition.remove_if_unused(id, &found, self.now());
        }
        let durable = written.map_err(write_failed)?;
        Ok((reply?, durable))
    }

    fn apply_heartbeat(
        &self,
        coordinated: &mut CoordinatedGroup,
        heartbeat: Heartbeat,
        is_seen: TopicFilter<'_>,
        changes: &mut Changes,
    ) -> Result<HeartbeatReply, ConsumerGroupError> {
        if coordinated.deleted {
            let message = "The group was just deleted.";
            return Err(ConsumerGroupError::new(ErrorCode::CoordinatorNotAvailable, message));
        }
        // No further change until the records of earlier ones are written.
        self.write_pending_records(coordinated).map_err(write_failed)?;
        let (topics, now) = (self.topics_for(is_seen), self.now());
        let session_timeout_ms = self.consumer_session_ms(coordinated.group.id());
        let classic = match &mut coordinated.group {
            Group::Classic(group) => group,
            other @ (Group::Share(_) | Group::Streams(_)) => {
                let message = format!("Group {} is not a consumer group.", other.id());
                return Err(ConsumerGroupError::new(ErrorCode::GroupIdNotFound, message));
            }
            Group::Consumer(group) => {
                group.set_session_timeout(session_timeout_ms);
                return group.heartbeat(heartbeat, &topics, now, &mut changes.records);
            }
        };
        if heartbeat.epoch != 0 {
            let message = format!("Group {} is not a consumer group.", classic.id());
            return Err(ConsumerGroupError::new(ErrorCode::UnknownMemberId, message));
        }
        let mut records: Vec<ConsumerGroupRecord> = Vec::new();
        let settings =
            ConsumerGroupSettings { session_timeout_ms, ..self.consumer_settings.clone() };
        let mut upgraded = ConsumerGroup::upgrade(classic, settings, &topics, now, &mut records)?;
        // The group stays classic if the new member is refused.
        let reply = upgraded.heartbeat(heartbeat, &topics, now, &mut records)?;
        changes.effects = classic.ask_all_to_rejoin(now);
        changes.records = records;
        if coordinated.stored {
            coordinated.unwritten.push(CoordinatorRecord::Group(upgraded.id().clone(), None));
        }
        coordinated.group = Group::Consumer(upgraded);
        Ok(reply)
    }

    /// Replaces topic names by topic ids. Leaves out topics that do not exist.
    pub(super) fn with_topic_ids<'a>(
        &self,
        partitions: impl Iterator<Item = &'a TopicPartition>,
    ) -> Vec<(TopicId, i32)> {
        let image = self.storage.image();
        let with_id = |partition: &TopicPartition| {
            Some((image.topic(&partition.topic)?.id, partition.partition.get()))
        };
        partitions.filter_map(with_id).collect()
    }
}

pub(super) fn write_failed(code: ErrorCode) -> ConsumerGroupError {
    ConsumerGroupError::new(code, "The coordinator could not write the group's state.")
}
