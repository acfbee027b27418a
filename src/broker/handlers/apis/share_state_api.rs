//! The APIs of the share coordinator, which only brokers send: Initialize-, Read-, Write- and
//! DeleteShareGroupState, and ReadShareGroupStateSummary (keys 83 to 87). A response waits until the
//! states that it reveals are committed.

use crate::authorization::{Access, Checked, Guarded, count_repetitions};
use crate::table::SHARE_STATE;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_coordinator::{Durable, ShareCoordinator, until_durable};
use klog_dispatch::Call;
use klog_share::{ShareKey, ShareState, StateRange, StateUpdate};
use klog_wire::{
    Fields, Request, delete_share_group_state as delete,
    initialize_share_group_state as initialize, read_share_group_state as read,
    read_share_group_state_summary as summary, write_share_group_state as write,
};

/// A request with a list of topics, each with a list of partitions.
pub trait StateRequest: Request {
    fn serve(self, coordinator: Option<&ShareCoordinator>) -> Reply<Self::Response>;
}

pub fn handle<R: StateRequest>(call: Call<R>) -> Reply<R::Response> {
    let is_on = call.node.groups.has_share_groups();
    call.request.serve(is_on.then_some(&*call.node.share_states.coordinator))
}

/// A row names the request, the result of a topic, and a function that serves one partition.
macro_rules! state_requests {
    ($($module:ident::$request:ident => $response:ident, $topic:ident, $serve:ident;)*) => {$(
        impl StateRequest for $module::$request {
            fn serve(self, coordinator: Option<&ShareCoordinator>) -> Reply<$module::$response> {
                let served = Vec::from_iter(self.topics.iter().map(|topic| {
                    let partitions = topic.partitions.iter().map(|data| {
                        let (group, partition) = (self.group_id.clone(), data.partition);
                        let key = ShareKey { group, topic_id: topic.topic_id, partition };
                        let coordinator = coordinator.ok_or(ErrorCode::UnsupportedVersion);
                        (partition, coordinator.and_then(|it| $serve(it, &key, data)))
                    });
                    (topic.topic_id, Vec::from_iter(partitions))
                }));
                Reply::later(async move {
                    let mut response = $module::$response::default();
                    for (topic_id, served) in served {
                        let mut topic = $module::$topic { topic_id, ..Default::default() };
                        for (partition, outcome) in served {
                            let result = once_committed(outcome).await;
                            topic.partitions.push($module::PartitionResult { partition, ..result });
                        }
                        response.results.push(topic);
                    }
                    response
                })
            }
        }

        impl Guarded for $module::$request {
            fn repetitions(&self) -> usize {
                let topics = self.topics.iter();
                count_repetitions(topics.flat_map(|topic| {
                    topic.partitions.iter().map(|data| (topic.topic_id, data.partition))
                }))
            }

            fn authorize(&mut self, access: &Access) -> Checked<$module::$response> {
                if access.allows_cluster(SHARE_STATE) {
                    return Checked::Allowed;
                }
                let results = self.topics.iter().map(|topic| {
                    let partitions = topic.partitions.iter().map(|data| $module::PartitionResult {
                        partition: data.partition,
                        ..Fields::failed(SHARE_STATE.error())
                    });
                    let (topic_id, partitions) = (topic.topic_id, partitions.collect());
                    $module::$topic { topic_id, partitions, ..Default::default() }
                });
                Checked::Refused($module::$response { results: results.collect(), ..Default::default() })
            }
        }
    )*};
}

state_requests! {
    initialize::InitializeShareGroupStateRequest => InitializeShareGroupStateResponse, InitializeStateResult, initialize_one;
    read::ReadShareGroupStateRequest => ReadShareGroupStateResponse, ReadStateResult, read_one;
    write::WriteShareGroupStateRequest => WriteShareGroupStateResponse, WriteStateResult, write_one;
    delete::DeleteShareGroupStateRequest => DeleteShareGroupStateResponse, DeleteStateResult, delete_one;
    summary::ReadShareGroupStateSummaryRequest => ReadShareGroupStateSummaryResponse, ReadStateSummaryResult, summarize_one;
}

type Served<T> = Result<(T, Durable), ErrorCode>;

async fn once_committed<T: Fields>(outcome: Served<T>) -> T {
    match outcome {
        Ok((result, durable)) => until_durable(durable).await.map_or_else(T::failed, |()| result),
        Err(code) => T::failed(code),
    }
}

fn done<T: Default>(((), durable): ((), Durable)) -> (T, Durable) {
    (T::default(), durable)
}

fn initialize_one(
    coordinator: &ShareCoordinator,
    key: &ShareKey,
    data: &initialize::PartitionData,
) -> Served<initialize::PartitionResult> {
    coordinator.initialize(key, data.state_epoch, data.start_offset).map(done)
}

fn read_one(
    coordinator: &ShareCoordinator,
    key: &ShareKey,
    data: &read::PartitionData,
) -> Served<read::PartitionResult> {
    let (ShareState { state_epoch, start, ranges, .. }, durable) =
        coordinator.read(key, data.leader_epoch)?;
    let state_batches = ranges.iter().map(Into::into).collect();
    Ok((
        read::PartitionResult {
            state_epoch,
            start_offset: start,
            state_batches,
            ..Default::default()
        },
        durable,
    ))
}

fn write_one(
    coordinator: &ShareCoordinator,
    key: &ShareKey,
    data: &write::PartitionData,
) -> Served<write::PartitionResult> {
    let update = StateUpdate {
        start: data.start_offset,
        complete: data.delivery_complete_count,
        ranges: data.state_batches.iter().map(StateRange::from).collect(),
    };
    coordinator.write(key, (data.leader_epoch, data.state_epoch), &update).map(done)
}

fn delete_one(
    coordinator: &ShareCoordinator,
    key: &ShareKey,
    _: &delete::PartitionData,
) -> Served<delete::PartitionResult> {
    coordinator.delete(key).map(done)
}

fn summarize_one(
    coordinator: &ShareCoordinator,
    key: &ShareKey,
    _: &summary::PartitionData,
) -> Served<summary::PartitionResult> {
    let (state, durable) = coordinator.summary(key)?;
    let result = summary::PartitionResult {
        state_epoch: state.state_epoch,
        leader_epoch: state.leader_epoch,
        start_offset: state.start,
        delivery_complete_count: state.complete,
        ..Default::default()
    };
    Ok((result, durable))
}
