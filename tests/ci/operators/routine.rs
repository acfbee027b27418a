//! Routine work needs no rescue: a new cluster, a node more or less, a new disk, a moved folder.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use harness::nodes::Nodes;
use harness::ports::free_address;
use harness::process::Running;
use harness::wait::until;

#[test]
fn founders_with_different_lists_found_nothing() {
    let mut nodes = Nodes::new();
    for order in [[1, 2, 3], [2, 3, 1], [3, 1, 2]] {
        let peers = order.map(|node| nodes.at(node)).join(",");
        nodes.start(order[0], &format!("--peers {peers} --listen {}", nodes.at(order[0])));
    }
    (1..=3).for_each(|node| nodes.until_logged(node, "the nodes differ in their lists"));
    assert!((1..=3).all(|node| !nodes.dir(node).exists()));
    for node in [2, 3] {
        nodes.kill(node);
        nodes.start_peer(node);
    }
    nodes.until_listening(1);
    assert_eq!(nodes.voter_ids().len(), 3, "the cluster serves before its controllers vote");
}

#[test]
fn only_replica_begins_empty_on_a_new_disk_when_asked() {
    let mut nodes = Nodes::of_peers();
    nodes.klog("cluster move t --to 3").text();
    nodes.wipe(3);
    nodes.start_peer(3);
    nodes.until_logged(3, "`klog cluster elect t:0 --unclean`");
    nodes.until_listening(3);
    assert!(!nodes.klog("cluster").ok && !nodes.dir(3).join("t-0").exists());
    until("the partition has a leader", || {
        nodes.klog("cluster elect t:0 --unclean --yes");
        nodes.klog("cluster --wait 1s").ok.then_some(())
    });
    nodes.written = 0;
    nodes.write(5);
    nodes.assert_healed(&[3]);
}

#[test]
fn moved_folder_votes_once_the_operator_says_so() {
    let mut nodes = Nodes::of_peers();
    // An orderly stop leaves the ISR. A killed node might remain its only complete replica.
    nodes.stop(3);
    [2, 1].into_iter().for_each(|node| nodes.kill(node));
    let moved = nodes.back_up(2);
    nodes.restore(2, &moved);
    [1, 2].into_iter().for_each(|node| nodes.start_peer(node));
    nodes.until_logged(2, "waiting for all other controllers");
    nodes.stop(2);
    nodes
        .klog_alone(&format!("cluster recover --moved --data-dir {}", nodes.dir(2).display()))
        .text();
    nodes.start_peer(2);
    [1, 2].into_iter().for_each(|node| nodes.until_listening(node));
    nodes.write(10);
    nodes.assert_all_records();
}

#[test]
fn dry_run_of_a_recovery_changes_no_file() {
    let mut nodes = Nodes::of_peers();
    nodes.stop(1);
    let mark = nodes.dir(1).join(".kafka_cleanshutdown");
    let written = || fs::metadata(&mark).unwrap().modified().unwrap();
    let before = written();
    let dir = nodes.dir(1).display().to_string();
    nodes.klog_alone(&format!("cluster recover --as-copy --dry-run --data-dir {dir}")).text();
    assert_eq!(written(), before);
}

#[test]
fn three_nodes_become_two_with_their_groups() {
    let mut nodes = Nodes::fully_replicated("the cluster shrinks below its replication factor");
    nodes.klog("topics alter t -r 2").text();
    nodes.klog("consume t -e -g readers").text();
    let removed = nodes.klog("cluster remove 3");
    assert!(
        removed.ok && removed.stderr.contains("default.replication.factor is 3"),
        "{removed:?}"
    );
    nodes.kill(3);
    nodes.until_healthy();
    assert_eq!(nodes.klog("consume t -e -g readers").text(), "");
}

#[test]
fn interrupted_removal_shows_its_cordon_and_is_cancelled() {
    let mut nodes = Nodes::of_peers();
    nodes.klog("cluster move t --to 3").text();
    nodes.klog_with("produce t", format!("{}\n", "x".repeat(999)).repeat(8000).as_bytes()).text();
    let mut remove = harness::checkout::klog();
    remove.args(["cluster", "remove", "3", "--throttle", "1KB", "-b", &nodes.bootstrap()]);
    let running = Running::start(&mut remove, b"");
    until("the move runs", || (nodes.json("cluster")[0]["moving"] == 1).then_some(()));
    let said = running.stop(harness::wait::PATIENCE).stderr;
    let undo = format!("`klog cluster remove 3 --cancel -b {}`", nodes.bootstrap());
    assert!(said.contains(&undo), "{said}");
    assert!(nodes.klog("cluster").stderr.contains("node 3 is cordoned"));
    nodes.klog("cluster remove 3 --cancel").text();
    until("nothing is left", || {
        let configs =
            nodes.klog("cluster configs --node 3").text() + &nodes.klog("topics describe t").text();
        (!configs.contains("throttled") && !configs.contains("cordoned")).then_some(())
    });
    nodes.kill(2);
    until("a move names the stopped node", || {
        let said = nodes.klog("cluster move t --to 2 --dry-run").stderr;
        said.contains("node 2 is not running").then_some(())
    });
}

#[test]
fn unlisted_node_listens_where_it_advertises() {
    let mut nodes = Nodes::fully_replicated("the test adds the fourth node");
    nodes.start(4, &format!("--peers {} --advertise {}", nodes.peers(), nodes.at(4)));
    nodes.until_listening(4);
    nodes.klog_alone(&format!("topics list -b {}", nodes.at(4))).text();
    let options = format!("--listen {} --advertise {}", nodes.at(5), nodes.at(4));
    nodes.start(5, &format!("--peers {} {options} --node-id 5", nodes.peers()));
    nodes.until_listening(5);
    let status = nodes.klog("cluster");
    assert!(!status.ok && status.stderr.contains("advertises the same address"), "{status:?}");
}

#[test]
fn node_is_ready_once_it_votes_and_is_in_sync() {
    let (mut nodes, metrics) = (Nodes::of_peers(), free_address());
    let page = || {
        let (mut stream, mut text) = (TcpStream::connect(&metrics).ok()?, String::new());
        stream.write_all(b"GET /readyz HTTP/1.0\r\n\r\n").ok()?;
        stream.read_to_string(&mut text).ok().map(|_| text)
    };
    nodes.wipe(3);
    until("node 3 is out of sync", || {
        (nodes.partition()["isr"].as_array()?.len() == 2).then_some(())
    });
    let own = format!("--listen {} --set klog.metrics.listener={metrics}", nodes.at(3));
    nodes.start(3, &format!("--peers {} {own}", nodes.peers()));
    until("node 3 is ready", || page().filter(|text| text.contains(r#""status":"ready""#)));
    nodes.kill(1);
    nodes.write(10);
    nodes.klog("topics create later -r 1").text();
    nodes.kill(2);
    until("node 3 is not ready", || page().filter(|text| text.contains(" 503 ")));
}
