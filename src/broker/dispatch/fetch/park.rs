//! Waits for data for a fetch.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;

use tokio::time::Instant;

use super::answer::answer;
use super::prepare::{Preparation, prepare};
use super::read::{NotRead, PartitionRead, find, read};
use super::{
    FetchOptions, FetchedPartition, MANY_PARTITIONS, collect, is_complete, is_unknown, is_urgent,
    watch,
};
use crate::Node;
use klog_connections::Answer;
use klog_os::Deadline;
use klog_partition::FetchPlan;
use klog_wire::fetch::FetchResponse;

const FEW_PARTITIONS: usize = 16;

/// Waits for data. `sizes` has the bytes of each partition, if they are watched since these were
/// read.
pub(crate) async fn park(
    node: Arc<Node>,
    mut plan: FetchPlan,
    mut options: FetchOptions,
    sizes: Option<Vec<usize>>,
) -> Answer<FetchResponse> {
    let changes = plan.changes.get_or_insert_default().clone();
    let mut unreadable = false;
    let mut is_first_look = sizes.is_none();
    let mut indexes = if is_first_look { plan.all() } else { Vec::new() };
    let mut sizes = sizes.unwrap_or_default();
    let mut total: usize = sizes.iter().sum();
    loop {
        sizes.resize(plan.partitions.len(), 0);
        // Reads only the partitions that woke the request: an append to one of many costs little.
        let (mut has_changes, mut is_deleted) = (false, false);
        for index in std::mem::take(&mut indexes) {
            let planned = &mut plan.partitions[index];
            let read = find(&node, &planned.key, &options).map_err(NotRead::from).and_then(|it| {
                watch(planned, &it, &changes, &options);
                read(&node, &it, &planned.position, &options, options.max_bytes, true)
            });
            match read {
                Ok(PartitionRead { data, slice, .. }) => {
                    total = total - std::mem::replace(&mut sizes[index], slice.bytes) + slice.bytes;
                    has_changes |= is_urgent(&data);
                }
                Err(NotRead::Refused(code)) if is_unknown(code) => is_deleted |= !is_first_look,
                Err(_) => has_changes = true,
            }
        }
        is_first_look = false;
        let is_late = Instant::now() >= options.deadline || node.tasks.is_stopping();
        if is_late || has_changes || is_deleted || total >= options.min_bytes {
            let (fetched, first) = collect_all(&node, &mut plan, &options).await;
            if !first.is_empty() && !unreadable {
                unreadable = !prepare(&node, first).await;
                options.is_loaded = true;
                indexes = plan.all();
                continue;
            }
            if is_late || unreadable || is_deleted || is_complete(&fetched, &plan, &options) {
                return answer(&node, &plan, fetched, &options);
            }
        }
        // The connection polls its responses when the node stops.
        let stopping = poll_fn(|_| match node.tasks.is_stopping() {
            true => Poll::Ready(()),
            false => Poll::Pending,
        });
        tokio::select! {
            biased;
            woken_by = changes.woken() => {
                indexes = node.fetch_sessions.add_changed(&mut plan, woken_by);
            }
            () = Deadline::at(options.deadline) => {}
            () = stopping => {}
        }
        // Any record completes such a request, so one read is enough.
        if options.min_bytes <= 1 && !indexes.is_empty() && plan.partitions.len() <= FEW_PARTITIONS
        {
            let (fetched, first) = collect(&node, &mut plan, &options);
            if first.is_empty() && is_complete(&fetched, &plan, &options) {
                return answer(&node, &plan, fetched, &options);
            }
        }
    }
}

/// Like [`collect`], but uses the pool for heavy requests if there are many partitions.
async fn collect_all(
    node: &Arc<Node>,
    plan: &mut FetchPlan,
    options: &FetchOptions,
) -> (Vec<FetchedPartition>, Vec<Preparation>) {
    if plan.partitions.len() <= MANY_PARTITIONS {
        return collect(node, plan, options);
    }
    let (for_all, mut planned, options) = (node.clone(), plan.clone(), options.clone());
    let collect = move || {
        let collected = collect(&for_all, &mut planned, &options);
        (planned, collected)
    };
    let Some((watched, collected)) = node.server.heavy_pool.run(collect).await else {
        return Default::default();
    };
    *plan = watched;
    collected
}
