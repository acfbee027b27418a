//! The whole operators' matrix, and random sequences of its actions. Each case is a process of its own,
//! and several run at a time: they wait more than they work.
//!
//! `KLOG_CASE='Peers/empty disk/7'` repeats a case: the kind of cluster, the action or `random`, and the
//! seed. With an odd seed, the load is tiered. `KLOG_SEED` repeats a campaign.

#[cfg(feature = "unprotected")]
mod controls;
mod upgrade;

use std::fs;
use std::process::Command;
use std::sync::Mutex;
use std::thread;
use std::time::Instant;

use harness::operators::site::{KAFKA, Kind, Site};
use harness::operators::{ACTIONS, ALL, Action, TIERED};
use harness::seed;
use harness::service_user::run_nodes_as_root;
use harness::wait::until;
use rand::RngExt;

const AT_A_TIME: usize = 5;
const SEQUENCES: usize = 200;
const STEPS: usize = 3;
const MATRIX: &str = "operators::each_action_ends_healed_in_each_kind";

#[test]
fn each_action_ends_healed_in_each_kind() {
    if let Ok(case) = std::env::var("KLOG_CASE") {
        return run_case(&case);
    }
    let cases = ACTIONS.iter().flat_map(|it| it.kinds.iter().map(|kind| (*kind, it.name)));
    run_all(cases.collect());
}

#[test]
fn random_sequences_of_actions_end_healed() {
    // Apache Kafka needs most of a core, so one sequence in twenty has it.
    let kind = |number: usize| if number % 20 == 19 { Kind::Mixed } else { ALL[number % 5] };
    run_all((0..SEQUENCES).map(|number| (kind(number), "random")).collect());
}

/// Apache Kafka's controller keeps the replica among the eligible ones.
#[test]
fn damaged_replica_heals_under_a_controller_of_kafka() {
    let mut site = Site::new(Kind::Mixed, seed::chance().random());
    let file = site.dir(KAFKA).join("__cluster_metadata-0/quorum-state");
    let leads =
        |node| fs::read_to_string(&file).unwrap().contains(&format!(r#""leaderId":{node},"#));
    while let Some(node) = site.members().into_iter().find(|it| site.is_klog(*it) && leads(*it)) {
        // The other node of klog would win each election, unless it lacks the leader's last records.
        let other =
            site.one_of(&Vec::from_iter(site.members().into_iter().filter(|it| *it != node)));
        site.stop(other);
        site.stop(node);
        site.up(other);
        until("one of the two is elected", || (leads(KAFKA) || leads(other)).then_some(()));
        site.up(node);
        site.heal();
    }
    assert!(leads(KAFKA));
    site.take(Action::named("first segment removed"));
}

fn run_case(case: &str) {
    run_nodes_as_root("`cluster recover` leaves files of root, and the actions replace the bucket");
    let [kind, action, seed] = Vec::from_iter(case.split('/'))[..] else {
        panic!("KIND/ACTION/SEED")
    };
    let kind = ALL.iter().find(|known| format!("{known:?}") == kind).expect("a kind of cluster");
    let seed: u64 = seed.parse().expect("a seed");
    let needs_bucket = action != "random" && Action::named(action).needs_bucket();
    let mut site = match needs_bucket || seed % 2 == 1 && TIERED.contains(kind) {
        true => Site::tiered(harness::checkout::binary().into(), *kind, seed),
        false => Site::new(*kind, seed),
    };
    match action {
        "random" => site.take_random(STEPS),
        name => site.take(Action::named(name)),
    }
}

/// Runs a case in a process of its own. Returns whether it has passed, and its output.
fn outcome(case: &str, unprotected: Option<&str>) -> (bool, String) {
    let mut test = Command::new(std::env::current_exe().unwrap());
    test.args([MATRIX, "--exact", "--nocapture"]).env("KLOG_CASE", case);
    let done = test.envs(unprotected.map(|name| ("KLOG_UNPROTECTED", name))).output().unwrap();
    (done.status.success(), String::from_utf8_lossy(&[done.stdout, done.stderr].concat()).into())
}

fn run_all(cases: Vec<(Kind, &str)>) {
    let mut random = seed::chance();
    let named = |(kind, action)| format!("{kind:?}/{action}/{}", random.random::<u32>());
    let cases = Mutex::new(Vec::from_iter(cases.into_iter().map(named)).into_iter());
    let (next, failed) = (|| cases.lock().unwrap().next(), Mutex::new(Vec::new()));
    let work = || {
        while let Some(case) = next() {
            let begun = Instant::now();
            let (has_passed, output) = outcome(&case, None);
            println!(
                "{case}: {} in {:.0?}",
                if has_passed { "ok" } else { "FAILED" },
                begun.elapsed()
            );
            if !has_passed {
                println!("{output}");
                failed.lock().unwrap().push(case);
            }
        }
    };
    thread::scope(|scope| (0..AT_A_TIME).for_each(|_| drop(scope.spawn(work))));
    assert_eq!(failed.into_inner().unwrap(), [""; 0]);
}
