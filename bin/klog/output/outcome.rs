//! The results of changes to several things: one failure does not hide the others.

use serde::Serialize;

use super::{ListFormat, Stdout};
use crate::exit;
use klog_base::printable_message;

/// Failures, collected while the command continues.
#[derive(Default)]
pub struct Failures(Vec<anyhow::Error>);

impl Failures {
    /// Adds a failure.
    pub fn add(&mut self, error: anyhow::Error) {
        self.0.push(error);
    }

    /// Reports all failures. The last one becomes the command's error.
    ///
    /// # Errors
    /// The last failure.
    pub fn finish(mut self) -> anyhow::Result<()> {
        let Some(last) = self.0.pop() else { return Ok(()) };
        for failure in &self.0 {
            exit::report(failure);
        }
        Err(last)
    }
}

/// Prints each success to stdout at once, and collects the failures.
pub struct Outcome {
    dry_run: bool,
    format: ListFormat,
    out: Stdout,
    failures: Failures,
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
        Outcome { dry_run, format, out: Stdout::of(format), failures: Failures::default() }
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
        self.out.buffer().extend_from_slice(line.as_bytes());
        self.out.buffer().push(b'\n');
        self.out.flush()
    }

    /// Adds a failure.
    pub fn failed(&mut self, error: anyhow::Error) {
        self.failures.add(error);
    }

    /// Reports all failures. The last one becomes the command's error.
    ///
    /// # Errors
    /// The last failure.
    pub fn finish(self) -> anyhow::Result<()> {
        self.failures.finish()
    }
}
