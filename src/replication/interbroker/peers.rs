//! Connections to the other brokers of the cluster, over the inter-broker listener.

use std::sync::Arc;
use std::time::Duration;

use klog_base::{HashMap, host_port};
use klog_net::{ConnectionError, ConnectionSettings, Link, ListenerName, RequestConnection};
use klog_os::sync::Mutex;
use klog_quorum::MetadataStore;
use klog_wire::Request;

/// Time limit of a request to another broker.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Why another broker was not reached.
#[derive(Debug, Clone, thiserror::Error)]
pub enum PeerError {
    #[error("broker {0} is not running, or has no listener for other brokers")]
    Unknown(i32),
    #[error(transparent)]
    Connection(#[from] ConnectionError),
}

/// The other brokers, each with one connection that is opened on demand.
#[derive(Debug)]
pub struct Peers {
    store: Arc<dyn MetadataStore>,
    listener: ListenerName,
    settings: ConnectionSettings,
    by_id: Mutex<HashMap<i32, Arc<Link>>>,
}

impl Peers {
    /// `listener`: `inter.broker.listener.name`.
    pub fn new(
        store: Arc<dyn MetadataStore>,
        listener: ListenerName,
        settings: ConnectionSettings,
    ) -> Peers {
        Peers { store, listener, settings, by_id: Mutex::default() }
    }

    /// Sends a request to a broker, and waits for the response.
    ///
    /// # Errors
    /// See [`PeerError`].
    pub async fn call<R: Request>(
        &self,
        broker: i32,
        request: &R,
    ) -> Result<R::Response, PeerError> {
        Ok(self.connection(broker).await?.call(request, TIMEOUT).await?)
    }

    /// The open connection to a broker, or a new one.
    ///
    /// # Errors
    /// See [`PeerError`].
    pub async fn connection(&self, broker: i32) -> Result<Arc<RequestConnection>, PeerError> {
        let address = self.address(broker).ok_or(PeerError::Unknown(broker))?;
        let new = || Arc::new(Link::new(self.settings.clone()));
        let link = self.by_id.lock().entry(broker).or_insert_with(new).clone();
        Ok(link.to(&address).await?)
    }

    /// An unfenced broker's `host:port` for other brokers.
    pub fn address(&self, broker: i32) -> Option<String> {
        let is_fenced = self.store.image().broker(broker)?.fenced;
        self.registered_address(broker).filter(|_| !is_fenced)
    }

    /// The same for a broker that may be fenced.
    pub(crate) fn registered_address(&self, broker: i32) -> Option<String> {
        let image = self.store.image();
        let at = image.broker(broker)?.end_points.iter().find(|at| self.listener.is(&at.name))?;
        Some(host_port(&at.host, at.port))
    }

    /// The settings of connections to other brokers.
    pub fn settings(&self) -> &ConnectionSettings {
        &self.settings
    }
}
