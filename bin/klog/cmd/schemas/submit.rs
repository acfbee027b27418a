//! `klog schemas register` and `klog schemas check`

use std::collections::HashMap;
use std::path::PathBuf;

use anyhow::{Context as _, anyhow, bail};
use clap::builder::{NonEmptyStringValueParser, PossibleValuesParser, TypedValueParser as _};
use klog_base::printable;
use klog_console::admin_args::Change;
use klog_console::exit::advise;
use klog_console::omissions;
use klog_console::output::{ListFormat, Outcome, Stdout};
use klog_console::schemas::{NamedSource, ProtoTree, SchemaFile, SubjectVersion, explain};
use klog_registry::client::RegistryClient;
use klog_registry::{Definition, Reference, context_of};
use klog_schema::{Format, imported_paths};
use serde_json::json;

use super::Common;

/// Register a schema as the next version of a subject
///
/// A subject that has the schema already stays as it is.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog schemas register orders-value order.avsc
  klog schemas register orders-value order.proto --reference money.proto=money:1
  klog schemas register orders-value proto/shop/order.proto -I proto")]
pub struct RegisterArgs {
    /// The subject, usually TOPIC-value or TOPIC-key
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    subject: String,
    #[command(flatten)]
    file: FileArgs,
    /// Give the schema this id; the subject must be in the mode IMPORT
    #[arg(long, value_name = "N", conflicts_with = "proto_path", value_parser = clap::value_parser!(i32).range(1..))]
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
/// Prints the reasons against it. The exit code is 1 if there are any, or if the subject has no
/// version to compare with.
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
    /// Find the imports of a Protobuf file in this directory
    ///
    /// The subject of an imported file is its path in the import. `register` registers these files
    /// first; `check` needs them registered. May be repeated.
    #[arg(short = 'I', long, value_name = "DIR", conflicts_with_all = ["reference", "format_of_file"])]
    proto_path: Vec<PathBuf>,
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
    /// The schema for `subject`. `version_of` gets the subject and the schema of each imported file.
    /// A schema is `None` if one of its imports has no version.
    async fn load(
        &self,
        registry: &RegistryClient,
        subject: &str,
        mut version_of: impl AsyncFnMut(&str, Option<&Definition>) -> anyhow::Result<Option<i32>>,
    ) -> anyhow::Result<Option<Definition>> {
        let context = context_of(subject);
        if self.proto_path.is_empty() {
            let references =
                Vec::from_iter(self.reference.iter().map(|it| it.in_context_of(subject)));
            let file =
                SchemaFile::load(&self.file, self.format_of_file, &references, Some(registry));
            let mut definition = file.await?.definition()?.clone();
            // Serializers send the references within a context without it.
            for it in definition.references.iter_mut().filter(|it| it.subject.starts_with(context))
            {
                it.subject.drain(..context.len());
            }
            return Ok(Some(definition));
        }
        let (tree, mut versions) = (ProtoTree::load(&self.file, &self.proto_path)?, HashMap::new());
        for import in tree.imports {
            let definition = with_references(import.text, &versions)?;
            let version =
                version_of(&format!("{context}{}", import.name), definition.as_ref()).await?;
            versions.extend(version.map(|version| (import.name, version)));
        }
        with_references(tree.text, &versions)
    }
}

fn with_references(
    schema: String,
    versions: &HashMap<String, i32>,
) -> anyhow::Result<Option<Definition>> {
    let reference = |name: String| {
        Some(Reference { version: *versions.get(&name)?, subject: name.clone(), name })
    };
    let references: Option<_> = imported_paths(&schema)?.into_iter().map(reference).collect();
    Ok(references.map(|references| Definition {
        schema_type: Format::Protobuf,
        references,
        schema,
        ..Definition::default()
    }))
}

pub async fn register(args: RegisterArgs) -> anyhow::Result<()> {
    let registry = args.common.registry()?;
    let one = async |subject: &str, it: Option<&Definition>| {
        register_one(&registry, &args, subject, it).await
    };
    let definition = args.file.load(&registry, &args.subject, &one).await?;
    one(&args.subject, definition.as_ref()).await.map(drop)
}

/// Returns the version, unless a dry run has left it out.
async fn register_one(
    registry: &RegistryClient,
    args: &RegisterArgs,
    subject: &str,
    definition: Option<&Definition>,
) -> anyhow::Result<Option<i32>> {
    let (mut outcome, normalize) =
        (Outcome::new(args.change.dry_run, args.common.format), args.file.normalize);
    let failed = || match subject == args.subject {
        true => format!("cannot register {} as {subject}", args.file.file.display()),
        false => format!("cannot register the import {subject}"),
    };
    let Some(definition) = definition else {
        anyhow::ensure!(
            args.change.dry_run,
            "{}: the registry does not find its imports",
            failed()
        );
        match registry.versions(subject, false).await {
            Err(error) if error.status() == Some(404) => {}
            Err(error) => return Err(explain(error).context(failed())),
            Ok(_) => {
                bail!("cannot check {subject} before its new or changed imports are registered")
            }
        }
        let line = json!({ "subject": subject, "version": null, "id": null, "new": true });
        let would = format!("register a new version of {subject}");
        return outcome.done(line, would, String::new()).map(|()| None);
    };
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
    outcome.done(line, would, did).map(|()| version)
}

pub async fn check(args: CheckArgs) -> anyhow::Result<()> {
    let (registry, SubjectVersion { subject, version }) = (args.common.registry()?, &args.subject);
    let version_of = async |import: &str, it: Option<&Definition>| {
        let missing =
            || format!("the import {import} is new or has changed; check and register it first");
        let found = registry.look_up(import, it.with_context(missing)?, args.file.normalize).await;
        Ok(Some(found.map_err(explain)?.with_context(missing)?.version))
    };
    let definition = args.file.load(&registry, subject, version_of).await?;
    let definition = definition.context("an import is not registered")?;
    let reasons = registry.check(subject, *version, &definition, args.file.normalize);
    let reasons = reasons.await.map_err(explain)?;
    // A misspelt subject would pass every check.
    if reasons.is_empty()
        && registry.versions(subject, false).await.is_err_and(|it| it.status() == Some(404))
    {
        let error = anyhow!("nothing was checked: subject {subject:?} has no versions");
        omissions::add(advise(
            error,
            "`klog schemas list` shows all subjects; `klog schemas register --dry-run` also accepts a new one",
        ));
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
    anyhow::ensure!(reasons.is_empty(), "{path} is not compatible with {named}");
    Ok(())
}
