//! The record of a run: its trace with the logs of all processes, its counts, and its finding.

use std::cell::{Cell, RefCell};
use std::fmt::{self, Write as _};
use std::sync::LazyLock;

use klog_os::Instant;
use tracing::field::{Field, Visit};
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::{DefaultGuard, NoSubscriber};
use tracing::{Dispatch, Event, Level, Metadata, Subscriber};

use super::{RarePath, this_run};
use crate::panics::Panic;
use crate::{Counts, Finding, Report, Trace};

pub(super) struct Journal {
    trace: Trace,
    rare_paths: &'static [RarePath],
    started: Instant,
    events: RefCell<Counts>,
    finding: RefCell<Option<Finding>>,
    /// A hash of all turns, packets and log lines.
    digest: Cell<u64>,
}

impl Journal {
    pub(super) fn new(trace: Trace, rare_paths: &'static [RarePath]) -> Journal {
        Journal {
            trace,
            rare_paths,
            started: Instant::now(),
            events: RefCell::default(),
            finding: RefCell::default(),
            digest: Cell::new(0),
        }
    }

    pub(super) fn digest(&self, value: u64) {
        self.digest.set((self.digest.get().rotate_left(5) ^ value).wrapping_mul(0x0100_0000_01b3));
    }

    pub(super) fn is_detailed(&self) -> bool {
        self.trace.log_level() > Level::INFO
    }

    pub(super) fn has_finding(&self) -> bool {
        self.finding.borrow().is_some()
    }

    pub(super) fn panicked(&self, panic: Panic) {
        self.finding.borrow_mut().get_or_insert(Finding::from(panic));
    }

    pub(super) fn report(&self) -> Report {
        let time_ms = now_ms();
        self.trace
            .write(time_ms, || format!("the digest of the run is {:016x}", self.digest.get()));
        Report { time_ms, events: self.events.take(), finding: self.finding.take() }
    }
}

/// The time since the start of the run.
pub(crate) fn now_ms() -> i64 {
    this_run().journal.started.elapsed().as_millis() as i64
}

/// Writes a line of the trace, under the name of the calling machine.
pub(crate) fn note(text: fmt::Arguments<'_>) {
    let run = this_run();
    if let Some(process) = run.scheduler.current_process() {
        run.journal.trace.write(now_ms(), || format!("{}: {text}", process.machine.name));
    }
}

/// Counts an event for the report.
pub(crate) fn reached(event: &'static str) {
    this_run().journal.events.borrow_mut().add(event, 1);
}

/// Ends the run after this turn, with a broken invariant.
pub(crate) fn fail(invariant: &str, detail: String) {
    note(format_args!("{invariant} is broken: {detail}"));
    let finding = Finding { invariant: invariant.to_owned(), detail };
    this_run().journal.finding.borrow_mut().get_or_insert(finding);
}

/// Sends this thread's log to the journal, until the guard is dropped.
pub(super) fn receive_log() -> DefaultGuard {
    // With one subscriber, `tracing` lets the first thread that passes a line decide for all others.
    static SECOND: LazyLock<Dispatch> = LazyLock::new(|| Dispatch::new(NoSubscriber::new()));
    LazyLock::force(&SECOND);
    tracing::subscriber::set_default(Log { level: this_run().journal.trace.log_level() })
}

struct Log {
    level: Level,
}

impl Subscriber for Log {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && *metadata.level() <= self.level
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(self.level.into())
    }

    fn event(&self, event: &Event<'_>) {
        let run = this_run();
        if run.scheduler.current_process().is_none_or(|process| process.has_ended()) {
            return;
        }
        let mut line = Line::default();
        event.record(&mut line);
        let Line { message, fields } = line;
        let level = *event.metadata().level();
        note(format_args!("{level} {message}{fields}"));
        if level > Level::INFO {
            return;
        }
        run.journal.digest(crc32c::crc32c(message.as_bytes()).into());
        if message.starts_with("bug: ") || fields.contains("=bug: ") {
            fail("NoPanic", format!("{message}{fields}"));
        }
        let paths = run.journal.rare_paths.iter();
        paths.filter(|(start, _)| message.starts_with(start)).for_each(|(_, name)| reached(name));
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}

#[derive(Default)]
struct Line {
    message: String,
    fields: String,
}

impl Visit for Line {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        // A string takes any text.
        let _ = match field.name() {
            "message" => write!(self.message, "{value:?}"),
            name => write!(self.fields, " {name}={value:?}"),
        };
    }
}
