//! A replica without its records copies them, and never makes the others lose theirs.

use harness::nodes::Nodes;
use harness::wait::until;

#[test]
fn commit_below_min_isr_is_refused_at_once() {
    let mut nodes = Nodes::fully_replicated("the stopped node must have the offsets of the group");
    nodes.klog("consume t -g readers -e").text();
    nodes.klog("topics alter __consumer_offsets -c min.insync.replicas=3").text();
    nodes.stop(3);
    let sizes =
        || Vec::from_iter(nodes.json("cluster disks").iter().map(|it| it["size_bytes"].clone()));
    let before = until("two nodes run", || Some(sizes()).filter(|sizes| sizes.len() == 2));
    assert!(!nodes.klog("groups reset readers --topic t --to earliest --timeout 3s").ok);
    assert_eq!(sizes(), before, "the commit was not appended");
}

#[test]
fn follower_with_a_backlog_joins_the_isr_once() {
    let mut nodes = Nodes::of_peers();
    nodes.klog("cluster move t --to 1,2").text();
    nodes.stop(2);
    // Below min.insync.replicas, the high watermark stays where the follower is.
    let backlog = format!("{}\n", "x".repeat(10_000)).repeat(400);
    nodes.klog_with("produce t -X acks=1 -X batch.size=16384", backlog.as_bytes()).text();
    let changes = |nodes: &Nodes| nodes.log(1).matches("in-sync replicas changed").count();
    let before = changes(&nodes);
    let peer = format!("--peers {} --listen {}", nodes.peers(), nodes.at(2));
    nodes.start(2, &format!("{peer} --set replica.fetch.max.bytes=65536"));
    nodes.until_listening(2);
    until("all records are committed", || {
        (nodes.klog("consume t -e").text().lines().count() == 500).then_some(())
    });
    assert_eq!(changes(&nodes), before + 1);
}
