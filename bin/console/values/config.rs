//! The values of configs, which may have a unit.

use super::{duration, key_value, size};

/// The numbers of days and hours that people choose for a retention. Tests and purges use other
/// small numbers, such as 1, 10 or 1000, and mean milliseconds.
const USUAL_DAYS: [u64; 13] = [2, 3, 4, 7, 14, 15, 28, 30, 31, 60, 90, 180, 365];
const USUAL_HOURS: [u64; 7] = [12, 24, 48, 72, 168, 336, 720];
const DAY_SECONDS: u64 = 86_400;

/// `KEY=VALUE` of a config, with the value as [`config_value`] reads it.
pub fn config(text: &str) -> Result<(String, String), String> {
    let (key, value) = key_value(text)?;
    config_value(&key, &value).map(|value| (key, value))
}

/// `7d` for a key that ends in `.ms`, and `1GiB` for `.bytes`, as a number. The brokers judge values
/// without a unit, except a retention that seems to be meant in a larger unit.
pub fn config_value(key: &str, text: &str) -> Result<String, String> {
    let value = text.trim();
    if let Ok(number) = value.parse()
        && let Some((meant, literal)) = units_of_retention(key, number)
    {
        return Err(format!(
            "this retention would delete nearly all records: write {number}{meant}, or {number}{literal} if you mean that"
        ));
    }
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

/// The likely unit and the key's own one, for a number that is more usual in another unit.
fn units_of_retention(key: &str, number: u64) -> Option<(&'static str, &'static str)> {
    // Ten years at most, and no whole number of minutes in milliseconds.
    let is_days_in_seconds = number.is_multiple_of(DAY_SECONDS)
        && number <= 3650 * DAY_SECONDS
        && !number.is_multiple_of(60_000);
    // Half hours, and no whole number of seconds in milliseconds.
    let is_hours_in_seconds =
        number.is_multiple_of(1800) && number < 7 * DAY_SECONDS && !number.is_multiple_of(1000);
    match key.strip_prefix("log.").unwrap_or(key) {
        "retention.ms" if USUAL_DAYS.contains(&number) => Some(("d", "ms")),
        "retention.ms" if USUAL_HOURS.contains(&number) => Some(("h", "ms")),
        "retention.ms" if is_days_in_seconds || is_hours_in_seconds => Some(("s", "ms")),
        // Hardly more than one record. 0 and 1 are the customary ways to empty a topic.
        "retention.bytes" if (2..=100).contains(&number) => Some(("GB", "B")),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retention_in_a_likely_other_unit_needs_its_unit() {
        for (text, meant, literal) in [
            ("retention.ms=7", "7d", "7ms"),
            ("log.retention.ms=168", "168h", "168ms"),
            ("retention.ms=604800", "604800s", "604800ms"),
            ("retention.ms=1800", "1800s", "1800ms"),
            ("retention.ms=43200", "43200s", "43200ms"),
            ("retention.bytes=10", "10GB", "10B"),
        ] {
            let error = config(text).unwrap_err();
            assert!(error.contains(&format!("write {meant}, or {literal}")), "{error}");
            let (key, number) = text.split_once('=').expect("a pair");
            assert_eq!(config_value(key, literal).as_deref(), Ok(number));
        }
        for number in ["-1", "0", "1", "100", "1000", "90000", "60000", "86400000", "604800000"] {
            assert_eq!(config_value("retention.ms", number).as_deref(), Ok(number));
        }
        assert_eq!(config_value("flush.ms", "7").as_deref(), Ok("7"));
    }
}
