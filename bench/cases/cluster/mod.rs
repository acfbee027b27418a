//! Three nodes to be measured, each a broker and a controller. Both programs read the same settings.

pub mod coordinators;
pub mod failover;
pub mod headline;
pub mod latency;
mod probe;
pub mod produce;

use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use klog::base::TopicName;
use klog::client::{Admin, NewTopic, PartitionDescription};
use tokio::runtime::Runtime;

use crate::broker::{Broker, Subject};
use crate::clients::own;
use crate::clients::raw::Raw;
use crate::ports::free_address;
use crate::usage::Server;

/// All of them are replicas of each partition.
const NODES: usize = 3;
/// Three virtual machines that start on two processors, with thousands of partitions.
const PATIENCE: Duration = Duration::from_secs(240);

pub struct Cluster {
    /// The id of each is its place, from 1 on.
    nodes: Vec<Broker>,
    addresses: String,
    runtime: Runtime,
    admin: Admin,
}

impl Server for Cluster {
    fn address(&self) -> &str {
        &self.addresses
    }

    fn cpu_seconds(&self) -> anyhow::Result<f64> {
        self.nodes.iter().map(Broker::cpu_seconds).sum()
    }
}

impl Cluster {
    /// A fresh cluster whose nodes all serve; `settings` are what the case needs.
    pub fn start(subject: &Subject, dir: &Path, settings: &[&str]) -> anyhow::Result<Cluster> {
        let addresses: Vec<String> = (0..NODES).map(|_| free_address()).collect();
        let controllers: Vec<String> = (0..NODES).map(|_| free_address()).collect();
        let voters = (1..).zip(&controllers).map(|(id, address)| format!("{id}@{address}"));
        let voters = voters.collect::<Vec<_>>().join(",");
        let mut nodes = Vec::new();
        for (id, (address, controller)) in (1..).zip(addresses.iter().zip(&controllers)) {
            let own = [
                "process.roles=broker,controller".into(),
                format!("node.id={id}"),
                format!("controller.quorum.voters={voters}"),
                "controller.listener.names=CONTROLLER".into(),
                format!("listeners=PLAINTEXT://{address},CONTROLLER://{controller}"),
                format!("default.replication.factor={NODES}"),
                "min.insync.replicas=2".into(),
            ];
            let given = settings.iter().map(|setting| (*setting).to_owned());
            let all: Vec<String> =
                own.into_iter().chain(given).chain(subject.settings.iter().cloned()).collect();
            nodes.push(Broker::prepare_node(subject, dir, address, &all)?);
        }
        nodes.iter_mut().try_for_each(Broker::launch)?;
        for node in &mut nodes {
            node.wait_until(|address| Raw::connect(address)?.api_versions())?;
        }
        let (runtime, addresses) = (klog::client::runtime()?, addresses.join(","));
        let admin = Admin::new(&runtime.block_on(own::connect(&addresses))?);
        let cluster = Cluster { nodes, addresses, runtime, admin };
        cluster.until("all brokers are known", async |admin| {
            Ok(admin.describe_cluster().await?.brokers.len() == NODES)
        })?;
        Ok(cluster)
    }

    /// Leaves the data where it is, for whoever made the folder around it to remove.
    pub fn keep_data(&mut self) {
        self.nodes.iter_mut().for_each(Broker::keep_data);
    }

    /// Creates a topic whose partitions the nodes lead in turn. Returns once all replicas are in sync.
    pub fn create(&self, topic: &str, partitions: usize) -> anyhow::Result<()> {
        let replicas =
            |first: usize| (0..NODES).map(|at| ((first + at) % NODES + 1) as i32).collect();
        let assignments = (0..partitions).map(replicas).collect();
        let topic = NewTopic { assignments, ..NewTopic::new(TopicName::new(topic)?) };
        let name = topic.name.clone();
        let created = self.runtime.block_on(self.admin.create_topics(&[topic], false))?;
        created.into_iter().next().context("the topic is answered for")?.1?;
        self.until_whole(&[name.as_str()])
    }

    /// Waits until all replicas of these topics are in sync, and the first of each partition leads it.
    pub fn until_whole(&self, topics: &[&str]) -> anyhow::Result<()> {
        self.until_all(topics, "all replicas are in sync", |it| {
            it.isr.len() == NODES && it.leader.as_ref() == it.replicas.first()
        })
    }

    /// Waits until `holds` is true for each partition of these topics.
    fn until_all(
        &self,
        topics: &[&str],
        what: &str,
        holds: impl Fn(&PartitionDescription) -> bool,
    ) -> anyhow::Result<()> {
        let names = topics.iter().map(|topic| TopicName::new(topic));
        let names = names.collect::<Result<Vec<_>, _>>()?;
        self.until(what, async |admin| {
            for (_, topic) in admin.describe_topics(&names).await? {
                if !topic?.partitions.iter().all(&holds) {
                    return Ok(false);
                }
            }
            Ok(true)
        })
    }

    /// Errors are those of a cluster that is not ready yet.
    fn until(
        &self,
        what: &str,
        is_so: impl AsyncFn(&Admin) -> anyhow::Result<bool>,
    ) -> anyhow::Result<()> {
        let end = Instant::now() + PATIENCE;
        loop {
            let found = self.runtime.block_on(is_so(&self.admin));
            if matches!(found, Ok(true)) {
                return Ok(());
            }
            ensure!(Instant::now() < end, "not within {PATIENCE:?}: {what} ({found:?})");
            thread::sleep(Duration::from_millis(20));
        }
    }

    /// The most that each node has held since its start, together, in MB.
    pub fn peak_mb(&self) -> anyhow::Result<f64> {
        self.nodes.iter().map(Broker::peak_mb).sum()
    }
}
