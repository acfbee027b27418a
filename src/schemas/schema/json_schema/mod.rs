//! JSON Schema, drafts 4 to 2020-12. boon checks schemas and validates records.

mod compatibility;
mod documents;
mod keywords;
mod labels;
mod pieces;
mod prepare;
#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::OnceLock;

use boon::{Compiler, Draft, SchemaIndex, Schemas, UrlLoader, ValidationError};
use serde_json::Value;

use self::documents::{Documents, is_named};
use self::prepare::{Preparation, path_bytes};
use super::budget::Steps;
use super::json::{self, Json, schema_value};
use super::{Format, Import, Incompatibility, InvalidSchema, Mismatch};

/// The address of a schema without `$id`. Relative references resolve against its folder.
const FOLDER: &str = "schema:///";
const OWN_NAME: &str = "default";
/// boon compiles subschemas in quadratic time, so parsing consults it only up to this number.
const MAX_COMPILED: usize = 4000;
/// Up to these [`path_bytes`], parsing lets boon compile a schema or list its faults.
const MAX_EXAMINED_BYTES: usize = 4 << 20;
const MAX_PATH_BYTES: usize = 256 << 20;
/// From these [`path_bytes`] on, compiling in pieces is faster.
const LARGE_BYTES: usize = 32 << 10;
/// Each of `patternProperties` is compiled when schemas are compared.
const MAX_PROPERTY_PATTERNS: usize = 200;
/// The levels of a record or schema that any stack has room for.
const SHALLOW: usize = 6;

pub(crate) struct JsonSchema {
    text: String,
    documents: Documents,
    /// Only a producer needs it, and its patterns may be costly.
    validator: OnceLock<Result<(Schemas, SchemaIndex), InvalidSchema>>,
}

impl JsonSchema {
    pub(crate) fn parse(text: &str, imports: &[Import]) -> Result<JsonSchema, InvalidSchema> {
        let import = |it: &Import| Ok((it.name.clone(), schema_value(Format::Json, &it.text)?));
        let documents = Documents {
            own: Box::new(schema_value(Format::Json, text)?),
            labels: Default::default(),
            imports: imports.iter().map(import).collect::<Result<_, InvalidSchema>>()?,
        };
        let check = || check(&documents).and_then(|()| documents.check_chains());
        match imports.is_empty() && !json::is_deeper(text.as_bytes(), SHALLOW) {
            true => check()?,
            false => on_large_stack(check)?,
        }
        Ok(JsonSchema { text: text.to_owned(), documents, validator: OnceLock::new() })
    }

    pub(crate) fn canonical(&self, normalize: bool) -> String {
        let (text, mut out) = (self.text.as_bytes(), Vec::new());
        let written = match normalize {
            true => Json::parse(text).map(|json| json.write_sorted(&mut out)),
            false => json::append_compact(text, &mut out),
        };
        written.map_or_else(|_| self.text.clone(), |()| String::from_utf8_lossy(&out).into_owned())
    }

    pub(crate) fn title(&self) -> Option<&str> {
        self.documents.own.get("title")?.as_str()
    }

    pub(crate) fn incompatibilities(
        &self,
        writer: &JsonSchema,
        steps: Steps<'_>,
    ) -> Vec<Incompatibility> {
        compatibility::check(self.documents.root(), writer.documents.root(), steps)
    }

    pub(crate) fn encode(&self, json: &[u8], out: &mut Vec<u8>) -> Result<(), Mismatch> {
        let validator = self
            .validator
            .get_or_init(|| on_large_stack(|| compile(&self.documents, true, &mut |_| ())));
        let (schemas, root) = validator.as_ref().map_err(|it| Mismatch::new(it.to_string()))?;
        json::append_compact(json, out)?;
        let value = serde_json::from_slice(json).map_err(|it| Mismatch::new(it.to_string()))?;
        let validate = || match schemas.validate(&value, *root) {
            Err(error) if is_real(&error) => Err(mismatch(&error)),
            _ => Ok(()),
        };
        if json::is_deeper(json, SHALLOW) { on_large_stack(validate) } else { validate() }
    }
}

/// boon takes kilobytes of stack for each level of a value times each link of a chain of `$ref`.
/// Within the limits that is more than a thread usually has. Untouched pages cost nothing.
fn on_large_stack<T: Send>(work: impl Fn() -> T + Sync) -> T {
    std::thread::scope(|scope| {
        match std::thread::Builder::new().stack_size(512 << 20).spawn_scoped(scope, &work) {
            Ok(thread) => thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
            Err(_) => work(),
        }
    })
}

/// boon divides doubles for `multipleOf`, and so refuses 19.99 as a multiple of 0.01.
fn is_real(error: &ValidationError<'_, '_>) -> bool {
    use boon::ErrorKind::{AnyOf, Contains, MinContains, MultipleOf, OneOf};
    match &error.kind {
        MultipleOf { got, want } => {
            !crate::number::is_multiple(&got.to_string(), &want.to_string())
        }
        AnyOf | Contains => error.causes.iter().all(is_real),
        OneOf(None) => error.causes.iter().filter(|it| !is_real(it)).count() != 1,
        OneOf(Some(_)) | MinContains { .. } => true,
        _ => error.causes.is_empty() || error.causes.iter().any(is_real),
    }
}

/// The most specific cause, as long as there is one cause and not a choice among several.
fn mismatch(mut error: &ValidationError<'_, '_>) -> Mismatch {
    use boon::ErrorKind::{AnyOf, OneOf};
    while let Some(cause) = error
        .causes
        .iter()
        .find(|it| is_real(it))
        .filter(|_| !matches!(error.kind, AnyOf | OneOf(_)))
    {
        error = cause;
    }
    let outer = error.instance_location.tokens.iter().rev();
    outer.fold(Mismatch::new(error.kind.to_string()), |mismatch, token| match token {
        boon::InstanceToken::Prop(name) => mismatch.in_field(name),
        boon::InstanceToken::Item(index) => mismatch.in_item(*index),
    })
}

/// Replaces boon's loader, which reads files.
struct Imports {
    documents: Vec<(String, Value)>,
    missing: Rc<RefCell<Option<String>>>,
}

impl UrlLoader for Imports {
    fn load(&self, url: &str) -> Result<Value, Box<dyn std::error::Error>> {
        let fitting = self.documents.iter().filter(|(name, _)| is_named(url, name));
        let found = fitting.max_by_key(|(name, _)| name.len()).map(|(_, it)| it.clone());
        found.ok_or_else(|| {
            self.missing.replace(Some(url.trim_start_matches(FOLDER).to_owned()));
            "not a reference".into()
        })
    }
}

/// The metaschema of a draft, and one that gives the same verdict without listing the faults.
fn metaschemas(draft: Draft) -> &'static (Schemas, [SchemaIndex; 2]) {
    static ALL: [OnceLock<(Schemas, [SchemaIndex; 2])>; 5] = [const { OnceLock::new() }; 5];
    let (at, url) = match draft {
        Draft::V4 => (0, "http://json-schema.org/draft-04/schema"),
        Draft::V6 => (1, "http://json-schema.org/draft-06/schema"),
        Draft::V7 => (2, "http://json-schema.org/draft-07/schema"),
        Draft::V2019_09 => (3, "https://json-schema.org/draft/2019-09/schema"),
        _ => (4, "https://json-schema.org/draft/2020-12/schema"),
    };
    ALL[at].get_or_init(|| {
        let (mut compiler, mut schemas) = (Compiler::new(), Schemas::new());
        let brief = serde_json::json!({ "not": { "not": { "$ref": url } } });
        compiler.add_resource(FOLDER, brief).expect("the address is valid");
        let both = [url, FOLDER].map(|it| compiler.compile(it, &mut schemas).expect("boon has it"));
        (schemas, both)
    })
}

fn size_of(all: &Documents) -> usize {
    all.imports.iter().map(|(_, it)| it).chain([&*all.own]).map(|it| path_bytes(it, 0)).sum()
}

/// Checks the form and the references. Only a producer needs the compiled schema.
fn check(all: &Documents) -> Result<(), InvalidSchema> {
    let invalid = |fault: String| InvalidSchema::syntax(Format::Json, fault);
    let is_small = match size_of(all) {
        MAX_PATH_BYTES.. => return Err(InvalidSchema::TooMany { what: "values below long paths" }),
        size => size <= MAX_EXAMINED_BYTES,
    };
    let mut preparation = Preparation::new(false);
    for document in all.imports.iter().map(|(_, it)| it).chain([&*all.own]) {
        let document = preparation.document(document);
        let (schemas, [detailed, brief]) = metaschemas(pieces::draft_of(&document));
        if is_small {
            schemas
                .validate(&document, *detailed)
                .map_err(|it| invalid(mismatch(&it).to_string()))?;
        } else if schemas.validate(&document, *brief).is_err() {
            return Err(invalid("a keyword has a value that the draft does not allow".to_owned()));
        }
    }
    if preparation.property_patterns > MAX_PROPERTY_PATTERNS {
        return Err(invalid(format!("more than {MAX_PROPERTY_PATTERNS} patternProperties")));
    }
    match all.unresolved() {
        None => Ok(()),
        // boon also follows nested bases, and ignores unused definitions.
        Some(_) if is_small && preparation.subschemas <= MAX_COMPILED => {
            compile(all, false, &mut |_| ()).map(drop)
        }
        Some(name) => Err(InvalidSchema::MissingImport { name: name.to_owned() }),
    }
}

/// `progress` gets the number of compiled subschemas after each piece.
fn compile(
    all: &Documents,
    with_patterns: bool,
    progress: &mut dyn FnMut(usize),
) -> Result<(Schemas, SchemaIndex), InvalidSchema> {
    let mut preparation = Preparation::new(with_patterns);
    let flat = (size_of(all) >= LARGE_BYTES).then(|| pieces::flatten(all)).flatten();
    let own = preparation.document(flat.as_ref().unwrap_or(&all.own));
    let (root, pieces, imports) = match flat {
        Some(_) => (pieces::ROOT, pieces::order(&own), &[][..]),
        None => ("", Vec::new(), &all.imports[..]),
    };
    let documents =
        imports.iter().map(|(name, it)| (name.clone(), preparation.document(it))).collect();
    let (missing, url) = (Rc::default(), format!("{FOLDER}{OWN_NAME}"));
    let (mut compiler, mut schemas) = (Compiler::new(), Schemas::new());
    compiler.use_loader(Box::new(Imports { documents, missing: Rc::clone(&missing) }));
    compiler.set_default_draft(Draft::V7);
    let refused = |error| match (missing.take(), error) {
        (Some(name), _) => InvalidSchema::MissingImport { name },
        (None, boon::CompileError::ValidationError { src, .. }) => {
            InvalidSchema::syntax(Format::Json, mismatch(&src))
        }
        (None, error) => {
            InvalidSchema::syntax(Format::Json, format!("{error:#}").replace(&url, ""))
        }
    };
    compiler.add_resource(&url, own).map_err(refused)?;
    for pointer in pieces {
        // The draft may ignore this piece. If it does not, the root has the same fault.
        if compiler.compile(&format!("{url}#{pointer}"), &mut schemas).is_err() {
            break;
        }
        progress(schemas.size());
    }
    let root = compiler.compile(&format!("{url}#{root}"), &mut schemas).map_err(refused)?;
    progress(schemas.size());
    Ok((schemas, root))
}
