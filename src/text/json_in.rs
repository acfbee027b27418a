//! Parses a record from one line of JSON, in the shape that `consume --format json` prints.

use std::borrow::Cow;
use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use bytestring::ByteString;
use serde::de::value::MapAccessDeserializer;
use serde::de::{Deserialize, Deserializer, Error as _, IgnoredAny, MapAccess, Visitor};

/// The fields of one line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonRecord {
    /// `None`: the partitioner chooses.
    pub partition: Option<i32>,
    pub timestamp: Timestamp,
    /// `None` for null.
    pub key: Option<Bytes>,
    /// `None` for null.
    pub value: Option<Bytes>,
    /// In order; a name may occur more than once.
    pub headers: Vec<(ByteString, Option<Bytes>)>,
}

/// The timestamp field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Timestamp {
    /// Missing: the record gets the current time.
    Now,
    /// `null`: the record has no timestamp (−1 on the wire).
    Absent,
    /// Milliseconds since the Unix epoch.
    At(i64),
}

/// Parses one line. Strings without escapes are slices of the line.
///
/// # Errors
/// A message for the author of the line.
pub fn parse_json(line: &Bytes) -> Result<JsonRecord, String> {
    // serde would also read the fields of a struct from an array.
    match line.trim_ascii_start().first() {
        Some(b'{' | 0) | None => {}
        Some(b'[') => {
            return Err(
                "it is a JSON array, not a JSON object; `jq -c '.[]'` writes one record per line"
                    .to_owned(),
            );
        }
        Some(_) => return Err("it is not a JSON object: {\"value\":\"…\"}".to_owned()),
    }
    let parsed: Line<'_> = serde_json::from_slice(line).map_err(|error| {
        why_decoded(line).map_or_else(|| explain_json_error(line, &error), str::to_owned)
    })?;
    if parsed.decoded.or(parsed.key_schema).or(parsed.value_schema).is_some() {
        return Err(why_decoded(line).unwrap_or(DECODED).to_owned());
    }
    if parsed.control.is_some() {
        return Err("it is a control record; only brokers write those".to_owned());
    }
    let value = one_of(line, "value", parsed.value, parsed.value_base64)?
        .ok_or("`value` is missing (null makes a tombstone)")?;
    let key = one_of(line, "key", parsed.key, parsed.key_base64)?.flatten();
    let headers = match parsed.headers {
        None | Some(None) => Vec::new(),
        Some(Some(headers)) => {
            headers.into_iter().map(|h| header(line, h)).collect::<Result<_, String>>()?
        }
    };
    let partition = match parsed.partition.flatten() {
        Some(number) if number < 0 => return Err(format!("partition {number} does not exist")),
        partition => partition,
    };
    let timestamp = match parsed.timestamp {
        None => Timestamp::Now,
        Some(None) => Timestamp::Absent,
        Some(Some(at)) => Timestamp::At(at),
    };
    Ok(JsonRecord { partition, timestamp, key, value, headers })
}

const DECODED: &str = "its key and value were decoded by `klog dump-segment`; add --raw there to get the original bytes";

/// Why a line whose key or value was decoded cannot be written as it is.
fn why_decoded(line: &Bytes) -> Option<&'static str> {
    #[derive(serde::Deserialize)]
    struct Marked {
        decoded: Option<IgnoredAny>,
        key_schema: Option<IgnoredAny>,
        value_schema: Option<IgnoredAny>,
    }
    let marked: Marked = serde_json::from_slice(line).ok()?;
    let value = marked.value_schema.map(|_| "its value was decoded with a schema; add --schema");
    let key = marked.key_schema.map(|_| "its key was decoded with a schema; add --key-schema");
    marked.decoded.map(|_| DECODED).or(value).or(key)
}

fn header(line: &Bytes, Header(header): Header<'_>) -> Result<(ByteString, Option<Bytes>), String> {
    let key = one_of(line, "key", header.key, header.key_base64)
        .map_err(|e| format!("in a header: {e}"))?
        .flatten()
        .ok_or("a header has no `key`")?;
    let key = ByteString::try_from(key).map_err(|_| "a header's key is not UTF-8")?;
    let value = one_of(line, "value", header.value, header.value_base64)
        .map_err(|e| format!("in header {key:?}: {e}"))?;
    Ok((key, value.flatten()))
}

/// Reads a field given as text or as base64: `None` if both are missing, `Some(None)` for null.
fn one_of(
    line: &Bytes,
    name: &str,
    plain: Option<Option<Text<'_>>>,
    base64: Option<Option<Text<'_>>>,
) -> Result<Option<Option<Bytes>>, String> {
    match (plain, base64) {
        (Some(_), Some(_)) => Err(format!("`{name}` and `{name}_base64` exclude each other")),
        (Some(text), None) => Ok(Some(text.map(|t| t.into_bytes(line)))),
        (None, Some(None)) => Ok(Some(None)),
        (None, Some(Some(text))) => {
            let bytes = STANDARD.decode(text.0.as_bytes());
            bytes
                .map(|b| Some(Some(b.into())))
                .map_err(|_| format!("`{name}_base64` is not base64"))
        }
        (None, None) => Ok(None),
    }
}

/// The known fields; serde ignores others. The outer `Option` is `None` for a missing field, the
/// inner one for null.
#[derive(serde::Deserialize)]
struct Line<'a> {
    #[serde(default, deserialize_with = "present")]
    partition: Option<Option<i32>>,
    #[serde(default, deserialize_with = "present")]
    timestamp: Option<Option<i64>>,
    #[serde(borrow, default, deserialize_with = "present")]
    key: Option<Option<Text<'a>>>,
    #[serde(borrow, default, deserialize_with = "present")]
    key_base64: Option<Option<Text<'a>>>,
    #[serde(borrow, default, deserialize_with = "present")]
    value: Option<Option<Text<'a>>>,
    #[serde(borrow, default, deserialize_with = "present")]
    value_base64: Option<Option<Text<'a>>>,
    #[serde(borrow, default, deserialize_with = "present")]
    headers: Option<Option<Vec<Header<'a>>>>,
    control: Option<IgnoredAny>,
    decoded: Option<IgnoredAny>,
    key_schema: Option<IgnoredAny>,
    value_schema: Option<IgnoredAny>,
}

/// A header, which must be an object: serde would also read the fields from an array.
struct Header<'a>(HeaderFields<'a>);

impl<'de: 'a, 'a> Deserialize<'de> for Header<'a> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Header<'a>, D::Error> {
        from.deserialize_any(HeaderVisitor)
    }
}

struct HeaderVisitor;

impl<'de> Visitor<'de> for HeaderVisitor {
    type Value = Header<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(r#"a header like {"key":"name","value":"text"}"#)
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Self::Value, A::Error> {
        HeaderFields::deserialize(MapAccessDeserializer::new(map)).map(Header)
    }
}

#[derive(serde::Deserialize)]
struct HeaderFields<'a> {
    #[serde(borrow, default, deserialize_with = "present")]
    key: Option<Option<Text<'a>>>,
    #[serde(borrow, default, deserialize_with = "present")]
    key_base64: Option<Option<Text<'a>>>,
    #[serde(borrow, default, deserialize_with = "present")]
    value: Option<Option<Text<'a>>>,
    #[serde(borrow, default, deserialize_with = "present")]
    value_base64: Option<Option<Text<'a>>>,
}

fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    from: D,
) -> Result<Option<Option<T>>, D::Error> {
    Option::<T>::deserialize(from).map(Some)
}

/// A string. Borrows from the line unless it has escapes.
struct Text<'a>(Cow<'a, str>);

impl Text<'_> {
    fn into_bytes(self, line: &Bytes) -> Bytes {
        match self.0 {
            Cow::Borrowed(text) => line.slice_ref(text.as_bytes()),
            Cow::Owned(text) => Bytes::from(text),
        }
    }
}

impl<'de: 'a, 'a> Deserialize<'de> for Text<'a> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Text<'a>, D::Error> {
        from.deserialize_any(TextVisitor).map(Text)
    }
}

struct TextVisitor;

impl<'de> Visitor<'de> for TextVisitor {
    type Value = Cow<'de, str>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string or null")
    }

    fn visit_borrowed_str<E: serde::de::Error>(self, text: &'de str) -> Result<Self::Value, E> {
        Ok(Cow::Borrowed(text))
    }

    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Self::Value, E> {
        Ok(Cow::Owned(text.to_owned()))
    }

    fn visit_map<A: serde::de::MapAccess<'de>>(self, _: A) -> Result<Self::Value, A::Error> {
        Err(A::Error::custom("found an object where a string belongs; quote JSON that is a value"))
    }
}

/// Explains why a line is not valid JSON. Common causes are another encoding and a word processor.
pub fn explain_json_error(line: &[u8], error: &serde_json::Error) -> String {
    if line.contains(&0) {
        return "it has NUL bytes: UTF-16 without a byte-order mark? Save the input as UTF-8"
            .to_owned();
    }
    let Ok(text) = std::str::from_utf8(line) else {
        return "it is not UTF-8: save the input as UTF-8".to_owned();
    };
    if error.is_eof() {
        return "the JSON does not end on this line; `jq -c .` writes each object on one line"
            .to_owned();
    }
    if error.is_syntax() && has_curly_quote_at(text, error.column()) {
        return format!(
            "it has typographic quotes (column {}): JSON takes \" only",
            error.column()
        );
    }
    without_line(error)
}

/// Whether the parser stopped at a typographic quote. The column counts bytes.
fn has_curly_quote_at(text: &str, column: usize) -> bool {
    let is_curly = |(at, c): (usize, char)| {
        matches!(c, '\u{201c}' | '\u{201d}' | '\u{201e}' | '\u{2018}' | '\u{2019}')
            && at.abs_diff(column) <= 3
    };
    text.char_indices().any(is_curly)
}

/// serde's message, without the line number, which is always 1.
fn without_line(error: &serde_json::Error) -> String {
    let text = error.to_string();
    let at = format!(" at line {} column {}", error.line(), error.column());
    let column = error.column();
    match text.strip_suffix(&at) {
        Some(what) => format!("{what} (column {column})"),
        None => text,
    }
}
