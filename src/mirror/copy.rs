//! The loop of a mirror: survey the source, copy to its ends, store the groups, and start again
//! after a transient failure.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use klog_base::{ErrorCode, TopicId, TopicName};

use crate::cluster::RefusedGroups;
use crate::error::{Loss, MirrorError, Step};
use crate::job::{MirrorJob, MirrorNote, Side};
use crate::retries::Retries;
use crate::schemas::Schemas;
use crate::skipped::Skipped;
use crate::source::Source;
use crate::target::{Access, Target};
use crate::topic::{Groups, Partition, Piece, Positions, Topic};

/// In a mirror that follows, the time between two looks at topics and groups.
const SURVEY_INTERVAL: Duration = Duration::from_secs(2);
/// How long a read waits for new records.
const WAIT: Duration = Duration::from_millis(200);

/// Attempts after a refused record, while the brokers learn that its topic is not compacted.
const KEYLESS_ATTEMPTS: u32 = 6;

/// Receives the progress of [`copy`].
pub trait CopyObserver: Send {
    /// The mirror begins to copy `topics` from `positions`.
    fn on_survey(&mut self, topics: &[Topic], positions: &Positions);
    /// The target has accepted a piece.
    fn on_copied(&mut self, piece: PieceCount);
    /// The target has the offsets of `groups`, except those of `refused`.
    fn on_groups(&mut self, groups: &Groups, refused: &RefusedGroups);
    /// A mirror that follows goes on without a topic or a group. Repeated after each survey.
    fn on_skipped(&mut self, failures: &[&MirrorError]);
}

/// The numbers of consecutive batches of a partition.
pub struct PieceCount {
    pub partition: Partition,
    pub records: u64,
    pub bytes: u64,
    /// The next offset to read from the source.
    pub next: i64,
}

impl PieceCount {
    fn of(piece: &Piece) -> PieceCount {
        let (records, bytes) = (piece.records(), piece.bytes());
        PieceCount { partition: piece.partition.clone(), records, bytes, next: piece.next }
    }
}

struct Mirror<'a> {
    job: &'a MirrorJob,
    observer: &'a mut dyn CopyObserver,
    retries: Retries,
    /// The ids of the topics on the target cluster, as this process first saw them.
    target_ids: BTreeMap<TopicName, TopicId>,
    skipped: Skipped,
    /// The topics that have refused a record in this round, and how often.
    keyless: BTreeMap<TopicName, u32>,
}

/// Copies each committed record once and in order, from where the target's copy ends. The future
/// may be dropped at any point.
///
/// # Errors
/// The failures of single topics, after all others are copied. Any other failure that is not
/// transient, or the last one within the job's time for retries.
pub async fn copy(job: &MirrorJob, observer: &mut dyn CopyObserver) -> Result<(), MirrorError> {
    let (retries, (target_ids, skipped, keyless)) =
        (Retries::new(job.retry_limit), Default::default());
    let mut mirror = Mirror { job, observer, retries, target_ids, skipped, keyless };
    let ended = mirror.run().await;
    mirror.skipped.finish(ended)
}

impl Mirror<'_> {
    async fn run(&mut self) -> Result<(), MirrorError> {
        while let Err(mut error) = self.attempt().await {
            if let MirrorError::TopicRefused { step: Step::Produce, topic, source } = &error
                && source.code() == Some(ErrorCode::InvalidRecord)
            {
                let attempts = self.keyless.entry(topic.clone()).or_default();
                *attempts += 1;
                if *attempts <= KEYLESS_ATTEMPTS {
                    error = Step::Produce.retried((**source).clone());
                }
            }
            if let Err(error) = self.skipped.add(error) {
                self.retries.on_failure(error).await?;
            }
        }
        Ok(())
    }

    async fn attempt(&mut self) -> Result<(), MirrorError> {
        let job = self.job;
        let mut source = Source::open(job, Side::Source)?;
        if job.accept_loss {
            source.skip_damage();
        }
        // A mistyped pattern or side should neither change the target nor stop a running mirror.
        let (mut topics, mut groups) = source.survey(&mut self.skipped).await?;
        if job.is_one_cluster()
            && let Target::Cluster(writer) = Target::open(job, &source, Access::Inspect).await?
        {
            writer.check_ids(&topics, &BTreeMap::new(), true).await?;
        }
        source.note_hidden_topics().await;
        let mut target = Target::open(job, &source, Access::Write).await?;
        let mut schemas = Schemas::new(job, Access::Write, &topics);
        loop {
            if let Target::Cluster(writer) = &target {
                writer.check_ids(&topics, &self.target_ids, job.reads_cluster()).await?;
            }
            let mut positions = target.prepare(&topics, job).await?;
            if let Target::Cluster(writer) = &mut target {
                self.target_ids.extend(writer.topic_ids());
                for topic in self.keyless.keys().filter(|topic| !self.skipped.has(topic)) {
                    writer.suspend_compaction(topic, job).await?;
                }
            }
            let skipped = check_positions(job, &topics, &mut positions)?;
            target.write(skipped).await?;
            let copied =
                self.copy((&mut source, &mut schemas), &mut target, &topics, positions).await;
            // The next attempt would copy and count these records again.
            if let (Err(error), Target::Folder(writer)) = (&copied, &mut target)
                && error.topic().is_some()
            {
                writer.commit()?;
            }
            copied?;
            if let Target::Cluster(writer) = &mut target {
                writer.restore_configs().await?;
                self.keyless.clear();
            }
            let translated = target.translate_groups(groups);
            let refused = target.store_groups(&translated, &*job.on_note).await?;
            self.observer.on_groups(&translated, &refused);
            self.retries.on_progress();
            if !job.follow || topics.is_empty() && self.skipped.has_topics() {
                note_open_transactions(job, &topics);
                return match refused.0.is_empty() {
                    true => Ok(()),
                    false => Err(MirrorError::GroupsNotMoved(refused)),
                };
            }
            for (group, cause) in refused.0 {
                (job.on_note)(MirrorNote::GroupNotMoved { group, cause });
            }
            self.observer.on_skipped(&Vec::from_iter(self.skipped.failures()));
            (topics, groups) = source.survey(&mut self.skipped).await?;
        }
    }

    /// Copies up to the ends of the topics, or in a mirror that follows until the next survey is due.
    async fn copy(
        &mut self,
        (source, schemas): (&mut Source<'_>, &mut Schemas<'_>),
        target: &mut Target,
        topics: &[Topic],
        mut positions: Positions,
    ) -> Result<(), MirrorError> {
        let ends: Positions =
            topics.iter().flat_map(Topic::extents).map(|(key, it)| (key, it.end)).collect();
        self.observer.on_survey(topics, &positions);
        let (started, mut bytes) = (Instant::now(), 0);
        // The source reads a round while the target writes the one before.
        let (mut waiting, mut handed_over) = (Vec::<Piece>::new(), Vec::new());
        loop {
            if !self.job.follow {
                positions.retain(|partition, at| ends.get(partition).is_some_and(|end| *at < *end));
            } else if started.elapsed() >= SURVEY_INTERVAL {
                positions.clear();
            } else if positions.is_empty() && !self.skipped.has_topics() {
                tokio::time::sleep(SURVEY_INTERVAL).await;
            }
            let is_idle = waiting.is_empty() && handed_over.is_empty();
            if positions.is_empty() && is_idle {
                return target.flush().await;
            }
            let wait = if is_idle { WAIT } else { Duration::ZERO };
            let counts = waiting.iter().map(PieceCount::of).collect();
            let (read, ()) =
                tokio::try_join!(source.read(&positions, wait), target.write(waiting))?;
            for count in std::mem::replace(&mut handed_over, counts) {
                self.observer.on_copied(count);
                self.retries.on_progress();
            }
            schemas.carry(&read).await?;
            positions.extend(read.iter().map(|piece| (piece.partition.clone(), piece.next)));
            waiting = read;
            if let Some(rate) = self.job.rate.filter(|_| !waiting.is_empty()) {
                // The records arrive before the pause, which a signal may end.
                let counts = Vec::from_iter(waiting.iter().map(PieceCount::of));
                target.write(std::mem::take(&mut waiting)).await?;
                target.flush().await?;
                self.retries.on_progress();
                bytes += counts.iter().map(|it| it.bytes).sum::<u64>();
                counts.into_iter().for_each(|count| self.observer.on_copied(count));
                let due = Duration::from_secs_f64(bytes as f64 / rate as f64);
                tokio::time::sleep(due.saturating_sub(started.elapsed())).await;
            }
        }
    }
}

/// Checks that the source still has the next record of each partition. Returns an empty piece for
/// each loss that the user accepts, so that the target remembers it.
pub fn check_positions(
    job: &MirrorJob,
    topics: &[Topic],
    positions: &mut Positions,
) -> Result<Vec<Piece>, MirrorError> {
    let mut skipped = Vec::new();
    for (partition, extent) in topics.iter().flat_map(Topic::extents) {
        let Some(position) = positions.get_mut(&partition) else { continue };
        if *position > extent.high_watermark {
            let (end, position) = (extent.high_watermark, *position);
            return Err(MirrorError::SourceTruncated { partition, end, position });
        }
        if *position < extent.start {
            let loss =
                Loss { partition: partition.clone(), first: *position, last: extent.start - 1 };
            if !job.accept_loss {
                return Err(MirrorError::Loss(loss));
            }
            tracing::warn!("{loss}; continuing behind them");
            *position = extent.start;
            skipped.push(Piece { partition, batches: Vec::new(), next: extent.start });
        }
    }
    Ok(skipped)
}

fn note_open_transactions(job: &MirrorJob, topics: &[Topic]) {
    let extents = topics.iter().flat_map(Topic::extents);
    let mut open = extents.filter(|(_, it)| it.unstable() > 0);
    if let Some((first, _)) = open.next() {
        (job.on_note)(MirrorNote::OpenTransactions { partitions: 1 + open.count(), first });
    }
}
