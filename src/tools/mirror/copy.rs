//! The loop of a mirror: survey the source, copy to its ends, store the groups, and start again
//! after a transient failure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use klog_base::{ErrorCode, TopicId, TopicName};

use crate::cluster::RefusedGroups;
use crate::error::{MirrorError, Step};
use crate::job::{MirrorJob, MirrorNote, Side};
use crate::preflight;
use crate::retries::Retries;
use crate::schemas::{Purpose, Schemas};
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
    /// The topics that have passed the checks which read records.
    checked: BTreeSet<TopicName>,
    /// The high watermarks at the first survey: the source had acknowledged the records below.
    acknowledged: Option<Positions>,
    /// The start of the wait for a transaction or a registry.
    waiting_since: Option<Instant>,
}

/// Copies each committed record once and in order, from where the target's copy ends. The future
/// may be dropped at any point.
///
/// # Errors
/// The failures of single topics, after all others are copied. Any other failure that is not
/// transient, or the last one within the job's time for retries.
pub async fn copy(job: &MirrorJob, observer: &mut dyn CopyObserver) -> Result<(), MirrorError> {
    let (retries, (target_ids, skipped, keyless, checked)) =
        (Retries::new(job.retry_limit), Default::default());
    let mut mirror = Mirror {
        job,
        observer,
        retries,
        target_ids,
        skipped,
        keyless,
        checked,
        acknowledged: None,
        waiting_since: None,
    };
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
        source.skip_damage();
        // A mistyped pattern or side should neither change the target nor stop a running mirror.
        let (mut topics, mut groups) = source.survey(&mut self.skipped).await?;
        if job.is_one_cluster()
            && let Target::Cluster(writer) = Target::open(job, &source, Access::Inspect).await?
        {
            writer.check_ids(&topics, &BTreeMap::new(), true).await?;
        }
        source.check_hidden_topics(&topics, &self.skipped).await?;
        let mut target = Target::open(job, &source, Access::Write).await?;
        let mut schemas = Schemas::new(job, Purpose::Copy);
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
            let skipped = preflight::check_positions(job, &topics, &mut positions)?;
            target.write(skipped).await?;
            preflight::check_origins(job, &topics, &target, &mut self.skipped);
            schemas.on_survey(&topics).await?;
            for topic in &topics {
                if !self.checked.contains(&topic.name) {
                    preflight::check_retention(&mut source, &target, topic, &positions).await?;
                    if !schemas.is_settled() {
                        preflight::check_schemas(&mut source, &mut schemas, topic, &positions)
                            .await?;
                    }
                    if !schemas.holds_back(&topic.name) {
                        self.checked.insert(topic.name.clone());
                    }
                }
            }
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
            let mut refused = RefusedGroups::default();
            if job.groups {
                self.remove_deleted_offsets(&source, &mut target, &topics, &translated).await?;
                refused = target.store_groups(&translated, &topics, job).await?;
            }
            self.observer.on_groups(&translated, &refused);
            self.retries.on_progress();
            let mut missing = Vec::from_iter(schemas.outage());
            if self.follows(&topics) {
                for (group, cause) in refused.0 {
                    (job.on_note)(MirrorNote::GroupNotMoved { group, cause });
                }
                self.observer.on_skipped(&Vec::from_iter(self.skipped.failures().chain(&missing)));
            } else {
                missing.extend(self.open_transactions(&topics));
                let waited = self.waiting_since.get_or_insert_with(Instant::now).elapsed();
                if missing.is_empty() || job.retry_limit.is_none_or(|limit| waited >= limit) {
                    if !refused.0.is_empty() {
                        missing.push(MirrorError::GroupsNotMoved(refused));
                    }
                    return if missing.is_empty() {
                        Ok(())
                    } else {
                        Err(MirrorError::Several(missing))
                    };
                }
                tokio::time::sleep(waited.clamp(WAIT, SURVEY_INTERVAL)).await;
            }
            (topics, groups) = source.survey(&mut self.skipped).await?;
        }
    }

    /// A mirror stops following when all its topics have failed.
    fn follows(&self, topics: &[Topic]) -> bool {
        self.job.follow && !(topics.is_empty() && self.skipped.has_topics())
    }

    /// The transactions that hide records from before the start. Later ones do not count: a busy
    /// source always has some.
    fn open_transactions(&mut self, topics: &[Topic]) -> Option<MirrorError> {
        let extents = || topics.iter().flat_map(Topic::extents);
        let ends = self
            .acknowledged
            .get_or_insert_with(|| extents().map(|(key, it)| (key, it.high_watermark)).collect());
        let mut open = extents().filter(|(key, it)| {
            it.unstable() > 0 && ends.get(key).is_some_and(|end| it.end < *end)
        });
        let (first, _) = open.next()?;
        (self.job.on_note)(MirrorNote::OpenTransaction { partition: first.clone() });
        Some(MirrorError::OpenTransactions { partitions: 1 + open.count(), first })
    }

    /// Removes the offsets from a folder that the source has deleted. A cluster keeps them: the
    /// group's consumers may have moved there.
    async fn remove_deleted_offsets(
        &mut self,
        source: &Source<'_>,
        target: &mut Target<'_>,
        topics: &[Topic],
        groups: &Groups,
    ) -> Result<(), MirrorError> {
        let Target::Folder(writer) = target else { return Ok(()) };
        for (group, stored) in writer.offsets_beyond(groups, topics, self.job.reads_cluster())? {
            let Some(current) = source.confirm_offsets(&group, stored.is_share).await? else {
                let denied =
                    MirrorError::OffsetsDenied { group: group.clone(), side: Side::Source };
                self.skipped.add_group(group, denied);
                continue;
            };
            for (partition, committed) in stored.offsets {
                if !current.contains_key(&(self.job.source_name(&partition.0).clone(), partition.1))
                {
                    writer.remove_offset(&group, &partition);
                    let (group, offset) = (group.clone(), committed.offset);
                    (self.job.on_note)(MirrorNote::OffsetRemoved { group, partition, offset });
                }
            }
        }
        Ok(())
    }

    /// Copies up to the ends of the topics, or in a mirror that follows until the next survey is due.
    async fn copy(
        &mut self,
        (source, schemas): (&mut Source<'_>, &mut Schemas<'_>),
        target: &mut Target<'_>,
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
            positions.retain(|(topic, _), _| !schemas.holds_back(topic));
            if !self.job.follow {
                positions.retain(|partition, at| ends.get(partition).is_some_and(|end| *at < *end));
            } else if started.elapsed() >= SURVEY_INTERVAL {
                positions.clear();
            } else if positions.is_empty() && self.follows(topics) {
                tokio::time::sleep(SURVEY_INTERVAL).await;
            }
            let is_idle = waiting.is_empty() && handed_over.is_empty();
            if positions.is_empty() && is_idle {
                return target.flush().await;
            }
            let wait = if is_idle { WAIT } else { Duration::ZERO };
            let counts = waiting.iter().map(PieceCount::of).collect();
            let (mut read, ()) =
                tokio::try_join!(source.read(&positions, wait), target.write(waiting))?;
            for count in std::mem::replace(&mut handed_over, counts) {
                self.observer.on_copied(count);
                self.retries.on_progress();
            }
            schemas.carry(&read).await?;
            read.retain(|piece| !schemas.holds_back(&piece.partition.0));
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
