//! Replicas of a partition in a simulated cluster: `src/testing/simulation/replication/`.

mod controls;
mod scenarios;

use klog::simulation::{Subject, Trace};

/// Events that a campaign must have.
const EVENTS: [&str; 21] = [
    "acknowledged batches",
    "duplicates",
    "commits",
    "aborted batches read",
    "kills",
    "power cuts",
    "new disks",
    "restored disks",
    "copies before leading",
    "clean stops",
    "isolated brokers",
    "elections",
    "unclean elections",
    "diverging responses",
    "truncations",
    "outdated responses",
    "reassignments",
    "new controllers",
    "removed replicas",
    "retention",
    "compacted segments",
];

#[test]
fn replicas_keep_committed_records() {
    crate::simulation::run(Subject::Replication, 30..3000, &EVENTS);
}

/// A new replica begins after the producer's last batch, and becomes the leader.
#[test]
fn leader_need_not_know_a_producer_of_deleted_batches() {
    let finding = Subject::Replication.run(2045, Trace::default()).finding;
    assert_eq!(finding.map(|finding| finding.detail), None);
}
