//! `klog serve --cluster`: the nodes of a cluster on this machine.

use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;

use klog::os::Os;
use tempfile::TempDir;

use crate::checkout;
use crate::node_process::NodeProcess;
use crate::raw::Raw;
use crate::wait::until;

/// One more than the three replicas of a partition.
pub const NODES: usize = 4;

pub struct LocalCluster {
    process: NodeProcess,
    data: TempDir,
    /// The addresses of the nodes, in the order of their starts.
    pub addresses: Vec<String>,
}

impl LocalCluster {
    /// Starts a new cluster of [`NODES`] with these settings, and waits until all nodes listen.
    pub fn start(settings: &[&str]) -> LocalCluster {
        LocalCluster::found(checkout::klog(), NODES, &[], settings)
    }

    /// Starts at most three nodes, so that each has a replica of every partition.
    pub fn fully_replicated(reason: &str, nodes: usize, settings: &[&str]) -> LocalCluster {
        println!("every node of this test holds every partition: {reason}");
        LocalCluster::found(checkout::klog(), nodes, &[], settings)
    }

    /// Starts a new cluster whose nodes have one event loop each, however busy the machine is.
    pub fn on_one_loop(settings: &[&str]) -> LocalCluster {
        let mut klog = checkout::klog();
        klog.env("TOKIO_WORKER_THREADS", "1");
        LocalCluster::found(klog, NODES, &[], settings)
    }

    /// Starts a new cluster whose nodes have the settings of this file.
    pub fn with_config(file: &Path) -> LocalCluster {
        let file = file.to_str().expect("a path in UTF-8");
        LocalCluster::found(checkout::klog(), NODES, &["--config", file], &[])
    }

    fn found(klog: Command, nodes: usize, options: &[&str], settings: &[&str]) -> LocalCluster {
        let data = TempDir::new().expect("a directory for the data");
        let options = [&["--base-port", "0"], options].concat();
        let (process, addresses) = run(klog, &data, nodes, &options, settings);
        LocalCluster { process, data, addresses }
    }

    /// The client properties of an administrator, after [`LocalCluster::with_config`].
    pub fn admin_properties(&self) -> PathBuf {
        self.data.path().join("admin.properties")
    }

    /// Stops all nodes, and starts them again.
    pub fn restart(&mut self, settings: &[&str]) {
        self.process.stop();
        (self.process, self.addresses) =
            run(checkout::klog(), &self.data, self.addresses.len(), &[], settings);
    }

    pub fn bootstrap(&self) -> String {
        self.addresses.join(",")
    }

    fn folder(&self, node: i32) -> PathBuf {
        self.data.path().join(node.to_string())
    }

    pub fn pid(&self, node: i32) -> i32 {
        let lock = self.folder(node).join(".lock");
        let holder = Os::real().disk.lock_holder(&lock).expect("the lock can be read");
        holder.expect("the node is running")
    }

    /// Kills the process of a node. The cluster starts it again.
    pub fn kill(&self, node: i32) {
        let pid = rustix::process::Pid::from_raw(self.pid(node)).expect("the node is running");
        rustix::process::kill_process(pid, rustix::process::Signal::KILL).expect("it is ours");
    }

    /// The leader of partition 0 of a topic, once the replicas of all its partitions are in sync.
    pub fn leader_in_sync(&self, topic: &str) -> i32 {
        until("all replicas are in sync", || {
            let node = self.addresses.iter().find(|node| TcpStream::connect(node).is_ok())?;
            let partitions = Raw::connect(node).describe(topic).partitions;
            let in_sync = partitions.iter().all(|it| it.isr_nodes.len() == it.replica_nodes.len());
            let first = partitions.iter().find(|it| it.partition_index == 0)?;
            (in_sync && first.leader_id > 0).then_some(first.leader_id)
        })
    }

    /// The leader of the quorum, as the nodes have noted it on disk.
    pub fn active_controller(&self) -> i32 {
        let state = |node: i32| {
            let file = self.folder(node).join("__cluster_metadata-0/quorum-state");
            let text = std::fs::read(file).ok()?;
            let state: serde_json::Value = serde_json::from_slice(&text).ok()?;
            Some((state["leaderEpoch"].as_i64()?, state["leaderId"].as_i64()? as i32))
        };
        until("the quorum has a leader", || {
            let (_, leader) = (1..=self.addresses.len() as i32).filter_map(state).max()?;
            (leader > 0).then_some(leader)
        })
    }
}

impl Drop for LocalCluster {
    fn drop(&mut self) {
        // The process stops its nodes, unless it is killed.
        if self.process.ended().is_none() {
            self.process.stop();
        }
    }
}

fn run(
    mut command: Command,
    data: &TempDir,
    nodes: usize,
    options: &[&str],
    settings: &[&str],
) -> (NodeProcess, Vec<String>) {
    command.args(["serve", "--cluster", &nodes.to_string(), "--data-dir"]).arg(data.path());
    command.args(options);
    for setting in settings {
        command.args(["--set", setting]);
    }
    let (mut process, first) = NodeProcess::serve(&mut command, None);
    let mut addresses = vec![first];
    addresses.resize_with(nodes, || process.next_address());
    (process, addresses)
}
