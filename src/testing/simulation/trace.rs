//! The events of a run as text, for a person who looks for the cause of a finding.

use std::rc::Rc;

/// The reader of a trace gets the simulated time in ms, and a line of text.
type Reader = dyn Fn(i64, &str);

/// Passes each event of a run to its reader. Without a reader no text is made.
#[derive(Clone, Default)]
pub struct Trace(Option<Rc<Reader>>);

impl Trace {
    pub fn to(reader: impl Fn(i64, &str) + 'static) -> Trace {
        Trace(Some(Rc::new(reader)))
    }

    pub(super) fn write(&self, now_ms: i64, text: impl FnOnce() -> String) {
        if let Some(reader) = &self.0 {
            reader(now_ms, &text());
        }
    }
}
