//! `klog schemas register` and `klog schemas check`

use std::path::PathBuf;

use anyhow::{Context as _, anyhow, bail};
use clap::builder::{NonEmptyStringValueParser, PossibleValuesParser, TypedValueParser as _};
use klog_registry::client::RegistryClient;
use klog_schema::Format;
use serde_json::json;

use super::Common;
use crate::admin_args::Change;
use crate::output::{ListFormat, Outcome, Stdout};
use crate::schemas::{NamedSource, SchemaFile, SubjectVersion, explain};
use klog_base::printable;

/// Register a schema as the next version of a subject
///
/// A subject that has the schema already stays as it is.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog schemas register orders-value order.avsc
  klog schemas register orders-value order.proto --reference money.proto=money:1")]
pub struct RegisterArgs {
    /// The subject, usually TOPIC-value or TOPIC-key
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    subject: String,
    #[command(flatten)]
    file: FileArgs,
    /// Give the schema this id; the subject must be in the mode IMPORT
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    id: Option<i32>,
    /// With --id: give the schema this version
    #[arg(long, value_name = "N", requires = "id", value_parser = clap::value_parser!(i32).range(1..))]
    as_version: Option<i32>,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

/// Check whether a schema is compatible with a subject
///
/// Prints the reasons against it. The exit code is 1 if there are any.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog schemas check orders-value order.avsc
  klog schemas check orders-value:1 order.avsc --format json")]
pub struct CheckArgs {
    /// The subject; without a version, its level says which versions count
    #[arg(value_name = "SUBJECT[:VERSION]", value_parser = SubjectVersion::parse)]
    subject: SubjectVersion,
    #[command(flatten)]
    file: FileArgs,
    #[command(flatten)]
    common: Common,
}

#[derive(clap::Args, Debug)]
struct FileArgs {
    /// The schema: an .avsc, .proto or .json file
    file: PathBuf,
    /// The language of FILE [default: by its name and content]
    #[arg(long = "type", value_name = "TYPE", ignore_case = true, value_parser = PossibleValuesParser::new(["avro", "protobuf", "json"]).map(format_named))]
    format_of_file: Option<Format>,
    /// Resolve a name in the schema with a version of a subject
    ///
    /// NAME is that of an Avro type, of a Protobuf import or in a $ref. SUBJECT may end with
    /// :VERSION. May be repeated.
    #[arg(long, value_name = "NAME=SUBJECT", value_parser = NamedSource::parse_subject)]
    reference: Vec<NamedSource>,
    /// Let the registry ignore differences in order
    #[arg(long)]
    normalize: bool,
}

fn format_named(name: String) -> Format {
    match name.to_ascii_lowercase().as_str() {
        "protobuf" => Format::Protobuf,
        "json" => Format::Json,
        _ => Format::Avro,
    }
}

impl FileArgs {
    async fn load(&self, registry: &RegistryClient) -> anyhow::Result<SchemaFile> {
        SchemaFile::load(&self.file, self.format_of_file, &self.reference, Some(registry)).await
    }
}

pub async fn register(args: RegisterArgs) -> anyhow::Result<()> {
    let (registry, subject, normalize) =
        (args.common.registry()?, &args.subject, args.file.normalize);
    let file = args.file.load(&registry).await?;
    let definition = file.definition()?;
    let failed = || format!("cannot register {} as {subject}", args.file.file.display());
    let look_up = async || {
        registry.look_up(subject, definition, normalize).await.map_err(explain).with_context(failed)
    };
    let mut found = look_up().await?.filter(|known| args.id.is_none_or(|id| id == known.id));
    let is_new = found.is_none();
    let mut id = found.as_ref().map(|known| known.id).or(args.id);
    if is_new && !args.change.dry_run {
        let registered =
            registry.register(subject, definition, normalize, [args.id, args.as_version]);
        id = Some(registered.await.map_err(explain).with_context(failed)?);
        found = look_up().await?;
    } else if is_new && args.id.is_none() {
        let reasons =
            registry.check(subject, None, definition, normalize).await.map_err(explain)?;
        if !reasons.is_empty() {
            return Err(anyhow!("{}", reasons.join("\n  and ")).context(failed()));
        }
    }
    let version = found.map(|known| known.version);
    let place = match version.zip(id) {
        Some((version, id)) => format!("version {version} of {subject}, with id {id}"),
        None => format!("a new version of {subject}"),
    };
    let (would, did) = match is_new {
        true => (format!("register {place}"), format!("registered {place}")),
        false => (format!("keep {place}"), format!("the schema is already {place}")),
    };
    let line = json!({ "subject": subject, "version": version, "id": id, "new": is_new });
    Outcome::new(args.change.dry_run, args.common.format).done(line, would, did)
}

pub async fn check(args: CheckArgs) -> anyhow::Result<()> {
    let (registry, SubjectVersion { subject, version }) = (args.common.registry()?, &args.subject);
    let file = args.file.load(&registry).await?;
    let reasons = registry.check(subject, *version, file.definition()?, args.file.normalize);
    let reasons = reasons.await.map_err(explain)?;
    // A misspelt subject would pass every check.
    if reasons.is_empty()
        && registry.versions(subject, false).await.is_err_and(|it| it.status() == Some(404))
    {
        tracing::warn!("subject {subject:?} has no versions, so every schema is compatible");
    }
    let (path, named) = (args.file.file.display(), &args.subject);
    let lines = match args.common.format {
        ListFormat::Json => {
            vec![
                json!({ "subject": subject, "compatible": reasons.is_empty(), "reasons": reasons })
                    .to_string(),
            ]
        }
        _ if reasons.is_empty() => vec![format!("{path} is compatible with {named}")],
        _ => reasons.iter().map(|reason| printable(reason.as_bytes())).collect(),
    };
    let mut out = Stdout::of(args.common.format);
    out.buffer().extend((lines.join("\n") + "\n").bytes());
    out.flush()?;
    if !reasons.is_empty() {
        bail!("{path} is not compatible with {named}");
    }
    Ok(())
}
