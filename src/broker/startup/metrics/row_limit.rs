//! Limits the number of metric rows, so that pages stay small with any number of topics and groups.

use std::hash::Hash;

use klog_base::HashSet;

/// The label of the row that sums up all other keys. No topic can have this name.
pub(crate) const OTHERS: &str = "(other)";

/// The keys that have a row of their own. A key keeps its row as long as it exists, so that series
/// do not come and go with their size.
#[derive(Debug)]
pub(crate) struct RowLimit<K> {
    max: usize,
    keys: HashSet<K>,
}

impl<K: Clone + Eq + Hash + Ord> RowLimit<K> {
    /// Allows `max` rows.
    pub(crate) fn new(max: usize) -> RowLimit<K> {
        RowLimit { max, keys: HashSet::default() }
    }

    /// Updates the rows for the `existing` keys, each with its weight. Free rows go to the heaviest
    /// keys without one.
    pub(crate) fn choose<'a>(&mut self, existing: impl Iterator<Item = (&'a K, u64)>)
    where
        K: 'a,
    {
        let mut kept = HashSet::with_capacity_and_hasher(self.keys.len(), Default::default());
        let mut new = Vec::new();
        for (key, weight) in existing {
            match self.keys.take(key) {
                Some(key) => drop(kept.insert(key)),
                None => new.push((std::cmp::Reverse(weight), key)),
            }
        }
        let free = self.max.saturating_sub(kept.len());
        if new.len() > free && free > 0 {
            new.select_nth_unstable(free - 1);
        }
        kept.extend(new.into_iter().take(free).map(|(_, key)| key.clone()));
        self.keys = kept;
    }

    /// Whether the key has a row of its own.
    pub(crate) fn has_row(&self, key: &K) -> bool {
        self.keys.contains(key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn heaviest_keys_get_rows_and_keep_them() {
        let mut rows = RowLimit::new(2);
        let with_row = |rows: &RowLimit<char>| ['a', 'b', 'c', 'd'].map(|key| rows.has_row(&key));
        rows.choose([(&'a', 1), (&'b', 3), (&'c', 2)].into_iter());
        assert_eq!(with_row(&rows), [false, true, true, false]);
        rows.choose([(&'a', 9), (&'b', 0), (&'c', 0), (&'d', 8)].into_iter());
        assert_eq!(with_row(&rows), [false, true, true, false], "no row is free");
        rows.choose([(&'a', 9), (&'c', 0), (&'d', 8)].into_iter());
        assert_eq!(with_row(&rows), [true, false, true, false]);
        let mut none = RowLimit::new(0);
        none.choose([(&'a', 1)].into_iter());
        assert!(!none.has_row(&'a'));
    }
}
