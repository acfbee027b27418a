//! Builds the response to a fetch.

use super::read::PartitionRead;
use super::{FetchOptions, FetchedPartition, is_urgent};
use crate::Node;
use crate::leader_hints::{LeaderEndpoint, LeaderHints};
use klog_base::ErrorCode;
use klog_connections::Answer;
use klog_partition::{FetchPlan, PlannedPartition, ReportedOffsets, Served};
use klog_wire::Records;
use klog_wire::fetch::{FetchResponse, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint};

pub(crate) fn answer(
    node: &Node,
    plan: &FetchPlan,
    fetched: Vec<FetchedPartition>,
    options: &FetchOptions,
) -> Answer<FetchResponse> {
    if let Some(quota) = &options.quota
        && !quota.may_fetch(fetched.iter().map(|fetched| fetched.read.slice.bytes).sum())
    {
        return pausing(node, plan);
    }
    let throttled = fetched.iter().filter(|fetched| fetched.read.is_throttled);
    let throttled_bytes: usize = throttled.map(|fetched| fetched.read.slice.bytes).sum();
    if let Some(cluster) = node.cluster.as_ref().filter(|_| throttled_bytes > 0) {
        cluster.quotas().leader.record(throttled_bytes);
    }
    let mut served = Vec::with_capacity(fetched.len());
    let mut slots = Vec::new();
    let mut responses: Vec<FetchableTopicResponse> = Vec::new();
    let mut hints = LeaderHints::default();
    for FetchedPartition { planned, read } in fetched {
        let PlannedPartition { number, key, last_reported, is_watched, .. } = planned;
        let PartitionRead { mut data, slice, is_settled, .. } = read;
        let offsets = ReportedOffsets {
            high_watermark: data.high_watermark,
            log_start: data.log_start_offset,
        };
        let has_records = slice.bytes > 0;
        let has_changes = has_records
            || data.error_code != 0
            || is_urgent(&data)
            || last_reported != Some(offsets);
        if plan.session_id != 0 {
            // A follower that has to truncate ignores the high watermark of that response.
            let high_watermark = if is_urgent(&data) { -1 } else { offsets.high_watermark };
            let reported = ReportedOffsets { high_watermark, ..offsets };
            served.push(Served { number, reported, has_records, is_settled, is_watched });
        }
        if plan.incremental && !has_changes {
            continue;
        }
        match ErrorCode::from_wire(data.error_code) {
            // Clients of these versions do not know the error code. This one also makes them look
            // for the leader again.
            ErrorCode::KafkaStorageError if options.version <= 5 => {
                data.error_code = ErrorCode::NotLeaderOrFollower.to_wire();
            }
            ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch
                if options.version >= 16 =>
            {
                let topic = (key.topic_id, &*key.topic);
                let known = hints.leader(node, &options.listener, topic, key.partition);
                if let Some((leader_id, leader_epoch)) = known {
                    data.current_leader =
                        LeaderIdAndEpoch { leader_id, leader_epoch, ..Default::default() };
                }
            }
            _ => {}
        }
        if has_records && slice.slices.is_empty() {
            node.tiering.iter().for_each(|tiering| tiering.served(slice.bytes));
        } else if has_records {
            data.records = Some(Records::Slot { index: slots.len(), len: slice.bytes });
            slots.push(slice.slices.into_vec());
        }
        match responses
            .last_mut()
            .filter(|topic| topic.topic == key.topic && topic.topic_id == key.topic_id)
        {
            Some(topic) => topic.partitions.push(data),
            None => responses.push(FetchableTopicResponse {
                topic: key.topic,
                topic_id: key.topic_id,
                partitions: vec![data],
                ..Default::default()
            }),
        }
    }
    if !served.is_empty() {
        node.fetch_sessions.answered(plan.session_id, &served);
    }
    assert!(options.version >= 7 || plan.session_id == 0);
    let response = FetchResponse {
        session_id: plan.session_id,
        responses,
        // Replicas know the addresses of brokers.
        node_endpoints: match options.follower {
            Some(_) => Vec::new(),
            None => hints.endpoints.into_iter().map(node_endpoint).collect(),
        },
        ..Default::default()
    };
    Answer { response, slots }
}

/// The response to a consumer that has to pause first. An empty response cannot begin a session.
fn pausing(node: &Node, plan: &FetchPlan) -> Answer<FetchResponse> {
    let session_id = match plan.incremental {
        true => plan.session_id,
        false => {
            node.fetch_sessions.remove(plan.session_id);
            0
        }
    };
    FetchResponse { session_id, ..Default::default() }.into()
}

fn node_endpoint((node_id, at): (i32, LeaderEndpoint)) -> NodeEndpoint {
    let LeaderEndpoint { host, port, rack } = at;
    NodeEndpoint { node_id, host, port: i32::from(port), rack, ..Default::default() }
}
