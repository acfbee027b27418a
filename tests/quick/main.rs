//! The first tier, `tests/run`: it needs neither a JVM nor root.

mod api_page;
mod architecture;
mod cli;
mod clients;
mod library;
mod manual;
mod metrics;
mod package;
mod schemas;
mod service_user;
mod simulation;
mod tiered;
mod tutorial;
