//! Values of options: durations, sizes, times, offsets, text with escapes. Every error shows a
//! valid example.

use klog_base::{InvalidTopicName, TopicName};

mod bare_time;
mod config;
mod duration;
mod offset;
mod pattern;
mod span;
mod text;
mod time;

pub use bare_time::{check_offset, spelled_as_time};
pub use config::{config, config_value};
pub use duration::duration;
pub use offset::{
    EndPosition, ResetPosition, StartPosition, TrimPosition, end_or_time, from, reset_to, trim_to,
    until,
};
pub use pattern::{is_pattern, no_glob, prefixes, topic_pattern, whole_name};
pub use span::{Span, offsets, times};
pub use text::{file_stem, key_value, pattern, server, servers, text};
pub use time::{TimeSpec, now, when};

/// The name of a topic.
pub fn topic(text: &str) -> Result<TopicName, InvalidTopicName> {
    TopicName::new(text)
}

/// A number of bytes: `16KiB`, `1MiB`, `1MB` (10⁶), `4096`.
pub fn size(text: &str) -> Result<u64, String> {
    parse_size::parse_size(text).map_err(|_| "a size is like 4096, 16KiB, 1MiB or 1MB".to_owned())
}

/// A [`size`] per second.
pub fn rate(text: &str) -> Result<u64, String> {
    match size(text.strip_suffix("/s").unwrap_or(text))? {
        0 => Err("nothing would be copied".to_owned()),
        rate => Ok(rate),
    }
}

/// A [`size`] that fits into memory.
pub fn size_in_memory(text: &str) -> Result<usize, String> {
    usize::try_from(size(text)?)
        .map_err(|_| "it is larger than the memory of this machine".to_owned())
}

#[cfg(test)]
mod tests {
    #[test]
    fn sizes_have_binary_or_decimal_units() {
        assert_eq!(super::size("16KiB"), Ok(16 * 1024));
        assert_eq!(super::size("1MB"), Ok(1_000_000));
        assert_eq!(super::size("4096"), Ok(4096));
        assert!(super::size("many").is_err());
    }
}
