use bytes::Bytes;
use bytestring::ByteString;

use crate::{Now, Ticket};

/// A member of a classic group.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct ClassicMember {
    pub id: ByteString,
    /// The `group.instance.id` of a static member (KIP-345).
    pub instance_id: Option<ByteString>,
    pub client_id: ByteString,
    pub host: ByteString,
    /// How long a rebalance waits for this member.
    pub rebalance_timeout_ms: i32,
    pub session_timeout_ms: i32,
    /// The supported assignors, by preference, each with the member's subscription.
    pub protocols: Vec<(ByteString, Bytes)>,
    pub assignment: Bytes,
    /// Session deadline. Not checked while a JoinGroup or SyncGroup of this member is pending.
    pub deadline: i64,
    /// The pending JoinGroup.
    pub joining: Option<Ticket>,
    /// The pending SyncGroup.
    pub syncing: Option<Ticket>,
}

impl ClassicMember {
    pub(crate) fn supports(&self, protocol: &str) -> bool {
        self.protocols.iter().any(|(name, _)| &**name == protocol)
    }

    /// The member's subscription for this protocol.
    pub(crate) fn metadata(&self, protocol: &str) -> Bytes {
        let found = self.protocols.iter().find(|(name, _)| &**name == protocol);
        found.map(|(_, metadata)| metadata.clone()).unwrap_or_default()
    }

    pub(crate) fn renew_session(&mut self, now: Now) {
        self.deadline = now.after(i64::from(self.session_timeout_ms));
    }

    /// A member that waits for a reply sends no heartbeats.
    pub(crate) fn awaits_reply(&self) -> bool {
        self.joining.is_some() || self.syncing.is_some()
    }
}
