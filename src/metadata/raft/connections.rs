//! The requests under way: at most one per server. After a failure the server gets no request for a
//! short time.

use super::{Address, NodeId};

/// Identifies a request of this node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RequestId(pub u64);

#[derive(Clone, Debug)]
struct Connection {
    address: Address,
    /// The request that has no response yet, with its receiver.
    waits_for: Option<(RequestId, Option<NodeId>)>,
    /// When the next request may be sent.
    ready_at: i64,
}

#[derive(Clone, Debug)]
pub(crate) struct Connections {
    connections: Vec<Connection>,
    last_id: u64,
    request_timeout_ms: i64,
    backoff_ms: i64,
}

impl Connections {
    pub(crate) fn new(request_timeout_ms: i64, backoff_ms: i64) -> Connections {
        Connections { connections: Vec::new(), last_id: 0, request_timeout_ms, backoff_ms }
    }

    fn find(&self, address: &Address) -> Option<&Connection> {
        self.connections.iter().find(|connection| connection.address == *address)
    }

    /// When the server may get the next request.
    pub(crate) fn ready_at(&self, address: &Address) -> i64 {
        self.find(address).map_or(i64::MIN, |connection| connection.ready_at)
    }

    pub(crate) fn is_backing_off(&self, address: &Address, now: i64) -> bool {
        self.find(address).is_some_and(|it| it.waits_for.is_none() && it.ready_at > now)
    }

    /// Gives up the requests that have no response for too long.
    pub(crate) fn expire(&mut self, now: i64) {
        for connection in self.connections.iter_mut().filter(|it| it.ready_at <= now) {
            if connection.waits_for.take().is_some() {
                connection.ready_at = now + self.backoff_ms;
            }
        }
    }

    /// When no request is under way any more.
    pub(crate) fn idle_at(&self) -> i64 {
        let waiting = self.connections.iter().filter(|it| it.waits_for.is_some());
        waiting.map(|it| it.ready_at).max().unwrap_or(i64::MIN)
    }

    /// Notes a request. `receiver` is the node that has to answer, if it is known.
    pub(crate) fn sent(
        &mut self,
        address: &Address,
        receiver: Option<NodeId>,
        now: i64,
    ) -> RequestId {
        self.last_id += 1;
        let id = RequestId(self.last_id);
        self.connections.retain(|connection| connection.address != *address);
        self.connections.push(Connection {
            address: address.clone(),
            waits_for: Some((id, receiver)),
            ready_at: now + self.request_timeout_ms,
        });
        id
    }

    /// Returns the receiver of a request whose response is still expected, and its address.
    pub(crate) fn answered(&mut self, id: RequestId) -> Option<(Option<NodeId>, Address)> {
        let is_meant = |it: &Connection| it.waits_for.is_some_and(|(waiting, _)| waiting == id);
        let at = self.connections.iter().position(is_meant)?;
        let connection = self.connections.swap_remove(at);
        Some((connection.waits_for?.1, connection.address))
    }

    /// Sends the server nothing before `ready_at`, because its last response was no help.
    pub(crate) fn back_off(&mut self, address: Address, ready_at: i64) {
        self.connections.retain(|connection| connection.address != address);
        self.connections.push(Connection { address, waits_for: None, ready_at });
    }

    /// Forgets all requests: their responses belong to an earlier role.
    pub(crate) fn reset(&mut self) {
        self.connections.clear();
    }
}
