//! Records about the cluster as a whole.

use bytestring::ByteString;

use klog_wire::message;

message! {
    /// A feature has a new level (KIP-584).
    FeatureLevelRecord {
        name: ByteString, [0..];
        feature_level: i16, [0..];
    }

    /// A config was set, or unset if the value is null.
    ConfigRecord {
        resource_type: i8, [0..];
        resource_name: ByteString, [0..];
        name: ByteString, [0..];
        value: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
    }

    /// A block of producer ids was reserved. Holds the first id of the next block.
    ProducerIdsRecord {
        broker_id: i32, [0..];
        broker_epoch: i64, [0..], default -1;
        next_producer_id: i64, [0..];
    }

    /// No change; the record only advances the offset.
    NoOpRecord {

    }

    /// Starts a transaction: the records up to its end apply together.
    BeginTransactionRecord {
        name: Option<ByteString>, [0..], nullable [0..], tag 0 [0..];
    }

    /// Applies the records of the transaction.
    EndTransactionRecord {

    }

    /// Discards the records of the transaction.
    AbortTransactionRecord {
        reason: Option<ByteString>, [0..], nullable [0..], tag 0 [0..];
    }

    /// The state of a migration from ZooKeeper.
    ZkMigrationStateRecord {
        zk_migration_state: i8, [0..];
    }
}
