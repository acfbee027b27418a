//! A cluster as the source or the target of a mirror.

mod appender;
mod configs;
mod groups;
mod leaders;
mod reader;
mod sender;
mod share_configs;
mod state;
mod topics;
mod writer;

pub(crate) use appender::Appender;
pub(crate) use configs::Limits;
pub use groups::{GroupRefusal, RefusedGroups};
pub(crate) use reader::Reader;
pub use state::{StateFault, state_topic};
pub(crate) use writer::Writer;
