//! Notices that a broker's process has ended, long before its session does: the connection of its
//! heartbeats is closed, and nothing listens at its addresses any more. A new active controller looks at
//! all brokers at once. Without these hints, sessions still end.
//!
//! A firewall refuses connections too. So a refusal counts only from a process that this controller has
//! reached before.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::AsyncReadExt as _;
use tokio::time::{sleep, timeout};

use super::{Controller, fence_expired};
use klog_image::records::nodes::RegisterBrokerRecord;
use klog_os::{Instant, Socket};
use klog_quorum::MetadataStore;
use klog_wire::broker_registration::BrokerRegistrationRequest;

/// A machine that is down refuses no connection. That is for `lost_machines.rs`.
const TIMEOUT: Duration = Duration::from_millis(200);
const REACHED_WITHIN: Duration = Duration::from_secs(5);
/// The number of attempts at an address that closes each connection, and the pause in between.
const ATTEMPTS: usize = 50;
const PAUSE: Duration = Duration::from_millis(5);

impl Controller {
    /// Notes the connection of a broker's heartbeats.
    pub fn heard_from(&self, broker: i32, connection: SocketAddr) {
        self.heartbeat_connections.lock().insert(broker, connection);
        self.heard_at.lock().insert(broker, Instant::now());
    }

    /// Whether a process with this id keeps a connection for its heartbeats.
    pub fn hears_from(&self, broker: i32) -> bool {
        self.heartbeat_connections.lock().contains_key(&broker)
    }

    /// The time since this controller's last heartbeat of a broker.
    pub fn silence_of(&self, broker: i32) -> Option<Duration> {
        self.heard_at.lock().get(&broker).map(Instant::elapsed)
    }

    /// A connection to this controller was closed.
    pub fn disconnected(self: &Arc<Controller>, connection: SocketAddr) {
        let mut connections = self.heartbeat_connections.lock();
        let found = connections.iter().find(|(_, known)| **known == connection);
        let Some(broker) = found.map(|(broker, _)| *broker) else { return };
        connections.remove(&broker);
        if self.is_active() && !self.tasks.is_stopping() {
            self.tasks.spawn(probe(self.clone(), broker));
        }
    }

    /// Whether a process takes the place of the one that was registered before: it listens at the same
    /// addresses, and the other one sends no heartbeats.
    pub fn replaces(&self, request: &BrokerRegistrationRequest) -> bool {
        let image = self.store.image();
        let Some(known) = image.broker(request.broker_id) else { return false };
        let has_all = known.end_points.iter().all(|at| {
            request.listeners.iter().any(|new| (&new.host, new.port) == (&at.host, at.port))
        });
        has_all && !known.end_points.is_empty() && !self.hears_from(request.broker_id)
    }

    /// Whether this controller has connected to the registered process of a broker.
    pub(super) fn has_reached(&self, broker: &RegisterBrokerRecord) -> bool {
        self.reached.lock().get(&broker.broker_id) == Some(&broker.broker_epoch)
    }

    /// Looks at all brokers.
    pub(super) fn probe_all(self: &Arc<Controller>) {
        for broker in self.store.image().brokers().filter(|broker| !broker.fenced) {
            self.tasks.spawn(probe(self.clone(), broker.broker_id));
        }
    }
}

/// Connects once to each process of a broker. Its sockets are bound before it registers.
pub(crate) async fn reach_all(controller: Arc<Controller>) {
    let (mut changes, mut tried) = (controller.store.changes(), BTreeMap::new());
    loop {
        for broker in controller.store.image().brokers().filter(|broker| !broker.fenced) {
            if tried.insert(broker.broker_id, broker.broker_epoch) != Some(broker.broker_epoch) {
                controller.tasks.spawn(reach(controller.clone(), broker.clone()));
            }
        }
        if changes.changed().await.is_err() {
            return;
        }
    }
}

async fn reach(controller: Arc<Controller>, broker: RegisterBrokerRecord) {
    for at in &broker.end_points {
        if let Ok(Ok(_)) = timeout(REACHED_WITHIN, Socket::connect_host(&at.host, at.port)).await {
            let mut reached = controller.reached.lock();
            let epoch = reached.entry(broker.broker_id).or_default();
            *epoch = broker.broker_epoch.max(*epoch);
            return;
        }
    }
}

async fn probe(controller: Arc<Controller>, id: i32) {
    let image = controller.store.image();
    let Some(broker) = image.broker(id).filter(|broker| !broker.fenced) else { return };
    if controller.has_reached(broker) && is_gone(broker).await {
        controller.with_sessions(|sessions, _, _| sessions.end(id));
        fence_expired(&controller, "its process has ended").await;
    }
}

/// Whether each of the broker's addresses refuses connections.
async fn is_gone(broker: &RegisterBrokerRecord) -> bool {
    for endpoint in &broker.end_points {
        if accepts(&endpoint.host, endpoint.port).await {
            return false;
        }
    }
    !broker.end_points.is_empty()
}

/// A process that is ending may still accept a connection, but not keep it. So does a broker with too
/// many connections, though for longer.
async fn accepts(host: &str, port: u16) -> bool {
    for _ in 0..ATTEMPTS {
        match timeout(TIMEOUT, Socket::connect_host(host, port)).await {
            Ok(Ok(mut connection)) => {
                if timeout(TIMEOUT, connection.read_u8()).await.is_err() {
                    return true;
                }
            }
            Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => return false,
            _ => return true,
        }
        sleep(PAUSE).await;
    }
    true
}
