//! Schemas that the command line names: files, and versions of subjects.

use std::fmt;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use klog_base::decode_text;
use klog_registry::client::{Registered, RegistryClient, VersionChoice};
use klog_registry::{Definition, Reference};
use klog_schema::limits::MAX_SCHEMA_BYTES;
use klog_schema::{Format, Import, InvalidSchema, Schema};
use serde_json::Value;

use super::{explain, no_registry};
use crate::exit::{advise, usage};

/// `SUBJECT[:VERSION]`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubjectVersion {
    pub subject: String,
    pub version: Option<VersionChoice>,
}

impl SubjectVersion {
    /// A subject may have colons too, so only a number or `latest` at the end is a version.
    pub fn parse(text: &str) -> Result<SubjectVersion, String> {
        let is_number = |it: &str| it.trim_start_matches('-').parse::<u128>().is_ok();
        let (subject, version) = match text.rsplit_once(':') {
            Some((subject, "latest")) => (subject, Some(VersionChoice::Latest)),
            Some((subject, number)) if is_number(number) => {
                let number = number.parse().ok().filter(|it| *it > 0);
                (subject, Some(VersionChoice::Number(number.ok_or("versions count from 1")?)))
            }
            _ => (text, None),
        };
        match subject {
            "" => Err("the subject is empty".to_owned()),
            subject => Ok(SubjectVersion { subject: subject.to_owned(), version }),
        }
    }

    /// The named version, or else the latest.
    pub async fn fetch(
        &self,
        registry: &RegistryClient,
        deleted: bool,
    ) -> anyhow::Result<Registered> {
        let found =
            registry.version(&self.subject, self.version.unwrap_or(VersionChoice::Latest), deleted);
        found.await.map_err(explain).with_context(|| format!("cannot read subject {self}"))
    }

    /// The schema and its version, for an option that takes a file or a subject.
    pub async fn load(
        &self,
        registry: Option<&RegistryClient>,
    ) -> anyhow::Result<(Schema, Registered)> {
        let registry =
            registry.ok_or_else(|| no_registry(&format!("{self} is no file, and a subject")))?;
        let found =
            self.fetch(registry, false).await.map_err(|error| match self.is_like_file() {
                true => error.context(format!("there is no file {self}")),
                false => error,
            })?;
        Ok((registry.parse(&found.subject, &found.definition).await.map_err(explain)?, found))
    }

    fn is_like_file(&self) -> bool {
        [".json", ".proto"].iter().any(|it| self.subject.ends_with(it))
    }
}

impl fmt::Display for SubjectVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.subject)?;
        self.version.map_or(Ok(()), |version| write!(f, ":{version}"))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileOrSubject {
    File(PathBuf),
    Subject(SubjectVersion),
}

impl FileOrSubject {
    /// A file wins. Subjects are often named like `.proto` files, but not like these paths.
    pub fn parse(text: &str) -> Result<FileOrSubject, String> {
        let is_path = text.starts_with(['.', '/']) || text.ends_with(".avsc");
        match is_path || Path::new(text).metadata().is_ok_and(|it| !it.is_dir()) {
            true => Ok(FileOrSubject::File(text.into())),
            false => SubjectVersion::parse(text).map(FileOrSubject::Subject),
        }
    }
}

/// `--reference NAME=SOURCE`
#[derive(Clone, Debug)]
pub struct NamedSource {
    name: String,
    source: FileOrSubject,
}

impl NamedSource {
    /// The source is a file or a subject.
    pub fn parse(text: &str) -> Result<NamedSource, String> {
        NamedSource::with(text, FileOrSubject::parse)
    }

    /// The source is a subject.
    pub fn parse_subject(text: &str) -> Result<NamedSource, String> {
        NamedSource::with(text, |source| SubjectVersion::parse(source).map(FileOrSubject::Subject))
    }

    /// A registry looks for the references of `subject` in its context.
    pub fn in_context_of(&self, subject: &str) -> NamedSource {
        let mut named = self.clone();
        if let FileOrSubject::Subject(it) = &mut named.source
            && !it.subject.starts_with(":.")
        {
            it.subject.insert_str(0, klog_registry::context_of(subject));
        }
        named
    }

    fn with(
        text: &str,
        parse: fn(&str) -> Result<FileOrSubject, String>,
    ) -> Result<NamedSource, String> {
        let parts = text.split_once('=').filter(|(name, _)| !name.is_empty());
        let (name, source) = parts.ok_or("the name in the schema and a = come first")?;
        Ok(NamedSource { name: name.to_owned(), source: parse(source)? })
    }
}

/// A valid schema from a file.
pub struct SchemaFile {
    pub schema: Schema,
    definition: Definition,
    /// Whether a reference is a file too.
    has_local_references: bool,
}

impl SchemaFile {
    /// Reads only the files that the command line names. Each reference follows those that it
    /// refers to.
    ///
    /// # Errors
    /// A file or a subject cannot be read, or the schema is invalid.
    pub async fn load(
        path: &Path,
        format: Option<Format>,
        references: &[NamedSource],
        registry: Option<&RegistryClient>,
    ) -> anyhow::Result<SchemaFile> {
        let text = read(path)?;
        let schema_type = format.unwrap_or_else(|| format_of(path, &text));
        let mut definition = Definition { schema_type, schema: text, ..Definition::default() };
        let mut local = Vec::new();
        for NamedSource { name, source } in references.iter().cloned() {
            match source {
                FileOrSubject::File(path) => local.push(Import { name, text: read(&path)? }),
                FileOrSubject::Subject(named) => {
                    let missing = || no_registry(&format!("{named} is no file, and a subject"));
                    let found = named.fetch(registry.ok_or_else(missing)?, false).await?;
                    definition.references.push(Reference {
                        name,
                        subject: named.subject,
                        version: found.version,
                    });
                }
            }
        }
        let mut imports = match registry {
            Some(registry) => {
                registry.imports("", &definition.references).await.map_err(explain)?
            }
            None => Vec::new(),
        };
        let has_local_references = !local.is_empty();
        imports.extend(local);
        let schema =
            Schema::parse(schema_type, &definition.schema, &imports).map_err(
                |error| match &error {
                    InvalidSchema::MissingImport { name } => {
                        let hint = format!("add --reference {}=SUBJECT", klog_base::quoted(name));
                        advise(error, hint)
                    }
                    _ => error.into(),
                },
            );
        let schema =
            schema.with_context(|| format!("cannot use the schema in {}", path.display()))?;
        Ok(SchemaFile { schema, definition, has_local_references })
    }

    /// The schema as a registry takes it.
    ///
    /// # Errors
    /// A reference is a file.
    pub fn definition(&self) -> anyhow::Result<&Definition> {
        if self.has_local_references {
            let hint = "register that file with `klog schemas register`, and name it as NAME=SUBJECT:latest";
            return Err(advise(usage("a registry cannot refer to a file"), hint));
        }
        Ok(&self.definition)
    }
}

pub(super) fn read(path: &Path) -> anyhow::Result<String> {
    let read = || -> anyhow::Result<String> {
        let mut bytes = Vec::new();
        // UTF-16 has two bytes for each one of the limit.
        let most = 2 * MAX_SCHEMA_BYTES + 2;
        std::fs::File::open(path)?.take(most as u64 + 1).read_to_end(&mut bytes)?;
        anyhow::ensure!(bytes.len() <= most, InvalidSchema::TooLarge);
        let text = decode_text(&bytes)?.replace("\r\n", "\n").replace('\r', "\n");
        anyhow::ensure!(!text.trim().is_empty(), "the file is empty");
        Ok(text)
    };
    read().with_context(|| format!("cannot read {}", path.display()))
}

/// By the file's extension, or else by its content.
fn format_of(path: &Path, text: &str) -> Format {
    let text = &klog_schema::json::without_comments(text);
    let is_json_type = |name: &str| {
        ["object", "array", "string", "number", "integer", "boolean", "null"].contains(&name)
    };
    match path.extension().map(|it| it.to_ascii_lowercase()).as_ref().and_then(|it| it.to_str()) {
        Some("avsc") => Format::Avro,
        Some("proto") => Format::Protobuf,
        _ if !text.trim_start().starts_with(['{', '[', '"']) => Format::Protobuf,
        _ => match serde_json::from_str(text) {
            Ok(Value::Object(keys)) => match keys.get("type").and_then(Value::as_str) {
                Some(name) if !is_json_type(name) && !keys.contains_key("$schema") => Format::Avro,
                _ => Format::Json,
            },
            Ok(_) => Format::Avro,
            Err(_) if text.contains("\"fields\"") => Format::Avro,
            Err(_) => Format::Json,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_number_or_latest_is_a_version() {
        let parts = |text| SubjectVersion::parse(text).map(|it| (it.subject, it.version));
        assert_eq!(parts("a:3"), Ok(("a".into(), Some(VersionChoice::Number(3)))));
        assert_eq!(parts(":.east:a"), Ok((":.east:a".into(), None)));
        assert!(parts("a:0").is_err() && parts(":latest").is_err());
    }

    #[test]
    fn content_tells_the_format_of_a_file() {
        let format = |text| format_of(Path::new("schema.json"), text);
        assert_eq!(format(r#"{"type":"record"}"#), Format::Avro);
        assert_eq!(format(r#"{"type":"object"}"#), Format::Json);
        assert_eq!(format("// orders\nsyntax = \"proto3\";"), Format::Protobuf);
    }
}
