//! `klog export`: prints the file that `klog apply` reads.

use anyhow::anyhow;
use klog_apply::{Export, Omission, Selection, TopicScope, Unreadable};
use klog_client::Admin;
use klog_console::client_args::ClientArgs;
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::logging::{LogArgs, wants_progress};
use klog_console::output::{Stdout, note};
use klog_console::survey::with_spinner;
use klog_console::{admin_args, omissions, values};

/// Print topics, ACLs, quotas and configs as a file for `apply`
///
/// The output is sorted and has no secrets, so it suits version control. It has the configs that
/// are set, not the defaults. If a missing permission hides a part, klog names it and exits with 1.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog export > cluster.yaml
  klog export --topics 'orders.*'
  klog export --profile staging | klog apply --profile production --dry-run")]
pub struct Args {
    /// Only topics whose whole name matches this regular expression, and their ACLs
    ///
    /// The file remembers the pattern: `klog apply --prune` deletes nothing outside of it.
    #[arg(long, value_name = "PATTERN", value_parser = pattern)]
    topics: Option<TopicScope>,
    /// Leave out topics whose whole name matches this regular expression
    ///
    /// The file remembers the pattern. May be given more than once.
    #[arg(long, value_name = "PATTERN", value_parser = pattern)]
    exclude: Vec<TopicScope>,
    /// Write the cluster's id into the file, so that no other cluster accepts it
    #[arg(long)]
    pin: bool,
    /// How to print the result
    #[arg(long, value_enum, default_value = "yaml", display_order = 700)]
    format: Format,
    #[command(flatten)]
    client: ClientArgs,
}

#[derive(clap::ValueEnum, Debug, Clone, Copy)]
enum Format {
    /// For people and version control
    Yaml,
    /// The same as one JSON object
    Json,
}

fn pattern(text: &str) -> Result<TopicScope, String> {
    Ok(TopicScope { text: text.to_owned(), regex: values::whole_name(text)? })
}

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    admin_args::run(log, export(args, wants_progress(log)))
}

async fn export(args: Args, shows_progress: bool) -> anyhow::Result<()> {
    let admin = Admin::new(&admin_args::client(&args.client).await?);
    let selection = Selection { only: args.topics, except: args.exclude, pins: args.pin };
    let reading = Export::read(&admin, &selection);
    let export =
        with_spinner(shows_progress, "reading the cluster", reading).await.map_err(explain)?;
    for omission in &export.omissions {
        match omission {
            Omission::HiddenTopics
            | Omission::HiddenSection { reason: Unreadable::Denied(_), .. } => {
                omissions::add(anyhow!("left out {omission}"));
            }
            Omission::HiddenSection { reason: Unreadable::Absent, .. }
            | Omission::Secret { .. } => {
                note(format!("left out {omission}"));
            }
        }
    }
    if let Some(TopicScope { text, regex }) = &selection.only {
        let topics = admin.list_topics().await.map_err(explain)?;
        if !topics.iter().any(|topic| regex.is_match(&topic.name)) {
            let error = anyhow!("no topic matches {text}");
            omissions::add(advise(error, "`klog topics list` shows the topics"));
        }
    }
    let text = match args.format {
        Format::Yaml => export.yaml(),
        Format::Json => export.json(),
    };
    Stdout::new().print(text)
}
