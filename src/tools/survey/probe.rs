//! Examines single addresses, without a connection to any address that they advertise.

use std::time::Duration;

use klog_base::Order as _;
use klog_client::{Admin, Client, ClientConfig, ClientError, ClusterDescription, ConnectionError};

pub use super::certificates::Certificate;
use super::{at_once, certificates};

/// The answer of one address.
#[derive(Clone)]
pub struct Probe {
    pub address: String,
    pub cluster: Result<ClusterDescription, ClientError>,
    /// Empty if the client or the listener has no TLS.
    pub chain: Vec<Certificate>,
}

impl Probe {
    pub fn cluster_id(&self) -> Option<&str> {
        self.cluster.as_ref().ok().map(|cluster| cluster.cluster_id.as_str())
    }

    /// The failure of the connection, if that is why the address did not describe its cluster.
    pub fn connection_error(&self) -> Option<&ConnectionError> {
        match self.cluster.as_ref().err()? {
            ClientError::Unreachable { cause, .. } => cause.as_ref(),
            ClientError::Connection(cause) => Some(cause),
            _ => None,
        }
    }
}

/// Probes all addresses at the same time; the results are in the order of `addresses`.
pub async fn probe(config: &ClientConfig, addresses: &[String]) -> Vec<Probe> {
    let probes = addresses.iter().enumerate().map(|(at, address)| {
        let probing = probe_one(config.clone(), address.clone());
        async move { (at, probing.await) }
    });
    let mut probes = at_once(probes).await;
    probes.order_by_key(|(at, _)| *at);
    probes.into_iter().map(|(_, probe)| probe).collect()
}

async fn probe_one(config: ClientConfig, address: String) -> Probe {
    let (has_tls, within) = (config.security.tls.is_some(), config.connect_timeout);
    let dialer = config.security.dialer.clone();
    let config = ClientConfig {
        bootstrap: vec![address.clone()],
        broker_address: Some(address.clone()),
        // No retries: the first failure is the finding.
        api_timeout: Duration::ZERO,
        ..config
    };
    let cluster = async { Admin::new(&Client::connect(config).await?).describe_cluster().await };
    let chain = async {
        match has_tls {
            true => tokio::time::timeout(within, certificates::chain(&dialer, &address)).await.ok(),
            false => None,
        }
    };
    let (cluster, chain) = tokio::join!(cluster, chain);
    Probe { address, cluster, chain: chain.unwrap_or_default() }
}
