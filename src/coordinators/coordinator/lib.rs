//! Coordinates groups and transactions. Each coordinator keeps its state in a compacted topic, and
//! serves the ids of the partitions that this broker leads. [`loader`] loads that state,
//! [`led_partitions`] holds it, [`leadership`] appends to it, and the state machines of `group` and
//! `txn` decide. On a single node, [`migration`] first moves ids that are in the wrong partition.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod groups;
mod id_partitioner;
mod leadership;
mod led_partitions;
mod loader;
mod migration;
mod producer_ids;
mod shares;
mod topic;
mod txns;

pub use self::groups::{
    CommittedInGroup, GroupCoordinator, GroupDescription, OffsetCommit, OffsetsTransaction,
    Outcomes, PendingChange, copy_text, existing_partition,
};
pub use self::leadership::{Durable, TxnRefusal, begin_verification, until_durable};
pub use self::loader::Loader;
pub use self::producer_ids::ProducerIds;
pub use self::shares::{
    Fetched, SessionFetch, ShareCoordinator, ShareLeader, SharePartition, ShareSession,
    StateClient, TopicCreator,
};
pub use self::topic::CoordinatorTopic;
pub use self::txns::{
    Admission, InTransaction, ListedTransaction, Marker, MarkerWriter, PendingAdmission,
    TransactionCoordinator, TransactionFilter,
};
