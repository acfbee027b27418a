//! Collects the schemas that a schema refers to, also through others.

use std::collections::HashSet;

use super::{Definition, Reference};
use klog_schema::limits::{MAX_IMPORT_DEPTH, MAX_IMPORTS, MAX_TOTAL_BYTES};
use klog_schema::{Import, InvalidSchema};

#[derive(Debug, PartialEq, Eq)]
pub enum Unresolved {
    /// The version does not exist, or a client has not fetched it yet.
    Missing {
        subject: String,
        version: i32,
    },
    Invalid(InvalidSchema),
}

/// The context of a subject that is written `:.context:name`; empty for other subjects.
pub fn context_of(subject: &str) -> &str {
    let end = subject.strip_prefix(":.").and_then(|rest| rest.find(':')).filter(|end| *end > 0);
    end.map_or("", |end| &subject[..end + 3])
}

/// The subject that a reference in `context` means.
pub fn qualified(context: &str, subject: &str) -> String {
    match subject.strip_prefix(":.:") {
        Some(plain) => plain.to_owned(),
        None if subject.starts_with(":.") => subject.to_owned(),
        None => format!("{context}{subject}"),
    }
}

/// Each import follows those that it refers to.
pub(crate) fn collect<'a>(
    context: &str,
    references: &[Reference],
    find: impl Fn(&str, i32) -> Option<&'a Definition>,
) -> Result<Vec<Import>, Unresolved> {
    let mut walk = Walk { find, seen: HashSet::new(), imports: Vec::new(), bytes: 0 };
    walk.visit(context, references, 0)?;
    Ok(walk.imports)
}

struct Walk<F> {
    find: F,
    /// The first reference with a name decides what the name means.
    seen: HashSet<String>,
    imports: Vec<Import>,
    bytes: usize,
}

impl<'a, F: Fn(&str, i32) -> Option<&'a Definition>> Walk<F> {
    fn visit(&mut self, context: &str, all: &[Reference], depth: usize) -> Result<(), Unresolved> {
        for Reference { name, subject, version } in all {
            if !self.seen.insert(name.clone()) {
                continue;
            }
            let subject = qualified(context, subject);
            let Some(found) = (self.find)(&subject, *version) else {
                return Err(Unresolved::Missing { subject, version: *version });
            };
            self.bytes += found.schema.len();
            if depth >= MAX_IMPORT_DEPTH
                || self.seen.len() > MAX_IMPORTS
                || self.bytes > MAX_TOTAL_BYTES
            {
                return Err(Unresolved::Invalid(InvalidSchema::TooManyImports));
            }
            self.visit(context_of(&subject), &found.references, depth + 1)?;
            self.imports.push(Import { name: name.clone(), text: found.schema.clone() });
        }
        Ok(())
    }
}
