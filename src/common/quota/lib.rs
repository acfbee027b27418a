//! Client quotas, by Kafka's rules: which one applies to a client ([`QuotaLimits`]), and how
//! long a client pauses that has exceeded it ([`SampledRate`], [`TokenBucket`]). Pure: the time is an
//! argument.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod entity;
mod key;
mod limits;
mod rate;
mod token_bucket;

pub use entity::{EntityType, InvalidEntity, Part, QuotaEntity};
pub use key::QuotaKey;
pub use limits::{ClientLimit, QuotaLimits};
pub use rate::{SampledRate, Windows};
pub use token_bucket::TokenBucket;
