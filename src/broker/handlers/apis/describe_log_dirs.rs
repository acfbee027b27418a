//! DescribeLogDirs (key 35), v1 to v5. The log directories with the requested partitions (null:
//! all) and their sizes. A partition that is being moved to a directory is there too, as a future
//! replica with its lag. An offline directory is error 56. v3: a top-level error; v4: the size and
//! free space of the file system; v5: whether the directory is cordoned. klog's own tagged field has
//! the reason why tiered storage does not work. A request with that field gets the recent losses of
//! share groups in the second one.

use std::collections::BTreeMap;
use std::sync::Arc;

use klog_base::{ErrorCode, Order as _};
use klog_connections::Reply;
use klog_dispatch::{Call, Node};
use klog_log::{Log, LogDir};
use klog_partition::{FutureLog, Partition};
use klog_wire::describe_log_dirs::{
    DescribableLogDirTopic, DescribeLogDirsPartition, DescribeLogDirsRequest,
    DescribeLogDirsResponse, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use klog_wire::{Fields as _, UnknownTags};

pub fn handle(call: Call<DescribeLogDirsRequest>) -> Reply<DescribeLogDirsResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let describe = klog_os::blocking(move || {
            let failure = node.tiering.as_ref().and_then(|tiering| tiering.failure());
            let losses = request.unknown_tags.klog().map(|_| share_losses(&node).into());
            DescribeLogDirsResponse {
                results: describe(&node, request.topics.as_deref()),
                unknown_tags: UnknownTags::of_klog(failure.map(Into::into))
                    .with_klog_detail(losses),
                ..Default::default()
            }
        });
        let failed = |_| DescribeLogDirsResponse::failed(ErrorCode::UnknownServerError);
        describe.await.unwrap_or_else(failed)
    })
}

/// Each loss is the text `RECORDS TOPIC GROUP` and the byte 0xff, which UTF-8 never has.
fn share_losses(node: &Node) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (group, topic, records) in node.shares.recent_losses() {
        bytes.extend_from_slice(format!("{records} {topic} {group}").as_bytes());
        bytes.push(0xff);
    }
    bytes
}

fn describe(node: &Node, wanted: Option<&[DescribableLogDirTopic]>) -> Vec<DescribeLogDirsResult> {
    let mut online = node.partitions.online();
    online.retain(|partition| is_wanted(wanted, partition));
    online.order_by(|a, b| a.id.cmp(&b.id));
    let placed: Vec<Placed> = online.into_iter().map(Placed::now).collect();
    node.partitions.dirs().iter().map(|dir| describe_dir(node, dir, &placed)).collect()
}

/// A partition with its log directories at one moment. A move may end while they are described.
struct Placed {
    partition: Arc<Partition>,
    dir: Arc<LogDir>,
    future: Option<Arc<FutureLog>>,
}

impl Placed {
    fn now(partition: Arc<Partition>) -> Placed {
        // In this order: at the end of a move, the directory changes first.
        let future = partition.future.lock().clone();
        let dir = partition.dir().clone();
        Placed { partition, dir, future }
    }
}

fn is_wanted(wanted: Option<&[DescribableLogDirTopic]>, partition: &Partition) -> bool {
    let (topic, index) = (partition.id.topic.as_str(), partition.id.partition.get());
    wanted.is_none_or(|topics| {
        topics.iter().any(|wanted| *wanted.topic == *topic && wanted.partitions.contains(&index))
    })
}

fn describe_dir(node: &Node, dir: &Arc<LogDir>, placed: &[Placed]) -> DescribeLogDirsResult {
    let path = std::path::absolute(dir.folder()).unwrap_or_else(|_| dir.folder().into());
    let log_dir = path.display().to_string().into();
    if dir.is_offline() {
        let error_code = ErrorCode::KafkaStorageError.to_wire();
        return DescribeLogDirsResult { error_code, log_dir, ..Default::default() };
    }
    let mut topics: BTreeMap<&str, Vec<DescribeLogDirsPartition>> = BTreeMap::new();
    for Placed { partition, dir: current, future } in placed {
        let future = future.as_ref().filter(|future| Arc::ptr_eq(&future.dir, dir));
        let described = match future {
            _ if Arc::ptr_eq(current, dir) => Some(DescribeLogDirsPartition {
                partition_size: signed(partition.log().size_bytes()),
                ..Default::default()
            }),
            Some(future) => Some(describe_future(partition, future)),
            None => None,
        };
        let partition_index = partition.id.partition.get();
        let described = described.map(|it| DescribeLogDirsPartition { partition_index, ..it });
        if let Some(described) = described {
            topics.entry(partition.id.topic.as_str()).or_default().push(described);
        }
    }
    let topics = topics.into_iter().map(|(name, partitions)| DescribeLogDirsTopic {
        name: name.into(),
        partitions,
        ..Default::default()
    });
    let space = node.os.disk.space(dir.folder()).ok();
    DescribeLogDirsResult {
        log_dir,
        topics: topics.collect(),
        total_bytes: space.map_or(-1, |space| signed(space.total_bytes)),
        usable_bytes: space.map_or(-1, |space| signed(space.usable_bytes)),
        is_cordoned: node.partitions.is_cordoned(dir),
        ..Default::default()
    }
}

/// The copy of a partition that is being moved. If the move has just ended, the copy is described
/// once more: a client would take its absence for a failure.
fn describe_future(partition: &Partition, future: &FutureLog) -> DescribeLogDirsPartition {
    let state = |log: &Log| (log.size_bytes(), log.end());
    let (size, end) = future.with_log(|log| state(log)).unwrap_or_else(|| state(&partition.log()));
    DescribeLogDirsPartition {
        partition_size: signed(size),
        offset_lag: (partition.log().end().get() - end.get()).max(0),
        is_future_key: true,
        ..Default::default()
    }
}

fn signed(bytes: u64) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}
