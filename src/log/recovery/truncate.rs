//! Truncating a log after a crash.
//!
//! A power cut keeps any part of the unsynced data. Batches may be torn, valid batches may follow a
//! hole, and a segment may be shorter than before while the next one exists. Above the recovery
//! point, no data was promised to be durable, so the log is truncated at the first invalid byte.
//! Below it, an invalid byte is damage, and the log is not opened.

use std::path::Path;
use std::sync::Arc;

use super::{RecoveryReport, RecoveryStart};
use crate::Log;
use crate::error::{OpenError, StorageError};
use crate::file_names::{LOG_SUFFIX, path_in};
use crate::scan::BatchVerifier;

/// The first invalid position in a log.
#[derive(Debug)]
pub(crate) struct Corruption {
    /// The segment file.
    pub path: Arc<Path>,
    /// The end of the last valid batch.
    pub position: u64,
    /// The length of the file.
    pub size: u64,
    pub detail: String,
}

impl Log {
    /// Truncates the log at `fault`, which is in the last loaded segment, and removes the segments
    /// `behind` it.
    ///
    /// # Errors
    /// `Damaged` if a power cut does not explain the fault. No file is changed.
    pub(super) fn truncate_at(
        &mut self,
        fault: Corruption,
        behind: &[i64],
        recovery: RecoveryStart,
        recovered: &mut RecoveryReport,
    ) -> Result<(), OpenError> {
        let (whole, first) = self.count_behind(&fault, behind)?;
        let explained = match recovery.recovery_point {
            _ if recovery.clean => false,
            Some(point) => self.end >= point,
            // Without a recovery point, only a torn tail was certainly not durable.
            None => behind.is_empty() && whole == 0,
        };
        if !explained {
            let detail = match first {
                Some(at) => {
                    format!("{}; a valid batch follows at byte {at}", fault.detail)
                }
                None => fault.detail,
            };
            return Err(OpenError::Damaged {
                file: fault.path.to_path_buf(),
                folder: self.folder.clone(),
                position: fault.position,
                offset: self.end,
                detail,
            });
        }
        let bytes = self.truncate(&fault, behind)?;
        recovered.truncated_bytes += bytes;
        recovered.truncated_batches += whole;
        if bytes > 0 || !behind.is_empty() {
            tracing::warn!(partition = %self.partition, file = %fault.path.display(), position = fault.position,
                end = %self.end, detail = fault.detail, truncated_bytes = bytes, truncated_segments = behind.len(),
                truncated_batches = whole, "truncated the log after its last valid batch; the removed data was not durable yet");
        }
        Ok(())
    }

    /// Counts the valid batches behind a fault. Also returns the position of the first one in the
    /// same file.
    fn count_behind(
        &self,
        fault: &Corruption,
        behind: &[i64],
    ) -> Result<(u64, Option<u64>), StorageError> {
        let offset = self.end.get();
        let file = self.files.get(&fault.path)?;
        let mut verifier = BatchVerifier::new(file, fault.path.clone(), false);
        let (mut whole, first) = verifier.whole_batches(fault.position, fault.size, offset)?;
        for base in behind {
            let path: Arc<Path> = path_in(&self.folder, *base, LOG_SUFFIX).into();
            let file = self.files.get(&path)?;
            let size = file.len().map_err(StorageError::at("stat", &*path))?;
            whole += BatchVerifier::new(file, path, false).whole_batches(0, size, offset)?.0;
        }
        Ok((whole, first))
    }

    /// Removes the later segments first, because the fault must remain visible until they are gone.
    /// Returns the number of removed bytes.
    fn truncate(&mut self, fault: &Corruption, behind: &[i64]) -> Result<u64, StorageError> {
        let mut bytes = fault.size - fault.position;
        for base in behind.iter().rev() {
            let path: Arc<Path> = path_in(&self.folder, *base, LOG_SUFFIX).into();
            bytes += self.files.get(&path)?.len().map_err(StorageError::at("stat", &*path))?;
            self.remove_segment(*base)?;
        }
        self.unsynced_names.sync(&*self.os.disk, &self.folder)?;
        let file = self.files.get(&fault.path)?;
        file.set_len(fault.position).map_err(StorageError::at("truncate", &*fault.path))?;
        file.sync_all().map_err(StorageError::at("fsync", &*fault.path))?;
        let disk = self.os.disk.clone();
        self.active().truncate_indexes(&*disk)?;
        Ok(bytes)
    }
}
