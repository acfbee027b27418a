//! Values of options: durations, sizes, times, offsets, text with escapes. Every error shows a
//! valid example.

use klog_base::{InvalidTopicName, TopicName};

mod duration;
mod offset;
mod span;
mod text;
mod time;

pub use duration::duration;
pub use offset::{
    EndPosition, ResetPosition, StartPosition, TrimPosition, from, no_time, reset_to, trim_to,
    until,
};
pub use span::{Span, offsets, times};
use text::pattern_error;
pub use text::{file_stem, key_value, pattern, server, servers, text};
pub use time::{TimeSpec, now, when};

/// The name of a topic.
pub fn topic(text: &str) -> Result<TopicName, InvalidTopicName> {
    TopicName::new(text)
}

/// A regular expression that has to match the whole name of a topic.
pub fn whole_name(text: &str) -> Result<regex::Regex, String> {
    // The first parse only serves its error, which shows the expression as typed.
    regex::Regex::new(text)
        .and_then(|_| regex::Regex::new(&format!("^(?:{text})$")))
        .map_err(|e| pattern_error(&e))
}

/// A number of bytes: `16KiB`, `1MiB`, `1MB` (10⁶), `4096`.
pub fn size(text: &str) -> Result<u64, String> {
    parse_size::parse_size(text).map_err(|_| "a size is like 4096, 16KiB, 1MiB or 1MB".to_owned())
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
