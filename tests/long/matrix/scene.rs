//! A cluster under the loads of a row.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use klog::base::TopicName;
use klog::client::NewTopic;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::loads::{Running, TOPICS, Topic};
use super::{PARTITIONS, Row};
use harness::cluster::kafka_cluster::{KafkaCluster, KafkaNode, Program};
use harness::cluster::loop_disk::LoopDisk;
use harness::cluster::network::Network;
use harness::cluster::node_disk::{cut_power, put_on};
use harness::cluster::quorum_faults::with_snapshots;
use harness::loads::cluster_load::{INTERNAL, assert_same_bytes, create, same_newest};
use harness::raw::Raw;
use harness::service_user::run_nodes_as_root;

/// Where the nodes of a cluster run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Place {
    /// On this machine.
    Processes,
    /// Each on a host of a network that the test can cut. The topics have these configs.
    Hosts(&'static [(&'static str, &'static str)]),
    /// Each on a disk of its own, whose power the test can cut. The topics have these configs.
    Disks(&'static [(&'static str, &'static str)]),
}

pub struct Scene {
    pub cluster: KafkaCluster,
    network: Option<Arc<Network>>,
    /// That of each broker and the controller beside it.
    pub disks: Vec<LoopDisk>,
    pub random: StdRng,
    pub topics: Vec<&'static Topic>,
    loads: Vec<Box<dyn Running>>,
}

impl Scene {
    /// Starts a cluster and the loads. Returns once all replicas are in sync. `None` if the kernel does not
    /// let us cut the power of a disk.
    pub fn start(row: &Row, random: StdRng) -> Option<Scene> {
        run_nodes_as_root("the faults use faketime, disks and hosts of their own");
        let (mut network, mut disks) = (None, Vec::new());
        let configs = match row.place {
            Place::Processes => &[][..],
            Place::Hosts(configs) => {
                network = Some(Arc::new(Network::enter(row.nodes)));
                configs
            }
            Place::Disks(configs) => {
                disks = (0..row.nodes).map(|_| LoopDisk::new()).collect::<Option<_>>()?;
                configs
            }
        };
        let programs = vec![program(); row.nodes];
        let mut properties = with_snapshots();
        properties.extend(row.loads.iter().flat_map(|load| load.properties()));
        // Only the hosts of this network can reach the listeners.
        properties.extend(network.as_ref().map(|_| ("klog.allow.anonymous.listeners", "true")));
        let mut cluster = KafkaCluster::on(network.as_ref(), &programs, &programs, &properties);
        for (at, disk) in disks.iter().enumerate() {
            put_on(disk, &mut cluster.controllers[at], "data");
            put_on(disk, &mut cluster.brokers[at], "data");
        }
        cluster.active_controller();
        cluster.until_unfenced();
        let is_used = |topic: &&Topic| row.loads.contains(&topic.load);
        let topics: Vec<&'static Topic> = TOPICS.iter().filter(is_used).collect();
        let new = topics.iter().map(|topic| new_topic(topic, configs, row.nodes));
        let new: Vec<NewTopic> = new.collect();
        create(&cluster, &new);
        let mut scene = Scene { cluster, network, disks, random, topics, loads: Vec::new() };
        // A leader that is not ready yet would refuse the first batch of a producer, and take the second.
        scene.heal();
        scene.loads = row.loads.iter().flat_map(|load| load.start(&mut scene)).collect();
        scene.heal();
        scene.progress();
        Some(scene)
    }

    /// The network of the nodes. Host N + 1 has the broker at N.
    pub fn network(&self) -> &Arc<Network> {
        self.network.as_ref().expect("the row has a network")
    }

    /// The broker that leads some partition of the loads.
    pub fn some_leader(&mut self) -> usize {
        let topic = self.topics.choose(&mut self.random).expect("a topic").name;
        let partition = self.random.random_range(0..PARTITIONS as usize);
        self.leader(topic, partition)
    }

    /// The broker that leads a partition.
    pub fn leader(&self, topic: &str, partition: usize) -> usize {
        let witness = self.cluster.brokers.iter().find(|it| it.is_responsive()).expect("a broker");
        let mut partitions = Raw::connect(&witness.address).describe(topic).partitions;
        partitions.sort_by_key(|it| it.partition_index);
        let leader = partitions[partition].leader_id;
        self.cluster.brokers.iter().position(|it| it.id == leader).expect("a leader")
    }

    /// Sleeps for a random time below this one.
    pub fn moment(&mut self, longest: Duration) {
        thread::sleep(self.random.random_range(Duration::ZERO..longest));
    }

    /// Waits until all loads have got further.
    pub fn progress(&mut self) {
        self.loads.iter_mut().for_each(|load| load.wait_for_progress());
    }

    /// Fails if a client has reported more than a closed connection.
    pub fn assert_no_errors(&self) {
        let mut errors: BTreeSet<String> = self.loads.iter().flat_map(|it| it.errors()).collect();
        errors.retain(|error| !error.contains("BrokerTransportFailure"));
        assert!(errors.is_empty(), "clients report {errors:?}");
    }

    /// Parts a node from all others and from its clients.
    pub fn isolate(&mut self, at: usize) {
        self.network().isolate(at + 1);
        self.silence(at);
    }

    /// The test asks this node nothing until the network heals.
    pub fn silence(&mut self, at: usize) {
        self.cluster.brokers[at].is_silent = true;
        self.cluster.controllers[at].is_silent = true;
    }

    /// Ends all cuts of the network.
    pub fn reconnect(&mut self) {
        if let Some(network) = &self.network {
            network.heal();
        }
        self.cluster.brokers.iter_mut().for_each(|node| node.is_silent = false);
        self.cluster.controllers.iter_mut().for_each(|node| node.is_silent = false);
    }

    /// Cuts the power of some nodes, which do not start again by themselves.
    pub fn cut_power(&mut self, which: &[usize]) {
        let nodes = self.cluster.brokers.iter_mut().zip(&mut self.cluster.controllers);
        let machines = self.disks.iter().zip(nodes).enumerate();
        let machines = machines.filter(|(at, _)| which.contains(at));
        let machine = |(_, (disk, (broker, controller)))| (disk, vec![broker, controller]);
        cut_power(&mut machines.map(machine).collect::<Vec<_>>());
    }

    /// Starts a node that has lost its power.
    pub fn start_machine(&mut self, at: usize) {
        self.cluster.controllers[at].start();
        self.cluster.brokers[at].start();
    }

    /// Ends all cuts of the network, and waits until all replicas are in sync.
    pub fn heal(&mut self) {
        self.reconnect();
        let topics: Vec<&str> = self.topics.iter().map(|topic| topic.name).collect();
        self.cluster.until_in_sync(&topics, self.cluster.brokers.len());
    }

    /// Finishes the loads, checks their histories, and compares the replicas.
    pub fn verify(mut self) {
        self.progress();
        for load in self.loads.drain(..) {
            load.finish(&mut self.cluster);
        }
        self.heal();
        let (compacted, plain): (Vec<&Topic>, Vec<&Topic>) =
            self.topics.iter().partition(|topic| topic.is_compacted);
        assert_same_bytes(&self.cluster, &plain.iter().map(|it| it.name).collect::<Vec<_>>());
        compacted.iter().for_each(|it| drop(same_newest(&self.cluster, it.name, PARTITIONS)));
        for topic in INTERNAL {
            let folder = self.cluster.brokers[0].partition_folder(topic, 0);
            if folder.exists() {
                same_newest(&self.cluster, topic, 5);
            }
        }
        let nodes = self.cluster.brokers.iter_mut().chain(&mut self.cluster.controllers);
        nodes.for_each(assert_sound);
    }
}

fn assert_sound(node: &mut KafkaNode) {
    node.assert_running();
    let log = node.log();
    let panic = log.lines().find(|line| line.contains("klog: bug"));
    assert_eq!(panic, None, "node {} has panicked", node.id);
}

/// klog, unless `KLOG_TEST_BROKER=kafka`.
pub fn program() -> Program {
    match std::env::var("KLOG_TEST_BROKER").as_deref() {
        Ok("kafka") => Program::Kafka,
        _ => Program::Klog,
    }
}

/// A topic with a replica on each node, of which a majority must be in sync.
fn new_topic(topic: &Topic, more: &[(&str, &str)], nodes: usize) -> NewTopic {
    let majority = ("min.insync.replicas", (nodes / 2 + 1).to_string());
    let own = topic.configs.iter().chain(more).map(|(key, value)| (*key, (*value).to_owned()));
    // A later value replaces an earlier one.
    let configs: BTreeMap<&str, String> = own.chain([majority]).collect();
    let configs = configs.into_iter().map(|(key, value)| (key.into(), value)).collect();
    NewTopic {
        partitions: Some(PARTITIONS),
        replication_factor: i16::try_from(nodes).ok(),
        configs,
        ..NewTopic::new(TopicName::new(topic.name).expect("a valid name"))
    }
}
