//! One module per command; `dump-segment` is a crate of its own.

pub mod acls;
pub mod apply;
pub mod cluster;
pub mod completions;
pub mod consume;
pub mod doctor;
pub mod export;
pub mod groups;
pub mod help;
pub mod init;
pub mod man;
pub mod mirror;
pub mod perf_test;
pub mod produce;
pub mod profiles;
pub mod quotas;
pub mod schemas;
pub mod serve;
pub mod simulate;
pub mod tokens;
pub mod top;
pub mod topics;
pub mod transactions;
pub mod users;
