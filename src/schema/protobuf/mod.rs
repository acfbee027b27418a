//! Protobuf. protox compiles the text, and prost-reflect converts messages with Protobuf's JSON
//! mapping, except that fields keep their names and 64-bit integers are numbers.

mod built_in;
mod compatibility;
mod compile;
mod print;
#[cfg(test)]
mod tests;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost::Message as _;
use prost_reflect::{
    Cardinality, DynamicMessage, FileDescriptor, MessageDescriptor, ReflectMessage as _,
    SerializeOptions, Value,
};

use super::{Import, Incompatibility, InvalidSchema, Mismatch, json};

const AS_JSON: SerializeOptions = SerializeOptions::new()
    .stringify_64_bit_integers(false)
    .use_proto_field_name(true)
    .skip_default_fields(false);

pub struct ProtobufSchema {
    file: FileDescriptor,
}

impl ProtobufSchema {
    pub fn parse(text: &str, imports: &[Import]) -> Result<ProtobufSchema, InvalidSchema> {
        Ok(ProtobufSchema { file: compile::file(text, imports)? })
    }

    pub fn canonical(&self, normalize: bool) -> String {
        print::file(&self.file, normalize)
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
        let written =
            message.serialize_with_options(&mut serde_json::Serializer::new(out), &AS_JSON);
        written.map_err(|error| Mismatch::new(error.to_string()))
    }

    pub fn encode(&self, path: &[usize], json: &[u8], out: &mut Vec<u8>) -> Result<(), Mismatch> {
        // On one line, the column of an error is its position.
        let mut line = Vec::with_capacity(json.len());
        json::append_compact(json, &mut line)?;
        let mut reader = serde_json::Deserializer::from_slice(&line);
        let message = DynamicMessage::deserialize(self.message(path)?, &mut reader);
        let message = message.map_err(|error| {
            let (text, end) = (error.to_string(), error.column().saturating_sub(1));
            let fault = text.rsplit_once(" at line ").map_or(&*text, |(fault, _)| fault);
            let field = json::path_at_end(line.get(..end).unwrap_or_default());
            Mismatch { field, ..Mismatch::new(fault) }
        })?;
        check_required(&message)?;
        out.extend(message.encode_to_vec());
        Ok(())
    }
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
