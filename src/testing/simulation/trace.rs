//! The events of a run as text, for a person who looks for the cause of a finding.

use std::rc::Rc;

use tracing::Level;

/// The reader of a trace gets the simulated time in ms, and a line of text.
type Reader = dyn Fn(i64, &str);

/// Passes each event of a run to its reader. Without a reader no text is made.
#[derive(Clone, Default)]
pub struct Trace {
    reader: Option<Rc<Reader>>,
    is_detailed: bool,
}

impl Trace {
    pub fn to(reader: impl Fn(i64, &str) + 'static) -> Trace {
        Trace { reader: Some(Rc::new(reader)), is_detailed: false }
    }

    /// Adds the nodes' log lines of the level DEBUG, and the stacks that block at a finding.
    pub fn detailed(self) -> Trace {
        Trace { is_detailed: true, ..self }
    }

    pub(super) fn log_level(&self) -> Level {
        if self.is_detailed { Level::DEBUG } else { Level::INFO }
    }

    pub(super) fn write(&self, now_ms: i64, text: impl FnOnce() -> String) {
        if let Some(reader) = &self.reader {
            reader(now_ms, &text());
        }
    }
}
