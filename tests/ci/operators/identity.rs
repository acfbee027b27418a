//! An empty disk knows nothing and decides nothing, and a file cannot change who the voters are.

use std::fs;

use harness::nodes::Nodes;
use harness::wait::until;

/// Three nodes of `--controller-listen` and `--join`.
fn three_joined() -> Nodes {
    let mut nodes = Nodes::new();
    for node in 1..=3 {
        nodes.start_joining(node);
        nodes.until_listening(node);
    }
    nodes.until_voters(3);
    nodes.klog("topics create t -p 1 -r 3").text();
    nodes.write(100);
    nodes
}

/// The options of node 1 as the only controller, and of node 2 as its broker.
fn controller_and_broker(nodes: &Nodes) -> (String, String) {
    let (controller, broker) = (nodes.controller_at(1).to_owned(), nodes.at(2).to_owned());
    let both = format!(
        "--set controller.listener.names=CONTROLLER --set controller.quorum.voters=1@{controller}"
    );
    let controller =
        format!("{both} --set process.roles=controller --set listeners=CONTROLLER://{controller}");
    let broker = format!("{both} --set process.roles=broker --node-id 2 --listen {broker}");
    (controller, broker)
}

fn cluster_id(nodes: &Nodes, node: usize) -> String {
    let file = fs::read_to_string(nodes.dir(node).join("meta.properties")).unwrap();
    file.lines().find(|line| line.starts_with("cluster.id")).unwrap().to_owned()
}

#[test]
fn founders_wait_for_each_other_and_say_for_whom() {
    let mut nodes = Nodes::new();
    (1..=2).for_each(|node| nodes.start_voter(node));
    nodes.until_logged(1, &format!("cannot connect to {}", nodes.controller_at(3)));
    assert!(!nodes.dir(1).exists() && !nodes.listens(1) && !nodes.listens(2));
    nodes.start_voter(3);
    (1..=3).for_each(|node| nodes.until_listening(node));
    let first = cluster_id(&nodes, 1);
    (1..=3).for_each(|node| nodes.wipe(node));
    (1..=3).for_each(|node| nodes.start_voter(node));
    nodes.until_listening(1);
    assert_ne!(cluster_id(&nodes, 1), first, "the same file founds another cluster");
}

#[test]
fn two_empty_voters_do_not_outvote_the_third() {
    let mut nodes = Nodes::of_voters();
    nodes.kill(3);
    (1..=2).for_each(|node| nodes.wipe(node));
    (1..=3).for_each(|node| nodes.start_voter(node));
    nodes.until_logged(1, "does not vote before it has copied");
    nodes.until_logged(3, "needs a majority");
    assert!((1..=3).all(|node| !nodes.listens(node)));
    assert_eq!(nodes.stored(&nodes.dir(3).join("t-0")), 100);
}

#[test]
fn first_and_joined_nodes_with_new_disks_take_their_places() {
    let mut nodes = three_joined();
    for node in [1, 3] {
        nodes.wipe(node);
        nodes.start_joining(node);
        nodes.until_listening(node);
        let directory = fs::read_to_string(nodes.dir(node).join("meta.properties")).unwrap();
        until("the new disk is a voter", || {
            let readers = nodes.json("cluster quorum");
            let mut voters = readers.iter().filter(|it| it["role"] != "observer");
            voters
                .find(|it| directory.contains(it["directory_id"].as_str().unwrap_or("?")))
                .map(drop)
        });
        nodes.assert_healed(&[node]);
        assert_eq!(nodes.voter_ids().len(), 3);
        assert_eq!(cluster_id(&nodes, node), cluster_id(&nodes, 2));
    }
}

#[test]
fn file_with_other_voters_is_refused() {
    let mut nodes = Nodes::new();
    nodes.start(1, &format!("--listen {}", nodes.at(1)));
    nodes.until_listening(1);
    nodes.fill();
    nodes.stop(1);
    nodes.start_voter(1);
    let said = nodes.refusal(1);
    assert!(
        said.contains("controllers [1], but controller.quorum.voters lists [1, 2, 3]"),
        "{said}"
    );
    // The way out that it names.
    (1..=3).for_each(|node| nodes.start_peer(node));
    (1..=3).for_each(|node| nodes.until_listening(node));
    nodes.until_voters(3);
    nodes.klog("topics alter t -r 3").text();
    nodes.assert_healed(&[1, 2, 3]);
    nodes.until_logged(2, "min.insync.replicas=2 has no effect");
}

#[test]
fn file_without_the_voters_is_refused() {
    let mut nodes = Nodes::of_voters();
    nodes.stop(1);
    let servers = [1, 2, 3].map(|node| nodes.controller_at(node)).join(",");
    let options =
        format!("{} --set controller.quorum.bootstrap.servers={servers}", nodes.as_kafka(1));
    nodes.start(1, &options);
    assert!(
        nodes.refusal(1).contains("controllers [1, 2, 3], but controller.quorum.voters lists []")
    );
    // A node that is no voter stays an observer.
    for _ in 0..2 {
        nodes.start(5, &format!("--listen {} --join {}", nodes.at(5), nodes.at(2)));
        nodes.until_listening(5);
        assert_eq!(nodes.voter_ids(), [1, 2, 3]);
        assert!(!nodes.log(5).contains("registered a broker"), "it is no active controller");
        nodes.stop(5);
    }
}

#[test]
fn directory_of_another_cluster_does_not_join() {
    let mut nodes = Nodes::new();
    nodes.start(2, &format!("--listen {} --node-id 2", nodes.at(2)));
    nodes.until_listening(2);
    nodes.stop(2);
    (1..=2).for_each(|node| nodes.start_joining(node));
    assert!(nodes.refusal(2).contains("to another cluster"));
}

#[test]
fn second_node_observes_and_a_failed_join_leaves_no_trace() {
    let mut nodes = Nodes::new();
    (1..=2).rev().for_each(|node| nodes.start_joining(node));
    (1..=2).for_each(|node| nodes.until_listening(node));
    nodes.fill();
    let join = format!("--join {} --listen {}", nodes.at(1), nodes.at(3));
    nodes.start(3, &format!("{join} --check"));
    fs::write(nodes.dir(4), "a file, not a directory").unwrap();
    nodes.start(4, &join);
    nodes.refusal(4);
    let ids = || Vec::from_iter(nodes.json("cluster").iter().filter_map(|it| it["node"].as_i64()));
    until("only two nodes are known", || (ids() == [1, 2]).then_some(()));
    assert_eq!(nodes.voter_ids(), [1]);
}

#[test]
fn broker_keeps_its_partitions_from_controllers_that_lost_theirs() {
    let mut nodes = Nodes::new();
    let (controller, broker) = controller_and_broker(&nodes);
    nodes.start(1, &controller);
    nodes.until_listening(1);
    let young = nodes.back_up(1);
    nodes.start(2, &broker);
    nodes.until_listening(2);
    let mut produce = harness::checkout::klog();
    produce.args(["produce", "t", "-b", nodes.at(2)]);
    harness::process::run(&mut produce, b"one\n", harness::wait::PATIENCE).output();

    nodes.wipe(1);
    nodes.start(1, &controller);
    assert!(nodes.refusal(1).contains("lists this address as a controller"));

    nodes.kill(2);
    fs::rename(young, nodes.dir(1)).unwrap();
    nodes.start(1, &controller);
    nodes.start(2, &broker);
    assert!(nodes.refusal(2).contains("they have lost their metadata"));
    assert_eq!(nodes.stored(&nodes.dir(2).join("t-0")), 1);
}

#[test]
fn broker_keeps_a_topic_that_a_restored_controller_lacks() {
    let mut nodes = Nodes::new();
    let (controller, broker) = controller_and_broker(&nodes);
    nodes.start(1, &controller);
    nodes.start(2, &broker);
    nodes.until_listening(2);
    nodes.klog("topics create old").text();
    let backup = nodes.snapshot(1);
    nodes.klog("topics create wide -p 20").text();
    nodes.fill();
    [2, 1].into_iter().for_each(|node| nodes.kill(node));
    nodes.restore(1, &backup);
    nodes.start(1, &controller);
    nodes.start(2, &broker);
    let said = nodes.refusal(2);
    assert!(said.contains("do not know 21 of the partitions"), "{said}");
    fs::remove_file(said.split("`rm ").nth(1).unwrap().trim_end_matches('`')).unwrap();
    nodes.start(2, &broker);
    nodes.until_listening(2);
    assert_eq!(nodes.strays(2).len(), 21);
}

#[test]
fn new_controller_keeps_a_broker_that_it_cannot_reach() {
    let mut nodes = Nodes::new();
    let (controller, broker) = controller_and_broker(&nodes);
    nodes.start(1, &controller);
    nodes.start(2, &format!("{broker} --advertise {}", nodes.at(3)));
    nodes.until_listening(2);
    nodes.stop(1);
    nodes.start(1, &controller);
    // A later broker shows that the controller has begun its work.
    nodes.start(4, &broker.replace("--node-id 2", "--node-id 4").replace(nodes.at(2), nodes.at(4)));
    nodes.until_listening(4);
    assert!(!nodes.log(1).contains("process has ended"));
}

/// The new address is in the metadata log, which only the leader serves.
#[test]
fn node_finds_a_leader_that_has_moved() {
    let mut nodes = Nodes::of_peers();
    [3, 1].into_iter().for_each(|node| nodes.stop(node));
    nodes.renumber(1);
    nodes.start_peer(1);
    let file = |nodes: &Nodes, node| nodes.dir(node).join("__cluster_metadata-0/quorum-state");
    let election = until("node 1 leads", || {
        nodes.until_listening(1);
        nodes.stop(2);
        nodes.start_peer(2);
        nodes.until_listening(2);
        fs::read_to_string(file(&nodes, 2)).ok().filter(|it| it.contains(r#""leaderId":1,"#))
    });
    // As if node 3 had heard of the leader, and had died before its first fetch.
    fs::write(file(&nodes, 3), election).unwrap();
    nodes.start_peer(3);
    nodes.until_listening(3);
    nodes.assert_healed(&[1, 2, 3]);
}
