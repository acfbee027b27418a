//! Works out the changes of a copy, and makes none.

use klog_base::TopicName;

use crate::error::MirrorError;
use crate::job::{MirrorJob, Side};
use crate::preflight;
use crate::retries::Retries;
use crate::schemas::{Purpose, Schemas};
use crate::skipped::Skipped;
use crate::source::Source;
use crate::target::{Access, Target};
use crate::topic::Topic;

/// The work that a copy has left in one topic.
#[derive(Debug)]
pub struct PlannedTopic {
    pub topic: TopicName,
    pub change: PlannedChange,
    pub partitions: usize,
    /// Includes markers, aborted records and the gaps of compaction.
    pub offsets: i64,
    pub groups: usize,
}

/// The change to a topic of the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlannedChange {
    Create,
    AddPartitions,
    Continue,
    None,
}

/// Adds the plan for each selected topic to `planned`.
///
/// # Errors
/// A side cannot be read, or a copy would refuse some topics.
pub async fn plan(job: &MirrorJob, planned: &mut Vec<PlannedTopic>) -> Result<(), MirrorError> {
    let (mut retries, mut skipped) = (Retries::new(job.retry_limit), Skipped::default());
    while let Err(error) = attempt(job, &mut skipped, planned).await {
        if let Err(error) = skipped.add(error)
            && let Err(error) = retries.on_failure(error).await
        {
            return skipped.finish(Err(error));
        }
    }
    skipped.finish(Ok(()))
}

/// Plans the topics that `planned` lacks.
async fn attempt(
    job: &MirrorJob,
    skipped: &mut Skipped,
    planned: &mut Vec<PlannedTopic>,
) -> Result<(), MirrorError> {
    let mut source = Source::open(job, Side::Source)?;
    source.skip_damage();
    let mut target = Target::open(job, &source, Access::Inspect).await?;
    let (topics, groups) = source.survey(skipped).await?;
    source.check_hidden_topics(&topics, skipped).await?;
    if let Target::Cluster(writer) = &target {
        writer.check_ids(&topics, &[].into(), job.reads_cluster()).await?;
    }
    let mut positions = target.prepare(&topics, job).await?;
    preflight::check_positions(job, &topics, &mut positions)?;
    preflight::check_origins(job, &topics, &target, skipped);
    let mut schemas = Schemas::new(job, Purpose::Plan);
    schemas.on_survey(&topics).await?;
    let row = |topic: &Topic| {
        let known = topic.extents().filter(|(key, _)| positions.contains_key(key)).count();
        let left =
            topic.extents().map(|(key, it)| it.end - positions.get(&key).unwrap_or(&it.from));
        let offsets = left.map(|left| left.max(0)).sum();
        let change = match (known, offsets) {
            (0, _) => PlannedChange::Create,
            _ if known < topic.partitions.len() => PlannedChange::AddPartitions,
            (_, 0) => PlannedChange::None,
            _ => PlannedChange::Continue,
        };
        let groups =
            groups.values().filter(|it| it.offsets.keys().any(|(of, _)| *of == topic.name)).count();
        let partitions = topic.partitions.len();
        PlannedTopic { topic: topic.name.clone(), change, partitions, offsets, groups }
    };
    for topic in &topics {
        if planned.iter().all(|row| row.topic != topic.name) {
            preflight::check_retention(&mut source, &target, topic, &positions).await?;
            preflight::check_schemas(&mut source, &mut schemas, topic, &positions).await?;
            planned.extend((!schemas.holds_back(&topic.name)).then(|| row(topic)));
        }
    }
    schemas.outage().map_or(Ok(()), Err)
}
