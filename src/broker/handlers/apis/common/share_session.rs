//! The shared parts of ShareFetch and ShareAcknowledge: the session, and acknowledgements.

use std::pin::Pin;
use std::sync::Arc;

use bytestring::ByteString;

use crate::authorization::Access;
use crate::table::SHARE_TOPIC;
use klog_base::{ErrorCode, TopicId};
use klog_coordinator::{SessionFetch, SharePartition, ShareSession};
use klog_dispatch::leader_hints::LeaderHints;
use klog_dispatch::{Call, Node};
use klog_net::ListenerName;
use klog_share::{AckType, ack_ranges};
use klog_wire::Request;

/// The session epoch of a member's last request.
pub const CLOSE: i32 = -1;

pub type PartitionId = (TopicId, i32);

/// Acknowledgements that are being stored.
pub type Storing = Pin<Box<dyn Future<Output = Result<(), ErrorCode>> + Send>>;

/// A request of a member.
pub struct MemberCall {
    pub node: Arc<Node>,
    pub session: ShareSession,
    /// A session has partitions that the request does not name, so the handler checks the topics.
    access: Option<Access>,
    listener: ListenerName,
    pub hints: LeaderHints,
}

impl MemberCall {
    /// # Errors
    /// UNSUPPORTED_VERSION without `share.version`; those of the session.
    pub fn new<R: Request>(
        call: &Call<R>,
        ids: [&Option<ByteString>; 2],
        epoch: i32,
        fetch: Option<SessionFetch>,
    ) -> Result<MemberCall, ErrorCode> {
        let Call { node, origin, version, .. } = call;
        if !node.groups.has_share_groups() {
            return Err(ErrorCode::UnsupportedVersion);
        }
        let [group, member] = ids.map(|id| id.as_deref().unwrap_or_default());
        Ok(MemberCall {
            session: node.shares.session((group, member), (origin.peer, epoch), fetch)?,
            access: Access::new::<R>(node, origin, *version),
            listener: origin.listener.clone(),
            hints: LeaderHints::default(),
            node: node.clone(),
        })
    }

    pub fn partition(&self, id: PartitionId) -> Result<Arc<SharePartition>, ErrorCode> {
        if let Some(access) = &self.access {
            access.check_topic(SHARE_TOPIC, true, "", id.0)?;
        }
        self.node.shares.partition(&self.session, id)
    }

    /// Applies the acknowledgements of a partition now.
    pub fn acknowledge<'a>(
        &self,
        id: PartitionId,
        batches: impl Iterator<Item = (i64, i64, &'a [i8])>,
        is_renewal: bool,
    ) -> Storing {
        let acks = ack_ranges(batches, is_renewal).and_then(|acks| {
            let is_allowed =
                self.session.config.may_renew || acks.iter().all(|it| it.kind != AckType::Renew);
            is_allowed.then_some(acks).ok_or(ErrorCode::InvalidRecordState)
        });
        match acks.and_then(|acks| self.partition(id)?.acknowledge(&self.session.member, &acks)) {
            Ok(stored) => Box::pin(stored),
            Err(code) => Box::pin(std::future::ready(Err(code))),
        }
    }

    /// With `are_unused`, the delivery of the records that the member still holds does not count.
    pub fn close(&self, are_unused: bool) {
        self.node.shares.close(&self.session.group, &self.session.member, are_unused);
    }

    /// The leader and its epoch, for a member that has asked another broker; else zeros.
    pub fn leader(&mut self, (topic, partition): PartitionId, codes: &[i16]) -> (i32, i32) {
        let has_moved = codes.contains(&ErrorCode::NotLeaderOrFollower.to_wire());
        let find = || self.hints.leader(&self.node, &self.listener, (topic, ""), partition);
        has_moved.then(find).map_or((0, 0), |found| found.unwrap_or((-1, -1)))
    }
}
