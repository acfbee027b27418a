//! The commands for the life of a cluster.

use std::path::Path;

use harness::nodes::Nodes;
use harness::raw::Raw;
use harness::wait::until;
use klog::base::ErrorCode;
use klog::wire::unregister_controller::UnregisterControllerRequest;

#[test]
fn unlisted_node_is_a_broker_and_gets_its_share() {
    let mut nodes = Nodes::fully_replicated("the test adds the fourth node");
    nodes.klog("topics create wide -p 12 -r 1").text();
    nodes.start_peer(4);
    nodes.until_listening(4);
    assert_eq!(nodes.voter_ids(), [1, 2, 3]);
    nodes.klog("cluster rebalance").text();
    let replicas = || {
        let disks = nodes.json("cluster disks");
        let mut counts = Vec::from_iter(disks.iter().filter_map(|disk| disk["replicas"].as_u64()));
        counts.sort_unstable();
        counts
    };
    until("the replicas are even", || (replicas() == [3, 4, 4, 4]).then_some(()));
    assert!(nodes.klog("cluster rebalance").stderr.contains("nothing to move"));

    nodes.klog("cluster remove 3").text();
    nodes.kill(3);
    nodes.assert_healed(&[1, 2, 4]);
    assert_eq!(nodes.voter_ids(), [1, 2]);
    let refused = nodes.klog("cluster remove 4");
    assert!(!refused.ok && refused.stderr.contains("klog topics alter t -r 2"), "{refused:?}");
    nodes.kill(4);
    until("node 4 is fenced", || {
        nodes.klog("cluster").stderr.contains("node 4 is fenced").then_some(())
    });
    nodes.klog("topics delete wide --yes").text();
    nodes.klog("topics alter t -r 2").text();
    nodes.klog("cluster remove 4").text();
    nodes.assert_healed(&[1, 2]);
}

#[test]
fn leaders_return_and_the_longest_replica_wins_an_unclean_election() {
    let mut nodes = Nodes::of_peers();
    nodes.start_peer(5);
    nodes.until_listening(5);
    nodes.klog("cluster move t --to 4,5,3").text();
    nodes.klog("topics alter t -c min.insync.replicas=1").text();
    nodes.klog("cluster elect t").text();
    until("the preferred replica leads", || (nodes.leader() == 4).then_some(()));
    for node in [4, 5] {
        nodes.stop(node);
        nodes.write(10);
    }
    nodes.stop(3);
    for node in [4, 5] {
        nodes.start_peer(node);
        nodes.until_listening(node);
    }
    let status = nodes.klog("cluster");
    assert!(!status.ok && status.stderr.contains("elect --unclean"), "{status:?}");
    let plan = nodes.json("cluster elect --unclean --dry-run");
    assert_eq!((&plan[0]["to"], &plan[0]["lost_from"]), (&5.into(), &110.into()));
    assert!(!nodes.klog("cluster elect --unclean").ok, "nobody has confirmed it");
    nodes.klog("cluster elect --unclean --yes").text();
    assert_eq!(nodes.leader(), 5);

    nodes.start_peer(3);
    nodes.until_listening(3);
    nodes.written = 110;
    nodes.assert_healed(&[3, 4, 5]);
    assert_eq!(nodes.stored(&nodes.strays(3)[0]), 10);
    assert_eq!(nodes.partition()["replicas"], serde_json::json!([4, 5, 3]));
}

#[test]
fn replica_moves_to_another_disk_of_its_node() {
    let mut nodes = Nodes::new();
    let [one, two] = ["one", "two"].map(|name| nodes.path(name).display().to_string());
    let mut serve = harness::checkout::klog();
    // The variables of Kafka's container image.
    serve.args(["serve", "--from-env"]).env("KAFKA_LOG_DIRS", format!("{one},{two}"));
    nodes.spawn(1, serve.env("KAFKA_LISTENERS", format!("PLAINTEXT://{}", nodes.at(1))));
    nodes.until_listening(1);
    nodes.fill();
    let has_it = |dir: &str| Path::new(dir).join("t-0").exists();
    let (from, to) = if has_it(&one) { (one, two) } else { (two, one) };
    let refused = nodes.klog("cluster move t --dir /nowhere");
    assert!(!refused.ok && refused.stderr.contains("klog cluster disks"), "{refused:?}");
    assert_eq!(nodes.json(&format!("cluster move t --dir {to} --dry-run"))[0]["from"], from);
    assert!(!has_it(&to));
    nodes.klog(&format!("cluster move t --dir {to} --node 1")).text();
    assert!(has_it(&to) && !has_it(&from));
    nodes.assert_all_records();
    assert!(nodes.klog(&format!("cluster move t --dir {to}")).stderr.contains("nothing to move"));
}

#[test]
fn only_a_known_standby_controller_is_unregistered() {
    let mut nodes = Nodes::of_peers();
    let active = nodes.json("cluster")[0]["controller"].as_i64().unwrap() as usize;
    let standby = active % 3 + 1;
    nodes.stop(standby);
    let unregister = |id: usize| {
        let request =
            UnregisterControllerRequest { controller_id: id as i32, ..Default::default() };
        ErrorCode::from_wire(Raw::connect(nodes.at(active)).call(0, &request).error_code)
    };
    assert_eq!(unregister(active), ErrorCode::InvalidRequest);
    assert_eq!(unregister(standby), ErrorCode::None);
    assert_eq!(unregister(standby), ErrorCode::ControllerIdNotRegistered);
}

#[test]
fn fixed_voters_become_changeable_with_kraft_version_1() {
    let mut nodes = Nodes::of_voters();
    let level = |nodes: &Nodes| {
        let features = nodes.json("cluster features");
        features.iter().find(|it| it["feature"] == "kraft.version").unwrap()["level"].as_i64()
    };
    assert_eq!(level(&nodes), None);
    until("all voters have reported", || {
        nodes.klog("cluster features --set kraft.version=1").ok.then_some(())
    });
    until("the brokers know the level", || (level(&nodes) == Some(1)).then_some(()));
    assert!(
        nodes.klog("cluster features --set kraft.version=0").stderr.contains("can only be raised")
    );
    (1..=3).for_each(|node| nodes.kill(node));
    (1..=3).for_each(|node| nodes.start_voter(node));
    (1..=3).for_each(|node| nodes.until_listening(node));
    nodes.assert_healed(&[1, 2, 3]);
    nodes.klog("cluster quorum remove 3").text();
    until("node 3 is no voter", || (nodes.voter_ids() == [1, 2]).then_some(()));
}
