//! Times and durations as text.

use std::time::Duration;

use super::Millis;

/// A time in UTC, to the second: `2023-11-14T22:13:20Z`.
pub fn utc_time(time: Millis) -> String {
    match jiff::Timestamp::from_second(time.0.div_euclid(1000)) {
        Ok(time) => time.to_string(),
        // jiff's times end with the year 9999.
        Err(_) => format!("@{}", time.0),
    }
}

/// A config value in milliseconds with its meaning: `604800000 (7 days)`.
pub fn ms_text(ms: i64) -> String {
    const UNITS: [(i64, &str); 4] =
        [(86_400_000, "day"), (3_600_000, "hour"), (60_000, "minute"), (1000, "second")];
    let unit = UNITS.iter().find(|(unit, _)| ms > 0 && ms % unit == 0);
    unit.map_or_else(
        || ms.to_string(),
        |(unit, name)| {
            let (count, plural) = (ms / unit, if ms == *unit { "" } else { "s" });
            format!("{ms} ({count} {name}{plural})")
        },
    )
}

/// Reads `PnDTnHnMn.nS` of ISO 8601 as Java's `Duration.parse` does. `None` also if it is negative.
pub fn iso_duration(text: &str) -> Option<Duration> {
    let text = text.to_ascii_uppercase().replace(',', ".");
    let sign = if text.starts_with('-') { -1 } else { 1 };
    let parts = text.strip_prefix(['+', '-']).unwrap_or(&text).strip_prefix('P');
    let parts = parts.filter(|it| !it.is_empty() && !it.ends_with('T'))?;
    let (days, time) = parts.split_once('T').unwrap_or((parts, ""));
    let sum = nanoseconds(days, &[('D', 86_400)])?
        + nanoseconds(time, &[('H', 3600), ('M', 60), ('S', 1)])?;
    let sum = u128::try_from(sign * sum).ok().filter(|it| *it <= Duration::MAX.as_nanos())?;
    Some(Duration::from_nanos_u128(sum))
}

/// Adds up numbers with units, which come in this order. Only seconds may have a fraction.
fn nanoseconds(mut text: &str, units: &[(char, i128)]) -> Option<i128> {
    let mut sum = 0;
    for (unit, seconds) in units {
        let Some((number, rest)) = text.split_once(*unit) else { continue };
        let parts = number.split_once('.').filter(|(_, it)| *unit == 'S' && it.len() <= 9);
        let (whole, fraction) = parts.unwrap_or((number, ""));
        whole.parse::<i64>().ok()?;
        sum += seconds * format!("{whole}{fraction:0<9}").parse::<i128>().ok()?;
        text = rest;
    }
    text.is_empty().then_some(sum)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_parse_as_in_java() {
        for (text, ms) in [
            ("p1dt2h", 93_600_000),
            ("PT0.5S", 500),
            ("+PT1,25S", 1250),
            ("PT1H-1M", 3_540_000),
            ("-PT-0.5S", 500),
        ] {
            assert_eq!(iso_duration(text), Some(Duration::from_millis(ms)), "{text}");
        }
        let others = "P 1H PT P1DT PT1D P1H P1W PT-1S -PT1S PT1M1H PT1S1S PT1.5H PT.5S PT1.-5S PTé";
        for text in others.split(' ').chain(["", "P9223372036854775807D"]) {
            assert_eq!(iso_duration(text), None, "{text}");
        }
    }

    #[test]
    fn times_and_durations_are_readable() {
        assert_eq!(utc_time(Millis(1_700_000_000_999)), "2023-11-14T22:13:20Z");
        assert_eq!(utc_time(Millis(i64::MAX)), "@9223372036854775807");
        let texts = [604_800_000, 3_600_000, 90_000, 1500, 0].map(ms_text);
        assert_eq!(
            texts,
            ["604800000 (7 days)", "3600000 (1 hour)", "90000 (90 seconds)", "1500", "0"]
        );
    }
}
