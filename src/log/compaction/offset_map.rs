//! A hash table with the last offset of each key, in bounded memory. It stores 128-bit hashes
//! instead of keys.

use std::hash::{BuildHasher as _, RandomState};

/// A hash and an offset.
pub(crate) const SLOT_BYTES: u64 = 24;

#[derive(Clone, Copy)]
struct Slot {
    hash: (u64, u64),
    /// The offset plus 1; 0 in an empty slot.
    after: i64,
}

/// Last offsets by key.
///
/// Two given keys have the same hash with a probability of 2^-128. The hash function has a random
/// key, so clients cannot construct such a pair.
pub(crate) struct OffsetMap {
    slots: Vec<Slot>,
    most: usize,
    len: usize,
    hashers: (RandomState, RandomState),
}

impl OffsetMap {
    /// Has room for `most` keys, which fill the table up to the load factor `load`.
    pub(crate) fn new(most: usize, load: f64) -> OffsetMap {
        let slots = ((most as f64 / load.clamp(0.01, 0.95)) as usize).max(most) + 1;
        OffsetMap {
            slots: vec![Slot { hash: (0, 0), after: 0 }; slots],
            most: most.max(1),
            len: 0,
            hashers: (RandomState::new(), RandomState::new()),
        }
    }

    /// Sets the last offset of `key`; offsets must ascend. Returns false if there is no room for
    /// another key.
    pub(crate) fn put(&mut self, key: &[u8], offset: i64) -> bool {
        let (at, hash) = self.place(key);
        if self.slots[at].after == 0 {
            if self.len >= self.most {
                return false;
            }
            self.len += 1;
        }
        self.slots[at] = Slot { hash, after: offset + 1 };
        true
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<i64> {
        let slot = self.slots[self.place(key).0];
        (slot.after > 0).then(|| slot.after - 1)
    }

    /// The slot of a key, or the free one where it would go. At least one slot is always free.
    fn place(&self, key: &[u8]) -> (usize, (u64, u64)) {
        let hash = (self.hashers.0.hash_one(key), self.hashers.1.hash_one(key));
        let mut at = (hash.0 % self.slots.len() as u64) as usize;
        while self.slots[at].after != 0 && self.slots[at].hash != hash {
            at = (at + 1) % self.slots.len();
        }
        (at, hash)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offset_map_has_last_offsets_and_refuses_excess_keys() {
        let mut map = OffsetMap::new(100, 0.9);
        for offset in 0..1000i64 {
            assert!(map.put(&(offset % 100).to_be_bytes(), offset));
        }
        assert!(!map.put(b"one more", 1000));
        assert!(map.put(&7i64.to_be_bytes(), 1001));
        for key in 0..100i64 {
            let wanted = if key == 7 { 1001 } else { 900 + key };
            assert_eq!(map.get(&key.to_be_bytes()), Some(wanted));
        }
        assert_eq!(map.get(b"one more"), None);
    }
}
