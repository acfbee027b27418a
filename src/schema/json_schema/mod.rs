//! JSON Schema, drafts 4 to 2020-12. boon checks schemas and validates records.

mod compatibility;
mod documents;
mod keywords;
mod labels;
mod prepare;
#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::OnceLock;

use boon::{Compiler, Draft, SchemaIndex, Schemas, UrlLoader, ValidationError};
use serde_json::Value;

use self::documents::{Documents, is_named};
use self::prepare::Preparation;
use super::json::{self, Json, schema_value};
use super::{Format, Import, Incompatibility, InvalidSchema, Mismatch};

/// The address of a schema without `$id`. Relative references resolve against its folder.
const FOLDER: &str = "schema:///";
const OWN_NAME: &str = "default";
/// boon compiles subschemas in quadratic time, so parsing consults it only up to this number.
const MAX_COMPILED: usize = 4000;
/// Each of `patternProperties` is compiled when schemas are compared.
const MAX_PROPERTY_PATTERNS: usize = 200;
/// The levels of a record that any stack has room for.
const SHALLOW: usize = 6;

pub struct JsonSchema {
    text: String,
    documents: Documents,
    /// Only a producer needs it, and its patterns may be costly.
    validator: OnceLock<Result<(Schemas, SchemaIndex), InvalidSchema>>,
}

impl JsonSchema {
    pub fn parse(text: &str, imports: &[Import]) -> Result<JsonSchema, InvalidSchema> {
        let import = |it: &Import| Ok((it.name.clone(), schema_value(Format::Json, &it.text)?));
        let documents = Documents {
            own: Box::new(schema_value(Format::Json, text)?),
            labels: Default::default(),
            imports: imports.iter().map(import).collect::<Result<_, InvalidSchema>>()?,
        };
        on_large_stack(|| check(&documents).and_then(|()| documents.check_chains()))?;
        Ok(JsonSchema { text: text.to_owned(), documents, validator: OnceLock::new() })
    }

    pub fn canonical(&self, normalize: bool) -> String {
        let (text, mut out) = (self.text.as_bytes(), Vec::new());
        let written = match normalize {
            true => Json::parse(text).map(|json| json.write_sorted(&mut out)),
            false => json::append_compact(text, &mut out),
        };
        written.map_or_else(|_| self.text.clone(), |()| String::from_utf8_lossy(&out).into_owned())
    }

    pub fn title(&self) -> Option<&str> {
        self.documents.own.get("title")?.as_str()
    }

    pub fn incompatibilities(&self, writer: &JsonSchema) -> Vec<Incompatibility> {
        compatibility::check(self.documents.root(), writer.documents.root())
    }

    pub fn encode(&self, json: &[u8], out: &mut Vec<u8>) -> Result<(), Mismatch> {
        let validator =
            self.validator.get_or_init(|| on_large_stack(|| compile(&self.documents, true)));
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

/// Checks the form and the references. Only a producer needs the compiled schema.
fn check(all: &Documents) -> Result<(), InvalidSchema> {
    let invalid = |fault: String| InvalidSchema::syntax(Format::Json, fault);
    let (mut compiler, mut schemas) = (Compiler::new(), Schemas::new());
    compiler.use_loader(Box::new(Imports { documents: Vec::new(), missing: Rc::default() }));
    let mut preparation = Preparation::new(false);
    for document in all.imports.iter().map(|(_, it)| it).chain([&*all.own]) {
        let document = preparation.document(document);
        let dialect =
            match document.get("$schema").and_then(Value::as_str).and_then(Draft::from_url) {
                Some(Draft::V4) => "http://json-schema.org/draft-04/schema",
                Some(Draft::V6) => "http://json-schema.org/draft-06/schema",
                Some(Draft::V7) | None => "http://json-schema.org/draft-07/schema",
                Some(Draft::V2019_09) => "https://json-schema.org/draft/2019-09/schema",
                Some(_) => "https://json-schema.org/draft/2020-12/schema",
            };
        let meta = compiler.compile(dialect, &mut schemas).map_err(|it| invalid(it.to_string()))?;
        schemas.validate(&document, meta).map_err(|it| invalid(mismatch(&it).to_string()))?;
    }
    if preparation.property_patterns > MAX_PROPERTY_PATTERNS {
        return Err(invalid(format!("more than {MAX_PROPERTY_PATTERNS} patternProperties")));
    }
    match all.unresolved() {
        None => Ok(()),
        // boon also follows nested bases, and ignores unused definitions.
        Some(_) if preparation.subschemas <= MAX_COMPILED => compile(all, false).map(drop),
        Some(name) => Err(InvalidSchema::MissingImport { name: name.to_owned() }),
    }
}

fn compile(all: &Documents, with_patterns: bool) -> Result<(Schemas, SchemaIndex), InvalidSchema> {
    let mut preparation = Preparation::new(with_patterns);
    let own = preparation.document(&all.own);
    let documents =
        all.imports.iter().map(|(name, it)| (name.clone(), preparation.document(it))).collect();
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
    let root = compiler.compile(&url, &mut schemas).map_err(refused)?;
    Ok((schemas, root))
}
