//! The metadata quorum in a simulated cluster: `src/testing/simulation/raft/`.

mod controls;

use klog::simulation::Subject;

#[test]
fn quorum_keeps_committed_records_through_faults() {
    let events = [
        "installed snapshots",
        "truncations",
        "voter changes",
        "new disks",
        "restored disks",
        "resignations",
        "new observers",
        "ambushes",
        "rival candidates",
    ];
    crate::simulation::run(Subject::Raft, 200..6000, &events);
}
