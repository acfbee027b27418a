//! Parsers of property values. Each returns a description of valid values as its error.

use std::time::Duration;

use super::{Acks, AddressFamily, Compression, Isolation, OffsetReset};
use klog_base::iso_duration;

/// A description of valid values, to follow "must be".
pub(crate) type Expected = &'static str;

pub(super) fn boolean(text: &str) -> Result<bool, Expected> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "t" | "1" => Ok(true),
        "false" | "f" | "0" => Ok(false),
        _ => Err("true or false"),
    }
}

/// Milliseconds, not negative.
pub(super) fn millis(text: &str) -> Result<Duration, Expected> {
    let wanted = "a number of milliseconds";
    // librdkafka accepts fractions for linger.ms.
    let number: f64 = text.parse().map_err(|_| wanted)?;
    if !(0.0..=9.0e15).contains(&number) {
        return Err(wanted);
    }
    Ok(Duration::from_micros((number * 1000.0) as u64))
}

/// Milliseconds. A negative number means "never", as in Java, which is a hundred years here.
pub(super) fn millis_or_never(text: &str) -> Result<Duration, Expected> {
    match text.parse::<i64>() {
        Ok(..0) => Ok(Duration::from_secs(100 * 365 * 86_400)),
        _ => millis(text),
    }
}

/// Milliseconds that are sent to the broker as an int32, greater than 0.
pub(super) fn timeout(text: &str) -> Result<Duration, Expected> {
    match text.parse::<i32>() {
        Ok(number) if number > 0 => Ok(Duration::from_millis(number as u64)),
        _ => Err("a number of milliseconds, 1 to 2147483647"),
    }
}

pub(super) fn named(text: &str) -> Result<String, Expected> {
    if text.is_empty() { Err("a name") } else { Ok(text.to_owned()) }
}

pub(super) fn bytes(text: &str) -> Result<usize, Expected> {
    let wanted = "a number of bytes, 1 to 2147483647";
    match text.parse::<i32>() {
        Ok(number) if number > 0 => Ok(number as usize),
        _ => Err(wanted),
    }
}

/// Bytes. 0 and −1 mean the system's default.
pub(super) fn optional_bytes(text: &str) -> Result<Option<usize>, Expected> {
    match text {
        "-1" | "0" => Ok(None),
        other => bytes(other).map(Some),
    }
}

pub(super) fn kibibytes(text: &str) -> Result<usize, Expected> {
    bytes(text).map(|n| n * 1024).map_err(|_| "a number of KiB, 1 to 2147483647")
}

pub(super) fn count(text: &str) -> Result<usize, Expected> {
    bytes(text).map_err(|_| "a number, 1 to 2147483647")
}

pub(super) fn count_or_zero(text: &str) -> Result<u32, Expected> {
    text.parse::<i32>().ok().and_then(|n| u32::try_from(n).ok()).ok_or("a number from 0")
}

pub(super) fn count_or_none(text: &str) -> Result<usize, Expected> {
    count_or_zero(text).map(|n| n as usize)
}

pub(super) fn i32_from_zero(text: &str) -> Result<i32, Expected> {
    text.parse::<i32>().ok().filter(|n| *n >= 0).ok_or("a number, 0 to 2147483647")
}

/// Bytes of memory, more than 2 GiB allowed.
pub(super) fn memory(text: &str) -> Result<usize, Expected> {
    let bytes = text.parse::<i64>().ok().filter(|n| *n > 0).and_then(|n| usize::try_from(n).ok());
    bytes.ok_or("a number of bytes, at least 1")
}

pub(super) fn family(text: &str) -> Result<AddressFamily, Expected> {
    match text {
        "any" => Ok(AddressFamily::Any),
        "v4" => Ok(AddressFamily::V4),
        "v6" => Ok(AddressFamily::V6),
        _ => Err("any, v4 or v6"),
    }
}

pub(super) fn acks(text: &str) -> Result<Acks, Expected> {
    match text {
        "0" => Ok(Acks::None),
        "1" => Ok(Acks::Leader),
        "-1" | "all" => Ok(Acks::All),
        _ => Err("0, 1, -1 or all"),
    }
}

pub(super) fn isolation(text: &str) -> Result<Isolation, Expected> {
    match text.to_ascii_lowercase().as_str() {
        "read_committed" => Ok(Isolation::ReadCommitted),
        "read_uncommitted" => Ok(Isolation::ReadUncommitted),
        _ => Err("read_committed or read_uncommitted"),
    }
}

pub(super) fn offset_reset(text: &str) -> Result<OffsetReset, Expected> {
    let wanted = "earliest, latest, none, or by_duration:<ISO 8601 duration>";
    match text.to_ascii_lowercase().as_str() {
        "earliest" | "smallest" | "beginning" => Ok(OffsetReset::Earliest),
        "latest" | "largest" | "end" => Ok(OffsetReset::Latest),
        "none" | "error" => Ok(OffsetReset::Error),
        other => {
            let duration = other.strip_prefix("by_duration:").ok_or(wanted)?;
            let duration = iso_duration(duration).filter(|it| it.as_secs() < 1_000_000_000_000);
            duration.map(OffsetReset::ByDuration).ok_or(wanted)
        }
    }
}

impl std::str::FromStr for Compression {
    type Err = Expected;

    /// Parses `none`, `gzip`, `snappy`, `lz4` or `zstd`, with an optional level: `zstd:9`.
    fn from_str(text: &str) -> Result<Compression, Expected> {
        let (name, level) = match text.split_once(':') {
            Some((name, level)) => {
                (name, Some(level.parse::<i32>().map_err(|_| "a whole number as the level")?))
            }
            None => (text, None),
        };
        let codec = match name.to_ascii_lowercase().as_str() {
            "none" => Compression::None,
            "gzip" => Compression::Gzip(None),
            "snappy" => Compression::Snappy,
            "lz4" => Compression::Lz4(None),
            "zstd" => Compression::Zstd(None),
            _ => return Err("none, gzip, snappy, lz4 or zstd"),
        };
        match level {
            Some(level) => codec.with_level(level),
            None => Ok(codec),
        }
    }
}

impl Compression {
    /// The same codec at `level`.
    ///
    /// # Errors
    /// A description of the codec's levels.
    pub fn with_level(self, level: i32) -> Result<Compression, &'static str> {
        match self {
            Compression::Gzip(_) if (1..=9).contains(&level) => Ok(Compression::Gzip(Some(level))),
            Compression::Gzip(_) => Err("a gzip level from 1 to 9"),
            Compression::Lz4(_) if (1..=17).contains(&level) => Ok(Compression::Lz4(Some(level))),
            Compression::Lz4(_) => Err("an lz4 level from 1 to 17"),
            Compression::Zstd(_) if (-131_072..=22).contains(&level) => {
                Ok(Compression::Zstd(Some(level)))
            }
            Compression::Zstd(_) => Err("a zstd level from -131072 to 22"),
            Compression::None | Compression::Snappy => Err("without a level: this codec has none"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels_are_checked_against_the_codec() {
        assert_eq!("zstd:9".parse(), Ok(Compression::Zstd(Some(9))));
        assert_eq!("GZIP".parse(), Ok(Compression::Gzip(None)));
        for bad in ["zstd:23", "gzip:0", "snappy:1", "none:1", "zstd:x", "brotli"] {
            assert!(bad.parse::<Compression>().is_err(), "{bad}");
        }
    }
}
