//! Parses values of configuration keys.

/// An invalid value: describes the valid ones, as in `must be true or false`.
pub(crate) type InvalidValue = String;

/// Parses a whole number between `min` and `max`.
///
/// # Errors
/// A description of the valid values.
pub(crate) fn number(text: &str, min: i64, max: i64) -> Result<i64, InvalidValue> {
    let parsed = text.trim().parse::<i64>().ok().filter(|number| (min..=max).contains(number));
    parsed.ok_or_else(|| match (min, max) {
        (min, i64::MAX) => format!("must be a whole number of at least {min}"),
        (min, max) => format!("must be a whole number between {min} and {max}"),
    })
}

/// Parses a number from 0 to 1.
///
/// # Errors
/// A description of the valid values.
pub(crate) fn fraction(text: &str) -> Result<f64, InvalidValue> {
    let parsed = text.trim().parse::<f64>().ok().filter(|number| (0.0..=1.0).contains(number));
    parsed.ok_or_else(|| "must be a number between 0 and 1".into())
}

/// Parses `true` or `false`.
///
/// # Errors
/// A description of the valid values.
pub(crate) fn boolean(text: &str) -> Result<bool, InvalidValue> {
    match text.trim().to_ascii_lowercase().as_str() {
        "true" => Ok(true),
        "false" => Ok(false),
        _ => Err("must be true or false".into()),
    }
}

/// Splits a list at its commas, and removes the spaces around the items.
pub(crate) fn list(text: &str) -> Vec<String> {
    text.split(',').map(str::trim).filter(|item| !item.is_empty()).map(str::to_owned).collect()
}

/// Finds a word in a table.
///
/// # Errors
/// A description of the valid values.
pub(crate) fn word<T: Copy>(text: &str, words: &[(&str, T)]) -> Result<T, InvalidValue> {
    let found = words.iter().find(|(word, _)| *word == text.trim());
    found.map(|(_, value)| *value).ok_or_else(|| {
        let words: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
        format!("must be one of {}", words.join(", "))
    })
}

/// Finds the known name most similar to `name`, if one is similar enough.
pub fn nearest<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let most = (name.len() / 3).max(2);
    known
        .filter(|other| other.len().abs_diff(name.len()) <= most)
        .map(|other| (distance(name, other), other))
        .filter(|(distance, _)| *distance <= most)
        .min()
        .map(|(_, other)| other)
}

/// Finds the known name of which `name` is a typo: it differs in one or two characters, in case, or
/// in `_` and `-` instead of dots.
pub(crate) fn typo_of<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let plain = name.to_ascii_lowercase().replace(['_', '-'], ".");
    let most = if plain.len() < 12 { 1 } else { 2 };
    known
        .filter(|other| other.len().abs_diff(plain.len()) <= most)
        .map(|other| (distance(&plain, other), other))
        .filter(|(distance, _)| *distance <= most)
        .min()
        .map(|(_, other)| other)
}

/// The Levenshtein distance: how many characters to insert, remove or replace.
fn distance(a: &str, b: &str) -> usize {
    let b: Vec<char> = b.chars().collect();
    let mut row: Vec<usize> = (0..=b.len()).collect();
    for (i, x) in a.chars().enumerate() {
        let mut corner = row[0];
        row[0] = i + 1;
        for (j, y) in b.iter().enumerate() {
            let replaced = corner + usize::from(x != *y);
            corner = row[j + 1];
            row[j + 1] = replaced.min(corner + 1).min(row[j] + 1);
        }
    }
    row[b.len()]
}
