//! KRaft's state machine in a simulated cluster: nodes crash, pause and lose unsynced writes, the
//! network loses and delays messages, and the voters change. `checker.rs` lists the invariants.

mod ambushes;
mod checker;
mod checks;
mod context;
mod disk;
mod disturbances;
mod node;
mod sabotage;
mod settings;
mod storage;
mod world;

pub use checker::{Invariant, Violation};
pub use settings::{Sabotage, Settings};
pub use world::World;
