//! Moves a member towards its target. The member first revokes tasks and then receives new ones.
//! An active task has one owner in the group, and a process runs a task in one thread at most,
//! because the threads share the task's directory.

use std::collections::BTreeSet;

use bytestring::ByteString;

use super::member::{CurrentTasks, MemberState, Task, Tasks};
use super::{StreamsGroup, StreamsGroupRecord, StreamsMember};

impl StreamsGroup {
    /// Moves the member one step further, if possible. `owned` holds the tasks that the member
    /// reported, if any.
    pub(super) fn reconcile(
        &mut self,
        id: &ByteString,
        owned: Option<&Tasks>,
        out: &mut Vec<StreamsGroupRecord>,
    ) {
        let Some(member) = self.persisted.members.get(id) else { return };
        let current = &member.current;
        let waits = match current.state {
            MemberState::Stable => current.epoch == self.target_epoch(),
            MemberState::UnrevokedTasks => may_run(owned, &current.revoking),
            MemberState::UnreleasedTasks | MemberState::Unknown(_) => false,
        };
        if waits {
            return;
        }
        let next = self.towards_target(id, member, owned);
        if next != *current {
            let next = CurrentTasks { previous_epoch: current.epoch, ..next };
            self.persist(StreamsGroupRecord::Current(id.clone(), Some(next)), out);
        }
    }

    fn towards_target(
        &self,
        id: &ByteString,
        member: &StreamsMember,
        owned: Option<&Tasks>,
    ) -> CurrentTasks {
        let StreamsMember { current, target, .. } = member;
        let (had, mut next) = (&current.assigned, current.clone());
        // A task changes its role in place, so that the member keeps the task's stores open.
        let demoted: BTreeSet<Task> = &had.active & &target.standby;
        let demoted = demoted.into_iter().filter(|task| self.is_free(task, false, id, member));
        let stays = |task: &&Task| target.standby.contains(*task) || target.active.contains(*task);
        next.assigned = Tasks {
            active: &had.active & &target.active,
            standby: had.standby.iter().filter(stays).cloned().chain(demoted).collect(),
        };
        next.revoking = Tasks {
            active: &had.active - &target.active,
            standby: &had.standby - &next.assigned.standby,
        };
        if may_run(owned, &next.revoking) {
            // The member keeps its epoch until it confirms the revocation. A revocation that
            // follows another one starts an epoch of its own.
            if current.state == MemberState::UnrevokedTasks {
                next.epoch = current.epoch.saturating_add(1).min(self.target_epoch());
            }
            next.state = MemberState::UnrevokedTasks;
            next.active_since.retain(|task, _| had.active.contains(task));
            return next;
        }
        next.epoch = self.target_epoch();
        next.revoking = Tasks::default();
        next.active_since.retain(|task, _| next.assigned.active.contains(task));
        for task in &target.active {
            if !next.assigned.active.contains(task) && self.is_free(task, true, id, member) {
                next.assigned.standby.remove(task);
                next.assigned.active.insert(task.clone());
                next.active_since.insert(task.clone(), next.epoch);
            }
        }
        let free = target.standby.iter().filter(|task| self.is_free(task, false, id, member));
        next.assigned.standby.extend(free.cloned());
        next.state = match next.assigned == *target {
            true => MemberState::Stable,
            false => MemberState::UnreleasedTasks,
        };
        next
    }

    /// Whether no other member keeps `member` from running a task as active or as standby.
    fn is_free(&self, task: &Task, active: bool, id: &ByteString, member: &StreamsMember) -> bool {
        let others = self.holders.get(task).into_iter().flatten().filter(|other| *other != id);
        others.filter_map(|other| self.persisted.members.get(other)).all(|other| {
            let both_active = active && other.current.active_since.contains_key(task);
            !both_active && other.process_id() != member.process_id()
        })
    }
}

/// Whether a member may still run some of these tasks. A heartbeat without tasks confirms nothing.
fn may_run(owned: Option<&Tasks>, tasks: &Tasks) -> bool {
    !tasks.is_empty() && owned.is_none_or(|owned| !owned.is_disjoint(tasks))
}
