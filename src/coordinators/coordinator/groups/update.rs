//! Changes a group and carries out the effects. The group's records are written before any request
//! is answered.

use super::{CoordinatedGroup, GroupCoordinator, SharedGroup};
use crate::leadership::Durable;
use klog_base::ErrorCode;
use klog_group::{ConsumerGroupRecord, CoordinatorRecord, Effect, Group};

/// The results of a change.
#[derive(Debug, Default)]
pub(super) struct Changes {
    /// Of a classic group.
    pub effects: Vec<Effect>,
    /// Of a consumer group.
    pub records: Vec<ConsumerGroupRecord>,
}

impl GroupCoordinator {
    /// Changes a group and carries out the effects. Also returns whether the group's records were
    /// appended, and what an answer has to wait for.
    pub(super) fn update_group<T>(
        &self,
        found: &SharedGroup,
        change: impl FnOnce(&mut CoordinatedGroup, &mut Changes) -> T,
    ) -> (T, Result<Durable, ErrorCode>) {
        let mut changes = Changes::default();
        let mut coordinated = found.lock();
        let result = change(&mut coordinated, &mut changes);
        let Changes { mut effects, records } = changes;
        let id = coordinated.group.id().clone();
        let records =
            records.into_iter().map(|record| CoordinatorRecord::Consumer(id.clone(), record));
        coordinated.unwritten.extend(records);
        effects.extend(self.downgrade(&mut coordinated));
        let written = self.write_pending_records(&mut coordinated);
        self.carry_out(&mut coordinated, effects);
        let next = coordinated.group.next_deadline().unwrap_or(i64::MAX);
        if next < coordinated.timer_at {
            coordinated.timer_at = next;
            self.timer.arm(next, id);
        }
        (result, written)
    }

    /// Converts a consumer group to the classic protocol if only classic members are left.
    fn downgrade(&self, coordinated: &mut CoordinatedGroup) -> Option<Effect> {
        let Group::Consumer(group) = &coordinated.group else { return None };
        let settings = self.classic_settings;
        if !group.is_to_downgrade(&settings) {
            return None;
        }
        let topics = self.topics();
        let classic = group.downgrade(settings, &topics, self.now());
        tracing::info!(
            group = %group.id(),
            "converted the group to the classic protocol: no member uses the consumer protocol"
        );
        let tombstones = coordinated.tombstones();
        coordinated.unwritten.extend(tombstones);
        coordinated.group = Group::Classic(classic);
        Some(Effect::Store)
    }

    /// Writes the group's records, including those of earlier changes that could not be written. If
    /// this fails, no request that depends on them is answered with success.
    pub(super) fn write_pending_records(
        &self,
        coordinated: &mut CoordinatedGroup,
    ) -> Result<Durable, ErrorCode> {
        if coordinated.unwritten.is_empty() {
            return Ok(coordinated.leadership.until_committed());
        }
        let id = coordinated.group.id().clone();
        let durable = self.store_records(&coordinated.leadership, &id, &coordinated.unwritten)?;
        coordinated.stored = true;
        // A new list: a cleared one would keep its capacity for the group's lifetime.
        coordinated.unwritten = Vec::new();
        Ok(durable)
    }

    fn carry_out(&self, coordinated: &mut CoordinatedGroup, effects: Vec<Effect>) {
        if effects.is_empty() {
            return;
        }
        let durable = coordinated.leadership.until_committed();
        for effect in effects {
            match effect {
                // Sending fails if the client has disconnected.
                Effect::JoinGroupReply(ticket, reply) => {
                    let sender = coordinated.joins.remove(&ticket);
                    sender.map(|sender| sender.send((reply, durable.clone())).ok());
                }
                Effect::SyncGroupReply(ticket, reply) => {
                    let sender = coordinated.syncs.remove(&ticket);
                    sender.map(|sender| sender.send((reply, durable.clone())).ok());
                }
                Effect::Store => self.store_classic_group(coordinated),
            }
        }
    }

    fn store_classic_group(&self, coordinated: &mut CoordinatedGroup) {
        let Group::Classic(group) = &coordinated.group else { return };
        let id = group.id().clone();
        let record = CoordinatorRecord::Group(id.clone(), Some(group.to_record()));
        let stored = self.store_records(&coordinated.leadership, &id, &[record]);
        coordinated.stored |= stored.is_ok();
        let mut effects = Vec::new();
        if let Group::Classic(group) = &mut coordinated.group {
            group.stored(stored.map(drop), self.now(), &mut effects);
        }
        self.carry_out(coordinated, effects);
    }
}
