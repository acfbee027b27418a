//! The fault matrix: each row causes one fault in a cluster again and again, under the loads that it can hurt.
//! Afterwards the histories of all clients and the files of all brokers must agree.
//!
//! `KLOG_ROW=6` runs only that row. Without `KLOG_LONG=1`, a row has fewer rounds.
//! `KLOG_SEED` repeats a run. With `KLOG_TEST_BROKER=kafka` the nodes are Apache Kafka.

#[cfg(feature = "unprotected")]
mod controls;
mod coordinators;
mod crashes;
mod damage;
mod endurance;
mod healing;
mod loads;
mod moves;
mod partitions;
mod power;
mod reader;
mod scene;
mod watch;

use std::collections::BTreeSet;
use std::process::Command;
use std::thread;
use std::time::Instant;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use harness::seed::{self, is_long};
use loads::Load::{self, Adm, Cmp, Ctp, Grp, Id, Lo, Rw, Shr, Str, Tx, Weak};
use scene::Place::{self, Disks, Hosts, Processes};
use scene::Scene;

const PARTITIONS: i32 = harness::loads::cluster_load::PARTITIONS;
/// The test of all rows.
const TEST: &str = "matrix::cluster_keeps_its_promises_through_each_fault";

/// A row of the matrix.
struct Row {
    number: usize,
    fault: &'static str,
    loads: &'static [Load],
    nodes: usize,
    /// How often the fault is caused in the long form, and in the short one.
    rounds: (usize, usize),
    place: Place,
    /// Causes the fault once, and ends it.
    cause: fn(&mut Scene),
}

/// A power cut loses as much as it can.
const NO_FLUSHES: Place = Disks(&[("flush.ms", "3600000")]);
const BY_DEFAULT: Place = Disks(&[]);
const HOSTS: Place = Hosts(&[]);
const FLUSHES: Place = Disks(&[("flush.messages", "1")]);

#[rustfmt::skip]
const ROWS: &[Row] = &[
    row(1,  "kill -9 of the leader",                 &[Rw, Id, Lo],  3, (50, 2), Processes,  crashes::kill_leader),
    row(2,  "kill -9 of all nodes at once",          &[Rw, Grp, Lo], 3, (50, 1), Processes,  crashes::kill_all),
    row(3,  "rolling SIGTERM",                       &[Id, Grp, Lo], 3, (5, 1),  Processes,  crashes::restart_each),
    row(4,  "SIGSTOP the leader (a zombie)",         &[Rw, Lo],      3, (5, 1),  Processes,  crashes::pause_leader),
    row(5,  "SIGSTOP followers",                     &[Rw, Lo],      3, (5, 1),  Processes,  crashes::pause_followers),
    row(5,  "a slow link to a broker",               &[Rw, Id, Lo],  3, (5, 1),  HOSTS,      partitions::slow_link),
    row(6,  "isolate the leader",                    &[Rw, Id, Lo],  5, (5, 3),  HOSTS,      partitions::isolate_leader),
    row(7,  "one-way partition",                     &[Rw, Lo],      3, (5, 1),  HOSTS,      partitions::cut_one_way),
    row(8,  "majority ring; isolate all nodes",      &[Rw, Lo],      5, (5, 1),  HOSTS,      partitions::ring),
    row(9,  "controller killed, isolated",           &[Rw, Adm, Lo], 5, (5, 1),  HOSTS,      partitions::lose_controller),
    row(10, "client cut while the leader dies",      &[Id],          3, (50, 2), HOSTS,      partitions::kill_unheard),
    row(11, "group coordinator killed and moved",    &[Grp],         3, (50, 2), Processes,  coordinators::kill_group_coordinator),
    row(11, "group coordinator isolated",            &[Grp, Lo],     3, (5, 2),  HOSTS,      coordinators::isolate_group_coordinator),
    row(12, "transaction coordinator killed, paused", &[Tx, Ctp],    3, (50, 25), Processes, coordinators::lose_transaction_coordinator),
    row(13, "the network delays EndTxn",             &[Tx],          3, (50, 25), HOSTS,     coordinators::delay_end),
    row(14, "a second producer with the same id",    &[Tx, Ctp],     3, (50, 25), Processes, coordinators::take_over),
    row(15, "power loss of one node",                &[Rw, Tx],      3, (50, 1), NO_FLUSHES, power::cut_one),
    row(16, "power loss while others are paused",    &[Rw],          3, (5, 1),  NO_FLUSHES, power::cut_the_last_of_paused),
    row(17, "power loss of the last live replica",   &[Rw],          3, (5, 1),  NO_FLUSHES, power::cut_the_last_alive),
    row(18, "power loss of all nodes",               &[Rw],          3, (50, 1), FLUSHES,    power::cut_all),
    row(18, "power loss of all nodes, no flushes",   &[Weak],        3, (50, 1), BY_DEFAULT, power::cut_all_unflushed),
    row(19, "damaged tails of files after a crash",  &[Rw, Id],      3, (50, 2), Processes,  damage::damage_tails),
    row(20, "bit flips in sealed segments",          &[Rw, Cmp],     3, (50, 1), Processes,  damage::flip_bits),
    row(21, "damaged snapshot of the metadata",      &[Adm],         3, (50, 1), Processes,  damage::damage_snapshot),
    row(22, "a disk is full, or fails",              &[Rw],          3, (50, 2), FLUSHES,    damage::fail_disk),
    row(23, "reassignment during partition and kill", &[Rw],         5, (5, 1),  HOSTS,      moves::reassign),
    row(24, "a clock jumps; elections without data", &[Id, Tx, Grp, Lo, Cmp], 3, (50, 2), Processes, moves::step_clock),
    row(25, "queues and Streams: kill -9 of a leader", &[Shr, Str],  3, (50, 3), Processes,  crashes::kill_leader),
    row(25, "queues and Streams: kill -9 of all",    &[Shr, Str],    3, (10, 1), Processes,  crashes::kill_all),
    row(26, "queues and Streams: SIGSTOP a leader",  &[Shr, Str],    3, (5, 2),  Processes,  crashes::pause_leader),
    row(27, "queues and Streams: isolate a leader",  &[Shr, Str],    3, (5, 3),  HOSTS,      partitions::isolate_leader),
    row(28, "share coordinator lost with the leader", &[Shr],        3, (20, 2), Processes,  coordinators::lose_share_coordinator),
];

const fn row(
    number: usize,
    fault: &'static str,
    loads: &'static [Load],
    nodes: usize,
    rounds: (usize, usize),
    place: Place,
    cause: fn(&mut Scene),
) -> Row {
    Row { number, fault, loads, nodes, rounds, place, cause }
}

#[test]
fn cluster_keeps_its_promises_through_each_fault() {
    let mut random = seed::chance();
    if let Ok(number) = std::env::var("KLOG_ROW") {
        return keep_promises(
            number.parse().expect("KLOG_ROW is the number of a row"),
            &mut random,
        );
    }
    let numbers: BTreeSet<usize> = ROWS.iter().map(|row| row.number).collect();
    let failure = |number: usize| {
        let seed: u64 = random.random();
        let (has_passed, text) = outcome(process(number).env("KLOG_SEED", seed.to_string()));
        println!("{text}");
        // The logs of the nodes follow the cause, and would push it out of sight.
        let cause = text.lines().skip_while(|line| !line.contains("panicked at")).take(6);
        let cause = cause.collect::<Vec<_>>().join("\n");
        (!has_passed).then(|| format!("KLOG_ROW={number} KLOG_SEED={seed}\n{cause}"))
    };
    let failures: Vec<String> = numbers.into_iter().filter_map(failure).collect();
    assert!(failures.is_empty(), "rows have broken a promise:\n{}", failures.join("\n"));
}

/// Whether a row passes, and its output.
fn outcome(process: &mut Command) -> (bool, String) {
    let run = process.output().expect("the test runs");
    (run.status.success(), String::from_utf8_lossy(&[run.stdout, run.stderr].concat()).into_owned())
}

/// A row in a process of its own, with which all ends that the row leaves behind.
fn process(number: usize) -> Command {
    let mut test = Command::new(std::env::current_exe().expect("the test has a program"));
    test.args(["--exact", "--nocapture", TEST]).env("KLOG_ROW", number.to_string());
    test
}

fn keep_promises(number: usize, random: &mut StdRng) {
    // It outlives the networks of the rows.
    harness::peers::kafka_tool("kafka.tools.StorageTool", &["random-uuid"], b"").ok();
    let is_broken = |row: &&'static Row| {
        let (row, random) = (*row, StdRng::from_rng(&mut *random));
        // A network belongs to a thread.
        thread::spawn(move || run(row, random)).join().is_err()
    };
    let rows: Vec<&Row> = ROWS.iter().filter(|row| row.number == number).collect();
    assert!(!rows.is_empty(), "the matrix has no such row");
    let broken: Vec<String> = rows.into_iter().filter(is_broken).map(Row::name).collect();
    assert!(broken.is_empty(), "{broken:#?}");
}

impl Row {
    fn name(&self) -> String {
        format!("row {}: {}", self.number, self.fault)
    }
}

fn run(row: &'static Row, random: StdRng) {
    let begun = Instant::now();
    let step = |what: &str| println!("{:>6.1} s: {what}", begun.elapsed().as_secs_f32());
    step(&row.name());
    let Some(mut scene) = Scene::start(row, random) else { return };
    step("all loads run");
    for round in 1..=if is_long() { row.rounds.0 } else { row.rounds.1 } {
        (row.cause)(&mut scene);
        scene.heal();
        step(&format!("round {round}"));
    }
    scene.verify();
    step("verified");
}
