//! Finds the faults of the input before the first record is written, as far as klog can read ahead.

use std::time::Duration;

use anyhow::{Context as _, anyhow};
use klog_client::{Admin, ClientError, NewTopic, ProducerRecord};
use klog_console::exit::advise;
use klog_console::output::{Progress, count};
use klog_console::signals::Signals;
use klog_record::{BatchBuilder, HEADER_LEN};
use memchr::memmem;
use tokio::time::{Instant, timeout_at};

use super::args::Args;
use super::input::Input;
use super::record_reader::RecordReader;
use super::source::Source;

/// How long and how far klog reads ahead in a pipe, for the partitions that the lines name.
const LOOK_AHEAD: Duration = Duration::from_millis(250);
const LOOK_AHEAD_BYTES: usize = 8 << 20;

/// A broker may learn so late of a topic or partitions that were just created.
const METADATA_LAG: Duration = Duration::from_secs(2);
const METADATA_RETRY: Duration = Duration::from_millis(200);

/// The highest partition that the input names, and its first line.
#[derive(Clone, Copy, Default)]
struct HighestPartition {
    partition: i32,
    line: u64,
}

impl HighestPartition {
    fn note(&mut self, line: u64, record: &ProducerRecord) {
        if let Some(partition) = record.partition.filter(|it| *it > self.partition) {
            *self = HighestPartition { partition, line };
        }
    }
}

pub struct Precheck<'a> {
    pub args: &'a Args,
    pub sources: &'a [Source],
    pub admin: Admin,
}

impl Precheck<'_> {
    /// Reads all records of the regular files, and restarts the reader.
    ///
    /// # Errors
    /// At the first line that is no record or is too large, and for a missing partition.
    pub async fn files(
        &self,
        reader: &mut RecordReader<'_>,
        signals: &Signals,
        shown: bool,
    ) -> anyhow::Result<()> {
        // After a pipe, the lines that --skip leaves out are unknown.
        let known = self.sources.iter().take_while(|it| self.args.skip == 0 || it.size().is_some());
        let files = Vec::from_iter(known.filter(|it| it.size().is_some()).cloned());
        if files.is_empty() {
            return Ok(());
        }
        reader.restart(&files);
        let limit = reader.limit().bytes;
        let input = Input::start(&files, reader.framing(), limit, signals);
        let mut input = input.context("cannot read the input")?;
        let progress = Progress::of_files(shown, files.iter().filter_map(Source::size).sum());
        let mut highest = HighestPartition::default();
        while let Some(block) = input.next().await {
            progress.advance_to(block.as_ref().map_or(0, |it| it.size), || "checking".to_owned());
            reader.load(block)?;
            while let Some((line, record)) = reader.next().await? {
                if size_alone(&record) > limit {
                    return Err(reader.too_large(line));
                }
                highest.note(line, &record);
            }
        }
        progress.finish();
        signals.check()?;
        self.partitions(highest, reader).await?;
        reader.restart(self.sources);
        Ok(())
    }

    /// Looks at the start of an input that klog can read only once, and restarts the reader.
    ///
    /// # Errors
    /// For a missing partition. Other faults stop the command when it reaches them.
    pub async fn stream(
        &self,
        reader: &mut RecordReader<'_>,
        input: &mut Input,
    ) -> anyhow::Result<()> {
        if !self.args.keeps_partitions() || reader.places().are_files() {
            return Ok(());
        }
        let first = input.peek().await;
        let mut next = first.filter(|it| memmem::find(&it.bytes, br#""partition""#).is_some());
        let deadline = Instant::now() + LOOK_AHEAD;
        let mut blocks = Vec::new();
        let mut bytes = 0;
        while let Some(block) = next.take() {
            bytes += block.bytes.len();
            blocks.push(block);
            if bytes < LOOK_AHEAD_BYTES {
                next = timeout_at(deadline, input.peek()).await.ok().flatten();
            }
        }
        let mut highest = HighestPartition::default();
        let scan = async {
            for block in blocks {
                reader.load(Ok(block))?;
                while let Some((line, record)) = reader.next().await? {
                    highest.note(line, &record);
                }
            }
            anyhow::Ok(())
        };
        let _ = scan.await;
        self.partitions(highest, reader).await?;
        reader.restart(self.sources);
        Ok(())
    }

    async fn partitions(
        &self,
        highest: HighestPartition,
        reader: &RecordReader<'_>,
    ) -> anyhow::Result<()> {
        let HighestPartition { partition, line } = highest;
        if partition == 0 || !self.args.keeps_partitions() {
            return Ok(());
        }
        let deadline = Instant::now() + METADATA_LAG;
        while let Some(lack) = self.lack_of(partition).await {
            if Instant::now() >= deadline {
                let place = reader.places().name(line);
                let error = anyhow!("{place} is for partition {partition}, but {lack}");
                return Err(advise(error, partitions_hint(self.args)));
            }
            tokio::time::sleep(METADATA_RETRY).await;
        }
        Ok(())
    }

    /// Why the topic lacks the partition. `None` also if klog cannot tell: the producer then finds
    /// out.
    async fn lack_of(&self, partition: i32) -> Option<String> {
        let topic = &self.args.topic;
        let described = self.admin.describe_topics(std::slice::from_ref(topic)).await.ok()?;
        let (verb, partitions) = match described.into_iter().next()?.1 {
            Ok(found) => ("has", found.partitions.len() as u64),
            Err(ClientError::UnknownTopic { .. }) => {
                let checked = self.admin.create_topics(&[NewTopic::new(topic.clone())], true).await;
                let planned = checked.ok()?.into_iter().next()?.1.ok()?;
                ("does not exist, and would get", u64::try_from(planned.partitions).ok()?)
            }
            Err(_) => return None,
        };
        let is_missing = (1..=u64::from(partition.unsigned_abs())).contains(&partitions);
        is_missing.then(|| format!("topic {topic} {verb} {}", count(partitions, "partition")))
    }
}

/// For lines of JSON that name a partition which the topic lacks.
pub fn partitions_hint(args: &Args) -> String {
    let topic = &args.topic;
    format!(
        "--ignore-partition lets klog choose the partitions; to keep them, `klog topics clone SOURCE {topic}` creates a topic with as many, and `klog topics alter {topic} --partitions N` extends one"
    )
}

/// The size of a batch with only this record, as the producer compares it with its limit.
fn size_alone(record: &ProducerRecord) -> usize {
    let headers = record.headers.iter().map(|(name, it)| (name.as_bytes().as_ref(), it.as_deref()));
    HEADER_LEN
        + BatchBuilder::record_size_bound(record.key.as_deref(), record.value.as_deref(), headers)
}
