//! The third tier, `tests/run --long`: tests that take long or measure time. They need a quiet machine.
//! `tests/long/run` lists them, together with the long forms of tests of the other tiers.

mod consumer_protocol;
mod failover;
mod kerberos;
mod lost_machine;
mod matrix;
mod mirror;
mod mixed;
mod noisy_neighbours;
mod operators;
mod quorum_failover;
mod schemas;
mod soak;
mod soak_clients;
mod tiered;
mod toolkit;
mod tunnel;
