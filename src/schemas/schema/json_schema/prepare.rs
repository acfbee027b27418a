//! Removes from a schema what boon refuses but registries accept.

use std::collections::{HashMap, HashSet};

use boon::{Compiler, Draft, Schemas};
use serde_json::{Map, Value, json};

/// boon translates a pattern in quadratic time.
pub(crate) const MAX_PATTERN_BYTES: usize = 4000;

/// The keywords whose members have names of the author's choice.
pub(crate) const NAMED: [&str; 6] =
    ["properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas"];
/// The keywords whose values are no schemas.
pub(crate) const DATA: [&str; 4] = ["const", "enum", "default", "examples"];

#[derive(Default)]
pub(crate) struct Preparation {
    with_patterns: bool,
    pub property_patterns: usize,
    pub subschemas: usize,
    ids: HashSet<String>,
    /// The results of [`usable`].
    patterns: HashMap<String, Option<String>>,
}

impl Preparation {
    pub(crate) fn new(with_patterns: bool) -> Preparation {
        Preparation { with_patterns, ..Preparation::default() }
    }

    pub(crate) fn document(&mut self, document: &Value) -> Value {
        let mut document = document.clone();
        self.ids.clear();
        self.schema(&mut document);
        document
    }

    fn schema(&mut self, schema: &mut Value) {
        match schema {
            Value::Array(items) => items.iter_mut().for_each(|item| self.schema(item)),
            Value::Object(keys) => {
                self.subschemas += 1;
                self.pattern_properties(keys);
                keys.retain(|key, value| self.keyword(key, value));
            }
            Value::Bool(_) => self.subschemas += 1,
            _ => {}
        }
    }

    /// Returns whether the keyword stays.
    fn keyword(&mut self, key: &str, value: &mut Value) -> bool {
        match (key, value) {
            ("$schema", Value::String(url)) => return Draft::from_url(url).is_some(),
            ("$id" | "id", Value::String(id)) => {
                // A repeated fragment stays the base of its own references.
                if !self.ids.insert(id.clone()) {
                    *id = format!("{}-{}", id.trim_end_matches('#'), self.subschemas);
                }
            }
            ("pattern", Value::String(pattern)) => {
                if !self.with_patterns {
                    return false;
                }
                let known = self.patterns.entry(pattern.clone()).or_insert_with(|| usable(pattern));
                return known.as_ref().map(|it| pattern.clone_from(it)).is_some();
            }
            ("required" | "enum" | "type", Value::Array(items)) => {
                let mut seen = HashSet::new();
                items.retain(|item| seen.insert(item.to_string()));
                return key != "required" || !items.is_empty();
            }
            ("title" | "description", Value::Null) => return false,
            _ if DATA.contains(&key) => {}
            (_, Value::Object(named)) if NAMED.contains(&key) => {
                named.values_mut().for_each(|it| self.schema(it))
            }
            (_, value) => self.schema(value),
        }
        true
    }

    fn pattern_properties(&mut self, keys: &mut Map<String, Value>) {
        let Some(Value::Object(patterns)) = keys.get_mut("patternProperties") else { return };
        let count = patterns.len();
        self.property_patterns += count;
        for (at, (pattern, schema)) in std::mem::take(patterns).into_iter().enumerate() {
            let pattern = if self.with_patterns { usable(&pattern) } else { Some(at.to_string()) };
            patterns.extend(pattern.map(|pattern| (pattern, schema)));
        }
        // Any name may match a pattern that cannot be checked.
        if patterns.len() < count {
            keys.insert("additionalProperties".to_owned(), true.into());
        }
    }
}

/// The bytes of the paths to all values. boon keeps a path for each subschema and for each error.
pub(crate) fn path_bytes(value: &Value, outer: usize) -> usize {
    const LEVEL: usize = 32;
    outer
        + match value {
            Value::Array(items) => items.iter().map(|it| path_bytes(it, outer + LEVEL)).sum(),
            Value::Object(keys) => {
                keys.iter().map(|(key, it)| path_bytes(it, outer + LEVEL + key.len())).sum()
            }
            _ => 0,
        }
}

/// The pattern in a form that boon compiles. In `[\w-.]`, Java and JavaScript see no range.
fn usable(pattern: &str) -> Option<String> {
    let compiles = |pattern: &String| {
        let (mut compiler, url) = (Compiler::new(), "schema:///pattern");
        pattern.len() <= MAX_PATTERN_BYTES
            && compiler.add_resource(url, json!({ "pattern": pattern })).is_ok()
            && compiler.compile(url, &mut Schemas::new()).is_ok()
    };
    let escaped =
        pattern.replace(r"\w-", r"\w\-").replace(r"\d-", r"\d\-").replace(r"\s-", r"\s\-");
    [pattern.to_owned(), escaped].into_iter().find(compiles)
}
