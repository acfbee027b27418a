//! A cluster of controllers and brokers on free ports, each a process of its own. Each node is Apache
//! Kafka or klog. The nodes reach each other through proxies, so that a test can cut their links.
//!
//! `KLOG_NODE_LOGS` names a folder that keeps the logs of the last cluster, and all its files after a failure.

use std::sync::Arc;

use klog::base::TopicId;
use klog::net::ConnectionSettings;
use klog::wire::api_versions::ApiVersionsRequest;
use klog::wire::find_coordinator::FindCoordinatorRequest;
use klog::wire::metadata::MetadataResponsePartition;
use tempfile::TempDir;

use crate::checkout;
pub use crate::cluster::kafka_node::{KafkaNode, Program, TWO_DIRS};
use crate::cluster::network::Network;
use crate::cluster::node_links;
use crate::process::run;
use crate::raw::Raw;
use crate::wait::until;

/// A property that makes the controllers a quorum that cannot change (kraft.version 0).
pub const FIXED_VOTERS: (&str, &str) = ("controller.quorum.voters", "VOTERS");
/// The ids of the controllers begin here, those of the brokers at 1.
const FIRST_CONTROLLER: i32 = 101;
/// Brokers use a listener of its own between them.
const BETWEEN_BROKERS: [&str; 2] = [
    "inter.broker.listener.name=BROKERS",
    "listener.security.protocol.map=BROKERS:PLAINTEXT,CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
];

/// A test holds this while its many clients fill the machine. New clusters wait meanwhile, as their
/// JVMs and those of the test would starve each other.
pub(super) static CROWDED: std::sync::Mutex<()> = std::sync::Mutex::new(());

/// A running cluster. Its processes are killed when it is dropped, and their logs are printed if
/// the test fails.
pub struct KafkaCluster {
    pub controllers: Vec<KafkaNode>,
    pub brokers: Vec<KafkaNode>,
    /// Those of all nodes.
    properties: Vec<(String, String)>,
    /// How clients connect to controllers that do not speak plaintext.
    secured: Option<ConnectionSettings>,
    home: TempDir,
}

impl KafkaCluster {
    /// Formats and starts a cluster of Apache Kafka with these further properties on all nodes.
    /// Returns once all brokers are unfenced.
    pub fn start(controllers: i32, brokers: i32, properties: &[(&str, &str)]) -> KafkaCluster {
        let brokers = vec![Program::Kafka; usize::try_from(brokers).expect("a count")];
        KafkaCluster::of(controllers, &brokers, properties)
    }

    /// Like [`KafkaCluster::start`], with a program for each broker. klog's data directories begin
    /// empty.
    pub fn of(controllers: i32, brokers: &[Program], properties: &[(&str, &str)]) -> KafkaCluster {
        let controllers = vec![Program::Kafka; usize::try_from(controllers).expect("a count")];
        KafkaCluster::with(&controllers, brokers, properties)
    }

    /// Like [`KafkaCluster::of`], with a program for each controller too. Their directories are
    /// formatted by Kafka's tool.
    pub fn with(
        controllers: &[Program],
        brokers: &[Program],
        properties: &[(&str, &str)],
    ) -> KafkaCluster {
        KafkaCluster::on(None, controllers, brokers, properties)
    }

    /// Like [`KafkaCluster::with`], on the hosts of a network. The first controller and the first broker are
    /// on host 1, and so on.
    pub fn on(
        network: Option<&Arc<Network>>,
        controllers: &[Program],
        brokers: &[Program],
        properties: &[(&str, &str)],
    ) -> KafkaCluster {
        drop(CROWDED.lock());
        let home = TempDir::new().expect("a temporary folder can be made");
        let node = |id: i32, program: Program| {
            let host = if id < FIRST_CONTROLLER { id } else { id - FIRST_CONTROLLER + 1 };
            let host = network.map(|network| (network.clone(), host as usize));
            KafkaNode::new(id, program, home.path(), host)
        };
        let controllers: Vec<KafkaNode> =
            (FIRST_CONTROLLER..).zip(controllers).map(|(id, program)| node(id, *program)).collect();
        let brokers: Vec<KafkaNode> =
            (1..).zip(brokers).map(|(id, program)| node(id, *program)).collect();
        let fixed =
            controllers.iter().map(|it| format!("{}@{}", it.id, it.advertised(&it.address)));
        let fixed = fixed.collect::<Vec<_>>().join(",");
        let own = |(key, value): &(&str, &str)| {
            ((*key).to_owned(), value.replace(FIXED_VOTERS.1, &fixed))
        };
        let mut properties: Vec<(String, String)> = properties.iter().map(own).collect();
        let secured = node_links::secure(&mut properties, home.path());
        let is_fixed = properties.iter().any(|(key, _)| *key == FIXED_VOTERS.0);
        let mut cluster = KafkaCluster { controllers, brokers, properties, secured, home };
        cluster.controllers.iter_mut().for_each(|node| node.secured.clone_from(&cluster.secured));
        let (bootstrap, properties) = (links(&cluster.controllers), &cluster.properties);
        let voter = |node: &KafkaNode| {
            let address = node.advertised(&node.address);
            format!("{}@{address}:{}", node.id, directory(node.id))
        };
        let voters = cluster.controllers.iter().map(voter).collect::<Vec<_>>().join(",");
        let changeable: [&[&str]; 2] =
            [&["--initial-controllers", &voters], &["--no-initial-controllers"]];
        let [first, others] = if is_fixed { [&[][..]; 2] } else { changeable };
        for node in &cluster.controllers {
            node.configure_controller(&bootstrap, properties);
            node.format(first);
        }
        for node in &cluster.brokers {
            let own = ["process.roles=broker", "controller.listener.names=CONTROLLER"];
            let (address, between_brokers) = (&node.address, node.free_address());
            node.link.set_target(&between_brokers);
            let listeners = [
                format!("listeners=PLAINTEXT://{address},BROKERS://{between_brokers}"),
                format!(
                    "advertised.listeners=PLAINTEXT://{address},BROKERS://{}",
                    node.advertised(&between_brokers)
                ),
            ];
            let own = [&own[..], &BETWEEN_BROKERS, &[&listeners[0], &listeners[1]]].concat();
            node.configure(&own, &bootstrap, properties);
            if node.program == Program::Kafka {
                node.format(others);
            }
        }
        cluster.controllers.iter_mut().for_each(KafkaNode::launch);
        // Brokers wait for a controller.
        cluster.start_brokers();
        cluster
    }

    /// Starts another controller, which is no voter yet. Returns its id.
    pub fn join_controller(&mut self, program: Program) -> i32 {
        let id = self.controllers.last().map_or(FIRST_CONTROLLER, |last| last.id + 1);
        let mut node = KafkaNode::new(id, program, self.home.path(), None);
        node.secured.clone_from(&self.secured);
        node.configure_controller(&links(&self.controllers), &self.properties);
        if program == Program::Kafka {
            node.format(&["--no-initial-controllers"]);
        }
        node.start();
        self.controllers.push(node);
        id
    }

    /// Starts all brokers at the same time. Returns once they are unfenced.
    pub fn start_brokers(&mut self) {
        self.brokers.iter_mut().for_each(KafkaNode::launch);
        self.controllers.iter().for_each(KafkaNode::until_listening);
        self.active_controller();
        self.brokers.iter().for_each(KafkaNode::until_listening);
        self.until_unfenced();
    }

    /// Creates a topic with three partitions on three brokers.
    pub fn create_replicated(&self, topic: &str, configs: &[&str]) {
        let mut create = checkout::klog();
        create.args(["topics", "create", topic, "-p", "3", "-r", "3", "-b", &self.bootstrap()]);
        for config in configs {
            create.args(["--config", config]);
        }
        run(&mut create, b"", crate::wait::PATIENCE).output();
    }

    /// The brokers' addresses, for `bootstrap.servers`.
    pub fn bootstrap(&self) -> String {
        addresses(&self.brokers)
    }

    /// The index of the active controller. Waits until the controllers that are neither ended nor
    /// paused have one.
    pub fn active_controller(&self) -> usize {
        until("a controller is active", || {
            let running = self.controllers.iter().find(|node| node.is_responsive())?;
            let active = running.describe_cluster(2).controller_id;
            self.controllers.iter().position(|node| node.id == active && node.is_responsive())
        })
    }

    /// The index of the broker that coordinates a group (type 0), a transactional id (1) or a share partition (2), as
    /// the broker `asked` knows it.
    pub fn coordinator(&self, asked: usize, key: &str, key_type: i8) -> Option<usize> {
        let coordinator_keys = vec![key.into()];
        let request = FindCoordinatorRequest { coordinator_keys, key_type, ..Default::default() };
        let version = if key_type == 2 { 6 } else { 4 };
        let mut response = Raw::connect(&self.brokers[asked].address).call(version, &request);
        let found = response.coordinators.remove(0);
        self.brokers.iter().position(|it| found.error_code == 0 && it.id == found.node_id)
    }

    /// Waits until all partitions of these topics have `count` in-sync replicas, as all running
    /// brokers know. If these are all replicas, the preferred one must lead, so that no election is
    /// due.
    pub fn until_in_sync(&self, topics: &[&str], count: usize) {
        let in_sync = |it: &MetadataResponsePartition| {
            let is_preferred = it.replica_nodes.first() == Some(&it.leader_id);
            it.isr_nodes.len() == count
                && it.isr_nodes.contains(&it.leader_id)
                && (is_preferred || count < it.replica_nodes.len())
        };
        self.until_all_know(&format!("{count} replicas are in sync"), topics, in_sync);
    }

    /// Waits until a broker has no in-sync follower where it leads. Followers leave only partitions that
    /// get new records.
    pub fn until_alone(&self, topics: &[&str], broker: i32) {
        let is_alone =
            |it: &MetadataResponsePartition| it.leader_id != broker || it.isr_nodes == [broker];
        self.until_all_know(&format!("broker {broker} is alone"), topics, is_alone);
    }

    /// Waits until a condition holds for all partitions, as all running brokers know.
    fn until_all_know(
        &self,
        what: &str,
        topics: &[&str],
        holds: impl Fn(&MetadataResponsePartition) -> bool,
    ) {
        let knows = |node: &KafkaNode| {
            let mut connection = Raw::connect(&node.address);
            // A node listens while it recovers its logs, which a busy disk delays.
            connection.send(0, &ApiVersionsRequest::default());
            connection.try_receive::<ApiVersionsRequest>(0).is_some()
                && topics.iter().all(|topic| {
                    let partitions = connection.describe(topic).partitions;
                    !partitions.is_empty() && partitions.iter().all(&holds)
                })
        };
        until(what, || {
            self.brokers.iter().filter(|node| node.is_responsive()).all(knows).then_some(())
        });
    }

    /// Waits until the first broker knows all brokers as unfenced.
    pub fn until_unfenced(&self) {
        let Some(first) = self.brokers.first() else { return };
        until("all brokers are unfenced", || {
            let unfenced = first.describe_cluster(1).brokers.len();
            (unfenced == self.brokers.len()).then_some(())
        });
    }
}

fn addresses(nodes: &[KafkaNode]) -> String {
    nodes.iter().map(|node| node.address.as_str()).collect::<Vec<_>>().join(",")
}

/// The controllers' addresses.
fn links(controllers: &[KafkaNode]) -> String {
    let address = |node: &KafkaNode| node.advertised(&node.address).to_owned();
    controllers.iter().map(address).collect::<Vec<_>>().join(",")
}

/// The id of a controller's log directory.
fn directory(node: i32) -> String {
    let mut id = [0xdc; 16];
    id[..4].copy_from_slice(&node.to_be_bytes());
    TopicId(id).to_string()
}
