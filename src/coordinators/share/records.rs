//! Kafka's records in `__share_group_state`.

use bytes::Bytes;
use bytestring::ByteString;

use super::state::{ShareKey, ShareState, StateRange, StateUpdate};
use klog_base::{Cursor, CursorError};
use klog_wire::{DecodeError, EncodeError, Fields, StoredRecord, Uuid, message};

message! {
    ShareSnapshotKey {
        group_id: ByteString, [0..=0];
        topic_id: Uuid, [0..=0];
        partition: i32, [0..=0];
    }

    ShareSnapshotValue {
        snapshot_epoch: i32, [0..];
        state_epoch: i32, [0..];
        leader_epoch: i32, [0..];
        start_offset: i64, [0..];
        create_timestamp: i64, [0..];
        write_timestamp: i64, [0..];
        state_batches: Vec<StateBatch>, [0..];
        delivery_complete_count: i32, [0..], tag 0 [0..], default -1;
    }

    StateBatch {
        first_offset: i64, [0..];
        last_offset: i64, [0..];
        delivery_state: i8, [0..];
        delivery_count: i16, [0..];
    }

    ShareUpdateKey {
        group_id: ByteString, [0..=0];
        topic_id: Uuid, [0..=0];
        partition: i32, [0..=0];
    }

    ShareUpdateValue {
        snapshot_epoch: i32, [0..];
        leader_epoch: i32, [0..];
        start_offset: i64, [0..];
        state_batches: Vec<StateBatch>, [0..];
        delivery_complete_count: i32, [0..], tag 0 [0..], default -1;
    }
}

const SNAPSHOT: i16 = 0;
const UPDATE: i16 = 1;

#[derive(Debug, thiserror::Error)]
pub enum StateRecordError {
    #[error("unknown type {0} of a record, or unknown version of its value")]
    Unknown(i16),
    #[error(transparent)]
    Cursor(#[from] CursorError),
    #[error(transparent)]
    Decode(#[from] DecodeError),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StateRecord {
    /// Replaces the state. Times are in ms since 1970.
    Snapshot {
        epoch: i32,
        state: ShareState,
        created_at: i64,
        written_at: i64,
    },
    Update {
        snapshot_epoch: i32,
        leader_epoch: i32,
        update: StateUpdate,
    },
    Tombstone,
}

impl StateRecord {
    /// # Errors
    /// See [`StateRecordError`].
    pub fn decode(
        key: Bytes,
        value: Option<Bytes>,
    ) -> Result<(ShareKey, StateRecord), StateRecordError> {
        let mut key = Cursor::new(key);
        let kind = key.i16()?;
        // Both types have the same key.
        let key = ShareSnapshotKey::decode_body(0, false, key.rest().clone())?;
        let (group, topic_id, partition) =
            (ByteString::from(&*key.group_id), key.topic_id, key.partition);
        let key = ShareKey { group, topic_id, partition };
        let Some(mut value) = value.map(Cursor::new) else {
            return Ok((key, StateRecord::Tombstone));
        };
        let record = match (kind, value.i16()?) {
            (SNAPSHOT, 0) => {
                let it = ShareSnapshotValue::decode_body(0, true, value.rest().clone())?;
                let state = ShareState {
                    state_epoch: it.state_epoch,
                    leader_epoch: it.leader_epoch,
                    start: it.start_offset,
                    complete: it.delivery_complete_count,
                    ranges: it.state_batches.iter().map(StateRange::from).collect(),
                };
                let (created_at, written_at) = (it.create_timestamp, it.write_timestamp);
                StateRecord::Snapshot { epoch: it.snapshot_epoch, state, created_at, written_at }
            }
            (UPDATE, 0) => {
                let it = ShareUpdateValue::decode_body(0, true, value.rest().clone())?;
                let update = StateUpdate {
                    start: it.start_offset,
                    complete: it.delivery_complete_count,
                    ranges: it.state_batches.iter().map(StateRange::from).collect(),
                };
                let (snapshot_epoch, leader_epoch) = (it.snapshot_epoch, it.leader_epoch);
                StateRecord::Update { snapshot_epoch, leader_epoch, update }
            }
            _ => return Err(StateRecordError::Unknown(kind)),
        };
        Ok((key, record))
    }

    /// Returns key and value.
    ///
    /// # Errors
    /// The group's id is too long.
    pub fn encode(&self, key: &ShareKey) -> Result<(Bytes, Option<Bytes>), EncodeError> {
        let (kind, value) = match self {
            StateRecord::Snapshot { epoch, state, created_at, written_at } => {
                let value = ShareSnapshotValue {
                    snapshot_epoch: *epoch,
                    state_epoch: state.state_epoch,
                    leader_epoch: state.leader_epoch,
                    start_offset: state.start,
                    create_timestamp: *created_at,
                    write_timestamp: *written_at,
                    state_batches: state.ranges.iter().map(StateBatch::from).collect(),
                    delivery_complete_count: state.complete,
                    ..Default::default()
                };
                (SNAPSHOT, Some(StoredRecord::first_value(&value)?))
            }
            StateRecord::Update { snapshot_epoch, leader_epoch, update } => {
                let value = ShareUpdateValue {
                    snapshot_epoch: *snapshot_epoch,
                    leader_epoch: *leader_epoch,
                    start_offset: update.start,
                    state_batches: update.ranges.iter().map(StateBatch::from).collect(),
                    delivery_complete_count: update.complete,
                    ..Default::default()
                };
                (UPDATE, Some(StoredRecord::first_value(&value)?))
            }
            StateRecord::Tombstone => (SNAPSHOT, None),
        };
        let ShareKey { group, topic_id, partition } = key.clone();
        let key = ShareSnapshotKey { group_id: group, topic_id, partition, ..Default::default() };
        Ok((StoredRecord::key(kind, &key)?, value))
    }
}

/// Converts to and from the structures that have a [`StateRange`] in records and requests.
macro_rules! state_batches {
    ($($batch:ty),*) => {$(
        impl From<&$batch> for StateRange {
            fn from(it: &$batch) -> StateRange {
                let (state, deliveries) = (it.delivery_state, it.delivery_count);
                StateRange { first: it.first_offset, last: it.last_offset, state, deliveries }
            }
        }

        impl From<&StateRange> for $batch {
            fn from(it: &StateRange) -> Self {
                Self {
                    first_offset: it.first,
                    last_offset: it.last,
                    delivery_state: it.state,
                    delivery_count: it.deliveries,
                    ..Default::default()
                }
            }
        }
    )*};
}

state_batches!(
    StateBatch,
    klog_wire::read_share_group_state::StateBatch,
    klog_wire::write_share_group_state::StateBatch
);

/// The schemas of both types, for tools that show records.
pub fn stored() -> Vec<StoredRecord> {
    let of = |kind, key, value| StoredRecord { kind, key, value, newest: 0, flexible_from: 0 };
    vec![
        of(SNAPSHOT, ShareSnapshotKey::SCHEMA, ShareSnapshotValue::SCHEMA),
        of(UPDATE, ShareUpdateKey::SCHEMA, ShareUpdateValue::SCHEMA),
    ]
}
