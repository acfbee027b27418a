//! Decides whether an Avro reader can resolve a writer's schema. The verdicts are those of Java's
//! `SchemaCompatibility`, which Confluent's registry uses.

use std::collections::{HashMap, HashSet};
use std::mem::discriminant;

use super::types::{Name, Record, Type, TypeIndex, Types};
use crate::Incompatibility;
use crate::budget::Steps;
use crate::limits::{MAX_COMPARISONS, MAX_DEPTH, MAX_REASONS};

pub(crate) fn check(reader: &Types, writer: &Types, steps: Steps<'_>) -> Vec<Incompatibility> {
    let mut check = Check {
        reader,
        writer,
        verdicts: HashMap::new(),
        path: Vec::new(),
        found: Vec::new(),
        steps,
        unions: HashMap::new(),
    };
    let reads = check.reads(reader.root, writer.root, 0);
    if check.steps.are_spent() {
        return vec![Incompatibility::too_complex()];
    }
    assert_eq!(reads, check.found.is_empty());
    check.found
}

struct Check<'a> {
    reader: &'a Types,
    writer: &'a Types,
    /// For pairs of records. A pair that is still being compared counts as compatible.
    verdicts: HashMap<(TypeIndex, TypeIndex), bool>,
    /// The reader's fields that lead here.
    path: Vec<&'a str>,
    found: Vec<Incompatibility>,
    steps: Steps<'a>,
    /// The branches of the reader's unions by their labels.
    unions: HashMap<TypeIndex, HashMap<&'a str, TypeIndex>>,
}

fn is_same_name(reader: &Name, writer: &Name) -> bool {
    reader.short() == writer.short() || reader.aliases.contains(&writer.full)
}

impl<'a> Check<'a> {
    fn refuse(&mut self, kind: &'static str, description: String) -> bool {
        if self.found.len() < MAX_REASONS {
            self.found.push(Incompatibility::new(kind, &self.path.join("."), description));
        }
        false
    }

    fn reads(&mut self, reader_at: TypeIndex, writer_at: TypeIndex, depth: usize) -> bool {
        let (reader, writer) = (&self.reader[reader_at], &self.writer[writer_at]);
        let steps = 1 + reader.name().map_or(0, |name| name.aliases.len());
        if !self.steps.take(if depth > 3 * MAX_DEPTH { MAX_COMPARISONS } else { steps }) {
            return false;
        }
        let (new, old) = (reader.label(), writer.label());
        let is_renamed = matches!(
            (reader.name(), writer.name()),
            (Some(reader), Some(writer)) if !is_same_name(reader, writer)
        );
        match (reader, writer) {
            (_, Type::Union(branches)) => branches.iter().fold(true, |all, branch| {
                let is_settled = !all && self.found.len() >= MAX_REASONS;
                !is_settled && self.reads(reader_at, branch.of, depth + 1) && all
            }),
            (Type::Union(branches), _) => {
                let (before, mut closest, types) = (self.found.len(), Vec::new(), self.reader);
                let all = || branches.iter().map(|branch| branch.of);
                let labels = || all().map(|at| (types[at].label(), at)).collect();
                let same = self.unions.entry(reader_at).or_insert_with(labels).get(old).copied();
                for branch in same.into_iter().chain(all().filter(|at| Some(*at) != same)) {
                    if self.reads(branch, writer_at, depth + 1) {
                        return true;
                    }
                    let reasons = self.found.split_off(before);
                    if Some(branch) == same {
                        closest = reasons;
                    }
                }
                self.found.extend(closest);
                self.found.len() == before
                    && self
                        .refuse("MISSING_UNION_BRANCH", format!("the reader's union lacks {old}"))
            }
            _ if is_renamed && discriminant(reader) == discriminant(writer) => {
                self.refuse("NAME_MISMATCH", format!("{new} lacks an alias for the writer's {old}"))
            }
            (Type::Record(reader), Type::Record(writer)) => {
                match self.verdicts.get(&(reader_at, writer_at)) {
                    Some(true) => return true,
                    Some(false) => {
                        return self.refuse("TYPE_MISMATCH", format!("{new} has changed"));
                    }
                    None => self.verdicts.insert((reader_at, writer_at), true),
                };
                let verdict = self.reads_fields(reader, writer, depth);
                self.verdicts.insert((reader_at, writer_at), verdict);
                verdict
            }
            (Type::Enum { symbols, has_default, .. }, Type::Enum { symbols: written, .. }) => {
                self.steps.take(symbols.len() + written.len());
                self.steps.take_bytes(symbols.iter().chain(written).map(String::len).sum());
                let known: HashSet<&String> = symbols.iter().collect();
                let missing = written.iter().filter(|symbol| !known.contains(symbol));
                let missing = missing.map(String::as_str).collect::<Vec<_>>().join(", ");
                let text = format!("the reader's {new} has no default, and lacks {missing}");
                missing.is_empty() || *has_default || self.refuse("MISSING_ENUM_SYMBOLS", text)
            }
            (Type::Fixed { size, .. }, Type::Fixed { size: written, .. }) => {
                let text = format!("the reader expects {size} bytes, the writer has {written}");
                size == written || self.refuse("FIXED_SIZE_MISMATCH", text)
            }
            (Type::Array(reader), Type::Array(writer)) | (Type::Map(reader), Type::Map(writer)) => {
                self.reads(*reader, *writer, depth + 1)
            }
            (Type::Null, Type::Null)
            | (Type::Boolean, Type::Boolean)
            | (Type::Int(_), Type::Int(_))
            | (Type::Long(_), Type::Int(_) | Type::Long(_))
            | (Type::Float, Type::Int(_) | Type::Long(_) | Type::Float)
            | (Type::Double, Type::Int(_) | Type::Long(_) | Type::Float | Type::Double)
            | (Type::String | Type::Bytes(_), Type::String | Type::Bytes(_)) => true,
            _ => self.refuse("TYPE_MISMATCH", format!("the reader's {new} cannot read {old}")),
        }
    }

    fn reads_fields(&mut self, reader: &'a Record, writer: &Record, depth: usize) -> bool {
        let mut reads_all = true;
        for field in &reader.fields {
            self.path.push(&field.name);
            self.steps.take(1 + field.aliases.len());
            let names = std::iter::once(&field.name).chain(&field.aliases);
            self.steps.take_bytes(names.clone().map(String::len).sum());
            let written: Vec<_> = names.filter_map(|name| writer.positions.get(name)).collect();
            reads_all &= match written[..] {
                [only] => self.reads(field.of, writer.fields[*only].of, depth + 1),
                [] if field.default.is_some() => true,
                [] => {
                    let text = "the writer lacks the field, and the reader has no default for it";
                    self.refuse("READER_FIELD_MISSING_DEFAULT_VALUE", text.to_owned())
                }
                _ => {
                    let text = "more than one of the field's name and aliases is in the writer";
                    self.refuse("AMBIGUOUS_ALIAS", text.to_owned())
                }
            };
            self.path.pop();
        }
        reads_all
    }
}
