//! The first tier, `tests/run`: it needs neither a JVM nor root.

mod architecture;
mod cli;
mod clients;
mod library;
mod manual;
mod metrics;
mod package;
mod simulation;
