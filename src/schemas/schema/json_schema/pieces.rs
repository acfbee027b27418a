//! Lets boon compile a large schema in linear time.
//!
//! boon searches all subschemas of one compilation for each of them, but finds those of earlier
//! compilations in a map. So the inner subschemas are compiled first. Each compilation includes the
//! root of its document, so the schema and the targets of `$ref` move below an empty root.

use std::collections::HashMap;

use boon::Draft;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Map, Value, json};

use super::documents::{Documents, Node};
use super::prepare::NAMED;

/// The pointer to the schema itself in the result of [`flatten`].
pub(crate) const ROOT: &str = "/definitions/0";

/// The keywords with a schema, or with an array of them.
#[rustfmt::skip]
const APPLYING: [&str; 15] = [
    "allOf", "anyOf", "oneOf", "not", "if", "then", "else", "items", "prefixItems", "additionalItems",
    "unevaluatedItems", "contains", "additionalProperties", "unevaluatedProperties", "propertyNames",
];

pub(crate) fn draft_of(document: &Value) -> Draft {
    document["$schema"].as_str().and_then(Draft::from_url).unwrap_or(Draft::V7)
}

/// Merges the documents into an equivalent one without ids. `None` if they mix drafts, or if the
/// meaning of a reference depends on the way to it.
pub(crate) fn flatten(all: &Documents) -> Option<Value> {
    let mut documents = all.imports.iter().map(|(_, it)| it).chain([&*all.own]);
    documents
        .all(|it| draft_of(it) == draft_of(&all.own) && !has_scopes(it, false))
        .then_some(())?;
    let mut targets = Targets::default();
    targets.pointer_to(all.root());
    let mut definitions = Map::new();
    while let Some(&node) = targets.nodes.get(definitions.len()) {
        definitions.insert(definitions.len().to_string(), targets.copy(node)?);
    }
    let draft = all.own["$schema"].as_str().unwrap_or_default();
    Some(json!({ "$schema": draft, "definitions": definitions }))
}

/// Whether a reference is dynamic, or below an inner id.
fn has_scopes(value: &Value, is_below_id: bool) -> bool {
    let is_base = |it: &Value| {
        ["$id", "id"].iter().any(|key| it[key].as_str().is_some_and(|id| !id.starts_with('#')))
    };
    is_below_id && value["$ref"].is_string()
        || ["$dynamicRef", "$recursiveRef"].iter().any(|key| value[key].is_string())
        || super::documents::children(value).any(|it| has_scopes(it, is_below_id || is_base(it)))
}

#[derive(Default)]
struct Targets<'a> {
    nodes: Vec<Node<'a>>,
    /// By the address of a node.
    positions: HashMap<usize, usize>,
}

impl<'a> Targets<'a> {
    fn pointer_to(&mut self, node: Node<'a>) -> String {
        let at = self.positions.entry(node.address()).or_insert_with(|| {
            self.nodes.push(node);
            self.nodes.len() - 1
        });
        format!("#/definitions/{at}")
    }

    fn copy(&mut self, node: Node<'a>) -> Option<Value> {
        let keys = match node.value {
            Value::Object(keys) => keys,
            Value::Array(items) => return items.iter().map(|it| self.copy(node.at(it))).collect(),
            other => return Some(other.clone()),
        };
        let mut copy = Map::new();
        for (key, value) in keys {
            let value = match (key.as_str(), value) {
                ("definitions" | "$defs" | "$id" | "id" | "$anchor" | "$dynamicAnchor", _) => {
                    continue;
                }
                ("$ref", _) => self.pointer_to(node.target()?).into(),
                (key, Value::Object(named)) if NAMED.contains(&key) => {
                    let mut each = Map::new();
                    for (name, it) in named {
                        each.insert(name.clone(), self.copy(node.at(it))?);
                    }
                    each.into()
                }
                (key, _) if APPLYING.contains(&key) => self.copy(node.at(value))?,
                _ => value.clone(),
            };
            copy.insert(key.clone(), value);
        }
        Some(copy.into())
    }
}

/// The pointers to the subschemas of a flattened document, each after those that it needs. One
/// member of a cycle brings all others with it, so cycles come last.
pub(crate) fn order(flat: &Value) -> Vec<String> {
    // Whether each visited subschema leads to a cycle; true while it is open.
    let mut cyclic: HashMap<String, bool> = HashMap::new();
    let mut open = vec![(ROOT.to_owned(), &flat["definitions"]["0"], false)];
    let mut ordered = [Vec::new(), Vec::new()];
    while let Some((pointer, schema, is_leaving)) = open.pop() {
        if is_leaving {
            let is_cyclic = needs(flat, &pointer, schema).iter().any(|it| cyclic[&it.0]);
            cyclic.insert(pointer.clone(), is_cyclic);
            ordered[usize::from(is_cyclic)].push(pointer);
        } else if !cyclic.contains_key(&pointer) {
            cyclic.insert(pointer.clone(), true);
            let needed = needs(flat, &pointer, schema);
            open.push((pointer, schema, true));
            open.extend(needed.into_iter().map(|(pointer, it)| (pointer, it, false)));
        }
    }
    ordered.concat()
}

fn needs<'a>(flat: &'a Value, pointer: &str, schema: &'a Value) -> Vec<(String, &'a Value)> {
    let mut all = Vec::new();
    for (key, value) in schema.as_object().into_iter().flatten() {
        match value {
            Value::String(target) if key == "$ref" => {
                all.extend(flat.pointer(&target[1..]).map(|it| (target[1..].to_owned(), it)));
            }
            Value::Object(named) if NAMED.contains(&key.as_str()) => {
                for (name, it) in named {
                    let name = name.replace('~', "~0").replace('/', "~1");
                    all.push((
                        format!("{pointer}/{key}/{}", utf8_percent_encode(&name, NON_ALPHANUMERIC)),
                        it,
                    ));
                }
            }
            _ if !APPLYING.contains(&key.as_str()) => {}
            Value::Array(items) => {
                for (at, it) in items.iter().enumerate() {
                    all.push((format!("{pointer}/{key}/{at}"), it));
                }
            }
            _ => all.push((format!("{pointer}/{key}"), value)),
        }
    }
    all.retain(|(_, it)| it.is_object() || it.is_boolean());
    all
}
