//! Keeps the old segments of partitions in an object store, and reads them from there.
//!
//! The bucket is the only record of its contents:
//!
//! ```text
//! CLUSTER/cluster.json                                the topics, also those that are not in the bucket
//! CLUSTER/groups/N.json                               committed offsets
//! CLUSTER/bucket.id                                   the id that the cluster's metadata know
//! CLUSTER/writers/NODE.json                           the process that writes with this node id
//! CLUSTER/TOPIC-ID/topic.json                         name, partitions and configs
//! CLUSTER/TOPIC-ID/PARTITION/partition.json           the manifest: the committed segments
//! CLUSTER/TOPIC-ID/PARTITION/OFFSET-ID/index.json     the blocks and aborts of a segment
//! CLUSTER/TOPIC-ID/PARTITION/OFFSET-ID/OFFSET.log     a block: about 4 MiB of whole batches
//! CLUSTER/TOPIC-ID/PARTITION/OFFSET-ID/page.json      older entries of the manifest
//! ```
//!
//! Objects in the folder of a segment or a page never change. A leader's [`Archive`] changes the
//! manifest only by conditional writes, which fence earlier leaders. It needs no runtime, so the
//! simulation drives the same code. A [`Reader`] serves consumers from a bounded cache.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod archive;
mod branches;
pub mod bucket_id;
mod cache;
pub mod catalog;
mod claim;
mod copy;
mod disk;
mod error;
mod folder;
mod manifest;
mod reader;
mod rebuild;
mod recall;
mod segment;
mod store;
#[cfg(test)]
mod tests;
mod verify;

pub use archive::{Archive, ArchiveRules, LocalLog, Retention, Sabotage};
pub use branches::{Branch, Lineage, Stray, Token};
pub use claim::Claim;
pub use disk::BucketDisk;
pub use error::RemoteError;
pub use folder::RemoteFolder;
pub use manifest::{Entry, Limits, Manifest, Pages};
pub use reader::{Reader, RemoteBatches, View};
pub use rebuild::Rebuild;
pub use recall::{Recall, RecallError};
pub use segment::{BLOCK_BYTES, BlockInfo, SegmentIndex, write_segment};
pub use store::{Condition, Listing, Object, Pending, Store, Version, simulate_store};
pub use verify::verify_segment;
