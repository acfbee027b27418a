//! Three replicas of a tiered partition with their bucket. The store delays requests, fails them,
//! loses its answers and applies writes long after their writers gave up. Leaders are replaced,
//! also uncleanly, and continue to write until they learn of it.
//!
//! The logs, the uploads and the changes of the manifest are those of the broker. Replication is a
//! plain copy.

mod checker;
mod replica;
mod store;
mod world;

pub use klog_remote::Sabotage;
pub(crate) use store::SimStore;
pub use world::World;
