//! Five nodes under random faults of many rows, one after the other: for an hour.
//! `KLOG_MINUTES` sets the time.

use std::thread;
use std::time::{Duration, Instant};

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::loads::Load::{Cmp, Grp, Id, Lo, Rw, Tx};
use super::scene::Place::Hosts;
use super::scene::Scene;
use super::{Row, coordinators, crashes, damage, moves, partitions, row};
use harness::process_stats::{ProcessStats, growth};
use harness::seed;

/// Partitions that begin a new segment every few seconds would have thousands of files.
const SEGMENTS: &[(&str, &str)] = &[("segment.ms", "120000")];

/// A fault, and what causes it once.
type Fault = (&'static str, fn(&mut Scene));

#[rustfmt::skip]
const FAULTS: &[Fault] = &[
    ("kill the leader",                 crashes::kill_leader),
    ("kill all",                        crashes::kill_all),
    ("pause the leader",                crashes::pause_leader),
    ("slow a link",                     partitions::slow_any_link),
    ("isolate the leader",              partitions::isolate_leader),
    ("one-way partition",               partitions::cut_one_way),
    ("majority ring",                   partitions::ring),
    ("lose a controller",               partitions::lose_controller),
    ("kill a group coordinator",        coordinators::kill_group_coordinator),
    ("lose a transaction coordinator",  coordinators::lose_transaction_coordinator),
    ("delay EndTxn",                    coordinators::delay_end),
    ("take a transactional id over",    coordinators::take_over),
    ("damage tails",                    damage::damage_tails),
    ("move all replicas",               moves::reassign),
];

const ROW: Row =
    row(0, "random faults", &[Rw, Id, Tx, Grp, Lo, Cmp], 5, (1, 1), Hosts(SEGMENTS), some_fault);

#[test]
fn five_nodes_survive_random_faults() {
    let random = seed::chance();
    // A network belongs to a thread.
    let run = thread::spawn(move || endure(random)).join();
    assert!(run.is_ok(), "the cluster has broken a promise");
}

fn some_fault(scene: &mut Scene) {
    let (fault, cause) = FAULTS.choose(&mut scene.random).expect("a fault");
    println!("{fault}");
    cause(scene);
}

/// Causes faults until the time is over. Memory and descriptors of the nodes must not grow.
fn endure(random: StdRng) {
    let mut scene = Scene::start(&ROW, random).expect("the nodes need no disks of their own");
    let minutes = std::env::var("KLOG_MINUTES").ok().map(|text| text.parse().expect("a number"));
    let minutes: u64 = minutes.unwrap_or(60);
    let (begin, time) = (Instant::now(), Duration::from_secs(60 * minutes));
    let (mut memory, mut descriptors) = (Vec::new(), Vec::new());
    while begin.elapsed() < time {
        print!("{:>6.1} s: ", begin.elapsed().as_secs_f32());
        (ROW.cause)(&mut scene);
        scene.heal();
        let nodes = scene.cluster.brokers.iter().chain(&scene.cluster.controllers);
        let stats: Vec<ProcessStats> = nodes.map(|node| ProcessStats::of(node.pid())).collect();
        memory.push(stats.iter().map(|it| it.rss_kib).max().unwrap_or(0));
        descriptors.push(stats.iter().map(|it| it.descriptors).max().unwrap_or(0));
    }
    println!(
        "{} faults; KiB of the largest node: {memory:?}; its descriptors: {descriptors:?}",
        memory.len()
    );
    scene.verify();
    if minutes >= 10 {
        assert_eq!(growth(&memory, 20 << 10), None, "memory");
        assert_eq!(growth(&descriptors, 100), None, "descriptors");
    }
}
