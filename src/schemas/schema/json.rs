//! JSON that keeps the digits of its numbers and the order of its keys. serde_json checks the
//! syntax; its own `Value` would round decimals and sort keys.

use std::borrow::Cow;
use std::fmt;

use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::limits::MAX_DEPTH;
use super::{Format, InvalidSchema, Mismatch};
use klog_base::Order as _;

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Json<'a> {
    Null,
    Bool(bool),
    Number(&'a str),
    String(Cow<'a, str>),
    Array(Vec<Json<'a>>),
    Object(Vec<(Cow<'a, str>, Json<'a>)>),
}

impl<'a> Json<'a> {
    pub(crate) fn parse(bytes: &'a [u8]) -> Result<Json<'a>, Mismatch> {
        Json::of(checked(bytes)?).map_err(not_json)
    }

    fn of(raw: &'a RawValue) -> serde_json::Result<Json<'a>> {
        let text = raw.get();
        Ok(match text.as_bytes().first() {
            Some(b'n') | None => Json::Null,
            Some(first @ (b't' | b'f')) => Json::Bool(*first == b't'),
            Some(b'"') => Json::String(serde_json::from_str::<Text<'a>>(text)?.0),
            Some(b'[') => {
                let items: Vec<&RawValue> = serde_json::from_str(text)?;
                Json::Array(items.into_iter().map(Json::of).collect::<Result<_, _>>()?)
            }
            Some(b'{') => {
                let Members(members) = serde_json::from_str(text)?;
                let members = members.into_iter().map(|(key, raw)| Ok((key.0, Json::of(raw)?)));
                Json::Object(members.collect::<serde_json::Result<_>>()?)
            }
            Some(_) => Json::Number(text),
        })
    }

    /// The value, or its kind, for a message.
    pub(crate) fn describe(&self) -> String {
        match self {
            Json::Null => "null".to_owned(),
            Json::Bool(value) => value.to_string(),
            Json::Number(digits) => (*digits).to_owned(),
            Json::String(text) => format!("{text:?}"),
            Json::Array(_) => "an array".to_owned(),
            Json::Object(_) => "an object".to_owned(),
        }
    }

    /// Appends the value with the keys of all objects sorted.
    pub(crate) fn write_sorted(&self, out: &mut Vec<u8>) {
        match self {
            Json::String(text) => put_string(out, text),
            Json::Array(items) => {
                out.push(b'[');
                for item in items {
                    item.write_sorted(out);
                    out.push(b',');
                }
                close(out, b']');
            }
            Json::Object(members) => {
                let mut sorted = Vec::from_iter(members);
                sorted.order_by_key(|(key, _)| key);
                out.push(b'{');
                for (key, value) in sorted {
                    put_string(out, key);
                    out.push(b':');
                    value.write_sorted(out);
                    out.push(b',');
                }
                close(out, b'}');
            }
            Json::Null | Json::Bool(_) | Json::Number(_) => out.extend(self.describe().bytes()),
        }
    }
}

/// Borrows a string unless it has escapes.
#[derive(serde::Deserialize)]
struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

struct Members<'a>(Vec<(Text<'a>, &'a RawValue)>);

impl<'de> Deserialize<'de> for Members<'de> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Members<'de>, D::Error> {
        from.deserialize_map(Members(Vec::new()))
    }
}

impl<'de> Visitor<'de> for Members<'de> {
    type Value = Members<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Members<'de>, A::Error> {
        while let Some(member) = map.next_entry()? {
            self.0.push(member);
        }
        Ok(self)
    }
}

/// Checks that `bytes` are one JSON value within [`MAX_DEPTH`].
///
/// # Errors
/// The fault in the syntax, or the depth.
pub fn checked(bytes: &[u8]) -> Result<&RawValue, Mismatch> {
    let raw = serde_json::from_slice(bytes).map_err(not_json)?;
    if is_deeper(bytes, MAX_DEPTH) { Err(Mismatch::too_deep()) } else { Ok(raw) }
}

fn not_json(error: serde_json::Error) -> Mismatch {
    Mismatch::new(format!("not JSON: {}", error.to_string().replace(" line 1 column", " column")))
}

pub(super) fn is_deeper(bytes: &[u8], levels: usize) -> bool {
    let mut depth = 0usize;
    memchr::memchr2_iter(b'[', b'{', bytes).nth(levels).is_some()
        && marked(bytes).any(|(byte, is_quoted)| {
            match byte {
                b'[' | b'{' if !is_quoted => depth += 1,
                b']' | b'}' if !is_quoted => depth = depth.saturating_sub(1),
                _ => {}
            }
            depth > levels
        })
}

/// How often the `signs` occur outside of strings.
pub fn count_signs(bytes: &[u8], signs: &[u8]) -> usize {
    marked(bytes).filter(|(byte, is_quoted)| !is_quoted && signs.contains(byte)).count()
}

/// Each byte, and whether it belongs to a string.
fn marked(bytes: &[u8]) -> impl Iterator<Item = (u8, bool)> {
    let (mut is_open, mut is_escaped) = (false, false);
    bytes.iter().map(move |&byte| {
        let was_open = is_open;
        is_open ^= byte == b'"' && !is_escaped;
        is_escaped = is_open && byte == b'\\' && !is_escaped;
        (byte, was_open || is_open)
    })
}

/// Replaces the comments that Avro's Java library allows with spaces, so positions stay.
pub fn without_comments(text: &str) -> String {
    let (mut out, mut rest) = (String::with_capacity(text.len()), text);
    loop {
        let slash = marked(rest.as_bytes()).position(|it| it == (b'/', false));
        let (plain, after) = rest.split_at(slash.unwrap_or(rest.len()));
        out.push_str(plain);
        let end = match after.as_bytes().get(1) {
            Some(b'/') => after.find('\n').or(Some(after.len())),
            Some(b'*') => after[2..].find("*/").map(|at| at + 4),
            _ => None,
        };
        let Some(end) = end else { return out + after };
        out.extend(after[..end].bytes().map(|byte| if byte == b'\n' { '\n' } else { ' ' }));
        rest = &after[end..];
    }
}

/// Parses the JSON of a schema.
pub(super) fn schema_value(format: Format, text: &str) -> Result<serde_json::Value, InvalidSchema> {
    if is_deeper(text.as_bytes(), MAX_DEPTH) {
        return Err(InvalidSchema::TooDeep);
    }
    serde_json::from_str(text).map_err(|error| InvalidSchema::syntax(format, error))
}

/// Appends JSON without the space between its tokens.
///
/// # Errors
/// Those of [`checked`].
pub fn append_compact(bytes: &[u8], out: &mut Vec<u8>) -> Result<(), Mismatch> {
    checked(bytes)?;
    let (mut kept_from, mut at, mut is_quoted) = (0, 0, false);
    while at < bytes.len() {
        match bytes[at] {
            b'"' => is_quoted = !is_quoted,
            b'\\' => at += 1,
            // Valid JSON has no other bytes this low outside of strings.
            ..=b' ' if !is_quoted => {
                out.extend_from_slice(&bytes[kept_from..at]);
                kept_from = at + 1;
            }
            _ => {}
        }
        at += 1;
    }
    out.extend_from_slice(&bytes[kept_from..]);
    Ok(())
}

/// The path, in jq's notation, of the value in which a prefix of some JSON ends.
pub(super) fn path_at_end(prefix: &[u8]) -> String {
    enum Level {
        Item(usize),
        /// The last key with its quotes, and whether it is still being read.
        Member(Vec<u8>, bool),
    }
    let mut levels = Vec::new();
    for (byte, is_quoted) in marked(prefix) {
        match (byte, levels.last_mut()) {
            (_, Some(Level::Member(key, true))) if is_quoted => key.push(byte),
            _ if is_quoted => {}
            (b'[', _) => levels.push(Level::Item(0)),
            (b'{', _) => levels.push(Level::Member(Vec::new(), true)),
            (b']' | b'}', _) => drop(levels.pop()),
            (b',', Some(Level::Item(index))) => *index += 1,
            (b',', Some(level)) => *level = Level::Member(Vec::new(), true),
            (b':', Some(Level::Member(_, is_key))) => *is_key = false,
            _ => {}
        }
    }
    let step = |level: &Level| match level {
        Level::Item(index) => format!("[{index}]"),
        Level::Member(key, _) if key.is_empty() => String::new(),
        Level::Member(key, _) => format!(".{}", String::from_utf8_lossy(key).trim_matches('"')),
    };
    levels.iter().map(step).collect()
}

/// `"name":`
pub(super) fn key(name: &str) -> Vec<u8> {
    let mut out = Vec::with_capacity(name.len() + 3);
    put(&mut out, name);
    out.push(b':');
    out
}

pub(super) fn put_string(out: &mut Vec<u8>, text: &str) {
    put(out, text);
}

/// Appends a string or a number.
pub(super) fn put(out: &mut Vec<u8>, value: &(impl serde::Serialize + ?Sized)) {
    // Writing these to memory cannot fail.
    let _ = serde_json::to_writer(out, value);
}

/// Ends an array or object in which each value is followed by a comma.
pub(super) fn close(out: &mut Vec<u8>, bracket: u8) {
    out.pop_if(|last| *last == b',');
    out.push(bracket);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compact_json_keeps_strings_and_digits() {
        let mut out = Vec::new();
        append_compact(b" {\"b \\\" [\": 1.10,\r\n \"a\\\\\": [ ] }", &mut out).expect("valid");
        assert_eq!(out, br#"{"b \" [":1.10,"a\\":[]}"#);
    }

    #[test]
    fn deep_json_is_refused() {
        let nested = |depth| "[".repeat(depth) + &"]".repeat(depth);
        assert!(Json::parse(nested(MAX_DEPTH).as_bytes()).is_ok());
        assert_eq!(Json::parse(nested(100_000).as_bytes()), Err(Mismatch::too_deep()));
    }

    #[test]
    fn path_names_the_value_at_the_end_of_a_prefix() {
        assert_eq!(path_at_end(br#"{"a":"x,","b":[{},{"c":"y""#), ".b[1].c");
    }
}
