//! A cluster on one machine: the ports, configuration files and data directories of its nodes.
//! The caller runs the nodes.

mod error;
mod folder;
mod shared;

pub use error::LayoutError;
pub use folder::{Addresses, config_file, log_dir, prepare, refuse_cluster};
pub use shared::SharedSettings;
