//! The group's epoch and the targets of its members. Both follow changes of members, topics and
//! settings.

use bytestring::ByteString;

use super::assignor::{Thread, assign};
use super::heartbeat::{Status, StatusCode};
use super::member::{Task, Tasks};
use super::records::GroupEpoch;
use super::{Resolved, StreamsGroup, StreamsGroupRecord, StreamsSettings, next_epoch};
use crate::{Now, Topics};
use klog_base::Order as _;

impl StreamsGroup {
    /// Applies the topology to the topics again if they have changed.
    pub(super) fn resolve(&mut self, topics: &dyn Topics) {
        let topics_version = topics.version();
        let Some(topology) = &self.persisted.topology else { return };
        if self.resolved.as_ref().is_some_and(|it| it.topics_version == topics_version) {
            return;
        }
        let hash = topology.hash_topics(topics);
        match &mut self.resolved {
            Some(resolved) if resolved.hash == hash => resolved.topics_version = topics_version,
            before => {
                if before.is_some() {
                    self.endpoints_epoch = next_epoch(self.endpoints_epoch);
                }
                *before = Some(Resolved { topics_version, hash, layout: topology.layout(topics) });
            }
        }
    }

    /// Starts a new epoch if the topics or the settings have changed, or if `changed` says that
    /// members have.
    pub(super) fn update_epoch(
        &mut self,
        changed: bool,
        settings: &StreamsSettings,
        out: &mut Vec<StreamsGroupRecord>,
    ) {
        let mut configs =
            vec![("num.standby.replicas".into(), settings.standby_replicas.to_string().into())];
        if !settings.required_tags.is_empty() {
            let tags = settings.required_tags.join(",");
            configs.push(("rack.aware.assignment.tags".into(), tags.into()));
        }
        let ready = self.persisted.topology.as_ref().filter(|_| self.ready_layout().is_some());
        let group = GroupEpoch {
            hash: self.resolved.as_ref().map_or(0, |resolved| resolved.hash),
            ready_topology_epoch: ready.map(|topology| topology.epoch),
            configs,
            ..self.persisted.group.clone().unwrap_or_default()
        };
        if changed || self.persisted.group.as_ref() != Some(&group) {
            let group = GroupEpoch { epoch: next_epoch(self.epoch()), ..group };
            self.persist(StreamsGroupRecord::Group(Some(group)), out);
        }
    }

    /// Computes the targets of the current epoch, unless that is done. Returns a status if the
    /// computation has to wait.
    pub(super) fn update_targets(
        &mut self,
        settings: &StreamsSettings,
        now: Now,
        out: &mut Vec<StreamsGroupRecord>,
    ) -> Option<Status> {
        let delayed = |why: &str| {
            let detail = format!("the assignment waits for {why}");
            Some(Status { code: StatusCode::AssignmentDelayed, detail })
        };
        if self.delayed_until.is_some_and(|end| now.steady_ms < end) {
            return delayed("streams.initial.rebalance.delay.ms");
        }
        if self.target_epoch() == self.epoch() {
            return None;
        }
        let interval = i64::from(settings.assignment_interval_ms);
        if self.assigned_at.is_some_and(|at| now.steady_ms < at.saturating_add(interval)) {
            return delayed("streams.assignment.interval.ms");
        }
        for (id, target) in self.changed_targets(settings.standby_replicas) {
            self.persist(StreamsGroupRecord::Target(id, Some(target)), out);
        }
        self.persist(StreamsGroupRecord::TargetEpoch(Some((self.epoch(), now.wall_ms))), out);
        self.assigned_at = Some(now.steady_ms);
        None
    }

    fn changed_targets(&self, standby_replicas: usize) -> Vec<(ByteString, Tasks)> {
        let members = &self.persisted.members;
        let threads = members.iter().map(|(id, member)| Thread {
            process_id: member.process_id(),
            previous: &member.target,
            on_disk: self.sessions.get(id).into_iter().flat_map(|it| it.offsets.keys()).collect(),
        });
        let threads: Vec<Thread<'_>> = threads.collect();
        let targets = assign(&threads, &self.tasks(true), &self.tasks(false), standby_replicas);
        let changed = members.iter().zip(targets).filter(|((_, old), new)| old.target != *new);
        changed.map(|((id, _), target)| (id.clone(), target)).collect()
    }

    /// The tasks with or without state; none until the group is ready. The subtopologies take
    /// turns, so that a member that loses tasks loses some of each.
    fn tasks(&self, stateful: bool) -> Vec<Task> {
        let Some((topology, layout)) = self.persisted.topology.as_ref().zip(self.ready_layout())
        else {
            return Vec::new();
        };
        let mut tasks: Vec<Task> = Vec::new();
        for subtopology in
            topology.subtopologies.iter().filter(|it| it.changelogs.is_empty() != stateful)
        {
            let count = layout.tasks.get(&subtopology.id).copied().unwrap_or(0);
            tasks.extend((0..count).map(|partition| (subtopology.id.clone(), partition)));
        }
        tasks.order_by_key(|(_, partition)| *partition);
        tasks
    }
}
