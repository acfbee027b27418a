//! Copies topics and the offsets of groups between clusters and folders: [`copy`], [`plan`] and
//! [`verify`] each take a [`MirrorJob`].
//!
//! A source reads committed batches, and a target appends them. The target alone knows how far the
//! copy is. So there is one way to recover, from a moved leader as from kill -9: after a
//! [`MirrorError::Transient`], the mirror opens the target again and continues there. It does
//! the same, without the topic, after a failure that concerns one topic.

mod batches;
mod cluster;
mod copy;
mod error;
mod folder;
mod job;
mod offset_map;
mod plan;
mod preflight;
mod retries;
mod schemas;
mod skipped;
mod source;
mod target;
mod topic;
mod verify;

pub use batches::BatchFault;
pub use cluster::{GroupRefusal, RefusedGroups, StateFault, state_topic};
pub use copy::{CopyObserver, PieceCount, copy};
pub use error::{Loss, MirrorError, Step, Transient};
pub use folder::{FolderError, ManifestFault, SegmentFault, incomplete_partitions};
pub use job::{MirrorJob, MirrorNote, OnNote, Place, Side, TopicPattern};
pub use plan::{PlannedChange, PlannedTopic, plan};
pub use schemas::{Registries, SchemaFault};
pub use topic::{Extent, Group, Groups, Partition, Positions, Topic};
pub use verify::{Compared, verify};
