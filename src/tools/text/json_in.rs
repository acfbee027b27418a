//! Parses a record from one line of JSON, as `consume --format json` or `kcat -J` prints it.

use std::borrow::Cow;

use bytes::Bytes;
use bytestring::ByteString;

use super::ByteFormat;
use super::json_members::{Member, checked_object, explain_json_error, items, json_text, members};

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
    /// For the key and the value: whether the line has named its format, as with `key_base64`.
    pub has_format: [bool; 2],
    /// In order; a name may occur more than once.
    pub headers: Vec<(ByteString, Option<Bytes>)>,
    /// The first field that is no part of a record.
    pub ignored: Option<String>,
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
    let text = match checked_object(line) {
        Ok(text) => text,
        Err(why) => return parse_binary_kcat(line).ok_or(why),
    };
    let members = members(text).map_err(|error| explain_json_error(line, &error))?;
    Fields::of(&members)?.record(line)
}

/// kcat copies binary data into its strings, and escapes only ASCII. Read as Latin-1, such a line
/// is valid JSON with one character for each byte.
fn parse_binary_kcat(line: &[u8]) -> Option<JsonRecord> {
    let text = Bytes::from(String::from_iter(line.iter().copied().map(char::from)));
    let members = members(str::from_utf8(&text).ok()?).ok()?;
    let has = |name: &str| members.iter().any(|(it, _)| it == name);
    if !has("payload") || !has("offset") {
        return None;
    }
    let narrow = |bytes: &mut Bytes| {
        let chars = str::from_utf8(bytes).ok()?.chars();
        *bytes = chars.map(|it| u8::try_from(it).ok()).collect::<Option<Vec<u8>>>()?.into();
        Some(())
    };
    let mut record = Fields::of(&members).ok()?.record(&text).ok()?;
    for bytes in record.key.iter_mut().chain(&mut record.value) {
        narrow(bytes)?;
    }
    for (name, value) in &mut record.headers {
        let mut bytes = name.as_bytes().clone();
        narrow(&mut bytes)?;
        *name = ByteString::try_from(bytes).ok()?;
        value.as_mut().map_or(Some(()), narrow)?;
    }
    Some(record)
}

/// The JSON of the fields of a record or a header.
#[derive(Default)]
struct Fields<'a> {
    partition: Option<&'a str>,
    timestamp: Option<&'a str>,
    key: Side<'a>,
    value: Side<'a>,
    headers: Option<&'a str>,
    is_kcat: bool,
    unknown: Option<&'a str>,
}

/// The fields for a key or a value.
#[derive(Default)]
struct Side<'a> {
    plain: Option<&'a str>,
    base64: Option<&'a str>,
    format: Option<&'a str>,
}

impl<'a> Fields<'a> {
    fn of(members: &'a [Member<'_>]) -> Result<Fields<'a>, String> {
        let has = |name: &str| members.iter().any(|(it, _)| it == name);
        let is_kcat = has("payload") && !has("value") && !has("value_base64");
        let mut fields = Fields { is_kcat, ..Fields::default() };
        for (name, json) in members {
            let field = match &**name {
                "partition" => &mut fields.partition,
                "timestamp" => &mut fields.timestamp,
                "ts" if is_kcat => &mut fields.timestamp,
                "key" => &mut fields.key.plain,
                "key_base64" => &mut fields.key.base64,
                "key_format" => &mut fields.key.format,
                "value" => &mut fields.value.plain,
                "payload" if is_kcat => &mut fields.value.plain,
                "value_base64" => &mut fields.value.base64,
                "value_format" => &mut fields.value.format,
                "headers" => &mut fields.headers,
                // The place where the record was read.
                "topic" | "offset" | "timestamp_type" | "file" | "position" | "tstype"
                | "broker" => continue,
                other => {
                    fields.unknown.get_or_insert(other);
                    continue;
                }
            };
            if field.replace(json).is_some() {
                return Err(format!("`{name}` occurs twice"));
            }
        }
        if let Some(why) = fields.unknown.and_then(|_| refusal(members, is_kcat)) {
            return Err(why.to_owned());
        }
        Ok(fields)
    }

    fn record(&self, line: &Bytes) -> Result<JsonRecord, String> {
        let value = self.value.bytes(line, "value")?;
        let value = value.ok_or("`value` is missing (null makes a tombstone)")?;
        // Many documents have a field `value` or `payload`, and would lose their other fields.
        if let Some(name) = self.unknown
            && (self.is_kcat || self.key.is_embedded() || self.value.is_embedded())
        {
            return Err(format!("the field {name:?} is no part of a record, and would be lost"));
        }
        let partition = match self.partition {
            None | Some("null") => None,
            Some(json) => Some(json.parse().map_err(|_| "`partition` is not a whole number")?),
        };
        if let Some(number @ ..0) = partition {
            return Err(format!("partition {number} does not exist"));
        }
        let timestamp = match self.timestamp {
            None => Timestamp::Now,
            Some("null") => Timestamp::Absent,
            Some(json) => Timestamp::At(
                json.parse().map_err(|_| "the timestamp is not a whole number of milliseconds")?,
            ),
        };
        Ok(JsonRecord {
            partition,
            timestamp,
            key: self.key.bytes(line, "key")?.flatten(),
            value,
            has_format: [self.key.has_format(), self.value.has_format()],
            headers: self.headers.map_or(Ok(Vec::new()), |json| headers(line, json))?,
            ignored: self.unknown.map(str::to_owned),
        })
    }
}

/// Why a line lacks the bytes of its record.
fn refusal(members: &[Member<'_>], is_kcat: bool) -> Option<&'static str> {
    let has = |name: &str| members.iter().any(|(it, json)| it == name && *json != "null");
    let of_kcat = ["key_schema_id", "value_schema_id", "key_error", "payload_error"];
    if has("control") {
        Some("it is a control record; only brokers write those")
    } else if has("decoded") {
        Some(
            "its key and value were decoded; `klog dump-segment --raw`, or `klog consume` without --decode, prints the original bytes",
        )
    } else if has("value_schema") {
        Some("its value was decoded with a schema; add --schema")
    } else if has("key_schema") {
        Some("its key was decoded with a schema; add --key-schema")
    } else if is_kcat && of_kcat.into_iter().any(has) {
        Some("kcat has decoded it; without -s, kcat prints the original bytes")
    } else {
        None
    }
}

impl Side<'_> {
    fn has_format(&self) -> bool {
        self.base64.is_some() || self.format.is_some()
    }

    /// Whether the side is JSON other than a string or null.
    fn is_embedded(&self) -> bool {
        self.plain.is_some_and(|json| !json.starts_with(['"', 'n']))
    }

    /// `None` if the side is missing, `Some(None)` for null.
    fn bytes(&self, line: &Bytes, name: &str) -> Result<Option<Option<Bytes>>, String> {
        let (json, format) = match (self.plain, self.base64, self.format) {
            (None, None, _) => return Ok(None),
            (Some(_), Some(_), _) => {
                return Err(format!("`{name}` and `{name}_base64` exclude each other"));
            }
            (Some(json), None, None) => return text(line, json).map(Some),
            (None, Some(json), _) => (json, ByteFormat::Base64),
            (Some(json), None, Some(format)) => {
                let format = ByteFormat::named(format.trim_matches('"'));
                (json, format.ok_or_else(|| format!("`{name}_format` names no format of klog"))?)
            }
        };
        let bytes = json_text(json)?.map(|text| format.parse(text.as_bytes()).map(Bytes::from));
        let bytes = bytes.transpose();
        bytes.map(Some).map_err(|why| format!("the {name} is not {}: {why}", format.name()))
    }
}

fn text(line: &Bytes, json: &str) -> Result<Option<Bytes>, String> {
    Ok(json_text(json)?.map(|text| match text {
        Cow::Borrowed(text) => line.slice_ref(text.as_bytes()),
        Cow::Owned(text) => Bytes::from(text),
    }))
}

const HEADER_SHAPES: &str =
    r#"`headers` is none of [{"key":"name","value":"text"}], {"name":"text"} and ["name","text"]"#;

fn headers(line: &Bytes, json: &str) -> Result<Vec<(ByteString, Option<Bytes>)>, String> {
    let mut headers = Vec::new();
    if matches!(json, "null" | "[]") {
        return Ok(headers);
    }
    if json.starts_with('{') {
        for (name, json) in members(json).map_err(|_| HEADER_SHAPES)? {
            // In kcat's map, each name has a list of its values.
            for value in items(json).unwrap_or_else(|| vec![json]) {
                headers.push((ByteString::from(&*name), text(line, value)?));
            }
        }
        return Ok(headers);
    }
    let mut items = items(json).ok_or(HEADER_SHAPES)?.into_iter();
    while let Some(item) = items.next() {
        let (name, value) = if item.starts_with('"') {
            (text(line, item)?, text(line, items.next().ok_or(HEADER_SHAPES)?)?)
        } else {
            let members = members(item).map_err(|_| HEADER_SHAPES)?;
            let in_header = |why| format!("in a header: {why}");
            let Fields { key, value, .. } = Fields::of(&members).map_err(in_header)?;
            let name = key.bytes(line, "key").map_err(in_header)?.flatten();
            (name, value.bytes(line, "value").map_err(in_header)?.flatten())
        };
        let name = ByteString::try_from(name.ok_or("a header has no `key`")?);
        headers.push((name.map_err(|_| "a header's key is not UTF-8")?, value));
    }
    Ok(headers)
}
