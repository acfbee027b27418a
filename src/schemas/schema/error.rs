//! The faults of a schema, of a record, and between two schemas.

use std::fmt;

use super::Format;
use super::limits::{
    MAX_DEPTH, MAX_IMPORT_DEPTH, MAX_IMPORTS, MAX_NAME_BYTES, MAX_SCHEMA_BYTES, MAX_TOTAL_BYTES,
};

/// Messages quote outside text, which may be as long as a schema or a record.
const MAX_MESSAGE_CHARS: usize = 400;

/// Why a text is not a usable schema.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidSchema {
    #[error("the schema is larger than {} MiB", MAX_SCHEMA_BYTES >> 20)]
    TooLarge,
    #[error(
        "the schema refers to more than {MAX_IMPORTS} schemas or {} MiB, or through more than {MAX_IMPORT_DEPTH} levels",
        MAX_TOTAL_BYTES >> 20
    )]
    TooManyImports,
    #[error("the schema is nested more than {MAX_DEPTH} levels deep")]
    TooDeep,
    #[error("a name in the schema is longer than {MAX_NAME_BYTES} bytes")]
    LongName,
    #[error("the schema has too many {what}")]
    TooMany { what: &'static str },
    /// An Avro type, a Protobuf `import` or a `$ref` without an [`Import`](super::Import).
    #[error("the schema refers to {name:?}, which neither it nor its references define")]
    MissingImport { name: String },
    #[error("invalid {format}: {fault}")]
    Syntax { format: Format, fault: String },
}

impl InvalidSchema {
    pub(super) fn syntax(format: Format, fault: impl fmt::Display) -> InvalidSchema {
        InvalidSchema::Syntax { format, fault: shortened(fault.to_string()) }
    }
}

/// Why a key or value does not fit its schema.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct Mismatch {
    /// A path in jq's notation, such as `.items[2].price`; empty for the whole value.
    pub field: String,
    pub fault: String,
}

impl Mismatch {
    pub fn new(fault: impl Into<String>) -> Mismatch {
        Mismatch { field: String::new(), fault: shortened(fault.into()) }
    }

    pub(super) fn too_deep() -> Mismatch {
        Mismatch::new(format!("the value is nested more than {MAX_DEPTH} levels deep"))
    }

    /// The mismatch as seen from the enclosing object.
    pub(super) fn in_field(self, name: &str) -> Mismatch {
        Mismatch { field: shortened(format!(".{name}{}", self.field)), ..self }
    }

    /// The mismatch as seen from the enclosing array.
    pub(super) fn in_item(self, index: usize) -> Mismatch {
        Mismatch { field: shortened(format!("[{index}]{}", self.field)), ..self }
    }
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.field.as_str() {
            "" => f.write_str(&self.fault),
            field => write!(f, "field {field}: {}", self.fault),
        }
    }
}

/// One reason why a reader's schema cannot read a writer's records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incompatibility {
    /// The kind of change, with Confluent's name where it has one.
    pub kind: &'static str,
    /// The field or message; empty for the whole schema.
    pub place: String,
    pub description: String,
}

impl Incompatibility {
    pub(super) fn new(kind: &'static str, place: &str, description: String) -> Incompatibility {
        let (place, description) = (shortened(place.to_owned()), shortened(description));
        Incompatibility { kind, place, description }
    }

    pub(super) fn too_complex() -> Incompatibility {
        let text = "the schemas are too large or too deeply nested to compare".to_owned();
        Incompatibility::new("TOO_COMPLEX", "", text)
    }
}

impl fmt::Display for Incompatibility {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.place.as_str() {
            "" => write!(f, "{}: {}", self.kind, self.description),
            place => write!(f, "{} at {place}: {}", self.kind, self.description),
        }
    }
}

fn shortened(mut text: String) -> String {
    if let Some((end, _)) = text.char_indices().nth(MAX_MESSAGE_CHARS) {
        text.truncate(end);
        text.push('…');
    }
    text
}
