//! JSON Schema, drafts 4 to 2020-12. boon checks schemas and validates records.

mod compatibility;
mod documents;
mod keywords;
#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::OnceLock;

use boon::{Compiler, Draft, SchemaIndex, Schemas, UrlLoader, ValidationError};
use serde_json::Value;

use self::documents::{Documents, is_named};
use super::json::{self, Json, schema_value};
use super::{Format, Import, Incompatibility, InvalidSchema, Mismatch};

/// The address of a schema without `$id`. Relative references resolve against its folder.
const FOLDER: &str = "schema:///";
const OWN_NAME: &str = "default";
/// Each of `patternProperties` is compiled when the schema is parsed.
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
            own: schema_value(Format::Json, text)?,
            imports: imports.iter().map(import).collect::<Result<_, InvalidSchema>>()?,
        };
        on_large_stack(|| compile(&documents, false).and_then(|_| documents.check_chains()))?;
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
        let validate = || schemas.validate(&value, *root).map_err(|error| mismatch(&error));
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

/// The most specific cause, as long as there is one cause and not a choice among several.
fn mismatch(mut error: &ValidationError<'_, '_>) -> Mismatch {
    use boon::ErrorKind::{AnyOf, OneOf};
    while let Some(cause) = error.causes.first().filter(|_| !matches!(error.kind, AnyOf | OneOf(_)))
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

fn compile(all: &Documents, with_patterns: bool) -> Result<(Schemas, SchemaIndex), InvalidSchema> {
    let mut property_patterns = 0;
    let mut prepared = |document: &Value| {
        let mut document = document.clone();
        prepare(&mut document, with_patterns, &mut property_patterns);
        document
    };
    let own = prepared(&all.own);
    let documents = all.imports.iter().map(|(name, it)| (name.clone(), prepared(it))).collect();
    if property_patterns > MAX_PROPERTY_PATTERNS {
        let fault = format!("more than {MAX_PROPERTY_PATTERNS} patternProperties");
        return Err(InvalidSchema::syntax(Format::Json, fault));
    }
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

/// Removes what boon refuses but registries accept: unknown dialects, and patterns that look around.
fn prepare(schema: &mut Value, with_patterns: bool, property_patterns: &mut usize) {
    let looks_around = |it: &str| ["(?=", "(?!", "(?<=", "(?<!"].iter().any(|op| it.contains(op));
    match schema {
        Value::Array(items) => {
            items.iter_mut().for_each(|item| prepare(item, with_patterns, property_patterns));
        }
        Value::Object(keys) => keys.retain(|key, value| match (key.as_str(), value) {
            ("$schema", Value::String(url)) => Draft::from_url(url).is_some(),
            ("pattern", Value::String(pattern)) => with_patterns && !looks_around(pattern),
            ("const" | "enum", _) => true,
            (key, value) => {
                if key == "patternProperties" {
                    *property_patterns += value.as_object().map_or(0, serde_json::Map::len);
                }
                prepare(value, with_patterns, property_patterns);
                true
            }
        }),
        _ => {}
    }
}
