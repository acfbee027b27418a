//! Requests and responses between the nodes of the quorum, without what the state machine does not
//! need: API versions, topic names, the cluster id.

use std::sync::Arc;

use bytes::Bytes;
use bytestring::ByteString;

use super::log_summary::LogEnd;
use super::voters::ReplicaKey;
use klog_base::{ErrorCode, LeaderEpoch, Offset};
use klog_record::control::Voter;

pub type NodeId = i32;

/// The listeners of a node: name, host, port.
pub type Endpoints = Vec<(String, String, u16)>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Address {
    pub host: ByteString,
    pub port: u16,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Request {
    Vote(Vote),
    BeginQuorumEpoch {
        leader: NodeId,
        epoch: LeaderEpoch,
        endpoints: Arc<Endpoints>,
        /// The receiver, if the sender knows it.
        voter: Option<ReplicaKey>,
    },
    EndQuorumEpoch {
        leader: NodeId,
        epoch: LeaderEpoch,
        endpoints: Arc<Endpoints>,
        /// The voters that should begin an election, the first one at once.
        preferred: Vec<ReplicaKey>,
    },
    Fetch(Fetch),
    FetchSnapshot(FetchSnapshot),
    AddVoter {
        voter: Voter,
        /// Answer once the new voters are committed; else after the append.
        ack_when_committed: bool,
        /// See [`super::Settings::joins_in_pairs`]. Apache Kafka's leaders ignore it.
        in_pairs: bool,
    },
    RemoveVoter(ReplicaKey),
    UpdateVoter {
        epoch: LeaderEpoch,
        voter: Voter,
    },
    /// Asks a node for the range of its kraft.version.
    ApiVersions,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Vote {
    pub candidate: ReplicaKey,
    /// The candidate's epoch. A pre-vote is about the next one.
    pub epoch: LeaderEpoch,
    /// The end of the candidate's log.
    pub last: LogEnd,
    pub pre_vote: bool,
    /// The receiver, if the sender knows it.
    pub voter: Option<ReplicaKey>,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Fetch {
    pub replica: ReplicaKey,
    pub epoch: LeaderEpoch,
    /// The end of the replica's log. All records before it are on the replica's disk.
    pub last: LogEnd,
    /// The high watermark that the replica knows; the maximum if the request has none.
    pub high_watermark: Offset,
    pub max_wait_ms: i64,
    pub max_bytes: i32,
}

#[derive(Clone, PartialEq, Debug)]
pub struct FetchSnapshot {
    pub replica: ReplicaKey,
    pub epoch: LeaderEpoch,
    pub snapshot: LogEnd,
    pub position: u64,
    pub max_bytes: i32,
}

/// A response, with the sender's view of the quorum.
#[derive(Clone, PartialEq, Debug)]
pub struct Response {
    pub error: ErrorCode,
    pub epoch: LeaderEpoch,
    pub leader: Option<NodeId>,
    /// The leader's listeners, as far as the sender told them.
    pub endpoints: Arc<Endpoints>,
    pub body: Body,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Body {
    /// Of an error, and of APIs whose responses have no further content.
    Empty,
    Vote {
        granted: bool,
    },
    Fetch {
        /// `None` until the leader has committed a record of its own epoch.
        high_watermark: Option<Offset>,
        log_start: Offset,
        fetched: Fetched,
    },
    FetchSnapshot(Chunk),
    /// The lowest and highest kraft.version of a node.
    ApiVersions(Option<(i16, i16)>),
}

#[derive(Clone, PartialEq, Debug)]
pub enum Fetched {
    /// Batches, unchecked.
    Records(Bytes),
    /// The follower has records that the leader does not have.
    Diverging(LogEnd),
    /// The leader deleted the records, but has this snapshot.
    Snapshot(LogEnd),
}

/// A part of a snapshot's file.
#[derive(Clone, PartialEq, Debug)]
pub struct Chunk {
    pub snapshot: LogEnd,
    /// The size of the whole file.
    pub size: u64,
    pub position: u64,
    pub bytes: Bytes,
}

impl Response {
    /// The leader's high watermark, if this answers a fetch.
    pub fn high_watermark(&self) -> Option<Offset> {
        match self.body {
            Body::Fetch { high_watermark, .. } if self.error == ErrorCode::None => high_watermark,
            _ => None,
        }
    }
}
