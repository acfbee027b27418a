//! A controller's part in a fork of the history: it begins a generation when it leads from a copy,
//! and does not answer the leader of an older one.

use super::member::Member;
use crate::published::ParentCalls;
use klog_base::{Offset, Protection, TopicId};
use klog_image::{Fork, Generation, Image, MetadataRecord};
use klog_os::{Os, steady_ms};
use klog_raft::Request;

/// The facts of this node that each fork needs.
#[derive(Clone, Debug)]
pub(crate) struct Origin {
    pub cluster_id: String,
    pub is_single_node: bool,
    /// The id of the cluster that this one is a copy of.
    pub copy_of: Option<String>,
}

impl Origin {
    /// A fork in this epoch of the quorum, after `offset` records of the parent.
    pub(crate) fn fork(&self, os: &Os, epoch: i32, offset: Offset) -> Fork {
        let generation = Generation {
            id: TopicId(os.random_id()),
            parent: TopicId::ZERO,
            forked_at: os.clock.now(),
            offset: offset.get(),
            epoch,
            cluster_id: self.cluster_id.clone(),
        };
        Fork { generation, is_single_node: self.is_single_node, is_copy: self.copy_of.is_some() }
    }
}

impl Member {
    /// The records of a fork, if this new leader's directory is a copy. `image` has the first records
    /// of its term.
    pub(super) fn fork_if_copy(&self, image: &Image) -> Vec<MetadataRecord> {
        let Some(leader) = self.raft.leader().filter(|_| self.memory.is_copy()) else {
            return Vec::new();
        };
        let fork = self.origin.fork(&self.os, self.raft.epoch().get(), leader.epoch_start());
        tracing::info!(
            generation = %fork.generation.id,
            "the metadata are recovered or from a copy: beginning a generation with new producer ids"
        );
        fork.records(image)
    }

    /// Whether the request is from a leader of the parent, which counts this node among its voters.
    /// An answer would tell it of this branch's epoch, and end its quorum.
    pub(super) fn is_call_of_parent(&mut self, request: &Request) -> bool {
        let Request::BeginQuorumEpoch { leader, epoch, .. } = request else { return false };
        let is_older = self.image.generation().is_some_and(|own| epoch.get() < own.epoch);
        if !is_older || Protection::Branches.is_off() {
            return false;
        }
        let (now, mut calls) = (steady_ms(), self.published.parent_calls.lock());
        let recent = calls.filter(|calls| now - calls.last_ms <= self.fetch_timeout_ms);
        let first_ms = recent.map_or(now, |calls| calls.first_ms);
        *calls = Some(ParentCalls { leader: *leader, first_ms, last_ms: now });
        true
    }
}
