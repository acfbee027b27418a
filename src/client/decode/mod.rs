//! Turns fetched batches into records.

mod completed_fetch;
mod first_record;

pub(super) use completed_fetch::CompletedFetch;
pub(super) use first_record::{FirstRecordResult, first_record};
