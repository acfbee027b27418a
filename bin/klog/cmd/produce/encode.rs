//! Encodes the JSON of keys and values with a schema.

use std::collections::BTreeMap;

use anyhow::Context as _;
use bytes::Bytes;
use clap::ValueEnum;
use klog_registry::client::RegistryClient;
use klog_schema::framing::{self, KEY_HEADER, VALUE_HEADER};
use klog_schema::{Format, Mismatch, Schema};
use serde_json::value::RawValue;

use crate::exit::{advise, usage};
use crate::schemas::{FileOrSubject, NamedSource, SchemaFile, explain, no_registry};

/// The options that encode records.
#[derive(clap::Args, Debug)]
#[command(next_help_heading = "Schemas")]
pub struct EncodeArgs {
    /// Encode each value from JSON with a schema
    ///
    /// SOURCE is SUBJECT[:VERSION] in the registry, or an .avsc, .proto or .json file. If a registry
    /// is named, klog registers the file unless the subject has it, and writes Confluent's framing.
    /// Without a registry, the records have no framing. The input is what `klog consume --decode`
    /// prints.
    #[arg(long, value_name = "SOURCE", value_parser = FileOrSubject::parse)]
    schema: Option<FileOrSubject>,

    /// The Protobuf message of --schema [default: the first]
    #[arg(long, value_name = "NAME", requires = "schema")]
    message: Option<String>,

    /// Encode each key from JSON with a schema
    #[arg(long, value_name = "SOURCE", value_parser = FileOrSubject::parse)]
    key_schema: Option<FileOrSubject>,

    /// The Protobuf message of --key-schema [default: the first]
    #[arg(long, value_name = "NAME", requires = "key_schema")]
    key_message: Option<String>,

    /// Fail if the subject lacks a schema file, instead of registering it
    #[arg(long)]
    no_register: bool,

    /// The subject for a schema file [default: topic]
    #[arg(long, value_enum, value_name = "NAME")]
    subject_strategy: Option<Strategy>,

    /// Resolve a name in a schema file with a file or a subject
    ///
    /// NAME is that of an Avro type, of a Protobuf import or in a $ref. May be repeated; a file
    /// follows those that it refers to.
    #[arg(long, value_name = "NAME=SOURCE", value_parser = NamedSource::parse)]
    reference: Vec<NamedSource>,
}

/// `--subject-strategy`
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
enum Strategy {
    /// TOPIC-key and TOPIC-value
    Topic,
    /// The full name of the record or message
    Record,
    /// TOPIC-NAME
    TopicRecord,
}

impl EncodeArgs {
    pub fn is_on(&self) -> bool {
        self.schema.is_some() || self.key_schema.is_some()
    }

    /// # Errors
    /// A usage error for options that concern no file.
    pub fn check(&self) -> anyhow::Result<()> {
        let is_file = |it: &Option<_>| matches!(it, Some(FileOrSubject::File(_)));
        let is_unused = !is_file(&self.schema) && !is_file(&self.key_schema);
        if is_unused && self.no_register {
            return Err(usage("--no-register needs a file in --schema or --key-schema"));
        }
        match is_unused && (self.subject_strategy.is_some() || !self.reference.is_empty()) {
            true => Err(usage(
                "--subject-strategy and --reference need a file in --schema or --key-schema",
            )),
            false => Ok(()),
        }
    }
}

/// Encodes keys or values.
pub struct Encoder {
    pub side: &'static str,
    /// The header that would name another schema.
    pub header: &'static str,
    schema: Schema,
    message: Vec<usize>,
    /// The full name of `message`.
    name: Option<String>,
    /// Whether an option has chosen `message`.
    is_chosen: bool,
    id: Option<i32>,
    prefix: Vec<u8>,
}

/// For the key and the value.
pub type Encoders = [Option<Encoder>; 2];

/// # Errors
/// A schema cannot be read or registered.
pub async fn encoders(
    args: &EncodeArgs,
    topic: &str,
    registry: Option<&RegistryClient>,
) -> anyhow::Result<Encoders> {
    let side = async |side, header, source: &Option<FileOrSubject>, message: &Option<String>| {
        let choose = |schema: &Schema| {
            schema.message_path(message.as_deref()).context("cannot choose a message")
        };
        let (schema, id) = match (source, registry) {
            (None, _) => return anyhow::Ok(None),
            (Some(FileOrSubject::Subject(named)), None) => {
                return Err(no_registry(&format!("{named} is no file, and a subject")));
            }
            (Some(FileOrSubject::Subject(named)), Some(registry)) => {
                let found = named.fetch(registry, false).await.map_err(|error| {
                    let is_like_file =
                        [".json", ".proto"].iter().any(|it| named.subject.ends_with(it));
                    if is_like_file {
                        error.context(format!("there is no file {named}"))
                    } else {
                        error
                    }
                })?;
                (
                    registry.parse(&found.subject, &found.definition).await.map_err(explain)?,
                    Some(found.id),
                )
            }
            (Some(FileOrSubject::File(_)), None) if args.subject_strategy.is_some() => {
                return Err(no_registry("--subject-strategy"));
            }
            (Some(FileOrSubject::File(_)), None) if args.no_register => {
                return Err(no_registry("--no-register"));
            }
            (Some(FileOrSubject::File(path)), None) => {
                (SchemaFile::load(path, None, &args.reference, None).await?.schema, None)
            }
            (Some(FileOrSubject::File(path)), Some(registry)) => {
                let file = SchemaFile::load(path, None, &args.reference, Some(registry)).await?;
                let name = file.schema.record_name(&choose(&file.schema)?);
                let subject = subject(args.subject_strategy, topic, side, name)?;
                let id = id_of(&file, &subject, registry, !args.no_register).await;
                (
                    file.schema,
                    Some(id.with_context(|| {
                        format!("cannot register {} as {subject}", path.display())
                    })?),
                )
            }
        };
        let (is_chosen, message) = (message.is_some(), choose(&schema)?);
        let name = schema.record_name(&message);
        let prefix = id.map_or(Vec::new(), |id| framing::prefix(id, &message));
        Ok(Some(Encoder { side, header, schema, message, name, is_chosen, id, prefix }))
    };
    Ok([
        side("key", KEY_HEADER, &args.key_schema, &args.key_message).await?,
        side("value", VALUE_HEADER, &args.schema, &args.message).await?,
    ])
}

fn subject(
    strategy: Option<Strategy>,
    topic: &str,
    side: &str,
    name: Option<String>,
) -> anyhow::Result<String> {
    match (strategy.unwrap_or(Strategy::Topic), name) {
        (Strategy::Topic, _) => Ok(format!("{topic}-{side}")),
        (Strategy::Record, Some(name)) => Ok(name),
        (Strategy::TopicRecord, Some(name)) => Ok(format!("{topic}-{name}")),
        (Strategy::Record | Strategy::TopicRecord, None) => {
            let hint =
                "this strategy needs an Avro record, a Protobuf message, or a title in JSON Schema";
            Err(advise(usage(format!("the schema of the {side} has no name")), hint))
        }
    }
}

/// A lookup comes first: it needs no right to register.
async fn id_of(
    file: &SchemaFile,
    subject: &str,
    registry: &RegistryClient,
    may_register: bool,
) -> anyhow::Result<i32> {
    let definition = file.definition()?;
    match registry.look_up(subject, definition, false).await.map_err(explain)? {
        Some(known) => Ok(known.id),
        None if !may_register => {
            anyhow::bail!("the subject lacks this schema, and --no-register is set")
        }
        None => registry.register(subject, definition, false, [None; 2]).await.map_err(explain),
    }
}

impl Encoder {
    /// The Protobuf message that a line names, if it is not the encoder's own.
    fn other_message(&self, named: Option<&str>) -> Result<Option<Vec<usize>>, Mismatch> {
        let is_other = self.schema.format() == Format::Protobuf && named != self.name.as_deref();
        let Some(name) = named.filter(|_| is_other) else { return Ok(None) };
        let option = if self.header == KEY_HEADER { "--key-message" } else { "--message" };
        match (self.schema.message_path(named), self.is_chosen) {
            (Ok(path), false) => Ok(Some(path)),
            (Ok(path), true) if path != self.message => Err(Mismatch::new(format!(
                "the line has the message {name}, but {option} selects another"
            ))),
            (_, true) => Ok(None),
            (Err(unknown), false) => Err(Mismatch::new(format!("{unknown}; {option} selects one"))),
        }
    }

    pub fn encode(&self, json: &[u8], message: Option<&str>) -> Result<Bytes, Mismatch> {
        if let Some(path) = self.other_message(message)? {
            let mut out = self.id.map_or(Vec::new(), |id| framing::prefix(id, &path));
            return self.schema.encode(&path, json, &mut out).map(|()| out.into());
        }
        let mut out = Vec::with_capacity(self.prefix.len() + json.len());
        out.extend_from_slice(&self.prefix);
        self.schema.encode(&self.message, json, &mut out)?;
        Ok(out.into())
    }
}

/// The JSON of a key or value, and the Protobuf message that its line names.
type Taken<'a> = Option<(&'a str, Option<&'a str>)>;

/// For `--input json`: takes the JSON of the sides with an encoder out of a line, and leaves null.
/// A side that is null or in base64 stays; `None` if the line is no object.
pub fn take_json<'a>(line: &'a [u8], encoders: &Encoders) -> Option<(Bytes, [Taken<'a>; 2])> {
    let mut members: BTreeMap<String, &RawValue> = serde_json::from_slice(line).ok()?;
    let taken = encoders.each_ref().map(|encoder| {
        let side = encoder.as_ref()?.side;
        // Only this member tells a null that a schema has encoded from a tombstone.
        let was_decoded = members.remove(&format!("{side}_schema")).is_some();
        let json = std::mem::replace(members.get_mut(side)?, RawValue::NULL).get();
        let message = members.remove(&format!("{side}_message")).map(RawValue::get);
        let message = message.filter(|it| *it != "null").map(|it| it.trim_matches('"'));
        (was_decoded || json != "null").then_some((json, message))
    });
    Some((serde_json::to_vec(&members).ok()?.into(), taken))
}
