//! A value for each offset, kept once for each run of offsets with the same value.

use std::collections::BTreeMap;

/// By first offset: the last offset and the value. Neighbours have different values.
#[derive(Clone, Debug)]
pub(crate) struct Runs<T>(BTreeMap<i64, (i64, T)>);

impl<T> Default for Runs<T> {
    fn default() -> Runs<T> {
        Runs(BTreeMap::new())
    }
}

impl<T: Clone + PartialEq> Runs<T> {
    /// Each run's first offset, last offset and value.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = (i64, i64, &T)> {
        self.0.iter().map(|(first, (last, value))| (*first, *last, value))
    }

    /// The parts of runs between two offsets, inclusive.
    pub(crate) fn within(&self, first: i64, last: i64) -> impl Iterator<Item = (i64, i64, &T)> {
        let from = self.0.range(..=first).next_back().map_or(first, |(from, _)| *from);
        let runs = self.0.range(from..).take_while(move |(from, _)| **from <= last);
        runs.map(move |(from, (to, value))| (first.max(*from), last.min(*to), value))
            .filter(|(from, to, _)| from <= to)
    }

    pub(crate) fn remove_first(&mut self) {
        self.0.pop_first();
    }

    /// Gives each offset between these two, inclusive, a value that depends on its old one.
    pub(crate) fn update(&mut self, first: i64, last: i64, new: impl Fn(Option<&T>) -> T) {
        let (mut parts, mut next) = (Vec::new(), first);
        for (from, to, value) in self.within(first, last) {
            parts.extend((next < from).then(|| (next, from - 1, new(None))));
            parts.push((from, to, new(Some(value))));
            next = to + 1;
        }
        parts.extend((next <= last).then(|| (next, last, new(None))));
        parts.into_iter().for_each(|(from, to, value)| self.set(from, to, value));
    }

    /// Gives all offsets between these two, inclusive, one value.
    pub(crate) fn set(&mut self, mut first: i64, mut last: i64, value: T) {
        self.split(first);
        self.split(last + 1);
        while let Some((from, _)) = self.0.range(first..=last).next() {
            let from = *from;
            self.0.remove(&from);
        }
        if let Some((from, (to, before))) = self.0.range(..first).next_back()
            && *to + 1 == first
            && *before == value
        {
            first = *from;
        }
        if self.0.get(&(last + 1)).is_some_and(|(_, after)| *after == value) {
            last = self.0.remove(&(last + 1)).map_or(last, |(to, _)| to);
        }
        self.0.insert(first, (last, value));
    }

    /// Lets a run begin at this offset, if one has it.
    fn split(&mut self, at: i64) {
        if let Some((_, (to, value))) = self.0.range_mut(..at).next_back()
            && *to >= at
        {
            let rest = (std::mem::replace(to, at - 1), value.clone());
            self.0.insert(at, rest);
        }
    }
}
