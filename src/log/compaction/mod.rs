//! Log compaction (`cleanup.policy=compact`): only the last record of each key remains.
//!
//! [`Log::dirty_range`] tells whether a log needs compaction, and [`Log::clean_plan`] prepares it.
//! The [`CleanPlan`] runs without the log's lock. It reads sealed segments that are on disk and
//! writes the remaining records to new files. [`Log::replace_segments`] then replaces each group of
//! segments, in order of offset, so an older record is durably gone before the tombstone that
//! deletes it may go.
//!
//! Records keep their offsets. The last batch of each group remains, without records if necessary.
//! So a segment ends where the next one begins, and after a crash during a replacement, recovery
//! can tell which segments the new one replaces.

mod checkpoint;
mod dirty_range;
mod offset_map;
mod plan;
mod recovery;
mod replace;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod transaction_tests;
mod txn_metadata;
mod write;

pub(crate) use checkpoint::CleanerCheckpoint;
pub use dirty_range::DirtyRange;
pub use plan::{CleanLimits, CleanPlan, KeyOffsets};
pub(super) use recovery::finish_swaps;
pub use replace::Replacement;
pub use write::CleanedSegment;

use std::path::PathBuf;

use crate::error::StorageError;

/// Why a log was not compacted.
#[derive(Debug, thiserror::Error)]
pub enum CleanError {
    /// The log was deleted, or the broker is stopping.
    #[error("compaction was stopped")]
    Stopped,
    /// A batch cannot be compacted. No file was changed.
    #[error(
        "{file} cannot be compacted at byte {position} (offset {offset}): {detail}; its records are \
         still served; to compact the log again, repair the file and restart klog", file = file.display()
    )]
    Unfit {
        /// The segment file.
        file: PathBuf,
        position: u64,
        offset: i64,
        detail: String,
    },
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// Called with the number of bytes that were read or written. Delays the cleaner to limit its
/// speed; returns false to stop it.
pub(crate) type Throttle<'a> = dyn FnMut(u64) -> bool + 'a;
