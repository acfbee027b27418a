//! The text of Avro's logical types: dates, times and decimals.

use std::io::Write as _;

use jiff::civil::{Date, DateTime, Time};
use jiff::tz::Offset;
use jiff::{SignedDuration, Timestamp};
use num_bigint::{BigInt, Sign};

use crate::Mismatch;

/// The digits of a decimal. Converting them takes quadratic time.
pub(crate) const MAX_DIGITS: usize = 2500;

const EPOCH: DateTime = DateTime::constant(1970, 1, 1, 0, 0, 0, 0);
const NANOS_PER_SECOND: i128 = 1_000_000_000;
const NANOS_PER_DAY: i128 = 86_400 * NANOS_PER_SECOND;
/// The days from 1970 to the years 1 and 10000.
const CALENDAR: std::ops::Range<i128> = -719_162..2_932_897;

/// How JSON shows `bytes` and `fixed`.
#[derive(Clone, Copy)]
pub(crate) enum BinaryForm {
    Base64,
    Uuid,
    Decimal { precision: usize, scale: usize },
    BigDecimal,
    Duration,
}

/// How JSON shows an `int` or `long` that is a time.
#[derive(Clone, Copy)]
pub(crate) enum TimeForm {
    Date,
    Time(Unit),
    Instant(Unit),
    Local(Unit),
}

/// The value is the number of digits after the second.
#[derive(Clone, Copy)]
pub(crate) enum Unit {
    Millis = 3,
    Micros = 6,
    Nanos = 9,
}

impl TimeForm {
    fn nanos_per_step(self) -> i128 {
        match self {
            TimeForm::Date => NANOS_PER_DAY,
            TimeForm::Time(unit) | TimeForm::Instant(unit) | TimeForm::Local(unit) => {
                10i128.pow(9 - unit as u32)
            }
        }
    }

    /// Appends a JSON string with a fixed number of digits, so that times sort as text. Returns
    /// false for a number outside the calendar or the day.
    pub(crate) fn write(self, number: i64, out: &mut Vec<u8>) -> bool {
        let nanos = i128::from(number) * self.nanos_per_step();
        let days = if matches!(self, TimeForm::Time(_)) { 0..1 } else { CALENDAR };
        if !days.contains(&nanos.div_euclid(NANOS_PER_DAY)) {
            return false;
        }
        let (seconds, rest) = (nanos / NANOS_PER_SECOND, nanos % NANOS_PER_SECOND);
        let Ok(at) = EPOCH.checked_add(SignedDuration::new(seconds as i64, rest as i32)) else {
            return false;
        };
        // Writing to memory cannot fail.
        let _ = match self {
            TimeForm::Date => write!(out, "\"{}\"", at.date()),
            TimeForm::Time(unit) => write!(out, "\"{:.*}\"", unit as usize, at.time()),
            TimeForm::Instant(unit) => write!(out, "\"{at:.*}Z\"", unit as usize),
            TimeForm::Local(unit) => write!(out, "\"{at:.*}\"", unit as usize),
        };
        true
    }

    pub(crate) fn parse(self, text: &str) -> Result<i64, Mismatch> {
        let (at, example) = match self {
            TimeForm::Date => {
                let date = text.parse::<Date>().ok().filter(|_| !text.contains(':'));
                (date.map(DateTime::from), "a date like 2026-01-31")
            }
            TimeForm::Time(_) => {
                let time = text.parse::<Time>().ok().filter(|_| !text.contains(['+', '-', '[']));
                (
                    time.map(|time| EPOCH.date().to_datetime(time)),
                    "a time without a zone, like 18:30:00",
                )
            }
            TimeForm::Instant(_) => {
                // jiff's timestamps end a day before 9999-12-31, which people use for "never".
                let in_utc = text
                    .strip_suffix('Z')
                    .filter(|it| it.parse::<Timestamp>().is_err())
                    .and_then(|local| local.parse().ok());
                let at = || Some(Offset::UTC.to_datetime(text.parse::<Timestamp>().ok()?));
                (in_utc.or_else(at), "a time with its zone, like 2026-01-31T18:30:00Z")
            }
            TimeForm::Local(_) => {
                let at = text.parse().ok().filter(|_| text.parse::<Timestamp>().is_err());
                (at, "a time without a zone, like 2026-01-31T18:30:00")
            }
        };
        let at = at.ok_or_else(|| Mismatch::new(format!("{text:?} is not {example}")))?;
        let (nanos, step) = (at.duration_since(EPOCH).as_nanos(), self.nanos_per_step());
        if nanos % step != 0 {
            return Err(Mismatch::new(format!("{text:?} is more precise than the field")));
        }
        i64::try_from(nanos / step).map_err(|_| Mismatch::new(format!("{text:?} is out of range")))
    }
}

/// A number with all its digits: `unscaled` × 10^−`scale`.
pub(crate) struct Decimal {
    pub unscaled: BigInt,
    pub scale: i64,
}

fn too_long() -> Mismatch {
    Mismatch::new(format!("the decimal has more than {MAX_DIGITS} digits"))
}

impl Decimal {
    /// From big-endian two's complement.
    pub(crate) fn from_bytes(bytes: &[u8], scale: i64) -> Result<Decimal, Mismatch> {
        if bytes.len() > MAX_DIGITS * 2 / 5 {
            return Err(too_long());
        }
        Ok(Decimal { unscaled: BigInt::from_signed_bytes_be(bytes), scale })
    }

    pub(crate) fn parse(text: &str) -> Result<Decimal, Mismatch> {
        if text.len() > 2 * MAX_DIGITS {
            return Err(too_long());
        }
        let (digits, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
        let is_plain = !digits.contains('_') && fraction.bytes().all(|byte| byte.is_ascii_digit());
        match (format!("{whole}{fraction}").parse(), exponent.parse::<i64>()) {
            (Ok(unscaled), Ok(exponent)) if is_plain => {
                Ok(Decimal { unscaled, scale: (fraction.len() as i64).saturating_sub(exponent) })
            }
            _ => Err(Mismatch::new(format!("{text:?} is not a decimal number"))),
        }
    }

    /// The unscaled value at another scale; `None` if that would round.
    pub(crate) fn at_scale(&self, scale: usize) -> Option<BigInt> {
        let shift = (scale as i64).saturating_sub(self.scale);
        let digits = u32::try_from(shift.unsigned_abs()).ok();
        let factor = BigInt::from(10).pow(digits.filter(|n| *n as usize <= 2 * MAX_DIGITS)?);
        match shift {
            0.. => Some(&self.unscaled * factor),
            _ => {
                ((&self.unscaled % &factor).sign() == Sign::NoSign).then(|| &self.unscaled / factor)
            }
        }
    }

    /// Appends a JSON number.
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        let sign = if self.unscaled.sign() == Sign::Minus { "-" } else { "" };
        let magnitude = self.unscaled.magnitude();
        let digits =
            u64::try_from(magnitude).map_or_else(|_| magnitude.to_string(), |it| it.to_string());
        // Writing to memory cannot fail.
        let _ = match usize::try_from(self.scale) {
            Ok(0) => write!(out, "{sign}{digits}"),
            Ok(scale @ ..=MAX_DIGITS) => {
                out.extend_from_slice(sign.as_bytes());
                out.resize(out.len() + (scale + 1).saturating_sub(digits.len()), b'0');
                out.extend_from_slice(digits.as_bytes());
                return out.insert(out.len() - scale, b'.');
            }
            _ => write!(out, "{sign}{digits}e{}", -i128::from(self.scale)),
        };
    }
}
