//! Recognises a time that was typed as a bare number: `1797982846931`, `20261230`, `2026`.

use jiff::civil::DateTime;
use jiff::tz::TimeZone;

use super::now;
use crate::exit::{advise, usage};

/// Earlier times are less likely than round numbers such as 2000 or 1000000000.
const FIRST_YEAR: i16 = 2005;
const YEARS_AHEAD: i16 = 2;

/// Refuses an offset that looks like a time, unless a log has it. `end` is the largest end offset
/// of the partitions that the `option`, such as `--before`, applies to.
///
/// # Errors
/// A usage error that shows how to write the time.
pub fn check_offset(option: &str, number: i64, end: i64) -> anyhow::Result<()> {
    let Some(time) = spelled_as_time(number).filter(|_| number > end) else { return Ok(()) };
    let error = format!("{option} {number} looks like a time, but a bare number is an offset");
    let hint = format!("write {time} for the time, or latest for the end of the log, offset {end}");
    Err(advise(usage(error), hint))
}

/// The spelling that options accept, if the number reads as a time of our years.
pub fn spelled_as_time(number: i64) -> Option<String> {
    let last_year = year_of(now().0)? + YEARS_AHEAD;
    let is_likely = |year: i16| (FIRST_YEAR..=last_year).contains(&year);
    if let Some(time) = without_separators(number).filter(|time| is_likely(time.year())) {
        let is_midnight = time.time() == jiff::civil::Time::midnight();
        return Some(if is_midnight { time.date().to_string() } else { time.to_string() });
    }
    // From seconds, milliseconds, microseconds and nanoseconds.
    let readings = [number.saturating_mul(1000), number, number / 1000, number / 1_000_000];
    let ms = readings.into_iter().find(|ms| year_of(*ms).is_some_and(is_likely))?;
    Some(format!("@{ms}"))
}

fn year_of(ms: i64) -> Option<i16> {
    Some(jiff::Timestamp::from_millisecond(ms).ok()?.to_zoned(TimeZone::UTC).year())
}

/// Reads `20261230180000`, or its start up to any field.
fn without_separators(number: i64) -> Option<DateTime> {
    let digits = number.to_string();
    let rest = "0101000000".get(digits.len().checked_sub(4)?..)?;
    let time = DateTime::strptime("%Y%m%d%H%M%S", format!("{digits}{rest}")).ok();
    time.filter(|_| digits.len().is_multiple_of(2))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_in_any_unit_or_without_separators_is_recognised() {
        for number in [1_700_000_000, 1_700_000_000_000, 1_700_000_000_000_000_000] {
            assert_eq!(spelled_as_time(number).as_deref(), Some("@1700000000000"));
        }
        for (number, time) in [
            (2024, "2024-01-01"),
            (202_412, "2024-12-01"),
            (20_241_230, "2024-12-30"),
            (202_412_301_800, "2024-12-30T18:00:00"),
        ] {
            assert_eq!(spelled_as_time(number).as_deref(), Some(time));
        }
        for offset in [-5, 0, 99, 2000, 20_240, 20_241_399, 1_000_000_000, 9_999_999_999, i64::MAX]
        {
            assert_eq!(spelled_as_time(offset), None, "{offset}");
        }
    }

    #[test]
    fn offset_that_the_log_has_is_no_time() {
        assert!(check_offset("--to", 20_241_230, 20_241_230).is_ok());
        assert!(check_offset("--to", 20_241_230, 20_241_229).is_err());
    }
}
