//! `klog consume --share`: takes records as from a queue, and prints them or runs a command for each.

use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::Context as _;
use klog_base::{ErrorCode, TopicName};
use klog_client::{
    Acknowledgement, Admin, Client, ClientError, ConsumeError, OffsetSpec, ShareConfig,
    ShareConsumer, ShareRecord,
};
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;

use super::args::Args;
use super::print::{Printer, view};
use crate::cluster;
use crate::connect::explain;
use crate::exit::{advise, usage};
use crate::signals::Signals;
use crate::values::StartPosition;

/// klog looks for signals and for the end of the queue this often.
const POLL: Duration = Duration::from_millis(250);
/// `EX_TEMPFAIL`.
const TRY_AGAIN: i32 = 75;

pub struct ShareReader {
    admin: Admin,
    consumer: ShareConsumer,
    group: String,
    topics: Vec<TopicName>,
    command: Option<String>,
    /// The records that -n still allows.
    left: u64,
    stops_when_done: bool,
}

impl ShareReader {
    pub async fn start(args: &Args, client: &Client, group: &str) -> anyhow::Result<ShareReader> {
        let (admin, topics) = (Admin::new(client), args.topic_names()?);
        let start = match args.from {
            None | Some(StartPosition::Earliest) => Some(OffsetSpec::Earliest),
            Some(StartPosition::Latest) => Some(OffsetSpec::Latest),
            Some(StartPosition::Stored) => None,
            Some(_) => {
                return Err(usage(
                    "with --share, -o is earliest, latest or stored; `klog groups reset` moves a group",
                ));
            }
        };
        let described = cluster::describe(&admin, &topics).await?;
        if let Some(start) = start {
            let partitions = described.iter().flat_map(|topic| {
                (0..topic.partitions.len() as i32).map(|at| (topic.name.clone(), at, start))
            });
            let begun = admin.begin_share_topics(group, partitions.collect()).await;
            begun.map_err(|it| refused(group, it))?;
        }
        let mut config = ShareConfig::default();
        config.is_limit_exact = args.exec.is_some() || args.max_messages.is_some();
        Ok(ShareReader {
            consumer: ShareConsumer::subscribe(client, group, &topics, config),
            admin,
            group: group.to_owned(),
            topics,
            command: args.exec.clone(),
            left: args.max_messages.unwrap_or(u64::MAX),
            stops_when_done: args.end,
        })
    }

    /// After an error, the records that were not acknowledged return to the group.
    pub async fn run(mut self, printer: &mut Printer, signals: &Signals) -> anyhow::Result<()> {
        let ended = self.take_all(printer, signals).await;
        let closed = self.consumer.close().await;
        ended.and(closed.map_err(explain))
    }

    async fn take_all(&mut self, printer: &mut Printer, signals: &Signals) -> anyhow::Result<()> {
        while self.left > 0 && signals.received().is_none() {
            let most = if self.command.is_some() { 1 } else { ShareConfig::default().max_records };
            self.consumer.set_max_records(most.min(usize::try_from(self.left).unwrap_or(most)));
            let mut records = self.consumer.poll(POLL).await.map_err(|error| match error {
                ConsumeError::Client(error) => refused(&self.group, error),
                other => other.into(),
            })?;
            if records.is_empty() && self.stops_when_done && self.is_done().await? {
                break;
            }
            records.truncate(usize::try_from(self.left).unwrap_or(usize::MAX));
            self.left -= records.len() as u64;
            if let Some(command) = self.command.clone() {
                for record in &records {
                    let outcome = self.execute(&command, record).await?;
                    self.consumer.acknowledge(record, outcome);
                    self.commit().await;
                }
            } else {
                printer.prepare(records.iter().map(|it| &it.record)).await;
                records.iter().try_for_each(|record| printer.print(&view(&record.record)))?;
                printer.finish()?;
                records
                    .iter()
                    .for_each(|record| self.consumer.acknowledge(record, Acknowledgement::Accept));
                self.commit().await;
            }
        }
        Ok(())
    }

    async fn commit(&mut self) {
        if let Err(error) = self.consumer.commit().await {
            tracing::warn!("cannot acknowledge records, so they may come again: {error}");
        }
    }

    /// Whether the group has finished all records of the topics.
    async fn is_done(&self) -> anyhow::Result<bool> {
        let offsets = match self.admin.list_share_offsets(&self.group).await {
            Err(error) if error.retriable() => return Ok(false),
            listed => listed.map_err(explain)?,
        };
        Ok(self.topics.iter().all(|topic| {
            let mut own = offsets.iter().filter(|((name, _), _)| name == topic).peekable();
            own.peek().is_some() && own.all(|(_, offset)| offset.lag == Some(0))
        }))
    }

    /// Runs the command, and renews the record's lock meanwhile.
    async fn execute(
        &mut self,
        command: &str,
        held: &ShareRecord,
    ) -> anyhow::Result<Acknowledgement> {
        let record = &held.record;
        let mut shell = Command::new("sh");
        shell.args(["-c", command]).stdin(Stdio::piped()).env("KLOG_TOPIC", record.topic.as_str());
        shell.env("KLOG_PARTITION", record.partition.to_string());
        shell.env("KLOG_OFFSET", record.offset.to_string());
        shell.env("KLOG_DELIVERIES", held.deliveries.to_string());
        let mut child = shell.spawn().context("cannot start sh")?;
        let ended = async {
            if let Some(mut stdin) = child.stdin.take() {
                // The command need not read its input.
                drop(stdin.write_all(record.value.as_deref().unwrap_or_default()).await);
            }
            child.wait().await
        };
        let (mut ended, pause) =
            (std::pin::pin!(ended), self.consumer.lock_duration().unwrap_or(POLL) / 3);
        loop {
            match tokio::time::timeout(pause, &mut ended).await {
                Ok(status) => return outcome(status?, held),
                Err(_) => self.consumer.acknowledge(held, Acknowledgement::Renew),
            }
            self.commit().await;
        }
    }
}

fn outcome(status: ExitStatus, held: &ShareRecord) -> anyhow::Result<Acknowledgement> {
    let place =
        format!("{}[{}] offset {}", held.record.topic, held.record.partition, held.record.offset);
    Ok(match status.code() {
        Some(0) => Acknowledgement::Accept,
        // A mistyped command must not reject the whole queue.
        Some(126 | 127) => {
            let error = anyhow::anyhow!("the shell cannot run the command of --exec ({status})");
            return Err(advise(error, format!("{place} stays in the queue")));
        }
        // Ctrl-C also ends the command.
        None | Some(TRY_AGAIN) => Acknowledgement::Release,
        Some(_) => {
            tracing::warn!("rejected {place}: {status}");
            Acknowledgement::Reject
        }
    })
}

fn refused(group: &str, error: ClientError) -> anyhow::Error {
    match error.code() {
        Some(ErrorCode::GroupIdNotFound) => advise(
            anyhow::anyhow!("{group} is not a share group"),
            "choose another name, or leave --share out",
        ),
        Some(ErrorCode::UnsupportedVersion) => {
            advise(error, "`klog cluster features --set share.version=2` turns share groups on")
        }
        _ => explain(error),
    }
}
