//! An index of the ids and anchors in a document, so that a `$ref` costs no search.

use std::collections::HashMap;

use serde_json::Value;

/// The last segments of an id that a relative reference may consist of.
const MAX_SEGMENTS: usize = 8;

#[derive(Default)]
pub(crate) struct Labels {
    /// Each object or array below the root: the step to its parent, and its key or index there.
    steps: Vec<(Option<usize>, String)>,
    /// The last step to the first schema with an id, the end of an id, or `#anchor`.
    places: HashMap<String, Option<usize>>,
}

impl Labels {
    pub(crate) fn of(document: &Value) -> Labels {
        let mut labels = Labels::default();
        labels.add(document, None);
        labels
    }

    fn add(&mut self, value: &Value, place: Option<usize>) {
        let text = |key| value.get(key).and_then(Value::as_str);
        for id in ["$id", "id"].into_iter().filter_map(text).map(|id| id.trim_end_matches('#')) {
            let ends = id.rmatch_indices('/').take(MAX_SEGMENTS).map(|(at, _)| &id[at + 1..]);
            for label in ends.chain([id]) {
                self.places.entry(label.to_owned()).or_insert(place);
            }
        }
        if let Some(anchor) = text("$anchor") {
            self.places.entry(format!("#{anchor}")).or_insert(place);
        }
        let members = value.as_object().into_iter().flatten().map(|(key, it)| (key.clone(), it));
        let items = value.as_array().into_iter().flatten().enumerate();
        for (key, child) in members.chain(items.map(|(at, it)| (at.to_string(), it))) {
            if child.is_object() || child.is_array() {
                self.steps.push((place, key));
                self.add(child, Some(self.steps.len() - 1));
            }
        }
    }

    pub(crate) fn find<'a>(&self, document: &'a Value, label: &str) -> Option<&'a Value> {
        self.follow(document, *self.places.get(label)?)
    }

    fn follow<'a>(&self, document: &'a Value, place: Option<usize>) -> Option<&'a Value> {
        let Some((parent, key)) = place.map(|at| &self.steps[at]) else { return Some(document) };
        match self.follow(document, *parent)? {
            Value::Array(items) => items.get(key.parse::<usize>().ok()?),
            object => object.get(key),
        }
    }
}
