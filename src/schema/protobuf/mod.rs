//! Protobuf. protox compiles the text, and prost-reflect converts messages with Protobuf's JSON
//! mapping, except that fields keep their names and 64-bit integers are numbers.

mod built_in;
mod compatibility;
mod compile;
mod editions;
mod partial;
mod print;
#[cfg(test)]
mod tests;

pub use self::compile::imported_paths;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost::Message as _;
use prost_reflect::{
    Cardinality, DynamicMessage, FileDescriptor, Kind, MessageDescriptor, ReflectMessage as _,
    SerializeOptions, Value,
};

use self::compile::Options;
use super::json::Json;
use super::number::holds;
use super::{Import, Incompatibility, InvalidSchema, Mismatch, json};

const AS_JSON: SerializeOptions = SerializeOptions::new()
    .stringify_64_bit_integers(false)
    .use_proto_field_name(true)
    .skip_default_fields(false);

pub struct ProtobufSchema {
    file: FileDescriptor,
    /// The text, if it has an edition or undefined options, which `file` lacks.
    verbatim: Option<String>,
}

impl ProtobufSchema {
    pub fn parse(text: &str, imports: &[Import]) -> Result<ProtobufSchema, InvalidSchema> {
        let with = |options| {
            let verbatim = (options == Options::Dropped || editions::of(text).is_some())
                .then(|| text.trim().to_owned());
            compile::file(text, imports, options).map(|file| ProtobufSchema { file, verbatim })
        };
        // Confluent's registry does not resolve custom options.
        with(Options::Imported).or_else(|error| match error {
            InvalidSchema::Syntax { .. } => {
                with(Options::WithMeta).or_else(|_| with(Options::Dropped)).map_err(|_| error)
            }
            error => Err(error),
        })
    }

    pub fn canonical(&self, normalize: bool) -> String {
        self.verbatim.clone().unwrap_or_else(|| print::file(&self.file, normalize))
    }

    pub fn serialized(&self) -> String {
        STANDARD.encode(compile::without_positions(&self.file))
    }

    pub fn incompatibilities(&self, writer: &ProtobufSchema) -> Vec<Incompatibility> {
        compatibility::check(&self.file, &writer.file)
    }

    pub fn message(&self, path: &[usize]) -> Result<MessageDescriptor, Mismatch> {
        let find = || {
            let (first, nested) = path.split_first()?;
            let top = self.file.messages().nth(*first)?;
            nested.iter().try_fold(top, |message, index| message.child_messages().nth(*index))
        };
        find().ok_or_else(|| Mismatch::new(format!("the schema has no message at index {path:?}")))
    }

    /// `name` may lack the package, or the enclosing messages, if it stays unambiguous.
    pub fn message_path(&self, name: Option<&str>) -> Result<Vec<usize>, Mismatch> {
        let mut all: Vec<_> =
            self.file.messages().zip(0..).map(|(it, at)| (it, vec![at])).collect();
        let mut next = 0;
        while let Some((message, path)) = all.get(next).cloned() {
            let nested = message.child_messages().zip(0..).filter(|(it, _)| !it.is_map_entry());
            all.extend(nested.map(|(it, at)| (it, [&path[..], &[at]].concat())));
            next += 1;
        }
        let Some(name) = name else {
            let first = all.into_iter().next().map(|(_, path)| path);
            return first.ok_or_else(|| Mismatch::new("the schema has no message"));
        };
        let (name, suffix) = (name.trim_start_matches('.'), format!(".{name}"));
        let exact = all.iter().find(|(it, _)| it.full_name() == name);
        let similar: Vec<_> = all.iter().filter(|it| it.0.full_name().ends_with(&suffix)).collect();
        match (exact, &similar[..]) {
            (Some((_, path)), _) | (None, &[(_, path)]) => Ok(path.clone()),
            (None, _) => {
                let names: Vec<&str> = all.iter().map(|(it, _)| it.full_name()).collect();
                Err(Mismatch::new(format!("{name} is not one of {}", names.join(", "))))
            }
        }
    }

    pub fn decode(&self, path: &[usize], bytes: &[u8], out: &mut Vec<u8>) -> Result<(), Mismatch> {
        let message = DynamicMessage::decode(self.message(path)?, bytes).map_err(|error| {
            let text = error.to_string().replace("buffer underflow", "the data ends too early");
            Mismatch::new(text.trim_start_matches("failed to decode Protobuf message: "))
        })?;
        // A newer writer adds fields. A message with nothing else has another type.
        if message.unknown_fields().next().is_some() && message.fields().next().is_none() {
            let name = message.descriptor().full_name().to_owned();
            return Err(Mismatch::new(format!("no field of the data belongs to {name}")));
        }
        partial::write(message, out);
        Ok(())
    }

    pub fn encode(&self, path: &[usize], json: &[u8], out: &mut Vec<u8>) -> Result<(), Mismatch> {
        // On one line, the column of an error is its position.
        let mut line = Vec::with_capacity(json.len());
        json::append_compact(json, &mut line)?;
        let tree = Json::parse(&line)?;
        let message = match memchr::memmem::find(&line, partial::BYTES.as_bytes()) {
            Some(_) => partial::read(&self.message(path)?, &tree)?,
            None => from_json(self.message(path)?, &line)?,
        };
        check_required(&message)?;
        check_digits(&Kind::Message(message.descriptor()), &tree)?;
        out.extend(message.encode_to_vec());
        Ok(())
    }
}

fn from_json(message: MessageDescriptor, line: &[u8]) -> Result<DynamicMessage, Mismatch> {
    let mut reader = serde_json::Deserializer::from_slice(line);
    DynamicMessage::deserialize(message, &mut reader).map_err(|error| {
        let (text, end) = (error.to_string(), error.column().saturating_sub(1));
        let fault = text.rsplit_once(" at line ").map_or(&*text, |(fault, _)| fault);
        let field = json::path_at_end(line.get(..end).unwrap_or_default());
        Mismatch { field, ..Mismatch::new(fault) }
    })
}

/// prost-reflect rounds floats, and integers that have a point or an exponent.
fn check_digits(kind: &Kind, json: &Json<'_>) -> Result<(), Mismatch> {
    let digits: &str = match (kind, json) {
        (_, Json::Array(items)) => {
            return (items.iter().enumerate())
                .try_for_each(|(at, item)| check_digits(kind, item).map_err(|it| it.in_item(at)));
        }
        (Kind::Message(message), Json::Object(members)) => {
            return members.iter().try_for_each(|(name, value)| {
                let field = match message.full_name() {
                    "google.protobuf.Struct"
                    | "google.protobuf.Value"
                    | "google.protobuf.ListValue" => Some(kind.clone()),
                    _ if message.is_map_entry() => message.get_field(2).map(|it| it.kind()),
                    _ => message
                        .get_field_by_name(name)
                        .or_else(|| message.get_field_by_json_name(name))
                        .map(|it| it.kind()),
                };
                field
                    .map_or(Ok(()), |kind| check_digits(&kind, value))
                    .map_err(|it| it.in_field(name))
            });
        }
        // A wrapper, or a number in a `Struct`.
        (Kind::Message(message), Json::Number(_)) => {
            let wrapped = message.get_field_by_name("value").map(|it| it.kind());
            return check_digits(
                &wrapped.filter(|it| it.as_message().is_none()).unwrap_or(Kind::Double),
                json,
            );
        }
        (_, Json::Number(digits)) => digits,
        (Kind::Float | Kind::Double, Json::String(digits))
            if digits.ends_with(|it: char| it.is_ascii_digit()) =>
        {
            digits
        }
        _ => return Ok(()),
    };
    let is_exact = match kind {
        Kind::Float => digits.parse::<f32>().is_ok_and(|it| holds(it, digits)),
        Kind::Double => digits.parse::<f64>().is_ok_and(|it| holds(it, digits)),
        _ => {
            digits.parse::<i64>().is_ok()
                || digits.parse::<u64>().is_ok()
                || digits.parse::<f64>().is_ok_and(|it| crate::number::is_integer(it, digits))
        }
    };
    if is_exact { Ok(()) } else { Err(Mismatch::new(format!("{digits} would be rounded"))) }
}

/// Readers refuse a message of proto2 that lacks a required field.
fn check_required(message: &DynamicMessage) -> Result<(), Mismatch> {
    fn within(value: &Value) -> Result<(), Mismatch> {
        match value {
            Value::Message(message) => check_required(message),
            Value::List(items) => (items.iter().enumerate())
                .try_for_each(|(at, item)| within(item).map_err(|fault| fault.in_item(at))),
            Value::Map(entries) => entries.values().try_for_each(within),
            _ => Ok(()),
        }
    }
    for field in message.descriptor().fields() {
        if field.cardinality() == Cardinality::Required && !message.has_field(&field) {
            return Err(Mismatch::new("the required field is missing").in_field(field.name()));
        }
    }
    let mut fields = message.fields();
    fields.try_for_each(|(field, value)| within(value).map_err(|it| it.in_field(field.name())))
}
