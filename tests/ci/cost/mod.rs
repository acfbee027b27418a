//! The cost of requests in instructions, system calls and allocations. Measured under valgrind, so
//! a busy machine does not change it.
//!
//! `tests/run --ci cost:: -- --nocapture` prints the costs. The budgets in `budgets` are for the
//! debug binary.

mod budgets;
mod cases;
mod counts;
mod profile;
mod profiled_broker;
mod replication;
mod specs;
