//! The Streams protocol (KIP-1071): heartbeats and deadlines.

use std::collections::BTreeMap;

use bytestring::ByteString;

use super::consumer::write_failed;
use super::{CoordinatedGroup, GroupCoordinator};
use crate::leadership::Durable;
use klog_base::{ErrorCode, shortened};
use klog_config::StreamsGroupConfig;
use klog_group::streams::{StreamsHeartbeat, StreamsHeartbeatReply, StreamsSettings};
use klog_group::{ConsumerGroupError, CoordinatorRecord, Group, Now, StreamsGroup};
use klog_image::{ConfigResource, STREAMS_VERSION_FEATURE, effective_config};

impl GroupCoordinator {
    /// Checks that the cluster's `streams.version` allows Streams groups.
    ///
    /// # Errors
    /// UNSUPPORTED_VERSION.
    pub fn check_streams_version(&self) -> Result<(), ConsumerGroupError> {
        if self.storage.image().features().get(STREAMS_VERSION_FEATURE).is_some_and(|it| *it >= 1) {
            return Ok(());
        }
        let message = "Streams groups are disabled in this cluster; \
                       `klog cluster features --set streams.version=1` enables them";
        Err(ConsumerGroupError::new(ErrorCode::UnsupportedVersion, message))
    }

    pub fn streams_config(&self, id: &str) -> StreamsGroupConfig {
        let (image, none) = (self.storage.image(), BTreeMap::new());
        let overrides = image.configs(&ConfigResource::group(id)).unwrap_or(&none);
        effective_config(&self.storage.config, &image).streams_group(overrides)
    }

    /// Handles a StreamsGroupHeartbeat. The caller waits for [`Durable`] before it answers.
    ///
    /// # Errors
    /// TOPIC_AUTHORIZATION_FAILED unless the member leaves, or sees all topics of the group;
    /// GROUP_ID_NOT_FOUND if the group has another type, or does not exist and the request is not a
    /// join; as [`StreamsHeartbeat::check`], [`StreamsGroup::heartbeat`] and
    /// [`GroupCoordinator::check`].
    pub fn streams_heartbeat(
        &self,
        id: &ByteString,
        heartbeat: StreamsHeartbeat,
        config: &StreamsGroupConfig,
        is_seen: &dyn Fn(&str) -> bool,
    ) -> Result<(StreamsHeartbeatReply, Durable), ConsumerGroupError> {
        heartbeat.check()?;
        let not_here = |code| ConsumerGroupError::new(code, String::new());
        let partition = self.partition(id).map_err(not_here)?;
        let found = match heartbeat.epoch == 0 {
            true => self.find_or_create(&partition, id),
            false => partition.find(id).ok_or_else(|| not_found(id, "does not exist"))?,
        };
        let settings = StreamsSettings {
            session_timeout_ms: config.session_timeout_ms,
            initial_delay_ms: config.initial_rebalance_delay_ms,
            assignment_interval_ms: config.assignment_interval_ms,
            standby_replicas: config.num_standby_replicas,
            required_tags: config.rack_aware_assignment_tags.clone(),
            max_size: self.storage.config.streams_max_size,
        };
        let (reply, written) = self.update_group(&found, |coordinated, _| {
            if let Group::Streams(group) = &coordinated.group
                && (heartbeat.epoch == 0
                    || heartbeat.epoch > 0 && group.has_member(&heartbeat.member_id))
                && !group.topics().all(|topic| is_seen(topic))
            {
                let message = "the group uses topics that you may not describe";
                return Err(ConsumerGroupError::new(ErrorCode::TopicAuthorizationFailed, message));
            }
            self.apply_streams_heartbeat(coordinated, heartbeat, &settings)
        });
        if reply.is_err() {
            partition.remove_if_unused(id, &found, self.now());
        }
        let durable = written.map_err(write_failed)?;
        Ok((reply?, durable))
    }

    fn apply_streams_heartbeat(
        &self,
        coordinated: &mut CoordinatedGroup,
        heartbeat: StreamsHeartbeat,
        settings: &StreamsSettings,
    ) -> Result<StreamsHeartbeatReply, ConsumerGroupError> {
        if coordinated.deleted {
            let message = "the group was just deleted";
            return Err(ConsumerGroupError::new(ErrorCode::CoordinatorNotAvailable, message));
        }
        // No further change until the records of earlier ones are written.
        self.write_pending_records(coordinated).map_err(write_failed)?;
        let (id, topics, now) = (coordinated.group.id().clone(), self.topics(), self.now());
        let converts = heartbeat.epoch == 0 && coordinated.group.is_idle();
        let mut records = Vec::new();
        let reply = match &mut coordinated.group {
            Group::Streams(group) => {
                group.heartbeat(heartbeat, settings, &topics, now, &mut records)
            }
            Group::Classic(_) if converts => {
                let mut group = Box::new(StreamsGroup::new(id.clone()));
                // The group stays classic if the member is refused.
                let reply = group.heartbeat(heartbeat, settings, &topics, now, &mut records)?;
                if coordinated.stored {
                    coordinated.unwritten.push(CoordinatorRecord::Group(id.clone(), None));
                }
                coordinated.group = Group::Streams(group);
                Ok(reply)
            }
            Group::Classic(_) if heartbeat.epoch == 0 => {
                Err(not_found(&id, "has members of the classic protocol; stop them first"))
            }
            other => Err(not_found(&id, &format!("is a {} group", other.kind()))),
        };
        let records = records.into_iter().map(|it| CoordinatorRecord::Streams(id.clone(), it));
        coordinated.unwritten.extend(records);
        reply
    }
}

/// Removes the members that have missed a deadline.
pub(super) fn on_time(group: &mut StreamsGroup, now: Now, out: &mut Vec<CoordinatorRecord>) {
    let mut records = Vec::new();
    group.on_time(now, &mut records);
    out.extend(records.into_iter().map(|it| CoordinatorRecord::Streams(group.id().clone(), it)));
}

fn not_found(id: &str, why: &str) -> ConsumerGroupError {
    let message = format!("group {} {why}", shortened(id, 300));
    ConsumerGroupError::new(ErrorCode::GroupIdNotFound, message)
}
