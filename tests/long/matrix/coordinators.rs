//! Rows whose groups and transactions lose their coordinator, or their identity.

use std::thread;
use std::time::Duration;

use klog::share::ShareKey;
use rand::RngExt;
use rand::seq::IndexedRandom;

use super::PARTITIONS;
use super::scene::Scene;
use harness::loads::cluster_groups::GROUPS;
use harness::loads::cluster_load::SESSION;
use harness::loads::queue::{GROUP, JOBS};
use harness::loads::txn_outcomes::{SOCKET_TIMEOUT, WORKERS, intrude, transactional_id};
use harness::raw::Raw;
use harness::wait::until;

/// The host of the clients.
const CLIENTS: usize = 0;

/// Row 11. The partition of `__consumer_offsets` moves to another broker, and back later.
pub fn kill_group_coordinator(scene: &mut Scene) {
    let group = *GROUPS.choose(&mut scene.random).expect("a group");
    let coordinator = coordinator(scene, &format!("{group}-group"), 0);
    scene.moment(Duration::from_secs(1));
    scene.cluster.brokers[coordinator].kill();
    scene.moment(Duration::from_secs(2));
    scene.cluster.brokers[coordinator].start();
}

/// Row 11. A group moves away from its coordinator, which is cut off. Clients reach the old one again
/// before it learns of its successor.
pub fn isolate_group_coordinator(scene: &mut Scene) {
    let group = *GROUPS.choose(&mut scene.random).expect("a group");
    let coordinator = coordinator(scene, &format!("{group}-group"), 0);
    scene.isolate(coordinator);
    thread::sleep(5 * SESSION);
    scene.network().join(CLIENTS, coordinator + 1);
    thread::sleep(SESSION);
}

/// Row 12. The coordinator dies or stands still while transactions end, or a leader that misses markers.
pub fn lose_transaction_coordinator(scene: &mut Scene) {
    let is_coordinator: bool = scene.random.random();
    let lost =
        if is_coordinator { some_transaction_coordinator(scene) } else { scene.some_leader() };
    scene.moment(Duration::from_secs(1));
    let pauses: bool = scene.random.random();
    let node = &mut scene.cluster.brokers[lost];
    if pauses {
        node.pause();
        thread::sleep(SESSION + Duration::from_secs(1));
        node.resume();
    } else {
        node.kill();
        node.start();
    }
    scene.progress();
}

/// Row 13. The network loses what clients send to the coordinator. They give up and connect again; their
/// old requests, such as EndTxn, arrive later or at the same time.
pub fn delay_end(scene: &mut Scene) {
    let coordinator = some_transaction_coordinator(scene);
    scene.network().cut(CLIENTS, coordinator + 1);
    thread::sleep(SOCKET_TIMEOUT);
    scene.moment(Duration::from_secs(2));
    scene.network().heal();
    scene.progress();
}

/// Row 14. Another producer takes over the identity of one at work, and aborts.
pub fn take_over(scene: &mut Scene) {
    let worker = scene.random.random_range(0..WORKERS);
    scene.moment(Duration::from_millis(200));
    let partition = scene.random.random_range(0..PARTITIONS);
    intrude(&scene.cluster.bootstrap(), "transactions", partition, worker);
    scene.progress();
}

/// Row 28. The broker with the state of a share partition stands still, and then dies with the
/// partition's leader.
pub fn lose_share_coordinator(scene: &mut Scene) {
    let topic_id = Raw::connect(&scene.cluster.brokers[0].address).describe(JOBS).topic_id;
    let brokers = |partition: i32| {
        let key = ShareKey { group: GROUP.into(), topic_id, partition };
        (coordinator(scene, &key.to_string(), 2), scene.leader(JOBS, partition as usize))
    };
    let apart = (0..PARTITIONS).map(brokers).find(|(coordinator, leader)| coordinator != leader);
    let (coordinator, leader) = apart.unwrap_or((0, 1));
    scene.cluster.brokers[coordinator].pause();
    thread::sleep(Duration::from_secs(1));
    let lost = [coordinator, leader];
    lost.iter().for_each(|at| scene.cluster.brokers[*at].kill());
    lost.iter().for_each(|at| scene.cluster.brokers[*at].start());
    scene.progress();
}

fn some_transaction_coordinator(scene: &mut Scene) -> usize {
    let worker = scene.random.random_range(0..WORKERS);
    coordinator(scene, &transactional_id(worker), 1)
}

/// The broker that coordinates a group (type 0), a transactional id (1) or a share partition (2).
fn coordinator(scene: &Scene, key: &str, key_type: i8) -> usize {
    until("there is a coordinator", || scene.cluster.coordinator(0, key, key_type))
}
