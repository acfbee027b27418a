//! Keys with default and valid values, declared in tables.

use super::key::{Key, Kind};
use super::value::{InvalidValue, boolean, list, number, word};

/// The valid values of a key, beyond their type.
#[derive(Clone, Copy, Debug)]
pub enum Valid {
    /// All values of the type.
    Any,
    /// Numbers from this minimum.
    AtLeast(i64),
    /// Numbers between minimum and maximum, inclusive.
    Between(i64, i64),
    /// These words; for a list, each item must be one of them.
    Words(&'static [&'static str]),
    /// The values that the function accepts.
    By(fn(&str) -> Result<(), InvalidValue>),
}

/// A key with its default and its valid values.
#[derive(Clone, Copy, Debug)]
pub struct KeySpec {
    /// Name, type and documentation.
    pub key: Key,
    /// The default; `None` if the key has none.
    pub default: Option<&'static str>,
    /// The valid values.
    pub valid: Valid,
    /// The broker's key for the default.
    pub broker_key: Option<&'static str>,
    /// Whether `DescribeConfigs` omits the key until it is set.
    pub internal: bool,
}

/// A row of a table of keys.
pub(super) const fn key(
    name: &'static str,
    kind: Kind,
    default: &'static str,
    valid: Valid,
    broker_key: Option<&'static str>,
    doc: &'static str,
) -> KeySpec {
    let key = Key { name, kind, doc, dynamic: true };
    KeySpec { key, default: Some(default), valid, broker_key, internal: false }
}

impl KeySpec {
    /// Checks a value.
    ///
    /// # Errors
    /// A description of the valid values.
    pub fn check(&self, value: &str) -> Result<(), InvalidValue> {
        check(self.key.kind, self.valid, value)
    }
}

/// Checks a value against type and valid values.
///
/// # Errors
/// A description of the valid values.
pub(crate) fn check(kind: Kind, valid: Valid, value: &str) -> Result<(), InvalidValue> {
    let (least, most) = match (valid, kind) {
        (Valid::AtLeast(least), Kind::Int) => (least, i64::from(i32::MAX)),
        (Valid::AtLeast(least), _) => (least, i64::MAX),
        (Valid::Between(least, most), _) => (least, most),
        (_, Kind::Int) => (i64::from(i32::MIN), i64::from(i32::MAX)),
        (_, Kind::Short) => (i64::from(i16::MIN), i64::from(i16::MAX)),
        _ => (i64::MIN, i64::MAX),
    };
    match kind {
        Kind::Boolean => drop(boolean(value)?),
        Kind::Int | Kind::Short | Kind::Long => drop(number(value, least, most)?),
        Kind::Double => {
            value.trim().parse::<f64>().map(drop).map_err(|_| "must be a number".to_owned())?;
        }
        Kind::String | Kind::List | Kind::Class | Kind::Password => {}
    }
    match valid {
        Valid::Words(words) => {
            let words: Vec<(&str, ())> = words.iter().map(|word| (*word, ())).collect();
            match kind {
                Kind::List => list(value).iter().try_for_each(|item| word(item, &words)),
                _ => word(value, &words),
            }
        }
        Valid::By(check) => check(value),
        Valid::Any | Valid::AtLeast(_) | Valid::Between(..) => Ok(()),
    }
}
