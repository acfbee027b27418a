//! Share groups (KIP-932) outside of the group coordinator: the share coordinator, which stores the
//! state of records, and the leader's part, which delivers them.
//!
//! Any of the three may run on another broker, also on one of Apache Kafka.

mod dead_letters;
mod leader;
mod losses;
mod outdated;
mod partition;
mod read;
mod state_client;
mod store;
mod upkeep;

pub use self::leader::{SessionFetch, ShareLeader, ShareSession, TopicCreator};
pub use self::partition::{Fetched, SharePartition};
pub use self::state_client::StateClient;
pub use self::store::ShareCoordinator;
