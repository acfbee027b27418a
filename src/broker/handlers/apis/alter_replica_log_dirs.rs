//! AlterReplicaLogDirs (key 34), v1 to v2. Begins to move replicas to other log directories of this
//! broker, and answers before they are there; DescribeLogDirs tells the progress. Moving a replica
//! to its own directory ends a move. An unknown directory is error 57, an offline one 56, a cordoned one 39. A
//! partition without a replica here is error 9, and an unknown one error 3; klog remembers their
//! directories.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use bytestring::ByteString;

use crate::authorization::{Access, Checked, Guarded};
use crate::table::ALTER_LOG_DIRS;
use klog_base::{ErrorCode, PartitionIndex, TopicName, TopicPartition};
use klog_connections::Reply;
use klog_dispatch::{Call, Node, blocking_or_panic};
use klog_partition::dir_moves;
use klog_wire::alter_replica_log_dirs::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult, AlterReplicaLogDirsRequest,
    AlterReplicaLogDirsResponse,
};

/// The longest name of a partition. Its folder's name gets a uuid and a suffix meanwhile, and a file
/// name may have 255 bytes.
const MAX_NAME: usize = 255 - ".0123456789abcdef0123456789abcdef-future".len();

pub fn handle(call: Call<AlterReplicaLogDirsRequest>) -> Reply<AlterReplicaLogDirsResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let results = blocking_or_panic(move || move_all(&node, &request)).await;
        AlterReplicaLogDirsResponse { results, ..Default::default() }
    })
}

fn move_all(
    node: &Arc<Node>,
    request: &AlterReplicaLogDirsRequest,
) -> Vec<AlterReplicaLogDirTopicResult> {
    // If a partition is named twice, its last directory counts.
    let mut wanted: BTreeMap<&ByteString, BTreeMap<i32, &ByteString>> = BTreeMap::new();
    for dir in &request.dirs {
        for topic in &dir.topics {
            let partitions = topic.partitions.iter().map(|partition| (*partition, &dir.path));
            wanted.entry(&topic.name).or_default().extend(partitions);
        }
    }
    let topic = |(name, partitions): (&ByteString, BTreeMap<i32, &ByteString>)| {
        let one = |(partition_index, path): (i32, &ByteString)| {
            let begun = move_one(node, name, partition_index, Path::new(&**path));
            let error_code = begun.err().unwrap_or(ErrorCode::None).to_wire();
            AlterReplicaLogDirPartitionResult { partition_index, error_code, ..Default::default() }
        };
        AlterReplicaLogDirTopicResult {
            topic_name: name.clone(),
            partitions: partitions.into_iter().map(one).collect(),
            ..Default::default()
        }
    };
    wanted.into_iter().map(topic).collect()
}

fn move_one(node: &Arc<Node>, topic: &str, index: i32, path: &Path) -> Result<(), ErrorCode> {
    let topic = TopicName::new(topic).map_err(|_| ErrorCode::UnknownTopicOrPartition)?;
    let partition = PartitionIndex::from_wire(index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let id = TopicPartition { topic, partition };
    if id.to_string().len() > MAX_NAME {
        return Err(ErrorCode::InvalidTopicException);
    }
    let is_unopened =
        |dir: &std::path::PathBuf| std::path::absolute(dir).is_ok_and(|it| it == path);
    let to = match node.partitions.dir_at(path) {
        Some((_, dir)) if !dir.is_offline() && node.partitions.is_cordoned(dir) => {
            return Err(ErrorCode::InvalidReplicaAssignment);
        }
        Some((to, dir)) if !dir.is_offline() => to,
        None if !node.unopened_dirs.iter().any(is_unopened) => {
            return Err(ErrorCode::LogDirNotFound);
        }
        _ => return Err(ErrorCode::KafkaStorageError),
    };
    let begun = node.partitions.begin_move(&id, to, node.offline_dirs().is_empty());
    let begun = begun.map_err(|refused| {
        tracing::info!(partition = %id, to = %path.display(), reason = %refused, "did not move a partition to another log directory");
        refused.code()
    })?;
    if let Some((partition, future)) = begun {
        dir_moves::start(&node.storage, partition, future);
    }
    Ok(())
}

impl Guarded for AlterReplicaLogDirsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<AlterReplicaLogDirsResponse> {
        if access.allows_cluster(ALTER_LOG_DIRS) {
            return Checked::Allowed;
        }
        let topics = self.dirs.iter().flat_map(|dir| &dir.topics).map(|topic| {
            let partitions =
                topic.partitions.iter().map(|index| AlterReplicaLogDirPartitionResult {
                    partition_index: *index,
                    error_code: ALTER_LOG_DIRS.error().to_wire(),
                    ..Default::default()
                });
            AlterReplicaLogDirTopicResult {
                topic_name: topic.name.clone(),
                partitions: partitions.collect(),
                ..Default::default()
            }
        });
        let results = topics.collect();
        Checked::Refused(AlterReplicaLogDirsResponse { results, ..Default::default() })
    }
}
