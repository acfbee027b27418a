//! Protobuf. protox compiles the text, and prost-reflect converts messages with Protobuf's JSON
//! mapping, except that fields keep their names and 64-bit integers are numbers.

mod bounds;
mod built_in;
mod compatibility;
mod compile;
mod editions;
mod features;
mod partial;
mod print;
#[cfg(test)]
mod tests;

pub use self::compile::imported_paths;

use std::collections::HashSet;
use std::sync::OnceLock;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost::Message as _;
use prost_reflect::{
    Cardinality, DynamicMessage, FileDescriptor, Kind, MessageDescriptor, ReflectMessage as _,
    SerializeOptions, Value,
};

use self::compile::Options;
use self::features::Edition;
use self::print::Layout;
use super::budget::Steps;
use super::json::Json;
use super::number::holds;
use super::{Import, Incompatibility, InvalidSchema, Mismatch, json};

const AS_JSON: SerializeOptions = SerializeOptions::new()
    .stringify_64_bit_integers(false)
    .use_proto_field_name(true)
    .skip_default_fields(false);

pub(crate) struct ProtobufSchema {
    file: FileDescriptor,
    edition: Option<Edition>,
    /// The text, if it has parts that `file` lacks, such as undefined options.
    verbatim: Option<String>,
    has_shadowed_names: OnceLock<bool>,
}

impl ProtobufSchema {
    pub(crate) fn parse(text: &str, imports: &[Import]) -> Result<ProtobufSchema, InvalidSchema> {
        let with = |options| {
            let verbatim = (options == Options::Dropped || editions::is_lossy(text))
                .then(|| text.trim().to_owned());
            compile::file(text, imports, options).map(|(file, edition)| ProtobufSchema {
                file,
                edition,
                verbatim,
                has_shadowed_names: OnceLock::new(),
            })
        };
        // Confluent's registry does not resolve custom options.
        with(Options::Imported).or_else(|error| match error {
            InvalidSchema::Syntax { .. } => {
                with(Options::WithMeta).or_else(|_| with(Options::Dropped)).map_err(|_| error)
            }
            error => Err(error),
        })
    }

    pub(crate) fn canonical(&self, normalize: bool) -> String {
        self.verbatim.clone().unwrap_or_else(|| {
            print::file(
                &self.file,
                self.edition.as_ref(),
                if normalize { Layout::Sorted } else { Layout::Kept },
            )
        })
    }

    pub(crate) fn with_implied_maps(&self) -> Option<String> {
        let print = || print::file(&self.file, self.edition.as_ref(), Layout::ImpliedMaps);
        self.verbatim.is_none().then(print)
    }

    pub(crate) fn serialized(&self) -> String {
        STANDARD.encode(compile::without_positions(&self.file, self.edition.as_ref()))
    }

    pub(crate) fn incompatibilities(
        &self,
        writer: &ProtobufSchema,
        steps: Steps<'_>,
    ) -> Vec<Incompatibility> {
        compatibility::check(&self.file, &writer.file, steps)
    }

    pub(crate) fn field_names(&self) -> Vec<String> {
        let messages = self.file.file_descriptor_proto().message_type.iter();
        messages.flat_map(|it| &it.field).map(|field| field.name().to_owned()).collect()
    }

    pub(crate) fn message(&self, path: &[usize]) -> Result<MessageDescriptor, Mismatch> {
        let find = || {
            let (first, nested) = path.split_first()?;
            let top = self.file.messages().nth(*first)?;
            nested.iter().try_fold(top, |message, index| message.child_messages().nth(*index))
        };
        find().ok_or_else(|| Mismatch::new(format!("the schema has no message at index {path:?}")))
    }

    /// `name` may lack the package, or the enclosing messages, if it stays unambiguous.
    pub(crate) fn message_path(&self, name: Option<&str>) -> Result<Vec<usize>, Mismatch> {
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

    pub(crate) fn decode(
        &self,
        path: &[usize],
        bytes: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<(), Mismatch> {
        let message = DynamicMessage::decode(self.message(path)?, bytes).map_err(|error| {
            let text = error.to_string().replace("buffer underflow", "the data ends too early");
            Mismatch::new(text.trim_start_matches("failed to decode Protobuf message: "))
        })?;
        // A newer writer adds fields. A message with nothing else has another type.
        if message.unknown_fields().next().is_some() && message.fields().next().is_none() {
            let name = message.descriptor().full_name().to_owned();
            return Err(Mismatch::new(format!("no field of the data belongs to {name}")));
        }
        let most = crate::limits::decoded_bytes(bytes.len());
        let end = out.len() + most;
        partial::write(message, partial::Room { anys: 0, end }, out);
        match out.len() > end {
            true => Err(Mismatch::new(format!("the JSON would be longer than {most} bytes"))),
            false => Ok(()),
        }
    }

    pub(crate) fn encode(
        &self,
        path: &[usize],
        json: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<(), Mismatch> {
        // On one line, the column of an error is its position.
        let mut line = Vec::with_capacity(json.len());
        json::append_compact(json, &mut line)?;
        let tree = Json::parse(&line)?;
        let has_shadowed_names = *self.has_shadowed_names.get_or_init(|| {
            self.file
                .parent_pool()
                .all_messages()
                .any(|it| it.fields().any(|it| partial::is_shadowed(&it)))
        });
        let message = match has_shadowed_names || memchr::memmem::find(&line, b"\"@").is_some() {
            true => partial::read(&self.message(path)?, &tree)?,
            false => from_json(self.message(path)?, &line)?,
        };
        out.extend(checked(message, &tree)?);
        Ok(())
    }
}

/// The bytes of a message, if it is complete and has all digits of its JSON.
fn checked(message: DynamicMessage, json: &Json<'_>) -> Result<Vec<u8>, Mismatch> {
    check_required(&message)?;
    check_digits(&Kind::Message(message.descriptor()), json)?;
    Ok(message.encode_to_vec())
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

/// prost-reflect rounds floats, and integers that have a point or an exponent. It cuts times, and
/// keeps the last value of a repeated key.
fn check_digits(kind: &Kind, json: &Json<'_>) -> Result<(), Mismatch> {
    let digits: &str = match (kind, json) {
        (_, Json::Array(items)) => {
            return (items.iter().enumerate())
                .try_for_each(|(at, item)| check_digits(kind, item).map_err(|it| it.in_item(at)));
        }
        (Kind::Message(message), Json::Object(members)) => {
            let (mut seen, packed) = (HashSet::new(), partial::packed_in(message, json));
            return members.iter().try_for_each(|(name, value)| {
                let (identity, kind) = match &packed {
                    Some(of) if name == "value" => (None, Some(Kind::Message(of.clone()))),
                    _ => member(message, name),
                };
                if !seen.insert(identity.ok_or(name)) {
                    return Err(Mismatch::new("the field occurs twice").in_field(name));
                }
                kind.map_or(Ok(()), |kind| check_digits(&kind, value))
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
        (Kind::Message(message), Json::String(text)) => {
            let decimals = || {
                text.split('.').nth(1).unwrap_or_default().bytes().take_while(u8::is_ascii_digit)
            };
            return match message.name() {
                "FloatValue" => check_digits(&Kind::Float, json),
                "DoubleValue" => check_digits(&Kind::Double, json),
                "Timestamp" | "Duration" if decimals().skip(9).any(|digit| digit != b'0') => {
                    Err(Mismatch::new(format!("{text:?} is more precise than the field")))
                }
                _ => Ok(()),
            };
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

/// The number of the field or map key that a JSON name means, if it has one, and the value's type.
/// `order_id` and `orderId` are one field, and `1` and `01` one key.
fn member(message: &MessageDescriptor, name: &str) -> (Option<i128>, Option<Kind>) {
    const FREE_FORM: [&str; 3] =
        ["google.protobuf.Struct", "google.protobuf.Value", "google.protobuf.ListValue"];
    if FREE_FORM.contains(&message.full_name()) {
        return (None, Some(Kind::Message(message.clone())));
    }
    if message.is_map_entry() {
        let [key, value] = [1, 2].map(|number| message.get_field(number).map(|it| it.kind()));
        return (name.parse().ok().filter(|_| key != Some(Kind::String)), value);
    }
    let field = message.get_field_by_name(name).or_else(|| message.get_field_by_json_name(name));
    let extension = || message.get_extension_by_json_name(name).map(|it| (it.number(), it.kind()));
    let found = field.map(|it| (it.number(), it.kind())).or_else(extension);
    found.map(|(number, kind)| (i128::from(number), kind)).unzip()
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
