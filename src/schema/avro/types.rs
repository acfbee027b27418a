//! The types of an Avro schema as a table, in which types refer to each other by index.

use std::collections::{BTreeMap, HashMap};
use std::ops::Index;

use apache_avro::Schema;
use apache_avro::error::Details;
use apache_avro::schema::{self as parsed, FixedSchema, InnerDecimalSchema, UuidSchema};
use serde_json::{Value, json};

use super::logical::{BinaryForm, MAX_DIGITS, TimeForm, Unit};
use crate::limits::MAX_NAME_BYTES;
use crate::{Format, InvalidSchema};

/// apache-avro refuses defaults that registries hold, and copies a type for each of its aliases.
/// Under these keys both pass through it as plain properties.
const DEFAULT: &str = "klog.default";
const ALIASES: &str = "klog.aliases";

/// The kinds of JSON values, as bits.
pub mod kind {
    pub const NULL: u8 = 1;
    pub const BOOLEAN: u8 = 2;
    pub const NUMBER: u8 = 4;
    pub const STRING: u8 = 8;
    pub const ARRAY: u8 = 16;
    pub const OBJECT: u8 = 32;
}

pub type TypeIndex = usize;

pub enum Type {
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

pub struct Name {
    pub full: String,
    /// Full names.
    pub aliases: Vec<String>,
}

pub struct Record {
    pub name: Name,
    pub fields: Vec<Field>,
    /// The position of each field by its name.
    pub positions: HashMap<String, usize>,
}

pub struct Field {
    pub name: String,
    pub aliases: Vec<String>,
    pub of: TypeIndex,
    /// JSON, in the form that Avro prescribes for defaults.
    pub default: Option<String>,
}

/// A branch of a union.
pub struct Branch {
    pub of: TypeIndex,
    /// The kinds of JSON that need the wrapper `{"type": value}`, because another branch could
    /// print the same.
    pub wrapped_kinds: u8,
}

pub struct Types {
    all: Vec<Type>,
    pub root: TypeIndex,
}

impl Name {
    pub fn short(&self) -> &str {
        self.full.rsplit('.').next().unwrap_or_default()
    }
}

impl Type {
    pub fn name(&self) -> Option<&Name> {
        match self {
            Type::Fixed { name, .. } | Type::Enum { name, .. } => Some(name),
            Type::Record(record) => Some(&record.name),
            _ => None,
        }
    }

    /// The name of the type as a branch of a union.
    pub fn label(&self) -> &str {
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
    pub fn kinds(&self) -> (u8, u8) {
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
    pub fn parse(imports: Vec<Value>, own: Value) -> Result<Types, InvalidSchema> {
        // As the fields of one record, each schema sees the names of those before it.
        let mut fields = Vec::new();
        for (index, mut schema) in imports.into_iter().chain([own]).enumerate() {
            disguise(&mut schema)?;
            fields.push(json!({ "name": format!("schema{index}"), "type": schema }));
        }
        let all = json!({ "type": "record", "name": "_klog_imports", "fields": fields });
        let Schema::Record(all) = Schema::parse(all).map_err(refused)? else {
            return Err(invalid("the schema has no type"));
        };
        let (mut table, mut root) = (Table::default(), 0);
        for (index, field) in all.fields.iter().enumerate() {
            table.is_import = index + 1 < all.fields.len();
            root = table.add(&field.schema)?;
        }
        Ok(Types { all: table.all, root })
    }

    pub fn iter(&self) -> impl Iterator<Item = &Type> {
        self.all.iter()
    }
}

fn refused(error: apache_avro::Error) -> InvalidSchema {
    match error.details() {
        Details::ParsePrimitive(name) => InvalidSchema::MissingImport { name: name.clone() },
        _ => invalid(error),
    }
}

fn invalid(fault: impl std::fmt::Display) -> InvalidSchema {
    InvalidSchema::syntax(Format::Avro, fault)
}

/// Renames defaults and aliases (see [`DEFAULT`]), and bounds the names: every use of a type
/// repeats its namespace.
fn disguise(schema: &mut Value) -> Result<(), InvalidSchema> {
    let keys = match schema {
        Value::Array(branches) => return branches.iter_mut().try_for_each(disguise),
        Value::Object(keys) => keys,
        _ => return Ok(()),
    };
    rename(keys, "aliases", ALIASES);
    for (key, value) in keys.iter_mut() {
        match (key.as_str(), value) {
            ("name" | "namespace", Value::String(name)) if name.len() > MAX_NAME_BYTES => {
                return Err(InvalidSchema::LongName);
            }
            ("type", value) if value == "error" => *value = "record".into(),
            ("type" | "items" | "values", value) => disguise(value)?,
            ("fields", Value::Array(fields)) => {
                for field in fields {
                    if let Value::Object(keys) = field {
                        rename(keys, "default", DEFAULT);
                    }
                    disguise(field)?;
                }
            }
            _ => {}
        }
    }
    Ok(())
}

fn rename(keys: &mut serde_json::Map<String, Value>, from: &str, to: &str) {
    keys.remove(to);
    if let Some(value) = keys.remove(from) {
        keys.insert(to.to_owned(), value);
    }
}

#[derive(Default)]
struct Table {
    all: Vec<Type>,
    named: HashMap<String, TypeIndex>,
    /// Two imports may each contain the same type.
    is_import: bool,
}

type Properties = BTreeMap<String, Value>;

impl Table {
    fn add(&mut self, schema: &Schema) -> Result<TypeIndex, InvalidSchema> {
        let long = |form| Type::Long(Some(form));
        let unnamed = match schema {
            Schema::Ref { name } => {
                let known = self.named.get(&name.fullname(None)).copied();
                return known.ok_or_else(|| invalid(format!("{name} is not defined")));
            }
            Schema::Record(record) => return self.add_record(record),
            Schema::Enum(it) => {
                let (symbols, has_default) = (it.symbols.clone(), it.default.is_some());
                let name = name(&it.name, &it.attributes);
                return self.define(Type::Enum { name, symbols, has_default });
            }
            Schema::Fixed(fixed) => return self.add_fixed(fixed, BinaryForm::Base64),
            Schema::Duration(fixed) => return self.add_fixed(fixed, BinaryForm::Duration),
            Schema::Uuid(UuidSchema::Fixed(it)) => return self.add_fixed(it, BinaryForm::Uuid),
            Schema::Decimal(decimal) => {
                let (precision, scale) = (decimal.precision.get(), decimal.scale);
                let form = match scale <= MAX_DIGITS {
                    true => BinaryForm::Decimal { precision, scale },
                    false => BinaryForm::Base64,
                };
                match &decimal.inner {
                    InnerDecimalSchema::Fixed(fixed) => return self.add_fixed(fixed, form),
                    InnerDecimalSchema::Bytes => Type::Bytes(form),
                }
            }
            Schema::Null => Type::Null,
            Schema::Boolean => Type::Boolean,
            Schema::Int => Type::Int(None),
            Schema::Long => Type::Long(None),
            Schema::Float => Type::Float,
            Schema::Double => Type::Double,
            Schema::String | Schema::Uuid(UuidSchema::String) => Type::String,
            Schema::Bytes => Type::Bytes(BinaryForm::Base64),
            Schema::Uuid(UuidSchema::Bytes) => Type::Bytes(BinaryForm::Uuid),
            Schema::BigDecimal => Type::Bytes(BinaryForm::BigDecimal),
            Schema::Date => Type::Int(Some(TimeForm::Date)),
            Schema::TimeMillis => Type::Int(Some(TimeForm::Time(Unit::Millis))),
            Schema::TimeMicros => long(TimeForm::Time(Unit::Micros)),
            Schema::TimestampMillis => long(TimeForm::Instant(Unit::Millis)),
            Schema::TimestampMicros => long(TimeForm::Instant(Unit::Micros)),
            Schema::TimestampNanos => long(TimeForm::Instant(Unit::Nanos)),
            Schema::LocalTimestampMillis => long(TimeForm::Local(Unit::Millis)),
            Schema::LocalTimestampMicros => long(TimeForm::Local(Unit::Micros)),
            Schema::LocalTimestampNanos => long(TimeForm::Local(Unit::Nanos)),
            Schema::Array(array) => Type::Array(self.add(&array.items)?),
            Schema::Map(map) => Type::Map(self.add(&map.types)?),
            Schema::Union(union) => {
                let branches = union.variants().iter().map(|branch| self.add(branch));
                let branches = branches.collect::<Result<Vec<_>, _>>()?;
                Type::Union(self.branches(&branches))
            }
        };
        self.all.push(unnamed);
        Ok(self.all.len() - 1)
    }

    fn define(&mut self, named: Type) -> Result<TypeIndex, InvalidSchema> {
        let index = self.all.len();
        if *self.named.entry(named.label().to_owned()).or_insert(index) != index && !self.is_import
        {
            return Err(invalid(format!("{} is defined twice", named.label())));
        }
        self.all.push(named);
        Ok(index)
    }

    fn add_fixed(&mut self, it: &FixedSchema, form: BinaryForm) -> Result<usize, InvalidSchema> {
        self.define(Type::Fixed { name: name(&it.name, &it.attributes), size: it.size, form })
    }

    fn add_record(&mut self, record: &parsed::RecordSchema) -> Result<TypeIndex, InvalidSchema> {
        let name = name(&record.name, &record.attributes);
        let positions = record.fields.iter().map(|field| field.name.clone()).zip(0..).collect();
        // The fields may refer to the record.
        let index = self.define(Type::Record(Record { name, fields: Vec::new(), positions }))?;
        let mut fields = Vec::with_capacity(record.fields.len());
        for field in &record.fields {
            fields.push(Field {
                name: field.name.clone(),
                aliases: aliases(&field.custom_attributes).map(str::to_owned).collect(),
                default: field.custom_attributes.get(DEFAULT).map(Value::to_string),
                of: self.add(&field.schema)?,
            });
        }
        if let Type::Record(record) = &mut self.all[index] {
            record.fields = fields;
        }
        Ok(index)
    }

    fn branches(&self, indexes: &[TypeIndex]) -> Vec<Branch> {
        let kinds = || indexes.iter().map(|index| self.all[*index].kinds());
        let (mut usual, mut shared, mut exceptional, mut contested) = (0, 0, 0, 0);
        for (own, exception) in kinds() {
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
        let branch = |(of, (own, exception)): (&TypeIndex, (u8, u8))| Branch {
            of: *of,
            wrapped_kinds: own & shared | exception & contested,
        };
        indexes.iter().zip(kinds()).map(branch).collect()
    }
}

fn aliases(properties: &Properties) -> impl Iterator<Item = &str> {
    let listed = properties.get(ALIASES).and_then(Value::as_array);
    listed.into_iter().flatten().filter_map(Value::as_str)
}

fn name(name: &parsed::Name, properties: &Properties) -> Name {
    let qualified = |alias: &str| match name.namespace() {
        Some(space) if !alias.contains('.') => format!("{space}.{alias}"),
        _ => alias.trim_start_matches('.').to_owned(),
    };
    Name { full: name.fullname(None), aliases: aliases(properties).map(qualified).collect() }
}
