//! `klog mirror` is killed 50 times while brokers on both sides are killed; and its cost.

use std::collections::BTreeMap;
use std::process::Stdio;
use std::thread;
use std::time::{Duration, Instant};

use harness::broker::Broker;
use harness::local_cluster::LocalCluster;
use harness::mirror::{COMPACTED, Cluster, QUICK, command, json_lines, klog};
use harness::process::Running;
use harness::process_stats::ProcessStats;
use harness::seed::chance;
use harness::wait::{PATIENCE, until};
use rand::RngExt as _;

const KILLS: usize = 50;

enum Brokers {
    Klog(LocalCluster),
    Kafka(Broker),
}

impl Brokers {
    fn klog() -> Brokers {
        let settings = QUICK.map(|(key, value)| format!("{key}={value}"));
        Brokers::Klog(LocalCluster::fully_replicated(
            "each kill must hit a replica",
            3,
            &settings.each_ref().map(String::as_str),
        ))
    }

    fn cluster(&self) -> Cluster {
        Cluster(match self {
            Brokers::Klog(nodes) => nodes.bootstrap(),
            Brokers::Kafka(node) => node.address().to_owned(),
        })
    }

    /// Kills a leader, and waits until it is back.
    fn crash(&mut self) {
        match self {
            Brokers::Klog(nodes) => {
                nodes.kill(nodes.leader_in_sync("orders"));
                let line = format!("cluster --wait 2m -b {}", nodes.bootstrap());
                until("the node is back", || klog(&line).ok.then_some(()));
            }
            Brokers::Kafka(node) => {
                node.kill();
                node.restart();
            }
        }
    }
}

/// Runs a mirror for a time, does `meanwhile`, and kills it.
fn kill_in_flight(sides: &str, delay: Duration, meanwhile: impl FnOnce()) {
    let mut mirror = command(&format!("mirror --groups --follow {sides}"));
    let mut mirror = mirror.stdout(Stdio::null()).spawn().expect("klog runs");
    // Any moment is a good one, so this time decides only what the test covers.
    thread::sleep(delay);
    meanwhile();
    assert!(mirror.try_wait().expect("a child").is_none(), "the mirror has stopped: {sides}");
    mirror.kill().expect("it is ours");
    mirror.wait().expect("it ends");
}

/// Compaction differs between the sides, but not in the order, in the last value of each key, or in
/// the next record of a group among those whose keys never repeat.
fn assert_compacted_alike(source: &Cluster, copy: &Cluster) {
    let summary = |cluster: &Cluster, isolation| {
        let records = cluster.contents("prices", isolation).remove(&0).expect("records");
        let ids: Vec<String> = records.iter().map(|it| it.1["headers"][0].to_string()).collect();
        assert!(ids.is_sorted_by(|a, b| a < b), "{cluster} has records twice or out of order");
        let committed = cluster.committed("billing", "prices")[&0];
        let is_unique =
            |it: &&(i64, serde_json::Value)| !it.1["key"].to_string().contains("repeated");
        let read = records.iter().filter(is_unique).filter(|it| it.0 < committed).count();
        let last: BTreeMap<_, _> =
            records.into_iter().map(|it| (it.1["key"].to_string(), it.1)).collect();
        (read, last)
    };
    assert!(summary(source, "read_committed") == summary(copy, "read_uncommitted"));
}

/// Kills a broker in each `interval`-th round, on the sides in turn.
fn campaign(mut from: Brokers, mut to: Brokers, interval: usize) {
    let (mut random, source, target) = (chance(), from.cluster(), to.cluster());
    let (folder, spare) = (tempfile::tempdir().expect("a folder"), Broker::klog(None, &QUICK));
    let (folder, restored) = (folder.path().display(), Cluster(spare.address().to_owned()));
    source.run("topics create orders -p 3", "");
    target.run("topics create orders -p 3", "");
    source.run(&format!("topics create prices {COMPACTED}"), "");
    let direct = format!("--from {source} --to {target}");
    let backup = format!("--from {source} --to {folder}");
    let restore = format!("--from {folder} --to {restored}");
    klog(&format!("mirror {backup}")).output();
    let mut unfinished = 0;
    for round in 0..KILLS {
        source.write("orders", 3, round, 150);
        source.write("prices", 1, round, 20);
        let (orders, prices) = (round as i64 * 1510, round as i64 * 210);
        let offsets = [(); 3].map(|()| orders + random.random_range(0..=1510));
        source.commit("billing", "orders", &offsets);
        source.commit("billing", "prices", &[prices + random.random_range(0..=210)]);
        let mut delay = |most| Duration::from_millis(random.random_range(0..most));
        kill_in_flight(&direct, delay(500), || match (round % interval, round / interval % 2) {
            (0, 0) => from.crash(),
            (0, _) => to.crash(),
            _ => {}
        });
        kill_in_flight(&backup, delay(3000), || {});
        kill_in_flight(&restore, delay(300), || {});
        let plan = klog(&format!("mirror {direct} --dry-run --format json --timeout 2m")).text();
        unfinished += usize::from(json_lines(&plan).iter().any(|row| row["change"] == "continue"));
    }
    eprintln!("{unfinished} of {KILLS} kills came before the mirror had caught up");
    for sides in [&direct, &backup, &restore] {
        klog(&format!("mirror --groups {sides}")).output();
        eprint!("{}", klog(&format!("mirror --groups --verify {sides}")).text());
    }
    for copy in [&target, &restored] {
        source.assert_copied_to(copy, "orders", &["billing"]);
        assert_compacted_alike(&source, copy);
    }
}

#[test]
fn fifty_kills_between_clusters_of_klog_lose_nothing() {
    campaign(Brokers::klog(), Brokers::klog(), 4);
}

#[test]
fn fifty_kills_between_nodes_of_apache_kafka_lose_nothing() {
    let kafka = || Brokers::Kafka(Broker::kafka_with(&QUICK));
    campaign(kafka(), kafka(), 12);
}

#[test]
fn mirror_keeps_up_with_a_producer_in_little_memory() {
    const RECORDS: usize = 500_000;
    let (from, to) = (Broker::klog(None, &QUICK), Broker::klog(None, &QUICK));
    let [source, target] = [&from, &to].map(|it| Cluster(it.address().to_owned()));
    let lines = format!("{}\n", "x".repeat(1000)).repeat(RECORDS);
    source.run("topics create events -p 6", "");
    target.run("topics create plain -p 6", "");
    source.run("produce events", &lines);
    let started = Instant::now();
    target.run("produce plain", &lines);
    let producing = started.elapsed();

    let started = Instant::now();
    Running::start(&mut command(&format!("mirror --from {source} --to {target}")), b"")
        .finish(PATIENCE)
        .output();
    let ratio = producing.as_secs_f64() / started.elapsed().as_secs_f64();

    // With --follow the process is still there when its peak is read.
    target.run("topics delete events plain --yes", "");
    let line = format!("mirror --from {source} --to {target}");
    let mut mirror = command(&format!("{line} --follow")).spawn().expect("klog runs");
    until("all is copied", || {
        let plan = klog(&format!("{line} --dry-run")).stdout;
        String::from_utf8_lossy(&plan).contains("none").then_some(())
    });
    let peak = ProcessStats::of(mirror.id()).peak_kib * 1024;
    mirror.kill().expect("it is ours");
    mirror.wait().expect("it ends");
    eprintln!(
        "the producer took {producing:?}; the mirror has {ratio:.2} of its rate, in {peak} bytes"
    );
    assert!(ratio >= 0.7 && peak <= 100_000_000);
}
