//! The loop of a mirror: survey the source, copy to its ends, store the groups, and start again
//! after a transient failure.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use klog_base::{TopicId, TopicName};

use crate::cluster::RefusedGroups;
use crate::error::{Loss, MirrorError};
use crate::job::{MirrorJob, MirrorNote, Side};
use crate::retries::Retries;
use crate::sides::{Access, Source, Target};
use crate::topic::{Groups, Partition, Piece, Positions, Topic};

/// In a mirror that follows, the time between two looks at topics and groups.
const SURVEY_INTERVAL: Duration = Duration::from_secs(2);
/// How long a read waits for new records.
const WAIT: Duration = Duration::from_millis(200);

/// Receives the progress of [`copy`].
pub trait CopyObserver: Send {
    /// The mirror begins to copy `topics` from `positions`.
    fn on_survey(&mut self, topics: &[Topic], positions: &Positions);
    /// The target has accepted a piece.
    fn on_copied(&mut self, piece: PieceCount);
    /// The target has the offsets of `groups`, except those of `refused`.
    fn on_groups(&mut self, groups: &Groups, refused: &RefusedGroups);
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
}

/// Copies each committed record once and in order, from where the target's copy ends. The future
/// may be dropped at any point.
///
/// # Errors
/// The first failure that is not transient, or the last one within the job's time for retries.
pub async fn copy(job: &MirrorJob, observer: &mut dyn CopyObserver) -> Result<(), MirrorError> {
    let retries = Retries::new(job.retry_limit);
    let mut mirror = Mirror { job, observer, retries, target_ids: [].into() };
    while let Err(error) = mirror.attempt().await {
        mirror.retries.on_failure(error).await?;
    }
    Ok(())
}

impl Mirror<'_> {
    async fn attempt(&mut self) -> Result<(), MirrorError> {
        let job = self.job;
        let mut source = Source::open(&job.from, Side::Source)?;
        // A mistyped pattern should neither change the target nor stop a running mirror.
        let (mut topics, mut groups) = source.survey(job).await?;
        job.require_topics(&topics)?;
        let mut target = Target::open(job, &source, Access::Write).await?;
        loop {
            if let Target::Cluster(writer) = &target {
                writer.check_ids(&topics, &self.target_ids, job.reads_cluster()).await?;
            }
            let mut positions = target.prepare(&topics, &*job.on_note).await?;
            if let Target::Cluster(writer) = &target {
                self.target_ids.extend(writer.topic_ids());
            }
            let skipped = check_positions(job, &topics, &mut positions)?;
            target.write(skipped).await?;
            self.copy(&mut source, &mut target, &topics, positions).await?;
            let translated = target.translate_groups(groups);
            let refused = target.store_groups(&translated, &*job.on_note).await?;
            self.observer.on_groups(&translated, &refused);
            self.retries.on_progress();
            if !job.follow {
                note_open_transactions(job, &topics);
                return match refused.0.is_empty() {
                    true => Ok(()),
                    false => Err(MirrorError::GroupsNotMoved(refused)),
                };
            }
            for (group, cause) in refused.0 {
                (job.on_note)(MirrorNote::GroupNotMoved { group, cause });
            }
            (topics, groups) = source.survey(job).await?;
        }
    }

    /// Copies up to the ends of the topics, or in a mirror that follows until the next survey is due.
    async fn copy(
        &mut self,
        source: &mut Source,
        target: &mut Target,
        topics: &[Topic],
        mut positions: Positions,
    ) -> Result<(), MirrorError> {
        let ends: Positions =
            topics.iter().flat_map(Topic::extents).map(|(key, it)| (key, it.end)).collect();
        self.observer.on_survey(topics, &positions);
        let started = Instant::now();
        // The source reads a round while the target writes the one before.
        let (mut waiting, mut handed_over) = (Vec::<Piece>::new(), Vec::new());
        loop {
            if !self.job.follow {
                positions.retain(|partition, at| ends.get(partition).is_some_and(|end| *at < *end));
            } else if started.elapsed() >= SURVEY_INTERVAL {
                positions.clear();
            } else if positions.is_empty() {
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
            positions.extend(read.iter().map(|piece| (piece.partition.clone(), piece.next)));
            waiting = read;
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
    let mut open = extents.filter(|(_, it)| it.end < it.high_watermark);
    if let Some((first, _)) = open.next() {
        (job.on_note)(MirrorNote::OpenTransactions { partitions: 1 + open.count(), first });
    }
}
