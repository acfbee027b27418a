//! Negative controls: without one protection, the checker finds a violation.

use klog::simulation::raft::Invariant::{self, *};
use klog::simulation::raft::{Sabotage, Settings, World};

/// Runs seeds until the checker finds one of the `wanted` violations.
fn assert_found(sabotage: Sabotage, wanted: &[Invariant]) {
    for seed in 0..300 {
        let settings = Settings { sabotage: Some(sabotage), ..Settings::random(seed) };
        let violation = World::new(seed, settings).run();
        if violation.is_some_and(|violation| wanted.contains(&violation.invariant)) {
            return eprintln!("seed {seed} finds {sabotage:?}");
        }
    }
    panic!("the checker does not notice {sabotage:?}");
}

#[test]
fn voter_that_votes_with_an_empty_disk_loses_records() {
    assert_found(Sabotage::TrustEmptyDisks, &[CommittedStays, LeadersHaveCommitted]);
}

#[test]
fn voter_that_trusts_a_restored_disk_loses_records() {
    assert_found(Sabotage::TrustCopies, &[CommittedStays, LeadersHaveCommitted]);
}

#[test]
fn vote_that_is_not_saved_elects_two_leaders() {
    assert_found(Sabotage::ForgetVotes, &[OneLeaderPerEpoch]);
}

#[test]
fn vote_that_is_saved_after_its_answer_elects_two_leaders() {
    assert_found(Sabotage::AnswerBeforeSave, &[PromisesAreDurable]);
}

#[test]
fn second_vote_in_an_epoch_elects_two_leaders() {
    assert_found(Sabotage::VoteTwice, &[OneLeaderPerEpoch]);
}

#[test]
fn candidate_that_claims_unflushed_records_lacks_committed_ones() {
    assert_found(Sabotage::ClaimUnflushed, &[PromisesAreDurable]);
}

#[test]
fn follower_that_fetches_before_its_flush_loses_records() {
    assert_found(Sabotage::FetchBeforeFlush, &[MajorityHasCommitted]);
}

#[test]
fn flush_of_replaced_records_does_not_count_for_later_ones() {
    assert_found(Sabotage::ForgetTruncation, &[MajorityHasCommitted]);
}

#[test]
fn high_watermark_over_an_older_epoch_does_not_hold() {
    assert_found(Sabotage::CommitOldEpochs, &[CommittedStays, LeadersHaveCommitted]);
}

#[test]
fn commit_without_a_majority_does_not_hold() {
    assert_found(Sabotage::CommitAlone, &[MajorityHasCommitted]);
}

#[test]
fn voters_of_a_removed_record_are_found() {
    assert_found(Sabotage::KeepRemovedVoters, &[VotersMatchLog]);
}

#[test]
fn quorum_that_does_not_heal_makes_no_progress() {
    assert_found(Sabotage::StayBroken, &[Progress]);
}
