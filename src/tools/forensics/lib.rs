//! Reads, verifies and repairs Kafka data directories, klog's and Apache Kafka's, without a broker.
//!
//! [`verify`] finds damage, [`repair`] writes clean copies, and [`overview`] summarises a directory.
//! All three read segments with [`SalvageScan`], which continues after damage, and [`SegmentReader`],
//! which covers all segments of a partition. [`decode`] shows the records of Kafka's internal topics.
//!
//! The readers come from `record` and `log`, so klog can serve every file that is sound according to
//! [`verify`]. All functions block.

mod batch_content;
mod cluster_metadata;
mod committed_records;
pub mod decode;
mod file_kind;
mod finding;
mod index_entries;
mod log_path;
mod next_batch;
mod offset_order;
mod ordered_batches;
pub mod overview;
mod partition_dir;
mod paths;
mod read_ahead;
pub mod repair;
mod salvage_scan;
#[cfg(test)]
mod salvage_scan_tests;
mod segment_reader;
mod stats;
mod txn_outcomes;
pub mod verify;

pub use batch_content::{BatchContent, UnreadableRecords, header_mismatch, read_content};
pub use file_kind::{CheckpointKind, FileKind};
pub use finding::{Finding, FindingKind};
pub use index_entries::IndexEntries;
pub use log_path::LogPath;
pub use partition_dir::{DirFile, PartitionDir, partition_dirs};
pub use read_ahead::ReadAheadOptions;
pub use salvage_scan::{Gap, SalvageScan, ScanItem, ScannedBatch};
pub use segment_reader::{SegmentFile, SegmentReader, Segments, StopAt};
pub use stats::{CodecStats, SizeHistogram, Stats};
pub use txn_outcomes::{BatchVisibility, TxnOutcomeReader, TxnOutcomes};
