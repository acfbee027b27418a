//! How long a cluster has no active controller after the last one was killed.

use std::net::TcpStream;
use std::thread;
use std::time::{Duration, Instant};

use klog::wire::create_topics::{CreatableTopic, CreateTopicsRequest};

use harness::cluster::kafka_cluster::{KafkaCluster, Program};
use harness::cluster::quorum_state::{until_caught_up, verify};
use harness::raw::Raw;

/// The time between two attempts at each controller.
const STEP: Duration = Duration::from_millis(5);
/// Kafka waits for the fetch timeout, 2 s, and for an election.
const LONGEST: Duration = Duration::from_secs(2);

/// Kills the active controller, and returns the time until another one has created a topic.
fn fail_over(cluster: &mut KafkaCluster, round: usize) -> Duration {
    until_caught_up(cluster);
    let active = cluster.active_controller();
    let others = (0..cluster.controllers.len()).filter(|at| *at != active);
    let others: Vec<String> = others.map(|at| cluster.controllers[at].address.clone()).collect();
    cluster.controllers[active].kill();
    let killed = Instant::now();
    let topic = CreatableTopic {
        name: format!("round-{round}").into(),
        num_partitions: 1,
        replication_factor: 1,
        ..Default::default()
    };
    let request =
        CreateTopicsRequest { topics: vec![topic], timeout_ms: 10_000, ..Default::default() };
    let is_created = |address: &String| {
        assert!(TcpStream::connect(address).is_ok(), "the other controllers run");
        let response = Raw::connect(address).call(7, &request);
        // 36: an earlier attempt has succeeded without an answer.
        [0, 36].contains(&response.topics[0].error_code)
    };
    while !others.iter().any(is_created) {
        assert!(killed.elapsed() < Duration::from_secs(60), "no controller becomes active");
        thread::sleep(STEP);
    }
    let time = killed.elapsed();
    cluster.controllers[active].start();
    time
}

fn measure(program: Program, count: usize) -> Vec<Duration> {
    let mut cluster = KafkaCluster::with(&[program; 3], &[Program::Klog], &[]);
    let mut times: Vec<Duration> = (0..count).map(|round| fail_over(&mut cluster, round)).collect();
    verify(&mut cluster);
    times.sort();
    let (median, worst) = (times[times.len() / 2], times[times.len() - 1]);
    println!("{program:?}: no active controller for {median:?} (median), {worst:?} (worst)");
    times
}

#[test]
fn klog_quorum_replaces_a_killed_leader_at_once() {
    let klog = measure(Program::Klog, 10);
    measure(Program::Kafka, 10);
    assert!(klog[klog.len() / 2] < LONGEST, "{klog:?}");
}
