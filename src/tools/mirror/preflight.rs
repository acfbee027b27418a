//! The checks before a topic's records are copied. A copy and its dry run share them.

use std::ops::Range;
use std::time::Duration;

use crate::error::{Loss, MirrorError};
use crate::job::MirrorJob;
use crate::schemas::{SchemaFault, Schemas};
use crate::skipped::Skipped;
use crate::source::Source;
use crate::target::Target;
use crate::topic::{Partition, Piece, Positions, ROUND_BYTES, Topic};

/// Each run reads a sample of each topic, also of one without new records.
const SAMPLE_BYTES: usize = 64 << 10;

/// Checks that the source still has the next record of each partition. Returns an empty piece for
/// each loss that the user accepts, so that the target remembers it.
pub(crate) fn check_positions(
    job: &MirrorJob,
    topics: &[Topic],
    positions: &mut Positions,
) -> Result<Vec<Piece>, MirrorError> {
    let mut skipped = Vec::new();
    for (partition, extent) in topics.iter().flat_map(Topic::extents) {
        let Some(position) = positions.get_mut(&partition) else { continue };
        let original = (job.source_name(&partition.0).clone(), partition.1);
        if *position > extent.high_watermark {
            let (end, position) = (extent.high_watermark, *position);
            return Err(MirrorError::SourceTruncated { partition: original, end, position });
        }
        if *position < extent.start {
            let loss = Loss { partition: original, first: *position, last: extent.start - 1 };
            if !job.accept_loss {
                return Err(MirrorError::Loss(loss));
            }
            tracing::warn!("{loss}; skipping them");
            *position = extent.start;
            skipped.push(Piece { partition, batches: Vec::new(), next: extent.start });
        }
    }
    Ok(skipped)
}

/// Reports the topics whose copy begins after records that the job asks for.
pub(crate) fn check_origins(
    job: &MirrorJob,
    topics: &[Topic],
    target: &Target<'_>,
    skipped: &mut Skipped,
) {
    for topic in topics.iter().filter(|_| !job.accept_loss) {
        let gap = topic.extents().find_map(|(partition, extent)| {
            let (first, last) = (extent.from, target.origin(&partition)?.min(extent.end) - 1);
            (first <= last).then_some(MirrorError::BeganLater { partition, first, last })
        });
        if let Some(gap) = gap {
            skipped.add_partial(topic.name.clone(), gap);
        }
    }
}

/// Refuses a topic if the target's retention would delete the first pending records of a partition.
pub(crate) async fn check_retention(
    source: &mut Source<'_>,
    target: &Target<'_>,
    topic: &Topic,
    positions: &Positions,
) -> Result<(), MirrorError> {
    let Some(limits) = target.limits(&topic.name) else { return Ok(()) };
    for (partition, extent) in topic.extents() {
        let most = source.stored_bytes(&partition).unwrap_or(u64::MAX);
        let limit = limits.retention_bytes.filter(|limit| *limit < most);
        let (mut position, mut bytes) = (*positions.get(&partition).unwrap_or(&extent.from), 0);
        let each = if limit.is_some() { ROUND_BYTES } else { SAMPLE_BYTES };
        while (limit.is_some() || limits.retention_ms.is_some() && bytes == 0)
            && let Some(piece) = next_piece(source, &partition, position..extent.end, each).await?
        {
            limits.check_age(&topic.name, &piece.batches)?;
            (position, bytes) = (piece.next, bytes + piece.bytes());
            if let Some(retention_bytes) = limit.filter(|limit| bytes > *limit) {
                return Err(MirrorError::WouldOverflow { partition, retention_bytes });
            }
        }
    }
    Ok(())
}

/// Examines the first records of a topic, which an earlier run may have copied without schemas.
pub(crate) async fn check_schemas(
    source: &mut Source<'_>,
    schemas: &mut Schemas<'_>,
    topic: &Topic,
    positions: &Positions,
) -> Result<(), MirrorError> {
    let Some((partition, extent)) = topic.extents().find(|(_, it)| it.from < it.end) else {
        return Ok(());
    };
    let is_copied = positions.get(&partition).is_some_and(|at| *at > extent.from);
    let examined = match next_piece(source, &partition, extent.from..extent.end, SAMPLE_BYTES).await
    {
        Ok(Some(piece)) => schemas.sample(piece).await,
        Ok(None) => Ok(()),
        Err(error) => Err(error),
    };
    match examined {
        // The user has accepted these losses.
        Err(MirrorError::Folder(_) | MirrorError::Unreadable { .. }) if is_copied => Ok(()),
        Err(MirrorError::Schemas { source, .. })
            if is_copied && matches!(*source, SchemaFault::Unknown(_)) =>
        {
            Ok(())
        }
        other => other,
    }
}

/// The first piece with records in a range of offsets.
async fn next_piece(
    source: &mut Source<'_>,
    partition: &Partition,
    Range { start: mut position, end }: Range<i64>,
    bytes: usize,
) -> Result<Option<Piece>, MirrorError> {
    while position < end {
        let from = [(partition.clone(), position)].into();
        match source.read_up_to(&from, bytes, Duration::from_millis(200)).await?.pop() {
            Some(piece) if piece.batches.is_empty() => position = piece.next,
            Some(piece) => return Ok(Some(piece)),
            None => {}
        }
    }
    Ok(None)
}
