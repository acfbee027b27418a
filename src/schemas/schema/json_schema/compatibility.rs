//! Decides whether a reader's JSON Schema accepts every value that a writer's accepts. This file
//! takes `$ref`, `allOf`, `anyOf` and `oneOf` apart; [`keywords`](super::keywords) compares the rest.
//! A change that the rules cannot prove harmless is incompatible.

use std::collections::{HashMap, HashSet};

use regex::Regex;
use serde_json::Value;

use super::documents::Node;
use super::keywords::{ALL_TYPES, has_assertions, types_of};
use crate::Incompatibility;
use crate::budget::Steps;
use crate::limits::{MAX_COMPARISONS, MAX_DEPTH, MAX_REASONS};

pub(crate) static ANYTHING: Value = Value::Bool(true);

pub(crate) fn check(reader: Node<'_>, writer: Node<'_>, steps: Steps<'_>) -> Vec<Incompatibility> {
    let (verdicts, patterns, types, path, found, searches) = Default::default();
    let mut check = Check { verdicts, patterns, types, searches, path, found, depth: 0, steps };
    let accepts = check.accepts(reader, writer);
    if check.steps.are_spent() {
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

pub(crate) struct Check<'s> {
    /// By the reader's part, the writer's part and its types. A pair that is still being compared
    /// counts as compatible.
    verdicts: HashMap<(usize, usize, u8), bool>,
    /// By the address of their schemas, like the next two.
    pub patterns: HashMap<usize, Option<Regex>>,
    types: HashMap<usize, u8>,
    /// The branch of a choice that has fitted last. Versions mostly keep the order of their branches.
    searches: HashMap<usize, usize>,
    path: Vec<String>,
    found: Vec<Incompatibility>,
    depth: usize,
    pub steps: Steps<'s>,
}

/// All positions, by their distance from `start`.
fn around(start: usize, count: usize) -> impl Iterator<Item = usize> {
    (0..count)
        .map(move |nth| (start + if nth % 2 == 0 { count - nth / 2 } else { nth / 2 + 1 }) % count)
}

impl Check<'_> {
    /// Remembers the result, because it depends on all values of an `enum`.
    pub(crate) fn types_of(&mut self, schema: Node<'_>) -> u8 {
        *self.types.entry(schema.address()).or_insert_with(|| types_of(schema.value))
    }

    pub(crate) fn refuse(&mut self, kind: &'static str, description: impl Into<String>) -> bool {
        let bytes = self.path.iter().map(String::len).sum();
        if self.found.len() < MAX_REASONS && self.steps.take_bytes(bytes) {
            self.found.push(Incompatibility::new(kind, &self.path.join("."), description.into()));
        }
        false
    }

    /// Runs a comparison whose reasons belong to a property or keyword.
    pub(crate) fn within(&mut self, name: &str, compare: impl FnOnce(&mut Check) -> bool) -> bool {
        self.steps.take_bytes(name.len());
        self.path.push(name.to_owned());
        let verdict = compare(self);
        self.path.pop();
        verdict
    }

    /// Runs a comparison, and forgets its reasons.
    pub(crate) fn quietly(&mut self, compare: impl FnOnce(&mut Check) -> bool) -> bool {
        let before = self.found.len();
        let verdict = compare(self);
        self.found.truncate(before);
        verdict
    }

    pub(crate) fn accepts(&mut self, reader: Node<'_>, writer: Node<'_>) -> bool {
        let (readers, writers) = (self.parts(reader), self.parts(writer));
        self.accepts_all(&readers, &writers, ALL_TYPES)
    }

    /// Never empty.
    fn parts<'a>(&mut self, schema: Node<'a>) -> Vec<Part<'a>> {
        let (mut open, mut seen, mut parts) = (vec![schema], HashSet::new(), Vec::new());
        while let Some(node) = open.pop() {
            if !self.steps.take(1) || !self.steps.take_bytes(node.lookup_cost()) {
                break;
            }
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
        let types = own.fold(types, |types, part| types & self.types_of(part.node));
        let closest = [false, true].map(|is_choice| {
            *writers.iter().find(|it| it.is_choice == is_choice).unwrap_or(&writers[0])
        });
        let (mut accepts, mut start) = (true, 0);
        for reader in readers {
            if self.steps.are_spent() {
                return false;
            }
            let mut others = around(start, writers.len()).filter(|_| writers.len() > 1);
            match others.find(|at| self.quietly(|this| this.part(*reader, writers[*at], types))) {
                Some(at) => start = at,
                None => {
                    accepts &= self.part(*reader, closest[usize::from(reader.is_choice)], types)
                }
            }
        }
        accepts
    }

    fn part(&mut self, reader: Part<'_>, writer: Part<'_>, types: u8) -> bool {
        if !self.steps.take(if self.depth > MAX_DEPTH { MAX_COMPARISONS } else { 1 }) {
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
                let is_settled = !all && self.found.len() >= MAX_REASONS;
                !is_settled && self.accepts_all(&[reader], &writers, types) && all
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
        let all = branches.value.as_array().map_or(&[][..], Vec::as_slice);
        let is_covered = each_type.into_iter().all(|one| {
            let start = self.searches.get(&branches.address()).copied().unwrap_or(0);
            let found = around(start, all.len()).find(|at| {
                let readers = self.parts(branches.at(&all[*at]));
                self.quietly(|this| this.accepts_all(&readers, &[writer], one))
            });
            self.searches.extend(found.map(|at| (branches.address(), at)));
            found.is_some()
        });
        is_covered || self.refuse("SUM_TYPE_NARROWED", "no alternative accepts the writer's values")
    }
}

fn members(array: Node<'_>) -> impl Iterator<Item = Node<'_>> {
    array.value.as_array().into_iter().flatten().map(move |member| array.at(member))
}
