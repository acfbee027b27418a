use std::path::Path;

use super::*;
use crate::AppendInfo;
use crate::tests::{NOW, open};
use klog_base::{ErrorCode, LeaderEpoch};
use klog_record::{
    Batch, BatchBuilder, BatchOptions, BatchProducer, Limits, Scratch, validate_produced,
};

const ID: i64 = 7;

fn batch_of(id: i64, epoch: i16, base_sequence: i32, transactional: bool) -> Batch {
    let producer = BatchProducer { id, epoch, base_sequence };
    let options = BatchOptions { producer, transactional, ..BatchOptions::default() };
    let mut builder = BatchBuilder::new(options);
    let none: [(&[u8], Option<&[u8]>); 0] = [];
    builder.append(NOW.0, None, Some(b"value"), none).unwrap();
    Batch::new(builder.build().unwrap()).unwrap()
}

fn batch(epoch: i16, base_sequence: i32) -> Batch {
    batch_of(ID, epoch, base_sequence, true)
}

fn append(
    log: &mut Log,
    batch: &Batch,
    guard: Option<VerificationGuard>,
) -> Result<AppendInfo, AppendError> {
    let limits = Limits { now: NOW, ..Limits::default() };
    let checked = validate_produced(batch, &limits, &mut Scratch::new()).unwrap();
    match guard {
        Some(guard) => log.append_verified(batch, &checked, LeaderEpoch::ZERO, NOW, guard),
        None => log.append(batch, &checked, LeaderEpoch::ZERO, NOW),
    }
}

fn guard(log: &mut Log, batch: &Batch, bumps_epoch: bool) -> VerificationGuard {
    match log.begin_verification(batch.header(), bumps_epoch).unwrap() {
        Verification::Needed(guard) => guard,
        Verification::Open => panic!("no transaction is open"),
    }
}

fn end(log: &mut Log, producer_epoch: i16, transaction_version: i16) {
    let end = EndTxn {
        producer_id: ID,
        producer_epoch,
        coordinator_epoch: 0,
        commit: true,
        transaction_version,
    };
    log.append_marker(end, LeaderEpoch::ZERO, NOW).unwrap();
}

fn log(folder: &Path) -> Log {
    open(folder)
}

#[test]
fn only_the_first_batch_of_a_transaction_needs_a_guard() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = log(dir.path());
    let error = append(&mut log, &batch(0, 0), None).unwrap_err();
    assert!(matches!(error, AppendError::NotInTransaction { producer_id: ID }), "{error}");
    assert_eq!(error.code(), ErrorCode::InvalidTxnState);
    let first = guard(&mut log, &batch(0, 0), false);
    append(&mut log, &batch(0, 0), Some(first)).unwrap();
    // A second batch may share the guard.
    append(&mut log, &batch(0, 1), Some(first)).unwrap();
    append(&mut log, &batch(0, 2), None).unwrap();
    let open = log.begin_verification(batch(0, 3).header(), false).unwrap();
    assert_eq!(open, Verification::Open);
    assert_eq!(log.last_stable_offset(), klog_base::Offset::ZERO);
    end(&mut log, 0, 1);
    assert_eq!(log.last_stable_offset(), log.end());
    // A duplicate needs no verification.
    let known = log.begin_verification(batch(0, 1).header(), false).unwrap();
    assert_eq!(known, Verification::Open);
    assert!(append(&mut log, &batch(0, 1), None).unwrap().duplicate);
}

#[test]
fn marker_voids_the_guard() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = log(dir.path());
    let late = guard(&mut log, &batch(0, 0), false);
    end(&mut log, 0, 1);
    let error = append(&mut log, &batch(0, 0), Some(late)).unwrap_err();
    assert!(matches!(error, AppendError::GuardVoid { producer_id: ID }), "{error}");
    assert_eq!((log.open_transaction(), log.last_stable_offset()), (None, log.end()));
    let next = guard(&mut log, &batch(0, 0), false);
    assert_ne!(next, late);
    assert!(append(&mut log, &batch(0, 0), Some(late)).is_err());
    append(&mut log, &batch(0, 0), Some(next)).unwrap();
}

#[test]
fn guard_of_the_next_epoch_outlives_the_marker() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = log(dir.path());
    let first = guard(&mut log, &batch(0, 0), true);
    append(&mut log, &batch(0, 0), Some(first)).unwrap();
    // The coordinator has already answered the client; its marker follows later.
    let next = guard(&mut log, &batch(1, 0), true);
    end(&mut log, 1, 2);
    append(&mut log, &batch(1, 0), Some(next)).unwrap();
    let old = log.begin_verification(batch(0, 1).header(), true).unwrap_err();
    assert!(matches!(old, AppendError::Fenced { got: 0, current: 1, .. }), "{old}");
}

#[test]
fn newer_epoch_voids_the_guard() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = log(dir.path());
    let old = guard(&mut log, &batch(0, 0), false);
    let new = guard(&mut log, &batch(1, 0), false);
    append(&mut log, &batch(1, 0), Some(new)).unwrap();
    let error = append(&mut log, &batch(0, 0), Some(old)).unwrap_err();
    assert!(matches!(error, AppendError::Fenced { .. }), "{error}");
    assert!(log.verifications.awaited.is_empty());
}

#[test]
fn refused_newer_epoch_does_not_block_the_writer() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = log(dir.path());
    let own = guard(&mut log, &batch(0, 0), false);
    guard(&mut log, &batch(9, 0), false);
    append(&mut log, &batch(0, 0), Some(own)).unwrap();
}

#[test]
fn pending_lower_sequence_is_written_first() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = log(dir.path());
    let shared = guard(&mut log, &batch(0, 1), false);
    assert_eq!(guard(&mut log, &batch(0, 0), false), shared);
    let error = append(&mut log, &batch(0, 1), Some(shared)).unwrap_err();
    assert!(matches!(error, AppendError::OutOfOrder { got: 1, .. }), "{error}");
    append(&mut log, &batch(0, 0), Some(shared)).unwrap();
    append(&mut log, &batch(0, 1), Some(shared)).unwrap();
}

#[test]
fn late_copy_of_an_old_batch_does_not_block_the_next_transaction() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = log(dir.path());
    let first = guard(&mut log, &batch(0, 0), false);
    for sequence in 0..10 {
        append(&mut log, &batch(0, sequence), Some(first)).unwrap();
    }
    end(&mut log, 0, 1);
    let late = guard(&mut log, &batch(0, 0), false);
    let error = append(&mut log, &batch(0, 0), Some(late)).unwrap_err();
    assert!(matches!(error, AppendError::OutOfOrder { got: 0, .. }), "{error}");
    let next = guard(&mut log, &batch(0, 10), false);
    append(&mut log, &batch(0, 10), Some(next)).unwrap();
}

#[test]
fn bumped_epoch_starts_at_sequence_zero() {
    for (bumps_epoch, allowed) in [(false, true), (true, false)] {
        let dir = tempfile::tempdir().unwrap();
        let mut log = log(dir.path());
        let first = guard(&mut log, &batch(0, 5), bumps_epoch);
        assert_eq!(append(&mut log, &batch(0, 5), Some(first)).is_ok(), allowed);
    }
}

#[test]
fn only_transactional_batches_need_verification() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = log(dir.path());
    assert!(log.begin_verification(batch_of(-1, -1, -1, true).header(), false).is_err());
    let plain = batch_of(ID, 0, 0, false);
    let verification = log.begin_verification(plain.header(), false).unwrap();
    assert_eq!(verification, Verification::Open);
    assert!(log.verifications.awaited.is_empty());
}

#[test]
fn pending_verifications_are_bounded_and_expire() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = log(dir.path());
    let guards: Vec<VerificationGuard> = (0..=AWAITED_AT_MOST as i64)
        .map(|id| guard(&mut log, &batch_of(id, 0, 0, true), false))
        .collect();
    assert_eq!(log.verifications.awaited.len(), AWAITED_AT_MOST);
    let oldest = append(&mut log, &batch_of(0, 0, 0, true), Some(guards[0]));
    assert!(matches!(oldest, Err(AppendError::GuardVoid { .. })));
    append(&mut log, &batch_of(1, 0, 0, true), Some(guards[1])).unwrap();
    log.expire_producers(i64::MAX);
    assert!(log.verifications.awaited.is_empty());
}
