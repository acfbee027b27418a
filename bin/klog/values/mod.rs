//! Values of options: durations, sizes, times, offsets, text with escapes. Every error shows a
//! valid example.

use klog_base::{InvalidTopicName, TopicName};
use klog_mirror::TopicPattern;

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

/// A [`size`] per second.
pub fn rate(text: &str) -> Result<u64, String> {
    match size(text.strip_suffix("/s").unwrap_or(text))? {
        0 => Err("nothing would be copied".to_owned()),
        rate => Ok(rate),
    }
}

/// `KEY=VALUE` of a config, with the value as [`config_value`] reads it.
pub fn config(text: &str) -> Result<(String, String), String> {
    let (key, value) = key_value(text)?;
    config_value(&key, &value).map(|value| (key, value))
}

/// `7d` for a key that ends in `.ms`, and `1GiB` for `.bytes`, as a number. The brokers judge values
/// without a unit.
pub fn config_value(key: &str, text: &str) -> Result<String, String> {
    let value = text.trim();
    if !value.starts_with(|it: char| it.is_ascii_digit()) || !value.ends_with(char::is_alphabetic) {
        return Ok(text.to_owned());
    }
    match key.rsplit('.').next() {
        Some("ms") => duration(value).map(|time| time.as_millis().to_string()),
        // `1G` could be either unit.
        Some("bytes") => {
            size(if value.ends_with('B') { value } else { "" }).map(|it| it.to_string())
        }
        _ => Ok(text.to_owned()),
    }
}

/// A regular expression for the whole names of topics, with its text.
pub fn topic_pattern(text: &str) -> Result<TopicPattern, String> {
    Ok(TopicPattern { text: text.to_owned(), whole_name: whole_name(text)? })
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
