//! Writes an Avro schema in one fixed form. Unlike Avro's "parsing canonical form", this one keeps
//! defaults, docs and properties: they make a new version in a registry.

use serde_json::{Map, Value};

use crate::json::{close, put};
use klog_base::Order as _;

const PRIMITIVES: [&str; 8] =
    ["null", "boolean", "int", "long", "float", "double", "bytes", "string"];
/// The order of keys, as Java writes them. Other keys follow in alphabetical order.
const TYPE_KEYS: [&str; 9] =
    ["type", "name", "namespace", "doc", "fields", "symbols", "items", "values", "size"];
const FIELD_KEYS: [&str; 4] = ["name", "type", "doc", "default"];

pub(crate) fn text(schema: &Value) -> String {
    let mut out = Vec::new();
    write_type(&mut out, schema, "");
    String::from_utf8_lossy(&out).into_owned()
}

/// `space` is the enclosing namespace.
fn write_type(out: &mut Vec<u8>, schema: &Value, space: &str) {
    match schema {
        Value::String(name) => {
            let short = name.strip_prefix(space).and_then(|rest| rest.strip_prefix('.'));
            let is_plain = |short: &&str| !short.contains('.') && !PRIMITIVES.contains(short);
            put(out, short.filter(is_plain).unwrap_or(name));
        }
        Value::Array(branches) => {
            out.push(b'[');
            for branch in branches {
                write_type(out, branch, space);
                out.push(b',');
            }
            close(out, b']');
        }
        Value::Object(keys) => match keys.get("type") {
            Some(only) if keys.len() == 1 => write_type(out, only, space),
            _ => write_definition(out, keys, space),
        },
        other => put(out, other),
    }
}

fn write_definition(out: &mut Vec<u8>, keys: &Map<String, Value>, outer: &str) {
    let text = |key| keys.get(key).and_then(Value::as_str);
    let is_named = matches!(text("type"), Some("record" | "error" | "enum" | "fixed"));
    let (space, name) = match text("name").filter(|_| is_named) {
        None => (outer, None),
        Some(name) => match name.rsplit_once('.') {
            Some((space, name)) => (space, Some(name)),
            None => (text("namespace").unwrap_or(outer), Some(name)),
        },
    };
    out.push(b'{');
    for (key, value) in in_order(keys, &TYPE_KEYS) {
        if key == "namespace" && name.is_some() {
            continue;
        }
        put(out, key);
        out.push(b':');
        match (key, value) {
            ("name", _) if name.is_some() => {
                put(out, &name);
                if space != outer {
                    out.extend(br#","namespace":"#);
                    put(out, space);
                }
            }
            ("fields", Value::Array(fields)) if is_named => {
                out.push(b'[');
                for field in fields.iter().filter_map(Value::as_object) {
                    write_field(out, field, space);
                    out.push(b',');
                }
                close(out, b']');
            }
            ("items" | "values", _) => write_type(out, value, space),
            _ => put(out, value),
        }
        out.push(b',');
    }
    close(out, b'}');
}

fn write_field(out: &mut Vec<u8>, keys: &Map<String, Value>, space: &str) {
    out.push(b'{');
    for (key, value) in in_order(keys, &FIELD_KEYS) {
        if key == "order" && value == "ascending" {
            continue;
        }
        put(out, key);
        out.push(b':');
        match key {
            "type" => write_type(out, value, space),
            _ => put(out, value),
        }
        out.push(b',');
    }
    close(out, b'}');
}

/// The keys that say something, with `first` before the others.
fn in_order<'a>(keys: &'a Map<String, Value>, first: &[&str]) -> Vec<(&'a str, &'a Value)> {
    let is_empty = |key: &str, value: &Value| match key {
        "doc" => value.is_null(),
        "aliases" => value.as_array().is_some_and(Vec::is_empty),
        _ => false,
    };
    let all = keys.iter().map(|(key, value)| (key.as_str(), value));
    let mut all: Vec<_> = all.filter(|(key, value)| !is_empty(key, value)).collect();
    all.order_by_key(|(key, _)| {
        (first.iter().position(|it| it == key).unwrap_or(first.len()), *key)
    });
    all
}
