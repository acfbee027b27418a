//! A tiered partition with three replicas.

use std::fs;

use harness::nodes::Nodes;
use harness::process::Running;
use harness::raw::Raw;
use harness::signal::Signal;
use harness::tiered::*;
use harness::wait::{PATIENCE, until};

use super::{assert_refused, bucket, settings, start, url};

fn start_peer(nodes: &mut Nodes, node: usize) {
    let lag = "--set broker.session.timeout.ms=6000";
    nodes.start(
        node,
        &format!("--peers {} --listen {} {} {lag}", nodes.peers(), nodes.at(node), settings(nodes)),
    );
}

/// Every node holds every partition, because the tests watch the local tier of each node.
fn three_peers() -> Nodes {
    let mut nodes = Nodes::new();
    (1..=3).for_each(|node| start_peer(&mut nodes, node));
    (1..=3).for_each(|node| nodes.until_listening(node));
    nodes.until_voters(3);
    nodes
}

/// An idempotent producer, which follows the leader.
fn produce(nodes: &Nodes, numbers: std::ops::Range<i64>) {
    nodes.klog_with("produce t -X batch.size=800 -X linger.ms=5", lines(numbers).as_bytes()).text();
}

fn until_mostly_remote(nodes: &Nodes, node: usize) {
    let folder = nodes.dir(node).join("t-0");
    until("the replica deletes uploaded segments", || {
        (1..=4).contains(&logs_below(&folder).len()).then_some(())
    });
}

#[test]
fn new_replica_copies_only_the_local_part() {
    let mut nodes = three_peers();
    nodes.klog(&format!("topics create t -r 1 {SMALL_TOPIC}")).text();
    let first = nodes.leader();
    let mut raw = Raw::connect(nodes.at(first));
    raw.fill(0..400);
    raw.until_local_start(380);
    let second = first % 3 + 1;
    nodes.klog(&format!("cluster move t --to {second}")).text();
    assert_eq!(
        until("the new replica leads", || Some(nodes.leader()).filter(|it| *it != first)),
        second
    );
    nodes.until_logged(second, "the follower begins after the records in the bucket");
    let copied = logs_below(&nodes.dir(second).join("t-0"));
    assert!(copied[0].ends_with("00000000000000000380.log") && copied.len() == 2, "{copied:?}");
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..400));

    // A node without the bucket gets no replica, and blocks further tiered topics.
    nodes.stop(first);
    nodes.start_peer(first);
    nodes.until_listening(first);
    until("the node is registered", || {
        let refusal = nodes.klog("topics create u -c remote.storage.enable=true --dry-run").stderr;
        refusal.contains(&format!("disabled in broker {first}")).then_some(())
    });
    assert_refused(&nodes, &format!("cluster move t --to {first}"), "lacks klog.remote.url");
}

#[test]
fn kills_pauses_and_outages_lose_no_record() {
    let mut nodes = three_peers();
    nodes.klog(&format!("topics create t {SMALL_TOPIC}")).text();
    produce(&nodes, 0..200);
    (1..=3).for_each(|node| until_mostly_remote(&nodes, node));

    // The killed replica misses more than its leader keeps.
    let killed = nodes.leader();
    nodes.kill(killed);
    produce(&nodes, 200..400);
    until_mostly_remote(&nodes, nodes.leader());
    start_peer(&mut nodes, killed);
    nodes.until_listening(killed);
    nodes.until_logged(killed, "the follower begins after the records in the bucket");
    nodes.until_healthy();

    // A leader with waiting uploads is paused, and replaced during an outage.
    fs::rename(bucket(&nodes), nodes.path("away")).unwrap();
    produce(&nodes, 400..600);
    let paused = nodes.leader();
    let other = paused % 3 + 1;
    // This consumer stays with the old leader, which serves it as a follower afterwards.
    let mut consume = harness::kcat::command(nodes.at(other));
    consume.args(["-C", "-t", "t", "-p", "0", "-o", "0", "-u", "-X", "auto.offset.reset=error"]);
    let consumer = Running::start(&mut consume, b"");
    nodes.signal(paused, Signal::STOP);
    let mut raw = Raw::connect(nodes.at(other));
    let leader = until("another replica leads", || {
        let leader = raw.describe("t").partitions[0].leader_id;
        (leader > 0 && leader as usize != paused).then_some(leader as usize)
    });
    fs::rename(nodes.path("away"), bucket(&nodes)).unwrap();
    until_mostly_remote(&nodes, leader);
    nodes.signal(paused, Signal::CONT);
    produce(&nodes, 600..800);
    nodes.until_healthy();
    consumer.wait_for_lines(800, PATIENCE);
    assert!(consumer.lines().iter().eq(lines(0..800).lines()));
    drop(consumer);
    (1..=3).for_each(|node| until_mostly_remote(&nodes, node));

    until("each object belongs to the manifest", || {
        let listed =
            nodes.klog_alone(&format!("dump-segment --format json {}", url(&nodes))).text();
        let listed: serde_json::Value = serde_json::from_str(&listed).unwrap();
        (listed["segments"] == logs_below(&bucket(&nodes)).len()).then_some(())
    });
    nodes.klog_alone(&format!("dump-segment --verify {}", url(&nodes))).text();
    nodes.klog("topics trim t --before 300 --yes").text();
    nodes.kill(nodes.leader());
    assert_eq!(nodes.klog("consume t -e").text(), lines(300..800));

    // The last records have a leader epoch that clients of the new cluster must not see.
    nodes.running().into_iter().for_each(|node| nodes.wipe(node));
    let mut raw = start(&mut nodes, 4, "");
    let restored = nodes.json(&format!("topics restore --all --from {}", url(&nodes))).remove(0);
    let end = restored["partitions"][0]["end"].as_i64().unwrap();
    assert!(end > 750, "{restored}");
    assert_eq!(nodes.klog("consume t -e").text(), lines(300..end));
    let newest = raw.list("t", LARGEST_TIMESTAMP, -1);
    assert!(newest.offset >= 600 && newest.leader_epoch == 0, "{newest:?}");
}

#[test]
fn trim_in_the_bucket_survives_the_death_of_the_leader() {
    let mut nodes = three_peers();
    nodes.klog(&format!("topics create t {SMALL_TOPIC}")).text();
    produce(&nodes, 0..100);
    (1..=3).for_each(|node| until_mostly_remote(&nodes, node));
    let leader = nodes.leader();
    nodes.klog("topics trim t --before 30 --yes").text();
    // The next leader cannot learn the start from the manifest.
    fs::rename(bucket(&nodes), nodes.path("away")).unwrap();
    nodes.kill(leader);
    let earliest = until("another replica leads", || {
        let ask = |node| Raw::connect(nodes.at(node)).list("t", -2, -1);
        nodes.running().into_iter().map(ask).find(|listed| listed.error_code == 0)
    });
    assert_eq!(earliest.offset, 30);
}

#[test]
fn original_disks_take_the_bucket_back_from_their_backup() {
    let mut nodes = three_peers();
    nodes.klog(&format!("topics create t -r 3 {SMALL_TOPIC}")).text();
    let fill_and_stop = |nodes: &mut Nodes, numbers| {
        produce(nodes, numbers);
        (1..=3).for_each(|node| until_mostly_remote(nodes, node));
        let read = nodes.klog("consume t -e").text();
        (1..=3).for_each(|node| nodes.stop(node));
        read
    };
    let start_all = |nodes: &mut Nodes| {
        (1..=3).for_each(|node| start_peer(nodes, node));
        (1..=3).for_each(|node| nodes.until_listening(node));
        nodes.until_healthy();
    };
    fill_and_stop(&mut nodes, 0..100);
    let others = [1, 2, 3].map(|node| (nodes.dir(node), nodes.back_up(node)));
    let swap_disks = || {
        for (own, other) in &others {
            let aside = own.with_extension("aside");
            for (from, to) in [(own, &aside), (other, own), (&aside, other)] {
                fs::rename(from, to).unwrap();
            }
        }
    };
    start_all(&mut nodes);
    fill_and_stop(&mut nodes, 100..300);
    swap_disks();
    start_all(&mut nodes);
    assert_eq!(fill_and_stop(&mut nodes, 5000..5300), lines(0..100) + &lines(5000..5300));
    swap_disks();
    start_all(&mut nodes);
    assert_eq!(fill_and_stop(&mut nodes, 300..400), lines(0..400));
}
