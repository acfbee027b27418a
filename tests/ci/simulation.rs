//! Negative controls: without one protection, a simulated cluster breaks an invariant. Each control
//! prints the number of seeds that it has needed. The seeds are fixed, so the result is too.

use klog::base::Protection;
use klog::simulation::Trace;
use klog::simulation::cluster::Disaster::*;
use klog::simulation::cluster::Fault::{self, *};
use klog::simulation::cluster::Invariant::{self, *};
use klog::simulation::cluster::Load::{self, *};
use klog::simulation::cluster::Shape::{self, *};
use klog::simulation::cluster::{Disaster, Plan, run};

const MAX_SEEDS: u64 = 100;
const CLUSTERS: &[Shape] = &[Voters, Peers];

/// A world that is likely to need a protection. The seed draws the rest.
#[derive(Clone, Copy)]
struct World {
    shapes: &'static [Shape],
    loads: &'static [Load],
    faults: &'static [Fault],
    disaster: Option<Disaster>,
    adjust: fn(&mut Plan),
}

fn storm(shapes: &'static [Shape], loads: &'static [Load], faults: &'static [Fault]) -> World {
    World { shapes, loads, faults, disaster: None, adjust: |_| {} }
}

fn disaster(shapes: &'static [Shape], disaster: Disaster) -> World {
    World { disaster: Some(disaster), ..storm(shapes, &[Records], &[]) }
}

impl World {
    fn with(self, adjust: fn(&mut Plan)) -> World {
        World { adjust, ..self }
    }

    fn plan(self, seed: u64) -> Plan {
        let mut plan = Plan::among(seed, self.shapes);
        if matches!(plan.shape, Voters | Peers | Joined) {
            plan.controllers = 3;
            plan.nodes = 3;
        }
        plan.loads = self.loads.to_vec();
        plan.faults = self.faults.to_vec();
        plan.disaster = self.disaster;
        plan.is_hasty = true;
        plan.flushes = false;
        plan.has_old_transactions = false;
        plan.storm_ms = 30_000;
        plan.lull_ms = 4000;
        (self.adjust)(&mut plan);
        plan
    }

    /// Runs seeds until `weaken` makes one break a `wanted` invariant that holds otherwise.
    fn assert_breaks(self, wanted: &[Invariant], weaken: impl Fn(&mut Plan)) {
        for seed in 0..MAX_SEEDS {
            let mut weak = self.plan(seed);
            weaken(&mut weak);
            let Some(finding) = run(seed, weak, Trace::default()).finding else { continue };
            assert_eq!(run(seed, self.plan(seed), Trace::default()).finding, None, "seed {seed}");
            println!("{} seeds: {}: {}", seed + 1, finding.invariant, finding.detail);
            if wanted.iter().any(|invariant| format!("{invariant:?}") == finding.invariant) {
                return;
            }
        }
        panic!("{MAX_SEEDS} seeds break none of {wanted:?}");
    }

    fn needs(self, protection: Protection, wanted: &[Invariant]) {
        self.assert_breaks(wanted, |plan| plan.without = Some(protection));
    }

    /// klog does not keep this promise yet.
    fn breaks(self, open: Invariant) {
        self.assert_breaks(&[open], |plan| plan.also_checks = vec![open]);
    }
}

const LOSS: &[Invariant] = &[AcknowledgedStay, NeverBack, ReplicasEqual, EnoughReplicas];

#[test]
fn acknowledgement_before_the_flush_is_found() {
    let world = storm(&[Single], &[Records], &[FlushedPowerCut]).with(|it| it.flushes = true);
    world.needs(Protection::Flush, LOSS);
}

#[test]
fn commit_without_the_followers_is_found() {
    storm(CLUSTERS, &[Records], &[Isolate]).needs(Protection::Replication, LOSS);
}

#[test]
fn commit_by_too_few_replicas_is_found() {
    storm(&[Separate], &[Records], &[Kill]).needs(Protection::MinIsr, LOSS);
}

#[test]
fn follower_without_truncation_is_found() {
    storm(CLUSTERS, &[Records], &[Isolate]).needs(Protection::Divergence, LOSS);
}

#[test]
fn election_of_a_lagging_replica_is_found() {
    storm(&[Separate], &[Records], &[LastReplica]).needs(Protection::Elections, LOSS);
}

#[test]
fn restarted_replica_in_the_isr_is_found() {
    let world = storm(&[Separate], &[Records], &[LastReplica]);
    world.needs(Protection::Restarts, &[AcknowledgedStay, NeverBack, Progress]);
}

#[test]
fn high_watermark_at_the_log_end_after_a_start_is_found() {
    let world = storm(CLUSTERS, &[Records], &[Isolate, Kill]);
    world.needs(Protection::StoredWatermarks, &[NeverBack, AcknowledgedStay, Progress]);
}

#[test]
fn session_without_the_last_high_watermark_is_found() {
    let world = storm(&[Voters], &[Idle], &[]).with(|it| it.nodes = 4);
    world.needs(Protection::SessionEpochs, &[Progress]);
}

#[test]
fn trim_that_comes_back_is_found() {
    let world = storm(CLUSTERS, &[Tiered], &[Kill, BadBucket]);
    world.needs(Protection::TieredTrims, &[NeverBack]);
}

#[test]
fn repeated_batch_is_found() {
    storm(&[Single], &[Records], &[ResetConnections]).needs(Protection::Duplicates, &[OrderedOnce]);
}

#[test]
fn damaged_segment_without_a_check_is_found() {
    storm(CLUSTERS, &[Records], &[BitFlip])
        .needs(Protection::Checksums, &[ReplicasEqual, Progress]);
}

#[test]
fn fetch_without_the_aborted_transactions_is_found() {
    storm(&[Single], &[Transactions], &[]).needs(Protection::AbortedLists, &[AbortedHidden]);
}

#[test]
fn transaction_without_all_markers_is_found() {
    let wanted = [TransactionsWhole, AbortedHidden, Progress];
    storm(CLUSTERS, &[Transactions], &[Kill, Isolate]).needs(Protection::Markers, &wanted);
}

#[test]
fn late_end_of_an_old_transaction_is_found() {
    let world = storm(&[Single], &[Transactions], &[LateEnd]);
    let world = world.with(|it| it.has_old_transactions = true);
    world.needs(Protection::LateEnds, &[AbortedHidden, TransactionsWhole]);
}

#[test]
fn zombie_that_commits_is_found() {
    let world = storm(&[Single], &[Transactions], &[Pause]);
    world.needs(Protection::Fencing, &[OneOwner, AbortedHidden, TransactionsWhole]);
}

#[test]
fn commit_of_a_replaced_member_is_found() {
    storm(&[Single], &[ClassicGroup], &[PauseClient]).needs(Protection::Zombies, &[OneOwner]);
}

#[test]
fn acknowledgement_before_the_share_state_is_found() {
    storm(CLUSTERS, &[ShareGroup], &[Kill, Isolate]).needs(Protection::ShareState, &[NeverBack]);
}

#[test]
fn restored_controller_with_an_outdated_leader_is_found() {
    let world = storm(CLUSTERS, &[Records], &[RestoreBehindCut]);
    world.needs(Protection::OutdatedLeaders, &[OneCluster, Progress]);
}

#[test]
fn restored_replica_without_a_comparison_is_found() {
    let world = disaster(CLUSTERS, RolledBackLeader);
    world.needs(Protection::Comparison, &[AcknowledgedStay, NeverBack, Progress]);
}

#[test]
fn replica_that_hides_its_lost_log_is_found() {
    let world = storm(CLUSTERS, &[Records], &[RemovedFolder]);
    world.needs(Protection::LostReplicas, &[AcknowledgedStay, NeverBack, Progress]);
}

#[test]
fn follower_that_cuts_committed_records_is_found() {
    disaster(CLUSTERS, RolledBackLeader).needs(Protection::CommittedRecords, LOSS);
}

#[test]
fn second_founding_is_found() {
    disaster(&[Voters], LostMajority).needs(Protection::Founding, &[OneCluster]);
}

#[test]
fn vote_of_an_empty_controller_is_found() {
    disaster(&[Voters], LostMajority).needs(Protection::EmptyVoters, &[OneCluster]);
}

#[test]
fn first_node_that_founds_again_is_found() {
    storm(&[Joined], &[Records], &[EmptyFounder]).needs(Protection::Listening, &[OneCluster]);
}

#[test]
fn file_that_changes_the_voters_is_found() {
    storm(&[Voters], &[Records], &[OtherVoters]).needs(Protection::KnownVoters, &[OneCluster]);
}

#[test]
fn second_living_fork_is_found() {
    disaster(&[Peers], RecoveredTwice).needs(Protection::Branches, &[OneCluster]);
}

#[test]
fn counter_that_a_fork_uses_again_is_found() {
    let world = disaster(&[Separate], RestoredControllers);
    world.needs(Protection::Counters, &[AcknowledgedStay, Progress]);
}

#[test]
fn removed_node_that_returns_is_found() {
    let world = storm(&[Peers], &[Records], &[Shrink]).with(|it| it.nodes = 4);
    world.needs(Protection::Retirement, &[OneCluster]);
}

#[test]
fn new_cluster_with_one_voter_is_found() {
    storm(&[Peers], &[Records], &[]).needs(Protection::FirstVoters, &[Progress]);
}

#[test]
fn write_to_the_wrong_bucket_is_found() {
    storm(CLUSTERS, &[Tiered], &[WrongBucket]).needs(Protection::BucketId, &[OneCluster]);
}

#[test]
fn request_that_overtakes_another_is_found() {
    storm(CLUSTERS, &[Pipelining], &[Pause]).breaks(RequestOrder);
}

#[test]
fn leader_that_holds_its_producers_is_found() {
    storm(CLUSTERS, &[Records], &[]).with(|it| it.is_hasty = false).breaks(FaultContained);
}

#[test]
fn health_that_hides_a_stalled_drive_is_found() {
    storm(CLUSTERS, &[Records], &[]).breaks(TrueHealth);
}
