//! Makes records from the text on stdin.

use bytes::Bytes;
use bytestring::ByteString;
use klog_base::TopicName;
use klog_client::ProducerRecord;
use klog_registry::client::RegistryClient;
use klog_schema::framing::SchemaId;
use memchr::memmem;

use super::args::{Args, Input};
use super::encode::{Encoders, LineSchema, take_json};
use crate::values;
use klog_text::{Timestamp, explain_json_error, parse_json};

/// The places in [`Encoders`].
const KEY: usize = 0;
const VALUE: usize = 1;

/// Parses text into records, and adds the parts that the options give to every record.
pub struct RecordParser {
    input: Input,
    topic: TopicName,
    key: Option<Bytes>,
    key_separator: Option<memmem::Finder<'static>>,
    headers: Vec<(ByteString, Option<Bytes>)>,
    partition: Option<i32>,
    timestamp: Option<i64>,
    null_marker: Option<Bytes>,
    ignore_partition: bool,
    ignore_timestamp: bool,
    encoders: Encoders,
    registry: Option<RegistryClient>,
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
    /// With a schema.
    #[error("the {side} does not fit the schema: {fault}")]
    Mismatch { side: &'static str, fault: String },
    /// [`RecordParser::fetch`] must get the schema before the line is parsed again.
    #[error("schema {id} is unknown")]
    Unfetched { side: usize, id: SchemaId, line: Bytes },
}

impl RecordParser {
    /// Takes the relevant options.
    pub fn new(args: &Args, encoders: Encoders, registry: Option<RegistryClient>) -> RecordParser {
        let header = |(name, value): &(String, String)| {
            (ByteString::from(name.as_str()), Some(Bytes::copy_from_slice(value.as_bytes())))
        };
        RecordParser {
            input: args.input,
            topic: args.topic.clone(),
            key: args.key.as_ref().map(|key| Bytes::copy_from_slice(key.as_bytes())),
            key_separator: args.key_separator.as_ref().map(|s| memmem::Finder::new(s).into_owned()),
            headers: args.headers.iter().map(header).collect(),
            partition: args.partition,
            timestamp: args.timestamp.map(|when| when.at(values::now()).0),
            null_marker: args.null_marker.clone(),
            ignore_partition: args.ignore_partition,
            ignore_timestamp: args.ignore_timestamp,
            encoders,
            registry,
        }
    }

    /// Whether values are JSON for a schema.
    pub fn encodes_values(&self) -> bool {
        self.encoders[VALUE].is_some()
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

    /// Encodes the key or the value if it has a schema.
    fn encoded(
        &self,
        side: usize,
        named: Option<LineSchema<'_>>,
        text: Option<Bytes>,
    ) -> Result<Option<Bytes>, InvalidRecord> {
        let (Some(encoder), Some(json)) = (&self.encoders[side], &text) else { return Ok(text) };
        let json = json.strip_prefix(b"\xef\xbb\xbf").unwrap_or(json);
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

    /// Parses one record.
    ///
    /// # Errors
    /// See [`InvalidRecord`].
    pub fn parse(&self, text: Bytes) -> Result<ProducerRecord, InvalidRecord> {
        match self.input {
            Input::Json => self.parse_json(&text),
            Input::Lines | Input::Raw => self.parse_text(text),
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
        // No JSON is empty, and `consume -K` prints a null key as it prints a null value.
        let is_null = |key: &Bytes| key.is_empty() || self.null_marker.as_ref() == Some(key);
        let key = self.encoded(
            KEY,
            None,
            key.filter(|key| self.encoders[KEY].is_none() || !is_null(key)),
        )?;
        let value = self.encoded(VALUE, None, self.null_if_marked(Some(value)))?;
        Ok(self.record(key, value, self.partition, self.timestamp, Vec::new()))
    }

    fn parse_json(&self, text: &Bytes) -> Result<ProducerRecord, InvalidRecord> {
        let has_schema = self.encoders.iter().any(Option::is_some);
        let taken = if has_schema { take_json(text, &self.encoders) } else { None };
        let (line, json) = taken.as_ref().map_or((text, [None; 2]), |(line, json)| (line, *json));
        let mut parsed = parse_json(line).map_err(InvalidRecord::Json)?;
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
        let key =
            self.encoded(KEY, named[KEY].filter(|_| self.key.is_none()), self.key.clone().or(key))?;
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
        Ok(self.record(
            key.or(parsed.key),
            value.or_else(|| self.null_if_marked(parsed.value)),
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
