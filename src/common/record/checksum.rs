//! Checks the CRC of a batch of any format in pieces, so that large batches need no memory.

use super::error::BatchError;
use super::header::Prefix;
use super::layout::{ATTRIBUTES_AT, CRC_AT, LEGACY_CRC_AT, MAGIC_AT};

#[derive(Debug)]
pub struct Checksum {
    stored: u32,
    so_far: SoFar,
    /// Number of bytes to skip before the part that the CRC covers.
    skip: usize,
}

#[derive(Debug)]
enum SoFar {
    Castagnoli(u32),
    Ieee(crc32fast::Hasher),
}

impl Checksum {
    /// `head` must contain the first [`HEADER_LEN`](super::HEADER_LEN) bytes of the batch, or all
    /// of a shorter one. Pass the whole batch to [`Checksum::update`], including these bytes.
    ///
    /// # Errors
    /// `Short`, `Magic`, `Length`.
    pub fn of(head: &[u8]) -> Result<Checksum, BatchError> {
        let prefix = Prefix::parse(head)?;
        let (at, covered_from, so_far) = match prefix.magic {
            2 => (CRC_AT, ATTRIBUTES_AT, SoFar::Castagnoli(0)),
            _ => (LEGACY_CRC_AT, MAGIC_AT, SoFar::Ieee(crc32fast::Hasher::new())),
        };
        let Some(stored) = head.get(at..).and_then(|rest| rest.first_chunk::<4>()) else {
            return Err(BatchError::Short { wanted: at + 4, left: head.len() });
        };
        Ok(Checksum { stored: u32::from_be_bytes(*stored), so_far, skip: covered_from })
    }

    pub fn update(&mut self, piece: &[u8]) {
        let skipped = self.skip.min(piece.len());
        self.skip -= skipped;
        let piece = &piece[skipped..];
        match &mut self.so_far {
            SoFar::Castagnoli(crc) => *crc = crc32c::crc32c_append(*crc, piece),
            SoFar::Ieee(hasher) => hasher.update(piece),
        }
    }

    /// Compares the computed CRC with the one in the batch.
    ///
    /// # Errors
    /// `Crc`.
    pub fn finish(self) -> Result<(), BatchError> {
        let computed = match self.so_far {
            SoFar::Castagnoli(crc) => crc,
            SoFar::Ieee(hasher) => hasher.finalize(),
        };
        let stored = self.stored;
        if stored == computed { Ok(()) } else { Err(BatchError::Crc { stored, computed }) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BatchBuilder, BatchOptions, check_crc};

    #[test]
    fn checksum_in_pieces_equals_the_whole() {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        let none: [(&[u8], Option<&[u8]>); 0] = [];
        builder.append(5, Some(b"key"), Some(b"value"), none).unwrap();
        let batch = builder.build().unwrap().to_vec();
        check_crc(&batch).unwrap();
        for pieces in 1..batch.len() {
            let mut sum = Checksum::of(&batch).unwrap();
            batch.chunks(pieces).for_each(|piece| sum.update(piece));
            sum.finish().unwrap();
        }
        for at in ATTRIBUTES_AT..batch.len() {
            let mut bent = batch.clone();
            bent[at] ^= 1;
            let mut sum = Checksum::of(&bent).unwrap();
            sum.update(&bent);
            assert!(matches!(sum.finish(), Err(BatchError::Crc { .. })), "byte {at}");
        }
    }
}
