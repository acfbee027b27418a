//! A stable sort that adds little code for each type.
//!
//! The standard library's sorts add 5 to 10 KiB of machine code for each type and closure. Here all
//! types share one, at the price of two allocations and of a call per comparison.

use std::cmp::Ordering;

/// Stable sorts for all that is off the path of a record.
pub trait Order<T> {
    fn order_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    fn order_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.order_by(|a, b| key(a).cmp(&key(b)));
    }

    fn order(&mut self)
    where
        T: Ord,
    {
        self.order_by(T::cmp);
    }
}

impl<T> Order<T> for [T] {
    fn order_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        for (at, other) in swaps(self.len(), &mut |a, b| compare(&self[a], &self[b])) {
            self.swap(at, other);
        }
    }
}

/// The swaps that sort `len` items, which `compare` knows by their places.
fn swaps(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    let mut sources = Vec::from_iter(0..len);
    sources.sort_by(|a, b| compare(*a, *b));
    let mut swaps = Vec::new();
    for first in 0..len {
        let mut at = first;
        // Follows a cycle of the permutation, and marks its places as done.
        while sources[at] != at {
            let source = std::mem::replace(&mut sources[at], at);
            if source != first {
                swaps.push((at, source));
                at = source;
            }
        }
    }
    swaps
}

#[cfg(test)]
mod tests {
    use super::Order as _;

    #[test]
    fn order_is_that_of_a_stable_sort() {
        for digits in 0..4_u32.pow(6) {
            let mut items = Vec::from_iter((0..6).map(|at| ((digits >> (2 * at)) & 3, at)));
            let mut sorted = items.clone();
            sorted.sort_by_key(|(key, _)| *key);
            items.order_by_key(|(key, _)| *key);
            assert_eq!(items, sorted);
        }
    }
}
