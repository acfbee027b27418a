//! Replaces damaged segments by the records of other replicas. Other reads of the partition go on
//! meanwhile.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::task::JoinError;

use super::fetcher::fetch_version;
use super::fetchers::Fetchers;
use super::{ClusterContext, PeerError};
use klog_base::{ErrorCode, Offset, Order as _, with_causes};
use klog_image::Topic;
use klog_log::{CopyError, Replacement, SegmentCopy, StorageError};
use klog_os::blocking;
use klog_partition::{DamagedSegment, Partition};
use klog_wire::Records;
use klog_wire::fetch::{FetchPartition, FetchRequest, FetchTopic, ReplicaState};

/// The pause before another attempt.
const PAUSE: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(10);
const FETCH_BYTES: i32 = 8 << 20;
/// How long a replica waits for records, in ms, and how often it is asked for the same ones.
const MAX_WAIT_MS: i32 = 200;
const ATTEMPTS: u32 = 5;
/// A fetch without a session.
const NO_SESSION: i32 = -1;

/// Why a segment was not repaired.
#[derive(Debug, thiserror::Error)]
enum RepairError {
    #[error("no other broker has a replica")]
    Alone,
    #[error("the log has changed")]
    Outdated,
    #[error(transparent)]
    Peer(#[from] PeerError),
    #[error("the other replica answered {0}")]
    Refused(ErrorCode),
    #[error("the other replica has no committed records at offset {0} yet")]
    NotThere(Offset),
    #[error(transparent)]
    Copy(#[from] CopyError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("the broker is stopping")]
    Stopping(#[from] JoinError),
}

/// Repairs segments until the broker stops. Tries again as long as no other replica answers.
pub(crate) async fn run(
    context: Arc<ClusterContext>,
    fetchers: Arc<Fetchers>,
    mut damaged: mpsc::UnboundedReceiver<DamagedSegment>,
) {
    let mut open: Vec<DamagedSegment> = Vec::new();
    loop {
        tokio::select! {
            biased;
            next = damaged.recv() => match next {
                Some(next) => open.push(next),
                None => return,
            },
            () = tokio::time::sleep(PAUSE), if !open.is_empty() => {}
        }
        for segment in std::mem::take(&mut open) {
            let (partition, file) = (&segment.partition, segment.file.display());
            match repair(&context, partition, &segment.file, segment.version).await {
                Ok(()) => {
                    if partition.repaired() {
                        with_record(&context, partition, |topic, at| {
                            context.partitions.report_dir(partition, &topic.partitions[at]);
                        });
                    }
                    fetchers.follow(partition, context.config.replica_fetchers);
                    // The read may have stopped waiting.
                    let _ = segment.repaired.try_send(());
                }
                Err(RepairError::Alone) => {}
                Err(error) => {
                    tracing::debug!(partition = %partition.id, %file, error = %with_causes(&error), "cannot repair a damaged segment; retrying");
                    if partition.is_damaged() {
                        with_record(&context, partition, |topic, at| {
                            context.partitions.give_up(topic, at);
                        });
                    }
                    open.push(segment);
                }
            }
        }
    }
}

async fn repair(
    context: &Arc<ClusterContext>,
    partition: &Arc<Partition>,
    file: &Path,
    version: u32,
) -> Result<(), RepairError> {
    if partition.is_deleted() {
        return Err(RepairError::Alone);
    }
    if partition.log().has_replaced(file, version) {
        return Ok(());
    }
    let others = other_replicas(context, partition);
    if others.is_empty() {
        return Err(RepairError::Alone);
    }
    let (to_copy, path) = (partition.clone(), file.to_owned());
    let copies = blocking(move || to_copy.log().copies_for(&path)).await??;
    if copies.is_empty() {
        // The segment was deleted meanwhile.
        return Ok(());
    }
    for copy in copies {
        let copy = fetch_copy(context, partition, &others, copy).await?;
        let to_replace = partition.clone();
        let replaced = blocking(move || {
            copy.finish()?;
            to_replace.log().replace_damaged(&copy)
        });
        let replaced = replaced.await?.inspect_err(|error| partition.fail(error))?;
        if replaced == Replacement::Outdated {
            return Err(RepairError::Outdated);
        }
    }
    tracing::warn!(partition = %partition.id, file = %file.display(), "a segment was damaged; replaced it by the records of another replica");
    Ok(())
}

/// Passes a partition's topic and number, if the topic still exists.
fn with_record<T>(
    context: &ClusterContext,
    partition: &Partition,
    use_it: impl FnOnce(&Topic, usize) -> T,
) -> Option<T> {
    let image = context.store.image();
    let at = usize::try_from(partition.id.partition.get()).ok()?;
    let topic =
        image.topic_by_id(partition.topic_id).filter(|topic| at < topic.partitions.len())?;
    Some(use_it(topic, at))
}

/// The other brokers with a replica, the leader first.
fn other_replicas(context: &ClusterContext, partition: &Partition) -> Vec<i32> {
    let others = |topic: &Topic, at: usize| {
        let record = &topic.partitions[at];
        let mut others = record.replicas.clone();
        others.retain(|id| *id != context.config.node_id);
        others.order_by_key(|id| (*id != record.leader, !record.isr.contains(id)));
        others
    };
    with_record(context, partition, others).unwrap_or_default()
}

/// Completes the copy from the first replica that has all of the records.
async fn fetch_copy(
    context: &ClusterContext,
    partition: &Arc<Partition>,
    others: &[i32],
    mut copy: SegmentCopy,
) -> Result<SegmentCopy, RepairError> {
    let mut failure = RepairError::Alone;
    for other in others {
        let start = partition.log().start();
        copy = blocking(move || copy.restart(start).map(|()| copy)).await??;
        let mut attempts = 0;
        let fetched = loop {
            let Some(from) = copy.wants() else { return Ok(copy) };
            let records = match fetch(context, partition, *other, from).await {
                Ok(records) => records,
                Err(error) => break error,
            };
            let appended;
            (copy, appended) = blocking(move || {
                let appended = copy.append(&records);
                (copy, appended)
            })
            .await?;
            if let Err(error) = appended {
                break error.into();
            }
            attempts = if copy.wants() == Some(from) { attempts + 1 } else { 0 };
            if attempts == ATTEMPTS {
                break RepairError::NotThere(from);
            }
        };
        failure = fetched;
    }
    Err(failure)
}

/// Fetches committed records, as a consumer would: this broker's progress as a follower is not
/// touched.
async fn fetch(
    context: &ClusterContext,
    partition: &Partition,
    replica: i32,
    from: Offset,
) -> Result<bytes::Bytes, RepairError> {
    let wanted = FetchPartition {
        partition: partition.id.partition.get(),
        fetch_offset: from.get(),
        partition_max_bytes: FETCH_BYTES,
        ..Default::default()
    };
    let topic =
        FetchTopic { topic_id: partition.topic_id, partitions: vec![wanted], ..Default::default() };
    let request = FetchRequest {
        max_wait_ms: MAX_WAIT_MS,
        min_bytes: 1,
        max_bytes: FETCH_BYTES,
        session_epoch: NO_SESSION,
        topics: vec![topic],
        replica_state: ReplicaState { replica_id: -1, ..Default::default() },
        ..Default::default()
    };
    let connection = context.peers.connection(replica).await?;
    let version = fetch_version(&context.store.image());
    let response = connection.call_at(&request, version, TIMEOUT).await.map_err(PeerError::from)?;
    let data = response.responses.into_iter().flat_map(|topic| topic.partitions).next();
    let code = data.as_ref().map_or(response.error_code, |data| data.error_code);
    match ErrorCode::from_wire(code) {
        ErrorCode::None => {}
        code => return Err(RepairError::Refused(code)),
    }
    Ok(data.and_then(|data| data.records).map(Records::into_bytes).unwrap_or_default())
}
