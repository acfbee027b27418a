//! Input that no client should send. An invalid frame ends its connection, and an invalid request
//! gets an error. In either case the broker survives, its memory stays limited, and it serves other
//! clients.

mod batches;
mod connections;
mod fetches;
mod frames;
mod groups;
mod logins;
mod producer_ids;
mod topics;

use klog::wire::api_versions::ApiVersionsRequest;

use harness::broker::Broker;
use harness::raw::Raw;

const MIB: usize = 1 << 20;
/// The memory that an idle broker needs for its first requests: threads, and pages of its own code.
const FIRST: usize = 8 * MIB;

fn assert_still_serves(broker: &Broker) {
    let answer = Raw::connect(broker.address()).call(0, &ApiVersionsRequest::default());
    assert_eq!(answer.error_code, 0);
}

/// Runs `work`, and checks that klog's memory grew by at most `most` bytes and that it still serves
/// requests. Kafka's limits are different.
fn assert_memory_below(limit: usize, broker: &Broker, work: impl FnOnce()) {
    let taken = broker.memory_for(work);
    assert!(
        !broker.is_klog() || taken <= limit,
        "{} KiB, the limit is {}",
        taken >> 10,
        limit >> 10
    );
    assert_still_serves(broker);
}

/// Checks that a line of klog's log contains all `parts`.
fn assert_logged(broker: &Broker, parts: &[&str]) {
    if broker.is_klog() {
        let lines = broker.log_lines(parts[0]);
        let says_all = |line: &String| parts.iter().all(|part| line.contains(part));
        assert!(lines.iter().any(says_all), "no line contains {parts:?}: {lines:#?}");
    }
}
