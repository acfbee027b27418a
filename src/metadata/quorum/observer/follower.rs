//! Carries out the effects of [`Raft`] for an observer without a disk. Records above the high
//! watermark stay in memory, because another leader may replace them; the others go into the image.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};

use super::ObserverSettings;
use crate::peers::PeerEvent;
use crate::published::Published;
use crate::replay::{apply_batch, summarize};
use crate::{QuorumSettings, StartError, TWIN, snapshot};
use klog_base::{ErrorCode, HashMap, LeaderEpoch, Offset};
use klog_config::Listener;
use klog_image::Image;
use klog_raft::{
    Address, AppendedBatch, Effect, Failure, Input, Raft, Request, RequestId, Response, Stored,
};
use klog_record::control::ControlRecord;
use klog_record::{Batch, split_fetched};

/// Failures in a row that are worth a warning; an election costs fewer.
const MANY_FAILURES: u32 = 100;

pub(crate) struct Follower {
    node: i32,
    cluster_id: String,
    raft: Raft,
    published: Arc<Published>,
    image: Image,
    uncommitted: VecDeque<Batch>,
    /// The received part of a snapshot.
    download: BytesMut,
    /// The last request to each controller.
    asked: HashMap<Address, RequestId>,
    /// The leader's last high watermark.
    goal: Option<Offset>,
    failures: u32,
    has_seen_twin: bool,
}

impl Follower {
    pub(crate) fn new(
        own: &ObserverSettings,
        cluster_id: &str,
        published: Arc<Published>,
    ) -> Follower {
        let mut settings = QuorumSettings::alone(own.node, own.directory_id, 0);
        let servers = own.controllers.iter().filter_map(|address| Listener::parse(address).ok());
        settings.others = servers.map(|at| (at.host, at.port)).collect();
        let (settings, seed) = (settings.raft(settings.own_voter()), own.os.random_id()[0].into());
        Follower {
            node: own.node.get(),
            cluster_id: cluster_id.into(),
            raft: Raft::new(settings, Stored::default(), seed, 0),
            published,
            image: Image::default(),
            uncommitted: VecDeque::new(),
            download: BytesMut::new(),
            asked: HashMap::default(),
            goal: None,
            failures: 0,
            has_seen_twin: false,
        }
    }

    pub(crate) fn wake_at(&self) -> i64 {
        self.raft.wake_at()
    }

    pub(crate) fn is_caught_up(&self) -> bool {
        self.goal.is_some_and(|goal| goal <= self.raft.high_watermark())
    }

    /// Handles an event or the time, and all that follows from it.
    ///
    /// # Errors
    /// No further attempt can help.
    pub(crate) fn step(
        &mut self,
        now_ms: i64,
        event: Option<PeerEvent>,
        mut send: impl FnMut(RequestId, Address, Request),
    ) -> Result<(), StartError> {
        let mut inputs = VecDeque::from([match event {
            Some(PeerEvent::Answered(id, response)) => self.on_response(id, response)?,
            Some(PeerEvent::Unreachable(_)) | None => Input::Time,
        }]);
        while let Some(input) = inputs.pop_front() {
            for effect in self.raft.step(now_ms, input) {
                if let Effect::Send { id, address, request } = effect {
                    self.asked.insert(address.clone(), id);
                    send(id, address, request);
                } else {
                    inputs.extend(self.carry_out(effect)?);
                }
            }
        }
        self.published.set_quorum(&self.raft);
        self.published.set_leader(self.raft.status().leader, &self.raft);
        Ok(())
    }

    fn on_response(
        &mut self,
        id: RequestId,
        mut response: Result<Response, Failure>,
    ) -> Result<Input, StartError> {
        let server = self.asked.iter().find(|(_, asked)| **asked == id).map(|(at, _)| at);
        self.failures += 1;
        if let (Ok(response), Some(server)) = (&mut response, server) {
            match response.error {
                ErrorCode::InconsistentClusterId => {
                    return Err(StartError::OtherCluster(self.cluster_id.clone()));
                }
                ErrorCode::None if response.leader != Some(self.node) => self.failures = 0,
                _ => {}
            }
            // Controllers before Kafka 3.9 send no endpoints. The server that answers leads.
            if response.error == ErrorCode::None && response.endpoints.is_empty() {
                response.endpoints =
                    vec![(String::new(), server.host.to_string(), server.port)].into();
            }
            if response.leader == Some(self.node)
                && !std::mem::replace(&mut self.has_seen_twin, true)
            {
                tracing::warn!("{TWIN}");
            }
            self.goal = response.high_watermark().or(self.goal);
        }
        if self.failures == MANY_FAILURES {
            let error = response.as_ref().map_or("no response", |it| it.error.name());
            tracing::warn!(error, "cannot read the cluster's metadata; retrying");
        }
        Ok(Input::Response { id, response })
    }

    fn carry_out(&mut self, effect: Effect) -> Result<Option<Input>, StartError> {
        match effect {
            Effect::AppendFetched { records, epoch } => {
                return Ok(Some(Input::Appended(self.append(records, epoch)?)));
            }
            Effect::Flush => return Ok(Some(Input::Flushed)),
            Effect::Truncate(end) => {
                self.uncommitted.retain(|batch| batch.header().last_offset() < end.get());
            }
            Effect::StoreChunk(chunk) => {
                self.download.truncate(usize::try_from(chunk.position).unwrap_or(0));
                self.download.extend_from_slice(&chunk.bytes);
            }
            Effect::InstallSnapshot(id) => {
                let mut content = snapshot::decode(std::mem::take(&mut self.download).freeze())?;
                (self.image, self.uncommitted) = Default::default();
                content.records.iter().try_for_each(|record| self.image.replay(record))?;
                self.published.apply(Some(&self.image), id.offset.get());
                content.quorum.iter_mut().for_each(|record| self.adapt(record));
                return Ok(Some(Input::SnapshotInstalled { id, control: content.quorum }));
            }
            Effect::HighWatermark(end) => {
                let (from, mut has_changed) = (self.published.applied.load().end, false);
                let is_committed = |batch: &mut Batch| batch.header().last_offset() < end.get();
                while let Some(batch) = self.uncommitted.pop_front_if(is_committed) {
                    has_changed |= apply_batch(&mut self.image, &batch, from, drop)?;
                }
                self.published.apply(has_changed.then_some(&self.image), end.get());
            }
            Effect::Halt { committed, common } => {
                return Err(StartError::Diverged { committed, common });
            }
            // An observer has no vote to save, and nobody asks it.
            _ => {}
        }
        Ok(None)
    }

    /// Keeps the valid batches that continue the log. The next fetch asks for the others again.
    fn append(
        &mut self,
        bytes: Bytes,
        epoch: LeaderEpoch,
    ) -> Result<Vec<AppendedBatch>, StartError> {
        let (mut last, mut appended) = (self.raft.log().last(), Vec::new());
        for batch in
            split_fetched(bytes).map_while(|it| it.ok().filter(|it| it.check_crc().is_ok()))
        {
            let mut summary = summarize(&batch)?;
            let continues =
                batch.header().base_offset <= last.offset.get() && last.offset < summary.end;
            if continues && (last.epoch..=epoch).contains(&summary.epoch) {
                (last.offset, last.epoch) = (summary.end, summary.epoch);
                summary.control.iter_mut().for_each(|(_, record)| self.adapt(record));
                appended.push(summary);
                self.uncommitted.push_back(batch);
            }
        }
        Ok(appended)
    }

    /// A broker is no voter, even with the id of one. It knows no names of the voters' listeners, and
    /// takes the first one.
    fn adapt(&self, record: &mut ControlRecord) {
        if let ControlRecord::Voters(voters) = record {
            voters.retain(|voter| voter.id != self.node);
            voters.iter_mut().filter_map(|it| it.endpoints.first_mut()).for_each(|at| at.0.clear());
        }
    }
}

#[cfg(test)]
#[path = "follower_tests.rs"]
mod tests;
