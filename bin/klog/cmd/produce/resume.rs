//! Tells how far an import has come, and how `--skip` continues it.

use anyhow::anyhow;
use klog_console::exit::advise;
use klog_console::output::count;

use super::ledger::Tally;
use super::source::Places;

/// An import that has stopped before its end, outside of a transaction.
pub struct Remainder<'a> {
    pub tally: &'a Tally,
    pub places: &'a Places,
    /// The last line that was sent, skipped, or is no record.
    pub done: u64,
}

impl Remainder<'_> {
    /// The omission for the lines that are not written. Typed lines get no hint.
    pub fn omission(&self, is_typed: bool) -> anyhow::Error {
        let error = anyhow!(self.state());
        let Some(hint) = self.hint().filter(|_| !is_typed) else { return error };
        if self.places.are_files() {
            advise(error, hint)
        } else {
            advise(error, format!("with the same input in the same order, {hint}"))
        }
    }

    fn state(&self) -> String {
        let Tally { delivered, undelivered, doubtful, after_gap, .. } = *self.tally;
        let records = count(delivered, "record");
        let next = self.places.name(self.done + 1);
        if delivered + undelivered == 0 {
            return "nothing was written".to_owned();
        }
        let Some(gap) = self.tally.gap else {
            return format!("{records} written before {next}; the rest of the input was not read");
        };
        let mut parts = vec![format!("{records} delivered, {undelivered} not")];
        if after_gap > 0 {
            let later = count(after_gap, "record");
            parts.push(format!("klog wrote {later} after {}", self.places.name(gap)));
        } else if doubtful == 0 {
            parts.push("no later line was written".to_owned());
        }
        if doubtful > 0 {
            parts.push(format!("{doubtful} of the undelivered may be in the topic all the same"));
        }
        if !self.places.is_finished() {
            parts.push(format!("the rest of the input, from {next} on, was not read"));
        }
        parts.join("; ")
    }

    fn hint(&self) -> Option<String> {
        let Tally { undelivered, doubtful, after_gap, .. } = *self.tally;
        let skip = self.tally.gap.map_or(self.done, |gap| gap - 1);
        let exact = format!("--skip {skip} continues at {}", self.places.name(skip + 1));
        if after_gap == 0 && doubtful == 0 {
            return (skip > 0).then_some(exact);
        }
        let bound = if doubtful > 0 { "up to " } else { "" };
        let repeated = count(after_gap + doubtful, "record");
        let mut hint = format!("{exact}, and writes {bound}{repeated} a second time");
        if after_gap > 0 && !self.places.is_finished() {
            let lost = count(undelivered, "undelivered record");
            hint += &format!("; --skip {} repeats nothing, and leaves out {lost}", self.done);
        }
        Some(hint)
    }
}
