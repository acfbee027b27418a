//! Ranges: `A..B` excludes B. Either end may be missing.

use super::time::{TimeError, TimeSpec, when};

/// A range that excludes its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span<T> {
    /// The first value inside.
    pub from: Option<T>,
    /// The first value behind the range.
    pub to: Option<T>,
}

impl<T: Copy> Span<T> {
    /// Converts both ends.
    pub fn map<U>(self, to: impl Fn(T) -> U) -> Span<U> {
        Span { from: self.from.map(&to), to: self.to.map(&to) }
    }
}

impl Span<i64> {
    /// Whether `at` is inside.
    pub fn contains(self, at: i64) -> bool {
        self.meets(at, at)
    }

    /// Whether any value of `first..=last` is inside.
    pub fn meets(self, first: i64, last: i64) -> bool {
        self.from.is_none_or(|from| last >= from) && self.to.is_none_or(|to| first < to)
    }
}

/// Reads a range of offsets: `100..200`, `100..`, `..200`.
pub fn offsets(text: &str) -> Result<Span<i64>, String> {
    let example = "a range of offsets is like 100..200, 100.. or ..200";
    let number = |text: &str| text.parse::<i64>().ok().filter(|number| *number >= 0);
    span(text, |text| number(text).ok_or_else(|| example.to_owned()), example)
}

/// Reads a range of times: `-2h..`, `2026-01-31T18:00:00Z..@1769882400000`.
pub fn times(text: &str) -> Result<Span<TimeSpec>, String> {
    let example = format!("a range of times is like -2h.. or A..B; {}", TimeError::Form);
    let time = |text: &str| {
        when(text).map_err(|why| match why {
            TimeError::Form => example.clone(),
            TimeError::Incomplete { .. }
            | TimeError::Seconds { .. }
            | TimeError::TooFine { .. } => why.to_string(),
        })
    };
    span(text, time, &example)
}

fn span<T>(
    text: &str,
    end: impl Fn(&str) -> Result<T, String>,
    example: &str,
) -> Result<Span<T>, String> {
    let (from, to) = text.split_once("..").ok_or_else(|| example.to_owned())?;
    let end = |text: &str| match text {
        "" => Ok(None),
        text => end(text).map(Some),
    };
    let (from, to) = (end(from)?, end(to)?);
    if from.is_none() && to.is_none() {
        return Err(example.to_owned());
    }
    Ok(Span { from, to })
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_base::Millis;

    #[test]
    fn range_excludes_its_end_and_may_be_open() {
        let span = offsets("5..7").expect("a range");
        assert_eq!([4, 5, 6, 7].map(|at| span.contains(at)), [false, true, true, false]);
        assert!(span.meets(0, 5) && span.meets(6, 9) && !span.meets(7, 9) && !span.meets(0, 4));
        assert!(offsets("5..").is_ok_and(|span| span.contains(i64::MAX)));
        assert!(offsets("..5").is_ok_and(|span| span.contains(0) && !span.contains(5)));
        for bad in ["", "..", "5", "5-7", "a..b", "-5..", "5...7"] {
            assert!(offsets(bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn ranges_accept_every_form_of_time() {
        let span = times("-2h..@1769882400000").expect("a range");
        assert_eq!(span.from, Some(TimeSpec::Ago(7_200_000)));
        assert_eq!(span.to, Some(TimeSpec::At(Millis(1_769_882_400_000))));
        assert!(times("2026-01-31T18:00:00Z..").is_ok_and(|span| span.to.is_none()));
        assert!(times("yesterday..today").is_ok() && times("soon..").is_err());
    }
}
