//! AlterShareGroupOffsets (key 91), v0. Sets the start offsets of a group without members, which forgets
//! what it has delivered in these partitions. Creates a missing group.

use super::common::share_groups::{check_group, initialize, message, to_its_end};
use crate::authorization::{Access, Checked, Guarded, count_repetitions, take_refused};
use crate::table::{ALTER_SHARE_OFFSET, ALTER_SHARE_OFFSETS};
use klog_base::{ErrorCode, HashMap, TopicId};
use klog_connections::Reply;
use klog_coordinator::existing_partition;
use klog_dispatch::Call;
use klog_group::StatePartition;
use klog_wire::Fields;
use klog_wire::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestTopic as Asked,
    AlterShareGroupOffsetsResponse, AlterShareGroupOffsetsResponsePartition as Partition,
    AlterShareGroupOffsetsResponseTopic as Topic,
};

pub fn handle(call: Call<AlterShareGroupOffsetsRequest>) -> Reply<AlterShareGroupOffsetsResponse> {
    let Call { node, request: AlterShareGroupOffsetsRequest { group_id, topics, .. }, .. } = call;
    let (image, mut partitions) = (node.image(), Vec::new());
    for (asked, topic) in topics.iter().filter_map(|it| Some((it, image.topic(&it.topic_name)?))) {
        let existing = asked
            .partitions
            .iter()
            .filter(|it| existing_partition(topic, it.partition_index).is_some());
        partitions.extend(existing.map(|it| StatePartition {
            topic_id: topic.id,
            topic: topic.name.as_str().into(),
            partition: it.partition_index,
            start: it.start_offset.max(-1),
        }));
    }
    let outcomes = to_its_end(async move {
        check_group(&node, &group_id, ErrorCode::InvalidGroupId)?;
        let pending = node.groups.reset_share_group(&group_id, partitions)?;
        Ok(initialize(&node, pending).await)
    });
    Reply::later(async move {
        let codes: HashMap<_, _> = match outcomes.await {
            Ok(all) => {
                all.into_iter().map(|(it, done)| ((it.topic_id, it.partition), done)).collect()
            }
            Err(error) => {
                return AlterShareGroupOffsetsResponse {
                    error_message: message(&error),
                    ..Fields::failed(error.code)
                };
            }
        };
        let responses = topics.into_iter().map(|asked| {
            let id = image.topic(&asked.topic_name).map(|topic| topic.id).unwrap_or_default();
            let outcome =
                |at| *codes.get(&(id, at)).unwrap_or(&Err(ErrorCode::UnknownTopicOrPartition));
            answer(asked, id, |at| outcome(at).err().unwrap_or_default().to_wire())
        });
        AlterShareGroupOffsetsResponse { responses: responses.collect(), ..Default::default() }
    })
}

fn answer(asked: Asked, topic_id: TopicId, code: impl Fn(i32) -> i16) -> Topic {
    let partitions = asked.partitions.iter().map(|it| Partition {
        partition_index: it.partition_index,
        error_code: code(it.partition_index),
        ..Default::default()
    });
    Topic {
        partitions: partitions.collect(),
        topic_name: asked.topic_name,
        topic_id,
        ..Default::default()
    }
}

impl Guarded for AlterShareGroupOffsetsRequest {
    fn repetitions(&self) -> usize {
        let topics = self.topics.iter();
        count_repetitions(
            topics
                .flat_map(|it| it.partitions.iter().map(|at| (&it.topic_name, at.partition_index))),
        )
    }

    fn authorize(&mut self, access: &Access) -> Checked<AlterShareGroupOffsetsResponse> {
        if !access.allows(ALTER_SHARE_OFFSETS, &self.group_id) {
            return Checked::Refused(Fields::failed(ALTER_SHARE_OFFSETS.error()));
        }
        let refused =
            take_refused(&mut self.topics, |it| access.check(ALTER_SHARE_OFFSET, &it.topic_name));
        Checked::partly(move |response: &mut AlterShareGroupOffsetsResponse| {
            let refused = refused.into_iter().filter(|_| response.error_code == 0);
            let refused =
                Vec::from_iter(refused.map(|(asked, code)| answer(asked, TopicId::ZERO, |_| code)));
            response.responses.extend(refused);
        })
    }
}
