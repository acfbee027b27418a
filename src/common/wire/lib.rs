//! The messages of Kafka's protocol. `message!` declares each one once; the struct, the
//! encoder, the decoder and the schema that tests compare with Kafka's own definitions all come
//! from that declaration.
//!
//! One module per API, with the names of Kafka's definitions. To read a request frame, call
//! [`RequestHeader::decode`], [`decode_client_id`] and [`Request::decode`];
//! [`Request::encode_response`] writes the response as [`Piece`]s. Pure: no I/O. Records stay
//! opaque and are never copied. Every length is checked against the bytes left before anything is
//! allocated.

mod encoder;
mod error;
#[doc(hidden)]
pub mod field;
mod header;
mod input;
#[doc(hidden)]
pub mod macros;
mod message;
mod records;
mod schema;
mod secret_bytes;
#[doc(hidden)]
pub mod tags;
#[cfg(test)]
#[allow(unreachable_pub, reason = "`message!` declares public structures")]
mod tests;
mod value;

pub mod add_offsets_to_txn;
pub mod add_partitions_to_txn;
pub mod add_raft_voter;
pub mod allocate_producer_ids;
pub mod alter_client_quotas;
pub mod alter_configs;
pub mod alter_partition;
pub mod alter_partition_reassignments;
pub mod alter_replica_log_dirs;
pub mod alter_share_group_offsets;
pub mod alter_user_scram_credentials;
pub mod api_versions;
pub mod assign_replicas_to_dirs;
pub mod begin_quorum_epoch;
pub mod broker_heartbeat;
pub mod broker_registration;
pub mod consumer_group_describe;
pub mod consumer_group_heartbeat;
pub mod controller_registration;
pub mod create_acls;
pub mod create_delegation_token;
pub mod create_partitions;
pub mod create_topics;
pub mod delete_acls;
pub mod delete_groups;
pub mod delete_records;
pub mod delete_share_group_offsets;
pub mod delete_share_group_state;
pub mod delete_topics;
pub mod describe_acls;
pub mod describe_client_quotas;
pub mod describe_cluster;
pub mod describe_configs;
pub mod describe_delegation_token;
pub mod describe_groups;
pub mod describe_log_dirs;
pub mod describe_producers;
pub mod describe_quorum;
pub mod describe_share_group_offsets;
pub mod describe_topic_partitions;
pub mod describe_transactions;
pub mod describe_user_scram_credentials;
pub mod elect_leaders;
pub mod end_quorum_epoch;
pub mod end_txn;
pub mod envelope;
pub mod expire_delegation_token;
pub mod fetch;
pub mod fetch_snapshot;
pub mod find_coordinator;
pub mod get_telemetry_subscriptions;
pub mod heartbeat;
pub mod incremental_alter_configs;
pub mod init_producer_id;
pub mod initialize_share_group_state;
pub mod join_group;
pub mod leave_group;
pub mod list_config_resources;
pub mod list_groups;
pub mod list_offsets;
pub mod list_partition_reassignments;
pub mod list_transactions;
pub mod metadata;
pub mod offset_commit;
pub mod offset_delete;
pub mod offset_fetch;
pub mod offset_for_leader_epoch;
pub mod produce;
pub mod push_telemetry;
pub mod read_share_group_state;
pub mod read_share_group_state_summary;
pub mod remove_raft_voter;
pub mod renew_delegation_token;
pub mod sasl_authenticate;
pub mod sasl_handshake;
pub mod share_acknowledge;
pub mod share_fetch;
pub mod share_group_describe;
pub mod share_group_heartbeat;
pub mod streams_group_describe;
pub mod streams_group_heartbeat;
pub mod streams_group_topology_description_update;
pub mod sync_group;
pub mod txn_offset_commit;
pub mod unregister_broker;
pub mod unregister_controller;
pub mod update_features;
pub mod update_raft_voter;
pub mod vote;
pub mod write_share_group_state;
pub mod write_txn_markers;

pub use encoder::{Encoder, Piece};
pub use error::{DecodeError, EncodeError, Fault, LocatedFault};
pub use header::{
    RequestHeader, decode_client_id, decode_response_header, encode_request_header,
    encode_response_header,
};
pub use input::Input;
pub use klog_base::TopicId as Uuid;
pub use message::{Fields, Request};
pub use records::Records;
pub use schema::{Api, Field, Schema, StoredRecord, Type, Versions};
pub use secret_bytes::SecretBytes;
pub use tags::UnknownTags;
pub use value::{GetError, Nullable, PutError, Value, Wire};
