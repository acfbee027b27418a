//! Checks that an advertised address leads to its broker. Behind a port-forward, `localhost:9092`
//! may be the address of another cluster, which would get the records and the deletions.

use std::io;
use std::sync::Arc;

use super::cluster::Cluster;
use super::config::ClientConfig;
use super::error::ConnectionError;
use klog_net::RequestConnection;
use klog_wire::metadata::MetadataRequest;

pub(super) async fn check_route(
    connection: &Arc<RequestConnection>,
    config: &ClientConfig,
    cluster: &Cluster,
) -> Result<(), ConnectionError> {
    let (address, dialer) = (connection.address(), &config.security.dialer);
    let wrong = |cause: String| {
        Err(ConnectionError::Connect {
            address: address.into(),
            cause: Arc::new(io::Error::other(cause)),
        })
    };
    // With TLS, one port may lead to several brokers, by their names.
    if let Some(local) = dialer.mapped(address).filter(|_| config.security.tls.is_none()) {
        let advertised = cluster.brokers.values().map(|broker| broker.address());
        let there = advertised.filter(|it| dialer.mapped(it).unwrap_or(it) == local);
        if there.count() > 1 {
            return wrong(format!(
                "klog.address.map leads several brokers to {local}; each needs its own address"
            ));
        }
    }
    // The bootstrap servers decide which cluster is meant.
    let is_bootstrap = config.bootstrap.iter().any(|server| server == address);
    let Some(wanted) = cluster.cluster_id.as_deref().filter(|_| !is_bootstrap) else {
        return Ok(());
    };
    let request = MetadataRequest { topics: Some(Vec::new()), ..Default::default() };
    match connection.call(&request, config.request_timeout).await?.cluster_id {
        Some(found) if found != wanted => wrong(format!(
            "this advertised address leads to another cluster, {found:?} instead of {wanted:?}; \
             correct advertised.listeners, or set klog.address.map"
        )),
        _ => Ok(()),
    }
}
