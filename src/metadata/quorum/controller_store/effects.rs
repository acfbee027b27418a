//! Carries out the effects of the state machine, in their order.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;

use super::member::Member;
use crate::metadata_log::MetadataLog;
use crate::{StartError, snapshot};
use klog_base::{ErrorCode, with_causes};
use klog_image::Image;
use klog_os::steady_ms;
use klog_raft::{
    AppendedBatch, Body, Chunk, Effect, Fetched, Input, LogEnd, Read, Response, Status,
};

/// The pause after fetched records that cannot be written.
const WRITE_PAUSE: Duration = Duration::from_millis(100);

impl Member {
    /// Handles an input, and all that follows from its effects.
    pub(super) fn step(&mut self, input: Input) -> Result<(), StartError> {
        let mut inputs = VecDeque::from([input]);
        while let Some(input) = inputs.pop_front() {
            for effect in self.raft.step(steady_ms(), input) {
                self.carry_out(effect, &mut inputs)?;
            }
            if inputs.is_empty() {
                inputs.extend(self.begin_term()?);
            }
        }
        self.published.set_quorum(&self.raft);
        self.publish_leader();
        if self.decisions.is_some() || self.first_goal.is_some_and(|goal| goal <= self.applied) {
            self.published.is_current.store(true, Ordering::Release);
        }
        Ok(())
    }

    fn carry_out(
        &mut self,
        effect: Effect,
        inputs: &mut VecDeque<Input>,
    ) -> Result<(), StartError> {
        match effect {
            Effect::Save(election) => {
                let voters = self.raft.voters();
                let ids = Vec::from_iter(voters.latest().iter().map(|voter| voter.id));
                let version = voters.kraft_version();
                self.with_room(|log| Ok(log.save_election(&election, version, ids.clone())?))?;
            }
            Effect::Send { id, address, request } => self.peers.send(id, address, request),
            Effect::Reply { caller, response, read } => {
                if let (Some(reply), Some(response)) =
                    (self.callers.remove(&caller), self.fill(response, read))
                {
                    let _ = reply.send(response); // the other node may have gone
                }
            }
            Effect::HangUp(caller) => drop(self.callers.remove(&caller)),
            Effect::AppendControl(records) => {
                let epoch = self.raft.epoch();
                let appended = self.with_room(|log| log.append_control(&records, epoch))?;
                inputs.push_back(Input::Appended(vec![appended]));
            }
            Effect::AppendFetched { records, epoch } => {
                let appended = match self.log.append_fetched(records, epoch) {
                    Ok(appended) => appended,
                    Err(error) => self.pause_after(error)?,
                };
                inputs.push_back(Input::Appended(appended));
            }
            Effect::Flush => {
                self.log.flush()?;
                inputs.push_back(Input::Flushed);
            }
            Effect::Truncate(end) => self.log.truncate(end)?,
            Effect::StoreChunk(Chunk { position, bytes, .. }) => {
                self.download.truncate(usize::try_from(position).unwrap_or(0));
                self.download.extend_from_slice(&bytes);
            }
            Effect::InstallSnapshot(id) => {
                let content = std::mem::take(&mut self.download).freeze();
                inputs.push_back(self.install(id, content)?);
            }
            Effect::HighWatermark(end) => {
                if self.raft.voters().latest().len() != 1 || self.raft.leader().is_none() {
                    self.memory.commit(end.min(self.raft.log().flushed()));
                }
                self.commit(end)?;
            }
            Effect::Rejoined => {
                self.memory.set_rejoining(false)?;
                if self.raft.leader().is_none() {
                    self.memory.confirm();
                    tracing::info!("copied the cluster's metadata from the active controller");
                }
            }
            Effect::RoleChanged(status) => self.change_role(status),
            Effect::Halt { committed, common } => {
                let path = self.log.folder().into();
                return Err(StartError::Forgotten { path, committed, common });
            }
        }
        Ok(())
    }

    /// Repeats a write that the quorum cannot do without, until the disk has room. Meanwhile the node
    /// serves its partitions.
    pub(super) fn with_room<T>(
        &mut self,
        write: impl Fn(&mut MetadataLog) -> Result<T, StartError>,
    ) -> Result<T, StartError> {
        loop {
            let waits = self.waits_for_room
                && self.raft.voters().latest().len() > 1
                && !self.published.is_stopping.load(Ordering::Relaxed);
            match write(&mut self.log) {
                Err(error) if error.is_no_room() && waits => drop(self.pause_after(error)?),
                done => return done,
            }
        }
    }

    /// Fetched records that cannot be written are fetched again, after a pause.
    fn pause_after(&mut self, error: StartError) -> Result<Vec<AppendedBatch>, StartError> {
        if self.log.is_offline() {
            return Err(error);
        }
        if !std::mem::replace(&mut self.is_full, true) {
            tracing::error!(error = %with_causes(&error), "cannot write the cluster's metadata; retrying");
        }
        klog_os::thread::sleep(WRITE_PAUSE);
        Ok(Vec::new())
    }

    /// Adds the data that a response needs. `None`: the log cannot be read.
    fn fill(&mut self, mut response: Response, read: Option<Read>) -> Option<Response> {
        match read {
            None => {}
            Some(Read::Log { from, max_bytes }) => {
                let (end, max_bytes) = (self.raft.log().end(), usize::try_from(max_bytes).ok()?);
                let bytes = self.log.read(from, end, max_bytes);
                let bytes = bytes.inspect_err(|error| {
                    tracing::error!(error = %with_causes(error), "cannot read the metadata log");
                });
                if let Body::Fetch { fetched: Fetched::Records(records), .. } = &mut response.body {
                    *records = bytes.ok()?;
                }
            }
            Some(Read::Snapshot { id, position, max_bytes }) => {
                let max_bytes = usize::try_from(max_bytes).ok()?;
                match self.log.snapshot_part(id.into(), position, max_bytes).ok()? {
                    None => response.error = ErrorCode::SnapshotNotFound,
                    Some((_, size)) if position >= size => {
                        response.error = ErrorCode::PositionOutOfRange;
                    }
                    Some((bytes, size)) => {
                        response.body =
                            Body::FetchSnapshot(Chunk { snapshot: id, size, position, bytes });
                    }
                }
            }
        }
        Some(response)
    }

    fn install(&mut self, id: LogEnd, content: Bytes) -> Result<Input, StartError> {
        let decoded = match snapshot::decode(content.clone()) {
            Ok(decoded) => decoded,
            Err(error) => {
                tracing::warn!(%error, "the leader sent a damaged snapshot; fetching it again");
                return Ok(Input::SnapshotRejected);
            }
        };
        let mut image = Image::default();
        decoded.records.iter().try_for_each(|record| image.replay(record))?;
        self.log.install(id.into(), &content)?;
        (self.image, self.applied) = (image, id.offset);
        self.published.apply(Some(&self.image), id.offset.get());
        Ok(Input::SnapshotInstalled { id, control: decoded.quorum })
    }

    fn change_role(&mut self, status: Status) {
        self.active_epoch.send_if_modified(|epoch| epoch.take().is_some());
        // The next leader may remove the records of a fork.
        self.fork_end = None;
        if let Some(decisions) = self.decisions.take() {
            decisions.abandon();
        }
        let Status { role, epoch, leader } = status;
        let is_news = self.logged_epoch != Some(epoch) && self.raft.voters().latest().len() > 1;
        match leader.filter(|_| !matches!(role, "resigned" | "prospective")) {
            Some(leader) if is_news => {
                self.logged_epoch = Some(epoch);
                tracing::info!(%epoch, "node {leader} leads the controllers");
            }
            _ => {
                tracing::debug!(role, %epoch, leader, "the role among the controllers has changed")
            }
        }
    }

    /// A new leader decides only after its first record is committed.
    fn publish_leader(&self) {
        let is_ready = self.raft.leader().is_none() || self.decisions.is_some();
        self.published.set_leader(self.raft.status().leader.filter(|_| is_ready), &self.raft);
    }
}
