//! The addresses at which clients reach the brokers. A response names the endpoints of the listener
//! that its request came through: clients of one listener may be in a network that cannot reach the
//! others.

use std::net::SocketAddr;

use klog_config::{BrokerConfig, Listener as Address, SecurityProtocol};
use klog_image::records::nodes::{BrokerEndpoint, RegisterBrokerRecord};
use klog_net::ListenerName;

/// A broker's endpoint for clients of a listener; `None` if it has none.
pub fn endpoint<'a>(
    broker: &'a RegisterBrokerRecord,
    listener: &ListenerName,
) -> Option<&'a BrokerEndpoint> {
    broker.end_points.iter().find(|endpoint| listener.is(&endpoint.name))
}

/// The endpoints that a broker advertises, one per listener: the address in `advertised.listeners`,
/// else the listener's own. Port 0 is replaced by the port that the listener got in `bound`.
pub fn advertised(config: &BrokerConfig, bound: &[SocketAddr]) -> Vec<BrokerEndpoint> {
    let mut endpoints = Vec::with_capacity(config.listeners.len());
    for (listener, bound) in config.listeners.iter().zip(bound) {
        let name = ListenerName::new(&listener.name);
        let configured = match (&*config.listeners, &*config.advertised_listeners) {
            // `--advertise` gives an address without a listener name.
            ([_], [only]) => Some(only),
            (_, advertised) => advertised.iter().find(|configured| name.is(&configured.name)),
        };
        let Address { host, port, .. } = configured.unwrap_or(listener);
        if is_unspecified(host) {
            tracing::warn!(
                listener = listener.name,
                "clients of this listener find no broker: it listens on all addresses, and advertised.listeners has no address for it"
            );
            continue;
        }
        endpoints.push(BrokerEndpoint {
            name: listener.name.as_str().into(),
            host: host.as_str().into(),
            port: if *port == 0 { bound.port() } else { *port },
            security_protocol: config.protocol_of(listener).map_or(0, SecurityProtocol::to_wire),
            ..Default::default()
        });
    }
    endpoints
}

/// Whether a host stands for all addresses of a machine.
pub fn is_unspecified(host: &str) -> bool {
    matches!(host, "" | "0.0.0.0" | "::")
}

/// The address at which other nodes find this one. `bound` is the address of the first controllers'
/// listener.
pub fn controller_endpoint(config: &BrokerConfig, bound: SocketAddr) -> Option<BrokerEndpoint> {
    let listener = config.controller_sockets.first()?;
    let advertised = config.advertised_controllers.iter().find(|at| at.name == listener.name);
    let at = advertised.unwrap_or(listener);
    Some(BrokerEndpoint {
        name: listener.name.as_str().into(),
        host: controller_host(config, listener).into(),
        port: if at.port == 0 { bound.port() } else { at.port },
        ..Default::default()
    })
}

/// The host under which other nodes know a listener for controllers.
pub(crate) fn controller_host<'a>(config: &'a BrokerConfig, listener: &'a Address) -> &'a str {
    let advertised = config.advertised_controllers.iter().find(|at| at.name == listener.name);
    let as_voter = config.quorum.voters.iter().filter(|(id, ..)| *id == config.node_id);
    let for_clients = config.advertised_listeners.iter().map(|at| &at.host);
    let own = [&advertised.unwrap_or(listener).host].into_iter();
    let mut hosts = own.chain(as_voter.map(|(_, host, _)| host)).chain(for_clients);
    // Without an address to advertise, only nodes on this machine find the controller.
    hosts.find(|host| !is_unspecified(host)).map_or("localhost", |host| host)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn advertise(listeners: &str, advertised: &str) -> Vec<String> {
        let parse = |text: &str| match text {
            "" => Vec::new(),
            text => Address::parse_all(text).unwrap(),
        };
        let config = BrokerConfig {
            listeners: parse(listeners),
            advertised_listeners: parse(advertised),
            ..BrokerConfig::default()
        };
        let bound: Vec<SocketAddr> =
            (1..=config.listeners.len()).map(|at| ([127, 0, 0, 1], at as u16).into()).collect();
        let endpoints = super::advertised(&config, &bound);
        endpoints.iter().map(|at| format!("{}://{}:{}", at.name, at.host, at.port)).collect()
    }

    #[test]
    fn listener_is_advertised_as_configured_or_as_itself() {
        assert_eq!(advertise("A://a:9092,B://b:0", ""), ["A://a:9092", "B://b:2"]);
        assert_eq!(
            advertise("A://0.0.0.0:9092,B://b:9093", "b://outside:0,A://inside:19092"),
            ["A://inside:19092", "B://outside:2"]
        );
        assert_eq!(
            advertise("A://a:9092,B://b:9093", "A://inside:1"),
            ["A://inside:1", "B://b:9093"]
        );
        assert_eq!(advertise("A://a:9092", "outside:1"), ["A://outside:1"]);
    }

    #[test]
    fn wildcard_listener_without_an_advertised_address_has_no_endpoint() {
        assert_eq!(advertise("A://a:9092,B://0.0.0.0:9093", "A://inside:1"), ["A://inside:1"]);
    }

    #[test]
    fn clients_get_the_endpoint_of_their_listener() {
        let at =
            |name: &str, port| BrokerEndpoint { name: name.into(), port, ..Default::default() };
        let broker = RegisterBrokerRecord {
            end_points: vec![at("IN", 1), at("OUT", 2)],
            ..Default::default()
        };
        let port = |name| endpoint(&broker, &ListenerName::new(name)).map(|endpoint| endpoint.port);
        assert_eq!([port("OUT"), port("in"), port("ELSE")], [Some(2), Some(1), None]);
    }
}
