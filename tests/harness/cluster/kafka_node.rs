//! A node of a [`KafkaCluster`](crate::cluster::kafka_cluster::KafkaCluster): a process with a folder of its own.

use std::fs;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::sync::Arc;
use std::thread;

use klog::net::ConnectionSettings;
use klog::wire::Request;
use klog::wire::describe_cluster::{DescribeClusterRequest, DescribeClusterResponse};

use crate::checkout;
use crate::cluster::kafka_cluster::FIXED_VOTERS;
use crate::cluster::network::Network;
use crate::cluster::node_links;
use crate::node_process::{NodeProcess, print_if_failing};
use crate::peers::{java, kafka_tool};
use crate::ports::free_address;
use crate::proxy::Proxy;
use crate::raw::Raw;
use crate::signal::Signal;
use crate::wait::until;

/// The log directories of a node are folders of its own: `data`, and with [`TWO_DIRS`] also `more`.
const HOME: &str = "HOME";
/// A property that gives each node two log directories.
pub const TWO_DIRS: (&str, &str) = ("log.dirs", "HOME/data,HOME/more");
const CLUSTER_ID: &str = "a2xvZy1pbnRlcm9wLXRlc3";

/// The program of a node. Both programs read the same configuration file and data directory.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Program {
    Kafka,
    Klog,
}

/// A controller or a broker.
pub struct KafkaNode {
    pub id: i32,
    /// The program of the next start.
    pub program: Program,
    /// `host:port` of its listener for clients.
    pub address: String,
    /// The way of other nodes to this one, unless it has a host of its own.
    pub link: Proxy,
    /// The network and the number of the node's host there.
    host: Option<(Arc<Network>, usize)>,
    /// Variables of the next start.
    pub environment: Vec<(&'static str, String)>,
    /// How clients connect to `address`, if it does not speak plaintext.
    pub secured: Option<ConnectionSettings>,
    /// The folder of `server.properties`, the log and the data.
    folder: PathBuf,
    /// `None` once the process has ended.
    process: Option<NodeProcess>,
    /// Paused, or cut off from the test.
    pub is_silent: bool,
}

impl KafkaNode {
    pub fn new(
        id: i32,
        program: Program,
        home: &Path,
        host: Option<(Arc<Network>, usize)>,
    ) -> KafkaNode {
        let mut node = KafkaNode {
            id,
            program,
            address: String::new(),
            link: Proxy::start(),
            host,
            environment: Vec::new(),
            secured: None,
            folder: home.join(id.to_string()),
            process: None,
            is_silent: false,
        };
        node.address = node.free_address();
        node
    }

    /// An address where nobody listens, for a listener of this node.
    pub fn free_address(&self) -> String {
        self.host.as_ref().map_or_else(free_address, |(net, at)| net.host(*at).free_address())
    }

    /// Where other nodes find this listener of the node.
    pub fn advertised<'a>(&'a self, listener: &'a str) -> &'a str {
        if self.host.is_some() { listener } else { self.link.address() }
    }

    /// The folder of a partition.
    pub fn partition_folder(&self, topic: &str, partition: i32) -> PathBuf {
        self.folder.join(format!("data/{topic}-{partition}"))
    }

    /// One of the node's log directories.
    pub fn log_dir(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    /// The id of its process.
    pub fn pid(&self) -> u32 {
        self.process.as_ref().expect("the node runs").pid()
    }

    /// The folder of the metadata log.
    pub fn metadata_folder(&self) -> PathBuf {
        self.folder.join("data/__cluster_metadata-0")
    }

    /// kill -9.
    pub fn kill(&mut self) {
        self.process.take().expect("the node runs").kill();
    }

    /// Sends SIGSTOP: the node stops working, but its sockets still accept data.
    pub fn pause(&mut self) {
        self.process.as_ref().expect("the node runs").signal(Signal::STOP);
        self.is_silent = true;
    }

    /// Ends [`KafkaNode::pause`].
    pub fn resume(&mut self) {
        self.process.as_ref().expect("the node runs").signal(Signal::CONT);
        self.is_silent = false;
    }

    /// Stops the node in a controlled way.
    pub fn stop(&mut self) {
        self.process.take().expect("the node runs").stop();
    }

    /// Waits until the node ends by itself.
    pub fn until_ended(&mut self) -> ExitStatus {
        self.process.take().expect("the node runs").until_ended()
    }

    /// Fails if the process has ended by itself. Kafka's controllers end after a wrong response.
    pub fn assert_running(&mut self) {
        let ended = self.process.as_mut().expect("the node runs").ended();
        assert!(ended.is_none(), "node {} has ended: {ended:?}", self.id);
    }

    /// The node's log since its first start.
    pub fn log(&self) -> String {
        fs::read_to_string(self.folder.join("log")).unwrap_or_default()
    }

    /// Starts the node on its data. Returns once it listens.
    pub fn start(&mut self) {
        self.launch();
        self.until_listening();
    }

    pub fn is_responsive(&self) -> bool {
        self.process.is_some() && !self.is_silent
    }

    pub fn configure_controller(&self, bootstrap: &str, properties: &[(String, String)]) {
        self.link.set_target(&self.address);
        let listener = format!("listeners=CONTROLLER://{}", self.address);
        let advertised = self.advertised(&self.address);
        let advertised = format!("advertised.listeners=CONTROLLER://{advertised}");
        let own = ["process.roles=controller", "controller.listener.names=CONTROLLER"];
        let own = [own[0], own[1], &listener, &advertised];
        self.configure(&own, bootstrap, properties);
    }

    pub fn configure(&self, own: &[&str], bootstrap: &str, properties: &[(String, String)]) {
        fs::create_dir(&self.folder).expect("a new folder");
        let one_dir = ("log.dirs".to_owned(), format!("{HOME}/data"));
        let has_dirs = properties.iter().any(|(key, _)| *key == one_dir.0);
        let dirs = (!has_dirs).then_some(&one_dir);
        let is_fixed = properties.iter().any(|(key, _)| *key == FIXED_VOTERS.0);
        let quorum = match is_fixed {
            true => String::new(),
            false => format!("controller.quorum.bootstrap.servers={bootstrap}\n"),
        };
        let mut text = format!(
            "node.id={}\n{quorum}\
             log.initial.task.delay.ms=100\noffsets.topic.replication.factor=1\n\
             transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n",
            self.id
        );
        own.iter().for_each(|line| text.push_str(&format!("{line}\n")));
        let home = self.folder.display().to_string();
        for (key, value) in properties.iter().chain(dirs) {
            text.push_str(&format!("{key}={}\n", value.replace(HOME, &home)));
        }
        fs::write(self.config(), text).expect("the config can be written");
    }

    /// The configuration file.
    pub fn config(&self) -> PathBuf {
        self.folder.join("server.properties")
    }

    pub fn format(&self, quorum: &[&str]) {
        let config = self.config();
        let config = config.to_str().expect("a path in UTF-8");
        let format = ["format", "--cluster-id", CLUSTER_ID, "--config", config];
        let words = [&format, quorum].concat();
        kafka_tool("kafka.tools.StorageTool", &words, b"").ok();
    }

    pub fn launch(&mut self) {
        let mut command = match self.program {
            Program::Kafka => java(),
            Program::Klog => checkout::klog(),
        };
        match self.program {
            Program::Kafka => command.args(["-Xmx384m", "kafka.Kafka"]),
            Program::Klog => command.args(["serve", "--config"]),
        };
        command.arg(self.config()).envs(self.environment.iter().map(|(key, value)| (key, value)));
        if let Some((network, at)) = &self.host {
            command = network.host(*at).run(&command);
        }
        self.process = Some(NodeProcess::logging(&mut command, &self.folder.join("log")));
        self.is_silent = false;
    }

    pub fn until_listening(&self) {
        until("the node listens", || TcpStream::connect(&self.address).ok());
    }

    /// Endpoint type 1 describes the brokers, 2 the controllers.
    pub fn describe_cluster(&self, endpoint_type: i8) -> DescribeClusterResponse {
        let request = DescribeClusterRequest { endpoint_type, ..Default::default() };
        self.ask(1, &request)
    }

    /// Sends a request in this version; on a secured listener, in the newest one.
    pub fn ask<R: Request>(&self, version: i16, request: &R) -> R::Response {
        match &self.secured {
            Some(settings) => node_links::ask(&self.address, settings, request),
            None => Raw::connect(&self.address).call(version, request),
        }
    }
}

impl Drop for KafkaNode {
    fn drop(&mut self) {
        // A running process prints its log itself.
        if self.process.take().is_none() {
            print_if_failing(&format!("the log of node {}", self.id), || self.log());
        }
        if let Some(folder) = std::env::var_os("KLOG_NODE_LOGS") {
            fs::create_dir_all(&folder).ok();
            let copy = Path::new(&folder).join(self.id.to_string());
            fs::copy(self.folder.join("log"), &copy).ok();
            if thread::panicking() {
                let data = copy.with_extension("files");
                Command::new("cp").arg("-aT").args([&self.folder, &data]).status().ok();
            }
        }
    }
}
