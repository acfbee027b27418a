//! Decodes the keys and values of records to JSON, by the ids in them, with given schemas or as
//! those of an internal topic; or writes them in the format that an option names.

use std::collections::{BTreeMap, HashMap};
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow};
use bytes::Bytes;
use klog_forensics::decode::{InternalTopic, Secrets};
use klog_registry::client::RegistryClient;
use klog_schema::framing::{self, KEY_HEADER, NUMERIC_KEY_BYTES, SchemaId, VALUE_HEADER};
use klog_schema::{Format, Mismatch, Schema};

use super::{FileOrSubject, NamedSource, SchemaFile, no_registry};
use crate::byte_formats::ByteFormatArgs;
use crate::exit::{advise, usage};
use crate::output::{count, message};
use klog_base::printable_message;
use klog_text::{ByteFormat, Decoded, Origin, RecordView};

/// A schema that could not be fetched is asked for again after this time.
const RETRY_AFTER: Duration = Duration::from_secs(30);
/// Binary data without framing may seem to have any number of ids.
const MAX_FAILURES: usize = 100_000;

/// The options that decode records.
#[derive(clap::Args, Clone, Debug)]
#[command(next_help_heading = "Schemas")]
pub struct DecodeArgs {
    /// Print Avro, Protobuf, JSON Schema and internal topics as JSON
    ///
    /// klog decodes each key and value that names a schema, in Confluent's framing or in a header.
    /// A record that cannot be decoded is reported and printed as it is; the exit code is then 1.
    /// __consumer_offsets, __transaction_state and __share_group_state need no registry.
    /// --key-format text leaves keys alone that only begin like a schema id.
    #[arg(long)]
    pub decode: bool,

    /// The same as --key-format text
    #[arg(long, hide = true, requires = "decode", conflicts_with_all = ["key_schema", "key_format"])]
    pub raw_keys: bool,

    /// Decode values with the schema of a file or a subject
    ///
    /// SOURCE is an .avsc, .proto or .json file, which needs no registry, or SUBJECT[:VERSION]. The
    /// records may have Confluent's framing or none. With a subject, a record that names another
    /// schema is decoded with that one.
    #[arg(long, value_name = "SOURCE", value_parser = FileOrSubject::parse)]
    pub schema: Option<FileOrSubject>,

    /// The Protobuf message of --schema [default: the framed or first one]
    #[arg(long, value_name = "NAME", requires = "schema")]
    pub message: Option<String>,

    /// Decode keys with the schema of a file or a subject
    #[arg(long, value_name = "SOURCE", value_parser = FileOrSubject::parse)]
    pub key_schema: Option<FileOrSubject>,

    /// The Protobuf message of --key-schema
    #[arg(long, value_name = "NAME", requires = "key_schema")]
    pub key_message: Option<String>,

    /// Resolve a name in a schema file with a file or a subject
    ///
    /// NAME is that of an Avro type, of a Protobuf import or in a $ref. May be repeated; a file
    /// follows those that it refers to.
    #[arg(long, value_name = "NAME=SOURCE", value_parser = NamedSource::parse)]
    pub reference: Vec<NamedSource>,

    #[command(flatten)]
    pub formats: ByteFormatArgs,

    /// Set by [`DecodeArgs::for_topics`].
    #[arg(skip)]
    has_only_internal_topics: bool,
}

impl DecodeArgs {
    pub fn is_on(&self) -> bool {
        self.decode
            || self.schema.is_some()
            || self.key_schema.is_some()
            || !self.reference.is_empty()
            || self.formats.is_on()
    }

    /// The options for reading these topics. Kafka's internal topics need no registry.
    pub fn for_topics<'a>(&self, topics: impl IntoIterator<Item = &'a str>) -> DecodeArgs {
        let are_internal = topics.into_iter().all(|topic| InternalTopic::of(topic).is_some());
        DecodeArgs { has_only_internal_topics: are_internal, ..self.clone() }
    }
}

/// The key or the value.
struct Side {
    name: &'static str,
    header: &'static str,
    /// From an option. The side has no schema then.
    format: Option<ByteFormat>,
    /// With the message that an option has chosen.
    given: Option<(Schema, Option<Vec<usize>>)>,
    /// Whether the id in a record selects its schema.
    follows_ids: bool,
    /// The origin of `given`.
    origin: Origin,
    /// The decoded side of the latest record.
    json: Vec<u8>,
    /// The name of the Protobuf message in `json`.
    message: Option<String>,
}

impl Side {
    fn has_no_option(&self) -> bool {
        self.format.is_none() && self.given.is_none()
    }

    fn write_as(&mut self, format: ByteFormat, bytes: &[u8]) -> Result<Option<Origin>, String> {
        if format == ByteFormat::Text {
            return Ok(None);
        }
        self.json.clear();
        let written = format.write(&mut self.json, bytes).map(|()| Some(Origin::Format(format)));
        written.map_err(|why| {
            format!("it does not fit --{}-format {}: {why}", self.name, format.name())
        })
    }

    fn decode_internal(
        &mut self,
        topic: InternalTopic,
        record: &RecordView<'_>,
        bytes: &[u8],
    ) -> Origin {
        let key = record.key.map(Bytes::copy_from_slice);
        self.json.clear();
        self.message = None;
        if self.header == KEY_HEADER {
            topic.write_key(&mut self.json, key.as_ref());
        } else {
            let value = Bytes::copy_from_slice(bytes);
            topic.write_value(&mut self.json, key.as_ref(), Some(&value), Secrets::Hidden);
        }
        Origin::Internal
    }
}

/// The framing of a key or value.
struct Frame<'a> {
    id: SchemaId,
    /// The bytes after the id: the indexes of a Protobuf message, and without a header the data.
    rest: &'a [u8],
    is_in_header: bool,
}

/// Makes the keys and values of records readable.
pub struct Decoder {
    registry: Option<RegistryClient>,
    /// By topic, because contexts may use the same id for different schemas.
    schemas: BTreeMap<String, HashMap<SchemaId, Schema>>,
    failures: HashMap<SchemaId, (String, Instant)>,
    /// While the registry is down, further ids fail without another wait.
    outage: Option<(String, Instant)>,
    sides: [Side; 2],
    decodes_internal_topics: bool,
    undecoded: u64,
}

/// Whether `--decode` would look for a schema of the value.
pub fn is_framed(record: &RecordView<'_>) -> bool {
    record.value.is_some_and(|value| frame(record, VALUE_HEADER, value).is_some())
}

fn frame<'a>(record: &RecordView<'a>, header: &str, bytes: &'a [u8]) -> Option<Frame<'a>> {
    let named = record.headers.iter().rfind(|(name, _)| *name == header.as_bytes());
    match named.and_then(|(_, value)| framing::split_header((*value)?)) {
        Some((id, rest)) => Some(Frame { id, rest, is_in_header: true }),
        None => {
            framing::split_prefix(bytes).map(|(id, rest)| Frame { id, rest, is_in_header: false })
        }
    }
}

impl Decoder {
    /// # Errors
    /// A schema file is unusable, or an option needs a registry.
    pub async fn new(
        args: &DecodeArgs,
        registry: Option<RegistryClient>,
    ) -> anyhow::Result<Decoder> {
        if args.decode && registry.is_none() && !args.has_only_internal_topics {
            return Err(no_registry("--decode"));
        }
        let is_file = |it: &Option<_>| matches!(it, Some(FileOrSubject::File(_)));
        if !args.reference.is_empty() && !is_file(&args.schema) && !is_file(&args.key_schema) {
            return Err(usage("--reference needs --schema or --key-schema with a file"));
        }
        let side =
            async |name, header, source: &Option<FileOrSubject>, message: &Option<String>| {
                let follows_ids = !is_file(source) && (args.decode || source.is_some());
                let mut side = Side {
                    name,
                    header,
                    format: None,
                    origin: Origin::File,
                    given: None,
                    follows_ids,
                    json: Vec::new(),
                    message: None,
                };
                let (schema, label) = match source {
                    None => return Ok(side),
                    Some(FileOrSubject::Subject(named)) => {
                        let (schema, found) = named.load(registry.as_ref()).await?;
                        side.origin = Origin::Registry(SchemaId::Number(found.id));
                        (schema, named.to_string())
                    }
                    Some(FileOrSubject::File(path)) if !path.exists() => {
                        let error = anyhow!("the schema file {} does not exist", path.display());
                        return Err(advise(error, "--decode takes the schemas from a registry"));
                    }
                    Some(FileOrSubject::File(path)) => {
                        let file = SchemaFile::load(path, None, &args.reference, registry.as_ref());
                        (file.await?.schema, path.display().to_string())
                    }
                };
                let chosen = schema.message_path(message.as_deref());
                let chosen =
                    chosen.with_context(|| format!("cannot choose a message of {label}"))?;
                Ok(Side { given: Some((schema, message.is_some().then_some(chosen))), ..side })
            };
        let key = side("key", KEY_HEADER, &args.key_schema, &args.key_message).await?;
        let value = side("value", VALUE_HEADER, &args.schema, &args.message).await?;
        let key_format = args.formats.key_format.or(args.raw_keys.then_some(ByteFormat::Text));
        Ok(Decoder {
            registry,
            schemas: BTreeMap::new(),
            failures: HashMap::new(),
            outage: None,
            sides: [
                Side { format: key_format, ..key },
                Side { format: args.formats.value_format, ..value },
            ],
            decodes_internal_topics: args.decode,
            undecoded: 0,
        })
    }

    fn internal_topic(&self, record: &RecordView<'_>) -> Option<InternalTopic> {
        InternalTopic::of(record.topic).filter(|_| self.decodes_internal_topics)
    }

    /// The next schema that [`Self::fetch`] must get before the record is decoded.
    pub fn missing(&self, record: &RecordView<'_>) -> Option<SchemaId> {
        self.registry.as_ref().filter(|_| self.internal_topic(record).is_none())?;
        let sides = self.sides.iter().zip([record.key, record.value]);
        let sides = sides.filter(|(it, _)| it.follows_ids && it.format.is_none());
        let mut ids =
            sides.filter_map(|(side, bytes)| Some(frame(record, side.header, bytes?)?.id));
        let has_failed =
            |id| self.failures.get(&id).is_some_and(|(_, at)| at.elapsed() < RETRY_AFTER);
        let known = self.schemas.get(record.topic);
        ids.find(|id| !known.is_some_and(|it| it.contains_key(id)) && !has_failed(*id))
    }

    /// Gets the schemas of a record. A failure is reported with each record that it concerns.
    pub async fn fetch(&mut self, record: &RecordView<'_>) {
        // The key and the value get one round each.
        for _ in 0..2 {
            let (Some(id), Some(registry)) = (self.missing(record), &self.registry) else { return };
            let cause = match &self.outage {
                Some((cause, since)) if since.elapsed() < RETRY_AFTER => cause.clone(),
                _ => {
                    let key = record.key.and_then(|key| frame(record, KEY_HEADER, key));
                    let side = if key.is_some_and(|it| it.id == id) { "key" } else { "value" };
                    match registry.schema(id, &format!("{}-{side}", record.topic)).await {
                        Ok(schema) => {
                            self.schemas
                                .entry(record.topic.to_owned())
                                .or_default()
                                .insert(id, schema);
                            continue;
                        }
                        Err(error) => {
                            self.outage =
                                error.is_outage().then(|| (error.to_string(), Instant::now()));
                            error.to_string()
                        }
                    }
                }
            };
            if self.failures.len() >= MAX_FAILURES {
                self.failures.clear();
            }
            self.failures.insert(id, (cause, Instant::now()));
        }
    }

    /// The record with the text of each side that can be decoded. Reports the sides that cannot,
    /// and leaves their bytes.
    pub fn decode<'a>(&'a mut self, record: &RecordView<'a>) -> (RecordView<'a>, Decoded<'a>) {
        let (mut decoded, mut has_failed) = ([None; 2], false);
        let internal = self.internal_topic(record);
        for (at, bytes) in [record.key, record.value].into_iter().enumerate() {
            let Some(bytes) = bytes else { continue };
            if let Some(topic) = internal.filter(|_| self.sides[at].has_no_option()) {
                decoded[at] = Some(self.sides[at].decode_internal(topic, record, bytes));
                continue;
            }
            let frame = frame(record, self.sides[at].header, bytes);
            let may_be_plain = at == 0
                && self.sides[at].has_no_option()
                && self.outage.is_none()
                && NUMERIC_KEY_BYTES.contains(&bytes.len())
                && frame.as_ref().is_some_and(|it| !it.is_in_header);
            decoded[at] = self.side(record.topic, at, bytes, frame).unwrap_or_else(|cause| {
                if may_be_plain {
                    return None;
                }
                let RecordView { topic, partition, offset, .. } = record;
                let side = self.sides[at].name;
                let text = format!(
                    "klog: cannot decode the {side} at {topic}[{partition}]@{offset}: {cause}"
                );
                message(printable_message(&text));
                has_failed = true;
                None
            });
        }
        self.undecoded += u64::from(has_failed);
        let json = |at: usize| decoded[at].map(|_| &*self.sides[at].json);
        let (key, value) = (json(0).or(record.key), json(1).or(record.value));
        let named = [0, 1].map(|at| Some((decoded[at]?, self.sides[at].message.as_deref())));
        (RecordView { key, value, ..record.clone() }, named)
    }

    fn side(
        &mut self,
        topic: &str,
        at: usize,
        bytes: &[u8],
        frame: Option<Frame>,
    ) -> Result<Option<Origin>, String> {
        if let Some(format) = self.sides[at].format {
            return self.sides[at].write_as(format, bytes);
        }
        let Side { given, origin, follows_ids, json, header, message: name, .. } =
            &mut self.sides[at];
        let framed = match (frame, &*given) {
            (Some(frame), _) if *follows_ids => {
                let id = frame.id;
                Some(match self.schemas.get(topic).and_then(|it| it.get(&id)) {
                    Some(schema) => decode_framed(schema, None, &frame, bytes, json)
                        .map(|name| (name, Origin::Registry(id)))
                        .map_err(|it| format!("with schema {id}: {it}")),
                    None => {
                        let cause =
                            self.failures.get(&id).map_or("it was not fetched", |(cause, _)| cause);
                        Err(format!("cannot get schema {id}: {cause}"))
                    }
                })
            }
            (Some(frame), Some((schema, message))) => {
                let decoded = decode_framed(schema, message.as_deref(), &frame, bytes, json);
                Some(decoded.map(|name| (name, *origin)).map_err(|it| it.to_string()))
            }
            _ => None,
        };
        let decoded = match (framed, given) {
            // Avro without framing may begin like an id.
            (failed @ (None | Some(Err(_))), Some((schema, message))) => {
                let plain = decode_message(schema, message.as_deref().unwrap_or(&[0]), bytes, json);
                let plain = plain.map(|name| (name, *origin));
                Some(plain.or_else(|mismatch| failed.unwrap_or(Err(mismatch.to_string()))))
            }
            (framed, _) => framed,
        };
        let Some((message, origin)) = decoded.transpose()? else {
            // Keys are often plain text or numbers beside values with a schema.
            let is_binary = || bytes.first() == Some(&0) || str::from_utf8(bytes).is_err();
            return match *follows_ids && *header == VALUE_HEADER && is_binary() {
                true => {
                    Err("it does not begin with a schema id; --schema FILE needs none".to_owned())
                }
                false => Ok(None),
            };
        };
        *name = message;
        Ok(Some(origin))
    }

    /// The reason why the registry serves no schemas.
    pub fn outage(&self) -> Option<&str> {
        self.outage.as_ref().map(|(cause, _)| cause.as_str())
    }

    /// # Errors
    /// If a record was not decoded.
    pub fn finish(&self) -> anyhow::Result<()> {
        match self.undecoded {
            0 => Ok(()),
            undecoded => Err(anyhow!("cannot decode {}", count(undecoded, "record"))),
        }
    }
}

/// Returns the name of a Protobuf message.
fn decode_message(
    schema: &Schema,
    path: &[usize],
    bytes: &[u8],
    json: &mut Vec<u8>,
) -> Result<Option<String>, Mismatch> {
    json.clear();
    schema.decode(path, bytes, json)?;
    Ok(if schema.format() == Format::Protobuf { schema.record_name(path) } else { None })
}

fn decode_framed(
    schema: &Schema,
    chosen: Option<&[usize]>,
    frame: &Frame<'_>,
    whole: &[u8],
    json: &mut Vec<u8>,
) -> Result<Option<String>, Mismatch> {
    let mut decode = |framed: &[usize], rest| {
        decode_message(
            schema,
            chosen.unwrap_or(framed),
            if frame.is_in_header { whole } else { rest },
            json,
        )
    };
    if schema.format() != Format::Protobuf {
        return decode(&[], frame.rest);
    }
    let mut rest = frame.rest;
    let decoded = framing::take_message_path(&mut rest).and_then(|path| decode(&path, rest));
    // The registry client of KafkaJS writes the first message without its index.
    decoded.or_else(|mismatch| match frame.is_in_header || frame.rest.is_empty() {
        true => Err(mismatch),
        false => decode(&[0], frame.rest).map_err(|_| mismatch),
    })
}
