//! Parses the JSON of an Avro schema into a table of types.
//!
//! The rules are those of Apache Avro 1.12 for Java. Registries also hold schemas that Java
//! refuses, so these pass too: a `type` that is itself a schema, any `order`, `aliases` that are no
//! list of strings, and `bytes` beside `big-decimal` in a union. Names and defaults are checked
//! on request.

use std::collections::{HashMap, HashSet};
use std::fmt::Display;

use serde_json::{Map, Value};

use super::logical::{BinaryForm, MAX_DIGITS, TimeForm, Unit};
use super::types::{Branch, Field, Name, Record, Type, TypeIndex, Types};
use crate::limits::MAX_NAME_BYTES;
use crate::{Format, InvalidSchema};

/// The names that are in use before their definition, at one time. Each costs a copy of its
/// namespace.
const MAX_FORWARD_REFERENCES: usize = 10_000;

type Keys = Map<String, Value>;
type Parsed<T> = Result<T, InvalidSchema>;

/// Each import has a name for messages. A schema sees the types of the imports before it. Also
/// returns the first invalid name that the schema itself defines.
pub(crate) fn types(
    imports: &[(&str, Value)],
    own: &Value,
) -> Parsed<(Types, Option<InvalidSchema>)> {
    let mut parser = Parser::default();
    for (name, schema) in imports {
        parser.document(Some(name), schema)?;
    }
    let root = parser.document(None, own)?;
    Ok((Types::new(parser.all, root), parser.misspelt))
}

#[derive(Default)]
struct Parser<'a> {
    all: Vec<Type>,
    misspelt: Option<InvalidSchema>,
    /// By full name.
    defined: HashMap<String, TypeIndex>,
    /// The placeholders in `all` for forward references, by full name.
    undefined: HashMap<String, TypeIndex>,
    /// The import that is being parsed.
    import: Option<&'a str>,
    /// The innermost field that is being parsed, with its record.
    field: Option<(TypeIndex, &'a str)>,
}

impl<'a> Parser<'a> {
    fn document(&mut self, import: Option<&'a str>, schema: &'a Value) -> Parsed<TypeIndex> {
        self.import = import;
        let root = self.schema(schema, "")?;
        self.check_references()?;
        Ok(root)
    }

    fn check_references(&self) -> Parsed<()> {
        match self.undefined.iter().min_by_key(|(_, index)| **index) {
            Some((name, _)) => Err(InvalidSchema::MissingImport { name: name.clone() }),
            None => Ok(()),
        }
    }

    /// A refusal that names the current place.
    fn invalid(&self, fault: impl Display) -> InvalidSchema {
        let import = self.import.map(|name| format!("reference {name}: "));
        let field = self.field.map(|(of, name)| format!("field {}.{name}: ", self.all[of].label()));
        let (import, field) = (import.unwrap_or_default(), field.unwrap_or_default());
        InvalidSchema::syntax(Format::Avro, format!("{import}{field}{fault}"))
    }

    /// `space` is the enclosing namespace.
    fn schema(&mut self, schema: &'a Value, space: &str) -> Parsed<TypeIndex> {
        // The objects around the type's keyword, from the outside in.
        let (mut layers, mut core) = (Vec::new(), schema);
        while let Value::Object(keys) = core {
            layers.push(keys);
            core = keys.get("type").ok_or_else(|| self.invalid("an object lacks \"type\""))?;
        }
        let keyword = match core {
            Value::String(keyword) => keyword.as_str(),
            Value::Array(branches) => return self.union(branches, space),
            other => {
                let fault = format!("a type is a string, an object or an array, not {other}");
                return Err(self.invalid(fault));
            }
        };
        let unnamed = match (keyword, layers.last().copied()) {
            ("null", _) => Type::Null,
            ("boolean", _) => Type::Boolean,
            ("int", _) => Type::Int(time_form(&layers, keyword)),
            ("long", _) => Type::Long(time_form(&layers, keyword)),
            ("float", _) => Type::Float,
            ("double", _) => Type::Double,
            ("string", _) => Type::String,
            ("bytes", _) => Type::Bytes(binary_form(&layers, None)),
            ("array", Some(keys)) => Type::Array(self.element(keys, "an array", "items", space)?),
            ("map", Some(keys)) => Type::Map(self.element(keys, "a map", "values", space)?),
            ("record" | "error", Some(keys)) => return self.record(keys, space),
            ("enum", Some(keys)) => return self.enumeration(keys, space),
            ("fixed", Some(keys)) => return self.fixed(keys, &layers, space),
            (name, _) => return self.reference(name, space),
        };
        Ok(self.push(unnamed))
    }

    fn push(&mut self, new: Type) -> TypeIndex {
        self.all.push(new);
        self.all.len() - 1
    }

    fn element(&mut self, keys: &'a Keys, of: &str, key: &str, space: &str) -> Parsed<TypeIndex> {
        let schema = keys.get(key).ok_or_else(|| self.invalid(format!("{of} lacks {key:?}")))?;
        self.schema(schema, space)
    }

    fn union(&mut self, schemas: &'a [Value], space: &str) -> Parsed<TypeIndex> {
        let mut branches = Vec::new();
        let (mut named, mut unnamed) = (HashSet::new(), HashSet::new());
        for schema in schemas {
            let of = self.schema(schema, space)?;
            let branch = &self.all[of];
            let is_new = match branch {
                Type::Union(_) => return Err(self.invalid("a union contains another union")),
                Type::Bytes(BinaryForm::BigDecimal) => unnamed.insert("big-decimal".to_owned()),
                // An import may repeat a definition, so one name may have two indexes.
                _ if branch.name().is_some() => named.insert(self.first_of(branch.label(), of)),
                _ => unnamed.insert(branch.label().to_owned()),
            };
            if !is_new {
                return Err(self.invalid(format!("a union contains {} twice", branch.label())));
            }
            branches.push(Branch { of, wrapped_kinds: 0 });
        }
        Ok(self.push(Type::Union(branches)))
    }

    fn first_of(&self, name: &str, index: TypeIndex) -> TypeIndex {
        self.defined.get(name).copied().unwrap_or(index)
    }

    fn reference(&mut self, name: &str, space: &str) -> Parsed<TypeIndex> {
        let full = qualified(name, space);
        // A short name falls back to the type without a namespace.
        if let Some(index) = self.defined.get(&full).or_else(|| self.defined.get(name)) {
            return Ok(*index);
        }
        match name {
            "record" | "error" | "enum" | "fixed" | "array" | "map" => {
                let form = format!(r#"{{"type": "{name}", …}}"#);
                return Err(self.invalid(format!("{name:?} needs an object of its own: {form}")));
            }
            "bool" => return Err(self.invalid("\"bool\" is no type; write \"boolean\"")),
            _ if full.len() > 2 * MAX_NAME_BYTES + 1 => return Err(InvalidSchema::LongName),
            _ => {}
        }
        // The canonical text drops the enclosing namespace. The short name must not lead elsewhere.
        let (own_space, short) = full.rsplit_once('.').unwrap_or_default();
        if own_space == space && self.defined.contains_key(short) {
            return Err(InvalidSchema::MissingImport { name: full });
        }
        if let Some(index) = self.undefined.get(&full) {
            return Ok(*index);
        }
        let index = self.push(empty_record(Name { full: full.clone(), aliases: Vec::new() }));
        self.undefined.insert(full, index);
        if self.undefined.len() > MAX_FORWARD_REFERENCES {
            self.check_references()?;
        }
        Ok(index)
    }

    fn define(&mut self, new: Type) -> Parsed<TypeIndex> {
        let name = new.label().to_owned();
        if let Some(&first) = self.defined.get(&name) {
            return match self.import {
                // Two imports may each contain the same type.
                Some(_) => Ok(self.push(new)),
                None if is_repetition(&self.all[first], &new) => Ok(first),
                None => Err(self.invalid(format!("{name} is defined twice"))),
            };
        }
        let index = self.undefined.remove(&name).unwrap_or_else(|| self.push(Type::Null));
        self.all[index] = new;
        self.defined.insert(name, index);
        Ok(index)
    }

    fn record(&mut self, keys: &'a Keys, space: &str) -> Parsed<TypeIndex> {
        let name = self.name(keys, "a record", space)?;
        let (listed, full) = (self.list(keys, &name, "fields")?, name.full.clone());
        // The fields may refer to the record.
        let (index, outer) = (self.define(empty_record(name))?, self.field);
        let (mut fields, mut positions) = (Vec::new(), HashMap::new());
        for (position, field) in listed.iter().enumerate() {
            let named = field.as_object().and_then(|keys| Some((keys, text(keys, "name")?)));
            let Some((keys, name)) = named else {
                return Err(self.invalid(format!("field {} of {full} has no name", position + 1)));
            };
            if name.len() > MAX_NAME_BYTES {
                return Err(InvalidSchema::LongName);
            }
            self.field = Some((index, name));
            self.note_spelling(is_identifier(name), name, "name");
            if positions.insert(name.to_owned(), position).is_some() {
                return Err(self.invalid("the record has two fields of this name"));
            }
            fields.push(Field {
                name: name.to_owned(),
                key: crate::json::key(name),
                aliases: aliases(keys).map(str::to_owned).collect(),
                default: keys.get("default").map(Value::to_string),
                of: self.element(keys, "the field", "type", namespace(&full))?,
            });
            self.field = outer;
        }
        if let Type::Record(record) = &mut self.all[index] {
            (record.fields, record.positions) = (fields, positions);
        }
        Ok(index)
    }

    fn enumeration(&mut self, keys: &Keys, space: &str) -> Parsed<TypeIndex> {
        let name = self.name(keys, "an enum", space)?;
        let (mut symbols, mut seen) = (Vec::new(), HashSet::new());
        let (full, role) = (&name.full, format!("symbol of {}", name.full));
        for symbol in self.list(keys, &name, "symbols")? {
            let Value::String(symbol) = symbol else {
                return Err(self.invalid(format!("a {role} is not a string: {symbol}")));
            };
            self.note_spelling(is_identifier(symbol), symbol, &role);
            if !seen.insert(symbol.as_str()) {
                return Err(self.invalid(format!("{full} has the symbol {symbol} twice")));
            }
            symbols.push(symbol.clone());
        }
        let default = text(keys, "default");
        if let Some(default) = default.filter(|default| !seen.contains(default)) {
            return Err(self.invalid(format!("the default {default:?} is not a {role}")));
        }
        self.define(Type::Enum { name, symbols, has_default: default.is_some() })
    }

    fn fixed(&mut self, keys: &Keys, layers: &[&Keys], space: &str) -> Parsed<TypeIndex> {
        let name = self.name(keys, "a fixed", space)?;
        let Some(size) = keys.get("size").and_then(count) else {
            return Err(self.invalid(format!("{} needs a number of bytes as \"size\"", name.full)));
        };
        self.define(Type::Fixed { name, size, form: binary_form(layers, Some(size)) })
    }

    fn list<'k>(&self, keys: &'k Keys, of: &Name, key: &str) -> Parsed<&'k Vec<Value>> {
        let list = keys.get(key).and_then(Value::as_array);
        list.ok_or_else(|| self.invalid(format!("{} needs an array as {key:?}", of.full)))
    }

    fn name(&mut self, keys: &Keys, of: &str, space: &str) -> Parsed<Name> {
        let name = text(keys, "name").ok_or_else(|| self.invalid(format!("{of} has no name")))?;
        let space = text(keys, "namespace").unwrap_or(space);
        // Every use of a type repeats its namespace.
        if name.len().max(space.len()) > MAX_NAME_BYTES {
            return Err(InvalidSchema::LongName);
        }
        let full = qualified(name, space);
        if full.is_empty() || full.starts_with('.') || full.ends_with('.') {
            return Err(self.invalid(format!("{full:?} is not a valid name")));
        }
        self.note_spelling(full.split('.').all(is_identifier), &full, "name");
        let aliases = aliases(keys).map(|alias| qualified(alias, namespace(&full))).collect();
        Ok(Name { full, aliases })
    }

    fn note_spelling(&mut self, is_valid: bool, text: &str, role: &str) {
        if !is_valid && self.import.is_none() && self.misspelt.is_none() {
            let rule = "use letters, digits and _, and no digit first";
            self.misspelt = Some(self.invalid(format!("{text:?} is not a valid {role}; {rule}")));
        }
    }
}

fn is_identifier(text: &str) -> bool {
    text.starts_with(|first: char| first.is_alphabetic() || first == '_')
        && text.chars().all(|it| it.is_alphanumeric() || it == '_')
}

/// A name with a dot ignores `space`. A leading dot stands for the empty namespace.
pub(crate) fn qualified(name: &str, space: &str) -> String {
    match name.rsplit_once('.') {
        None if !space.is_empty() => format!("{space}.{name}"),
        Some(("", short)) => short.to_owned(),
        _ => name.to_owned(),
    }
}

pub(crate) fn namespace(full: &str) -> &str {
    full.rsplit_once('.').map_or("", |(space, _)| space)
}

fn empty_record(name: Name) -> Type {
    Type::Record(Record { name, fields: Vec::new(), positions: HashMap::new() })
}

/// Java accepts a second definition of an enum or a plain fixed, but never of a record.
fn is_repetition(first: &Type, second: &Type) -> bool {
    match (first, second) {
        (Type::Enum { symbols, .. }, Type::Enum { symbols: again, .. }) => symbols == again,
        (Type::Fixed { size, form: BinaryForm::Base64, .. }, Type::Fixed { size: again, .. }) => {
            size == again
        }
        _ => false,
    }
}

fn text<'k>(keys: &'k Keys, key: &str) -> Option<&'k str> {
    keys.get(key)?.as_str()
}

fn count(value: &Value) -> Option<usize> {
    usize::try_from(value.as_u64()?).ok()
}

fn aliases(keys: &Keys) -> impl Iterator<Item = &str> {
    keys.get("aliases").and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str)
}

/// The innermost logical type that fits `base`. Avro ignores unknown and invalid ones.
fn time_form(layers: &[&Keys], base: &str) -> Option<TimeForm> {
    layers.iter().rev().find_map(|keys| {
        Some(match (base, text(keys, "logicalType")?) {
            ("int", "date") => TimeForm::Date,
            ("int", "time-millis") => TimeForm::Time(Unit::Millis),
            ("long", "time-micros") => TimeForm::Time(Unit::Micros),
            ("long", "timestamp-millis") => TimeForm::Instant(Unit::Millis),
            ("long", "timestamp-micros") => TimeForm::Instant(Unit::Micros),
            ("long", "timestamp-nanos") => TimeForm::Instant(Unit::Nanos),
            ("long", "local-timestamp-millis") => TimeForm::Local(Unit::Millis),
            ("long", "local-timestamp-micros") => TimeForm::Local(Unit::Micros),
            ("long", "local-timestamp-nanos") => TimeForm::Local(Unit::Nanos),
            _ => return None,
        })
    })
}

/// As [`time_form`], for `bytes` and for a fixed of `size`.
fn binary_form(layers: &[&Keys], size: Option<usize>) -> BinaryForm {
    let form = layers.iter().rev().find_map(|keys| match (text(keys, "logicalType")?, size) {
        ("decimal", _) => decimal(keys),
        ("big-decimal", None) => Some(BinaryForm::BigDecimal),
        ("uuid", None | Some(16)) => Some(BinaryForm::Uuid),
        ("duration", Some(12)) => Some(BinaryForm::Duration),
        _ => None,
    });
    form.unwrap_or(BinaryForm::Base64)
}

fn decimal(keys: &Keys) -> Option<BinaryForm> {
    let precision = count(keys.get("precision")?)?;
    let scale = keys.get("scale").map_or(Some(0), count)?;
    let is_valid = precision > 0 && scale <= precision.min(MAX_DIGITS);
    is_valid.then_some(BinaryForm::Decimal { precision, scale })
}
