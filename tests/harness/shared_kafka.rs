//! Nodes of Apache Kafka that many tests share. They end with the process, also after a panic.

use std::sync::{LazyLock, Mutex, Once, PoisonError};

use crate::broker::Broker;

const SETTINGS: [(&str, &str); 3] = [
    ("message.max.bytes", "8388608"),
    ("transaction.state.log.num.partitions", "1"),
    ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "500"),
];

static NODES: Mutex<Vec<Broker>> = Mutex::new(Vec::new());

/// The address of a node with the newest features.
pub fn address() -> &'static str {
    static ADDRESS: LazyLock<String> = LazyLock::new(|| start(&[]));
    &ADDRESS
}

/// Starts a node that was formatted with these features, and returns its address.
pub fn start(features: &[&str]) -> String {
    static AT_EXIT: Once = Once::new();
    // SAFETY: the function only ends processes that this one has started.
    AT_EXIT.call_once(|| assert_eq!(unsafe { atexit(end_nodes) }, 0));
    let node = Broker::kafka_with_features(features, &SETTINGS);
    let address = node.address().to_owned();
    NODES.lock().unwrap_or_else(PoisonError::into_inner).push(node);
    address
}

unsafe extern "C" {
    fn atexit(function: extern "C" fn()) -> i32;
}

extern "C" fn end_nodes() {
    NODES.lock().unwrap_or_else(PoisonError::into_inner).clear();
}
