//! The results of changes to several things: one failure does not hide the others.

use serde::Serialize;

use super::{ListFormat, Stdout};
use crate::omissions;
use klog_base::printable_message;

/// Stops a command after a step with several failures. The first failure is the command's error and
/// decides the exit code; the others become omissions.
///
/// # Errors
/// If there is a failure.
pub fn stop_on(failures: Vec<anyhow::Error>) -> anyhow::Result<()> {
    let mut failures = failures.into_iter();
    let first = failures.next();
    failures.for_each(omissions::add);
    first.map_or(Ok(()), Err)
}

/// Prints each success to stdout at once. Failures belong in [`omissions`].
pub struct Outcome {
    dry_run: bool,
    format: ListFormat,
    out: Stdout,
}

#[derive(Serialize)]
struct Change<'a, D> {
    #[serde(flatten)]
    done: &'a D,
    dry_run: bool,
}

impl Outcome {
    /// With `dry_run` each line says what would be done.
    pub fn new(dry_run: bool, format: ListFormat) -> Outcome {
        Outcome { dry_run, format, out: Stdout::of(format) }
    }

    /// Prints a success: `would delete topic t`, `deleted topic t`, or `done` as JSON.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub fn done(&mut self, done: impl Serialize, would: String, did: String) -> anyhow::Result<()> {
        let line = match self.format {
            ListFormat::Json => {
                serde_json::to_string(&Change { done: &done, dry_run: self.dry_run })?
            }
            ListFormat::Table | ListFormat::Plain if self.dry_run => {
                printable_message(&format!("would {would}"))
            }
            ListFormat::Table | ListFormat::Plain => printable_message(&did),
        };
        self.out.print(line + "\n")
    }
}
