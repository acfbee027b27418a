//! Durations: `250ms`, `5s`, `10m`, `2h`, `7d`, `2w`, `1h30m`.

use std::time::Duration;

/// Reads whole numbers with units, the largest unit first. Without a unit, a number could be seconds
/// or milliseconds.
pub fn duration(text: &str) -> Result<Duration, String> {
    let mut rest = text;
    let mut total_ms: u64 = 0;
    let mut previous_unit_ms = u64::MAX;
    loop {
        let digits = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
        let (number, tail) = rest.split_at(digits);
        let letters = tail.find(|c: char| c.is_ascii_digit()).unwrap_or(tail.len());
        let count: u64 = number.parse().map_err(|_| example())?;
        let unit_ms: u64 = match &tail[..letters] {
            "ms" => 1,
            "s" => 1000,
            "m" => 60_000,
            "h" => 3_600_000,
            "d" => 86_400_000,
            "w" => 604_800_000,
            "" if number == text => {
                return Err(format!("it needs a unit, for example {number}ms or {number}s"));
            }
            _ => return Err(example()),
        };
        // `1m15d` means a month.
        if unit_ms >= previous_unit_ms {
            return Err(example());
        }
        let sum = count.checked_mul(unit_ms).and_then(|ms| ms.checked_add(total_ms));
        total_ms = sum.ok_or("it is too long")?;
        previous_unit_ms = unit_ms;
        rest = &tail[letters..];
        if rest.is_empty() {
            return Ok(Duration::from_millis(total_ms));
        }
    }
}

fn example() -> String {
    "a duration is like 250ms, 5s, 10m (minutes), 1h30m, 7d or 2w".to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_unit_is_read_and_plain_numbers_are_refused() {
        assert_eq!(duration("250ms"), Ok(Duration::from_millis(250)));
        assert_eq!(duration("5s"), Ok(Duration::from_secs(5)));
        assert_eq!(duration("10m"), Ok(Duration::from_secs(600)));
        assert_eq!(duration("2h"), Ok(Duration::from_secs(7200)));
        assert_eq!(duration("7d"), Ok(Duration::from_secs(7 * 86_400)));
        assert_eq!(duration("2w1h30m"), Ok(Duration::from_secs(14 * 86_400 + 5400)));
        assert_eq!(duration("30"), Err("it needs a unit, for example 30ms or 30s".to_owned()));
        for bad in [
            "",
            "s",
            "5 s",
            "-5s",
            "5M",
            "1h30",
            "1m15d",
            "99999999999999999999s",
            "999999999999999999d",
        ] {
            assert!(duration(bad).is_err(), "{bad:?}");
        }
    }
}
