//! The number of events in a run. Tests and people see there what a run has covered.

use std::collections::BTreeMap;

/// Events by name, such as `power cuts`, and how often each has happened.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Counts(BTreeMap<&'static str, u64>);

impl Counts {
    pub fn add(&mut self, event: &'static str, times: u64) {
        if times > 0 {
            *self.0.entry(event).or_default() += times;
        }
    }

    pub fn add_all(&mut self, other: &Counts) {
        other.iter().for_each(|(event, times)| self.add(event, times));
    }

    pub fn has(&self, event: &str) -> bool {
        self.0.contains_key(event)
    }

    /// All events that have happened, in the order of their names.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.0.iter().map(|(event, times)| (*event, *times))
    }
}
