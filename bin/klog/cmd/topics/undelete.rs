//! `klog topics undelete`

use std::time::{Duration, Instant};

use anyhow::anyhow;
use klog_base::{ErrorCode, TopicId, TopicName};
use klog_client::{Admin, DeletedTopic, Trash};
use klog_console::admin_args::{Change, Common, admin};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::output::{Outcome, Row, Rows, count, local_time, note};
use klog_console::values;
use serde::Serialize;

use super::change::TopicChange;

/// The longest wait for the markers of transactions.
const MARKERS: Duration = Duration::from_secs(3);

/// List deleted topics, or bring one back
///
/// A cluster of klog nodes keeps a deleted topic in its trash for `klog.topic.trash.ms`, by default
/// one hour. The topic returns with its records, offsets, configs and groups.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog topics undelete
  klog topics undelete orders")]
pub struct Args {
    /// The topic; without it, klog lists the trash
    #[arg(value_name = "NAME", value_parser = values::topic)]
    name: Option<TopicName>,
    /// The topic's id, if several deleted topics have this name
    #[arg(long, value_name = "ID", value_parser = topic_id, requires = "name", allow_hyphen_values = true)]
    id: Option<TopicId>,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

fn topic_id(text: &str) -> Result<TopicId, &'static str> {
    TopicId::parse(text).ok_or("an id has 22 characters; `klog topics undelete` lists the ids")
}

#[derive(Serialize)]
struct Listed {
    name: String,
    id: String,
    partitions: usize,
    deleted_at: i64,
    expires_at: i64,
}

impl Row for Listed {
    const HEADER: &'static [&'static str] =
        &["name", "id", "partitions", "deleted_at", "expires_at"];
    const NUMBERS: &'static [&'static str] = &["partitions"];

    fn cells(&self) -> Vec<String> {
        let [deleted, expires] = [self.deleted_at, self.expires_at].map(|ms| local_time(Some(ms)));
        vec![self.name.clone(), self.id.clone(), self.partitions.to_string(), deleted, expires]
    }
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let trash = admin.describe_trash().await.map_err(explain)?;
    if let Some(obstacle) = trash.obstacle.as_ref().filter(|_| trash.topics.is_empty()) {
        let error = anyhow!("this cluster keeps no deleted topics: {obstacle}");
        return Err(advise(error, "`klog mirror` restores a topic from a backup"));
    }
    let Some(name) = &args.name else {
        let mut rows = Rows::new(args.common.format);
        for DeletedTopic { name, id, partitions, deleted_at, expires_at, .. } in trash.topics {
            let (name, id) = (name.to_string(), id.to_string());
            rows.push(Listed { name, id, partitions, deleted_at, expires_at })?;
        }
        return rows.finish_or(|| "the trash is empty".to_owned());
    };
    let topic = choose(&trash, name, args.id)?;
    let dry_run = args.change.dry_run;
    admin.undelete_topic(name, topic.id, dry_run).await.map_err(|error| {
        let is_taken = error.code() == Some(ErrorCode::TopicAlreadyExists);
        let error = explain(error).context(format!("cannot bring topic {name} back"));
        match is_taken {
            true => advise(error, "a client may have created it again: stop the clients, and delete the new topic first"),
            false => error,
        }
    })?;
    let what = format!("topic {name} with {}", count(topic.partitions, "partition"));
    let mut outcome = Outcome::new(dry_run, args.common.format);
    let change = TopicChange::new(name, "undelete");
    outcome.done(change, format!("undelete {what}"), format!("undeleted {what}"))?;
    let began = Instant::now();
    // The coordinators write the markers of transactions that have ended meanwhile.
    while !dry_run && has_open_transactions(&admin, topic).await {
        if began.elapsed() > MARKERS {
            note("the topic has open transactions: `klog transactions list` shows them");
            break;
        }
        tokio::time::sleep(MARKERS / 30).await;
    }
    Ok(())
}

fn choose<'a>(
    trash: &'a Trash,
    name: &TopicName,
    id: Option<TopicId>,
) -> anyhow::Result<&'a DeletedTopic> {
    let is_meant = |it: &&DeletedTopic| it.name == *name && id.is_none_or(|id| it.id == id);
    match Vec::from_iter(trash.topics.iter().filter(is_meant)).as_slice() {
        [only] => Ok(only),
        [] => Err(advise(
            anyhow!("topic {name} is not in the trash"),
            "`klog topics undelete` lists the topics that can return",
        )),
        [first, ..] => Err(advise(
            anyhow!("several deleted topics have the name {name}"),
            format!("--id {} selects the oldest; `klog topics undelete` lists all", first.id),
        )),
    }
}

async fn has_open_transactions(admin: &Admin, topic: &DeletedTopic) -> bool {
    let partitions =
        Vec::from_iter((0..topic.partitions as i32).map(|at| (topic.name.clone(), at)));
    let described = admin.describe_producers(&partitions).await.unwrap_or_default();
    let mut producers = described.into_iter().flat_map(|(_, all)| all.unwrap_or_default());
    producers.any(|producer| producer.transaction_start.is_some())
}
