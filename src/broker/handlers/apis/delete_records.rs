//! DeleteRecords (key 21), v0 to v2. Moves the log start offset of partitions up (KIP-107); offset
//! -1 means the high watermark. Topics with `cleanup.policy=compact` alone get error 44. The new
//! offsets are on disk before the response, and those of tiered topics in the bucket.
//!
//! The response waits until all replicas on running brokers have deleted the records, or for
//! `timeout_ms`. The leader tells followers its log start with each fetch, and their next fetch
//! confirms it.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::authorization::{Access, Checked, Guarded, take_refused};
use crate::table::DELETE_RECORDS;
use klog_base::{ErrorCode, Millis, Offset, millis, with_causes};
use klog_connections::Reply;
use klog_dispatch::{Call, Node, blocking_or_panic, partition_lookup};
use klog_log::ReadError;
use klog_partition::{DeletionReport, Partition, Waiter, WakeOn};
use klog_wire::delete_records::{
    DeleteRecordsPartition, DeleteRecordsPartitionResult, DeleteRecordsRequest,
    DeleteRecordsResponse, DeleteRecordsTopic, DeleteRecordsTopicResult,
};

const HIGH_WATERMARK: i64 = -1;
/// A client that does not wait for followers still waits for the bucket.
const LEAST_REMOTE_TIMEOUT: Duration = Duration::from_secs(5);

/// A partition without the records below `before`. Its followers may still have them.
struct Deleted {
    partition: Arc<Partition>,
    before: Offset,
}

pub fn handle(call: Call<DeleteRecordsRequest>) -> Reply<DeleteRecordsResponse> {
    let Call { node, mut request, .. } = call;
    let timeout = millis(request.timeout_ms);
    let deadline = Instant::now() + timeout;
    Reply::later(async move {
        delete_in_bucket(&node, &mut request).await;
        let on_leader = node.clone();
        let (mut response, deleted) =
            blocking_or_panic(move || delete_all(&on_leader, request)).await;
        if node.cluster.is_some() {
            wait_for_followers(&node, &mut response, &deleted, deadline).await;
        }
        response
    })
}

/// Commits the new starts of tiered partitions, and puts the high watermark in place of -1.
/// [`delete`] refuses a partition for which this has failed.
async fn delete_in_bucket(node: &Node, request: &mut DeleteRecordsRequest) {
    let Some(tiering) = &node.tiering else { return };
    let mut commits = Vec::new();
    for topic in &mut request.topics {
        let logs = node.partitions.topic(&topic.name);
        for wanted in &mut topic.partitions {
            let found = partition_lookup::find_led(
                logs.as_ref(),
                wanted.partition_index,
                ErrorCode::None,
                -1,
            );
            let Some(partition) = found.ok().filter(|it| it.log().is_tiered()) else { continue };
            let end = partition.log().high_watermark();
            if wanted.offset == HIGH_WATERMARK {
                wanted.offset = end.get();
            }
            if let Some(before) = Offset::from_wire(wanted.offset).filter(|before| *before <= end) {
                commits.push(async move { tiering.delete_records(&partition, before).await });
            }
        }
    }
    let timeout = millis(request.timeout_ms).max(LEAST_REMOTE_TIMEOUT);
    let _ = tokio::time::timeout(timeout, futures_util::future::join_all(commits)).await;
}

/// Deletes the records on this broker. Also returns the partition of each result without an error.
fn delete_all(
    node: &Node,
    request: DeleteRecordsRequest,
) -> (DeleteRecordsResponse, Vec<Option<Deleted>>) {
    let mut topics = Vec::with_capacity(request.topics.len());
    let mut all_deleted = Vec::new();
    let mut report = DeletionReport::new("DeleteRecords deleted records");
    for topic in request.topics {
        let logs = node.partitions.topic(&topic.name);
        let one = |wanted: &DeleteRecordsPartition| {
            let unknown = ErrorCode::UnknownTopicOrPartition;
            let partition =
                partition_lookup::find_led(logs.as_ref(), wanted.partition_index, unknown, -1);
            let done = partition.and_then(|partition| {
                let (start, before) = delete(node, &partition, wanted.offset, &mut report)?;
                Ok((start, Deleted { partition, before }))
            });
            let (low_watermark, error_code, deleted) = match done {
                Ok((start, deleted)) => (start.get(), ErrorCode::None, Some(deleted)),
                Err(code) => (-1, code, None),
            };
            all_deleted.push(deleted);
            DeleteRecordsPartitionResult {
                partition_index: wanted.partition_index,
                low_watermark,
                error_code: error_code.to_wire(),
                ..Default::default()
            }
        };
        let partitions = topic.partitions.iter().map(one).collect();
        topics.push(DeleteRecordsTopicResult {
            name: topic.name,
            partitions,
            ..Default::default()
        });
    }
    let mut response = DeleteRecordsResponse { topics, ..Default::default() };
    let mut written = node.partitions.checkpoint();
    let changed = || all_deleted.iter().flatten().map(|it| &it.partition);
    while let Some(full) = changed().find(|it| !written.iter().any(|dir| it.is_in(dir)))
        && full.dir().is_full()
        && full.dir().reserve().shrink_to_delete()
    {
        written = node.partitions.checkpoint();
    }
    let results = response.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
    for (result, deleted) in results.zip(&mut all_deleted) {
        let is_stored = |it: &mut Deleted| written.iter().any(|dir| it.partition.is_in(dir));
        if deleted.take_if(|it| !is_stored(it)).is_some() {
            result.low_watermark = -1;
            result.error_code = ErrorCode::KafkaStorageError.to_wire();
        }
    }
    (response, all_deleted)
}

/// Waits until the followers have deleted the records too. Those that take too long get
/// REQUEST_TIMED_OUT.
async fn wait_for_followers(
    node: &Node,
    response: &mut DeleteRecordsResponse,
    deleted: &[Option<Deleted>],
    deadline: Instant,
) {
    let waiter = Arc::new(Waiter::default());
    // A broker that is fenced no longer counts.
    let mut metadata = node.store.changes();
    let mut results: Vec<&mut DeleteRecordsPartitionResult> =
        response.topics.iter_mut().flat_map(|topic| &mut topic.partitions).collect();
    let mut waiting: Vec<(usize, &Deleted)> =
        deleted.iter().enumerate().filter_map(|(at, it)| Some((at, it.as_ref()?))).collect();
    let mut woken: Vec<usize> = waiting.iter().map(|(at, _)| *at).collect();
    loop {
        // Registers before looking, so that no fetch in between is missed.
        for at in std::mem::take(&mut woken) {
            if let Some(deleted) = &deleted[at] {
                deleted.partition.wait(&waiter, at, WakeOn::FollowerFetch);
            }
        }
        waiting.retain(|(at, deleted)| {
            let (low_watermark, code) = match low_watermark(node, &deleted.partition) {
                Ok(Some(low)) if low >= deleted.before => (low.get(), ErrorCode::None),
                Ok(low) => (low.map_or(-1, Offset::get), ErrorCode::RequestTimedOut),
                Err(code) => (-1, code),
            };
            (results[*at].low_watermark, results[*at].error_code) = (low_watermark, code.to_wire());
            code == ErrorCode::RequestTimedOut
        });
        if waiting.is_empty() || Instant::now() >= deadline || node.tasks.is_stopping() {
            return;
        }
        tokio::select! {
            biased;
            indexes = waiter.woken() => woken = indexes,
            Ok(()) = metadata.changed() => {}
            () = tokio::time::sleep_until(deadline) => {}
            () = node.tasks.stopping() => {}
        }
    }
}

fn low_watermark(node: &Node, partition: &Partition) -> Result<Option<Offset>, ErrorCode> {
    let image = node.image();
    let is_running = |id| image.broker(id).is_some_and(|broker| !broker.fenced);
    let replica = partition.replica();
    if partition.is_deleted() {
        return Err(ErrorCode::UnknownTopicOrPartition);
    }
    let leader = replica.leader().ok_or(ErrorCode::NotLeaderOrFollower)?;
    Ok(leader.low_watermark(replica.log.first_offset(), is_running))
}

/// Returns the new log start, and the offset before which records were to be deleted.
fn delete(
    node: &Node,
    partition: &Partition,
    before: i64,
    report: &mut DeletionReport,
) -> Result<(Offset, Offset), ErrorCode> {
    let mut log = partition.log();
    if partition.is_deleted() {
        return Err(ErrorCode::UnknownTopicOrPartition);
    }
    if log.config().compact && !log.config().delete {
        return Err(ErrorCode::PolicyViolation);
    }
    let before = match before {
        HIGH_WATERMARK => log.high_watermark(),
        given => Offset::from_wire(given).ok_or(ErrorCode::OffsetOutOfRange)?,
    };
    if log.is_tiered() && before <= log.high_watermark() && log.bucket_start() < Some(before) {
        return Err(ErrorCode::KafkaStorageError);
    }
    let failed = |error: ReadError| {
        if error.code() == ErrorCode::KafkaStorageError {
            tracing::error!(partition = %partition.id, error = %with_causes(&error), "cannot delete records");
        }
        error.code()
    };
    let deletion = log.delete_records(before, node.now()).map_err(failed)?;
    if partition.dir().is_full() {
        // Makes room for the checkpoint that stores the new offset.
        log.delete_pending_files(Millis(i64::MAX)).map_err(|error| failed(error.into()))?;
    }
    let start = log.first_offset();
    drop(log);
    // The next response to each follower has the new start.
    partition.wake();
    report.add(&partition.id, &deletion);
    Ok((start, before))
}

impl Guarded for DeleteRecordsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<DeleteRecordsResponse> {
        let refused =
            take_refused(&mut self.topics, |topic| access.check(DELETE_RECORDS, &topic.name));
        let refusal = |(topic, error_code): (DeleteRecordsTopic, i16)| {
            let partitions =
                topic.partitions.iter().map(|partition| DeleteRecordsPartitionResult {
                    partition_index: partition.partition_index,
                    low_watermark: -1,
                    error_code,
                    ..Default::default()
                });
            let partitions = partitions.collect();
            DeleteRecordsTopicResult { name: topic.name, partitions, ..Default::default() }
        };
        Checked::except(refused, refusal, |response| &mut response.topics)
    }
}
