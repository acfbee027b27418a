//! `klog serve` with several nodes: `--cluster`, `--join` and `--controller-listen`.

use std::net::TcpListener;
use std::path::Path;

use harness::node_process::NodeProcess;
use harness::ports::free_address;
use harness::server::{Server, klog, klog_assert, stderr};

/// Starts a cluster on free ports, and waits until all nodes listen.
fn start(data: &Path, options: &[&str]) -> (NodeProcess, Vec<String>) {
    let mut command = klog();
    command.args(["serve", "-q", "--cluster", "3", "--data-dir"]).arg(data).args(options);
    let (mut process, first) = NodeProcess::serve(&mut command, None);
    let addresses = vec![first, process.next_address(), process.next_address()];
    (process, addresses)
}

fn stop(mut process: NodeProcess) {
    assert!(process.stop().success());
}

fn consume(address: &str, topic: &str) -> String {
    let assert = klog_assert(["consume", "-e", topic, "-b", address]).assert().success();
    String::from_utf8(assert.get_output().stdout.clone()).expect("it is text")
}

#[test]
fn one_command_starts_a_cluster_and_resumes_it() {
    let home = tempfile::tempdir().expect("a folder");
    let data = home.path().join("cluster");
    let (cluster, addresses) = start(&data, &["--base-port", "0"]);
    klog_assert(["produce", "t", "-b", &addresses[0]]).write_stdin("one\n").assert().success();
    let described =
        klog_assert(["topics", "describe", "t", "--format", "json", "-b", &addresses[1]]);
    let described = { described }.assert().success();
    let described = String::from_utf8_lossy(&described.get_output().stdout).into_owned();
    let topic: serde_json::Value =
        serde_json::from_str(described.lines().next().expect("a line")).expect("it is JSON");
    assert_eq!(topic["replicas"].as_array().map(Vec::len), Some(3), "{described}");
    stop(cluster);

    let (cluster, again) = start(&data, &[]);
    let sorted = |mut addresses: Vec<String>| {
        addresses.sort();
        addresses
    };
    assert_eq!(sorted(again.clone()), sorted(addresses));
    assert_eq!(consume(&again[2], "t"), "one\n");
    stop(cluster);

    let path = data.to_str().expect("it is UTF-8");
    for (options, said) in [
        (&["--data-dir", path][..], "holds a cluster of 3 nodes"),
        (&["--cluster", "5", "--data-dir", path], "klog serve --cluster 3"),
        (&["--cluster", "3", "--base-port", "1", "--data-dir", path], "leave --base-port out"),
    ] {
        let refused = stderr(&klog_assert(["serve"]).args(options).assert().code(1));
        assert!(refused.contains(said), "{refused}");
    }
}

#[test]
fn cluster_ends_with_the_error_of_a_node_that_cannot_listen() {
    let data = tempfile::tempdir().expect("a folder");
    let (cluster, addresses) = start(data.path(), &["--base-port", "0"]);
    stop(cluster);
    let _taken = TcpListener::bind(&addresses[0]).expect("the port is free again");
    let mut again = klog_assert(["serve", "-q", "--cluster", "3", "--data-dir"]);
    let said = stderr(&again.arg(data.path()).assert().code(1));
    assert!(said.contains(&format!("cannot listen on {}", addresses[0])), "{said}");
    assert!(said.contains("has not started") && said.contains("--base-port 0"), "{said}");
}

#[test]
fn folder_of_a_single_node_is_no_cluster() {
    let data = tempfile::tempdir().expect("a folder");
    drop(Server::start(data.path()));
    let path = data.path().to_str().expect("it is UTF-8");
    let refused = klog_assert(["serve", "--cluster", "3", "--data-dir", path]).assert().code(1);
    let said = stderr(&refused);
    assert!(
        said.contains("holds a single node") && said.contains("klog serve --data-dir"),
        "{said}"
    );
}

#[test]
fn single_node_grows_when_others_join_it() {
    let (first, second) =
        (tempfile::tempdir().expect("a folder"), tempfile::tempdir().expect("a folder"));
    let alone = Server::start(first.path());
    alone.produce("t", "one\n");
    let join = |address: &str| {
        let mut command = klog();
        command.args(["serve", "--join", address, "--listen", &free_address()]);
        command.args(["--controller-listen", &free_address(), "--data-dir"]).arg(second.path());
        command
    };
    let refused = assert_cmd::Command::from_std(join(&alone.address)).assert().code(1);
    let said = stderr(&refused);
    assert!(
        said.contains("has no controller listener") && said.contains("--controller-listen"),
        "{said}"
    );
    drop(alone);

    let open = ["serve", "--controller-listen", "0.0.0.0:1", "--data-dir"];
    let refused = klog_assert(open).arg(first.path()).assert().code(1);
    assert!(stderr(&refused).contains("klog.allow.anonymous.listeners=true"));

    let controllers = free_address();
    let grown = Server::start_with(first.path(), &["--controller-listen", &controllers]);
    let (joined, address) = NodeProcess::serve(&mut join(&grown.address), None);
    // The new node has an id of its own, and serves the topics of the cluster.
    assert_eq!(consume(&address, "t"), "one\n");
    let file = std::fs::read_to_string(second.path().join("meta.properties")).expect("it is there");
    assert!(file.contains("node.id=2\n"), "{file}");
    stop(joined);
}
