//! Serves connections: accepts them, logs clients in, keeps their requests in order, and limits their
//! memory and their rates. A [`Service`] answers the requests. The server trusts no bytes from a socket.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod authentication;
mod connection;
mod dispatched;
pub mod endpoints;
mod heavy_pool;
pub mod listener_tls;
pub mod loggers;
mod node_links;
mod origin;
mod quotas;
pub mod reply;
pub mod request_stats;
mod responses;
pub mod self_check;
mod time_slice;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

pub use self::authentication::{
    Admitted, BrokerAccounts, LOGIN_TIME, LoginError, Proof, SaslListeners, Session, sasl_listeners,
};
pub use self::dispatched::{Dispatched, Refusal};
pub use self::endpoints::controller_endpoint;
pub use self::listener_tls::{ListenerTlsError, SecuredListener};
pub use self::loggers::{LevelError, Loggers};
pub use self::node_links::NodeLinks;
pub use self::origin::Origin;
pub use self::quotas::{RequestQuota, time_polls};
pub use self::reply::{Answer, Reply};
pub use self::request_stats::{ApiStats, CloseReason};
pub use self::self_check::SelfRefusal;

use self::authentication::TokenLogins;
use self::heavy_pool::HeavyPool;
use self::quotas::{Admission, ClientQuotas, ConnectionRates};
use self::request_stats::RequestStats;
use klog_config::BrokerConfig;
use klog_image::effective_config;
use klog_net::{
    Connection, ConnectionLimits, DescriptorLimits, Listener, ListenerName, LogRateLimiter,
    MemoryPool, raise_descriptor_limit, split_descriptors,
};
use klog_os::Os;
use klog_os::event_loops::Seat;
use klog_quorum::MetadataStore;

/// The longest wait for connections to end at a shutdown.
const CONNECTIONS_TIMEOUT: Duration = Duration::from_secs(5);

/// Serves the requests of a [`Server`].
pub trait Service: Send + Sync + 'static {
    fn server(&self) -> &Server;

    /// Decodes a frame and calls the request's handler.
    ///
    /// # Errors
    /// The reason to close the connection.
    fn dispatch(self: &Arc<Self>, origin: Origin, frame: Bytes) -> Result<Dispatched, Refusal>;

    fn disconnected(&self, peer: SocketAddr);
}

#[derive(Debug)]
pub struct Server {
    pub(crate) config: Arc<BrokerConfig>,
    pub(crate) os: Os,
    pub(crate) store: Arc<dyn MetadataStore>,
    pub sasl: SaslListeners,
    pub token_logins: Arc<TokenLogins>,
    pub secured_listeners: Vec<SecuredListener>,
    pub connection_limits: Arc<ConnectionLimits>,
    connection_rates: ConnectionRates,
    pub quotas: Arc<ClientQuotas>,
    pub request_stats: Arc<RequestStats>,
    pub request_memory: MemoryPool,
    pub heavy_pool: HeavyPool,
    /// Limits the log lines that clients cause.
    pub log_limiter: LogRateLimiter,
    accepting: CancellationToken,
    connections: TaskTracker,
}

impl Server {
    pub fn new(
        (config, os): (Arc<BrokerConfig>, Os),
        store: Arc<dyn MetadataStore>,
        (sasl, secured_listeners): (SaslListeners, Vec<SecuredListener>),
        connection_limits: Arc<ConnectionLimits>,
    ) -> Server {
        let quotas = ClientQuotas::new(&config);
        Server {
            token_logins: Arc::new(TokenLogins::new(config.token_secret.clone())),
            connection_rates: ConnectionRates::new(&config, &quotas),
            request_stats: RequestStats::new(),
            request_memory: MemoryPool::new(usize::try_from(config.queued_request_bytes).ok()),
            heavy_pool: HeavyPool::new(),
            log_limiter: LogRateLimiter::default(),
            accepting: CancellationToken::new(),
            connections: TaskTracker::new(),
            config,
            os,
            store,
            sasl,
            secured_listeners,
            connection_limits,
            quotas,
        }
    }

    /// Whether a listener is for the nodes of the cluster.
    pub fn is_for_controller(&self, listener: &ListenerName) -> bool {
        self.config.controller_sockets.iter().any(|socket| listener.is(&socket.name))
    }

    /// Applies the quotas and connection limits of the newest metadata, as far as the file
    /// descriptors suffice.
    pub fn apply_limits(&self) {
        self.quotas.refresh(|| self.store.image());
        let config = effective_config(&self.config, &self.store.image());
        let wanted =
            DescriptorLimits { connections: config.max_connections, files: config.open_files };
        let connections = split_descriptors(raise_descriptor_limit(), wanted).connections;
        self.connection_limits.set(connections, config.max_connections_per_ip);
        self.connection_rates.set_limits(&config);
    }

    /// Accepts no more connections, and reads no more requests.
    pub fn close(&self) {
        self.accepting.cancel();
        self.connections.close();
    }

    /// Waits for the last responses after [`Server::close`].
    pub async fn drained(&self) {
        if tokio::time::timeout(CONNECTIONS_TIMEOUT, self.connections.wait()).await.is_err() {
            tracing::warn!("some clients did not read their last responses within 5 s");
        }
        self.heavy_pool.stop().await;
    }
}

/// Serves the connections of a listener until the server closes.
pub fn serve_listener(service: &Arc<impl Service>, listener: Arc<Listener>) {
    let (server, service) = (service.server(), service.clone());
    let accept = server.accepting.clone().run_until_cancelled_owned(async move {
        let Server { connections, connection_rates, accepting, .. } = service.server();
        loop {
            let connection = listener.accept().await;
            let admission = match service.server().is_for_controller(connection.listener()) {
                true => Admission::Accepted,
                false => connection_rates.admit(connection.listener(), connection.peer().ip()),
            };
            if let Admission::Refused(pause) = admission {
                klog_os::spawn(connections.track_future(drop_after(
                    pause,
                    connection,
                    accepting.clone(),
                )));
                continue;
            }
            Seat::spawn(|seat| {
                connections.track_future(connection::serve(service.clone(), connection, seat))
            });
            if let Admission::AcceptedBeforePause(pause) = admission {
                tokio::time::sleep(pause).await;
            }
            // Open connections get their turn between the new ones of a flood.
            tokio::task::yield_now().await;
        }
    });
    klog_os::spawn(server.connections.track_future(accept));
}

/// Closes a connection later, so that its client does not try again at once.
async fn drop_after(pause: Duration, connection: Connection, stop: CancellationToken) {
    let _ = tokio::time::timeout(pause, stop.cancelled()).await;
    drop(connection);
}
