//! Takes JSON apart without a tree. The parts are slices of the text, so numbers keep their digits.

use std::borrow::Cow;
use std::fmt;

use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;

/// The name and the JSON of a member of an object.
pub(super) type Member<'a> = (Cow<'a, str>, &'a str);

/// The members of an object in order, also those with equal names.
pub(super) fn members(object: &str) -> serde_json::Result<Vec<Member<'_>>> {
    serde_json::from_str(object).map(|Members(members)| members)
}

/// The JSON of each item of an array; `None` for other JSON.
pub(super) fn items(array: &str) -> Option<Vec<&str>> {
    let items: Vec<&RawValue> = serde_json::from_str(array).ok()?;
    Some(items.into_iter().map(RawValue::get).collect())
}

/// The text that valid JSON stands for: a string loses its quotes and escapes, and other JSON stays
/// as it is written. `None` for null.
///
/// # Errors
/// If a string has half of a surrogate pair.
pub fn json_text(json: &str) -> Result<Option<Cow<'_, str>>, String> {
    let Some(inner) = json.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) else {
        return Ok((json != "null").then_some(json.into()));
    };
    if memchr::memchr(b'\\', inner.as_bytes()).is_none() {
        return Ok(Some(inner.into()));
    }
    let text = serde_json::from_str(json).map(|Text(text)| Some(text));
    text.map_err(|_| r"a string has a \u escape that is no character".to_owned())
}

/// The JSON of a field of a document. In `a.b`, the dot leads into the object `a`, unless a field
/// has that whole name.
///
/// # Errors
/// A message for the author of the document.
pub fn json_field<'a>(document: &'a [u8], name: &str) -> Result<&'a str, String> {
    let mut fields =
        members(checked_object(document)?).map_err(|error| explain_json_error(document, &error))?;
    let mut rest = name;
    loop {
        let find = |name: &str| fields.iter().rfind(|(it, _)| it == name).map(|(_, json)| *json);
        if let Some(json) = find(rest) {
            return Ok(json);
        }
        let inner = rest.split_once('.').and_then(|(outer, inner)| {
            rest = inner;
            members(find(outer)?).ok()
        });
        fields = inner.ok_or_else(|| format!("the field {name:?} is missing"))?;
    }
}

/// The text of a line that begins like a JSON object.
pub(super) fn checked_object(line: &[u8]) -> Result<&str, String> {
    match line.trim_ascii_start().first() {
        Some(b'{' | 0) | None => str::from_utf8(line).map_err(|_| NOT_UTF8.to_owned()),
        Some(b'[') => {
            Err("it is a JSON array, not a JSON object; `jq -c '.[]'` writes one record per line"
                .to_owned())
        }
        Some(_) => Err("it is not a JSON object".to_owned()),
    }
}

struct Members<'a>(Vec<Member<'a>>);

impl<'de> Deserialize<'de> for Members<'de> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Members<'de>, D::Error> {
        // Room for the fields of a record.
        from.deserialize_map(Members(Vec::with_capacity(10)))
    }
}

impl<'de> Visitor<'de> for Members<'de> {
    type Value = Members<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Members<'de>, A::Error> {
        while let Some((Text(name), json)) = map.next_entry::<Text<'de>, &RawValue>()? {
            self.0.push((name, json.get()));
        }
        Ok(self)
    }
}

/// A string. Borrows from the JSON unless it has escapes.
#[derive(serde::Deserialize)]
#[serde(transparent)]
struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

const NOT_UTF8: &str = "it is not UTF-8: save the input as UTF-8";

/// Explains why a line is not valid JSON. Common causes are another encoding and a word processor.
pub fn explain_json_error(line: &[u8], error: &serde_json::Error) -> String {
    if line.contains(&0) {
        return "it has NUL bytes: UTF-16 without a byte-order mark? Save the input as UTF-8"
            .to_owned();
    }
    let Ok(text) = std::str::from_utf8(line) else {
        return NOT_UTF8.to_owned();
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
