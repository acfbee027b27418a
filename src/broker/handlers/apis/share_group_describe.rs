//! ShareGroupDescribe (key 77), v1.

use super::common::share_groups::{check_group, message};
use crate::apis::common::durable_reply::once_durable;
use crate::authorization::{
    Access, Checked, GROUP_OPERATIONS, Guarded, count_repetitions, take_refused,
};
use crate::table::{DESCRIBE_SHARE_GROUP, DESCRIBE_SHARED_TOPIC};
use klog_auth::ResourceType;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_group::ShareGroup;
use klog_image::Image;
use klog_wire::Fields;
use klog_wire::share_group_describe::{
    Assignment, DescribedGroup, Member, ShareGroupDescribeRequest, ShareGroupDescribeResponse,
    TopicPartitions,
};

pub fn handle(call: Call<ShareGroupDescribeRequest>) -> Reply<ShareGroupDescribeResponse> {
    let Call { node, request, .. } = call;
    let (image, mut groups, mut waits) = (node.image(), Vec::new(), Vec::new());
    for group_id in request.group_ids {
        let checked = check_group(&node, &group_id, ErrorCode::InvalidGroupId);
        let mut described = match checked.and_then(|()| node.groups.share_group(&group_id)) {
            Ok((group, durable)) => {
                waits.extend(durable);
                describe(&image, &group)
            }
            Err(error) => {
                DescribedGroup { error_message: message(&error), ..Fields::failed(error.code) }
            }
        };
        if request.include_authorized_operations && described.error_code == 0 {
            described.authorized_operations = GROUP_OPERATIONS;
        }
        groups.push(DescribedGroup { group_id, ..described });
    }
    let response = ShareGroupDescribeResponse { groups, ..Default::default() };
    once_durable(waits, response, |mut response, code| {
        for group in &mut response.groups {
            *group = DescribedGroup { group_id: group.group_id.clone(), ..Fields::failed(code) };
        }
        response
    })
}

fn describe(image: &Image, group: &ShareGroup) -> DescribedGroup {
    let members = group.members().iter().map(|(id, member)| {
        let topics = member.assigned.iter().filter_map(|(topic_id, partitions)| {
            Some(TopicPartitions {
                topic_id: *topic_id,
                topic_name: image.topic_by_id(*topic_id)?.name.as_str().into(),
                partitions: partitions.iter().copied().collect(),
                ..Default::default()
            })
        });
        Member {
            member_id: id.clone(),
            rack_id: member.rack.clone(),
            member_epoch: member.epoch,
            client_id: member.client_id.clone(),
            client_host: member.host.clone(),
            subscribed_topic_names: member.topics.clone(),
            assignment: Assignment { topic_partitions: topics.collect(), ..Default::default() },
            ..Default::default()
        }
    });
    let (group_epoch, assignment_epoch) = group.epochs();
    DescribedGroup {
        group_state: group.state_name().into(),
        group_epoch,
        assignment_epoch,
        assignor_name: "simple".into(),
        members: members.collect(),
        ..Default::default()
    }
}

impl Guarded for ShareGroupDescribeRequest {
    fn repetitions(&self) -> usize {
        count_repetitions(&self.group_ids)
    }

    fn authorize(&mut self, access: &Access) -> Checked<ShareGroupDescribeResponse> {
        let refused =
            take_refused(&mut self.group_ids, |id| access.check(DESCRIBE_SHARE_GROUP, id));
        let (access, with_operations) = (access.clone(), self.include_authorized_operations);
        let refusal =
            |(group_id, error_code)| DescribedGroup { group_id, error_code, ..Default::default() };
        Checked::partly(move |response: &mut ShareGroupDescribeResponse| {
            for group in response.groups.iter_mut().filter(|group| group.error_code == 0) {
                if with_operations {
                    group.authorized_operations =
                        access.operations(ResourceType::Group, &group.group_id);
                }
                let mut topics =
                    group.members.iter().flat_map(|it| &it.assignment.topic_partitions);
                if !topics.all(|topic| access.permits(DESCRIBE_SHARED_TOPIC, &topic.topic_name)) {
                    *group =
                        refusal((group.group_id.clone(), DESCRIBE_SHARED_TOPIC.error().to_wire()));
                }
            }
            response.groups.extend(refused.into_iter().map(refusal));
        })
    }
}
