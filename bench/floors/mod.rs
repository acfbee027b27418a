//! Servers and loops without a broker: what the machine allows.

pub mod bare;
pub mod chain;
pub mod relay;
pub mod sink;
