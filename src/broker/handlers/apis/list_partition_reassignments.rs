//! ListPartitionReassignments (key 46), v0. The partitions that are being moved to other brokers.
//! Null topics mean all.

use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::Topic;
use klog_image::records::topics::PartitionRecord;
use klog_wire::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
    OngoingPartitionReassignment, OngoingTopicReassignment,
};

pub fn handle(
    call: Call<ListPartitionReassignmentsRequest>,
) -> Reply<ListPartitionReassignmentsResponse> {
    let Call { node, request, .. } = call;
    let image = node.image();
    let topics: Vec<OngoingTopicReassignment> = match &request.topics {
        None => image.topics().filter_map(|topic| ongoing(topic, None)).collect(),
        Some(wanted) => {
            let of_topic = wanted.iter().filter_map(|wanted| {
                ongoing(image.topic(&wanted.name)?, Some(&wanted.partition_indexes))
            });
            of_topic.collect()
        }
    };
    Reply::ready(ListPartitionReassignmentsResponse {
        topics,
        error_message: None,
        ..Default::default()
    })
}

fn ongoing(topic: &Topic, wanted: Option<&[i32]>) -> Option<OngoingTopicReassignment> {
    let is_moving = |partition: &&PartitionRecord| {
        partition.is_moving() && wanted.is_none_or(|ids| ids.contains(&partition.partition_id))
    };
    let partitions =
        topic.partitions.iter().filter(is_moving).map(|partition| OngoingPartitionReassignment {
            partition_index: partition.partition_id,
            replicas: partition.replicas.clone(),
            adding_replicas: partition.adding_replicas.clone(),
            removing_replicas: partition.removing_replicas.clone(),
            ..Default::default()
        });
    let partitions: Vec<_> = partitions.collect();
    (!partitions.is_empty()).then(|| OngoingTopicReassignment {
        name: topic.name.as_str().into(),
        partitions,
        ..Default::default()
    })
}
