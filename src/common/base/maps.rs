//! Hash maps whose order a simulation can repeat.
//!
//! Outside a simulation they are those of the standard library, with its random keys, which keep
//! clients from choosing names that collide.

use std::cell::Cell;
use std::hash::{BuildHasher, DefaultHasher, Hasher as _, RandomState};

pub type HashMap<K, V> = std::collections::HashMap<K, V, HashKeys>;
pub type HashSet<T> = std::collections::HashSet<T, HashKeys>;

thread_local! {
    /// The seed of the keys, while a simulation runs on this thread.
    static SEED: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Derives the keys of this thread's new maps from `seed`. `None` returns to random keys.
pub fn seed_maps(seed: Option<u64>) {
    SEED.set(seed);
}

/// Whether a simulation runs on this thread.
pub(crate) fn is_seeded() -> bool {
    SEED.get().is_some()
}

/// The keys of a hash function.
#[derive(Clone, Debug)]
pub struct HashKeys(Keys);

#[derive(Clone, Debug)]
enum Keys {
    Random(RandomState),
    Seeded(u64),
}

impl Default for HashKeys {
    fn default() -> HashKeys {
        HashKeys(SEED.get().map_or_else(|| Keys::Random(RandomState::new()), Keys::Seeded))
    }
}

impl BuildHasher for HashKeys {
    type Hasher = DefaultHasher;

    #[inline]
    fn build_hasher(&self) -> DefaultHasher {
        match &self.0 {
            Keys::Random(keys) => keys.build_hasher(),
            Keys::Seeded(seed) => seeded(*seed),
        }
    }
}

#[cold]
fn seeded(seed: u64) -> DefaultHasher {
    let mut hasher = DefaultHasher::new();
    hasher.write_u64(seed);
    hasher
}

#[cfg(test)]
mod tests {
    use super::*;

    fn order(seed: Option<u64>) -> Vec<u32> {
        seed_maps(seed);
        HashSet::from_iter(0..100).into_iter().collect()
    }

    #[test]
    fn seed_decides_the_order_of_a_map() {
        assert_eq!(order(Some(1)), order(Some(1)));
        assert_ne!(order(Some(1)), order(Some(2)));
        assert_ne!(order(None), order(None));
    }
}
