//! A cluster of some kind under load, with the usual command of each node.

use std::collections::BTreeSet;
use std::fs;
use std::ops::{Deref, DerefMut};
use std::path::PathBuf;
use std::process::Command;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::load::{self, SiteLoad};
use crate::checkout;
use crate::nodes::Nodes;
use crate::peers::{java, kafka_tool};
use crate::wait::until;

/// Each holds every partition of the load, so that an action on any broker hits a replica.
pub const BROKERS: [usize; 3] = [1, 2, 3];
/// Nodes that are no part of the cluster at first.
pub const SPARE: [usize; 2] = [7, 8];
/// The node that runs Apache Kafka in a mixed cluster.
pub const KAFKA: usize = 3;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// `--peers`.
    Peers,
    /// `controller.quorum.voters`.
    Voters,
    /// `--controller-listen` and `--join`.
    Joined,
    /// A single node with records, then `--peers`.
    Grown,
    /// Nodes 4 to 6 are the controllers. Each broker has two log directories.
    Separate,
    /// As `Voters`, formatted by Apache Kafka, which also runs one node.
    Mixed,
}

pub struct Site {
    load: SiteLoad,
    nodes: Nodes,
    pub kind: Kind,
    pub random: StdRng,
    /// The node that the others join.
    pub first: usize,
    /// The program of the next starts.
    pub program: PathBuf,
    /// Whether partitions may need an unclean election: the metadata of the survivor can be behind.
    pub has_lost_majority: bool,
    /// Whether the nodes have a bucket, and most records of the load are only there.
    pub is_tiered: bool,
    cluster_id: String,
}

impl Deref for Site {
    type Target = Nodes;

    fn deref(&self) -> &Nodes {
        &self.nodes
    }
}

impl DerefMut for Site {
    fn deref_mut(&mut self) -> &mut Nodes {
        &mut self.nodes
    }
}

impl Site {
    pub fn new(kind: Kind, seed: u64) -> Site {
        Site::of(checkout::binary().into(), kind, seed)
    }

    /// The same with a tiered load.
    pub fn tiered(program: PathBuf, kind: Kind, seed: u64) -> Site {
        let site = Site::found(program, kind, seed, true);
        let configs = "-c remote.storage.enable=true -c segment.ms=500 -c local.retention.ms=1000";
        site.klog(&format!("topics alter {} {configs}", load::TOPIC)).text();
        site
    }

    pub fn bucket(&self) -> PathBuf {
        self.path("bucket")
    }

    /// The options for the bucket, if there is one.
    pub fn bucket_options(&self) -> String {
        let url = format!("--set klog.remote.url=file://{}", self.bucket().display());
        let options = format!("{url} --set remote.log.manager.task.interval.ms=200");
        if self.is_tiered { options } else { String::new() }
    }

    /// A cluster that runs this klog.
    pub fn of(program: PathBuf, kind: Kind, seed: u64) -> Site {
        Site::found(program, kind, seed, false)
    }

    fn found(program: PathBuf, kind: Kind, seed: u64, is_tiered: bool) -> Site {
        println!("{kind:?}, KLOG_SEED={seed}");
        let (load, nodes, random) =
            (SiteLoad::default(), Nodes::new(), StdRng::seed_from_u64(seed));
        let (first, has_lost_majority, cluster_id) = (1, false, String::new());
        let mut site = Site {
            load,
            nodes,
            kind,
            random,
            first,
            program,
            has_lost_majority,
            is_tiered,
            cluster_id,
        };
        let create = format!("topics create {} -p {}", load::TOPIC, load::PARTITIONS);
        match kind {
            Kind::Grown => {
                site.run(1, &format!("--listen {}", site.at(1)));
                site.until_listening(1);
                site.klog(&create).text();
                site.load.start();
                site.load.until_written();
                site.stop(1);
            }
            Kind::Mixed => site.format(),
            _ => {}
        }
        for node in site.members() {
            site.up(node);
            if kind == Kind::Joined {
                site.until_listening(node);
            }
        }
        if kind == Kind::Peers && site.program.as_os_str() == checkout::binary() {
            site.until_listening(1);
            assert_eq!(site.voter_ids().len(), 3, "the cluster serves before its controllers vote");
        }
        site.heal();
        if kind == Kind::Grown {
            site.klog(&format!("topics alter {} -r 3", load::TOPIC)).text();
            site.klog("cluster configs --set min.insync.replicas=2").text();
        } else {
            until("all brokers take replicas", || {
                site.klog(&format!("{create} -r 3")).ok.then_some(())
            });
            site.load.start();
        }
        site.heal();
        site.load.until_written();
        site.cluster_id = site.property(1, "cluster.id");
        site
    }

    /// Writes the files of a mixed cluster, and formats its directories.
    fn format(&self) {
        let features = match self.program.as_os_str() == checkout::binary() {
            true => "",
            // The released klog has neither.
            false => " --feature share.version=0 --feature streams.version=0",
        };
        for node in BROKERS {
            let file = self.write_kafka_file(node);
            let words =
                format!("format --cluster-id a2xvZy1pbnRlcm9wLXRlc3 --config {file}{features}");
            kafka_tool("kafka.tools.StorageTool", &Vec::from_iter(words.split(' ')), b"").ok();
        }
    }

    fn write_kafka_file(&self, node: usize) -> String {
        let options = self.options(node).replace("--node-id ", "node.id=").replace("--set", "");
        let dirs = format!("log.dirs={}", self.dir(node).display());
        let file = self.path(&format!("{node}.properties"));
        let lines = Vec::from_iter(options.split_whitespace().chain([&*dirs]));
        fs::write(&file, lines.join("\n")).unwrap();
        file.display().to_string()
    }

    pub fn controllers(&self) -> [usize; 3] {
        if self.kind == Kind::Separate { [4, 5, 6] } else { BROKERS }
    }

    /// The controller with the most metadata.
    pub fn longest_controller(&self) -> usize {
        let size = |node: &usize| {
            let files = fs::read_dir(self.folder(*node, "__cluster_metadata-0")).unwrap();
            let paths = files.map(|file| file.unwrap().path());
            let logs = paths.filter(|path| path.extension() == Some("log".as_ref()));
            logs.map(|log| fs::metadata(log).unwrap().len()).sum::<u64>()
        };
        self.controllers().into_iter().max_by_key(size).unwrap()
    }

    pub fn members(&self) -> Vec<usize> {
        Vec::from_iter(BTreeSet::from_iter(BROKERS.into_iter().chain(self.controllers())))
    }

    pub fn is_klog(&self, node: usize) -> bool {
        self.kind != Kind::Mixed || node != KAFKA
    }

    pub fn pick<T: Copy>(&mut self, among: &[T]) -> T {
        among[self.random.random_range(0..among.len())]
    }

    /// A random one of these nodes that runs klog.
    pub fn one_of(&mut self, nodes: &[usize]) -> usize {
        let node = self.pick(&Vec::from_iter(nodes.iter().copied().filter(|it| self.is_klog(*it))));
        println!("node {node}");
        node
    }

    pub fn any_node(&mut self) -> usize {
        self.one_of(&self.members())
    }

    pub fn chance(&mut self, what: &str) -> bool {
        let happens = self.random.random();
        println!("{what}: {happens}");
        happens
    }

    /// The options of a node's usual command, without its directory.
    pub fn options(&self, node: usize) -> String {
        let (at, controller_at) = (self.at(node), self.controller_at(node));
        let replicated = "--set default.replication.factor=3 --set min.insync.replicas=2";
        let voters =
            self.controllers().map(|id| format!("{id}@{}", self.controller_at(id))).join(",");
        let roles = |roles: &str, listeners: String| {
            format!(
                "--node-id {node} --set process.roles={roles} --set listeners={listeners} {replicated} \
                 --set controller.listener.names=CONTROLLER --set controller.quorum.voters={voters}"
            )
        };
        let options = match self.kind {
            Kind::Peers | Kind::Grown => format!("--peers {} --listen {at}", self.peers()),
            Kind::Joined if node == self.first => {
                let id = self.id(node).unwrap_or(node);
                format!(
                    "--node-id {id} --listen {at} --controller-listen {controller_at} {replicated}"
                )
            }
            Kind::Joined => format!("--listen {at} --join {} {replicated}", self.at(self.first)),
            _ if !self.controllers().contains(&node) => {
                roles("broker", format!("PLAINTEXT://{at}"))
            }
            Kind::Separate => roles("controller", format!("CONTROLLER://{controller_at}")),
            _ => {
                roles("broker,controller", format!("PLAINTEXT://{at},CONTROLLER://{controller_at}"))
            }
        };
        format!("{options} --set log.cleaner.backoff.ms=200 {}", self.bucket_options())
    }

    /// The log directories of a node.
    pub fn dirs(&self, node: usize) -> Vec<PathBuf> {
        match self.kind == Kind::Separate && BROKERS.contains(&node) {
            true => ["one", "two"].map(|name| self.dir(node).join(name)).into(),
            false => vec![self.dir(node)],
        }
    }

    /// The folder of a partition on a node.
    pub fn folder(&self, node: usize, partition: &str) -> PathBuf {
        let folders = || self.dirs(node).into_iter().map(|dir| dir.join(partition));
        until("the replica has a folder", || folders().find(|folder| folder.exists()))
    }

    /// Starts a node with these options on its directories.
    pub fn run(&mut self, node: usize, options: &str) {
        let dirs = Vec::from_iter(self.dirs(node).iter().map(|dir| dir.display().to_string()));
        let mut command = Command::new(&self.program);
        command.arg("serve").args(options.split_whitespace());
        match &dirs[..] {
            [only] => command.args(["--data-dir", only]),
            _ => command.args(["--set", &format!("log.dirs={}", dirs.join(","))]),
        };
        self.nodes.spawn(node, &mut command);
        self.load.set_servers(self.peers());
    }

    /// Starts a node with its usual command.
    pub fn up(&mut self, node: usize) {
        if self.is_klog(node) {
            return self.run(node, &self.options(node));
        }
        let file = self.write_kafka_file(node);
        self.nodes.spawn(node, java().args(["-Xmx384m", "kafka.Kafka", &file]));
    }

    /// Starts the members that do not run.
    pub fn all_up(&mut self) {
        let running = self.running();
        self.members().into_iter().filter(|it| !running.contains(it)).for_each(|it| self.up(it));
    }

    /// Stops a node in order, or kills it.
    pub fn down(&mut self, node: usize) {
        if self.chance("kill -9") { self.kill(node) } else { self.stop(node) }
    }

    /// Waits until each partition has acknowledged more records.
    pub fn until_written(&self) {
        self.load.until_written();
    }

    /// Waits until a node has ended or serves, or logs this text. Returns whether it has ended, with its
    /// log; the node is not running afterwards.
    pub fn outcome(&mut self, node: usize, text: &str) -> (bool, String) {
        until(&format!("node {node} ends, listens or logs {text:?}"), || {
            (self.has_ended(node) || self.listens(node) || self.log(node).contains(text))
                .then_some(())
        });
        if self.has_ended(node) {
            return (true, self.refusal(node));
        }
        let listens = self.listens(node);
        self.kill(node);
        (false, if listens { "the node serves".into() } else { self.log(node) })
    }

    pub fn property(&self, node: usize, key: &str) -> String {
        let file =
            fs::read_to_string(self.dirs(node)[0].join("meta.properties")).unwrap_or_default();
        let value = file.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('='));
        value.unwrap_or_default().to_owned()
    }

    /// A node of `--join` gets another id after its removal.
    pub fn id(&self, node: usize) -> Option<usize> {
        self.property(node, "node.id").parse().ok()
    }

    pub fn ids(&self, nodes: &[usize]) -> String {
        Vec::from_iter(nodes.iter().map(|node| self.id(*node).unwrap().to_string())).join(",")
    }

    /// Waits until `klog cluster` finds nothing wrong. Follows its hints where only an operator can help.
    pub fn heal(&mut self) {
        for node in Vec::from_iter(self.running().into_iter().filter(|it| self.is_klog(*it))) {
            self.until_listening(node);
            let id = self.property(node, "cluster.id");
            assert!(self.cluster_id.is_empty() || id == self.cluster_id, "there are two clusters");
        }
        let mut said = String::new();
        until("the cluster is healthy", || {
            let status = self.klog("cluster --wait 2s");
            let problem = status.stderr.split_once("klog: ").map_or("", |(_, problem)| problem);
            if problem != said {
                print!("{problem}");
                said = problem.to_owned();
            }
            if self.has_lost_majority && problem.contains("no leader") {
                self.klog("cluster elect --unclean --yes");
            }
            let has_fixed_voters = matches!(self.kind, Kind::Voters | Kind::Separate);
            if self.has_lost_majority && has_fixed_voters {
                return self.add_voters().then_some(()).filter(|()| status.ok);
            }
            status.ok.then_some(())
        });
    }

    /// Nodes of a file do not join the voters by themselves. Returns whether all vote.
    fn add_voters(&self) -> bool {
        let readers = self.json("cluster quorum");
        let is_missing = |node: &usize| {
            let directory = self.property(*node, "directory.id");
            !readers.iter().any(|it| it["role"] != "observer" && it["directory_id"] == directory)
        };
        let missing = Vec::from_iter(self.controllers().into_iter().filter(is_missing));
        for node in &missing {
            self.klog(&format!("cluster quorum remove {node}"));
            print!("{}", self.klog(&format!("cluster quorum add {node}")).stderr);
        }
        missing.is_empty()
    }

    /// Finds each acknowledged record at its offset, on each replica.
    pub fn assert_whole(&mut self) {
        self.load.until_written();
        let acknowledged = self.load.acknowledged();
        let read = self.json(&format!("consume {} -e", load::TOPIC));
        let place = |it: &serde_json::Value| {
            Some((
                it["partition"].as_i64()?,
                it["offset"].as_i64()?,
                it["value"].as_str()?.to_owned(),
            ))
        };
        let read = BTreeSet::from_iter(read.iter().filter_map(place));
        let lost = Vec::from_iter(acknowledged.iter().filter(|it| !read.contains(it)));
        assert!(
            lost.is_empty(),
            "{} acknowledged records are lost, first {:?}",
            lost.len(),
            lost[0]
        );
        let scrubbed = self.klog(&format!("cluster scrub {}", load::TOPIC));
        let findings = String::from_utf8_lossy(&scrubbed.stdout);
        assert!(scrubbed.ok, "the replicas differ: {findings}{}", scrubbed.stderr);
        assert_eq!(self.voter_ids().len(), 3, "the voters");
        for node in self.running() {
            assert!(!self.has_ended(node) && !self.log(node).contains("panicked"), "node {node}");
        }
    }
}
