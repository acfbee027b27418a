//! `klog topics`

mod alter;
mod change;
mod clone;
mod configs;
mod create;
mod delete;
mod describe;
mod list;
mod matching;
mod offsets;
mod recall;
mod restore;
mod trim;
mod undelete;
mod untiering;

use clap::Subcommand;
use klog_base::{ErrorCode, TopicId, TopicName};
use klog_client::{Admin, ClientError, ConfigEntry, ConfigResource, ConfigSource};
use klog_console::connect::explain;

/// List, create, describe, change and delete topics
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog topics create events -p 6 -c retention.ms=86400000
  klog topics list")]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    List(list::Args),
    Create(create::Args),
    Clone(clone::Args),
    Describe(describe::Args),
    Configs(configs::Args),
    Alter(alter::Args),
    Offsets(offsets::Args),
    Trim(trim::Args),
    Delete(delete::Args),
    Undelete(undelete::Args),
    Restore(restore::Args),
    Recall(recall::Args),
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    match args.command {
        Command::List(args) => list::run(args).await,
        Command::Create(args) => create::run(args).await,
        Command::Clone(args) => clone::run(args).await,
        Command::Describe(args) => describe::run(args).await,
        Command::Configs(args) => configs::run(args).await,
        Command::Alter(args) => alter::run(args).await,
        Command::Offsets(args) => offsets::run(args).await,
        Command::Trim(args) => trim::run(args).await,
        Command::Delete(args) => delete::run(args).await,
        Command::Undelete(args) => undelete::run(args).await,
        Command::Restore(args) => restore::run(args).await,
        Command::Recall(args) => recall::run(args).await,
    }
}

/// The id of a topic, if the broker reports one.
fn known_id(id: TopicId) -> Option<String> {
    (!id.is_zero()).then(|| id.to_string())
}

/// The answer to a question about all topics if the cluster lists none.
async fn none_seen(admin: &Admin) -> anyhow::Result<String> {
    if admin.sees_all_topics().await.map_err(explain)? {
        return Ok("no topics yet: `klog topics create NAME` creates one".to_owned());
    }
    let hint = klog_console::connect::Login::current().grant("describe", "topic:TOPIC");
    Ok(format!("no topics that you may see: {hint}"))
}

/// A broker's error about one topic. A missing topic gets the usual hint.
fn explain_topic(topic: &TopicName, error: ClientError) -> anyhow::Error {
    match error.code() {
        Some(ErrorCode::UnknownTopicOrPartition) => {
            explain(ClientError::UnknownTopic { topic: topic.clone() })
        }
        _ => explain(error),
    }
}

/// The configs that topics set themselves.
///
/// # Errors
/// If a topic does not exist, or the user may not see its configs.
async fn own_configs(
    admin: &Admin,
    topics: &[TopicName],
) -> anyhow::Result<Vec<(TopicName, Vec<ConfigEntry>)>> {
    let resource = |topic: &TopicName| ConfigResource::Topic(topic.to_string());
    let resources: Vec<ConfigResource> = topics.iter().map(resource).collect();
    let mut out = Vec::new();
    for (found, configs) in admin.describe_configs(&resources, false).await.map_err(explain)? {
        let Some(topic) = topics.iter().find(|topic| resource(topic) == found) else { continue };
        let mut configs = configs.map_err(|error| explain_topic(topic, error))?;
        configs.retain(|config| config.source == ConfigSource::Topic);
        out.push((topic.clone(), configs));
    }
    Ok(out)
}
