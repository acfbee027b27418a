//! The consumer protocol between group members. Bytes are refused or decoded in bounded memory, and
//! decoded messages round-trip.

use bytes::Bytes;
use klog::group::protocol::{Assignment, NEWEST, Subscription};

use crate::memory::peak_of;

/// Memory limit: a growing list briefly needs its old and its new buffer.
fn allowed(length: usize) -> usize {
    24 * length + (96 << 10)
}

pub fn consumer_protocol(data: &[u8]) {
    let bytes = Bytes::copy_from_slice(data);
    let (read, peak) = peak_of(|| Subscription::read(bytes.clone()));
    assert!(peak <= allowed(data.len()), "{peak} bytes for a subscription of {}", data.len());
    if let Ok(said) = read {
        let again = Subscription::read(said.write(said.version));
        assert_eq!(again, Ok(Subscription { version: said.version.min(NEWEST), ..said }));
    }
    let (read, peak) = peak_of(|| Assignment::read(bytes));
    assert!(peak <= allowed(data.len()), "{peak} bytes for an assignment of {}", data.len());
    if let Ok(told) = read {
        let again = Assignment::read(told.write(told.version));
        assert_eq!(again, Ok(Assignment { version: told.version.min(NEWEST), ..told }));
    }
}
