//! A schema registry with Confluent's REST API, and the client of any such registry.
//!
//! The topic `_schemas` holds the registry's [`records`], and `state` replays them. [`api`]
//! answers a request from one state, and says which records the request needs. [`Registry`] runs
//! on every node: it reads the topic up to its end before each answer, and appends only if no other
//! node has appended since.

mod annotations;
pub mod api;
pub mod client;
mod definition;
mod imports;
pub mod records;
mod service;
mod settings;
mod state;
mod words;

pub use self::definition::{Definition, Reference};
pub use self::imports::{context_of, qualified};
pub use self::service::{Registry, Store, StoreError, TopicEnd};
pub use self::settings::{Level, Mode};
pub use self::state::State;

/// The default topic of the registry. Only partition 0 is used.
pub const TOPIC: &str = "_schemas";
/// The largest batch in the topic, and the largest request. JSON's escapes lengthen a schema.
pub const MAX_RECORD_BYTES: usize = 3 * klog_schema::limits::MAX_SCHEMA_BYTES;
