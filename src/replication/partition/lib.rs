//! The replicas on this node: it opens, appends to, flushes, compacts, moves and deletes them as the
//! metadata say, and holds the requests that wait for their records.
//!
//! A partition's lock guards its replica and its log, and is never held over an `.await`; a future
//! log is locked before it. Only the two async locks of `tiering` are held during requests to the
//! bucket. Work that may wait for the disk runs on the blocking pool.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod cleaner;
pub mod close;
mod commit_waits;
mod damaged_segment;
pub mod dir_moves;
mod fetch_plan;
mod fetch_sessions;
mod flush_batcher;
mod future_log;
pub mod local;
mod parked_fetches;
mod partitions;
mod retention;
mod scrub;
mod storage;
mod tiering;
mod unacknowledged;
pub mod upkeep;

pub use self::damaged_segment::DamagedSegment;
pub use self::fetch_plan::{
    FetchPlan, FetchPosition, PartitionKey, PlannedPartition, ReportedOffsets,
};
pub use self::fetch_sessions::{Served, SessionRequest};
pub use self::future_log::FutureLog;
pub use self::local::Partition;
pub use self::parked_fetches::{ParkedFetches, Waiter, WakeOn};
pub use self::partitions::{
    Appended, ControllerRequests, HighWatermarks, Partitions, Replication, RoleChange, Slot,
    TopicLogs, WantedIsr,
};
pub use self::retention::DeletionReport;
pub use self::storage::Storage;
pub use self::tiering::{FolderOwner, RemoteOffset, Tiering};
pub use self::unacknowledged::Unacknowledged;
pub use self::upkeep::SYNC_WHOLE_DIR_AT;
