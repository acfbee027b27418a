//! A replica without its records copies them, and never makes the others lose theirs.

use std::fs;

use harness::seed::{self, is_long};
use harness::signal::Signal;
use harness::wait::until;
use rand::RngExt;

use super::nodes::Nodes;

/// The two nodes beside the leader.
fn followers(leader: usize) -> [usize; 2] {
    [leader % 3 + 1, (leader + 1) % 3 + 1]
}

fn snapshot(nodes: &Nodes, node: usize) -> std::path::PathBuf {
    nodes.signal(node, Signal::STOP);
    let copy = nodes.back_up(node);
    nodes.signal(node, Signal::CONT);
    copy
}

#[test]
fn topic_that_was_made_anew_replaces_the_old_folder() {
    let mut nodes = Nodes::three_peers();
    nodes.stop(3);
    nodes.klog("topics delete t --yes").text();
    nodes.written = 0;
    // A stopped node gets replicas too.
    nodes.fill();
    nodes.write(5);
    nodes.start_peer(3);
    nodes.until_listening(3);
    nodes.assert_healed(&[3]);
    assert_eq!(nodes.stored(&nodes.strays(3)[0]), 100);
}

#[test]
fn restored_snapshot_does_not_lead() {
    let mut nodes = Nodes::three_peers();
    let leader = nodes.leader();
    let [first, restored] = followers(leader);
    let copy = snapshot(&nodes, restored);
    nodes.write(900);
    // The restored node is the last follower in sync, so it is eligible.
    nodes.stop(first);
    [restored, leader].into_iter().for_each(|node| nodes.kill(node));
    nodes.restore(restored, &copy);
    for node in [restored, first] {
        nodes.start_peer(node);
    }
    nodes.until_listening(restored);
    nodes.start_peer(leader);
    (1..=3).for_each(|node| nodes.until_listening(node));
    nodes.assert_healed(&[1, 2, 3]);
}

#[test]
fn follower_keeps_committed_records_that_its_leader_lacks() {
    let mut nodes = Nodes::three_peers();
    nodes.klog("topics alter t -c min.insync.replicas=1").text();
    nodes.klog("cluster move t --to 1,2").text();
    let log = nodes.dir(1).join("t-0/00000000000000000000.log");
    let size = fs::metadata(&log).unwrap().len();
    nodes.write(50);
    nodes.write(1);
    nodes.stop(2);
    nodes.kill(1);
    // Nothing shows that the only eligible replica has lost records.
    fs::File::options().write(true).open(log).unwrap().set_len(size).unwrap();
    fs::write(nodes.dir(1).join("recovery-point-offset-checkpoint"), "0\n0\n").unwrap();
    (1..=2).for_each(|node| nodes.start_peer(node));
    nodes.until_logged(2, "the leader lacks the committed records from offset 100");
    assert_eq!(nodes.stored(&nodes.dir(2).join("t-0")), 151);

    nodes.klog("topics alter t -c unclean.leader.election.enable=true").text();
    nodes.written = 100;
    nodes.assert_healed(&[2]);
    assert_eq!(nodes.stored(&nodes.strays(2)[0]), 51);
}

#[test]
fn commit_below_min_isr_is_refused_at_once() {
    let mut nodes = Nodes::three_peers();
    nodes.klog("consume t -g readers -e").text();
    nodes.klog("topics alter __consumer_offsets -c min.insync.replicas=3").text();
    nodes.stop(3);
    let sizes =
        || Vec::from_iter(nodes.json("cluster disks").iter().map(|it| it["size_bytes"].clone()));
    let before = until("two nodes run", || Some(sizes()).filter(|sizes| sizes.len() == 2));
    assert!(!nodes.klog("groups reset readers --topic t --to earliest --timeout 3s").ok);
    assert_eq!(sizes(), before, "the commit was not appended");
}

/// One node after the other meets a random accident, and starts again with its usual command.
#[test]
fn random_accidents_lose_no_record() {
    let (mut random, mut nodes) = (seed::chance(), Nodes::three_peers());
    for _ in 0..if is_long() { 200 } else { 4 } {
        let (node, accident) = (random.random_range(1..=3), random.random_range(0..5));
        let copy = snapshot(&nodes, node);
        nodes.write(20);
        let is_killed = random.random();
        println!("node {node}: accident {accident}, killed: {is_killed}");
        if is_killed {
            nodes.kill(node)
        } else {
            nodes.stop(node)
        }
        let remove = |name: &str| fs::remove_dir_all(nodes.dir(node).join(name)).unwrap();
        match accident {
            0 => remove(""),
            1 => remove("t-0"),
            2 => remove("__cluster_metadata-0"),
            3 => nodes.restore(node, &copy),
            _ => {}
        }
        nodes.write(20);
        nodes.start_peer(node);
        nodes.until_listening(node);
        nodes.assert_healed(&[node]);
        until("each node is a voter with its present disk", || {
            let readers = nodes.json("cluster quorum");
            let directory = fs::read_to_string(nodes.dir(node).join("meta.properties")).unwrap();
            let voters = Vec::from_iter(readers.iter().filter(|it| it["role"] != "observer"));
            let is_own = |it: &&serde_json::Value| {
                directory.contains(it["directory_id"].as_str().unwrap_or("?"))
            };
            let has_copied = !nodes.dir(node).join(".klog-rejoining").exists();
            (voters.len() == 3 && voters.iter().any(is_own) && has_copied).then_some(())
        });
    }
}
