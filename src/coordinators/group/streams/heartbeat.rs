//! StreamsGroupHeartbeat: members join, stay and leave with it, report their tasks, and receive
//! their assignment.

use std::collections::BTreeMap;

use bytestring::ByteString;

use super::describe::EndpointPartitions;
use super::member::{Endpoint, StreamsMemberMetadata, TaskOffsets, Tasks};
use super::topology::{InternalTopic, Topology};
use super::{StreamsGroup, StreamsGroupRecord, StreamsSettings};
use crate::{ConsumerGroupError, Now, Topics, is_blank};
use klog_base::{ErrorCode, shortened};

/// The epoch in the heartbeat of a static member that leaves temporarily. −1 leaves for good.
pub(super) const LEAVE_STATIC: i32 = -2;

/// The most bytes in the ids, the endpoint and the tags of a heartbeat, which the group stores.
const MAX_MEMBER_BYTES: usize = 32_000;

/// A StreamsGroupHeartbeat. `None` means that the value has not changed.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct StreamsHeartbeat {
    pub member_id: ByteString,
    /// The member's epoch; 0 to join, −1 to leave, −2 for a static member to leave temporarily.
    pub epoch: i32,
    /// The version of the endpoints that the member knows.
    pub endpoints_epoch: i32,
    pub instance_id: Option<ByteString>,
    pub rack_id: Option<ByteString>,
    pub rebalance_timeout_ms: Option<i32>,
    /// Only in the heartbeat that joins.
    pub topology: Option<Topology>,
    /// The tasks that the member runs.
    pub owned: Option<Tasks>,
    pub process_id: Option<ByteString>,
    pub endpoint: Option<Endpoint>,
    pub tags: Option<BTreeMap<ByteString, ByteString>>,
    pub offsets: Option<TaskOffsets>,
    pub end_offsets: Option<TaskOffsets>,
    /// Asks all members of the group to shut down.
    pub shutdown: bool,
    pub client_id: ByteString,
    pub host: ByteString,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct StreamsHeartbeatReply {
    pub epoch: i32,
    /// `None` if the member knows its tasks.
    pub tasks: Option<Tasks>,
    pub statuses: Vec<Status>,
    pub endpoints_epoch: i32,
    /// `None` if the member knows the endpoints.
    pub endpoints: Option<Vec<EndpointPartitions>>,
    /// The internal topics that the broker should create.
    pub missing_topics: Vec<InternalTopic>,
}

/// A condition that a successful heartbeat reports.
#[derive(Clone, PartialEq, Debug)]
pub struct Status {
    pub code: StatusCode,
    /// A description for the client's log.
    pub detail: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(i8)]
pub enum StatusCode {
    StaleTopology = 0,
    MissingSourceTopics = 1,
    IncorrectlyPartitionedTopics = 2,
    MissingInternalTopics = 3,
    ShutdownApplication = 4,
    AssignmentDelayed = 5,
    MissingClientTags = 6,
}

impl StreamsHeartbeat {
    /// The checks that need no group.
    ///
    /// # Errors
    /// INVALID_REQUEST, STREAMS_INVALID_TOPOLOGY.
    pub fn check(&self) -> Result<(), ConsumerGroupError> {
        let ids = [Some(&self.member_id), self.instance_id.as_ref(), self.rack_id.as_ref()];
        let tags = self.tags.iter().flatten().flat_map(|(key, value)| [key, value]);
        let texts = ids.into_iter().flatten().chain(&self.process_id).chain(tags);
        let texts = texts.chain(self.endpoint.as_ref().map(|endpoint| &endpoint.host));
        let joins = self.epoch == 0;
        let problem = if ids.into_iter().flatten().any(|id| is_blank(id)) {
            "the member id, the instance id and the rack may not be empty"
        } else if texts.map(|text| text.len() + 1).sum::<usize>() > MAX_MEMBER_BYTES {
            "the member's ids, endpoint and tags may have 32000 bytes together"
        } else if self.epoch < LEAVE_STATIC {
            "the member epoch is below -2"
        } else if self.epoch == LEAVE_STATIC && self.instance_id.is_none() {
            "only a member with an instance id can leave temporarily"
        } else if joins && self.rebalance_timeout_ms.is_none() {
            "a joining member has to send its rebalance timeout"
        } else if joins && self.owned.as_ref().is_none_or(|owned| !owned.is_empty()) {
            "a joining member has to send three empty lists of tasks"
        } else if joins != self.topology.is_some() {
            "a member has to send its topology when it joins, and only then"
        } else {
            return self.topology.as_ref().map_or(Ok(()), Topology::check);
        };
        Err(ConsumerGroupError::new(ErrorCode::InvalidRequest, problem))
    }
}

impl StreamsGroup {
    /// Handles a heartbeat that has passed [`StreamsHeartbeat::check`]. The records in `out` have
    /// to be stored before the reply is sent. A refused heartbeat leaves no records.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID and FENCED_MEMBER_EPOCH: the member has to drop its tasks and rejoin.
    /// INVALID_REQUEST, GROUP_MAX_SIZE_REACHED, UNRELEASED_INSTANCE_ID and FENCED_INSTANCE_ID: the
    /// member cannot take part like this.
    pub fn heartbeat(
        &mut self,
        mut heartbeat: StreamsHeartbeat,
        settings: &StreamsSettings,
        topics: &dyn Topics,
        now: Now,
        out: &mut Vec<StreamsGroupRecord>,
    ) -> Result<StreamsHeartbeatReply, ConsumerGroupError> {
        let id = &heartbeat.member_id.clone();
        if heartbeat.epoch < 0 {
            return self.leave(&heartbeat, out);
        }
        let replaced = self.admit(&heartbeat, settings)?;
        self.resolve(topics);
        self.check_topology_and_tasks(&heartbeat)?;
        if self.is_empty() {
            self.delayed_until = Some(now.after(settings.initial_delay_ms.into()));
        }
        let displaces = replaced.is_some_and(|old| self.replace_static_member(&old, id, out));
        let changed = self.update_metadata(&heartbeat, out) || displaces;
        if self.persisted.topology.is_none() {
            self.persist(StreamsGroupRecord::Topology(heartbeat.topology.take()), out);
            self.resolve(topics);
        }
        if heartbeat.shutdown {
            self.shutdown_by.get_or_insert_with(|| id.clone());
        }
        self.note_offsets(&mut heartbeat);
        self.update_epoch(changed, settings, out);
        let delayed = self.update_targets(settings, now, out);
        // A member that joins, or has an old epoch, may have missed a reply.
        let known = self.persisted.members.get(id).map(|member| &member.current);
        let known =
            known.filter(|current| heartbeat.epoch != 0 && heartbeat.epoch == current.epoch);
        let known = known.map(|current| current.assigned.clone());
        self.reconcile(id, heartbeat.owned.as_ref(), out);
        self.renew_session(id, settings.session_timeout_ms, now);
        let current = self.persisted.members.get(id).map(|member| &member.current);
        let told = current.filter(|current| {
            // A member that reports other tasks may have missed the last reply too.
            let differs = heartbeat.owned.as_ref().is_some_and(|owned| *owned != current.assigned);
            differs || known.as_ref() != Some(&current.assigned)
        });
        let knows_endpoints = heartbeat.endpoints_epoch == self.endpoints_epoch;
        Ok(StreamsHeartbeatReply {
            epoch: current.map_or(0, |current| current.epoch),
            tasks: told.map(|current| current.assigned.clone()),
            statuses: self.statuses(id, delayed, settings),
            endpoints_epoch: self.endpoints_epoch,
            endpoints: (!knows_endpoints).then(|| self.endpoints()),
            missing_topics: self.layout().map(|layout| layout.missing.clone()).unwrap_or_default(),
        })
    }

    fn check_topology_and_tasks(
        &self,
        heartbeat: &StreamsHeartbeat,
    ) -> Result<(), ConsumerGroupError> {
        let invalid = |why: String| Err(ConsumerGroupError::new(ErrorCode::InvalidRequest, why));
        if let Some((sent, own)) = heartbeat.topology.as_ref().zip(self.persisted.topology.as_ref())
            && sent.epoch >= own.epoch
            && sent != own
        {
            return invalid(format!(
                "group {} has another topology, which cannot be updated: stop all members and \
                 delete the group, or use another application.id",
                shortened(&self.id, 300)
            ));
        }
        // After a topic was replaced by a smaller one, members still run tasks that are gone.
        let holds =
            |task| self.holders.get(task).is_some_and(|it| it.contains(&heartbeat.member_id));
        let Some(layout) = self.ready_layout() else { return Ok(()) };
        let mut owned = heartbeat.owned.iter().flat_map(Tasks::iter);
        match owned.find(|task| !layout.has_task(task) && !holds(*task)) {
            Some((id, at)) => {
                invalid(format!("the topology has no task {}_{at}", shortened(id, 300)))
            }
            None => Ok(()),
        }
    }

    /// Stores the member's metadata. Returns whether the change needs a new assignment.
    fn update_metadata(
        &mut self,
        heartbeat: &StreamsHeartbeat,
        out: &mut Vec<StreamsGroupRecord>,
    ) -> bool {
        let member = self.persisted.members.get(&heartbeat.member_id);
        let before = member.and_then(|member| member.metadata.as_ref());
        let old = before.cloned().unwrap_or_default();
        let new = StreamsMemberMetadata {
            instance_id: heartbeat.instance_id.clone().or(old.instance_id),
            rack_id: heartbeat.rack_id.clone().or(old.rack_id),
            client_id: heartbeat.client_id.clone(),
            host: heartbeat.host.clone(),
            rebalance_timeout_ms: heartbeat
                .rebalance_timeout_ms
                .unwrap_or(old.rebalance_timeout_ms),
            topology_epoch: heartbeat.topology.as_ref().map_or(old.topology_epoch, |it| it.epoch),
            process_id: heartbeat.process_id.clone().unwrap_or(old.process_id),
            // A member that joins without an endpoint has none.
            endpoint: heartbeat.endpoint.clone().or(old.endpoint.filter(|_| heartbeat.epoch != 0)),
            tags: heartbeat.tags.clone().unwrap_or(old.tags),
        };
        if before == Some(&new) {
            return false;
        }
        // A static member restarts without a rebalance, even at another address.
        let keeps_tasks = before.is_some_and(|old| {
            new.instance_id.is_some()
                && (&old.process_id, &old.rack_id, &old.tags, old.topology_epoch)
                    == (&new.process_id, &new.rack_id, &new.tags, new.topology_epoch)
        });
        self.persist(StreamsGroupRecord::Member(heartbeat.member_id.clone(), Some(new)), out);
        !keeps_tasks
    }

    /// Keeps the reported offsets of the tasks that exist.
    fn note_offsets(&mut self, heartbeat: &mut StreamsHeartbeat) {
        let of_tasks = |mut offsets: TaskOffsets| {
            offsets.retain(|task, _| self.layout().is_some_and(|layout| layout.has_task(task)));
            offsets
        };
        let offsets = heartbeat.offsets.take().map(of_tasks);
        let end_offsets = heartbeat.end_offsets.take().map(of_tasks);
        let session = self.sessions.entry(heartbeat.member_id.clone()).or_default();
        if let Some(offsets) = offsets {
            session.offsets = offsets;
        }
        if let Some(end_offsets) = end_offsets {
            session.end_offsets = end_offsets;
        }
    }

    fn statuses(
        &self,
        id: &ByteString,
        delayed: Option<Status>,
        settings: &StreamsSettings,
    ) -> Vec<Status> {
        let member = self.persisted.members.get(id).and_then(|member| member.metadata.as_ref());
        let Some((member, topology)) = member.zip(self.persisted.topology.as_ref()) else {
            return Vec::new();
        };
        let (own, newest) = (member.topology_epoch, topology.epoch);
        let stale = (own < newest).then(|| Status {
            code: StatusCode::StaleTopology,
            detail: format!("the member has topology epoch {own}, and the group {newest}"),
        });
        let of_topics = self.resolved.as_ref().and_then(|resolved| match &resolved.layout {
            Ok(layout) => layout.status(),
            Err(status) => Some(status.clone()),
        });
        let shutdown = self.shutdown_by.as_ref().map(|member| Status {
            code: StatusCode::ShutdownApplication,
            detail: format!("member {} asked the application to shut down", shortened(member, 300)),
        });
        let required = settings.required_tags.iter().map(String::as_str);
        let missing: Vec<&str> = required.filter(|tag| !member.tags.contains_key(*tag)).collect();
        let untagged = (!missing.is_empty()).then(|| Status {
            code: StatusCode::MissingClientTags,
            detail: format!("set client.tag.NAME for these tags: {}", missing.join(", ")),
        });
        [stale, delayed, of_topics, shutdown, untagged].into_iter().flatten().collect()
    }
}
