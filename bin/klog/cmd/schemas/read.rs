//! `klog schemas list` and `klog schemas get`

use std::io::IsTerminal as _;

use anyhow::Context as _;
use clap::builder::NonEmptyStringValueParser;
use klog_base::printable;
use klog_console::output::{ListFormat, Row, Rows, Stdout, or_dash};
use klog_console::schemas::{SubjectVersion, explain};
use klog_query::indented;
use klog_registry::Reference;
use klog_registry::client::{Registered, RegistryClient, RegistryError, VersionChoice};
use klog_schema::Format;
use klog_schema::framing::SchemaId;
use serde::Serialize;

use super::Common;

/// List the subjects, or the versions of one subject
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog schemas list
  klog schemas list orders-value --deleted")]
pub struct ListArgs {
    /// List the versions of this subject
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    subject: Option<String>,
    /// Also list what is soft-deleted
    #[arg(long)]
    deleted: bool,
    #[command(flatten)]
    common: Common,
}

/// Print a schema
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog schemas get orders-value:2 > order.avsc
  klog schemas get --id 17 --format json")]
pub struct GetArgs {
    /// The subject; without a version, its latest one
    #[arg(value_name = "SUBJECT[:VERSION]", value_parser = SubjectVersion::parse, required_unless_present = "id")]
    subject: Option<SubjectVersion>,
    /// The id or GUID that records carry
    #[arg(long, value_parser = schema_id, conflicts_with_all = ["subject", "deleted"])]
    id: Option<SchemaId>,
    /// Also find a soft-deleted version
    #[arg(long)]
    deleted: bool,
    #[command(flatten)]
    common: Common,
}

fn schema_id(text: &str) -> Result<SchemaId, &'static str> {
    let guid = |_| text.parse().map(SchemaId::Guid);
    text.parse().map(SchemaId::Number).or_else(guid).map_err(|_| "must be a number or a GUID")
}

#[derive(Serialize)]
struct Listed {
    subject: String,
    version: i32,
    id: i32,
    r#type: Format,
    references: Vec<Reference>,
}

impl Row for Listed {
    const HEADER: &'static [&'static str] = &["subject", "version", "id", "type", "references"];
    const NUMBERS: &'static [&'static str] = &["version", "id"];
    const WIDE_ONLY: &'static [&'static str] = &["references"];

    fn cells(&self) -> Vec<String> {
        let mut cells = self.fields();
        let references = self.references.iter().map(|it| format!("{}:{}", it.subject, it.version));
        cells[3] = self.r#type.to_string();
        cells[4] = or_dash(&references.reduce(|all, next| all + "," + &next));
        cells
    }
}

pub async fn list(args: ListArgs) -> anyhow::Result<()> {
    let found = versions(&args.common.registry()?, &args).await.map_err(explain)?;
    let mut rows = Rows::new(args.common.format);
    for Registered { subject, version, id, definition } in found {
        let (r#type, references) = (definition.schema_type, definition.references);
        rows.push(Listed { subject, version, id, r#type, references })?;
    }
    rows.finish_or(|| "no subjects yet: `klog schemas register SUBJECT FILE` adds one".to_owned())
}

async fn versions(
    registry: &RegistryClient,
    args: &ListArgs,
) -> Result<Vec<Registered>, RegistryError> {
    let wanted: Vec<(String, VersionChoice)> = match &args.subject {
        Some(subject) => {
            let versions = registry.versions(subject, args.deleted).await?.into_iter();
            versions.map(|version| (subject.clone(), VersionChoice::Number(version))).collect()
        }
        None => match registry.latest_versions(args.deleted).await? {
            Some(all) => return Ok(all),
            None => {
                let subjects = registry.subjects(args.deleted).await?.into_iter();
                subjects.map(|subject| (subject, VersionChoice::Latest)).collect()
            }
        },
    };
    let mut found = Vec::new();
    for (subject, version) in wanted {
        match registry.version(&subject, version, args.deleted).await {
            // Another client has deleted it meanwhile.
            Err(error) if error.status() == Some(404) => {}
            version => found.push(version?),
        }
    }
    Ok(found)
}

pub async fn get(args: GetArgs) -> anyhow::Result<()> {
    let registry = args.common.registry()?;
    let (place, id, definition) = match (&args.subject, args.id) {
        (Some(named), _) => {
            let Registered { subject, version, id, definition } =
                named.fetch(&registry, args.deleted).await?;
            (Some((subject, version)), SchemaId::Number(id), definition)
        }
        (None, id) => {
            let id = id.context("clap requires a subject or --id")?;
            let found = registry.definition(id).await.map_err(explain);
            (None, id, found.with_context(|| format!("cannot read schema {id}"))?)
        }
    };
    let mut out = Stdout::of(args.common.format);
    if args.common.format == ListFormat::Json {
        let (subject, version) = place.unzip();
        let id = if let SchemaId::Number(id) = id { Some(id) } else { None };
        let line = serde_json::json!({
            "subject": subject,
            "version": version,
            "id": id,
            "type": definition.schema_type,
            "references": definition.references,
            "schema": definition.schema,
        });
        out.buffer().extend(format!("{line}\n").bytes());
        return out.flush();
    }
    let text = indented(&definition.schema).unwrap_or(definition.schema.into_bytes());
    let is_terminal = std::io::stdout().is_terminal();
    for line in text.trim_ascii_end().split(|byte| *byte == b'\n') {
        out.buffer().extend(if is_terminal { printable(line).into_bytes() } else { line.to_vec() });
        out.buffer().push(b'\n');
    }
    out.flush()
}
