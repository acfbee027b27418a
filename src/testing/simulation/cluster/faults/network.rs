//! Faults between the machines.

use std::net::IpAddr;
use std::rc::Rc;
use std::time::Duration;

use klog_os::Socket;
use klog_wire::Request as _;
use klog_wire::end_txn::EndTxnRequest;
use tokio::time::sleep;

use super::a_while;
use crate::cluster::node::Node;
use crate::cluster::settings::{CLIENT_PORT, MAX_CONNECTIONS};
use crate::cluster::state::Cluster;
use crate::machine::{BucketFaults, NetworkQuality, between, chance, network, note, pause, pick};

/// Links that are cut until this value is dropped.
#[derive(Default)]
pub(super) struct Cuts(Vec<(IpAddr, IpAddr)>);

impl Cuts {
    fn one_way(&mut self, from: IpAddr, to: IpAddr) {
        if from != to {
            network(|network| network.cut(from, to));
            self.0.push((from, to));
        }
    }

    pub(super) fn both_ways(&mut self, one: IpAddr, other: IpAddr) {
        self.one_way(one, other);
        self.one_way(other, one);
    }

    /// Cuts a node off from all other nodes.
    pub(super) fn around(cluster: &Cluster, node: &Node) -> Cuts {
        let mut cuts = Cuts::default();
        for other in &cluster.nodes {
            cuts.both_ways(node.machine.address, other.machine.address);
        }
        cuts
    }
}

impl Drop for Cuts {
    fn drop(&mut self) {
        self.0.iter().for_each(|(from, to)| network(|network| network.mend(*from, *to)));
    }
}

pub(super) async fn isolate(cluster: &Cluster, node: &Rc<Node>) {
    let mut cuts = Cuts::around(cluster, node);
    if chance(400) {
        cuts.both_ways(node.machine.address, cluster.clients.address);
    }
    a_while().await;
}

pub(super) async fn cut_links(cluster: &Cluster, _: &Rc<Node>) {
    let mut machines = Vec::from_iter(cluster.members().iter().map(|node| node.machine.clone()));
    machines.push(cluster.clients.clone());
    let mut cuts = Cuts::default();
    for _ in 0..pick(&[1, 1, 2, 4, 20]) {
        let from = pick(&machines);
        let to = pick(&machines);
        if chance(500) {
            note(format_args!("cuts the link from {} to {}", from.name, to.name));
            cuts.one_way(from.address, to.address);
        } else {
            note(format_args!("cuts the link between {} and {}", from.name, to.name));
            cuts.both_ways(from.address, to.address);
        }
    }
    a_while().await;
}

pub(super) async fn degrade(_: &Cluster, _: &Rc<Node>) {
    let usual = network(|network| network.quality);
    if usual.lost == 0 {
        let bad =
            NetworkQuality { delay_ms: pick(&[10, 100, 400]), lost: pick(&[10, 100]), ..usual };
        network(|network| network.quality = bad);
        a_while().await;
        network(|network| network.quality = usual);
    }
}

pub(super) async fn reset_connections(_: &Cluster, _: &Rc<Node>) {
    for _ in 0..between(10, 300) {
        network(|network| network.reset_busy_connection());
        pause(1, 40).await;
    }
}

pub(super) async fn delay_any_requests(cluster: &Cluster, _: &Rc<Node>) {
    delay_requests(cluster, None).await;
}

pub(super) async fn delay_ends(cluster: &Cluster, _: &Rc<Node>) {
    delay_requests(cluster, Some(EndTxnRequest::API.key)).await;
}

async fn delay_requests(cluster: &Cluster, api_key: Option<i16>) {
    let from = cluster.clients.address;
    let mut left = between(1, 4);
    for _ in 0..3000 {
        let ms = between(50, 2000) as i64;
        left -= u64::from(network(|network| network.delay_request(from, api_key, ms)));
        if left == 0 {
            break;
        }
        sleep(Duration::from_millis(1)).await;
    }
    pause(2000, 2000).await;
}

pub(super) async fn forget_name(_: &Cluster, node: &Rc<Node>) {
    network(|network| network.unknown.insert(node.machine.address));
    a_while().await;
    network(|network| network.unknown.remove(&node.machine.address));
}

pub(super) async fn flood(_: &Cluster, node: &Rc<Node>) {
    let connect = |_| Socket::connect((node.machine.address, CLIENT_PORT).into());
    let connecting = futures_util::future::join_all((0..MAX_CONNECTIONS).map(connect));
    let _connections = tokio::time::timeout(Duration::from_secs(2), connecting).await;
    a_while().await;
}

pub(super) async fn degrade_bucket(cluster: &Cluster, _: &Rc<Node>) {
    let faults = BucketFaults { delay_ms: pick(&[0, 300, 5000]), lost: pick(&[0, 200, 1000]) };
    cluster.bucket.set_faults(faults);
    a_while().await;
    cluster.bucket.set_faults(BucketFaults::default());
}
