//! Moves replicas between the brokers of a cluster, and between the disks of a broker.
//!
//! An [`Inventory`] reads the replicas, a [`MovePlan`] chooses their new brokers, and [`execute`]
//! carries the plan out. Planning is pure. All requests are those of Kafka's protocol.

mod cancel;
mod copied;
mod dirs;
mod error;
mod execute;
mod inventory;
mod plan;
mod removal;
mod solver;
mod throttle;

pub use cancel::{Cancellation, cancel, running_moves};
pub use dirs::{DirMove, DirMoves, plan_dir_moves};
pub use error::{CopyAbandoned, MoveError};
pub use execute::{MoveObserver, execute};
pub use inventory::{Inventory, largest_replicas};
pub use plan::{Move, MovePlan};
pub use removal::Removal;
pub use solver::TooFewBrokers;
pub use throttle::{release_throttles, running as running_brokers};
