//! A record header with the time at which the record was due. Producers and consumers are in one
//! process, so one clock measures the whole way.

use std::time::{Duration, Instant};

use bytes::{BufMut as _, Bytes, BytesMut};
use bytestring::ByteString;

use super::clock::Clock;
use klog_client::ConsumedRecord;

const NAME: &str = "klog-perf";

/// Writes and reads the header. A random number tells the records of this run from others.
#[derive(Clone, Copy)]
pub(super) struct DueHeader {
    run: u64,
    clock: Clock,
}

impl DueHeader {
    pub(super) fn new(clock: Clock) -> DueHeader {
        DueHeader { run: getrandom::u64().unwrap_or_default(), clock }
    }

    /// Makes the header of a record that is due at `due`.
    pub(super) fn encode(self, due: Instant) -> (ByteString, Option<Bytes>) {
        let nanos = due.saturating_duration_since(self.clock.started).as_nanos();
        let mut value = BytesMut::with_capacity(16);
        value.put_u64(self.run);
        value.put_u64(u64::try_from(nanos).unwrap_or(u64::MAX));
        (ByteString::from_static(NAME), Some(value.freeze()))
    }

    /// Reads the time at which a record was due; `None` if the record belongs to another run.
    pub(super) fn decode(self, record: &ConsumedRecord) -> Option<Instant> {
        let header = record.headers.iter().find(|header| header.key == NAME)?;
        let (run, nanos) = header.value.as_ref()?.split_first_chunk::<8>()?;
        let nanos = u64::from_be_bytes(*nanos.first_chunk()?);
        let due = self.clock.started.checked_add(Duration::from_nanos(nanos));
        due.filter(|_| u64::from_be_bytes(*run) == self.run)
    }
}
