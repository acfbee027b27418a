//! Parses Avro, Protobuf and JSON Schema, converts their records to JSON and back, and decides
//! whether one schema reads the records of another.
//!
//! Schemas and records come from outside, so [`limits`] bounds their size and nesting. A schema
//! sees only the [`Import`]s that the caller passes: no reference opens a file or an address.

mod avro;
mod budget;
mod error;
pub mod framing;
pub mod json;
mod json_schema;
pub mod limits;
mod number;
mod protobuf;

use std::fmt;

use serde::{Deserialize, Serialize};

pub use self::budget::StepBudget;
pub use self::error::{Incompatibility, InvalidSchema, Mismatch};
pub use self::protobuf::imported_paths;

use self::avro::AvroSchema;
use self::json_schema::JsonSchema;
use self::protobuf::ProtobufSchema;

/// A schema language. serde uses the names of Confluent's API.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Format {
    #[default]
    Avro,
    Protobuf,
    Json,
}

impl Format {
    pub fn is_avro(&self) -> bool {
        *self == Format::Avro
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Format::Avro => "Avro",
            Format::Protobuf => "Protobuf",
            Format::Json => "JSON Schema",
        })
    }
}

/// The text of a schema that another one refers to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Import {
    /// The name of an Avro type, the path in a Protobuf `import`, or the address in a `$ref`.
    pub name: String,
    pub text: String,
}

/// A valid schema with everything that it refers to.
pub struct Schema(Parsed);

enum Parsed {
    Avro(AvroSchema),
    Protobuf(ProtobufSchema),
    Json(JsonSchema),
}

impl Schema {
    /// Parses a schema. Each of `imports` follows those that it refers to. Protobuf may also be a
    /// `FileDescriptorProto` in base64, which some clients send.
    ///
    /// # Errors
    /// See [`InvalidSchema`].
    pub fn parse(format: Format, text: &str, imports: &[Import]) -> Result<Schema, InvalidSchema> {
        limits::check_sizes(text, imports)?;
        let text = text.trim_start_matches('\u{feff}');
        Ok(Schema(match format {
            Format::Avro => Parsed::Avro(AvroSchema::parse(text, imports)?),
            Format::Protobuf => Parsed::Protobuf(ProtobufSchema::parse(text, imports)?),
            Format::Json => Parsed::Json(JsonSchema::parse(text, imports)?),
        }))
    }

    pub fn format(&self) -> Format {
        match self.0 {
            Parsed::Avro(_) => Format::Avro,
            Parsed::Protobuf(_) => Format::Protobuf,
            Parsed::Json(_) => Format::Json,
        }
    }

    /// The text without the author's layout. `normalize` also sorts what has no order.
    pub fn canonical(&self, normalize: bool) -> String {
        match &self.0 {
            Parsed::Avro(schema) => schema.canonical().to_owned(),
            Parsed::Protobuf(schema) => schema.canonical(normalize),
            Parsed::Json(schema) => schema.canonical(normalize),
        }
    }

    /// The canonical text of an Avro schema with each referred type defined at its first use, as
    /// generated classes have it. `None` for the other formats, and beyond [`limits::MAX_DEPTH`].
    pub fn written_out(&self) -> Option<String> {
        match &self.0 {
            Parsed::Avro(schema) => schema.written_out.clone(),
            Parsed::Protobuf(_) | Parsed::Json(_) => None,
        }
    }

    /// Checks the names and defaults of a new Avro schema. Old schemas often have invalid ones, so
    /// [`Schema::parse`] accepts them.
    ///
    /// # Errors
    /// The first invalid name or default.
    pub fn check_defaults(&self) -> Result<(), InvalidSchema> {
        match &self.0 {
            Parsed::Avro(schema) => schema.check_defaults(),
            Parsed::Protobuf(_) | Parsed::Json(_) => Ok(()),
        }
    }

    /// The normalized text of a Protobuf schema, without declared entries of maps.
    pub fn with_implied_maps(&self) -> Option<String> {
        match &self.0 {
            Parsed::Protobuf(schema) => schema.with_implied_maps(),
            Parsed::Avro(_) | Parsed::Json(_) => None,
        }
    }

    /// A Protobuf schema as a `FileDescriptorProto` in base64; `None` for the other formats.
    pub fn serialized(&self) -> Option<String> {
        match &self.0 {
            Parsed::Protobuf(schema) => Some(schema.serialized()),
            Parsed::Avro(_) | Parsed::Json(_) => None,
        }
    }

    /// The reasons why this schema cannot read every record of `writer`; empty if it can.
    pub fn incompatibilities(&self, writer: &Schema) -> Vec<Incompatibility> {
        self.incompatibilities_within(writer, &StepBudget::default())
    }

    /// As [`Schema::incompatibilities`]. If the budget runs out, that is the only reason.
    pub fn incompatibilities_within(
        &self,
        writer: &Schema,
        budget: &StepBudget,
    ) -> Vec<Incompatibility> {
        let steps = budget::Steps::new(budget);
        match (&self.0, &writer.0) {
            (Parsed::Avro(reader), Parsed::Avro(writer)) => reader.incompatibilities(writer, steps),
            (Parsed::Protobuf(reader), Parsed::Protobuf(writer)) => {
                reader.incompatibilities(writer, steps)
            }
            (Parsed::Json(reader), Parsed::Json(writer)) => reader.incompatibilities(writer, steps),
            _ => {
                let text = format!("{} cannot read {}", self.format(), writer.format());
                vec![Incompatibility::new("SCHEMA_TYPE_CHANGED", "", text)]
            }
        }
    }

    /// The indexes that select a Protobuf message: the named one, or else the first. Empty for the
    /// other formats.
    ///
    /// # Errors
    /// The schema has no such message.
    pub fn message_path(&self, name: Option<&str>) -> Result<Vec<usize>, Mismatch> {
        match (&self.0, name) {
            (Parsed::Protobuf(schema), name) => schema.message_path(name),
            (_, None) => Ok(Vec::new()),
            (_, Some(_)) => Err(Mismatch::new(format!("{} has no messages", self.format()))),
        }
    }

    /// The name that subject name strategies use: that of the Avro record or the Protobuf message,
    /// or the `title` of a JSON Schema.
    pub fn record_name(&self, message: &[usize]) -> Option<String> {
        match &self.0 {
            Parsed::Avro(schema) => schema.name().map(str::to_owned),
            Parsed::Protobuf(schema) => Some(schema.message(message).ok()?.full_name().to_owned()),
            Parsed::Json(schema) => schema.title().map(str::to_owned),
        }
    }

    /// The fields of the Avro record or of the outermost Protobuf messages, or the `properties`.
    pub fn field_names(&self) -> Vec<String> {
        if let Parsed::Protobuf(schema) = &self.0 {
            return schema.field_names();
        }
        let root: serde_json::Value =
            serde_json::from_str(&self.canonical(false)).unwrap_or_default();
        if self.format() == Format::Json {
            return root["properties"]
                .as_object()
                .into_iter()
                .flat_map(|it| it.keys().cloned())
                .collect();
        }
        let fields = root["fields"].as_array().into_iter().flatten();
        fields.filter_map(|it| Some(it["name"].as_str()?.to_owned())).collect()
    }

    /// Appends a key or value, without its framing, as JSON on one line.
    ///
    /// # Errors
    /// The bytes do not fit the schema. `out` may have a part of the JSON then.
    pub fn decode(
        &self,
        message: &[usize],
        bytes: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<(), Mismatch> {
        match &self.0 {
            Parsed::Avro(schema) => schema.decode(bytes, out),
            Parsed::Protobuf(schema) => schema.decode(message, bytes, out),
            Parsed::Json(_) => json::append_compact(bytes, out),
        }
    }

    /// Appends the binary form of a JSON value. Accepts all that [`Schema::decode`] prints.
    ///
    /// # Errors
    /// The JSON does not fit the schema.
    pub fn encode(
        &self,
        message: &[usize],
        json: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<(), Mismatch> {
        match &self.0 {
            Parsed::Avro(schema) => schema.encode(json, out),
            Parsed::Protobuf(schema) => schema.encode(message, json, out),
            Parsed::Json(schema) => schema.encode(json, out),
        }
    }
}
