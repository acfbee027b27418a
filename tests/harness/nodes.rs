//! Nodes that a test starts one by one, as an operator does.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU16, Ordering};

use crate::checkout::klog;
use crate::node_process::{NodeProcess, print_if_failing};
use crate::process::{Finished, run};
use crate::raw::Raw;
use crate::signal::Signal;
use crate::wait::{PATIENCE, until};
use klog::wire::metadata::MetadataRequest;
use serde_json::Value;
use tempfile::TempDir;

/// The topic of all tests.
pub const TOPIC: &str = "t";
const NODES: usize = 8;

pub struct Nodes {
    home: TempDir,
    /// For clients and for controllers.
    addresses: Vec<(String, String)>,
    running: BTreeMap<usize, NodeProcess>,
    /// The records that were acknowledged.
    pub written: usize,
}

impl Default for Nodes {
    fn default() -> Nodes {
        Nodes::new()
    }
}

impl Nodes {
    pub fn new() -> Nodes {
        let addresses = (0..NODES).map(|_| free_addresses()).collect();
        Nodes { home: TempDir::new().unwrap(), addresses, running: BTreeMap::new(), written: 0 }
    }

    /// Three nodes of `--peers` with 100 records in [`TOPIC`], and node 4, a broker without that
    /// topic. Later topics and the coordinators spread over all four.
    pub fn of_peers() -> Nodes {
        let mut nodes = Nodes::filled_peers();
        nodes.start_peer(4);
        nodes.until_four_brokers();
        nodes
    }

    /// The same without node 4, so that each node has a replica of every partition.
    pub fn fully_replicated(reason: &str) -> Nodes {
        println!("every node of this test holds every partition: {reason}");
        Nodes::filled_peers()
    }

    fn filled_peers() -> Nodes {
        let mut nodes = Nodes::new();
        (1..=3).for_each(|node| nodes.start_peer(node));
        (1..=3).for_each(|node| nodes.until_listening(node));
        nodes.until_voters(3);
        nodes.fill();
        nodes
    }

    /// Like [`Nodes::of_peers`], with `controller.quorum.voters`.
    pub fn of_voters() -> Nodes {
        let mut nodes = Nodes::new();
        (1..=3).for_each(|node| nodes.start_voter(node));
        (1..=3).for_each(|node| nodes.until_listening(node));
        nodes.fill();
        let broker = format!(
            "{} --set process.roles=broker --set listeners=PLAINTEXT://{} --set controller.quorum.voters={}",
            nodes.as_kafka(4),
            nodes.at(4),
            nodes.voters()
        );
        nodes.start(4, &broker);
        nodes.until_four_brokers();
        nodes
    }

    fn until_four_brokers(&mut self) {
        self.until_listening(4);
        for node in 1..=4 {
            let mut connection = Raw::connect(self.at(node));
            until(&format!("node {node} knows four brokers"), || {
                connection.call(12, &MetadataRequest::default()).brokers.len() == 4
            });
        }
    }

    pub fn fill(&mut self) {
        self.klog(&format!("topics create {TOPIC} -p 1")).text();
        self.write(100);
    }

    pub fn at(&self, node: usize) -> &str {
        &self.addresses[node - 1].0
    }

    pub fn controller_at(&self, node: usize) -> &str {
        &self.addresses[node - 1].1
    }

    /// Gives a node other ports.
    pub fn renumber(&mut self, node: usize) {
        self.addresses[node - 1] = free_addresses();
    }

    pub fn dir(&self, node: usize) -> PathBuf {
        self.path(&node.to_string())
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    /// Starts `klog serve` with these options on the node's directory.
    pub fn start(&mut self, node: usize, options: &str) {
        let mut command = klog();
        command.arg("serve").args(options.split_whitespace()).arg("--data-dir").arg(self.dir(node));
        self.spawn(node, &mut command);
    }

    pub fn spawn(&mut self, node: usize, command: &mut Command) {
        let earlier = File::options()
            .create(true)
            .append(true)
            .open(self.path(&format!("{node}.earlier-log")));
        earlier.unwrap().write_all(self.log(node).as_bytes()).unwrap();
        let file = |ending: &str| File::create(self.path(&format!("{node}.{ending}"))).unwrap();
        let process = NodeProcess::spawn(command, file("out").into(), file("log").into());
        assert!(self.running.insert(node, process).is_none(), "node {node} runs twice");
    }

    pub fn peers(&self) -> String {
        [1, 2, 3].map(|node| self.at(node)).join(",")
    }

    pub fn start_peer(&mut self, node: usize) {
        self.start(node, &format!("--peers {} --listen {}", self.peers(), self.at(node)));
    }

    /// The options of a node as Kafka has them, without the other controllers.
    pub fn as_kafka(&self, node: usize) -> String {
        format!(
            "--node-id {node} --set process.roles=broker,controller --set controller.listener.names=CONTROLLER \
             --set listeners=PLAINTEXT://{},CONTROLLER://{} --set default.replication.factor=3 --set min.insync.replicas=2",
            self.at(node),
            self.controller_at(node)
        )
    }

    pub fn voters(&self) -> String {
        [1, 2, 3].map(|node| format!("{node}@{}", self.controller_at(node))).join(",")
    }

    pub fn start_voter(&mut self, node: usize) {
        let voters = self.voters();
        self.start(
            node,
            &format!("{} --set controller.quorum.voters={voters}", self.as_kafka(node)),
        );
    }

    /// Node 1 lets others join, and the others join it.
    pub fn start_joining(&mut self, node: usize) {
        let place = match node {
            1 => format!("--controller-listen {}", self.controller_at(1)),
            _ => format!("--join {}", self.at(1)),
        };
        self.start(node, &format!("--listen {} {place}", self.at(node)));
    }

    pub fn pid(&self, node: usize) -> u32 {
        self.running[&node].pid()
    }

    pub fn log(&self, node: usize) -> String {
        fs::read_to_string(self.path(&format!("{node}.log"))).unwrap_or_default()
    }

    pub fn listens(&self, node: usize) -> bool {
        self.printed(node).contains("listening on")
    }

    fn printed(&self, node: usize) -> String {
        fs::read_to_string(self.path(&format!("{node}.out"))).unwrap()
    }

    /// The nodes that were started, and not stopped by the test.
    pub fn running(&self) -> Vec<usize> {
        self.running.keys().copied().collect()
    }

    pub fn has_ended(&mut self, node: usize) -> bool {
        self.running.get_mut(&node).unwrap().ended().is_some()
    }

    pub fn until_listening(&mut self, node: usize) {
        until(&format!("node {node} listens"), || {
            assert!(!self.has_ended(node), "node {node} has ended");
            self.listens(node).then_some(())
        });
    }

    pub fn until_logged(&self, node: usize, text: &str) {
        until(&format!("node {node} logs {text:?}"), || {
            self.log(node).contains(text).then_some(())
        });
    }

    /// Waits until a node has ended with an error, and returns its log.
    pub fn refusal(&mut self, node: usize) -> String {
        let status = self.running.remove(&node).unwrap().until_ended();
        assert_eq!(status.code(), Some(1));
        self.log(node).split_whitespace().collect::<Vec<_>>().join(" ")
    }

    pub fn signal(&self, node: usize, signal: Signal) {
        self.running[&node].signal(signal);
    }

    pub fn stop(&mut self, node: usize) {
        self.running.remove(&node).unwrap().stop();
    }

    pub fn kill(&mut self, node: usize) {
        self.running.remove(&node).unwrap().kill();
    }

    /// Kills a node, and takes its disk away.
    pub fn wipe(&mut self, node: usize) {
        self.kill(node);
        fs::remove_dir_all(self.dir(node)).unwrap();
    }

    /// Copies a node's directory with `cp -a`.
    pub fn back_up(&self, node: usize) -> PathBuf {
        let copy = self.path(&format!("{node}.backup"));
        let _ = fs::remove_dir_all(&copy); // the first time there is none
        run(Command::new("cp").arg("-a").arg(self.dir(node)).arg(&copy), b"", PATIENCE).output();
        copy
    }

    /// The same while the node runs.
    pub fn snapshot(&self, node: usize) -> PathBuf {
        self.signal(node, Signal::STOP);
        let copy = self.back_up(node);
        self.signal(node, Signal::CONT);
        copy
    }

    pub fn restore(&self, node: usize, copy: &Path) {
        fs::remove_dir_all(self.dir(node)).unwrap();
        fs::rename(copy, self.dir(node)).unwrap();
    }

    /// The nodes that serve clients.
    pub fn bootstrap(&self) -> String {
        let serving =
            self.running.keys().filter(|node| self.printed(**node).contains(self.at(**node)));
        serving.map(|node| self.at(*node)).collect::<Vec<_>>().join(",")
    }

    pub fn klog(&self, arguments: &str) -> Finished {
        self.klog_with(arguments, b"")
    }

    pub fn klog_with(&self, arguments: &str, input: &[u8]) -> Finished {
        let mut command = klog();
        command.args(arguments.split_whitespace()).args(["-b", &self.bootstrap()]);
        run(&mut command, input, PATIENCE)
    }

    /// Runs a command that needs no cluster.
    pub fn klog_alone(&self, arguments: &str) -> Finished {
        run(klog().args(arguments.split_whitespace()).current_dir(self.home.path()), b"", PATIENCE)
    }

    pub fn json(&self, arguments: &str) -> Vec<Value> {
        let printed = self.klog(&format!("{arguments} --format json")).stdout;
        serde_json::Deserializer::from_slice(&printed).into_iter().flatten().collect()
    }

    pub fn partition(&self) -> Value {
        until("the topic is known", || self.json(&format!("topics describe {TOPIC}")).pop())
    }

    pub fn leader(&self) -> usize {
        until("a node leads", || self.partition()["leader"].as_u64()) as usize
    }

    pub fn voter_ids(&self) -> Vec<i64> {
        let readers = self.json("cluster quorum");
        let voters = readers.iter().filter(|it| it["role"] == "voter" || it["role"] == "leader");
        voters.map(|voter| voter["node"].as_i64().unwrap()).collect()
    }

    pub fn until_voters(&self, count: usize) {
        until("the quorum has its voters", || (self.voter_ids().len() == count).then_some(()));
    }

    pub fn until_healthy(&self) {
        self.klog("cluster --wait 100s").text();
    }

    /// Writes the next numbers, with acks=all.
    pub fn write(&mut self, count: usize) {
        let lines = numbers(self.written..self.written + count);
        self.klog_with(&format!("produce {TOPIC}"), lines.as_bytes()).text();
        self.written += count;
    }

    pub fn assert_all_records(&self) {
        assert_eq!(self.klog(&format!("consume {TOPIC} -e")).text(), numbers(0..self.written));
    }

    /// The records in the files of a node, whatever it serves.
    pub fn stored(&self, folder: &Path) -> usize {
        let mut command = klog();
        command.args(["dump-segment", "--records", "--format", "json"]).arg(folder);
        run(&mut command, b"", PATIENCE).text().lines().count()
    }

    /// Waits until the cluster is healthy, and finds each record on each of these nodes.
    pub fn assert_healed(&self, nodes: &[usize]) {
        self.until_healthy();
        self.assert_all_records();
        for node in nodes {
            let folder = self.dir(*node).join(format!("{TOPIC}-0"));
            let has_all =
                || (folder.exists() && self.stored(&folder) == self.written).then_some(());
            until(&format!("node {node} has all records"), has_all);
        }
    }

    /// The folders that a node has set aside.
    pub fn strays(&self, node: usize) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.dir(node)).unwrap().map(|entry| entry.unwrap().path());
        entries.filter(|path| path.to_string_lossy().ends_with("-stray")).collect()
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        self.running.clear();
        for node in 1..=NODES {
            if let Ok(earlier) = fs::read_to_string(self.path(&format!("{node}.earlier-log"))) {
                print_if_failing(&format!("the log of node {node}"), || earlier + &self.log(node));
            }
        }
    }
}

/// Addresses for clients and controllers, whose ports differ by 1000. They are below the ports of other tests.
fn free_addresses() -> (String, String) {
    static GIVEN: AtomicU16 = AtomicU16::new(0);
    loop {
        // Each process has a host of its own: a stopped node does not hold its ports.
        let [.., high, low] = std::process::id().to_be_bytes();
        let (host, nth) = (format!("127.{high}.{low}.1"), GIVEN.fetch_add(1, Ordering::Relaxed));
        let [one, other] = [7000, 8000].map(|first| format!("{host}:{}", first + nth % 1000));
        if TcpListener::bind(&one).is_ok() && TcpListener::bind(&other).is_ok() {
            return (one, other);
        }
    }
}

pub fn numbers(range: std::ops::Range<usize>) -> String {
    range.map(|number| format!("{number}\n")).collect()
}
