//! A cluster of an older Apache Kafka, whose metadata is in ZooKeeper.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use harness::checkout;
use harness::node_process::NodeProcess;
use harness::peers::java_of;
use harness::ports::free_address;
use harness::process::Finished;

/// The Kafka whose jars include a ZooKeeper server.
const ZOOKEEPER_OF: &str = "3.9.2";

/// A ZooKeeper server.
pub struct ZooKeeper {
    pub address: String,
    config: PathBuf,
    process: NodeProcess,
}

/// A broker's file and data, for Kafka and for klog.
pub struct Node {
    pub address: String,
    /// The address for controllers, which only klog uses.
    pub controllers: String,
    pub config: PathBuf,
    pub data: PathBuf,
    process: Option<NodeProcess>,
}

pub struct ZooKeeperCluster {
    pub zookeeper: ZooKeeper,
    pub nodes: Vec<Node>,
    version: &'static str,
    _home: TempDir,
}

impl ZooKeeper {
    pub fn start(home: &Path) -> ZooKeeper {
        let address = free_address();
        let port = address.rsplit(':').next().expect("an address has a port");
        let data = home.join("zookeeper");
        let text = format!(
            "dataDir={}\nclientPortAddress=127.0.0.1\nclientPort={port}\nadmin.enableServer=false\n",
            data.display()
        );
        let config = home.join("zookeeper.properties");
        fs::write(&config, text).expect("can be written");
        let process = ZooKeeper::launch(&config, &address);
        ZooKeeper { address, config, process }
    }

    fn launch(config: &Path, address: &str) -> NodeProcess {
        let mut command = java_of(ZOOKEEPER_OF);
        command.arg("org.apache.zookeeper.server.quorum.QuorumPeerMain").arg(config);
        let mut process = NodeProcess::logging(&mut command, &config.with_extension("log"));
        process.until_listening(address);
        process
    }

    /// Starts the server again, on the same data and the same port.
    pub fn restart(&mut self) {
        self.process = ZooKeeper::launch(&self.config, &self.address);
    }

    pub fn stop(&mut self) {
        self.process.kill();
    }
}

impl ZooKeeperCluster {
    /// Starts brokers of this version, with these settings in each one's file.
    pub fn start(version: &'static str, brokers: usize, settings: &str) -> ZooKeeperCluster {
        let home = TempDir::new().expect("a temporary folder can be made");
        let zookeeper = ZooKeeper::start(home.path());
        let node = |number: usize| {
            let folder = home.path().join(number.to_string());
            fs::create_dir(&folder).expect("can be created");
            let (address, data) = (free_address(), folder.join("data"));
            // Kafka gives a broker without an id one from 1001 on.
            let id = if brokers > 1 { format!("broker.id={number}\n") } else { String::new() };
            let text = format!(
                "{id}listeners=PLAINTEXT://{address}\nlog.dirs={}\n\
                 zookeeper.connect={}/kafka\noffsets.topic.num.partitions=5\n\
                 offsets.topic.replication.factor={brokers}\n\
                 transaction.state.log.num.partitions=5\n\
                 transaction.state.log.replication.factor={brokers}\n\
                 transaction.state.log.min.isr=1\ngroup.initial.rebalance.delay.ms=0\n{settings}",
                data.display(),
                zookeeper.address,
            );
            let config = folder.join("server.properties");
            fs::write(&config, text).expect("can be written");
            Node { address, controllers: free_address(), config, data, process: None }
        };
        let nodes = (1..=brokers).map(node).collect();
        let mut cluster = ZooKeeperCluster { zookeeper, nodes, version, _home: home };
        cluster.start_kafka();
        cluster
    }

    /// The brokers' addresses.
    pub fn bootstrap(&self) -> String {
        self.nodes.iter().map(|node| node.address.as_str()).collect::<Vec<_>>().join(",")
    }

    pub fn start_kafka(&mut self) {
        for node in &mut self.nodes {
            let mut command = java_of(self.version);
            command.arg("kafka.Kafka").arg(&node.config);
            node.process =
                Some(NodeProcess::logging(&mut command, &node.config.with_extension("log")));
        }
        self.nodes.iter_mut().for_each(Node::until_listening);
    }

    /// Stops all brokers in a controlled way, one after the other.
    pub fn stop(&mut self) {
        self.nodes.iter_mut().rev().for_each(Node::stop);
    }
}

impl Node {
    /// Starts klog with the file of Kafka, and with these further options.
    pub fn start_klog(&mut self, options: &[&str]) {
        let mut command = klog(&["serve", "--config"]);
        command.arg(&self.config).args(options);
        self.process = Some(NodeProcess::logging(&mut command, &self.config.with_extension("log")));
        self.until_listening();
    }

    pub fn stop(&mut self) {
        self.process.take().expect("the node runs").stop();
    }

    fn until_listening(&mut self) {
        let process = self.process.as_mut().expect("the node runs");
        process.until_listening(&self.address);
    }

    /// Runs `klog serve` with this node's file and this option, until it ends by itself.
    pub fn serve_with(&self, option: &str) -> Finished {
        let mut command = klog(&["serve", option, "--config"]);
        command.arg(&self.config);
        harness::process::run(&mut command, b"", harness::wait::PATIENCE)
    }
}

fn klog(arguments: &[&str]) -> Command {
    let mut command = checkout::klog();
    command.args(arguments);
    command
}
