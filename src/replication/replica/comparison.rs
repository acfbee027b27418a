//! An elected replica that may lack records compares its log with the other replicas before it leads,
//! and copies the records that they have beyond it.
//!
//! A restored copy of a disk carries every mark of the original, so the controller takes it for
//! complete. Of two logs, the one whose last record has the later epoch, or else the longer one, has
//! all committed records of the other. Taking that log over is therefore safe for a complete replica,
//! and makes an incomplete one whole.
//!
//! The controller compares nothing, so the check also works under Apache Kafka's controllers.

use super::{Applied, ApplyError, Assignment, FetchPosition, LeaderData, Replica, Role};
use klog_base::{LeaderEpoch, Millis, Offset};

/// The comparison with one other replica, in one leader epoch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Comparison {
    epoch: LeaderEpoch,
    /// The other log lacks the end of this one. If it has a record at the first offset, it continues
    /// with a later epoch, and this log is cut at the second offset.
    parted: Option<(Offset, Offset)>,
    /// The high watermark of the other replica.
    committed: i64,
    has_copied: bool,
}

/// The effect of an answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Compared {
    /// The other replica has nothing that this one lacks.
    Done,
    /// Ask again.
    Unfinished,
}

impl Comparison {
    pub fn new(epoch: LeaderEpoch) -> Comparison {
        Comparison { epoch, parted: None, committed: -1, has_copied: false }
    }

    /// The next fetch from the other replica; `None` if this one does not compare any more.
    pub fn position(&self, replica: &Replica) -> Option<FetchPosition> {
        replica.compares().filter(|epoch| *epoch == self.epoch)?;
        let log = &replica.log;
        // An epoch without records proves nothing: this replica may have led it after a restore.
        let last = Offset::from_wire(log.end().get() - 1).filter(|last| *last >= log.start());
        let (offset, last_epoch) = match self.parted {
            Some((theirs, _)) => (theirs, None),
            None => (log.end(), last.and_then(|last| log.epoch_of(last))),
        };
        Some(FetchPosition { leader_epoch: self.epoch, offset, last_epoch, log_start: log.start() })
    }

    /// Whether the other replica has sent any records.
    pub fn has_copied(&self) -> bool {
        self.has_copied
    }

    /// Whether the other replica has shown committed records that this one has not copied yet.
    pub fn is_behind(&self, replica: &Replica) -> bool {
        self.committed > replica.log.end().get()
    }

    /// Applies the answer to a fetch from `position`. Blocking.
    ///
    /// # Errors
    /// See [`ApplyError`].
    pub fn apply(
        &mut self,
        replica: &mut Replica,
        position: &FetchPosition,
        mut data: LeaderData,
        now: Millis,
    ) -> Result<Compared, ApplyError> {
        let own = replica.fetch_position().filter(|_| self.position(replica) == Some(*position));
        let Some(own) = own else { return Ok(Compared::Unfinished) };
        if let Some((_, cut)) = self.parted.take() {
            // Two histories with committed records are a case for the operator.
            if data.records.is_empty() || cut < replica.log.high_watermark() || cut >= own.offset {
                return Ok(Compared::Done);
            }
            replica.log.truncate_to(cut)?;
            return Ok(Compared::Unfinished);
        }
        if let Some(diverging) = data.diverging {
            self.parted = Some((diverging.1, replica.common_end(diverging)));
            return Ok(Compared::Unfinished);
        }
        self.committed = data.high_watermark;
        self.has_copied |= !data.records.is_empty();
        if !self.has_copied {
            data.log_start = -1;
        }
        let is_empty = data.records.is_empty();
        Ok(match replica.apply(&own, data, now)? {
            Applied::Appended { batches: 0, .. } if is_empty => Compared::Done,
            _ => Compared::Unfinished,
        })
    }

    /// Continues after OFFSET_OUT_OF_RANGE. `start` is that of the other log. Blocking.
    ///
    /// # Errors
    /// The disk failed.
    pub fn reset(
        &mut self,
        replica: &mut Replica,
        start: Offset,
        now: Millis,
    ) -> Result<Compared, ApplyError> {
        if self.position(replica).is_none() || start <= replica.log.end() {
            return Ok(Compared::Done);
        }
        self.parted = None;
        replica.log.truncate_fully_to(start, now)?;
        Ok(Compared::Unfinished)
    }
}

impl Replica {
    /// Notes that the log is from before the start of this process. The doubt ends when the replica is
    /// in sync with another leader, or has compared its log.
    pub fn doubt(&mut self) {
        self.is_doubted = true;
    }

    /// The leader epoch in which this replica is elected, and does not lead yet.
    pub fn compares(&self) -> Option<LeaderEpoch> {
        self.elected.as_ref().map(|elected| elected.leader_epoch)
    }

    /// Ends the comparison of this epoch. Returns the assignment that now makes the replica lead.
    pub fn compared(&mut self, epoch: LeaderEpoch) -> Option<Assignment> {
        let elected = self.elected.clone().filter(|elected| elected.leader_epoch == epoch)?;
        (self.is_doubted, self.compared_in) = (false, Some(epoch));
        Some(elected)
    }

    pub(super) fn has_to_compare(&self, new: &Assignment) -> bool {
        let log = &self.log;
        let has_epochs = log.latest_epoch().is_some() || log.start() == log.end();
        let leads = matches!(&self.role, Role::Leader(it) if it.epoch() == new.leader_epoch);
        new.leader == self.id
            && new.replicas.len() > 1
            && (self.is_doubted || new.recovering)
            && self.compared_in != Some(new.leader_epoch)
            && has_epochs
            && !leads
    }
}
