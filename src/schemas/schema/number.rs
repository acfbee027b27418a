//! Compares numbers by their decimal digits, without rounding.

/// The significant digits, and the power of ten of the last one.
fn digits(text: &str) -> (String, i64) {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let all = format!("{whole}{fraction}");
    let all = all.trim_start_matches(['-', '0']);
    let kept = all.trim_end_matches('0');
    let shift = (all.len() - kept.len()) as i64 - fraction.len() as i64;
    let exponent = exponent.parse().unwrap_or(i64::MAX).saturating_add(shift);
    (kept.to_owned(), if kept.is_empty() { 0 } else { exponent })
}

/// Whether a float has all the digits of `text`, from which it was parsed.
pub(crate) fn holds<T: Copy + Into<f64> + serde::Serialize>(float: T, text: &str) -> bool {
    /// No double has more significant digits.
    const MOST: usize = 767;
    let (given, wide) = (digits(text), float.into());
    let is_given =
        |printed: serde_json::Result<String>| printed.is_ok_and(|it| digits(&it) == given);
    is_given(serde_json::to_string(&float))
        || is_given(serde_json::to_string(&wide))
        || digits(&format!("{wide:.*e}", given.0.len().clamp(1, MOST) - 1)) == given
}

/// Whether a float is exactly the integer `text`.
pub(crate) fn is_integer(float: f64, text: &str) -> bool {
    digits(&format!("{float:.0}")) == digits(text)
}

/// Both numbers have at most the digits and the range of a double or a 64-bit integer.
pub(crate) fn is_multiple(number: &str, of: &str) -> bool {
    let ((number, high), (of, low)) = (digits(number), digits(of));
    match (number.parse::<u128>(), of.parse::<u128>()) {
        (Ok(number), Ok(of)) => {
            high >= low && (low..high).fold(number % of, |rest, _| rest * 10 % of) == 0
        }
        _ => number.is_empty(),
    }
}
