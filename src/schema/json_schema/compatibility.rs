//! Decides whether a reader's JSON Schema accepts every value that a writer's accepts. This file
//! takes `$ref`, `allOf`, `anyOf` and `oneOf` apart; [`keywords`](super::keywords) compares the rest.
//! A change that the rules cannot prove harmless is incompatible.

use std::collections::{HashMap, HashSet};

use regex::Regex;
use serde_json::Value;

use super::documents::Node;
use super::keywords::{ALL_TYPES, has_assertions, types_of};
use crate::Incompatibility;
use crate::limits::{MAX_COMPARISONS, MAX_DEPTH, MAX_REASONS};

pub static ANYTHING: Value = Value::Bool(true);

pub fn check(reader: Node<'_>, writer: Node<'_>) -> Vec<Incompatibility> {
    let mut check = Check::default();
    let accepts = check.accepts(reader, writer);
    if check.steps > MAX_COMPARISONS {
        return vec![Incompatibility::too_complex()];
    }
    assert_eq!(accepts, check.found.is_empty());
    check.found
}

/// One of the conditions that a value must all meet.
#[derive(Clone, Copy)]
struct Part<'a> {
    /// A schema whose own keywords count, or the array of `anyOf` or `oneOf`.
    node: Node<'a>,
    is_choice: bool,
}

#[derive(Default)]
pub struct Check {
    /// By the reader's part, the writer's part and its types. A pair that is still being compared
    /// counts as compatible.
    verdicts: HashMap<(usize, usize, u8), bool>,
    pub patterns: HashMap<String, Option<Regex>>,
    path: Vec<String>,
    found: Vec<Incompatibility>,
    depth: usize,
    pub steps: usize,
}

impl Check {
    pub fn refuse(&mut self, kind: &'static str, description: impl Into<String>) -> bool {
        if self.found.len() < MAX_REASONS {
            self.found.push(Incompatibility::new(kind, &self.path.join("."), description.into()));
        }
        false
    }

    /// Runs a comparison whose reasons belong to a property or keyword.
    pub fn within(&mut self, name: &str, compare: impl FnOnce(&mut Check) -> bool) -> bool {
        self.path.push(name.to_owned());
        let verdict = compare(self);
        self.path.pop();
        verdict
    }

    /// Runs a comparison, and forgets its reasons.
    pub fn quietly(&mut self, compare: impl FnOnce(&mut Check) -> bool) -> bool {
        let before = self.found.len();
        let verdict = compare(self);
        self.found.truncate(before);
        verdict
    }

    pub fn accepts(&mut self, reader: Node<'_>, writer: Node<'_>) -> bool {
        let (readers, writers) = (self.parts(reader), self.parts(writer));
        self.accepts_all(&readers, &writers, ALL_TYPES)
    }

    /// Never empty.
    fn parts<'a>(&mut self, schema: Node<'a>) -> Vec<Part<'a>> {
        let (mut open, mut seen, mut parts) = (vec![schema], HashSet::new(), Vec::new());
        while let Some(node) = open.pop() {
            self.steps += 1;
            if !seen.insert(node.address()) {
                continue;
            }
            if has_assertions(node.value) {
                parts.push(Part { node, is_choice: false });
            }
            let choices = ["anyOf", "oneOf"].into_iter().filter_map(|key| node.get(key));
            parts.extend(choices.map(|node| Part { node, is_choice: true }));
            open.extend(node.get("allOf").into_iter().flat_map(members).chain(node.target()));
        }
        if parts.is_empty() {
            parts.push(Part { node: schema.at(&ANYTHING), is_choice: false });
        }
        parts
    }

    /// Each condition of the reader must follow from one of the writer's. The writer's value has
    /// one of `types`.
    fn accepts_all(&mut self, readers: &[Part<'_>], writers: &[Part<'_>], types: u8) -> bool {
        let own = writers.iter().filter(|part| !part.is_choice);
        let types = own.fold(types, |types, part| types & types_of(part.node.value));
        readers.iter().fold(true, |all, reader| {
            let follows = writers.len() > 1
                && writers.iter().any(|it| self.quietly(|this| this.part(*reader, *it, types)));
            let closest = writers.iter().find(|it| it.is_choice == reader.is_choice);
            all & (follows || self.part(*reader, *closest.unwrap_or(&writers[0]), types))
        })
    }

    fn part(&mut self, reader: Part<'_>, writer: Part<'_>, types: u8) -> bool {
        self.steps += if self.depth > MAX_DEPTH { MAX_COMPARISONS } else { 1 };
        if self.steps > MAX_COMPARISONS {
            return false;
        }
        if types == 0 || reader.node.value == &ANYTHING {
            return true;
        }
        let key = (reader.node.address(), writer.node.address(), types);
        // A refusal is repeated for its reasons, unless these are full.
        match self.verdicts.insert(key, true) {
            Some(true) => return true,
            Some(false) if self.found.len() >= MAX_REASONS => {
                self.verdicts.insert(key, false);
                return false;
            }
            Some(false) | None => {}
        }
        self.depth += 1;
        let verdict = match (reader.is_choice, writer.is_choice) {
            (_, true) => members(writer.node).fold(true, |all, branch| {
                let writers = self.parts(branch);
                self.accepts_all(&[reader], &writers, types) & all
            }),
            (true, false) => self.choice(reader.node, writer, types),
            (false, false) => self.keywords(reader.node, writer.node, types),
        };
        self.depth -= 1;
        self.verdicts.insert(key, verdict);
        verdict
    }

    /// Each type of the writer needs a branch of the reader.
    fn choice(&mut self, branches: Node<'_>, writer: Part<'_>, types: u8) -> bool {
        let each_type = (0..u8::BITS).map(|bit| types & 1 << bit).filter(|one| *one != 0);
        let is_covered = each_type.into_iter().all(|one| {
            members(branches).any(|branch| {
                let readers = self.parts(branch);
                self.quietly(|this| this.accepts_all(&readers, &[writer], one))
            })
        });
        is_covered || self.refuse("SUM_TYPE_NARROWED", "no alternative accepts the writer's values")
    }
}

fn members(array: Node<'_>) -> impl Iterator<Item = Node<'_>> {
    array.value.as_array().into_iter().flatten().map(move |member| array.at(member))
}
