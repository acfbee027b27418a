//! The types of an Avro schema as a table, in which types refer to each other by index.

use std::collections::HashMap;
use std::ops::Index;

use super::logical::{BinaryForm, TimeForm};

/// The kinds of JSON values, as bits.
pub(crate) mod kind {
    pub(crate) const NULL: u8 = 1;
    pub(crate) const BOOLEAN: u8 = 2;
    pub(crate) const NUMBER: u8 = 4;
    pub(crate) const STRING: u8 = 8;
    pub(crate) const ARRAY: u8 = 16;
    pub(crate) const OBJECT: u8 = 32;
}

pub(crate) type TypeIndex = usize;

pub(crate) enum Type {
    Null,
    Boolean,
    Int(Option<TimeForm>),
    Long(Option<TimeForm>),
    Float,
    Double,
    String,
    Bytes(BinaryForm),
    Fixed { name: Name, size: usize, form: BinaryForm },
    Enum { name: Name, symbols: Vec<String>, has_default: bool },
    Array(TypeIndex),
    Map(TypeIndex),
    Union(Vec<Branch>),
    Record(Record),
}

pub(crate) struct Name {
    pub full: String,
    /// Full names.
    pub aliases: Vec<String>,
}

pub(crate) struct Record {
    pub name: Name,
    pub fields: Vec<Field>,
    /// The position of each field by its name.
    pub positions: HashMap<String, usize>,
}

pub(crate) struct Field {
    pub name: String,
    /// `"name":`, escaped once for all records.
    pub key: Vec<u8>,
    pub aliases: Vec<String>,
    pub of: TypeIndex,
    /// JSON, in the form that Avro prescribes for defaults.
    pub default: Option<String>,
}

/// A branch of a union.
pub(crate) struct Branch {
    pub of: TypeIndex,
    /// The kinds of JSON that need the wrapper `{"type": value}`, because another branch could
    /// print the same.
    pub wrapped_kinds: u8,
}

pub(crate) struct Types {
    all: Vec<Type>,
    pub root: TypeIndex,
}

impl Name {
    pub(crate) fn short(&self) -> &str {
        self.full.rsplit('.').next().unwrap_or_default()
    }
}

impl Type {
    pub(crate) fn name(&self) -> Option<&Name> {
        match self {
            Type::Fixed { name, .. } | Type::Enum { name, .. } => Some(name),
            Type::Record(record) => Some(&record.name),
            _ => None,
        }
    }

    /// The name of the type as a branch of a union.
    pub(crate) fn label(&self) -> &str {
        match self {
            Type::Null => "null",
            Type::Boolean => "boolean",
            Type::Int(_) => "int",
            Type::Long(_) => "long",
            Type::Float => "float",
            Type::Double => "double",
            Type::String => "string",
            Type::Bytes(_) => "bytes",
            Type::Array(_) => "array",
            Type::Map(_) => "map",
            Type::Union(_) => "union",
            Type::Fixed { name, .. } | Type::Enum { name, .. } => &name.full,
            Type::Record(record) => &record.name.full,
        }
    }

    /// The kind of JSON that values usually have, and that of exceptions: NaN, or a timestamp
    /// beyond the calendar.
    pub(crate) fn kinds(&self) -> (u8, u8) {
        match self {
            Type::Null => (kind::NULL, 0),
            Type::Boolean => (kind::BOOLEAN, 0),
            Type::Int(None) | Type::Long(None) => (kind::NUMBER, 0),
            Type::Int(Some(_)) | Type::Long(Some(_)) => (kind::STRING, kind::NUMBER),
            Type::Float | Type::Double => (kind::NUMBER, kind::STRING),
            Type::String | Type::Enum { .. } => (kind::STRING, 0),
            Type::Bytes(form) | Type::Fixed { form, .. } => match form {
                BinaryForm::Base64 | BinaryForm::Uuid => (kind::STRING, 0),
                BinaryForm::Decimal { .. } | BinaryForm::BigDecimal => (kind::NUMBER, 0),
                BinaryForm::Duration => (kind::OBJECT, 0),
            },
            Type::Array(_) => (kind::ARRAY, 0),
            Type::Map(_) | Type::Record(_) | Type::Union(_) => (kind::OBJECT, 0),
        }
    }
}

impl Index<TypeIndex> for Types {
    type Output = Type;

    fn index(&self, index: TypeIndex) -> &Type {
        &self.all[index]
    }
}

impl Types {
    /// Completes the unions, whose branches may have been defined after them.
    pub(crate) fn new(mut all: Vec<Type>, root: TypeIndex) -> Types {
        let kinds: Vec<_> = all.iter().map(Type::kinds).collect();
        for one in &mut all {
            if let Type::Union(branches) = one {
                choose_wrappers(branches, &kinds);
            }
        }
        Types { all, root }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Type> {
        self.all.iter()
    }
}

/// `kinds` has the [`Type::kinds`] of all types.
fn choose_wrappers(branches: &mut [Branch], kinds: &[(u8, u8)]) {
    let (mut usual, mut shared, mut exceptional, mut contested) = (0, 0, 0, 0);
    for (own, exception) in branches.iter().map(|branch| kinds[branch.of]) {
        shared |= usual & own;
        contested |= exceptional & exception;
        usual |= own;
        exceptional |= exception;
    }
    contested |= usual & exceptional;
    // A wrapper is an object, so an object beside wrappers needs one too.
    if shared | contested != 0 {
        shared |= kind::OBJECT;
    }
    for branch in branches {
        let (own, exception) = kinds[branch.of];
        branch.wrapped_kinds = own & shared | exception & contested;
    }
}
