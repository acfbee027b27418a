//! Topic configs that klog stores and describes, but that have no effect on a log.

use super::key::Kind;
use super::spec::{KeySpec, Valid, key};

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
        "preallocate",
        Kind::Boolean,
        "false",
        Valid::Any,
        Some("log.preallocate"),
        "Creates segment files with their full size. klog's files always grow with their records. Stored without effect.",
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
