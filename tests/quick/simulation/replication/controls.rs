//! Negative controls: without one protection, the checker finds a violation.

use klog::simulation::replication::Invariant::{self, *};
use klog::simulation::replication::{Sabotage, Settings, World};

/// Runs seeds until the checker finds one of the `wanted` violations.
fn assert_found(sabotage: Sabotage, wanted: &[Invariant]) {
    for seed in 0..300 {
        let settings = Settings {
            sabotage: Some(sabotage),
            unclean_elections: false,
            loses_a_disk: sabotage == Sabotage::TrustCopies,
            // Clean histories, except for the controls that are about lost data.
            power_cuts: matches!(sabotage, Sabotage::IgnoreRestarts | Sabotage::IgnoreMinIsr),
            ..Settings::random(seed)
        };
        if settings.loses_a_disk && settings.min_isr == 1 {
            continue;
        }
        let violation = World::new(seed, settings).run();
        if violation.is_some_and(|violation| wanted.contains(&violation.invariant)) {
            return;
        }
    }
    panic!("the checker does not notice {sabotage:?}");
}

#[test]
fn election_of_a_lagging_replica_loses_records() {
    assert_found(Sabotage::ElectAnyone, &[CommittedRecordsStay]);
}

#[test]
fn restarted_replica_in_the_isr_lacks_records() {
    assert_found(Sabotage::IgnoreRestarts, &[InSyncReplicasHaveAll, CommittedRecordsStay]);
}

#[test]
fn restored_replica_without_a_comparison_lacks_records() {
    assert_found(Sabotage::TrustCopies, &[CommittedRecordsStay]);
}

#[test]
fn follower_without_truncation_has_other_records() {
    assert_found(Sabotage::IgnoreDivergence, &[ReplicasAgree]);
}

#[test]
fn high_watermark_above_the_followers_is_found() {
    assert_found(Sabotage::CountSentRecords, &[InSyncReplicasHaveAll]);
}

#[test]
fn commit_by_too_few_replicas_is_found() {
    assert_found(Sabotage::IgnoreMinIsr, &[MinIsr]);
}

#[test]
fn early_acknowledgement_is_found() {
    assert_found(Sabotage::AcknowledgeEarly, &[CommittedRecordsStay]);
}

#[test]
fn high_watermark_at_the_log_end_after_a_start_is_found() {
    assert_found(Sabotage::TrustTheWholeLog, &[ReplicasAgree, NeverBack, InSyncReplicasHaveAll]);
}

#[test]
fn retry_with_another_producer_id_duplicates_records() {
    assert_found(Sabotage::RetryWithoutIdentity, &[ProducerOrder]);
}

#[test]
fn consumer_without_the_aborted_transactions_is_found() {
    assert_found(Sabotage::ShowAborted, &[Transactions]);
}

#[test]
fn cluster_that_does_not_heal_makes_no_progress() {
    assert_found(Sabotage::StayBroken, &[Progress]);
}
