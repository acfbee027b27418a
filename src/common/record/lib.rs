//! Record batches: parsing, validating, stamping and building them, and Kafka's four codecs.
//!
//! [`split_batches`] cuts a buffer into [`Batch`]es without copying; [`split_any`] also accepts
//! message formats 0 and 1. A broker calls [`validate_produced`] once per batch and writes its
//! [`Stamp`] into a copy of the header. Consumers read [`records()`], producers use [`BatchBuilder`],
//! and compaction uses [`filter_records()`].
//!
//! Decompression always has a limit, and a length field never determines how much is allocated. This
//! module does not use files, sockets, clocks or logging.

mod any_format;
mod batch;
mod builder;
mod checksum;
pub mod codec;
pub mod control;
mod error;
mod filler_batch;
mod filter;
mod header;
pub mod layout;
pub mod legacy;
mod raw_record;
mod recompress;
mod records;
mod rejected;
mod stamp;
mod validate;

pub use any_format::{AnyBatch, AnyBatches, AnyRecords, ReadAnyError, split_any};
pub use batch::{Batch, Batches, check_crc, split_batches, split_fetched};
pub use builder::{BatchBuilder, BatchOptions, BatchProducer, BuildError};
pub use checksum::Checksum;
pub use codec::{Codec, CompressError, DecompressError, MAX_DECOMPRESSED_BYTES};
pub use error::BatchError;
pub use filler_batch::filler_batch;
pub use filter::{
    FilterError, FilterOptions, FilteredBatch, filter_records, set_delete_horizon, without_records,
};
pub use header::{Attributes, BatchHeader, Prefix, TimestampType};
pub use layout::{HEADER_LEN, PREFIX_LEN};
pub use raw_record::RecordFault;
pub use recompress::{RecompressError, recompress};
pub use records::{Header, ReadRecordsError, Record, RecordIter, records};
pub use rejected::{RejectReason, RejectedRecords};
pub use stamp::Stamp;
pub use validate::{Checked, InvalidBatch, Limits, Scratch, validate_produced};

#[cfg(test)]
mod round_trip_tests;
