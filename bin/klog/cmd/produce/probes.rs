//! Chooses the records that klog sends alone. A broker refuses single records for their size, their
//! timestamp or a missing key. Without later records in flight, `--skip` then repeats nothing.

use klog_client::ProducerRecord;
use klog_console::values;

/// No useful topic refuses a smaller record.
const SAFE_BYTES: usize = 512;
/// Timestamps within a period of this length count as alike. By default, a broker accepts
/// timestamps up to so far in the future.
const HOUR_MS: i64 = 3_600_000;

/// The extremes of the records so far. New extremes become rare as an input goes on.
pub struct Probes {
    largest: usize,
    latest: i64,
    /// Whether all records had a key; `None` before the first.
    all_have_keys: Option<bool>,
}

impl Probes {
    pub fn new() -> Probes {
        Probes { largest: SAFE_BYTES, latest: values::now().0 + HOUR_MS, all_have_keys: None }
    }

    /// Whether the broker may refuse this record although it has accepted all before.
    pub fn is_probe(&mut self, record: &ProducerRecord) -> bool {
        let length = |bytes: &Option<bytes::Bytes>| bytes.as_ref().map_or(0, bytes::Bytes::len);
        let mut size = length(&record.key) + length(&record.value);
        for (name, value) in &record.headers {
            size += name.len() + length(value);
        }
        let mut is_probe = false;
        if size > self.largest {
            self.largest = size;
            is_probe = true;
        }
        if let Some(timestamp) = record.timestamp.filter(|at| *at > self.latest) {
            self.latest = timestamp.saturating_add(HOUR_MS);
            is_probe = true;
        }
        if *self.all_have_keys.get_or_insert(record.key.is_some()) && record.key.is_none() {
            self.all_have_keys = Some(false);
            is_probe = true;
        }
        is_probe
    }
}
