//! Positions in a partition: where to start, where to stop, where to move a group.

use super::time::{TimeError, TimeSpec, lacks_day, when};

/// The words of Kafka, kcat, rpk and kafkactl for the start and the end of a log.
const START: [&str; 4] = ["earliest", "oldest", "start", "beginning"];
const END: [&str; 3] = ["latest", "newest", "end"];

/// `--from`: the first record to read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartPosition {
    /// The committed offset of the group.
    Stored,
    /// The start of the log.
    Earliest,
    /// The end of the log: only new records.
    Latest,
    /// An offset.
    Offset(i64),
    /// A number of records before the end.
    Last(i64),
    /// The first record of this time or later.
    Time(TimeSpec),
}

/// `--until`: the first record that is not read any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EndPosition {
    /// The end of the log at the start of the command.
    End,
    /// An offset.
    Offset(i64),
    /// The first record of this time or later.
    Time(TimeSpec),
}

/// `--before`: the first record to keep.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TrimPosition {
    /// The end of the log: no record stays.
    Latest,
    /// An offset.
    Offset(i64),
    /// The first record of this time or later.
    Time(TimeSpec),
}

/// `--to`: the record that a group reads next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResetPosition {
    /// The start of the log.
    Earliest,
    /// The end of the log.
    Latest,
    /// An offset.
    Offset(i64),
    /// A distance from the committed offset, negative for earlier offsets.
    By(i64),
    /// The first record of this time or later.
    Time(TimeSpec),
}

/// Reads `earliest`, `latest`, `stored`, `42`, `-10`, or a time.
pub fn from(text: &str) -> Result<StartPosition, String> {
    match text {
        "stored" => return Ok(StartPosition::Stored),
        _ if START.contains(&text) => return Ok(StartPosition::Earliest),
        _ if END.contains(&text) => return Ok(StartPosition::Latest),
        _ => {}
    }
    if let Ok(number) = text.parse::<i64>() {
        let last = number < 0 || text.starts_with('-');
        return Ok(if last {
            StartPosition::Last(number.saturating_neg())
        } else {
            StartPosition::Offset(number)
        });
    }
    let others = "earliest, latest, stored, an offset, -10 (the last 10)";
    when(text).map(StartPosition::Time).map_err(|why| no_time(why, others))
}

/// Reads `end`, `42`, or a time.
pub fn until(text: &str) -> Result<EndPosition, String> {
    if END.contains(&text) {
        return Ok(EndPosition::End);
    }
    match text.parse::<i64>() {
        Ok(offset) if offset >= 0 => Ok(EndPosition::Offset(offset)),
        _ => when(text).map(EndPosition::Time).map_err(|why| no_time(why, "end, an offset")),
    }
}

/// Reads `latest`, `42`, or a time.
pub fn trim_to(text: &str) -> Result<TrimPosition, String> {
    if END.contains(&text) {
        return Ok(TrimPosition::Latest);
    }
    match text.parse::<i64>() {
        Ok(offset) if offset >= 0 => Ok(TrimPosition::Offset(offset)),
        _ => when(text).map(TrimPosition::Time).map_err(|why| no_time(why, "latest, an offset")),
    }
}

/// Reads `earliest`, `latest`, `42`, `+10`, `-10`, or a time.
pub fn reset_to(text: &str) -> Result<ResetPosition, String> {
    if let Some(Ok(count)) = text.strip_prefix('+').map(str::parse::<u32>) {
        return Ok(ResetPosition::By(count.into()));
    }
    const OTHERS: &str =
        "earliest, latest, an offset, +10 or -10 (relative to the committed offset)";
    match text.parse::<i64>() {
        _ if START.contains(&text) => Ok(ResetPosition::Earliest),
        _ if END.contains(&text) => Ok(ResetPosition::Latest),
        Ok(count) if text.starts_with('-') => Ok(ResetPosition::By(count)),
        Ok(offset) if !text.starts_with('+') => Ok(ResetPosition::Offset(offset)),
        _ => match when(text).map_err(|why| no_time(why, OTHERS))? {
            time if time.is_future() && lacks_day(text) => Err(format!(
                "this time is still to come today: write 'yesterday {text}', or 'today {text}' if you mean that"
            )),
            time => Ok(ResetPosition::Time(time)),
        },
    }
}

/// Reads `earliest`, `latest`, or a time.
pub fn end_or_time(text: &str) -> Result<StartPosition, String> {
    match text {
        _ if START.contains(&text) => Ok(StartPosition::Earliest),
        _ if END.contains(&text) => Ok(StartPosition::Latest),
        _ => when(text).map(StartPosition::Time).map_err(|why| no_time(why, "earliest, latest")),
    }
}

/// The error for a text that is neither a time nor one of the `others`.
fn no_time(why: TimeError, others: &str) -> String {
    match why {
        TimeError::Form => format!("give {others}, or a time; {why}"),
        TimeError::Incomplete { .. } | TimeError::Seconds { .. } | TimeError::TooFine { .. } => {
            why.to_string()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_base::Millis;

    #[test]
    fn signed_number_moves_a_group_by_a_count() {
        assert_eq!(reset_to("earliest"), Ok(ResetPosition::Earliest));
        assert_eq!(reset_to("7"), Ok(ResetPosition::Offset(7)));
        assert_eq!(reset_to("+7"), Ok(ResetPosition::By(7)));
        assert_eq!(reset_to("-7"), Ok(ResetPosition::By(-7)));
        assert_eq!(reset_to("+0"), Ok(ResetPosition::By(0)));
        assert_eq!(reset_to("-7m"), Ok(ResetPosition::Time(TimeSpec::Ago(420_000))));
        for bad in ["+", "+7m", "+-7", "+99999999999999999999", "--7", "now", "7m"] {
            assert!(reset_to(bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn negative_number_is_a_count_and_with_a_unit_an_age() {
        assert_eq!(from("-10"), Ok(StartPosition::Last(10)));
        assert_eq!(from("-0"), Ok(StartPosition::Last(0)));
        assert_eq!(from("-10m"), Ok(StartPosition::Time(TimeSpec::Ago(600_000))));
        assert_eq!(from("42"), Ok(StartPosition::Offset(42)));
        let time = TimeSpec::At(Millis(1_769_882_400_000));
        assert_eq!(from("@1769882400000"), Ok(StartPosition::Time(time)));
        assert_eq!(until("end"), Ok(EndPosition::End));
        assert_eq!(trim_to("7"), Ok(TrimPosition::Offset(7)));
        assert_eq!(from("stored"), Ok(StartPosition::Stored));
        for bad in ["first", "--5", "5m"] {
            assert!(from(bad).is_err(), "{bad:?}");
        }
        assert!(until("-5").is_err());
    }

    #[test]
    fn words_of_other_tools_name_the_ends_in_every_option() {
        for word in ["oldest", "start", "beginning"] {
            assert_eq!(from(word), Ok(StartPosition::Earliest));
            assert_eq!(end_or_time(word), Ok(StartPosition::Earliest));
            assert_eq!(reset_to(word), Ok(ResetPosition::Earliest));
        }
        assert_eq!(from("newest"), Ok(StartPosition::Latest));
        assert_eq!(until("newest"), Ok(EndPosition::End));
        assert_eq!(trim_to("newest"), Ok(TrimPosition::Latest));
        assert_eq!(reset_to("newest"), Ok(ResetPosition::Latest));
    }

    #[test]
    fn seconds_are_refused_by_every_option() {
        let seconds = "@1769882400";
        let errors = [
            from(seconds).err(),
            until(seconds).err(),
            trim_to(seconds).err(),
            reset_to(seconds).err(),
            super::super::times(&format!("{seconds}..")).err(),
        ];
        for error in errors {
            assert!(error.as_ref().is_some_and(|e| e.contains("milliseconds")), "{error:?}");
        }
    }
}
