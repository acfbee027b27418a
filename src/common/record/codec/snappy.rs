//! Snappy in the framing of Java's snappy library (xerial). Also reads raw snappy, which librdkafka
//! sends.

use std::cell::RefCell;

use super::{Codec, CompressError, DecompressError, grow};

/// Start of a xerial stream; two big-endian version numbers follow.
const MAGIC: [u8; 8] = [0x82, b'S', b'N', b'A', b'P', b'P', b'Y', 0];
const VERSIONS: [u8; 8] = [0, 0, 0, 1, 0, 0, 0, 1];
const HEADER_LEN: usize = MAGIC.len() + VERSIONS.len();
/// Uncompressed bytes per block: the default of Java's library.
const BLOCK_LEN: usize = 32 << 10;
/// Maximum compression ratio of snappy (64 bytes from 3). A larger declared size is corrupt.
const MAX_RATIO: usize = 22;

thread_local! {
    static ENCODER: RefCell<snap::raw::Encoder> = RefCell::new(snap::raw::Encoder::new());
}

pub(super) fn compress(input: &[u8], out: &mut Vec<u8>) -> Result<(), CompressError> {
    out.extend_from_slice(&MAGIC);
    out.extend_from_slice(&VERSIONS);
    ENCODER.with_borrow_mut(|encoder| {
        for block in input.chunks(BLOCK_LEN) {
            let length_at = out.len();
            let block_at = length_at + 4;
            out.resize(block_at + snap::raw::max_compress_len(block.len()), 0);
            let written = encoder.compress(block, &mut out[block_at..]).map_err(|_| {
                CompressError::Failed { codec: Codec::Snappy, detail: "block too large" }
            })?;
            out.truncate(block_at + written);
            out[length_at..block_at].copy_from_slice(&(written as u32).to_be_bytes());
        }
        Ok(())
    })
}

pub(super) fn decompress(
    input: &[u8],
    cap: usize,
    out: &mut Vec<u8>,
) -> Result<(), DecompressError> {
    if !input.starts_with(&MAGIC) {
        return block(input, cap, out);
    }
    let mut rest = input;
    while !rest.is_empty() {
        if rest.starts_with(&MAGIC) {
            // Concatenated streams have more headers between their blocks.
            rest = rest.get(HEADER_LEN..).ok_or_else(|| corrupt("incomplete header"))?;
            continue;
        }
        let (length, after) =
            rest.split_first_chunk::<4>().ok_or_else(|| corrupt("incomplete block length"))?;
        let length = u32::from_be_bytes(*length) as usize;
        let (compressed, after) =
            after.split_at_checked(length).ok_or_else(|| corrupt("incomplete block"))?;
        block(compressed, cap, out)?;
        rest = after;
    }
    Ok(())
}

fn block(input: &[u8], cap: usize, out: &mut Vec<u8>) -> Result<(), DecompressError> {
    let declared = snap::raw::decompress_len(input).map_err(|_| corrupt("invalid block header"))?;
    if declared > input.len().saturating_mul(MAX_RATIO) {
        return Err(corrupt("impossible block size"));
    }
    let start = out.len();
    if declared > cap - start {
        return Err(DecompressError::TooLarge { codec: Codec::Snappy, cap });
    }
    if declared == 0 && input.is_empty() {
        return Err(corrupt("empty block"));
    }
    grow(out, declared, cap);
    out.resize(start + declared, 0);
    let made = snap::raw::Decoder::new()
        .decompress(input, &mut out[start..])
        .map_err(|_| corrupt("a block is not snappy"))?;
    out.truncate(start + made);
    Ok(())
}

fn corrupt(detail: &'static str) -> DecompressError {
    DecompressError::Corrupt { codec: Codec::Snappy, detail }
}
