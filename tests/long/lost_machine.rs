//! Failover when a machine loses its network, with thousands of partitions, and none under load.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use klog::wire::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};

use harness::checkout;
use harness::cluster::kafka_cluster::{KafkaCluster, Program};
use harness::cluster::network::Network;
use harness::peers::python;
use harness::process::run;
use harness::raw::Raw;
use harness::service_user::run_nodes_as_root;
use harness::wait::until;

const TOPIC: &str = "t";
const KLOG: [Program; 3] = [Program::Klog; 3];
const REBALANCE: (&str, &str) = ("leader.imbalance.check.interval.seconds", "1");
/// A lost machine closes no connection. With its defaults, librdkafka waits a minute for a response.
/// The short timeout also closes connections to healthy leaders, and each round doubles their backoff.
const NOTICES_SILENCE: [&str; 3] = [
    "socket.timeout.ms=1000",
    "reconnect.backoff.max.ms=500",
    "topic.metadata.refresh.interval.ms=250",
];

/// A process that ends with the test.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A producer of librdkafka.
struct Pauses(Running, BufReader<ChildStdout>);

impl Pauses {
    fn start(cluster: &KafkaCluster) -> Pauses {
        let mut command = python("pauses.py");
        command.args([&cluster.bootstrap(), TOPIC]).args(NOTICES_SILENCE);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let output = BufReader::new(child.stdout.take().unwrap());
        Pauses(Running(child), output)
    }

    /// The longest pause since the last call, in ms.
    fn longest(&mut self) -> u128 {
        writeln!(self.0.0.stdin.as_ref().unwrap()).unwrap();
        let mut line = String::new();
        self.1.read_line(&mut line).unwrap();
        line.trim().parse().expect("the producer runs")
    }
}

fn on_hosts(more: &[(&str, &str)]) -> (Arc<Network>, KafkaCluster) {
    run_nodes_as_root("the hosts are namespaces of root");
    let network = Arc::new(Network::enter(3));
    let properties = [&[REBALANCE, ("klog.allow.anonymous.listeners", "true")], more].concat();
    let cluster = KafkaCluster::on(Some(&network), &KLOG, &KLOG, &properties);
    cluster.until_unfenced();
    cluster.create_replicated(TOPIC, &[]);
    cluster.until_in_sync(&[TOPIC], 3);
    (network, cluster)
}

/// The time until the next broker knows other leaders for all partitions of this one.
fn until_replaced(cluster: &KafkaCluster, lost: usize, topic: &str, begin: Instant) -> Duration {
    let mut other = Raw::connect(&cluster.brokers[(lost + 1) % 3].address);
    let unfit = [-1, cluster.brokers[lost].id];
    until("other brokers lead", || {
        let partitions = other.describe(topic).partitions;
        partitions.iter().all(|it| !unfit.contains(&it.leader_id)).then(|| begin.elapsed())
    })
}

fn median_and_worst(mut all: Vec<u128>) -> (u128, u128) {
    all.sort_unstable();
    (all[all.len() / 2], all[all.len() - 1])
}

fn number_of(variable: &str, default: u64) -> u64 {
    std::env::var(variable).map_or(default, |it| it.parse().expect("a number"))
}

#[test]
fn lost_machine_is_replaced_within_seconds() {
    let (network, cluster) = on_hosts(&[]);
    let mut producer = Pauses::start(&cluster);
    let mut results = Vec::new();
    for (victim, after_active) in [("a leader", 1), ("a leader and the active controller", 0)] {
        let (mut replaced, mut pauses) = (Vec::new(), Vec::new());
        for _ in 0..number_of("KLOG_ROUNDS", 30) {
            producer.longest();
            let lost = (cluster.active_controller() + after_active) % 3;
            network.isolate(lost + 1);
            replaced.push(until_replaced(&cluster, lost, TOPIC, Instant::now()).as_millis());
            pauses.push(producer.longest());
            network.heal();
            // The lost broker itself does not know yet that it was replaced.
            thread::sleep(Duration::from_secs(2));
            cluster.until_in_sync(&[TOPIC], 3);
        }
        let (replaced, pause) = (median_and_worst(replaced), median_and_worst(pauses));
        println!("{victim}, median and worst in ms: new leader {replaced:?}, pause {pause:?}");
        results.push(pause);
    }
    assert!(results.iter().all(|(median, worst)| *median <= 3000 && *worst <= 5000));
}

#[test]
fn configured_session_timeout_wins() {
    let (network, cluster) = on_hosts(&[("broker.session.timeout.ms", "7000")]);
    let lost = (cluster.active_controller() + 1) % 3;
    network.isolate(lost + 1);
    let time = until_replaced(&cluster, lost, TOPIC, Instant::now());
    assert!(time > Duration::from_secs(4), "{time:?}");
}

#[test]
fn paused_broker_keeps_its_whole_session() {
    let (_network, mut cluster) = on_hosts(&[]);
    cluster.brokers[0].pause();
    let time = until_replaced(&cluster, 0, TOPIC, Instant::now());
    assert!(time > Duration::from_secs(6), "{time:?}");
}

#[test]
fn busy_brokers_are_not_fenced() {
    let (_network, cluster) = on_hosts(&[("log.retention.check.interval.ms", "1000")]);
    let small = ["retention.bytes=67108864", "segment.bytes=67108864", "file.delete.delay.ms=0"];
    cluster.create_replicated("load", &small);
    let busy = || Running(Command::new("sh").args(["-c", "while :; do :; done"]).spawn().unwrap());
    let _loops = [busy(), busy()];
    let minutes = number_of("KLOG_MINUTES", 20);
    let mut load = checkout::klog();
    load.args(["perf-test", "produce", "--topic", "load", "-b", &cluster.bootstrap()]);
    load.args(["--duration", &format!("{minutes}m")]);
    run(&mut load, b"", Duration::from_secs(60 * minutes + 120)).output();
    for controller in &cluster.controllers {
        assert!(!controller.log().contains("fenced a broker"));
    }
}

#[test]
fn ten_thousand_partitions_get_new_leaders_at_once() {
    // On one host a proxy stands before each broker, and would accept the controller's probes.
    let (_network, mut cluster) = on_hosts(&[]);
    let bootstrap = cluster.bootstrap();
    let klog = |words: &str, input: &[u8]| {
        let mut command = checkout::klog();
        command.args(words.split(' ')).args(["-b", &bootstrap, "--timeout", "5m"]);
        run(&mut command, input, Duration::from_secs(600)).output();
    };
    klog("topics create many -p 10000 -r 3", b"");
    cluster.until_in_sync(&["many"], 3);
    // An empty log needs no sync for a new leader epoch.
    let records: String = (0..50_000).map(|key| format!("{key}:x\n")).collect();
    klog("produce many --key-separator :", records.as_bytes());
    thread::sleep(Duration::from_secs(5));
    let begin = Instant::now();
    cluster.brokers[0].kill();
    let time = until_replaced(&cluster, 0, "many", begin);
    let served =
        cluster.brokers[1..].iter().map(|it| until_served(&it.address, it.id, begin)).max();
    println!("all partitions have new leaders after {time:?}, which serve after {served:?}");
    assert!(time <= Duration::from_millis(1500));
}

/// The time until a broker answers for all partitions that it leads.
fn until_served(address: &str, id: i32, begin: Instant) -> Duration {
    let mut broker = Raw::connect(address);
    until("the new leader serves", || {
        let all = broker.describe("many").partitions;
        let own = all.iter().filter(|it| it.leader_id == id).map(|it| ListOffsetsPartition {
            partition_index: it.partition_index,
            timestamp: -2,
            ..Default::default()
        });
        let topic = ListOffsetsTopic {
            name: "many".into(),
            partitions: own.collect(),
            ..Default::default()
        };
        let request =
            ListOffsetsRequest { replica_id: -1, topics: vec![topic], ..Default::default() };
        let answers = broker.call(4, &request).topics.remove(0).partitions;
        answers.iter().all(|it| it.error_code == 0).then(|| begin.elapsed())
    })
}
