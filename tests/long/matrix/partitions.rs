//! Rows whose network is cut or slow.

use std::ops::Range;
use std::thread;
use std::time::{Duration, Instant};

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::PARTITIONS;
use super::scene::Scene;
use harness::cluster::quorum_faults::{FAULTS, Fault, cause};
use harness::cluster::replicas::segments;
use harness::loads::cluster_load::SESSION;
use harness::raw::Raw;
use harness::wait::until;

/// The host of the clients.
const CLIENTS: usize = 0;
/// A slow link carries fewer kbit/s than the producers write.
const SLOW: Range<u32> = 300..800;

/// Row 5. The link to a broker is slow, but not that to the active controller. The broker falls out of sync,
/// and the cluster continues.
pub fn slow_link(scene: &mut Scene) {
    let (active, brokers) = (scene.cluster.active_controller(), &scene.cluster.brokers);
    let slow = (active + scene.random.random_range(1..brokers.len())) % brokers.len();
    let (id, witness) = (brokers[slow].id, brokers[(slow + 1) % brokers.len()].address.clone());
    let (topic, kbit) = (scene.topics[0].name, scene.random.random_range(SLOW));
    scene.network().clone().slow_during(slow + 1, kbit, || {
        until("the slow broker is out of sync", || {
            let partitions = Raw::connect(&witness).describe(topic).partitions;
            partitions.iter().any(|it| !it.isr_nodes.contains(&id)).then_some(())
        });
        scene.progress();
    });
}

/// The link to any host is slow for a while. The loads may wait for its end: a leader behind it stays
/// the leader while its heartbeats arrive, and an active controller behind it fences the other brokers.
pub fn slow_any_link(scene: &mut Scene) {
    let (slow, kbit) = (scene.some_leader(), scene.random.random_range(SLOW));
    let time = SESSION * scene.random.random_range(2..10);
    scene.network().slow_during(slow + 1, kbit, || thread::sleep(time));
    scene.progress();
}

/// Row 6. Sometimes clients still reach the old leader, which must acknowledge nothing any more.
pub fn isolate_leader(scene: &mut Scene) {
    let leader = scene.some_leader();
    let others = (1..=scene.cluster.brokers.len()).filter(|host| *host != leader + 1);
    others.for_each(|host| scene.network().part(leader + 1, host));
    if scene.random.random() {
        scene.network().part(leader + 1, CLIENTS);
    }
    scene.silence(leader);
    thread::sleep(SESSION);
    scene.progress();
}

/// Row 7. Either nothing from the leader arrives at the others, or nothing from them at the leader.
pub fn cut_one_way(scene: &mut Scene) {
    let (leader, hears) = (scene.some_leader() + 1, scene.random.random());
    for host in (1..=scene.cluster.brokers.len()).filter(|host| *host != leader) {
        let (from, to) = if hears { (leader, host) } else { (host, leader) };
        scene.network().cut(from, to);
    }
    scene.silence(leader - 1);
    thread::sleep(SESSION);
    scene.progress();
}

/// Row 8. Each node reaches a majority, and no two the same one. Then none reaches any other.
pub fn ring(scene: &mut Scene) {
    let count = scene.cluster.brokers.len();
    let pairs = (1..=count).flat_map(|one| (1..one).map(move |other| (other, one)));
    let pairs: Vec<(usize, usize)> = pairs.collect();
    let is_far = |&&(one, other): &&(usize, usize)| ![1, count - 1].contains(&(other - one));
    pairs.iter().filter(is_far).for_each(|(one, other)| scene.network().part(*one, *other));
    thread::sleep(2 * SESSION);
    pairs.iter().for_each(|(one, other)| scene.network().part(*one, *other));
    thread::sleep(SESSION);
}

/// Row 10. The leader writes records, and dies before its clients learn of it.
pub fn kill_unheard(scene: &mut Scene) {
    let (topic, partition) = (scene.topics[0].name, scene.random.random_range(0..PARTITIONS));
    let leader = scene.leader(topic, partition as usize);
    let folder = scene.cluster.brokers[leader].partition_folder(topic, partition);
    let size = || -> u64 {
        let files = segments(&folder).unwrap_or_default().into_iter();
        files.filter_map(|path| Some(path.metadata().ok()?.len())).sum()
    };
    let before = size();
    until("the leader writes records", || (size() > before).then_some(()));
    // The producer has a connection now.
    scene.network().cut(leader + 1, CLIENTS);
    let (cut_at, end) = (size(), Instant::now() + Duration::from_secs(2));
    // On a busy machine, the leader may have written all requests of the producer before.
    while size() == cut_at && Instant::now() < end {
        thread::sleep(Duration::from_millis(5));
    }
    scene.moment(Duration::from_millis(200));
    scene.cluster.brokers[leader].kill();
    // Its machine forgets the responses.
    thread::sleep(Duration::from_secs(2));
    scene.network().heal();
    scene.moment(Duration::from_secs(1));
    scene.cluster.brokers[leader].start();
    scene.progress();
}

/// Row 9. The active controller dies, stands still or is cut off, or others do.
pub fn lose_controller(scene: &mut Scene) {
    let fault = *FAULTS.choose(&mut scene.random).expect("a fault");
    println!("{fault:?}");
    if fault != Fault::CutActive {
        return cause(&mut scene.cluster, fault, &mut scene.random);
    }
    let active = scene.cluster.active_controller();
    scene.isolate(active);
    scene.cluster.active_controller();
    thread::sleep(SESSION);
    scene.progress();
}
