//! Binds the listeners of a node.

use std::net::SocketAddr;
use std::sync::Arc;

use super::start_error::StartError;
use klog_config::{BrokerConfig, Listener as Address, Topology};
use klog_connections::{SecuredListener, listener_tls};
use klog_dispatch::blocking_or_panic;
use klog_net::{BindError, ConnectionLimits, Listener};
use klog_os::Os;

pub(crate) struct Sockets {
    pub clients: Vec<Arc<Listener>>,
    pub controllers: Vec<Arc<Listener>>,
    /// The first address of each listener for clients; on a node without a broker, for controllers.
    pub addresses: Vec<SocketAddr>,
    pub secured: Vec<SecuredListener>,
    pub limits: Arc<ConnectionLimits>,
}

impl Sockets {
    pub(crate) async fn bind(config: &Arc<BrokerConfig>, os: &Os) -> Result<Sockets, StartError> {
        let limits = ConnectionLimits::new(config.max_connections, config.max_connections_per_ip);
        let (shared, now) = (config.clone(), os.clock.now());
        let secured = blocking_or_panic(move || listener_tls::load(&shared, now)).await?;
        let bind = |addresses: &[Address]| -> Result<Vec<Vec<Listener>>, BindError> {
            let tls = |at: &Address| secured.iter().find(|it| it.name == at.name).map(|it| &it.tls);
            addresses
                .iter()
                .map(|at| {
                    Listener::bind(&at.name, &at.host, at.port, tls(at), config.backlog, &limits)
                })
                .collect()
        };
        let clients = bind(&client_addresses(config))?;
        let controllers = bind(&config.controller_sockets)?;
        let own =
            if config.topology() == Topology::ControllerOnly { &controllers } else { &clients };
        let addresses = own.iter().filter_map(|it| it.first()?.local_addr().ok()).collect();
        let [clients, controllers] =
            [clients, controllers].map(|it| it.into_iter().flatten().map(Arc::new).collect());
        Ok(Sockets { clients, controllers, addresses, secured, limits })
    }
}

/// The addresses to bind for clients. The default listener advertises 127.0.0.1, but most clients are
/// given `localhost`, which may resolve to `::1`.
fn client_addresses(config: &BrokerConfig) -> Vec<Address> {
    let mut addresses = config.listeners.clone();
    if config.is_default("listeners") {
        addresses.iter_mut().for_each(|address| address.host = "localhost".into());
    }
    addresses
}
