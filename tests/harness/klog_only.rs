//! Tests of klog alone, with their reasons. They start klog whatever `KLOG_TEST_BROKER` says, so
//! that none of them passes without testing anything.

use std::fmt;
use std::path::Path;

use crate::broker::Broker;

/// The reason why a test does not run against Apache Kafka.
#[derive(Clone, Copy, Debug)]
pub enum KlogOnly {
    /// Limits for the memory and time that clients can take. Kafka's depend on its heap, quotas and
    /// thread pools.
    Limits,
    /// Damaged files. Kafka rebuilds fewer of them, serves flipped bits for the client to find, and
    /// checks nothing in the background.
    Damage,
    /// Power cuts. Kafka relies on replicas, and does not start after one, because the
    /// bootstrap.checkpoint of its storage tool is lost.
    PowerCut,
    /// The text of klog's log.
    LogText,
    /// A late EndTxn of an older client, which commits a part of the next transaction in Kafka.
    LateEnd,
    /// Listeners with TLS. The tests start Kafka with plain ones.
    Tls,
}

impl fmt::Display for KlogOnly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            KlogOnly::Limits => "Kafka has other limits",
            KlogOnly::Damage => "Kafka handles damage differently",
            KlogOnly::PowerCut => "Kafka relies on replicas after a power cut",
            KlogOnly::LogText => "Kafka logs other text",
            KlogOnly::LateEnd => "Kafka splits the next transaction",
            KlogOnly::Tls => "Kafka is started without TLS",
        })
    }
}

/// Starts klog with these settings, whatever is under test.
pub fn klog_with(reason: KlogOnly, settings: &[(&str, &str)]) -> Broker {
    println!("this test is about klog alone: {reason}");
    Broker::klog(None, settings)
}

/// Starts klog on a folder that outlives it, whatever is under test.
pub fn klog_on(reason: KlogOnly, data: &Path) -> Broker {
    println!("this test is about klog alone: {reason}");
    Broker::klog(Some(data), &[])
}
