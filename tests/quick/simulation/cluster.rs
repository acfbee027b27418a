//! Whole clusters: `src/testing/simulation/cluster/`. `tests/ci/simulation.rs` has their controls.

use std::cell::RefCell;
use std::rc::Rc;

use harness::seed::{self, is_long};
use klog::simulation::cluster::all_events;
use klog::simulation::{Subject, Trace};

#[test]
fn clusters_keep_their_promises() {
    let events = if is_long() { all_events() } else { vec!["acknowledged records"] };
    crate::simulation::run(Subject::Cluster, 16..3000, &events);
}

/// The trace ends with a hash of all turns and packets.
#[test]
fn seed_repeats_its_run_in_one_process() {
    let trace = |seed| {
        let lines = Rc::<RefCell<Vec<String>>>::default();
        let written = lines.clone();
        let write = move |now_ms, line: &str| written.borrow_mut().push(format!("{now_ms} {line}"));
        Subject::Cluster.run(seed, Trace::to(write));
        lines.take()
    };
    for seed in seed::seeds(seed::rounds(200, 1) as u64) {
        println!("KLOG_SEED={seed}");
        let first = trace(seed);
        let second = trace(seed);
        assert_eq!(first.iter().zip(&second).find(|(one, other)| one != other), None);
        assert!(first.len() == second.len() && first.len() > 20, "{} lines", first.len());
    }
}
