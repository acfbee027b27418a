//! Topic configs that klog stores and describes, but that have no effect: a single node without
//! tiered storage and share groups does not need them. klog refuses a value that would hide
//! records.

use super::key::Kind;
use super::spec::{KeySpec, Valid, key};
use super::value::{InvalidValue, boolean};

const REMOTE: &str = "For tiered storage, which klog does not support. Stored without effect.";

/// The keys, by name.
pub const UNUSED_TOPIC_KEYS: &[KeySpec] = &[
    key(
        "errors.deadletterqueue.group.enable",
        Kind::Boolean,
        "false",
        Valid::Any,
        None,
        "Lets share groups write their dead letters into this topic. No effect on its log.",
    ),
    KeySpec {
        default: None,
        internal: true,
        ..key(
            "internal.segment.bytes",
            Kind::Int,
            "",
            Valid::Any,
            None,
            "For Kafka's own tests. Stored without effect.",
        )
    },
    key(
        "local.retention.bytes",
        Kind::Long,
        "-2",
        Valid::AtLeast(-2),
        Some("log.local.retention.bytes"),
        REMOTE,
    ),
    key(
        "local.retention.ms",
        Kind::Long,
        "-2",
        Valid::AtLeast(-2),
        Some("log.local.retention.ms"),
        REMOTE,
    ),
    key(
        "preallocate",
        Kind::Boolean,
        "false",
        Valid::Any,
        Some("log.preallocate"),
        "Creates segment files with their full size. klog's files always grow with their records. Stored without effect.",
    ),
    key(
        "remote.copy.lag.bytes",
        Kind::Long,
        "-1",
        Valid::AtLeast(-1),
        Some("log.remote.copy.lag.bytes"),
        REMOTE,
    ),
    key(
        "remote.copy.lag.ms",
        Kind::Long,
        "0",
        Valid::AtLeast(-1),
        Some("log.remote.copy.lag.ms"),
        REMOTE,
    ),
    key("remote.log.copy.disable", Kind::Boolean, "false", Valid::Any, None, REMOTE),
    key("remote.log.delete.on.disable", Kind::Boolean, "false", Valid::Any, None, REMOTE),
    key(
        "remote.storage.enable",
        Kind::Boolean,
        "false",
        Valid::By(no_tiered_storage),
        None,
        "Moves old segments to tiered storage, which klog does not support. Only `false` is valid.",
    ),
    key(
        "unclean.leader.election.enable",
        Kind::Boolean,
        "false",
        Valid::Any,
        Some("unclean.leader.election.enable"),
        "Allows a replica that lacks records to become the leader. No effect on a single node, which has one replica.",
    ),
];

/// Finds a key by its name.
pub fn unused_topic_key(name: &str) -> Option<&'static KeySpec> {
    UNUSED_TOPIC_KEYS.iter().find(|spec| spec.key.name == name)
}

fn no_tiered_storage(value: &str) -> Result<(), InvalidValue> {
    match boolean(value)? {
        false => Ok(()),
        true => Err("tiered storage is disabled in the broker: klog does not support it, and would hide the records in remote storage".into()),
    }
}
