//! Replicas of a partition in a simulated cluster: brokers with `klog_replica` on simulated disks, a
//! controller with `klog_image`, producers and consumers. Messages get lost, processes and machines
//! die, disks are replaced and restored, and the partition moves. `checker.rs` lists the invariants.

mod checker;
mod comparison;
mod consumer;
mod context;
mod controller;
mod disturbances;
mod follower;
mod leader;
mod machine;
mod messages;
mod metadata;
mod process;
mod producer;
mod settings;
mod world;

pub use checker::{Invariant, Violation};
pub use machine::{TOPIC_ID, partition};
pub use settings::{Sabotage, Settings};
pub use world::World;
