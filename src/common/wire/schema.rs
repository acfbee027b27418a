//! Messages described as data, for tests and tools. The description comes from the same declaration
//! as the code.

use bytes::{BufMut, Bytes};

use super::{EncodeError, Encoder, Fields};

/// An inclusive range of versions; empty if `min > max`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Versions {
    pub min: i16,
    /// `i16::MAX` if the range is open.
    pub max: i16,
}

impl Versions {
    pub const NONE: Versions = Versions { min: 0, max: -1 };

    pub const fn contains(self, version: i16) -> bool {
        self.min <= version && version <= self.max
    }
}

/// The type of a field.
#[derive(Debug)]
pub enum Type {
    Bool,
    I8,
    I16,
    U16,
    I32,
    U32,
    I64,
    F64,
    Uuid,
    String,
    Bytes,
    Records,
    Struct(&'static Schema),
    Array(&'static Type),
}

/// A field of a structure.
#[derive(Debug)]
pub struct Field {
    /// In snake case.
    pub name: &'static str,
    pub ty: &'static Type,
    /// The versions that have it.
    pub versions: Versions,
    /// The versions that allow null.
    pub nullable: Versions,
    /// The tag, and the versions in which the field is tagged (KIP-482).
    pub tag: Option<(u32, Versions)>,
    /// The default as Rust source, if it is not the type's own (0, false, empty, null).
    pub default: Option<&'static str>,
    /// Whether versions that lack the field drop its value. If not, a value other than the default
    /// is an error.
    pub ignorable: bool,
}

impl Field {
    /// Whether `tag` identifies this field in `version`.
    pub const fn tagged_as(&self, tag: u32, version: i16) -> bool {
        match self.tag {
            Some((own, versions)) => own == tag && versions.contains(version),
            None => false,
        }
    }
}

/// A structure: a message or a part of it.
#[derive(Debug)]
pub struct Schema {
    /// As in Kafka's definitions.
    pub name: &'static str,
    /// In the order on the wire.
    pub fields: &'static [Field],
}

/// A record type of one of Kafka's internal topics. The key begins with the type's number, the
/// value with its version.
#[derive(Clone, Copy, Debug)]
pub struct StoredRecord {
    pub kind: i16,
    /// The rest of the key: version 0, not flexible.
    pub key: &'static Schema,
    /// The rest of the value.
    pub value: &'static Schema,
    /// The newest declared version of the value; the oldest is 0.
    pub newest: i16,
    /// The first version of the value with compact lengths and tagged fields.
    pub flexible_from: i16,
}

impl StoredRecord {
    /// Encodes the key of a record type.
    ///
    /// # Errors
    /// A text is too long.
    pub fn key(kind: i16, key: &impl Fields) -> Result<Bytes, EncodeError> {
        numbered(kind, false, key)
    }

    /// Encodes a value whose version 0 is flexible.
    ///
    /// # Errors
    /// A text is too long.
    pub fn first_value(value: &impl Fields) -> Result<Bytes, EncodeError> {
        numbered(0, true, value)
    }
}

fn numbered(number: i16, flexible: bool, body: &impl Fields) -> Result<Bytes, EncodeError> {
    let mut out = Encoder::default();
    out.fields().put_i16(number);
    body.encode_body(0, flexible, &mut out)?;
    Ok(out.into_bytes().unwrap_or_default())
}

/// An API, with the versions that klog can encode and decode.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Api {
    pub key: i16,
    /// For example `Produce`.
    pub name: &'static str,
    pub versions: Versions,
    /// The first version with compact lengths and tagged fields (KIP-482).
    pub flexible_from: i16,
}

impl Api {
    /// Whether `version` has compact lengths and tagged fields.
    pub const fn flexible(self, version: i16) -> bool {
        version >= self.flexible_from
    }
}
