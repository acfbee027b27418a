//! Points in time: RFC 3339, a local date or time, `today`, `@UNIX_MS`, or `-15m` for 15 minutes ago.

use jiff::civil;
use klog_base::Millis;

use super::bare_time::spelled_as_time;
use super::duration;

/// A point in time as typed. An age becomes a time when it is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeSpec {
    /// Milliseconds since the Unix epoch.
    At(Millis),
    /// This many milliseconds before now.
    Ago(i64),
}

impl TimeSpec {
    /// The point in time, as seen from `now`.
    pub fn at(self, now: Millis) -> Millis {
        match self {
            TimeSpec::At(at) => at,
            TimeSpec::Ago(ms) => Millis(now.0.saturating_sub(ms)),
        }
    }

    /// Whether the time is still to come. A script may take "now" from a clock that is a minute ahead.
    pub fn is_future(self) -> bool {
        matches!(self, TimeSpec::At(at) if at.0 > now().0 + 60_000)
    }
}

/// Why a text is not a time.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TimeError {
    /// Not in a form that [`when`] reads.
    #[error(
        "a time is like 18:00, today, 2026-01-31, \"2026-01-31 18:00 UTC\", -15m (ago) or @1769882400000"
    )]
    Form,
    /// A time without its `@`, its separators, its unit or its sign.
    #[error("write {meant}; {}", TimeError::Form)]
    Incomplete {
        /// The complete spelling.
        meant: String,
    },
    /// A number of seconds, as `date +%s` prints them.
    #[error("@{number} is in January 1970: @ takes milliseconds, seconds need 000 appended")]
    Seconds {
        /// The number as typed.
        number: i64,
    },
    /// A number of nanoseconds, as `date +%s%N` prints them.
    #[error("@{number} is after the year 9999: @ takes milliseconds, for example @1769882400000")]
    TooFine {
        /// The number as typed.
        number: i64,
    },
}

/// The first millisecond of February 1970. Seconds since the epoch stay below it until 2054.
const FEBRUARY_1970: i64 = 31 * 86_400_000;

/// Reads a time. A time without a zone is local time. A date alone means its start, a time alone
/// means today.
pub fn when(text: &str) -> Result<TimeSpec, TimeError> {
    if let Ok(number) = text.parse::<i64>() {
        let age = (number < 0).then(|| format!("{number}m (minutes) or {number}d (days)"));
        return Err(age.or_else(|| spelled_as_time(number)).map_or(TimeError::Form, incomplete));
    }
    if let Some(number) = text.strip_prefix('@') {
        return unix_ms(number).map(TimeSpec::At);
    }
    if let Some(ago) = text.strip_prefix('-') {
        let ago = duration(ago).map_err(|_| TimeError::Form)?;
        return i64::try_from(ago.as_millis()).map(TimeSpec::Ago).map_err(|_| TimeError::Form);
    }
    if duration(text).is_ok() {
        return Err(incomplete(format!("-{text}")));
    }
    let time = match text.parse::<jiff::Timestamp>() {
        Ok(time) => time,
        Err(_) => local(text, &jiff::Zoned::now()).ok_or(TimeError::Form)?,
    };
    Ok(TimeSpec::At(Millis(time.as_millisecond())))
}

fn incomplete(meant: String) -> TimeError {
    TimeError::Incomplete { meant }
}

fn unix_ms(number: &str) -> Result<Millis, TimeError> {
    let number: i64 = number.parse().ok().filter(|ms| *ms >= 0).ok_or(TimeError::Form)?;
    if number < FEBRUARY_1970 {
        return Err(TimeError::Seconds { number });
    }
    match jiff::Timestamp::from_millisecond(number) {
        Ok(_) => Ok(Millis(number)),
        Err(_) => Err(TimeError::TooFine { number }),
    }
}

/// Reads a day, a time of day, or both, in the time zone of `now` unless the text ends in `UTC`.
fn local(text: &str, now: &jiff::Zoned) -> Option<jiff::Timestamp> {
    let text = text.to_ascii_lowercase();
    let (text, now) = match text.strip_suffix("utc") {
        Some(rest) => (rest.trim_end(), now.with_time_zone(jiff::tz::TimeZone::UTC)),
        None => (text.as_str(), now.clone()),
    };
    let day = |text: &str| match text {
        "today" => Some(now.date()),
        "yesterday" => now.date().yesterday().ok(),
        // jiff ignores a zone here, and the time would be wrong.
        _ if text.bytes().all(|it| it.is_ascii_digit() || it == b'-') => text.parse().ok(),
        _ => None,
    };
    let time = if let Some(day) = day(text) {
        day.to_datetime(civil::Time::midnight())
    } else if let Some((date, time)) = text.split_once(' ').or_else(|| text.split_once('t')) {
        day(date)?.to_datetime(time_of_day(time)?)
    } else {
        // `1800` is a number.
        now.date().to_datetime(time_of_day(text).filter(|_| text.contains(':'))?)
    };
    time.to_zoned(now.time_zone().clone()).ok().map(|time| time.timestamp())
}

/// Whether a text that [`when`] accepts has no day.
pub(super) fn lacks_day(text: &str) -> bool {
    time_of_day(text.to_ascii_lowercase().trim_end_matches("utc").trim_end()).is_some()
}

/// Reads `9:00` or `18:00:05.250`, without a zone.
fn time_of_day(text: &str) -> Option<civil::Time> {
    let is_time = text.bytes().all(|it| it.is_ascii_digit() || matches!(it, b':' | b'.' | b','));
    let zero = if text.get(1..2) == Some(":") { "0" } else { "" };
    format!("{zero}{text}").parse().ok().filter(|_| is_time)
}

/// The wall clock.
pub fn now() -> Millis {
    Millis(jiff::Timestamp::now().as_millisecond())
}

#[cfg(test)]
mod tests {
    use jiff::tz::TimeZone;

    use super::*;

    #[test]
    fn times_are_read_in_every_form() {
        assert_eq!(when("2026-01-31T18:00:00Z"), Ok(TimeSpec::At(Millis(1_769_882_400_000))));
        assert_eq!(when("2026-01-31T19:00:00+01:00"), Ok(TimeSpec::At(Millis(1_769_882_400_000))));
        assert_eq!(when("@1769882400000"), Ok(TimeSpec::At(Millis(1_769_882_400_000))));
        assert_eq!(when("-15m").map(|w| w.at(Millis(1_000_000))), Ok(Millis(100_000)));
        assert!(matches!(when("18:00"), Ok(TimeSpec::At(_))));
        for bad in ["soon", "@x", "@-5", "9am", "2026-13-01", "2026-01-31T25:00", "1800", ""] {
            assert_eq!(when(bad), Err(TimeError::Form), "{bad:?}");
        }
    }

    #[test]
    fn time_without_zone_is_local_and_without_date_of_today() {
        let zone = TimeZone::fixed(jiff::tz::offset(2));
        let now = civil::date(2026, 1, 31).at(20, 15, 0, 0).to_zoned(zone).expect("a time");
        let read = |text| local(text, &now).map(|time| time.to_string());
        for text in
            ["2026-01-31T18:00:00", "2026-01-31 18:00", "2026-01-31T18:00", "18:00", "18:00:00"]
        {
            assert_eq!(read(text).as_deref(), Some("2026-01-31T16:00:00Z"), "{text}");
        }
        assert_eq!(read("2026-01-31").as_deref(), Some("2026-01-30T22:00:00Z"));
        for (text, time) in [
            ("9:00", "2026-01-31T07:00:00Z"),
            ("2026-01-31 9:00", "2026-01-31T07:00:00Z"),
            ("today", "2026-01-30T22:00:00Z"),
            ("yesterday", "2026-01-29T22:00:00Z"),
            ("yesterday 18:00", "2026-01-30T16:00:00Z"),
            ("9:00 UTC", "2026-01-31T09:00:00Z"),
            ("2026-01-30 18:00:00 UTC", "2026-01-30T18:00:00Z"),
            ("20260131T180000", "2026-01-31T16:00:00Z"),
        ] {
            assert_eq!(read(text).as_deref(), Some(time), "{text}");
        }
        for bad in
            ["18:00 CET", "18:00Z", "18:00+01:00", "25:00", "18:", "2026-01-31T18:00:00+01:00"]
        {
            assert_eq!(read(bad), None, "{bad}");
        }
    }

    #[test]
    fn incomplete_time_is_refused_with_its_spelling() {
        for (text, meant) in [
            ("1700000000", "@1700000000000"),
            ("20241230", "2024-12-30"),
            ("7d", "-7d"),
            ("-5", "-5m"),
        ] {
            let error = when(text).unwrap_err().to_string();
            assert!(error.starts_with(&format!("write {meant}")), "{error}");
        }
    }

    #[test]
    fn number_in_another_unit_is_refused() {
        for seconds in [0, 1_769_882_400] {
            assert_eq!(when(&format!("@{seconds}")), Err(TimeError::Seconds { number: seconds }));
        }
        let nanoseconds = 1_769_882_400_000_000_000;
        let refused = Err(TimeError::TooFine { number: nanoseconds });
        assert_eq!(when(&format!("@{nanoseconds}")), refused);
        // Tests and archives have records this old; a complete time is accepted.
        assert_eq!(when("1970-01-01T00:00:05Z"), Ok(TimeSpec::At(Millis(5000))));
    }
}
