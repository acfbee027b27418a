//! The metadata store: it makes decisions about the cluster's metadata durable, in one
//! order for all nodes. A caller passes a [`Command`] to [`MetadataStore::submit`]. `image` decides
//! on the newest image; the store commits the records, publishes the new image, and then answers.
//! [`ControllerStore`] is a node of the quorum. [`Observer`] follows the controllers of a cluster.
//!
//! The store makes no decisions itself, and never loses a change that it acknowledged.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod controller_store;
mod first_users;
mod format;
mod join;
mod load;
mod memory;
mod metadata_log;
mod observer;
mod peers;
mod published;
mod replay;
mod snapshot;
mod start_error;
mod survey;
mod survivor;

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use tokio::sync::watch;

pub use controller_store::{Arrival, ControllerStore, QuorumSettings, QuorumView, ReplicaView};
pub use first_users::{FirstUsersError, add_first_users};
pub use format::{NewNode, format, format_with};
pub use join::{JoinError, JoinLinks, JoinableCluster, find_cluster};
pub use memory::{Memory, copy_of, has_no_metadata, is_rejoining, set_copy_of};
pub use observer::{
    ControllerError, ControllerLink, ControllerRequest, Observer, ObserverSettings, find_cluster_id,
};
pub use replay::ApplyError;
pub use snapshot::{SnapshotError, SnapshotId};
pub use start_error::StartError;
pub use survey::{CONTROLLERS, Heard, KnownNode, NodeFacts, Surveyed, survey, survey_as_active};
pub use survivor::{Survivor, SurvivorError};

use klog_base::{ErrorCode, Offset, PartitionIndex, TopicId, TopicName, TopicPartition};
use klog_image::{Answer, Command, Image, Refused};
use published::Published;

/// The future answer to a submitted command.
pub type Submitted = Pin<Box<dyn Future<Output = Result<Answer, SubmitError>> + Send>>;

/// The reason why a command was not committed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum SubmitError {
    /// The command was refused.
    #[error(transparent)]
    Refused(#[from] Refused),
    /// The disk is full or failed. After a failure nothing can be committed until a restart.
    #[error("cannot write the metadata: {0}")]
    Failed(Arc<str>),
    #[error("the broker is stopping")]
    Stopped,
}

impl SubmitError {
    /// The error code for a response.
    pub fn code(&self) -> ErrorCode {
        match self {
            SubmitError::Refused(refused) => refused.code,
            SubmitError::Failed(_) => ErrorCode::KafkaStorageError,
            SubmitError::Stopped => ErrorCode::BrokerNotAvailable,
        }
    }
}

/// A leader does not answer a fetch with its own id.
const TWIN: &str = "another node has this node.id: the active controller; stop this one, or give it a new id and directory";

/// The topic of the metadata log.
pub const METADATA_TOPIC: &str = "__cluster_metadata";

/// The partition of the metadata log.
pub fn metadata_partition() -> TopicPartition {
    let topic = TopicName::new(METADATA_TOPIC).expect("a valid name");
    TopicPartition { topic, partition: PartitionIndex::ZERO }
}

/// The state of the quorum.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Status {
    pub leader_id: i32,
    /// The id of the log directory with the leader's metadata log.
    pub leader_directory_id: TopicId,
    pub leader_epoch: i32,
    /// The offset up to which the metadata log is committed.
    pub high_watermark: i64,
    /// 1 if the set of voters can change, else 0.
    pub kraft_version: i16,
    /// The time of this state, in ms.
    pub at_ms: i64,
}

/// A store for the cluster's metadata.
pub trait MetadataStore: Send + Sync + std::fmt::Debug {
    fn published(&self) -> &Published;

    fn image(&self) -> Arc<Image> {
        self.published().applied.load().image.clone()
    }

    /// Whether the image has all records that were committed when this node started.
    fn is_current(&self) -> bool;

    /// Changes whenever an image is published. The value counts them.
    fn changes(&self) -> watch::Receiver<u64> {
        self.published().changes.subscribe()
    }

    /// Decides on a command and commits the decision. Afterwards [`MetadataStore::image`] returns an
    /// image that contains it.
    fn submit(&self, command: Command) -> Submitted;

    /// The state of the quorum.
    fn status(&self) -> Status;

    /// The end of the log that the image contains.
    fn applied(&self) -> Offset {
        Offset::new(self.published().applied.load().end)
    }

    /// The connection to the active controller; `None` for a node that is alone.
    fn controller(&self) -> Option<Arc<ControllerLink>>;
}
