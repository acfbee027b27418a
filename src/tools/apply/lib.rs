//! Makes the topics, ACLs, quotas and configs of a cluster match files, and writes such files.
//!
//! A [`Manifest`] is the content of the files. [`compare`] reads the cluster and returns the
//! difference as a [`Plan`], [`validate`] lets the cluster check its steps, [`batches`] orders the
//! work, and [`until_visible`] waits for the result. [`Export`] goes the other way.

pub mod acl_syntax;
mod claims;
mod error;
mod exclusion;
mod export;
mod keys;
mod manifest;
mod plan;
mod requests;
mod risk;
mod state;
mod step;
mod tree;
mod yaml;

pub use error::ApplyError;
pub use exclusion::IdleExclusion;
pub use export::{Export, Omission, Selection, TopicScope};
pub use keys::{meant_for_topic, topic_keys};
pub use manifest::{Manifest, ValueParsers};
pub use plan::Plan;
pub use requests::{Requests, Work, batches, compare, until_visible, validate};
pub use risk::loss;
pub use state::{Unreadable, registry_topics};
pub use step::{Line, Step, Verb};
pub use yaml::{Place, Problem, UnmanagedConfig};

/// In a quota, the name for each user, client or address without a quota of its own.
const DEFAULT: &str = "<default>";
/// In place of a topic's configs: klog leaves them as they are.
const UNMANAGED: &str = "unmanaged";
