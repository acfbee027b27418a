//! Reads the metadata log from its leader, as an observer of the quorum (KIP-595, KIP-630). Pure:
//! chooses the next server and request, and sorts out each response. Records above the high
//! watermark stay in memory, because another leader may replace them.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};

use super::leader::{Leader, LeaderTracker};
use super::requests::ObserverId;
use crate::base::ErrorCode;
use crate::quorum::snapshot::SnapshotId;
use crate::record::{Batch, BatchError, split_fetched};
use crate::wire::fetch::{EpochEndOffset, FetchRequest, FetchResponse, PartitionData};
use crate::wire::fetch_snapshot::{FetchSnapshotRequest, FetchSnapshotResponse, PartitionSnapshot};

/// The most bytes of records above the high watermark. A leader without a majority resigns long
/// before it has written as much.
const MAX_UNCOMMITTED_BYTES: usize = 64 << 20;

#[derive(Debug)]
pub enum NextRequest {
    Fetch(FetchRequest),
    Snapshot(FetchSnapshotRequest),
}

/// Committed metadata, in the order in which it applies.
#[derive(Debug)]
pub enum Committed {
    Batch(Batch),
    /// Replaces everything before it.
    Snapshot {
        id: SnapshotId,
        content: Bytes,
    },
}

/// The reason why a response did not help. Another attempt may, unless [`ReadProblem::is_final`].
#[derive(Debug, thiserror::Error)]
pub enum ReadProblem {
    /// Another controller leads, or none does at the moment.
    #[error("the controller does not lead the quorum")]
    NotLeader,
    #[error("the controller answered {0}")]
    Refused(ErrorCode),
    #[error("the controller sent no data for the metadata log")]
    Incomplete,
    #[error("the controller sent a damaged batch: {0}")]
    Batch(#[from] BatchError),
    #[error("the controller sent a batch at offset {got}, but offset {wanted} is next")]
    Gap { wanted: i64, got: i64 },
    #[error("too many records are not committed: the controllers have no majority")]
    Uncommitted,
    #[error("the controllers belong to another cluster than {0}")]
    OtherCluster(String),
    /// The quorum lost records that it had committed.
    #[error(
        "the controllers lost metadata: this node has applied it up to offset {applied}, but the log of the leader differs from offset {differs} on"
    )]
    Diverged { applied: i64, differs: i64 },
}

impl ReadProblem {
    /// Whether no further attempt helps.
    pub fn is_final(&self) -> bool {
        matches!(self, ReadProblem::OtherCluster(_) | ReadProblem::Diverged { .. })
    }
}

/// The end of a part of the log, and the epoch of the last record before it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct LogEnd {
    pub(super) offset: i64,
    pub(super) epoch: i32,
}

#[derive(Debug)]
pub struct LogReader {
    pub(super) id: ObserverId,
    pub(super) leaders: LeaderTracker,
    committed: LogEnd,
    uncommitted: VecDeque<Batch>,
    /// `None` until a leader has sent one.
    high_watermark: Option<i64>,
    /// The received part of a snapshot.
    snapshot: Option<(SnapshotId, BytesMut)>,
}

impl LogReader {
    /// Begins without any metadata. `servers` are the controllers' addresses.
    pub fn new(id: ObserverId, servers: Vec<String>) -> LogReader {
        LogReader {
            id,
            leaders: LeaderTracker::new(servers),
            committed: LogEnd::default(),
            uncommitted: VecDeque::new(),
            high_watermark: None,
            snapshot: None,
        }
    }

    pub fn leader(&self) -> Option<&Leader> {
        self.leaders.leader()
    }

    /// The newest leader epoch.
    pub fn epoch(&self) -> i32 {
        self.leaders.epoch()
    }

    pub fn high_watermark(&self) -> Option<i64> {
        self.high_watermark
    }

    /// Whether all records below the high watermark were returned.
    pub fn is_caught_up(&self) -> bool {
        self.high_watermark.is_some_and(|end| end <= self.committed.offset)
    }

    /// The next server and request.
    pub fn next(&mut self) -> (String, NextRequest) {
        let server = self.leaders.next_server();
        let next = match &self.snapshot {
            Some((id, received)) => {
                let next = self.id.fetch_snapshot(self.epoch(), *id, received.len());
                NextRequest::Snapshot(next)
            }
            None => {
                NextRequest::Fetch(self.id.fetch(self.epoch(), self.end(), self.high_watermark))
            }
        };
        (server, next)
    }

    /// A request got no response.
    pub fn on_lost_response(&mut self) {
        self.snapshot = None;
        self.leaders.on_failure();
    }

    fn end(&self) -> LogEnd {
        self.uncommitted.back().map_or(self.committed, |batch| {
            let header = batch.header();
            LogEnd { offset: header.last_offset() + 1, epoch: header.partition_leader_epoch }
        })
    }

    /// Handles a response to Fetch. Returns the records that are committed now.
    ///
    /// # Errors
    /// See [`ReadProblem`].
    pub fn on_fetch(
        &mut self,
        server: &str,
        response: FetchResponse,
    ) -> Result<Vec<Committed>, ReadProblem> {
        self.check(response.error_code)?;
        let topic = response.responses.into_iter().next();
        let partition = topic.and_then(|topic| topic.partitions.into_iter().next());
        let Some(partition) = partition else {
            self.on_lost_response();
            return Err(ReadProblem::Incomplete);
        };
        let leader = (partition.current_leader.leader_id, partition.current_leader.leader_epoch);
        let endpoint = response.node_endpoints.iter().find(|node| node.node_id == leader.0);
        let endpoint = endpoint.map(|node| address(&node.host, node.port));
        self.note_leader(server, partition.error_code, leader, endpoint)?;
        let read = self.read(partition);
        match &read {
            Ok(_) => self.leaders.on_success(),
            Err(_) => self.leaders.on_failure(),
        }
        read
    }

    /// The data of a successful response. A divergence or a snapshot id comes without records, and
    /// its high watermark may belong to records that this node does not have.
    fn read(&mut self, partition: PartitionData) -> Result<Vec<Committed>, ReadProblem> {
        if partition.diverging_epoch.epoch >= 0 {
            return self.truncate(&partition.diverging_epoch).map(|()| Vec::new());
        }
        let snapshot = partition.snapshot_id;
        if snapshot.epoch >= 0 && snapshot.end_offset >= 0 {
            let id = SnapshotId { end_offset: snapshot.end_offset, epoch: snapshot.epoch };
            self.snapshot = Some((id, BytesMut::new()));
            return Ok(Vec::new());
        }
        let appended = self.append(partition.records.unwrap_or_default().into_bytes());
        self.high_watermark =
            self.high_watermark.max(Some(partition.high_watermark).filter(|it| *it >= 0));
        appended?;
        Ok(self.commit())
    }

    fn append(&mut self, records: Bytes) -> Result<(), ReadProblem> {
        let held: usize = self.uncommitted.iter().map(Batch::size_in_bytes).sum();
        if !records.is_empty() && held > MAX_UNCOMMITTED_BYTES {
            return Err(ReadProblem::Uncommitted);
        }
        for batch in split_fetched(records) {
            let batch = batch?;
            batch.check_crc()?;
            let (wanted, header) = (self.end().offset, batch.header());
            if header.last_offset() < wanted {
                continue;
            }
            if header.base_offset > wanted {
                return Err(ReadProblem::Gap { wanted, got: header.base_offset });
            }
            self.uncommitted.push_back(batch);
        }
        Ok(())
    }

    /// Takes the batches below the high watermark.
    fn commit(&mut self) -> Vec<Committed> {
        let end = self.high_watermark.unwrap_or(0);
        let count =
            self.uncommitted.iter().take_while(|it| it.header().last_offset() < end).count();
        let committed: Vec<Batch> = self.uncommitted.drain(..count).collect();
        if let Some(last) = committed.last() {
            let header = last.header();
            self.committed =
                LogEnd { offset: header.last_offset() + 1, epoch: header.partition_leader_epoch };
        }
        committed.into_iter().map(Committed::Batch).collect()
    }

    /// Removes the records that the leader does not have: those of later epochs, and those of the
    /// diverging epoch from its end on.
    fn truncate(&mut self, diverging: &EpochEndOffset) -> Result<(), ReadProblem> {
        let differs = |epoch: i32, last_offset: i64| {
            epoch > diverging.epoch
                || epoch == diverging.epoch && last_offset >= diverging.end_offset
        };
        let is_gone = |batch: &Batch| {
            differs(batch.header().partition_leader_epoch, batch.header().last_offset())
        };
        let before = self.uncommitted.len();
        while self.uncommitted.pop_back_if(|batch| is_gone(batch)).is_some() {}
        let LogEnd { offset, epoch } = self.committed;
        if offset > 0 && differs(epoch, offset - 1) {
            return Err(ReadProblem::Diverged { applied: offset, differs: diverging.end_offset });
        }
        match self.uncommitted.len() < before {
            true => Ok(()),
            false => Err(ReadProblem::Incomplete),
        }
    }

    /// Handles a response to FetchSnapshot. Returns the snapshot once it is complete.
    ///
    /// # Errors
    /// See [`ReadProblem`]. The next request is then a Fetch.
    pub fn on_snapshot(
        &mut self,
        server: &str,
        response: FetchSnapshotResponse,
    ) -> Result<Option<Committed>, ReadProblem> {
        let received = self.snapshot.take();
        self.check(response.error_code)?;
        let topic = response.topics.into_iter().next();
        let partition = topic.and_then(|topic| topic.partitions.into_iter().next());
        let (Some(partition), Some((id, received))) = (partition, received) else {
            self.leaders.on_failure();
            return Err(ReadProblem::Incomplete);
        };
        let leader = (partition.current_leader.leader_id, partition.current_leader.leader_epoch);
        let endpoint = response.node_endpoints.iter().find(|node| node.node_id == leader.0);
        let endpoint = endpoint.map(|node| address(&node.host, node.port.into()));
        self.note_leader(server, partition.error_code, leader, endpoint)?;
        let whole = self.add_chunk(id, received, partition);
        match &whole {
            Ok(_) => self.leaders.on_success(),
            Err(_) => self.leaders.on_failure(),
        }
        whole
    }

    fn add_chunk(
        &mut self,
        id: SnapshotId,
        mut received: BytesMut,
        chunk: PartitionSnapshot,
    ) -> Result<Option<Committed>, ReadProblem> {
        let PartitionSnapshot { size, position, snapshot_id, .. } = chunk;
        let bytes = chunk.unaligned_records.into_bytes();
        let is_next = (snapshot_id.end_offset, snapshot_id.epoch) == (id.end_offset, id.epoch)
            && position == received.len() as i64
            && !bytes.is_empty();
        received.extend_from_slice(&bytes);
        if !is_next || received.len() as i64 > size {
            return Err(ReadProblem::Incomplete);
        }
        if (received.len() as i64) < size {
            self.snapshot = Some((id, received));
            return Ok(None);
        }
        self.uncommitted.clear();
        self.committed = LogEnd { offset: id.end_offset, epoch: id.epoch };
        self.high_watermark = self.high_watermark.max(Some(id.end_offset));
        Ok(Some(Committed::Snapshot { id, content: received.freeze() }))
    }

    /// Checks the error code of a whole response.
    fn check(&mut self, code: i16) -> Result<(), ReadProblem> {
        match ErrorCode::from_wire(code) {
            ErrorCode::None => Ok(()),
            ErrorCode::InconsistentClusterId => {
                Err(ReadProblem::OtherCluster(self.id.cluster.clone()))
            }
            code => {
                self.leaders.on_failure();
                Err(ReadProblem::Refused(code))
            }
        }
    }

    /// Learns the leader from a response, and checks the error code of its partition.
    fn note_leader(
        &mut self,
        server: &str,
        code: i16,
        (id, epoch): (i32, i32),
        endpoint: Option<String>,
    ) -> Result<(), ReadProblem> {
        let code = ErrorCode::from_wire(code);
        // Controllers before Kafka 3.9 send no endpoints. The server that answers leads.
        let endpoint = endpoint.or_else(|| (code == ErrorCode::None).then(|| server.to_owned()));
        self.leaders.on_response(id, epoch, endpoint);
        match code {
            ErrorCode::None => Ok(()),
            ErrorCode::NotLeaderOrFollower
            | ErrorCode::FencedLeaderEpoch
            | ErrorCode::UnknownLeaderEpoch => {
                self.leaders.on_redirect();
                Err(ReadProblem::NotLeader)
            }
            code => {
                self.leaders.on_failure();
                Err(ReadProblem::Refused(code))
            }
        }
    }
}

pub(super) fn address(host: &str, port: i32) -> String {
    match host.contains(':') {
        true => format!("[{host}]:{port}"),
        false => format!("{host}:{port}"),
    }
}

#[cfg(test)]
#[path = "log_reader_tests.rs"]
mod tests;
