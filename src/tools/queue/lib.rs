//! Works off a share group as a queue. A [`ShareMember`] holds the records that the group gives it,
//! and a [`Worker`] runs a shell command for each of them. [`configs`] prepares a new group.

pub mod configs;
mod error;
mod job;
mod share_group;
mod share_member;
mod worker;

pub use error::QueueError;
pub use share_group::GroupStart;
pub use share_member::{MemberOptions, POLL, ShareMember, Tally};
pub use worker::{Worker, WorkerHost};
