//! The simulation of a tiered partition, and its negative controls.

use klog::simulation::Subject;
use klog::simulation::remote::{Sabotage, World};

#[test]
fn bucket_keeps_every_record_through_faults() {
    let events = [
        "commits",
        "late commits",
        "refused writes",
        "lost answers",
        "failed requests",
        "elections",
        "unclean elections",
        "commits with strays",
        "kills",
        "pages",
        "deleted folders",
        "deletions of records",
        "starts behind the bucket",
    ];
    super::run(Subject::Remote, 20..3000, &events);
}

/// Runs seeds until the checker finds one of the `wanted` violations.
fn assert_found(sabotage: Sabotage, wanted: &[&str]) {
    let finds = |seed: &u64| {
        let finding = World::new(*seed, Some(sabotage)).run().finding;
        finding.is_some_and(|it| wanted.contains(&&*it.invariant))
    };
    let seed = (0..300).find(finds);
    println!("{sabotage:?}: seed {seed:?}");
    assert!(seed.is_some(), "the checker does not notice {sabotage:?}");
}

#[test]
fn unconditional_write_replaces_a_later_manifest() {
    assert_found(Sabotage::Unconditional, &["Fenced", "NoneLost", "Complete"]);
}

#[test]
fn leader_that_ignores_the_epoch_is_not_fenced() {
    assert_found(Sabotage::IgnoresEpoch, &["Fenced"]);
}

#[test]
fn unconfirmed_sweep_deletes_committed_objects() {
    assert_found(Sabotage::SweepsUnconfirmed, &["Complete"]);
}

#[test]
fn diverged_segments_contradict_the_new_leader() {
    assert_found(Sabotage::KeepsDiverged, &["SameRecords"]);
}

#[test]
fn orphans_stay_without_a_sweep() {
    assert_found(Sabotage::NoSweep, &["NoOrphan"]);
}
