//! `klog schemas config`

use clap::builder::NonEmptyStringValueParser;
use klog_console::admin_args::Change;
use klog_console::exit::advise;
use klog_console::output::{Outcome, Row, Rows};
use klog_console::schemas::explain;
use klog_registry::client::{RegistryClient, RegistryError};
use klog_registry::{Level, Mode};
use serde::Serialize;
use serde_json::json;

use super::Common;

/// Show or set the compatibility level and the mode
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog schemas config
  klog schemas config orders-value --compatibility FULL_TRANSITIVE")]
pub struct Args {
    /// The subject, or a context as :.NAME: [default: the whole registry]
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    subject: Option<String>,
    /// Set the level: NONE, BACKWARD, FORWARD or FULL
    ///
    /// BACKWARD: a new version reads the records of the latest one. FORWARD: the latest version
    /// reads the records of a new one. FULL: both. With _TRANSITIVE at the end, all versions count.
    #[arg(long, value_name = "LEVEL")]
    compatibility: Option<Level>,
    /// Set the mode: READWRITE, READONLY, READONLY_OVERRIDE or IMPORT
    #[arg(long)]
    mode: Option<Mode>,
    /// Set the mode IMPORT although schemas exist
    #[arg(long, requires = "mode")]
    force: bool,
    /// Let the subject follow the registry's settings again
    #[arg(long, requires = "subject", conflicts_with_all = ["compatibility", "mode"])]
    reset: bool,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize)]
struct Setting {
    setting: &'static str,
    value: Option<String>,
    /// `subject`, `context` or `registry`.
    source: &'static str,
}

impl Row for Setting {
    const HEADER: &'static [&'static str] = &["setting", "value", "source"];
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let (registry, subject) = (args.common.registry()?, args.subject.as_deref());
    if args.compatibility.is_none() && args.mode.is_none() && !args.reset {
        let mut rows = Rows::new(args.common.format);
        let found = settings(&registry, subject).await.map_err(explain)?;
        found.into_iter().try_for_each(|setting| rows.push(setting))?;
        return rows.finish();
    }
    let dry_run = args.change.dry_run;
    let mut outcome = Outcome::new(dry_run, args.common.format);
    let whose = subject.map_or("the registry".to_owned(), |subject| format!("subject {subject}"));
    let mut report = |setting: &str, value: Option<String>| {
        let what =
            format!("the {setting} of {whose} to {}", value.as_deref().unwrap_or("the registry's"));
        let line = json!({ "subject": subject, "setting": setting, "value": value });
        outcome.done(line, format!("set {what}"), format!("set {what}"))
    };
    if let Some(subject) = subject.filter(|_| args.reset) {
        let found = settings(&registry, Some(subject)).await.map_err(explain)?;
        if found.iter().all(|it| it.source == "registry")
            && registry.versions(subject, true).await.is_err_and(|it| it.status() == Some(404))
        {
            let error = anyhow::anyhow!("subject {subject} has neither versions nor settings");
            return Err(advise(error, "`klog schemas list` shows all subjects"));
        }
        if !dry_run {
            registry.reset(subject).await.map_err(explain)?;
        }
        return ["compatibility", "mode"].into_iter().try_for_each(|setting| report(setting, None));
    }
    // A read-only registry refuses a new level, so the level is set while it is writable.
    let locks = matches!(args.mode, Some(Mode::Readonly | Mode::ReadonlyOverride));
    for sets_mode in [!locks, locks] {
        match (sets_mode, args.mode, args.compatibility) {
            (true, Some(mode), _) => {
                if !dry_run {
                    registry.set_mode(subject, mode, args.force).await.map_err(explain)?;
                }
                report("mode", Some(mode.to_string()))?;
            }
            (false, _, Some(level)) => {
                if !dry_run {
                    registry.set_level(subject, level).await.map_err(explain)?;
                }
                report("compatibility", Some(level.to_string()))?;
            }
            _ => {}
        }
    }
    Ok(())
}

async fn settings(
    registry: &RegistryClient,
    subject: Option<&str>,
) -> Result<[Setting; 2], RegistryError> {
    let context = subject.map(klog_registry::context_of).filter(|it| !it.is_empty());
    let named = [("context", context), ("subject", subject.filter(|_| subject != context))];
    let mut found = ["compatibility", "mode"].map(|setting| Setting {
        setting,
        value: None,
        source: "registry",
    });
    for (source, scope) in
        [("registry", None)].into_iter().chain(named.into_iter().filter(|it| it.1.is_some()))
    {
        let values = [registry.level(scope).await?, registry.mode(scope).await?];
        for (setting, value) in found.iter_mut().zip(values).filter(|it| it.1.is_some()) {
            (setting.value, setting.source) = (value, source);
        }
    }
    Ok(found)
}
