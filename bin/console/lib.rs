//! The parts that klog's commands share: their common options, their connection and their output.
//!
//! [`values`] parses the values of options, [`output`] prints, [`exit`] turns errors and
//! [`omissions`] into messages and exit codes, [`hints`] adds the cluster's options to the commands
//! in them, and [`connect`] connects a client.

pub mod admin_args;
pub mod bucket;
pub mod byte_formats;
pub mod client_args;
pub mod cluster;
pub mod config_keys;
pub mod connect;
pub mod exit;
pub mod hidden;
pub mod hints;
pub mod invocation;
pub mod logging;
pub mod moves;
pub mod named_configs;
pub mod omissions;
pub mod other_tools;
pub mod output;
pub mod producer_args;
pub mod profile;
pub mod reach;
pub mod schemas;
pub mod security;
pub mod selection;
pub mod signals;
pub mod survey;
pub mod tunnel;
pub mod values;
