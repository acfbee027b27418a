//! Makes records from the text of lines.

use bytes::Bytes;
use bytestring::ByteString;
use klog_base::TopicName;
use klog_client::ProducerRecord;
use klog_console::values;
use klog_registry::client::RegistryClient;
use klog_schema::framing::SchemaId;
use klog_text::{
    ByteFormat, Misfit, Timestamp, explain_json_error, json_field, json_text, parse_json,
};
use memchr::memmem;

use super::args::{Args, InputFormat};
use super::encode::{Encoders, LineSchema, take_json};

/// The places in [`Encoders`].
const KEY: usize = 0;
const VALUE: usize = 1;

const UTF8_MARK: &[u8] = b"\xef\xbb\xbf";

/// Parses text into records, and adds the parts that the options give to every record.
pub struct RecordParser {
    input: InputFormat,
    topic: TopicName,
    key: Option<Bytes>,
    key_separator: Option<memmem::Finder<'static>>,
    key_field: Option<String>,
    headers: Vec<(ByteString, Option<Bytes>)>,
    partition: Option<i32>,
    timestamp: Option<i64>,
    null_marker: Option<Bytes>,
    null_key_marker: Option<Bytes>,
    ignore_partition: bool,
    ignore_timestamp: bool,
    /// For the key and the value; `None` for text.
    formats: [Option<ByteFormat>; 2],
    encoders: Encoders,
    registry: Option<RegistryClient>,
    has_warned_of_field: bool,
}

/// Text that is not a valid record.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum InvalidRecord {
    /// The line lacks the separator of -K.
    #[error("the key separator {separator:?} is missing")]
    NoSeparator {
        /// The separator.
        separator: String,
    },
    /// With --input json.
    #[error("{0}")]
    Json(String),
    /// With --key-field.
    #[error("{0}")]
    NoKey(String),
    /// With --key-format or --value-format.
    #[error("the {side} does not fit --{side}-format {}: {misfit}", format.name())]
    Misfit { side: &'static str, format: ByteFormat, misfit: Misfit },
    /// With a schema.
    #[error("the {side} does not fit the schema: {fault}")]
    Mismatch { side: &'static str, fault: String },
    /// [`RecordParser::fetch`] must get the schema before the line is parsed again.
    #[error("schema {id} is unknown")]
    Unfetched { side: usize, id: SchemaId, line: Bytes },
}

impl InvalidRecord {
    pub fn hint(&self) -> &'static str {
        match self {
            InvalidRecord::NoSeparator { .. } => "-K expects a key and a value on each line",
            InvalidRecord::Json(_) => {
                "--input json takes records such as {\"key\":\"k\",\"value\":…}; without it each line is a value, and --key-field NAME takes its key from a field"
            }
            InvalidRecord::NoKey(_) => {
                "--key-field needs a JSON object with that field in each value"
            }
            InvalidRecord::Misfit { .. } => "--null-marker names a text that stands for null",
            InvalidRecord::Mismatch { .. } | InvalidRecord::Unfetched { .. } => {
                "each line needs JSON in the shape that `klog consume TOPIC --decode` prints; in CSV, --json-columns names the columns with numbers"
            }
        }
    }
}

impl RecordParser {
    /// Takes the relevant options.
    pub fn new(args: &Args, encoders: Encoders, registry: Option<RegistryClient>) -> RecordParser {
        let header = |(name, value): &(String, String)| {
            (ByteString::from(name.as_str()), Some(Bytes::copy_from_slice(value.as_bytes())))
        };
        let formats = [args.formats.key_format, args.formats.value_format];
        RecordParser {
            input: args.input,
            topic: args.topic.clone(),
            key: args.key.as_ref().map(|key| Bytes::copy_from_slice(key.as_bytes())),
            key_separator: args.key_separator.as_ref().map(|s| memmem::Finder::new(s).into_owned()),
            key_field: args.key_field.clone(),
            headers: args.headers.iter().map(header).collect(),
            partition: args.partition,
            timestamp: args.timestamp.map(|when| when.at(values::now()).0),
            null_marker: args.null_marker.clone(),
            null_key_marker: args.null_key_marker.clone(),
            ignore_partition: args.ignore_partition,
            ignore_timestamp: args.ignore_timestamp,
            formats: formats.map(|format| format.filter(|it| *it != ByteFormat::Text)),
            encoders,
            registry,
            has_warned_of_field: false,
        }
    }

    /// # Errors
    /// The registry does not answer.
    pub async fn fetch(&mut self, side: usize, id: SchemaId) -> anyhow::Result<()> {
        let both = self.encoders[side].as_mut().zip(self.registry.as_ref());
        let (encoder, registry) = both.expect("only an encoder with a subject lacks a schema");
        encoder
            .fetch(id, registry)
            .await
            .map_err(|it| it.context(format!("cannot get schema {id}")))
    }

    /// Encodes the key or the value if it has a schema or a format.
    fn encoded(
        &self,
        side: usize,
        named: Option<LineSchema<'_>>,
        text: Option<Bytes>,
    ) -> Result<Option<Bytes>, InvalidRecord> {
        let (Some(encoder), Some(json)) = (&self.encoders[side], &text) else {
            return self.formatted(side, text);
        };
        let json = json.strip_prefix(UTF8_MARK).unwrap_or(json);
        encoder.encode(json, named.unwrap_or_default()).map(Some).map_err(|mismatch| {
            let fault = match serde_json::from_slice::<serde::de::IgnoredAny>(json) {
                Err(_) if json.trim_ascii().is_empty() => {
                    "it is empty; --null-marker '' writes null".to_owned()
                }
                Err(error) => format!("not JSON: {}", explain_json_error(json, &error)),
                Ok(_) => mismatch.to_string(),
            };
            InvalidRecord::Mismatch { side: encoder.side, fault }
        })
    }

    fn formatted(&self, side: usize, text: Option<Bytes>) -> Result<Option<Bytes>, InvalidRecord> {
        let (Some(format), Some(given)) = (self.formats[side], &text) else { return Ok(text) };
        let side = if side == KEY { "key" } else { "value" };
        let bytes = format.parse(given).map(|bytes| Some(bytes.into()));
        bytes.map_err(|misfit| InvalidRecord::Misfit { side, format, misfit })
    }

    /// The text for the key, from a field of the value.
    fn key_in(&self, value: &Bytes, field: &str) -> Result<Option<Bytes>, InvalidRecord> {
        let document = value.strip_prefix(UTF8_MARK).unwrap_or(value);
        let json = json_field(document, field).map_err(InvalidRecord::NoKey)?;
        let text = json_text(json).map_err(InvalidRecord::NoKey)?;
        let has_schema = self.encoders[KEY].is_some();
        Ok(text
            .map(|text| Bytes::copy_from_slice(if has_schema { json } else { &text }.as_bytes())))
    }

    fn is_null_key(&self, key: &Bytes) -> bool {
        let has_schema = self.encoders[KEY].is_some();
        let format = self.formats[KEY];
        // `consume -K` prints a null key as it prints a null value, and no JSON or number is empty.
        let is_marked = (has_schema || format.is_some()) && self.null_marker.as_ref() == Some(key);
        let is_never_empty = has_schema || format.is_some_and(|it| !it.may_be_empty());
        is_marked
            || (is_never_empty && key.is_empty())
            || self.null_key_marker.as_ref() == Some(key)
    }

    /// Parses one record.
    ///
    /// # Errors
    /// See [`InvalidRecord`].
    pub fn parse(&mut self, text: Bytes) -> Result<ProducerRecord, InvalidRecord> {
        match self.input {
            InputFormat::Json => self.parse_json(&text),
            InputFormat::Lines | InputFormat::Csv | InputFormat::Raw => self.parse_text(text),
        }
    }

    fn parse_text(&self, text: Bytes) -> Result<ProducerRecord, InvalidRecord> {
        let (key, value) = match &self.key_separator {
            None => (self.key.clone(), text),
            Some(separator) => {
                let at = separator.find(&text).ok_or_else(|| InvalidRecord::NoSeparator {
                    separator: String::from_utf8_lossy(separator.needle()).into_owned(),
                })?;
                (Some(text.slice(..at)), text.slice(at + separator.needle().len()..))
            }
        };
        let value = self.null_if_marked(Some(value));
        let key = match (&self.key_field, &value) {
            (Some(field), Some(value)) => self.key_in(value, field)?,
            (Some(_), None) | (None, _) => key,
        };
        let key = self.encoded(KEY, None, key.filter(|key| !self.is_null_key(key)))?;
        let value = self.encoded(VALUE, None, value)?;
        Ok(self.record(key, value, self.partition, self.timestamp, Vec::new()))
    }

    fn parse_json(&mut self, text: &Bytes) -> Result<ProducerRecord, InvalidRecord> {
        let has_schema = self.encoders.iter().any(Option::is_some);
        let taken = if has_schema { take_json(text, &self.encoders) } else { None };
        let (line, json) = taken.as_ref().map_or((text, [None; 2]), |(line, json)| (line, *json));
        let mut parsed = parse_json(line).map_err(InvalidRecord::Json)?;
        if let Some(name) = parsed.ignored.as_ref().filter(|_| !self.has_warned_of_field) {
            self.has_warned_of_field = true;
            tracing::warn!(
                "the field {name:?} is no part of a record, so klog does not write it; without --input json each whole line is a value"
            );
        }
        let [key, value] = json.map(|json| json.map(|(json, _)| text.slice_ref(json.as_bytes())));
        let named = json.map(|json| Some(json?.1));
        for side in [KEY, VALUE] {
            if let (Some(encoder), Some(id)) =
                (&self.encoders[side], named[side].and_then(|it| it.id))
                && encoder.lacks(id)
            {
                return Err(InvalidRecord::Unfetched { side, id, line: text.clone() });
            }
        }
        let own_value = self.null_if_marked(parsed.value);
        // A tombstone has no fields, and keeps the key of its line.
        let key = match (&self.key, &self.key_field, value.as_ref().or(own_value.as_ref())) {
            (Some(key), ..) => self.encoded(KEY, None, Some(key.clone()))?,
            (None, Some(field), Some(value)) => {
                parsed.key = None;
                self.encoded(KEY, None, self.key_in(value, field)?)?
            }
            (None, ..) => self.encoded(KEY, named[KEY], key)?,
        };
        let value = self.encoded(VALUE, named[VALUE], value)?;
        for (encoder, _) in
            self.encoders.iter().zip([&key, &value]).filter(|(_, new)| new.is_some())
        {
            parsed
                .headers
                .retain(|(name, _)| encoder.as_ref().is_none_or(|it| it.header != &**name));
        }
        let own_partition = if self.ignore_partition { None } else { parsed.partition };
        let own_timestamp = match parsed.timestamp {
            _ if self.ignore_timestamp => None,
            Timestamp::Now => None,
            // The protocol writes an absent timestamp as -1.
            Timestamp::Absent => Some(-1),
            Timestamp::At(at) => Some(at),
        };
        let or_own = |side: usize, encoded: Option<Bytes>, own| match encoded {
            Some(_) => Ok(encoded),
            None if parsed.has_format[side] => Ok(own),
            None => self.formatted(side, own),
        };
        Ok(self.record(
            or_own(KEY, key, parsed.key)?,
            or_own(VALUE, value, own_value)?,
            self.partition.or(own_partition),
            self.timestamp.or(own_timestamp),
            parsed.headers,
        ))
    }

    fn record(
        &self,
        key: Option<Bytes>,
        value: Option<Bytes>,
        partition: Option<i32>,
        timestamp: Option<i64>,
        mut headers: Vec<(ByteString, Option<Bytes>)>,
    ) -> ProducerRecord {
        headers.extend(self.headers.iter().cloned());
        ProducerRecord { topic: self.topic.clone(), partition, timestamp, key, value, headers }
    }

    fn null_if_marked(&self, value: Option<Bytes>) -> Option<Bytes> {
        value.filter(|value| self.null_marker.as_ref() != Some(value))
    }
}
