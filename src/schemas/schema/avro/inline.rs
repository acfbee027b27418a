//! Writes the types of an Avro schema's imports out at their first use, as generated classes do.

use std::collections::HashMap;

use serde_json::Value;

use super::parse::{namespace, qualified};
use crate::limits::MAX_DEPTH;

/// Definitions by full name. `None` once a definition is written.
type Definitions = HashMap<String, Option<Value>>;

/// `None` if the result is nested too deeply.
pub(crate) fn written_out(imports: Vec<(&str, Value)>, mut own: Value) -> Option<Value> {
    let mut all = Definitions::new();
    for (_, mut import) in imports {
        extract(&mut import, "", &mut all);
    }
    extract(&mut own, "", &mut all);
    insert(&mut own, "", &mut all, 0).map(|()| own)
}

/// Replaces each definition with its name.
fn extract(schema: &mut Value, space: &str, all: &mut Definitions) {
    let text = |key| schema.get(key).and_then(Value::as_str);
    let is_named = matches!(text("type"), Some("record" | "error" | "enum" | "fixed"));
    let name = text("name").filter(|_| is_named);
    let full = name.map(|name| qualified(name, text("namespace").unwrap_or(space)));
    for part in parts(schema) {
        extract(part, full.as_deref().map_or(space, namespace), all);
    }
    if let Some(full) = full {
        let absolute = if full.contains('.') { full.clone() } else { format!(".{full}") };
        schema["name"] = absolute.clone().into();
        all.entry(full).or_insert(Some(std::mem::replace(schema, absolute.into())));
    }
}

fn insert(schema: &mut Value, space: &str, all: &mut Definitions, depth: usize) -> Option<()> {
    let mut space = space.to_owned();
    if let Value::String(name) = schema {
        let full = Some(qualified(name, &space)).filter(|full| all.contains_key(full));
        let full = full.unwrap_or_else(|| name.clone());
        space = namespace(&full).to_owned();
        *schema = all.get_mut(&full).and_then(Option::take).unwrap_or(full.into());
    }
    (depth <= MAX_DEPTH).then_some(())?;
    parts(schema).into_iter().try_for_each(|part| insert(part, &space, all, depth + 1))
}

/// The schemas directly inside a schema.
fn parts(schema: &mut Value) -> Vec<&mut Value> {
    let key = match schema.get("type").and_then(Value::as_str) {
        Some("record" | "error") => {
            let fields = schema.get_mut("fields").and_then(Value::as_array_mut);
            return fields.into_iter().flatten().filter_map(|it| it.get_mut("type")).collect();
        }
        Some("array") => "items",
        Some("map") => "values",
        _ => "type",
    };
    match schema {
        Value::Array(branches) => branches.iter_mut().collect(),
        other => other.get_mut(key).into_iter().collect(),
    }
}
