//! Times for people. Programs get raw numbers.

use super::is_narrow;

/// A time in ms since 1970 as local time with its zone; `-` for none. A narrow terminal gets no
/// milliseconds, and no year in times of this year.
pub fn local_time(ms: Option<i64>) -> String {
    written(ms, is_narrow(), jiff::Timestamp::now())
}

/// Replaces timestamps in a broker's message by local times. Only timestamps have so many digits.
pub fn with_times(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find(|c: char| c.is_ascii_digit()) {
        let at = if rest[..at].ends_with('-') { at - 1 } else { at };
        let end =
            rest[at + 1..].find(|c: char| !c.is_ascii_digit()).map_or(rest.len(), |n| at + 1 + n);
        out.push_str(&rest[..at]);
        let number = &rest[at..end];
        match number.parse::<i64>() {
            Ok(ms) if number.len() > 10 && jiff::Timestamp::from_millisecond(ms).is_ok() => {
                out.push_str(&local_time(Some(ms)));
            }
            Ok(_) if number.len() > 15 => out.push_str("any time"),
            _ => out.push_str(number),
        }
        rest = &rest[end..];
    }
    out + rest
}

fn written(ms: Option<i64>, short: bool, now: jiff::Timestamp) -> String {
    let Some(ms) = ms else { return "-".to_owned() };
    let local = |time: jiff::Timestamp| time.to_zoned(jiff::tz::TimeZone::system());
    match jiff::Timestamp::from_millisecond(ms) {
        Ok(time) => {
            let (time, now) = (local(time), local(now));
            let form = match (short, time.year() == now.year()) {
                (false, _) => "%Y-%m-%d %H:%M:%S%.3f%:z",
                (true, true) => "%m-%d %H:%M:%S%:::z",
                (true, false) => "%Y-%m-%d %H:%M%:::z",
            };
            time.strftime(form).to_string()
        }
        // After the year 9999.
        Err(_) => format!("@{ms}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_in_broker_messages_become_times() {
        let at = |ms| local_time(Some(ms));
        let (late, latest) = (1_893_456_000_000, 1_797_615_110_739);
        assert_eq!(
            with_times(&format!(
                "record 0: timestamp {late} is not within [{}, {latest}]",
                i64::MIN
            )),
            format!("record 0: timestamp {} is not within [any time, {}]", at(late), at(latest))
        );
        assert_eq!(with_times("offset 12 of t-3"), "offset 12 of t-3");
    }

    #[test]
    fn time_has_its_zone() {
        let shown = local_time(Some(1_769_882_400_123));
        assert!(shown.contains(".123") && shown.len() == "2026-01-31 18:00:00.123+00:00".len());
        let at = |ms| jiff::Timestamp::from_millisecond(ms).expect("a time");
        let shown = written(Some(1_769_882_400_123), true, at(1_769_882_500_000));
        assert!(shown.contains("01-31 ") && !shown.contains("2026"), "{shown}");
        let shown = written(Some(1_769_882_400_123), true, at(1_869_882_500_000));
        assert!(shown.starts_with("2026-0"), "{shown}");
        assert_eq!(local_time(None), "-");
        assert_eq!(local_time(Some(i64::MAX)), format!("@{}", i64::MAX));
    }
}
