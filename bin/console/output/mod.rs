//! Output: lists and records on stdout; messages, the log and progress on stderr.

mod human;
mod outcome;
mod partitions;
mod progress;
mod rows;
mod stderr;
mod stdout;
mod table;
mod terminal;

pub use human::{local_time, with_times};
pub use klog_base::{count, size};
pub use outcome::{Outcome, stop_on};
pub use partitions::{Partitions, by_topic, in_short};
pub use progress::Progress;
pub use rows::{Row, Rows, aligned, is_narrow, items, or_dash, set_wide, table_pieces, together};
pub use stderr::{LogWriter, close as close_stderr, message, note, set_quiet};
pub use stdout::Stdout;

/// How records are printed.
#[derive(clap::ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum RecordFormat {
    /// One value per line
    Plain,
    /// One JSON object per line, with all fields
    Json,
    /// Columns that fit the terminal
    Table,
}

/// How lists are printed.
#[derive(clap::ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum ListFormat {
    /// Columns that fit the terminal
    Table,
    /// One JSON object per line
    Json,
    /// Values separated by tabs, without a header
    Plain,
}

/// How lines about single records are printed.
#[derive(clap::ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum LineFormat {
    /// Text
    Plain,
    /// One JSON object per line
    Json,
}
