//! The values of records.

use std::sync::Arc;

use bytes::Bytes;

/// Size of the random data, which repeats. A batch is smaller, so compression does not find
/// repetitions.
const POOL_BYTES: usize = 1 << 20;
/// The most distinct values.
const MAX_VALUES: usize = 1 << 16;

/// The values of a load's records.
#[derive(Clone, Debug)]
pub enum Payload {
    /// This many random bytes in each record. No codec can compress them.
    Random(usize),
    /// These values in turn.
    Lines(Arc<[Bytes]>),
}

impl Payload {
    /// The lines of a text; `None` for an empty text.
    pub fn lines(text: &Bytes) -> Option<Payload> {
        let ended = text.strip_suffix(b"\n").unwrap_or(text);
        if ended.is_empty() {
            return None;
        }
        let lines = ended.split(|byte| *byte == b'\n').map(|line| text.slice_ref(line));
        Some(Payload::Lines(lines.collect()))
    }

    /// Starts with the first value.
    pub(super) fn values(&self) -> Values {
        match self {
            Payload::Random(size) => {
                let count = (POOL_BYTES / (*size).max(1)).clamp(1, MAX_VALUES);
                let mut pool = vec![0; count * size];
                // Without entropy, which Linux has soon after booting, all bytes are zero.
                let _ = getrandom::fill(&mut pool);
                let pool = Bytes::from(pool);
                let values = (0..count).map(|at| pool.slice(at * size..(at + 1) * size)).collect();
                Values { values, next: 0 }
            }
            Payload::Lines(lines) => Values { values: lines.clone(), next: 0 },
        }
    }
}

/// The values of one producer.
pub(super) struct Values {
    values: Arc<[Bytes]>,
    next: usize,
}

impl Values {
    pub(super) fn next(&mut self) -> Bytes {
        let value = self.values[self.next].clone();
        self.next = if self.next + 1 == self.values.len() { 0 } else { self.next + 1 };
        value
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_repeat_in_order() {
        let mut values = Payload::lines(&"a\n\nb\n".into()).expect("lines").values();
        let sent: Vec<Bytes> = (0..4).map(|_| values.next()).collect();
        assert_eq!(sent, ["a", "", "b", "a"]);
        assert!(Payload::lines(&Bytes::new()).is_none());
    }

    #[test]
    fn random_values_do_not_compress() {
        for size in [0, 1, 100, 3 << 20] {
            let mut values = Payload::Random(size).values();
            assert_eq!([values.next().len(), values.next().len()], [size, size]);
        }
        let mut values = Payload::Random(1000).values();
        let batch: Vec<u8> = (0..100).flat_map(|_| values.next()).collect();
        assert!(zstd::bulk::compress(&batch, 3).expect("it compresses").len() > batch.len());
    }
}
