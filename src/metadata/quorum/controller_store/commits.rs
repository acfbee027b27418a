//! Decides as the active controller, and applies what the quorum has committed.

use super::decisions::{Committed, Decisions};
use super::member::{Member, failed};
use super::{Decided, Reply};
use crate::load::{first_records, in_batches};
use crate::replay::{ApplyError, apply_batch};
use crate::{StartError, SubmitError};
use klog_base::{ErrorCode, Offset, with_causes};
use klog_image::{CHANGEABLE_VOTERS, Command, Image, Refused};
use klog_log::AppendError;
use klog_raft::{Input, KRAFT_VERSIONS};
use klog_record::control::ControlRecord;

impl Member {
    /// Becomes the active controller once the first batch of the own epoch is committed, and with it all
    /// earlier ones (KAFKA-15345).
    pub(super) fn begin_term(&mut self) -> Result<Option<Input>, StartError> {
        let begins = self.raft.leader().is_some_and(|leader| {
            self.decisions.is_none() && self.raft.high_watermark() > leader.epoch_start()
        });
        if !begins {
            return Ok(None);
        }
        let epoch = self.raft.epoch();
        let mut decisions = Decisions::new(self.image.clone());
        let fork = |image: &Image| self.fork_if_copy(image);
        let first = first_records(&self.image, &self.formatted, self.min_isr, &fork);
        let mut appended = Vec::new();
        for records in in_batches(first) {
            let (image, batch) =
                self.with_room(|log| log.append(decisions.newest(), &records, epoch))?;
            decisions.add(batch.end, Some(image), None);
            appended.push(batch);
        }
        self.fork_end = Some(appended.last().map_or(self.applied, |batch| batch.end));
        self.confirm_fork();
        if let Some(records) = self.changeable_voters(decisions.newest()) {
            appended.push(self.log.append_control(&records, epoch)?);
        }
        self.decisions = Some(decisions);
        self.active_epoch.send_replace(Some(epoch.get()));
        Ok((!appended.is_empty()).then_some(Input::Appended(appended)))
    }

    fn confirm_fork(&mut self) {
        if self.fork_end.take_if(|end| *end <= self.applied).is_some() {
            self.memory.confirm();
        }
    }

    /// The records with which the only controller lets others join. Kafka before 3.9 cannot read them, and
    /// such a Kafka may get its directory back.
    fn changeable_voters(&self, image: &Image) -> Option<Vec<ControlRecord>> {
        let voters = self.raft.voters();
        let only = voters.latest().iter().next().filter(|_| voters.latest().len() == 1)?;
        let can_change = voters.kraft_version() == 0
            && !only.endpoints.is_empty()
            && image.metadata_version() >= CHANGEABLE_VOTERS;
        can_change.then(|| {
            let version = KRAFT_VERSIONS.1;
            vec![ControlRecord::KraftVersion { version }, ControlRecord::Voters(vec![only.clone()])]
        })
    }

    /// Decides on commands, and writes the decisions.
    pub(super) fn decide(&mut self, commands: Vec<(Command, Reply)>) -> Result<(), StartError> {
        let Some(decisions) = &mut self.decisions else {
            for (command, reply) in commands {
                let _ = reply.send(Decided::NotActive(command)); // the caller may have gone
            }
            return Ok(());
        };
        let (epoch, mut appended) = (self.raft.epoch(), Vec::new());
        let mut end = self.raft.log().end();
        for (command, reply) in commands {
            let refuse = |reply: Reply, error: SubmitError| {
                let _ = reply.send(Decided::Here(Err(error))); // the caller may have gone
            };
            let (answer, records) = match command.decide(decisions.newest()) {
                Ok(decided) => decided,
                Err(refused) => {
                    refuse(reply, refused.into());
                    continue;
                }
            };
            if records.is_empty() {
                decisions.add(end, None, Some((reply, answer)));
                continue;
            }
            match self.log.append(decisions.newest(), &records, epoch) {
                Ok((image, batch)) => {
                    self.is_full = false;
                    end = batch.end;
                    decisions.add(end, Some(image), Some((reply, answer)));
                    appended.push(batch);
                }
                Err(StartError::Unstorable(cause)) => {
                    let message = format!("the change cannot be stored: {cause}");
                    refuse(reply, Refused { code: ErrorCode::InvalidRequest, message }.into());
                }
                // The batch was removed again. The next attempt succeeds once the disk has room.
                Err(StartError::Append(AppendError::Storage(error)))
                    if error.is_no_room() && !self.log.is_offline() =>
                {
                    let error = with_causes(&error);
                    // Clients retry about once a second: only the first failure is logged.
                    if !std::mem::replace(&mut self.is_full, true) {
                        tracing::error!(
                            error,
                            "cannot change the metadata because the disk is full: free some space, or delete topics"
                        );
                    }
                    let reason = format!("the disk is full, free some space: {error}");
                    refuse(reply, SubmitError::Failed(reason.into()));
                }
                Err(error) => {
                    refuse(reply, failed(&error));
                    return Err(error);
                }
            }
        }
        match appended.is_empty() {
            true => self.commit(self.raft.high_watermark()),
            false => self.step(Input::Appended(appended)),
        }
    }

    /// Applies the records before `end`.
    pub(super) fn commit(&mut self, end: Offset) -> Result<(), StartError> {
        let committed = match &mut self.decisions {
            Some(decisions) => decisions.commit(end),
            None => {
                let changed = self.replay(end)?.then(|| self.image.clone());
                Committed { changed, answers: Vec::new() }
            }
        };
        if end > self.applied || committed.changed.is_some() {
            self.published.apply(committed.changed.as_ref(), end.get());
            self.applied = end.max(self.applied);
        }
        if let Some(image) = committed.changed {
            self.image = image;
        }
        self.confirm_fork();
        for (reply, answer) in committed.answers {
            let _ = reply.send(Decided::Here(Ok(answer))); // the caller may have gone
        }
        Ok(())
    }

    /// Returns whether the image may have changed.
    fn replay(&mut self, end: Offset) -> Result<bool, StartError> {
        let (image, mut has_changed) = (&mut self.image, false);
        self.log.for_each_batch(self.applied, end, |log, batch, from| {
            has_changed |=
                apply_batch(image, batch, from.get(), drop).map_err(|error| match error {
                    ApplyError::Replay { source, .. } => source.into(),
                    error => log.damaged(error),
                })?;
            Ok(())
        })?;
        Ok(has_changed)
    }

    /// Writes a snapshot if enough was written since the last one. Followers that are not far behind
    /// read on in the log, so it keeps the records since the snapshot before.
    pub(super) fn snapshot_if_due(&mut self) {
        // After a power cut, the log must reach to its snapshot.
        let is_flushed = self.applied <= self.raft.log().flushed();
        // A snapshot cannot hold a part of a transaction.
        let is_whole = is_flushed && !self.image.has_transaction();
        if !self.log.is_snapshot_due(self.applied) || !is_whole {
            return;
        }
        let quorum = self.raft.voters().records_before(self.applied);
        let written = self.log.write_snapshot(self.applied, quorum, &self.image);
        let written = written.map_err(StartError::from).and_then(|id| {
            self.step(Input::SnapshotWritten(id))?;
            let keeps_one_more = self.raft.voters().latest().len() > 1;
            let mut newest_first = self.log.snapshots.iter().rev();
            if let Some(begin) = newest_first.nth(keeps_one_more.into()).copied() {
                self.log.delete_before(begin)?;
                self.step(Input::LogDeletedBefore(begin.into()))?;
            }
            Ok(())
        });
        if let Err(error) = written {
            tracing::error!(error = %with_causes(&error), "cannot write a snapshot of the metadata; the metadata log keeps growing until one succeeds");
        }
    }
}
