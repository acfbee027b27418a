//! `klog schemas delete`

use anyhow::Context as _;
use klog_console::admin_args::Destroy;
use klog_console::omissions;
use klog_console::output::Outcome;
use klog_console::schemas::{SubjectVersion, explain};
use klog_registry::client::{RegistryClient, RegistryError};
use serde_json::json;

use super::Common;

/// Delete subjects, or single versions
///
/// A soft delete hides the versions; consumers still decode their records.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog schemas delete orders-value:3
  klog schemas delete orders-key orders-value --permanent --yes")]
pub struct Args {
    /// The subjects; without a version, all of theirs
    #[arg(required = true, value_name = "SUBJECT[:VERSION]", value_parser = SubjectVersion::parse)]
    subjects: Vec<SubjectVersion>,
    /// Delete for good: records with these ids cannot be decoded any more
    #[arg(long)]
    permanent: bool,
    #[command(flatten)]
    destroy: Destroy,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let (registry, dry_run) = (args.common.registry()?, args.destroy.change.dry_run);
    let mut outcome = Outcome::new(dry_run, args.common.format);
    // `latest` becomes a number first, so the question names what is deleted.
    let mut targets = Vec::new();
    for named in &args.subjects {
        match named.fetch(&registry, args.permanent).await {
            Ok(found) if !registry.is_same_subject(&named.subject, &found.subject) => {
                let (alias, meant) =
                    (&named.subject, klog_base::printable(found.subject.as_bytes()));
                omissions::add(anyhow::anyhow!(
                    "cannot delete {alias}: it is an alias, and the registry would delete {meant}"
                ));
            }
            Ok(found) => targets.push((&named.subject, named.version.map(|_| found.version))),
            Err(error) => omissions::add(error),
        }
    }
    let how = if args.permanent { " permanently" } else { "" };
    let name = |(subject, version): &(&String, Option<i32>)| match version {
        Some(version) => format!("version {version} of subject {subject}"),
        None => format!("subject {subject}"),
    };
    if !dry_run && !targets.is_empty() {
        let names = Vec::from_iter(targets.iter().map(name)).join(", ");
        args.destroy
            .confirm(&format!("registry at {}: delete {names}{how}", registry.url()))
            .await?;
    }
    for target @ (subject, version) in &targets {
        let what = name(target) + how;
        if !dry_run {
            let deleted =
                delete(&registry, subject, *version, args.permanent).await.map_err(explain);
            if let Err(error) = deleted.with_context(|| format!("cannot delete {what}")) {
                omissions::add(error);
                continue;
            }
        }
        let line = json!({ "subject": subject, "version": version, "permanent": args.permanent });
        outcome.done(line, format!("delete {what}"), format!("deleted {what}"))?;
    }
    Ok(())
}

/// A registry deletes permanently only what is soft-deleted.
async fn delete(
    registry: &RegistryClient,
    subject: &str,
    version: Option<i32>,
    permanent: bool,
) -> Result<(), RegistryError> {
    match registry.delete(subject, version, false).await {
        Ok(()) | Err(RegistryError::Refused { status: 404, .. }) if permanent => {
            registry.delete(subject, version, true).await
        }
        soft => soft,
    }
}
