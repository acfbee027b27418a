//! The file `quorum-state`: the newest epoch of a node, its leader, and the node's vote. The voters
//! of a quorum with kraft.version 1 are in the log (KIP-853), so the file has two versions.

use serde::{Deserialize, Serialize};

use super::messages::NodeId;
use super::voters::ReplicaKey;
use klog_base::{LeaderEpoch, TopicId};

/// What a node must not forget: with it, no node votes twice in an epoch.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ElectionState {
    pub epoch: LeaderEpoch,
    pub leader: Option<NodeId>,
    /// The candidate that got this node's vote.
    pub voted: Option<ReplicaKey>,
}

#[derive(Debug, thiserror::Error)]
pub enum QuorumStateError {
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    /// A later Kafka has written the file. Ignoring it could repeat a vote.
    #[error("unknown data version {0}")]
    Version(i16),
    #[error("the leader epoch is {0}")]
    Epoch(i32),
    #[error("directory id {0:?} is not valid")]
    Directory(String),
}

/// The fields of both versions, in Kafka's order.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct File {
    /// Always empty, as in Kafka.
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster_id: Option<String>,
    leader_id: NodeId,
    leader_epoch: i32,
    voted_id: NodeId,
    #[serde(skip_serializing_if = "Option::is_none")]
    voted_directory_id: Option<String>,
    /// Unused.
    #[serde(skip_serializing_if = "Option::is_none")]
    applied_offset: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    current_voters: Option<Vec<VoterId>>,
    #[serde(rename = "data_version")]
    data_version: i16,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct VoterId {
    voter_id: NodeId,
}

impl ElectionState {
    /// Reads the file.
    ///
    /// # Errors
    /// See [`QuorumStateError`]. The node must not start then.
    pub fn parse(json: &[u8]) -> Result<ElectionState, QuorumStateError> {
        let file: File = serde_json::from_slice(json)?;
        if !(0..=1).contains(&file.data_version) {
            return Err(QuorumStateError::Version(file.data_version));
        }
        let directory = match file.voted_directory_id {
            None => TopicId::ZERO,
            Some(text) => TopicId::parse(&text).ok_or(QuorumStateError::Directory(text))?,
        };
        let known = |id: NodeId| (id >= 0).then_some(id);
        let epoch = LeaderEpoch::from_wire(file.leader_epoch);
        Ok(ElectionState {
            epoch: epoch.ok_or(QuorumStateError::Epoch(file.leader_epoch))?,
            leader: known(file.leader_id),
            voted: known(file.voted_id).map(|id| ReplicaKey { id, directory }),
        })
    }

    /// The fixed voters that the file names; `None` with kraft.version 1.
    pub fn fixed_voters(json: &[u8]) -> Option<Vec<NodeId>> {
        let voters = serde_json::from_slice::<File>(json).ok()?.current_voters?;
        Some(voters.iter().map(|voter| voter.voter_id).collect())
    }

    /// The file's content. `voters` are written with kraft.version 0 only.
    ///
    /// # Errors
    /// None that is known; serde_json declares one.
    pub fn to_json(
        &self,
        kraft_version: i16,
        voters: impl IntoIterator<Item = NodeId>,
    ) -> Result<Vec<u8>, QuorumStateError> {
        let is_static = kraft_version == 0;
        let directory = self.voted.map_or(TopicId::ZERO, |voted| voted.directory);
        let voters = || voters.into_iter().map(|voter_id| VoterId { voter_id }).collect();
        let file = File {
            cluster_id: is_static.then(String::new),
            leader_id: self.leader.unwrap_or(-1),
            leader_epoch: self.epoch.get(),
            voted_id: self.voted.map_or(-1, |voted| voted.id),
            voted_directory_id: (!is_static).then(|| directory.to_string()),
            applied_offset: is_static.then_some(0),
            current_voters: is_static.then(voters),
            data_version: i16::from(!is_static),
        };
        Ok(serde_json::to_vec(&file)?)
    }
}
