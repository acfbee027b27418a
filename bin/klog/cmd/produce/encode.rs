//! Encodes the JSON of keys and values with a schema.

use std::collections::{BTreeMap, HashMap};

use anyhow::Context as _;
use bytes::Bytes;
use clap::ValueEnum;
use klog_console::exit::{advise, usage};
use klog_console::schemas::{FileOrSubject, NamedSource, SchemaFile, explain, no_registry};
use klog_registry::client::{Registered, RegistryClient};
use klog_schema::framing::{self, KEY_HEADER, SchemaId, VALUE_HEADER};
use klog_schema::{Format, Mismatch, Schema};
use serde_json::value::RawValue;

/// The options that encode records.
#[derive(clap::Args, Debug)]
#[command(next_help_heading = "Schemas")]
pub struct EncodeArgs {
    /// Encode each value from JSON with a schema
    ///
    /// SOURCE is SUBJECT[:VERSION] in the registry, or an .avsc, .proto or .json file. With a
    /// registry, klog registers the file unless the subject has it, and writes Confluent's framing.
    /// Without a registry, the records have no framing. The input is what `klog consume --decode`
    /// prints. Without :VERSION, a line of --input json keeps the version that it names.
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

    /// Write records although the schema has a rule that encrypts them
    ///
    /// klog runs no rules, so it writes the fields as they are in the input.
    #[arg(long)]
    ignore_rules: bool,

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

    /// Whether values are JSON for a schema.
    pub fn has_value(&self) -> bool {
        self.schema.is_some()
    }

    /// # Errors
    /// A usage error for options that concern no file.
    pub fn check(&self) -> anyhow::Result<()> {
        let is_file = |it: &Option<_>| matches!(it, Some(FileOrSubject::File(_)));
        let is_unused = !is_file(&self.schema) && !is_file(&self.key_schema);
        if self.ignore_rules && !self.is_on() {
            return Err(usage("--ignore-rules needs --schema or --key-schema"));
        }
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
    /// The subject, if a line may select among its versions.
    subject: Option<String>,
    ignores_rules: bool,
    /// For the ids that lines have named; `None` if the subject lacks the id.
    versions: HashMap<SchemaId, Option<Encoder>>,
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
        let (schema, found) = match (source, registry) {
            (None, _) => return anyhow::Ok(None),
            (Some(FileOrSubject::Subject(named)), _) => {
                named.load(registry).await.map(|(schema, found)| (schema, Some(found)))?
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
                let found = version_of(&file, &subject, registry, !args.no_register).await;
                (
                    file.schema,
                    Some(found.with_context(|| {
                        format!("cannot register {} as {subject}", path.display())
                    })?),
                )
            }
        };
        if let Some(found) = found.as_ref().filter(|_| !args.ignore_rules) {
            check_rules(found)?;
        }
        let is_open = matches!(source, Some(FileOrSubject::Subject(it)) if it.version.is_none());
        let encoder =
            Encoder::new(side, header, schema, message.as_deref(), found.as_ref().map(|it| it.id));
        let subject = found.filter(|_| is_open).map(|it| it.subject);
        Ok(Some(Encoder {
            subject,
            ignores_rules: args.ignore_rules,
            ..encoder.context("cannot choose a message")?
        }))
    };
    Ok([
        side("key", KEY_HEADER, &args.key_schema, &args.key_message).await?,
        side("value", VALUE_HEADER, &args.schema, &args.message).await?,
    ])
}

fn check_rules(version: &Registered) -> anyhow::Result<()> {
    let (rules, subject) = (version.definition.write_rules(), &version.subject);
    if rules.iter().any(|it| it.starts_with("ENCRYPT")) {
        let error =
            anyhow::anyhow!("subject {subject:?} has a rule that encrypts, and klog runs no rules");
        return Err(advise(error, "--ignore-rules writes the fields as they are in the input"));
    }
    if !rules.is_empty() {
        tracing::warn!("subject {subject:?} has the rules {rules:?}, which klog does not run");
    }
    Ok(())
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
async fn version_of(
    file: &SchemaFile,
    subject: &str,
    registry: &RegistryClient,
    may_register: bool,
) -> anyhow::Result<Registered> {
    let definition = file.definition()?;
    let look_up = async || registry.look_up(subject, definition, false).await.map_err(explain);
    if let Some(known) = look_up().await? {
        return Ok(known);
    }
    anyhow::ensure!(may_register, "the subject lacks this schema, and --no-register is set");
    let id = registry.register(subject, definition, false, [None; 2]).await.map_err(explain)?;
    // The version may have inherited rules. Another node of the registry may not know it yet.
    let (subject, definition) = (subject.to_owned(), definition.clone());
    Ok(look_up().await?.unwrap_or(Registered { subject, version: 0, id, definition }))
}

impl Encoder {
    fn new(
        side: &'static str,
        header: &'static str,
        schema: Schema,
        chosen: Option<&str>,
        id: Option<i32>,
    ) -> Result<Encoder, Mismatch> {
        let (is_chosen, message) = (chosen.is_some(), schema.message_path(chosen)?);
        let name = schema.record_name(&message);
        let prefix = id.map_or(Vec::new(), |id| framing::prefix(id, &message));
        let (subject, ignores_rules, versions) = Default::default();
        Ok(Encoder {
            side,
            header,
            schema,
            message,
            name,
            is_chosen,
            id,
            prefix,
            subject,
            ignores_rules,
            versions,
        })
    }

    /// Whether a line with this id needs [`Encoder::fetch`] first.
    pub fn lacks(&self, id: SchemaId) -> bool {
        self.subject.is_some()
            && self.id.map(SchemaId::Number) != Some(id)
            && !self.versions.contains_key(&id)
    }

    /// # Errors
    /// The registry cannot tell whether the subject has the id, or that version encrypts.
    pub async fn fetch(&mut self, id: SchemaId, registry: &RegistryClient) -> anyhow::Result<()> {
        let (subject, mut encoder) = (self.subject.as_deref().unwrap_or_default(), None);
        if let Some(found) = registry.version_with_id(id, subject).await.map_err(explain)? {
            if !self.ignores_rules {
                check_rules(&found)?;
            }
            let schema = registry.parse(subject, &found.definition).await.map_err(explain)?;
            let chosen = self.name.as_deref().filter(|_| self.is_chosen);
            encoder = Encoder::new(self.side, self.header, schema, chosen, Some(found.id)).ok();
        } else {
            tracing::warn!(
                "subject {subject:?} lacks schema {id} of the input; such lines get the latest version"
            );
        }
        self.versions.insert(id, encoder);
        Ok(())
    }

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

    pub fn encode(&self, json: &[u8], named: LineSchema<'_>) -> Result<Bytes, Mismatch> {
        // A line that was edited for the latest version still names its old one.
        if let Some(own) = named.id.and_then(|id| self.versions.get(&id)?.as_ref())
            && let Ok(bytes) = own.encode(json, named)
        {
            return Ok(bytes);
        }
        if let Some(path) = self.other_message(named.message)? {
            let mut out = self.id.map_or(Vec::new(), |id| framing::prefix(id, &path));
            return self.schema.encode(&path, json, &mut out).map(|()| out.into());
        }
        let mut out = Vec::with_capacity(self.prefix.len() + json.len());
        out.extend_from_slice(&self.prefix);
        self.schema.encode(&self.message, json, &mut out)?;
        Ok(out.into())
    }
}

/// The schema and the Protobuf message that a line names for its key or value.
#[derive(Clone, Copy, Default)]
pub struct LineSchema<'a> {
    pub id: Option<SchemaId>,
    message: Option<&'a str>,
}

/// The JSON of a key or value.
type Taken<'a> = Option<(&'a str, LineSchema<'a>)>;

/// For `--input json`: takes the JSON of the sides with an encoder out of a line, and leaves null.
/// A side that is null or names its format stays; `None` if the line is no object.
pub fn take_json<'a>(line: &'a [u8], encoders: &Encoders) -> Option<(Bytes, [Taken<'a>; 2])> {
    let mut members: BTreeMap<String, &RawValue> = serde_json::from_slice(line).ok()?;
    let taken = encoders.each_ref().map(|encoder| {
        let side = encoder.as_ref()?.side;
        if members.contains_key(&format!("{side}_format")) {
            return None;
        }
        // Only this member tells a null that a schema has encoded from a tombstone.
        let schema = members.remove(&format!("{side}_schema")).map(RawValue::get);
        let id = schema.and_then(|it| {
            let guid = || it.trim_matches('"').parse().ok().map(SchemaId::Guid);
            it.parse().ok().map(SchemaId::Number).or_else(guid)
        });
        let is_kcat = side == "value" && !members.contains_key(side);
        let name = if is_kcat { "payload" } else { side };
        let json = std::mem::replace(members.get_mut(name)?, RawValue::NULL).get();
        let message = members.remove(&format!("{side}_message")).map(RawValue::get);
        let message = message.filter(|it| *it != "null").map(|it| it.trim_matches('"'));
        (schema.is_some() || json != "null").then_some((json, LineSchema { id, message }))
    });
    Some((serde_json::to_vec(&members).ok()?.into(), taken))
}
