//! `klog topics undelete`, on one node and on three.

use std::fs;
use std::path::PathBuf;

use klog::client::{Client, ProducerConfig, ProducerRecord, TopicName, TransactionalProducer};

use harness::nodes::{Nodes, numbers};
use harness::raw::Raw;
use harness::wait::until;

fn single_node(options: &str) -> Nodes {
    let mut nodes = Nodes::new();
    start(&mut nodes, options);
    nodes.fill();
    nodes
}

fn start(nodes: &mut Nodes, options: &str) {
    let quick = "--set group.initial.rebalance.delay.ms=0 --set offsets.topic.num.partitions=2";
    nodes.start(1, &format!("--listen {} {quick} {options}", nodes.at(1)));
    nodes.until_listening(1);
}

/// The deleted folders of a node that have records.
fn trash_folders(nodes: &Nodes, node: usize) -> Vec<PathBuf> {
    let folders = fs::read_dir(nodes.dir(node)).unwrap().map(|entry| entry.unwrap().path());
    let deleted = folders.filter(|path| path.to_string_lossy().ends_with("-delete"));
    deleted.filter(|path| path.join("00000000000000000000.log").exists()).collect()
}

fn refusal(nodes: &Nodes, command: &str) -> String {
    let finished = nodes.klog(command);
    assert!(!finished.ok, "{command}");
    finished.stderr
}

#[test]
fn topic_returns_with_offsets_configs_and_groups() {
    let mut nodes = single_node("");
    nodes.klog("topics alter t -c retention.ms=7777777").text();
    nodes.klog("groups reset readers --topic t --to 60").text();
    nodes.klog("topics trim t --before 20 --yes").text();
    nodes.klog("topics delete t --yes").text();
    // A producer creates the topic again, and the group moves on in that one.
    nodes.klog_with("produce t", b"new\n").text();
    assert_eq!(nodes.klog("consume t -g readers -e").text(), "new\n");
    assert!(refusal(&nodes, "topics undelete t").contains("already exists"));
    nodes.klog("topics delete t --yes").text();
    nodes.kill(1);
    start(&mut nodes, "");

    assert!(refusal(&nodes, "topics undelete t").contains("--id"));
    let id = nodes.json("topics undelete")[0]["id"].as_str().unwrap().to_owned();
    nodes.klog(&format!("topics undelete t --id {id} --dry-run")).text();
    assert!(nodes.json("topics list").is_empty());
    nodes.klog(&format!("topics undelete t --id {id}")).text();
    assert_eq!(nodes.klog("consume t -g readers -e").text(), numbers(60..100));
    assert!(nodes.klog("topics configs t").text().contains("7777777"));
    nodes.write(5);
    nodes.kill(1);
    start(&mut nodes, "");
    assert_eq!(nodes.klog("consume t -e").text(), numbers(20..105));
}

#[test]
fn purge_and_expiry_remove_the_records() {
    let mut nodes = single_node("");
    let until_empty = |nodes: &Nodes| {
        until("the files are gone", || trash_folders(nodes, 1).is_empty().then_some(()));
        assert!(refusal(nodes, "topics undelete t").contains("not in the trash"));
    };
    nodes.klog("topics delete t --yes --purge").text();
    until_empty(&nodes);

    nodes.fill();
    nodes.klog("topics delete t --yes").text();
    assert_eq!(trash_folders(&nodes, 1).len(), 1);
    nodes.klog("topics delete t --yes --purge").text();
    until_empty(&nodes);

    nodes.fill();
    nodes.klog("topics alter t -c file.delete.delay.ms=300").text();
    nodes.klog("topics delete t --yes").text();
    until_empty(&nodes);
}

#[test]
fn topic_without_its_folder_leaves_the_trash() {
    let mut nodes = single_node("");
    nodes.klog("topics delete t --yes").text();
    nodes.stop(1);
    fs::remove_dir_all(&trash_folders(&nodes, 1)[0]).unwrap();
    start(&mut nodes, "");
    until("the trash is empty", || nodes.json("topics undelete").is_empty().then_some(()));
}

#[test]
fn topic_returns_to_a_node_that_was_away() {
    let mut nodes = Nodes::of_peers();
    nodes.stop(3);
    nodes.write(50);
    nodes.klog("topics delete t --yes").text();
    nodes.start_peer(3);
    nodes.until_listening(3);
    assert_eq!(trash_folders(&nodes, 3).len(), 1);
    nodes.stop(2);
    nodes.klog("topics undelete t").text();
    nodes.start_peer(2);
    nodes.until_listening(2);
    nodes.write(1);
    nodes.assert_healed(&[1, 2, 3]);
}

#[test]
fn replica_without_its_trash_does_not_empty_the_others() {
    let nodes = Nodes::of_peers();
    let first = nodes.leader();
    nodes.klog("topics delete t --yes").text();
    let folder = until("the folder is in the trash", || trash_folders(&nodes, first).pop());
    fs::remove_dir_all(folder).unwrap();
    until("the topic returns", || nodes.klog("topics undelete t").ok.then_some(()));
    nodes.assert_healed(&[1, 2, 3]);
}

#[test]
fn time_in_the_trash_outranks_the_delay_of_segments() {
    let mut nodes = single_node("");
    let options = "--set log.segment.delete.delay.ms=0 --set klog.topic.trash.ms=86400000";
    for command in ["topics delete t --yes", "topics undelete t"] {
        nodes.stop(1);
        start(&mut nodes, options);
        nodes.klog(command).text();
    }
    assert_eq!(nodes.klog("consume t -e").text(), numbers(0..100));
}

#[test]
fn transaction_that_ends_in_the_trash_keeps_its_outcome() {
    let nodes = single_node("--set transaction.state.log.num.partitions=1");
    klog::client::runtime().unwrap().block_on(async {
        for (value, commits) in [("aborted", false), ("committed", true)] {
            let client = Client::connect_to(nodes.at(1)).await.unwrap();
            let config =
                ProducerConfig { transactional_id: Some(value.into()), ..Default::default() };
            let producer = TransactionalProducer::init(&client, config).await.unwrap();
            producer.begin().unwrap();
            let record = ProducerRecord::new(TopicName::new("t").unwrap(), value);
            producer.send(record).await.unwrap().await.unwrap();
            nodes.klog("topics delete t --yes").text();
            if commits { producer.commit().await } else { producer.abort().await }.unwrap();
            nodes.klog("topics undelete t").text();
        }
    });
    assert_eq!(nodes.klog("consume t -o 100 -n 1").text(), "committed\n");
}

#[test]
fn topic_is_never_visible_without_its_offsets() {
    let nodes = single_node("--set auto.create.topics.enable=false");
    nodes.klog("groups reset g --topic t --to 40").text();
    let mut raw = Raw::connect(nodes.at(1));
    for _ in 0..5 {
        nodes.klog("topics delete t --yes").text();
        until("the topic is gone", || (raw.describe("t").error_code != 0).then_some(()));
        std::thread::scope(|scope| {
            let undelete = scope.spawn(|| nodes.klog("topics undelete t").text());
            // A pause would miss the moment.
            while raw.describe("t").error_code != 0 && !undelete.is_finished() {}
            assert_eq!(until("the coordinator answers", || raw.committed("g", 0).ok()).0, 40);
        });
    }
}
