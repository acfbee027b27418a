//! Hashes, compares and merges the `metadata` and the `ruleSet` of schemas.

use std::collections::HashSet;

use md5::{Digest as _, Md5};
use serde_json::Value;

use klog_base::Order as _;

/// The property that repeats the number of its version.
pub(crate) const VERSION: &str = "confluent:version";

/// Clients send `{}` or members that are null for annotations that they do not have.
pub(crate) fn is_blank(value: &Value) -> bool {
    match value {
        Value::Object(members) => members.values().all(is_blank),
        Value::Array(items) => items.is_empty(),
        other => other.is_null(),
    }
}

/// Each new version keeps a copy of the annotations as a tree, so their memory is limited.
pub(crate) fn is_too_large(annotations: &Value) -> bool {
    fn memory(value: &Value) -> usize {
        32 + match value {
            Value::String(text) => text.len(),
            Value::Array(items) => items.iter().map(memory).sum(),
            Value::Object(members) => {
                members.iter().fold(600, |sum, (key, it)| sum + 64 + key.len() + memory(it))
            }
            _ => 0,
        }
    }
    memory(annotations) > 1 << 20
}

pub(crate) fn property<'a>(metadata: &'a Option<Value>, name: &str) -> Option<&'a str> {
    metadata.as_ref()?["properties"][name].as_str()
}

pub(crate) fn rules(rule_set: &Value) -> impl Iterator<Item = &Value> {
    let lists = ["migrationRules", "domainRules", "encodingRules"].into_iter();
    lists.filter_map(|list| rule_set[list].as_array()).flatten()
}

/// Adds the annotations to a GUID in the order of Confluent's registry.
pub(crate) fn hash(metadata: Option<&Value>, rule_set: Option<&Value>, into: &mut Md5) {
    if let Some(metadata) = metadata {
        into.update([1]);
        for key in ["tags", "properties", "sensitive"] {
            hash_sorted(&metadata[key], into);
        }
    }
    let Some(rule_set) = rule_set else { return };
    into.update([1]);
    for rule in rules(rule_set) {
        for key in [
            "name",
            "doc",
            "kind",
            "mode",
            "type",
            "tags",
            "params",
            "expr",
            "onSuccess",
            "onFailure",
        ] {
            hash_sorted(&rule[key], into);
        }
        if rule["disabled"] == true {
            into.update([1]);
        }
    }
}

fn hash_sorted(value: &Value, into: &mut Md5) {
    let mut entries: Vec<(&str, &Value)> = match value {
        Value::Null => return,
        Value::String(text) => return into.update(text),
        Value::Bool(_) | Value::Number(_) => return into.update(value.to_string()),
        Value::Array(set) => {
            set.iter().filter_map(|it| Some((it.as_str()?, &Value::Null))).collect()
        }
        Value::Object(map) => map.iter().map(|(key, it)| (key.as_str(), it)).collect(),
    };
    entries.order_by_key(|(key, _)| *key);
    entries.dedup();
    for (key, value) in entries {
        into.update(key);
        hash_sorted(value, into);
    }
}

/// Ignores members that say nothing, the order of tags, and the number of the version.
pub(crate) fn are_equal(a: &Option<Value>, b: &Option<Value>) -> bool {
    fn essence(value: &Value) -> Value {
        match value {
            Value::Object(members) => {
                let members = members.iter().map(|(key, it)| (key.as_str(), essence(it)));
                members
                    .filter(|(key, it)| *key != VERSION && !is_blank(it) && *it != false)
                    .collect()
            }
            Value::Array(items) if items.iter().all(Value::is_string) => {
                let mut set = Vec::from_iter(items.iter().filter_map(Value::as_str));
                set.order();
                set.into()
            }
            Value::Array(items) => items.iter().map(essence).collect(),
            other => other.clone(),
        }
    }
    let [a, b] = [a, b].map(|it| it.as_ref().map(essence).filter(|it| !is_blank(it)));
    a == b
}

/// A later layer replaces the tags, properties and rules of the same name.
pub(crate) fn merged(layers: [&Option<Value>; 3]) -> Option<Value> {
    let name = |item: &Value| item.get("name").unwrap_or(item).to_string();
    let mut all = serde_json::Map::new();
    for (key, new) in layers.into_iter().flatten().filter_map(Value::as_object).flatten() {
        match (all.get_mut(key), new.clone()) {
            (_, Value::Null) => {}
            (Some(Value::Object(old)), Value::Object(new)) => old.extend(new),
            (Some(Value::Array(old)), Value::Array(new)) => {
                let replaced: HashSet<String> = new.iter().map(name).collect();
                old.retain(|it| !replaced.contains(&name(it)));
                old.extend(new);
            }
            (_, new) => drop(all.insert(key.clone(), new)),
        }
    }
    Some(all.into()).filter(|it| !is_blank(it))
}
