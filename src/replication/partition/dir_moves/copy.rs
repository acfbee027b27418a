//! Copies the records of a partition to its future log. The partition's lock is held only to find
//! the next records, not while they are read and written.

use std::sync::Arc;

use super::FutureLog;
use crate::local::Partition;
use klog_base::{Millis, with_causes};
use klog_log::{AppendError, Read, ReadError, StorageError};
use klog_replica::{Applied, ApplyError, CopyStep, FutureReplica, LogBounds};

/// The state of the copy after a round.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Copied {
    /// This many bytes were copied, and there are more.
    Some(u64),
    /// The copy has all records.
    All,
}

/// Why a round ended early.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CopyError {
    /// The partition was deleted, the move was given up, or a disk failed. This was logged.
    #[error("the move is over")]
    Over,
    /// The copy's disk is full, or the records cannot be read or written for now.
    #[error("{0}")]
    Retry(String),
}

/// Copies up to about `max_bytes`. Blocking.
pub(crate) fn copy(
    partition: &Arc<Partition>,
    future: &FutureLog,
    max_bytes: usize,
    now: Millis,
) -> Result<Copied, CopyError> {
    let mut replica = future.replica();
    let copy = replica.as_mut().ok_or(CopyError::Over)?;
    if future.dir.is_offline() || partition.dir().is_offline() {
        return Err(CopyError::Over);
    }
    copy_next(partition, copy, max_bytes, now).map_err(|error| match error {
        Failure::Over => CopyError::Over,
        Failure::Early => CopyError::Retry("the leader epoch of the next batch is unknown".into()),
        Failure::Read(error) => {
            partition.read_failed(&error);
            match partition.is_damaged() {
                true => CopyError::Over,
                false => CopyError::Retry(error.to_string()),
            }
        }
        Failure::Write(
            ApplyError::Append(AppendError::Storage(error)) | ApplyError::Storage(error),
        ) => write_failed(future, copy, &error),
        Failure::Write(error) => CopyError::Retry(with_causes(&error)),
    })
}

fn write_failed(future: &FutureLog, copy: &mut FutureReplica, error: &StorageError) -> CopyError {
    let is_torn = copy.log().is_offline();
    if is_torn || error.is_disk_failure() {
        copy.log().take_offline();
        future.dir.fail(error);
        return CopyError::Over;
    }
    if error.is_no_room() {
        future.dir.set_full(true);
    }
    CopyError::Retry(with_causes(error))
}

enum Failure {
    Over,
    Early,
    Read(ReadError),
    Write(ApplyError),
}

impl<E: Into<ApplyError>> From<E> for Failure {
    fn from(error: E) -> Failure {
        Failure::Write(error.into())
    }
}

fn copy_next(
    partition: &Arc<Partition>,
    copy: &mut FutureReplica,
    max_bytes: usize,
    now: Millis,
) -> Result<Copied, Failure> {
    loop {
        let current = partition.replica();
        if partition.is_deleted() || copy.log().is_offline() {
            return Err(Failure::Over);
        }
        let config = current.log.config().clone();
        let (step, bounds) = (copy.next_step(&current), LogBounds::of(&current.log));
        let position = match step {
            CopyStep::Copy(position) => position,
            other => {
                drop(current);
                copy.log().set_config(config);
                match other {
                    CopyStep::NewEpoch(epoch) => copy.follow(epoch)?,
                    CopyStep::Truncate(position, diverging) => {
                        copy.truncate(&position, diverging, now)?;
                    }
                    CopyStep::Reset(position, bounds) => copy.reset(&position, bounds, now)?,
                    CopyStep::Done(position) | CopyStep::Copy(position) => {
                        copy.append(&position, bytes::Bytes::new(), bounds, now)?;
                        return Ok(Copied::All);
                    }
                }
                continue;
            }
        };
        let truncations = current.log.truncations();
        let found = current.log.slice(position.offset, current.log.end(), max_bytes, true);
        drop(current);
        let slice = match found.map_err(Failure::Read)? {
            Read::Data(slice) => slice,
            Read::CheckFirst(check) => {
                partition.check(&check).map_err(Failure::Read)?;
                continue;
            }
        };
        // The next round copies the rest.
        let Some(first) = slice.slices.first() else { return Err(Failure::Over) };
        let records = first.read().map_err(|source| {
            Failure::Read(StorageError::at("read", partition.log().folder())(source).into())
        });
        if truncations.is_outdated() {
            continue;
        }
        let (records, size) = (records?, first.len as u64);
        copy.log().set_config(config);
        match copy.append(&position, records, bounds, now)? {
            Applied::Appended { batches: 1.., .. } => return Ok(Copied::Some(size)),
            // A batch of a leader epoch that this broker does not know yet.
            Applied::Appended { .. } => return Err(Failure::Early),
            Applied::Truncated | Applied::Outdated => {}
        }
    }
}
