//! DeleteShareGroupOffsets (key 92), v0. Lets a group without members forget topics. A topic that the
//! group has not read is UNKNOWN_TOPIC_OR_PARTITION.

use super::common::share_groups::{check_group, message, to_its_end};
use crate::authorization::{Access, Checked, Guarded, count_repetitions, take_refused};
use crate::table::{DELETE_SHARE_OFFSET, DELETE_SHARE_OFFSETS};
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_wire::Fields;
use klog_wire::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequestTopic as Asked,
    DeleteShareGroupOffsetsResponse, DeleteShareGroupOffsetsResponseTopic as Topic,
};

pub fn handle(
    call: Call<DeleteShareGroupOffsetsRequest>,
) -> Reply<DeleteShareGroupOffsetsResponse> {
    let Call { node, request: DeleteShareGroupOffsetsRequest { group_id, topics, .. }, .. } = call;
    let image = node.image();
    let ids = topics.iter().filter_map(|it| Some(image.topic(&it.topic_name)?.id)).collect();
    let is_empty = topics.is_empty();
    let outcomes = to_its_end(async move {
        check_group(&node, &group_id, ErrorCode::InvalidGroupId)?;
        match is_empty {
            true => Ok(Vec::new()),
            false => node.groups.delete_share_state(&node.share_states, &group_id, Some(ids)).await,
        }
    });
    Reply::later(async move {
        let outcomes = match outcomes.await {
            Ok(outcomes) => outcomes,
            Err(error) => {
                return DeleteShareGroupOffsetsResponse {
                    error_message: message(&error),
                    ..Fields::failed(error.code)
                };
            }
        };
        let responses = topics.into_iter().map(|Asked { topic_name, .. }| {
            let topic_id = image.topic(&topic_name).map(|topic| topic.id).unwrap_or_default();
            let own = outcomes.iter().filter(|(partition, _)| partition.topic_id == topic_id);
            let outcome = own.map(|(_, outcome)| *outcome).reduce(Result::and);
            let code = outcome.unwrap_or(Err(ErrorCode::UnknownTopicOrPartition)).err();
            Topic { topic_name, topic_id, ..Fields::failed(code.unwrap_or_default()) }
        });
        DeleteShareGroupOffsetsResponse { responses: responses.collect(), ..Default::default() }
    })
}

impl Guarded for DeleteShareGroupOffsetsRequest {
    fn repetitions(&self) -> usize {
        count_repetitions(self.topics.iter().map(|topic| &topic.topic_name))
    }

    fn authorize(&mut self, access: &Access) -> Checked<DeleteShareGroupOffsetsResponse> {
        if !access.allows(DELETE_SHARE_OFFSETS, &self.group_id) {
            return Checked::Refused(Fields::failed(DELETE_SHARE_OFFSETS.error()));
        }
        let refused =
            take_refused(&mut self.topics, |it| access.check(DELETE_SHARE_OFFSET, &it.topic_name));
        let refusal = |(asked, error_code): (Asked, i16)| Topic {
            topic_name: asked.topic_name,
            error_code,
            ..Default::default()
        };
        Checked::partly(move |response: &mut DeleteShareGroupOffsetsResponse| {
            if response.error_code == 0 {
                response.responses.extend(refused.into_iter().map(refusal));
            }
        })
    }
}
