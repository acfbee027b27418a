//! Compares the keywords of two JSON Schemas: types, values, bounds, properties and items.

use std::collections::{BTreeSet, HashSet};

use regex::RegexBuilder;
use serde_json::{Map, Value};

use super::compatibility::{ANYTHING, Check};
use super::documents::Node;
use super::prepare::MAX_PATTERN_BYTES;
use crate::limits::BYTES_PER_STEP;

const NULL: u8 = 1;
const BOOLEAN: u8 = 2;
const INTEGER: u8 = 4;
const FRACTION: u8 = 8;
const STRING: u8 = 16;
const ARRAY: u8 = 32;
const OBJECT: u8 = 64;
const NUMBER: u8 = INTEGER | FRACTION;
pub(crate) const ALL_TYPES: u8 = 127;

const TYPES: [(&str, u8); 7] = [
    ("null", NULL),
    ("boolean", BOOLEAN),
    ("integer", INTEGER),
    ("number", NUMBER),
    ("string", STRING),
    ("array", ARRAY),
    ("object", OBJECT),
];

/// The keyword, its exclusive form, the types that it concerns, and the kind of incompatibility.
const BOUNDS: [(&str, &str, u8, &str); 8] = [
    ("maximum", "exclusiveMaximum", NUMBER, "MAXIMUM_DECREASED"),
    ("minimum", "exclusiveMinimum", NUMBER, "MINIMUM_INCREASED"),
    ("maxLength", "", STRING, "MAX_LENGTH_DECREASED"),
    ("minLength", "", STRING, "MIN_LENGTH_INCREASED"),
    ("maxItems", "", ARRAY, "MAX_ITEMS_DECREASED"),
    ("minItems", "", ARRAY, "MIN_ITEMS_INCREASED"),
    ("maxProperties", "", OBJECT, "MAX_PROPERTIES_DECREASED"),
    ("minProperties", "", OBJECT, "MIN_PROPERTIES_INCREASED"),
];

/// Keywords that a reader may keep or drop, but not add or change.
const VERBATIM: [(&str, u8, &str); 16] = [
    ("pattern", STRING, "PATTERN_CHANGED"),
    ("uniqueItems", ARRAY, "UNIQUE_ITEMS_ADDED"),
    ("dependencies", OBJECT, "DEPENDENCY_CHANGED"),
    ("dependentRequired", OBJECT, "DEPENDENCY_CHANGED"),
    ("dependentSchemas", OBJECT, "DEPENDENCY_CHANGED"),
    ("propertyNames", OBJECT, "KEYWORD_CHANGED"),
    ("unevaluatedProperties", OBJECT, "KEYWORD_CHANGED"),
    ("contains", ARRAY, "KEYWORD_CHANGED"),
    ("minContains", ARRAY, "KEYWORD_CHANGED"),
    ("maxContains", ARRAY, "KEYWORD_CHANGED"),
    ("unevaluatedItems", ARRAY, "KEYWORD_CHANGED"),
    ("if", ALL_TYPES, "KEYWORD_CHANGED"),
    ("then", ALL_TYPES, "KEYWORD_CHANGED"),
    ("else", ALL_TYPES, "KEYWORD_CHANGED"),
    ("$dynamicRef", ALL_TYPES, "KEYWORD_CHANGED"),
    ("$recursiveRef", ALL_TYPES, "KEYWORD_CHANGED"),
];

#[rustfmt::skip]
const STRUCTURAL: [&str; 12] = [
    "type", "enum", "const", "not", "multipleOf", "required", "properties", "patternProperties",
    "additionalProperties", "items", "prefixItems", "additionalItems",
];

/// Whether a schema's own keywords refuse any value.
pub(crate) fn has_assertions(schema: &Value) -> bool {
    let asserts = |key: &String| {
        STRUCTURAL.contains(&key.as_str())
            || VERBATIM.iter().any(|(name, ..)| name == key)
            || BOUNDS.iter().any(|(name, exclusive, ..)| name == key || exclusive == key)
    };
    *schema == false || schema.as_object().is_some_and(|keys| keys.keys().any(asserts))
}

/// The types that a schema's own keywords allow.
pub(crate) fn types_of(schema: &Value) -> u8 {
    let named = |name: &Value| TYPES.iter().find(|(it, _)| name == it).map_or(0, |(_, bits)| *bits);
    let declared = match schema.get("type") {
        None if *schema == false => 0,
        None => ALL_TYPES,
        Some(Value::Array(names)) => names.iter().fold(0, |all, name| all | named(name)),
        Some(name) => named(name),
    };
    let listed = |values: &[Value]| values.iter().fold(0, |all, value| all | type_of(value));
    declared & values_of(schema).map_or(ALL_TYPES, listed)
}

fn type_of(value: &Value) -> u8 {
    match value {
        Value::Null => NULL,
        Value::Bool(_) => BOOLEAN,
        Value::Number(number) if number.as_f64().is_some_and(|it| it.fract() == 0.0) => INTEGER,
        Value::Number(_) => FRACTION,
        Value::String(_) => STRING,
        Value::Array(_) => ARRAY,
        Value::Object(_) => OBJECT,
    }
}

fn values_of(schema: &Value) -> Option<&[Value]> {
    let listed = || Some(schema.get("enum")?.as_array()?.as_slice());
    schema.get("const").map(std::slice::from_ref).or_else(listed)
}

/// The tightest bound as an upper one, and whether it includes its value. Smaller is tighter.
fn bound(schema: &Value, key: &str, exclusive: &str) -> Option<(f64, bool)> {
    let sign = if key.starts_with("max") { 1.0 } else { -1.0 };
    let number = |key: &str| Some(sign * schema.get(key)?.as_f64()?);
    // In draft 4, the exclusive form is a flag. A count is at least 0 anyway.
    let plain = number(key).map(|limit| (limit, schema[exclusive] != true));
    let plain = plain.filter(|(limit, _)| !exclusive.is_empty() || sign > 0.0 || *limit != 0.0);
    let strict = number(exclusive).map(|limit| (limit, false));
    plain.into_iter().chain(strict).reduce(|a, b| if a < b { a } else { b })
}

fn members<'a>(schema: Node<'a>, key: &str) -> impl Iterator<Item = (&'a String, &'a Value)> {
    schema.value.get(key).and_then(Value::as_object).into_iter().flat_map(Map::iter)
}

fn or_anything<'a>(schema: Node<'a>, key: &str) -> Node<'a> {
    // Without subschemas that evaluate more, "unevaluated" means the same as "additional".
    const EVALUATING: [&str; 7] =
        ["allOf", "anyOf", "oneOf", "$ref", "if", "dependentSchemas", "contains"];
    let rest =
        if key == "additionalProperties" { "unevaluatedProperties" } else { "unevaluatedItems" };
    let rest = schema.get(rest).filter(|_| EVALUATING.iter().all(|it| schema.get(it).is_none()));
    schema.get(key).or(rest).unwrap_or(schema.at(&ANYTHING))
}

/// The bytes that comparing a value reads, with a step for each of its parts.
fn size(value: &Value) -> usize {
    BYTES_PER_STEP
        + match value {
            Value::String(text) => text.len(),
            Value::Array(items) => items.iter().map(size).sum(),
            Value::Object(members) => members.iter().map(|(key, it)| key.len() + size(it)).sum(),
            _ => 0,
        }
}

impl Check<'_> {
    /// `types` are those that the writer's value may have.
    pub(crate) fn keywords(&mut self, reader: Node<'_>, writer: Node<'_>, types: u8) -> bool {
        let (new, old) = (reader.value, writer.value);
        if let Some(allowed) = values_of(new) {
            self.steps.take_bytes(allowed.iter().map(size).sum());
            let Some(written) = values_of(old) else {
                return types == NULL && allowed.contains(&Value::Null)
                    || self.refuse("ENUM_ADDED", "only the reader limits the values");
            };
            self.steps.take_bytes(written.iter().map(size).sum());
            let allowed: HashSet<&Value> = allowed.iter().collect();
            let is_missing = |it: &&Value| type_of(it) & types != 0 && !allowed.contains(it);
            if let Some(missing) = written.iter().find(is_missing) {
                return self.refuse("ENUM_ARRAY_NARROWED", format!("the reader lacks {missing}"));
            }
        }
        let refused = types & !self.types_of(reader);
        if let Some((name, _)) = TYPES.iter().find(|(_, bits)| bits & refused != 0) {
            let kind = if refused == types { "TYPE_CHANGED" } else { "TYPE_NARROWED" };
            return self.refuse(kind, format!("the reader refuses the writer's type {name}"));
        }
        let mut accepts = self.limits(new, old, types);
        if let Some(excluded) = reader.get("not") {
            let by_writer = writer.get("not");
            accepts &= by_writer.is_some_and(|it| self.quietly(|this| this.accepts(it, excluded)))
                || self.refuse("NOT_TYPE_EXTENDED", "the reader excludes more with `not`");
        }
        if types & OBJECT != 0 {
            accepts &= self.required(reader, writer) & self.properties(reader, writer);
        }
        if types & ARRAY != 0 {
            accepts &= self.items(reader, writer);
        }
        accepts
    }

    fn limits(&mut self, new: &Value, old: &Value, types: u8) -> bool {
        let mut accepts = true;
        for (key, exclusive, _, kind) in BOUNDS.into_iter().filter(|it| it.2 & types != 0) {
            if let Some(limit) = bound(new, key, exclusive)
                && bound(old, key, exclusive).is_none_or(|written| written > limit)
            {
                accepts = self.refuse(kind, format!("the reader has a tighter {key}"));
            }
        }
        for (key, _, kind) in VERBATIM.into_iter().filter(|it| it.1 & types != 0) {
            self.steps.take_bytes(new.get(key).map_or(0, size));
            let asserts = |it: &&Value| key != "uniqueItems" || **it == true;
            let is_kept = |value: &Value| match value.as_object() {
                Some(each) if kind == "DEPENDENCY_CHANGED" => {
                    each.iter().all(|(name, it)| old[key].get(name) == Some(it))
                }
                _ => old.get(key) == Some(value),
            };
            if !new.get(key).filter(asserts).is_none_or(is_kept) {
                accepts = self.refuse(kind, format!("the reader adds or changes {key}"));
            }
        }
        if let Some(step) = new["multipleOf"].as_f64().filter(|_| types & NUMBER != 0) {
            let ratio = old["multipleOf"].as_f64().map(|written| written / step);
            if !ratio.is_some_and(|it| it.round() >= 1.0 && (it - it.round()).abs() < 1e-9) {
                let text = format!("the writer's numbers need not be multiples of {step}");
                accepts = self.refuse("MULTIPLE_OF_CHANGED", text);
            }
        }
        accepts
    }

    fn required(&mut self, reader: Node<'_>, writer: Node<'_>) -> bool {
        fn names(schema: &Value) -> BTreeSet<&str> {
            schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str).collect()
        }
        let (new, old) = (names(reader.value), names(writer.value));
        self.steps.take_bytes(
            [reader, writer].iter().filter_map(|it| it.value.get("required")).map(size).sum(),
        );
        let has_default = |name: &str| reader.value["properties"][name].get("default").is_some();
        let mut accepts = true;
        for name in new.difference(&old).filter(|name| !has_default(name)) {
            let text = "the reader requires the property, and has no default for it";
            accepts = self.within(name, |this| this.refuse("REQUIRED_ATTRIBUTE_ADDED", text));
        }
        accepts
    }

    /// The schema for a property that `properties` does not list.
    fn unlisted<'a>(&mut self, schema: Node<'a>, name: &str) -> Node<'a> {
        let matching = members(schema, "patternProperties").find(|(pattern, of)| {
            if pattern.len() > MAX_PATTERN_BYTES || !self.steps.take(1 + name.len() / 4) {
                return false;
            }
            let compile = || RegexBuilder::new(pattern).size_limit(1 << 20).build().ok();
            let regex = self.patterns.entry(schema.at(of).address()).or_insert_with(compile);
            regex.as_ref().is_some_and(|regex| regex.is_match(name))
        });
        matching.map_or(or_anything(schema, "additionalProperties"), |(_, it)| schema.at(it))
    }

    fn properties(&mut self, reader: Node<'_>, writer: Node<'_>) -> bool {
        let mut accepts = true;
        for key in ["properties", "patternProperties"] {
            let names = members(reader, key).chain(members(writer, key)).map(|(name, _)| name);
            for name in names.collect::<BTreeSet<_>>() {
                let [new, old] = [reader, writer].map(|schema| match schema.value[key].get(name) {
                    Some(listed) => (schema.at(listed), true),
                    None if key == "properties" => (self.unlisted(schema, name), false),
                    None => (or_anything(schema, "additionalProperties"), false),
                });
                accepts &= self.within(name, |this| this.property(new, old));
            }
        }
        let [new, old] = [reader, writer].map(|it| or_anything(it, "additionalProperties"));
        let text = "the reader refuses additional properties that the writer allows";
        accepts
            & (self.quietly(|this| this.accepts(new, old))
                || self.refuse("ADDITIONAL_PROPERTIES_NARROWED", text))
    }

    /// Each side says whether it lists the property.
    fn property(&mut self, reader: (Node<'_>, bool), writer: (Node<'_>, bool)) -> bool {
        let (kind, text) = match (reader, writer) {
            (_, (unlisted, false)) if *unlisted.value == true => (
                "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
                "the writer allows any value here, because additionalProperties is not false",
            ),
            ((unlisted, false), _) if *unlisted.value == false => (
                "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
                "the reader refuses the property, because additionalProperties is false",
            ),
            _ => return self.accepts(reader.0, writer.0),
        };
        self.quietly(|this| this.accepts(reader.0, writer.0)) || self.refuse(kind, text)
    }

    fn items(&mut self, reader: Node<'_>, writer: Node<'_>) -> bool {
        /// The schemas of the first items, and that of the others.
        fn layout(schema: Node<'_>) -> (&[Value], Node<'_>) {
            match (&schema.value["prefixItems"], &schema.value["items"]) {
                (_, Value::Array(first)) => (first, or_anything(schema, "additionalItems")),
                (Value::Array(first), _) => (first, or_anything(schema, "items")),
                _ => (&[], or_anything(schema, "items")),
            }
        }
        let ((new, new_rest), (old, old_rest)) = (layout(reader), layout(writer));
        let listed = new.len().max(old.len());
        (0..=listed).fold(true, |all, at| {
            let new = new.get(at).map_or(new_rest, |it| reader.at(it));
            let old = old.get(at).map_or(old_rest, |it| writer.at(it));
            let name = if at < listed { format!("[{at}]") } else { "[]".to_owned() };
            self.within(&name, |this| this.accepts(new, old)) & all
        })
    }
}
