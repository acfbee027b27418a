//! Records about security and quotas. klog stores them unchanged, for Kafka.

use bytes::Bytes;
use bytestring::ByteString;

use klog_wire::{SecretBytes, Uuid, message};

message! {
    /// An ACL was created.
    AccessControlEntryRecord {
        id: Uuid, [0..];
        resource_type: i8, [0..];
        resource_name: ByteString, [0..];
        pattern_type: i8, [0..];
        principal: ByteString, [0..];
        host: ByteString, [0..];
        operation: i8, [0..];
        permission_type: i8, [0..];
    }

    /// An ACL was deleted.
    RemoveAccessControlEntryRecord {
        id: Uuid, [0..];
    }

    /// A SCRAM credential was set (KIP-554).
    UserScramCredentialRecord {
        name: ByteString, [0..];
        mechanism: i8, [0..];
        salt: Bytes, [0..];
        stored_key: SecretBytes, [0..];
        server_key: SecretBytes, [0..];
        iterations: i32, [0..];
    }

    /// A SCRAM credential was deleted.
    RemoveUserScramCredentialRecord {
        name: ByteString, [0..];
        mechanism: i8, [0..];
    }

    /// A delegation token was created (KIP-900).
    DelegationTokenRecord {
        owner: ByteString, [0..];
        requester: ByteString, [0..];
        renewers: Vec<ByteString>, [0..];
        issue_timestamp: i64, [0..];
        max_timestamp: i64, [0..];
        expiration_timestamp: i64, [0..];
        token_id: ByteString, [0..];
    }

    /// A delegation token was deleted.
    RemoveDelegationTokenRecord {
        token_id: ByteString, [0..];
    }

    /// A client quota was set or removed (KIP-546).
    ClientQuotaRecord {
        entity: Vec<EntityData>, [0..];
        key: ByteString, [0..];
        value: f64, [0..];
        remove: bool, [0..];
    }

    /// An element of [`ClientQuotaRecord::entity`].
    EntityData {
        entity_type: ByteString, [0..];
        entity_name: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
    }
}
