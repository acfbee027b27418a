//! Kafka's four compression codecs. Decompression stops at a given size limit.

use std::ops::RangeInclusive;

mod gzip;
mod lz4;
mod snappy;
mod zstd;

use lz4::HeaderChecksum;

/// Limit for the decompressed records of a batch that is read from a log.
pub const MAX_DECOMPRESSED_BYTES: usize = 1 << 30;

/// Compression codec of a batch.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Codec {
    #[default]
    None,
    Gzip,
    /// Writes the xerial framing of Java clients, and also reads raw snappy, which librdkafka
    /// sends.
    Snappy,
    Lz4,
    Zstd,
}

impl Codec {
    /// All codecs, ordered by id.
    pub const ALL: [Codec; 5] = [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];

    /// `None` for the undefined ids 5 to 7.
    pub fn from_id(id: u8) -> Option<Codec> {
        Codec::ALL.get(usize::from(id)).copied()
    }

    /// The id in the attributes of a batch.
    pub fn id(self) -> u8 {
        match self {
            Codec::None => 0,
            Codec::Gzip => 1,
            Codec::Snappy => 2,
            Codec::Lz4 => 3,
            Codec::Zstd => 4,
        }
    }

    /// The name in `compression.type`.
    pub fn name(self) -> &'static str {
        match self {
            Codec::None => "none",
            Codec::Gzip => "gzip",
            Codec::Snappy => "snappy",
            Codec::Lz4 => "lz4",
            Codec::Zstd => "zstd",
        }
    }

    /// Parses the name. `uncompressed`, which Kafka uses for topics, is `Codec::None` too.
    pub fn parse(name: &str) -> Option<Codec> {
        if name == "uncompressed" {
            return Some(Codec::None);
        }
        Codec::ALL.into_iter().find(|codec| codec.name() == name)
    }

    /// The valid compression levels in Kafka's configuration (KIP-390); `None` for codecs without
    /// levels.
    pub fn levels(self) -> Option<RangeInclusive<i32>> {
        match self {
            Codec::None | Codec::Snappy => None,
            Codec::Gzip => Some(1..=9),
            Codec::Lz4 => Some(1..=17),
            Codec::Zstd => Some(-131_072..=22),
        }
    }
}

impl std::fmt::Display for Codec {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(self.name())
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DecompressError {
    /// The decompressed data exceeds the limit: a decompression bomb, or a limit that is too low.
    #[error("{codec} data exceeds {cap} bytes after decompression")]
    TooLarge {
        codec: Codec,
        /// The limit in bytes.
        cap: usize,
    },
    /// The data is damaged, or was compressed with another codec.
    #[error("broken {codec} data: {detail}")]
    Corrupt { codec: Codec, detail: &'static str },
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CompressError {
    /// The codec does not support this level, see [`Codec::levels`].
    #[error("{codec} does not support level {level}")]
    Level { codec: Codec, level: i32 },
    /// The codec failed, for lack of memory.
    #[error("{codec} failed: {detail}")]
    Failed { codec: Codec, detail: &'static str },
}

/// Compresses `input` and appends the result to `out`.
///
/// `level` is one of [`Codec::levels`], `None` for Kafka's default. LZ4 ignores the level. The
/// codecs' contexts are reused by each thread, so a call allocates little.
///
/// # Errors
/// `Level`, `Failed`.
pub fn compress(
    codec: Codec,
    level: Option<i32>,
    input: &[u8],
    out: &mut Vec<u8>,
) -> Result<(), CompressError> {
    if let Some(level) = level
        && !codec.levels().is_some_and(|levels| levels.contains(&level))
    {
        return Err(CompressError::Level { codec, level });
    }
    match codec {
        Codec::None => out.extend_from_slice(input),
        Codec::Gzip => gzip::compress(level, input, out)?,
        Codec::Snappy => snappy::compress(input, out)?,
        Codec::Lz4 => lz4::compress(input, out)?,
        Codec::Zstd => zstd::compress(level, input, out)?,
    }
    Ok(())
}

/// Decompresses `input` into `out`, which is cleared first. Returns at most `cap` bytes. Memory use
/// follows the real output, not the size stated in a header.
///
/// # Errors
/// `TooLarge` beyond `cap` bytes, or `Corrupt`. The content of `out` is then undefined.
pub fn decompress(
    codec: Codec,
    input: &[u8],
    cap: usize,
    out: &mut Vec<u8>,
) -> Result<(), DecompressError> {
    out.clear();
    match codec {
        Codec::None if input.len() > cap => Err(DecompressError::TooLarge { codec, cap }),
        Codec::None => {
            out.extend_from_slice(input);
            Ok(())
        }
        Codec::Gzip => gzip::decompress(input, cap, out),
        Codec::Snappy => snappy::decompress(input, cap, out),
        Codec::Lz4 => lz4::decompress(input, cap, HeaderChecksum::Checked, out),
        Codec::Zstd => zstd::decompress(input, cap, out),
    }
}

/// Like [`decompress`], for formats 0 and 1: ignores the header checksum of LZ4 frames, which old
/// Kafka versions computed wrongly (KAFKA-3160).
pub fn decompress_legacy(
    codec: Codec,
    input: &[u8],
    cap: usize,
    out: &mut Vec<u8>,
) -> Result<(), DecompressError> {
    match codec {
        Codec::Lz4 => lz4::decompress(input, cap, HeaderChecksum::Ignored, out),
        Codec::None | Codec::Gzip | Codec::Snappy | Codec::Zstd => {
            decompress(codec, input, cap, out)
        }
    }
}

/// Reserves `wanted` more bytes, at least doubling the capacity but not beyond `cap`. With `wanted`
/// 0, reserves any number. Returns the number of bytes that may be written.
fn grow(out: &mut Vec<u8>, wanted: usize, cap: usize) -> usize {
    const LEAST: usize = 16 << 10;
    let (len, capacity) = (out.len(), out.capacity());
    if capacity - len < wanted.max(1) {
        let doubled = capacity.saturating_mul(2).clamp(LEAST, cap.max(LEAST)).min(cap);
        out.reserve_exact(doubled.max(len + wanted) - len);
    }
    (out.capacity() - len).min(cap - len)
}

#[cfg(test)]
#[path = "tests.rs"]
mod tests;
