//! Rows whose replicas move, and whose clocks do.

use std::fs;
use std::path::PathBuf;
use std::thread;
use std::time::Duration;

use klog::base::TopicName;
use klog::client::{Admin, Client, ReplicaMove};
use rand::RngExt;
use rand::seq::SliceRandom;

use super::PARTITIONS;
use super::scene::Scene;
use harness::cluster::kafka_cluster::KafkaNode;
use harness::loads::cluster_load::SESSION;
use harness::wait::until;

/// The least progress of new replicas within one deadline.
const STEP_BYTES: u64 = 10 << 20;

/// Row 23. All partitions move to three of five brokers while one of these is cut off and another dies. Then
/// they have all replicas again.
pub fn reassign(scene: &mut Scene) {
    let mut brokers: Vec<usize> = (0..scene.cluster.brokers.len()).collect();
    brokers.shuffle(&mut scene.random);
    move_to(scene, &brokers[..3]);
    scene.moment(Duration::from_millis(500));
    let (cut, killed) = (brokers[0], brokers[1]);
    scene.isolate(cut);
    scene.cluster.brokers[killed].kill();
    thread::sleep(SESSION);
    scene.cluster.brokers[killed].start();
    scene.reconnect();
    brokers.sort_unstable();
    move_to(scene, &brokers);
    // The time of the copy grows with the logs, so each step of it has its own deadline.
    let mut missing = missing_bytes(scene);
    while missing > 2 * STEP_BYTES {
        let less = || Some(missing_bytes(scene)).filter(|now| now + STEP_BYTES < missing);
        missing = until("the new replicas copy more", less);
    }
}

/// How much less the emptiest broker has than the fullest, without compacted topics.
fn missing_bytes(scene: &Scene) -> u64 {
    let stored = |broker: &KafkaNode| -> u64 {
        let topics = scene.topics.iter().filter(|topic| !topic.is_compacted);
        let folders = topics.flat_map(|topic| {
            (0..PARTITIONS).map(|partition| broker.partition_folder(topic.name, partition))
        });
        let files = folders.flat_map(fs::read_dir).flatten().flatten();
        let segments = files.filter(|file| file.path().extension().is_some_and(|it| it == "log"));
        segments.flat_map(|file| file.metadata()).map(|file| file.len()).sum()
    };
    let sizes: Vec<u64> = scene.cluster.brokers.iter().map(stored).collect();
    sizes.iter().max().zip(sizes.iter().min()).map_or(0, |(most, least)| most - least)
}

fn move_to(scene: &mut Scene, brokers: &[usize]) {
    let ids: Vec<i32> = brokers.iter().map(|at| scene.cluster.brokers[*at].id).collect();
    let moves = scene.topics.iter().flat_map(|topic| {
        let topic = TopicName::new(topic.name).expect("a valid name");
        (0..PARTITIONS).map(move |partition| (topic.clone(), partition))
    });
    let moves = moves.map(|(topic, partition)| {
        let mut replicas = ids.clone();
        replicas.rotate_left(partition as usize % ids.len());
        ReplicaMove { topic, partition, replicas: Some(replicas) }
    });
    let moves: Vec<ReplicaMove> = moves.collect();
    let bootstrap = scene.cluster.bootstrap();
    let runtime = tokio::runtime::Runtime::new().expect("a runtime can be made");
    let moved = runtime.block_on(async {
        let client = Client::connect_to(&bootstrap).await.expect("a broker answers");
        Admin::new(&client).alter_reassignments(&moves).await.expect("the controller answers")
    });
    assert!(moved.iter().all(|(_, moved)| moved.is_ok()), "{moved:?}");
}

/// Row 24. The clock of one node jumps by an hour, and the leaders change without new records.
pub fn step_clock(scene: &mut Scene) {
    let at = scene.random.random_range(0..scene.cluster.brokers.len());
    let hours = if scene.random.random() { "+1h" } else { "-1h" };
    set_clock(&mut scene.cluster.brokers[at], hours);
    scene.moment(Duration::from_secs(2));
    for _ in 0..2 {
        let leader = scene.some_leader();
        scene.cluster.brokers[leader].kill();
        scene.cluster.brokers[leader].start();
    }
}

/// Steps the clock that a node sees. The library reads the file again within a second.
fn set_clock(node: &mut KafkaNode, offset: &str) {
    let file = node.log_dir("clock");
    if node.environment.is_empty() {
        fs::write(&file, "+0").expect("it can be written");
        node.stop();
        node.environment = vec![
            ("LD_PRELOAD", faketime().display().to_string()),
            ("FAKETIME_TIMESTAMP_FILE", file.display().to_string()),
            ("FAKETIME_CACHE_DURATION", "1".into()),
            // No machine steps this one.
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1".into()),
            // With this workaround of the library, a JVM needs minutes to start.
            ("FAKETIME_FORCE_MONOTONIC_FIX", "0".into()),
        ];
        node.start();
    }
    fs::write(&file, offset).expect("it can be written");
}

/// The library of Debian's package `faketime`.
fn faketime() -> PathBuf {
    let folders = fs::read_dir("/usr/lib").expect("a folder").filter_map(Result::ok);
    let library = |it: fs::DirEntry| it.path().join("faketime/libfaketimeMT.so.1");
    let found = folders.map(library).find(|path| path.exists());
    found.expect("faketime is installed; tests/run does that")
}
