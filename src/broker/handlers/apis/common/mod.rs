//! Code that several handlers share.

pub mod acl_filter;
pub mod alter_resource;
pub mod api_error;
pub mod cluster_command;
mod config_effects;
pub mod config_entries;
mod config_rights;
pub mod durable_reply;
pub mod mutation_quota;
pub mod share_groups;
pub mod share_session;
pub mod tokens;
pub mod trash;
