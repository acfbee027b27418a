//! The system calls of a leader for one record, from its producer to two followers and a consumer.

use std::fs;
use std::process::{Command, Stdio};

use klog::wire::fetch::FetchRequest;
use klog::wire::metadata::MetadataRequest;
use rustix::process::{Pid, Signal, kill_process};

use harness::local_cluster::LocalCluster;
use harness::raw::requests::fetch;
use harness::raw::{Raw, batch, produce_request};
use harness::wait::until;

const RECORDS: i64 = 500;
/// Four requests, four responses, one write to the file, and a wait before each request.
const BUDGET: f64 = 14.0;

/// The ids of a process's threads whose names start like this.
fn threads(pid: i32, name: &str) -> Vec<String> {
    let all = fs::read_dir(format!("/proc/{pid}/task")).unwrap().flatten();
    all.filter(|it| fs::read_to_string(it.path().join("comm")).is_ok_and(|it| it.starts_with(name)))
        .map(|thread| thread.file_name().into_string().unwrap())
        .collect()
}

/// Counts the threads of the loop: the work of the others grows with the time, and not with the
/// records. A record that woke another thread would still show, as a call of futex.
#[test]
fn leader_makes_at_most_14_system_calls_per_record() {
    let cluster = LocalCluster::on_one_loop(&["default.replication.factor=3", "num.partitions=1"]);
    let mut create = harness::checkout::klog();
    create.args(["topics", "create", "t", "-b", &cluster.bootstrap()]);
    assert!(create.output().unwrap().status.success());
    let leader = cluster.leader_in_sync("t");
    let brokers = Raw::connect(&cluster.addresses[0]).call(12, &MetadataRequest::default()).brokers;
    let port =
        brokers.iter().find(|broker| broker.node_id == leader).expect("the leader runs").port;
    let address = &format!("127.0.0.1:{port}");
    let (mut producer, mut consumer) = (Raw::connect(address), Raw::connect(address));
    let request = produce_request("t", -1, &batch(&[&[7; 1024]]));
    let mut produce =
        || producer.call(9, &request).responses.remove(0).partition_responses.remove(0);
    let first = until("the leader serves", || Some(produce()).filter(|it| it.error_code == 0));
    let mut next = first.base_offset + 1;
    let mut pass = |records: i64| {
        for _ in 0..records {
            consumer.send(12, &FetchRequest { min_bytes: 1, ..fetch("t", next, 30_000) });
            assert_eq!(produce().base_offset, next);
            consumer.receive::<FetchRequest>(12);
            next += 1;
        }
    };
    pass(10);

    let counts = tempfile::NamedTempFile::new().unwrap();
    let threads = threads(cluster.pid(leader), "loop-");
    let mut strace = Command::new("strace");
    strace.args(["-c", "-U", "calls,name", "-p", &threads.join(","), "-o"]).arg(counts.path());
    let mut strace = strace.stderr(Stdio::null()).spawn().unwrap();
    until("strace is attached", || {
        let status = |id| fs::read_to_string(format!("/proc/{id}/status")).unwrap_or_default();
        threads.iter().all(|id| !status(id).contains("TracerPid:\t0")).then_some(())
    });
    pass(RECORDS);
    kill_process(Pid::from_child(&strace), Signal::TERM).unwrap();
    strace.wait().unwrap();

    let table = fs::read_to_string(counts.path()).unwrap();
    let total = table.lines().find_map(|line| line.strip_suffix("total")).expect(&table);
    let each = total.trim().parse::<f64>().unwrap() / RECORDS as f64;
    println!("{each} system calls per record:\n{table}");
    assert!((8.0..=BUDGET).contains(&each));
}
