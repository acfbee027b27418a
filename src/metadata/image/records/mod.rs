//! Kafka's metadata records (KIP-631), as stored in `__cluster_metadata-0` and its snapshots.

pub mod cluster;
pub mod nodes;
pub mod security;
pub mod topics;

use bytes::Bytes;

use super::METADATA_VERSION;
use super::features::written_version;
use klog_base::{Cursor, CursorError, put_uvarint};
use klog_wire::{DecodeError, EncodeError, Encoder, Fields, Versions};

/// The frame version at the start of each record's value.
const FRAME_VERSION: u32 = 1;

/// The reason why a metadata record cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    /// An unknown frame version.
    #[error("unknown frame version {0}")]
    Frame(u32),
    /// An unknown record type.
    #[error("unknown record type {0}")]
    Type(u32),
    /// An unknown version of a record type.
    #[error("unknown version {version} of record type {kind}")]
    Version { kind: u32, version: u32 },
    /// The frame is too short.
    #[error(transparent)]
    Cursor(#[from] CursorError),
    /// A field is invalid.
    #[error(transparent)]
    Decode(#[from] DecodeError),
}

/// Declares the enum of all record types.
macro_rules! records {
    ($($variant:ident($group:ident::$record:ident) = $kind:literal, [$min:literal..=$max:literal];)*) => {
        /// A metadata record.
        #[derive(Clone, Debug, PartialEq)]
        pub enum MetadataRecord {
            $(#[doc = stringify!($record)] $variant($group::$record),)*
        }

        impl MetadataRecord {
            /// The number, schema and versions of every record type.
            pub const ALL: &'static [(i16, &'static klog_wire::Schema, Versions)] =
                &[$(($kind, $group::$record::SCHEMA, Versions { min: $min, max: $max }),)*];

            /// Encodes the record for the newest metadata.version.
            ///
            /// # Errors
            /// A string or list is too long for its length field.
            pub fn encode(&self) -> Result<Bytes, EncodeError> {
                self.encode_at(METADATA_VERSION)
            }

            /// Encodes the record for a metadata.version.
            ///
            /// # Errors
            /// As [`MetadataRecord::encode`]; the record has a field that came later (see
            /// [`super::remove_newer_fields`]).
            pub fn encode_at(&self, metadata_version: i16) -> Result<Bytes, EncodeError> {
                let mut out = Encoder::default();
                put_uvarint(out.fields(), FRAME_VERSION);
                match self {
                    $(MetadataRecord::$variant(record) => {
                        let version: i16 = written_version($kind, $max, metadata_version);
                        put_uvarint(out.fields(), $kind);
                        put_uvarint(out.fields(), version as u32);
                        record.encode_body(version, true, &mut out)?;
                    })*
                }
                Ok(out.into_bytes().unwrap_or_default())
            }

            /// Decodes a record's value.
            ///
            /// # Errors
            /// See [`RecordError`]. Unknown records are refused, never skipped.
            pub fn decode(value: Bytes) -> Result<MetadataRecord, RecordError> {
                let mut input = Cursor::new(value);
                let (frame, kind, version) = (input.uvarint()?, input.uvarint()?, input.uvarint()?);
                if frame != FRAME_VERSION {
                    return Err(RecordError::Frame(frame));
                }
                let body = input.rest().clone();
                match kind {
                    $($kind => {
                        let version = i16::try_from(version).ok().filter(|version| ($min..=$max).contains(version))
                            .ok_or(RecordError::Version { kind, version })?;
                        Ok(MetadataRecord::$variant($group::$record::decode_body(version, true, body)?))
                    })*
                    kind => Err(RecordError::Type(kind)),
                }
            }

            /// The record type's name in Kafka's definitions.
            pub fn name(&self) -> &'static str {
                match self {
                    $(MetadataRecord::$variant(_) => stringify!($record),)*
                }
            }
        }

        $(impl From<$group::$record> for MetadataRecord {
            fn from(record: $group::$record) -> MetadataRecord {
                MetadataRecord::$variant(record)
            }
        })*
    };
}

records! {
    RegisterBroker(nodes::RegisterBrokerRecord) = 0, [0..=4];
    UnregisterBroker(nodes::UnregisterBrokerRecord) = 1, [0..=0];
    Topic(topics::TopicRecord) = 2, [0..=0];
    Partition(topics::PartitionRecord) = 3, [0..=2];
    Config(cluster::ConfigRecord) = 4, [0..=0];
    PartitionChange(topics::PartitionChangeRecord) = 5, [0..=2];
    FenceBroker(nodes::FenceBrokerRecord) = 7, [0..=0];
    UnfenceBroker(nodes::UnfenceBrokerRecord) = 8, [0..=0];
    RemoveTopic(topics::RemoveTopicRecord) = 9, [0..=0];
    DelegationToken(security::DelegationTokenRecord) = 10, [0..=0];
    UserScramCredential(security::UserScramCredentialRecord) = 11, [0..=0];
    FeatureLevel(cluster::FeatureLevelRecord) = 12, [0..=0];
    ClientQuota(security::ClientQuotaRecord) = 14, [0..=0];
    ProducerIds(cluster::ProducerIdsRecord) = 15, [0..=0];
    BrokerRegistrationChange(nodes::BrokerRegistrationChangeRecord) = 17, [0..=3];
    AccessControlEntry(security::AccessControlEntryRecord) = 18, [0..=0];
    RemoveAccessControlEntry(security::RemoveAccessControlEntryRecord) = 19, [0..=0];
    NoOp(cluster::NoOpRecord) = 20, [0..=0];
    ZkMigrationState(cluster::ZkMigrationStateRecord) = 21, [0..=0];
    RemoveUserScramCredential(security::RemoveUserScramCredentialRecord) = 22, [0..=0];
    BeginTransaction(cluster::BeginTransactionRecord) = 23, [0..=0];
    EndTransaction(cluster::EndTransactionRecord) = 24, [0..=0];
    AbortTransaction(cluster::AbortTransactionRecord) = 25, [0..=0];
    RemoveDelegationToken(security::RemoveDelegationTokenRecord) = 26, [0..=0];
    RegisterController(nodes::RegisterControllerRecord) = 27, [0..=0];
    ClearElr(topics::ClearElrRecord) = 28, [0..=0];
    UnregisterController(nodes::UnregisterControllerRecord) = 29, [0..=0];
}
