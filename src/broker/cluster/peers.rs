//! Connections to the other brokers of the cluster, over the inter-broker listener.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::broker::endpoints::endpoint;
use crate::net::{ConnectionError, ConnectionSettings, ListenerName, RequestConnection};
use crate::quorum::MetadataStore;
use crate::wire::Request;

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
    by_id: Mutex<HashMap<i32, Arc<Peer>>>,
}

#[derive(Debug)]
struct Peer {
    address: String,
    /// Locked while connecting: one caller connects, the others wait for the result.
    connection: tokio::sync::Mutex<Option<Arc<RequestConnection>>>,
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
        let peer = {
            let mut by_id = self.by_id.lock();
            let known = by_id.get(&broker).filter(|peer| peer.address == address).cloned();
            let new = || Peer { address: address.clone(), connection: Default::default() };
            let peer = known.unwrap_or_else(|| Arc::new(new()));
            by_id.insert(broker, peer.clone());
            peer
        };
        let mut connection = peer.connection.lock().await;
        if let Some(open) = connection.as_ref().filter(|connection| connection.is_open()) {
            return Ok(open.clone());
        }
        let opened = RequestConnection::open(&peer.address, &self.settings).await?;
        *connection = Some(opened.clone());
        Ok(opened)
    }

    /// An unfenced broker's `host:port` for other brokers.
    pub fn address(&self, broker: i32) -> Option<String> {
        let is_fenced = self.store.image().broker(broker)?.fenced;
        self.registered_address(broker).filter(|_| !is_fenced)
    }

    /// The same for a broker that may be fenced.
    pub fn registered_address(&self, broker: i32) -> Option<String> {
        let image = self.store.image();
        let at = endpoint(image.broker(broker)?, &self.listener)?;
        Some(match at.host.contains(':') {
            true => format!("[{}]:{}", at.host, at.port),
            false => format!("{}:{}", at.host, at.port),
        })
    }

    /// The settings of connections to other brokers.
    pub fn settings(&self) -> &ConnectionSettings {
        &self.settings
    }
}
