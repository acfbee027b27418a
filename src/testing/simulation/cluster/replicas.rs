//! Reads the replicas on the nodes' drives, and compares them.

use std::collections::BTreeMap;
use std::path::Path;
use std::rc::Rc;

use bytes::Bytes;
use klog_client::{PartitionDescription, TopicName};
use klog_log::file_names::LOG_SUFFIX;
use klog_os::Disk as _;
use klog_record::{Batch, MAX_DECOMPRESSED_BYTES, records, split_batches};

use super::Invariant;
use super::health::{PATIENCE, until_whole};
use super::loads::{COMPACTED, Ledger};
use super::node::Node;
use super::settings::DATA;
use super::state::{Cluster, text, until};
use crate::machine::reached;

/// The segments of a replica, from the newest to the oldest; `None` if the node has no such replica.
fn segments(node: &Node, topic: &str, partition: i32) -> Option<impl Iterator<Item = Bytes>> {
    let folder = Path::new(DATA).join(format!("{topic}-{partition}"));
    let mut drives = node.drives().into_iter();
    let (names, drive) = drives.find_map(|it| Some((it.content.list(&folder).ok()?, it)))?;
    let names = names.into_iter().rev().filter(|entry| entry.name.ends_with(LOG_SUFFIX));
    Some(names.filter_map(move |it| Some(drive.content.read(&folder.join(it.name)).ok()??.into())))
}

/// The number of nodes whose logs reach beyond an offset.
pub(super) fn copies_of(cluster: &Cluster, topic: &str, partition: i32, offset: i64) -> usize {
    let has_record = |node: &&Rc<Node>| {
        let mut segments = segments(node, topic, partition).into_iter().flatten();
        let last = segments.find_map(|it| split_batches(it).map_while(Result::ok).last());
        last.is_some_and(|batch| batch.header().last_offset() >= offset)
    };
    cluster.nodes.iter().filter(has_record).count()
}

/// The batches of a replica by their first offsets.
fn batches(node: &Node, topic: &str, partition: i32) -> Result<BTreeMap<i64, Batch>, String> {
    let failed = |reason: String| format!("{topic}-{partition} on {}: {reason}", node.name());
    let segments = segments(node, topic, partition).ok_or_else(|| failed("no folder".into()))?;
    let checked = segments.flat_map(split_batches).map(|batch| {
        let batch = batch.and_then(|batch| batch.check_crc().map(|()| batch));
        batch.map(|it| (it.header().base_offset, it)).map_err(|error| failed(text(error)))
    });
    checked.collect()
}

/// Whether all batches in the node's logs are intact.
pub(super) fn check_segments(node: &Node) -> Result<(), String> {
    let folders = node.drives().into_iter().flat_map(|it| it.content.list(DATA.as_ref())).flatten();
    let mut logs = folders.filter_map(|folder| klog_log::partition_of(&folder.name));
    logs.try_for_each(|it| batches(node, it.topic.as_str(), it.partition.get()).map(drop))
}

/// The offset of the newest record of each key outside transactions, unless that is a tombstone.
fn newest_values(batches: &BTreeMap<i64, Batch>) -> BTreeMap<Option<Bytes>, i64> {
    let plain = batches.values().filter(|batch| !batch.header().is_transactional());
    let all = plain.filter_map(|batch| records(batch, MAX_DECOMPRESSED_BYTES).ok());
    let mut newest = BTreeMap::new();
    for record in all.flatten().flatten() {
        match record.value {
            Some(_) => newest.insert(record.key, record.offset),
            None => newest.remove(&record.key),
        };
    }
    newest
}

/// Waits until the replicas of an idle cluster have the same ends and high watermarks, and compares
/// their batches.
pub(super) async fn compare(cluster: &Rc<Cluster>) {
    until_whole(cluster).await;
    let client = cluster.client().await;
    let compare_all = async || {
        for topic in client.admin().describe_all_topics().await.map_err(text)? {
            for partition in &topic.partitions {
                compare_batches(cluster, topic.name.as_str(), partition)?;
                compare_watermarks(&client.admin(), &topic.name, partition).await?;
            }
        }
        Ok(())
    };
    until("the replicas agree", PATIENCE, compare_all).await;
}

/// # Errors
/// A difference that may still go away.
fn compare_batches(
    cluster: &Cluster,
    topic: &str,
    description: &PartitionDescription,
) -> Result<(), String> {
    let partition = description.partition;
    let read = |id: &i32| {
        let node = cluster.node_with_id(*id).ok_or_else(|| format!("node {id} does not serve"))?;
        Ok((*id, batches(&node, topic, partition)?))
    };
    let replicas = description.replicas.iter().map(read).collect::<Result<Vec<_>, String>>()?;
    let (first_id, first) = &replicas[0];
    for (id, other) in &replicas[1..] {
        let place = format!("{topic}-{partition} on the nodes {first_id} and {id}");
        // Each replica cleans by itself.
        if [COMPACTED, "__consumer_offsets", "__transaction_state"].contains(&topic) {
            if newest_values(first) != newest_values(other) {
                return Err(format!("{place} has different newest values"));
            }
            continue;
        }
        let is_complete = |it: &Rc<Ledger>| it.name().as_str() == topic && it.is_complete();
        if cluster.ledgers.borrow().iter().any(is_complete) && !first.keys().eq(other.keys()) {
            return Err(format!("{place} has different batches"));
        }
        let starts = first.keys().next().zip(other.keys().next());
        let Some(start) = starts.map(|(one, other)| *one.max(other)) else { continue };
        let mut others = other.range(start..);
        for (offset, batch) in first.range(start..) {
            let (_, same) = others.next().ok_or_else(|| format!("{place} has different ends"))?;
            let detail = || format!("{place} differs at offset {offset}");
            Invariant::ReplicasEqual.check(batch.bytes() == same.bytes(), detail);
        }
        others.next().map_or(Ok(()), |_| Err(format!("{place} has different ends")))?;
        reached("compared replicas");
    }
    Ok(())
}

/// A consumer that reads from a follower gets all records.
async fn compare_watermarks(
    admin: &klog_client::Admin,
    topic: &TopicName,
    description: &PartitionDescription,
) -> Result<(), String> {
    let partition = description.partition;
    let mut first_end = None;
    for id in description.replicas.iter().filter(|_| !topic.as_str().starts_with("__")) {
        let end = admin.end_of_replica(*id, topic, partition).await.map_err(text)?;
        if *first_end.get_or_insert(end) != end {
            return Err(format!("the replicas of {topic}-{partition} have different ends"));
        }
        let start = admin.start_of_replica(*id, topic, partition).await.map_err(text)?;
        if start < end {
            let read = admin.batches_of_replica(*id, topic, partition, end - 1).await;
            let known = read.map_err(text)?.high_watermark;
            if known < end {
                let place = format!("{topic}-{partition} on node {id}");
                return Err(format!("{place} ends at {end}, and has the high watermark {known}"));
            }
        }
    }
    Ok(())
}
