//! Finds brokers that clients cannot reach: they answer at the bootstrap address, but advertise
//! another address that does not work. Port forwarding, Docker and firewalls cause this.

use std::collections::BTreeSet;
use std::time::Duration;

use klog_base::{TopicName, host_port};
use klog_client::{Admin, BrokerInfo, Client, ClientConfig, Dialer};

/// Time limit for a connection.
const ACCEPT: Duration = Duration::from_secs(2);

/// A broker whose advertised address does not work.
#[derive(Clone, Debug, thiserror::Error)]
#[error("cannot connect to {address}, the address that node {node} advertises")]
pub struct Unreachable {
    node: i32,
    address: String,
    #[source]
    cause: Cause,
}

#[derive(Clone, Debug, thiserror::Error)]
#[error("{0}")]
struct Cause(String);

/// The hint for such a broker.
pub const HINT: &str = "set advertised.listeners of the broker to an address that clients can reach, or use a tunnel with -X klog.proxy or -X klog.address.map";

/// The unreachable leaders of a topic.
pub async fn unreachable_leaders(config: &ClientConfig, topic: &TopicName) -> Vec<Unreachable> {
    for server in &config.bootstrap {
        let Some(brokers) = advertised(config, server, topic).await else { continue };
        let checks = brokers
            .into_iter()
            .map(|broker| tokio::spawn(check(config.security.dialer.clone(), broker)));
        let mut found = Vec::new();
        for checked in checks.collect::<Vec<_>>() {
            found.extend(checked.await.ok().and_then(Result::err));
        }
        return found;
    }
    Vec::new()
}

/// The leaders of a topic as `server` reports them, without a connection to any other address.
async fn advertised(
    config: &ClientConfig,
    server: &str,
    topic: &TopicName,
) -> Option<Vec<BrokerInfo>> {
    let config = ClientConfig {
        bootstrap: vec![server.to_owned()],
        broker_address: Some(server.to_owned()),
        api_timeout: ACCEPT,
        connect_timeout: ACCEPT,
        ..config.clone()
    };
    let admin = Admin::new(&Client::connect(config).await.ok()?);
    let mut brokers = admin.describe_cluster().await.ok()?.brokers;
    let described = admin.describe_topics(std::slice::from_ref(topic)).await.ok()?;
    let partitions = described.into_iter().filter_map(|(_, described)| described.ok());
    let leaders: BTreeSet<i32> =
        partitions.flat_map(|t| t.partitions).filter_map(|p| p.leader).collect();
    brokers.retain(|broker| leaders.contains(&broker.id));
    Some(brokers)
}

async fn check(dialer: Dialer, broker: BrokerInfo) -> Result<(), Unreachable> {
    let BrokerInfo { id, host, port, .. } = broker;
    let address = host_port(&host, port);
    let cause = match tokio::time::timeout(ACCEPT, dialer.connect(&address)).await {
        Ok(Ok(_)) => return Ok(()),
        Ok(Err(cause)) => cause.to_string(),
        Err(_) => format!("no answer within {ACCEPT:?}"),
    };
    Err(Unreachable { node: id, address, cause: Cause(cause) })
}
