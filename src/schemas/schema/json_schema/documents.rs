//! A JSON Schema with its imports, and the targets of `$ref` among them.

use std::collections::HashMap;
use std::sync::Mutex;

use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::labels::Labels;
use super::prepare::{DATA, NAMED};
use crate::InvalidSchema;
use crate::limits::MAX_DEPTH;

pub(crate) struct Documents {
    /// Boxed to keep its address.
    pub own: Box<Value>,
    /// By the address of a document; filled on demand.
    pub labels: Mutex<HashMap<usize, Labels>>,
    /// With the names of their references.
    pub imports: Vec<(String, Value)>,
}

/// A schema inside one of the documents.
#[derive(Clone, Copy)]
pub(crate) struct Node<'a> {
    all: &'a Documents,
    document: &'a Value,
    pub value: &'a Value,
}

/// Whether an address, which may have been resolved against some base, means the import `name`.
pub(crate) fn is_named(address: &str, name: &str) -> bool {
    let name = name.trim_start_matches(['.', '/']).trim_end_matches('#');
    address.strip_suffix(name).is_some_and(|base| base.is_empty() || base.ends_with('/'))
}

impl Documents {
    pub(crate) fn root(&self) -> Node<'_> {
        Node { all: self, document: &self.own, value: &self.own }
    }

    /// The first schema in a document with an id or `#anchor`.
    fn find<'a>(&self, document: &'a Value, label: &str) -> Option<&'a Value> {
        let (mut all, address) = (self.labels.lock().ok()?, std::ptr::from_ref(document).addr());
        all.entry(address).or_insert_with(|| Labels::of(document)).find(document, label)
    }

    /// A `$ref` whose target [`Node::target`] does not find.
    pub(crate) fn unresolved(&self) -> Option<&str> {
        let documents = self.imports.iter().map(|(_, it)| it).chain([&*self.own]);
        let mut open: Vec<_> =
            documents.map(|it| Node { all: self, document: it, value: it }).collect();
        while let Some(node) = open.pop() {
            let reference = node.value.get("$ref").and_then(Value::as_str);
            if reference.is_some() && node.target().is_none() {
                return reference;
            }
            open.extend(node.value.as_array().into_iter().flatten().map(|it| node.at(it)));
            for (key, value) in node.value.as_object().into_iter().flatten() {
                if NAMED.contains(&key.as_str()) {
                    open.extend(children(value).map(|it| node.at(it)));
                } else if !DATA.contains(&key.as_str()) {
                    open.push(node.at(value));
                }
            }
        }
        None
    }

    /// Refuses long chains of schemas that apply to the same value: a validator recurses on them.
    pub(crate) fn check_chains(&self) -> Result<(), InvalidSchema> {
        let documents = self.imports.iter().map(|(_, it)| it).chain([&*self.own]);
        let mut open: Vec<_> =
            documents.map(|it| Node { all: self, document: it, value: it }).collect();
        let mut lengths = HashMap::new();
        while let Some(node) = open.pop() {
            if node.value.get("$ref").is_some() {
                chain_length(node, 0, &mut lengths).ok_or(InvalidSchema::TooDeep)?;
            }
            open.extend(children(node.value).map(|child| node.at(child)));
        }
        Ok(())
    }
}

/// `None` beyond the limit. A cycle counts once: the validator detects it.
fn chain_length(node: Node, depth: usize, known: &mut HashMap<usize, usize>) -> Option<usize> {
    const IN_PLACE: [&str; 7] = ["allOf", "anyOf", "oneOf", "not", "if", "then", "else"];
    let length = match known.get(&node.address()) {
        Some(length) => *length,
        None if depth > MAX_DEPTH => return None,
        None => {
            known.insert(node.address(), 0);
            let listed = IN_PLACE.iter().filter_map(|key| node.value.get(key));
            let listed =
                listed.flat_map(|it| it.as_array().map_or(std::slice::from_ref(it), |it| it));
            let mut length = 0;
            for next in listed.map(|it| node.at(it)).chain(node.target()) {
                length = length.max(1 + chain_length(next, depth + 1, known)?);
            }
            known.insert(node.address(), length);
            length
        }
    };
    (depth + length <= MAX_DEPTH).then_some(length)
}

pub(crate) fn children(value: &Value) -> impl Iterator<Item = &Value> {
    let members = value.as_object().into_iter().flat_map(|keys| keys.values());
    members.chain(value.as_array().into_iter().flatten())
}

impl<'a> Node<'a> {
    /// Another schema of the same document.
    pub(crate) fn at(self, value: &'a Value) -> Node<'a> {
        Node { value, ..self }
    }

    pub(crate) fn get(self, key: &str) -> Option<Node<'a>> {
        self.value.get(key).map(|value| self.at(value))
    }

    /// Identifies the node.
    pub(crate) fn address(self) -> usize {
        std::ptr::from_ref(self.value).addr()
    }

    /// The work of reading the keys and following `$ref`, as bytes.
    pub(crate) fn lookup_cost(self) -> usize {
        let reference = self.value.get("$ref").and_then(Value::as_str);
        4 * self.value.as_object().map_or(0, |keys| keys.len())
            + reference.map_or(0, |it| it.len() + self.all.imports.len())
    }

    /// The schema that `$ref` names.
    pub(crate) fn target(self) -> Option<Node<'a>> {
        let reference = self.value.get("$ref")?.as_str()?;
        let (address, fragment) = reference.split_once('#').unwrap_or((reference, ""));
        let imports = self.all.imports.iter().take_while(|_| !address.is_empty());
        let imports =
            imports.filter(|(name, _)| is_named(address, name) || is_named(name, address));
        let document = match imports.max_by_key(|(name, _)| (name == address, name.len())) {
            _ if address.is_empty() => self.document,
            Some((_, document)) => document,
            None => self.all.find(self.document, address.trim_start_matches(['.', '/']))?,
        };
        let fragment = percent_decode_str(fragment).decode_utf8().ok()?;
        let value = document
            .pointer(&fragment)
            .or_else(|| self.all.find(document, &format!("#{fragment}")))?;
        Some(Node { all: self.all, document, value })
    }
}
