//! ShareFetch (key 78), v1 and v2. Applies acknowledgements, and then waits until the member has
//! acquired a record: `min_bytes` has no effect. v2: exact limits (KIP-1206), and renewal of locks
//! (KIP-1222). A request with klog's own tagged field gets the number of lost records in that of a
//! partition.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::time::{Instant, sleep_until};

use super::common::share_session::{CLOSE, MemberCall, PartitionId, Storing};
use crate::authorization::{Access, Checked, Guarded};
use crate::table::SHARE_GROUP;
use klog_base::{ErrorCode, Order as _, group_by_topic, millis};
use klog_connections::{Reply, RequestQuota};
use klog_coordinator::{Fetched, SessionFetch};
use klog_dispatch::Call;
use klog_os::steady_ms;
use klog_partition::Waiter;
use klog_share::Demand;
use klog_wire::share_fetch::{
    AcquiredRecords, NodeEndpoint, PartitionData, ShareFetchRequest, ShareFetchResponse,
    ShareFetchableTopicResponse,
};
use klog_wire::{Fields, Records, UnknownTags};

/// The acquire mode with exact limits.
const RECORD_LIMIT: i8 = 1;

pub fn handle(call: Call<ShareFetchRequest>) -> Reply<ShareFetchResponse> {
    let (member, storing) = match begin(&call) {
        Ok(begun) => begun,
        Err(code) => return Reply::ready(ShareFetchResponse::failed(code)),
    };
    let Call { request, quota, .. } = call;
    Reply::later(async move {
        let fetched = fetch(&member, &request, quota.as_deref()).await;
        respond(member, fetched, storing).await
    })
}

/// Changes the session, and applies the acknowledgements.
fn begin(
    call: &Call<ShareFetchRequest>,
) -> Result<(MemberCall, Vec<(PartitionId, Storing)>), ErrorCode> {
    let request = &call.request;
    let named = || {
        let topics = request.topics.iter();
        topics.flat_map(|topic| {
            topic.partitions.iter().map(|it| ((topic.topic_id, it.partition_index), it))
        })
    };
    let acknowledged = || named().filter(|(_, it)| !it.acknowledgement_batches.is_empty());
    let (epoch, limits) = (
        request.share_session_epoch,
        [request.max_bytes, request.min_bytes, request.max_records, request.max_wait_ms],
    );
    if epoch == 0 && acknowledged().next().is_some() || request.is_renew_ack && limits != [0; 4] {
        return Err(ErrorCode::InvalidRequest);
    }
    let forgotten = request.forgotten_topics_data.iter();
    let changes = SessionFetch {
        added: named().map(|(id, _)| id).collect(),
        forgotten: forgotten
            .flat_map(|it| it.partitions.iter().map(|at| (it.topic_id, *at)))
            .collect(),
    };
    let member =
        MemberCall::new(call, [&request.group_id, &request.member_id], epoch, Some(changes))?;
    let storing = acknowledged().map(|(id, partition)| {
        let batches = partition.acknowledgement_batches.iter();
        let batches = batches.map(|it| (it.first_offset, it.last_offset, &*it.acknowledge_types));
        (id, member.acknowledge(id, batches, request.is_renew_ack))
    });
    let storing = storing.collect();
    if epoch == CLOSE {
        member.close(false);
    }
    Ok((member, storing))
}

/// Waits until a partition has records or an error.
async fn fetch(
    member: &MemberCall,
    request: &ShareFetchRequest,
    quota: Option<&RequestQuota>,
) -> Vec<(PartitionId, Result<Fetched, ErrorCode>)> {
    let (node, session, mut found) = (&member.node, &member.session, Vec::new());
    if request.max_records <= 0
        || session.partitions.is_empty()
        || quota.is_some_and(|it| !it.may_fetch(0))
    {
        return found;
    }
    let deadline = Instant::now() + millis(request.max_wait_ms.max(0));
    let most = usize::try_from(request.max_bytes).unwrap_or(0).min(node.config.fetch_max_bytes);
    let (most, mut bytes) = (most.min(quota.map_or(most, RequestQuota::most_fetched)), 0);
    let is_exact = request.share_acquire_mode == RECORD_LIMIT;
    let mut demand =
        Demand { member: session.member.clone(), records: request.max_records.into(), is_exact };
    let partitions = Vec::from_iter(session.partitions.iter().map(|id| member.partition(*id)));
    let all = || Vec::from_iter(0..partitions.len());
    let (mut todo, mut waiter, mut wake_at) = (all(), None::<Arc<Waiter>>, deadline);
    loop {
        for index in todo {
            let fetched = match &partitions[index] {
                Ok(partition) => {
                    if let Some(at) =
                        waiter.as_ref().and_then(|waiter| partition.watch(waiter, index))
                    {
                        wake_at = wake_at.min(Instant::now() + millis((at - steady_ms()).max(1)));
                    }
                    let fetched = partition
                        .fetch(&demand, most.saturating_sub(bytes), &session.is_open)
                        .await;
                    let lost = || request.unknown_tags.klog().map_or(0, |_| partition.take_lost());
                    fetched.map(|fetched| Fetched { lost: lost(), ..fetched })
                }
                Err(code) => Err(*code),
            };
            if let Ok(Fetched { records, acquired, lost }) = &fetched {
                if acquired.is_empty() && *lost == 0 {
                    continue;
                }
                bytes += records.len();
                demand.records -= acquired.iter().map(|it| it.last - it.first + 1).sum::<i64>();
            }
            found.push((session.partitions[index], fetched));
            if demand.records <= 0 || bytes > 0 && bytes >= most {
                break;
            }
        }
        if !found.is_empty() || Instant::now() >= deadline || node.tasks.is_stopping() {
            quota.map(|quota| quota.may_fetch(bytes));
            return found;
        }
        // Most fetches of a busy group find records, and watch nothing.
        let Some(waiter) = &waiter else {
            (todo, waiter) = (all(), Some(Arc::default()));
            continue;
        };
        todo = tokio::select! {
            biased;
            mut woken = waiter.woken() => {
                woken.order();
                woken.dedup();
                woken
            }
            () = sleep_until(wake_at) => {
                wake_at = deadline;
                all()
            }
            () = node.tasks.stopping() => Vec::new(),
        };
    }
}

async fn respond(
    mut member: MemberCall,
    fetched: Vec<(PartitionId, Result<Fetched, ErrorCode>)>,
    storing: Vec<(PartitionId, Storing)>,
) -> ShareFetchResponse {
    let mut all: BTreeMap<PartitionId, PartitionData> = BTreeMap::new();
    for (id, stored) in storing {
        all.entry(id).or_default().acknowledge_error_code =
            stored.await.err().unwrap_or_default().to_wire();
    }
    for (id, fetched) in fetched {
        let data = all.entry(id).or_default();
        data.error_code = fetched.as_ref().err().copied().unwrap_or_default().to_wire();
        let Fetched { records, acquired, lost } = fetched.unwrap_or_default();
        data.unknown_tags =
            UnknownTags::of_klog((lost > 0).then(|| lost.to_be_bytes().to_vec().into()));
        data.records = Some(Records::Bytes(records));
        data.acquired_records.extend(acquired.iter().map(|it| AcquiredRecords {
            first_offset: it.first,
            last_offset: it.last,
            delivery_count: it.deliveries,
            ..Default::default()
        }));
    }
    let partitions = all.into_iter().map(|(id, mut data)| {
        let leader = member.leader(id, &[data.error_code, data.acknowledge_error_code]);
        (data.current_leader.leader_id, data.current_leader.leader_epoch) = leader;
        data.records.get_or_insert_default();
        (id.0, PartitionData { partition_index: id.1, ..data })
    });
    let topic = |(topic_id, partitions)| ShareFetchableTopicResponse {
        topic_id,
        partitions,
        ..Default::default()
    };
    let responses = group_by_topic(partitions).into_iter().map(topic).collect();
    let endpoints = member.hints.endpoints.into_iter().map(|(node_id, it)| NodeEndpoint {
        node_id,
        host: it.host,
        port: it.port.into(),
        rack: it.rack,
        ..Default::default()
    });
    ShareFetchResponse {
        acquisition_lock_timeout_ms: member.session.config.lock_ms,
        responses,
        node_endpoints: endpoints.collect(),
        ..Default::default()
    }
}

impl Guarded for ShareFetchRequest {
    fn authorize(&mut self, access: &Access) -> Checked<ShareFetchResponse> {
        access.require(SHARE_GROUP, self.group_id.as_deref().unwrap_or_default())
    }
}
