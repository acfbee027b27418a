//! APIs of groups, except for those about offsets.

use super::rights::{
    CONSUMER_HEARTBEAT, DELETE_GROUP, DESCRIBE_ASSIGNMENT, DESCRIBE_CONSUMERS, DESCRIBE_GROUP,
    FIND_GROUP, FIND_TRANSACTION, HEARTBEAT, JOIN_GROUP, LEAVE_GROUP, LIST_ALL_GROUPS, LIST_GROUP,
    SUBSCRIBE, SYNC_GROUP,
};
use super::{Access, Checked, Guarded, count_repetitions, take_refused};
use crate::auth::{CLUSTER_NAME, ResourceType};
use crate::wire::consumer_group_describe::{
    Assignment, ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse,
    DescribedGroup as ConsumerGroup,
};
use crate::wire::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use crate::wire::delete_groups::{DeletableGroupResult, DeleteGroupsRequest, DeleteGroupsResponse};
use crate::wire::describe_groups::{DescribeGroupsRequest, DescribeGroupsResponse, DescribedGroup};
use crate::wire::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};
use crate::wire::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use crate::wire::join_group::{JoinGroupRequest, JoinGroupResponse};
use crate::wire::leave_group::{LeaveGroupRequest, LeaveGroupResponse};
use crate::wire::list_groups::{ListGroupsRequest, ListGroupsResponse};
use crate::wire::sync_group::{SyncGroupRequest, SyncGroupResponse};

/// The key types of FindCoordinator.
const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;

/// Requests of members, which need one right on their group.
macro_rules! member_requests {
    ($($request:ident => $response:ident, $right:ident;)*) => {$(
        impl Guarded for $request {
            fn authorize(&mut self, access: &Access) -> Checked<$response> {
                match access.allows($right, &self.group_id) {
                    true => Checked::Allowed,
                    false => Checked::Refused($response {
                        error_code: $right.error().to_wire(),
                        ..Default::default()
                    }),
                }
            }
        }
    )*};
}

member_requests! {
    JoinGroupRequest => JoinGroupResponse, JOIN_GROUP;
    SyncGroupRequest => SyncGroupResponse, SYNC_GROUP;
    HeartbeatRequest => HeartbeatResponse, HEARTBEAT;
    LeaveGroupRequest => LeaveGroupResponse, LEAVE_GROUP;
}

impl Guarded for ConsumerGroupHeartbeatRequest {
    fn authorize(&mut self, access: &Access) -> Checked<ConsumerGroupHeartbeatResponse> {
        let may_subscribe = || {
            let mut names = self.subscribed_topic_names.iter().flatten();
            names.all(|name| access.allows(SUBSCRIBE, name))
        };
        let refused = if !access.allows(CONSUMER_HEARTBEAT, &self.group_id) {
            CONSUMER_HEARTBEAT
        } else if !may_subscribe() {
            SUBSCRIBE
        } else {
            return Checked::Allowed;
        };
        let error_code = refused.error().to_wire();
        Checked::Refused(ConsumerGroupHeartbeatResponse { error_code, ..Default::default() })
    }
}

impl Guarded for FindCoordinatorRequest {
    fn authorize(&mut self, access: &Access) -> Checked<FindCoordinatorResponse> {
        let right = match self.key_type {
            GROUP => FIND_GROUP,
            TRANSACTION => FIND_TRANSACTION,
            // The handler refuses other types.
            _ => return Checked::Allowed,
        };
        let error_code = right.error().to_wire();
        if access.version < 4 {
            return match access.allows(right, &self.key) {
                true => Checked::Allowed,
                false => Checked::Refused(FindCoordinatorResponse {
                    error_code,
                    node_id: -1,
                    port: -1,
                    ..Default::default()
                }),
            };
        }
        let refused = take_refused(&mut self.coordinator_keys, |key| access.check(right, key));
        if refused.is_empty() {
            return Checked::Allowed;
        }
        let refusal = |(key, error_code)| Coordinator {
            key,
            node_id: -1,
            port: -1,
            error_code,
            ..Default::default()
        };
        Checked::partly(move |response: &mut FindCoordinatorResponse| {
            response.coordinators.extend(refused.into_iter().map(refusal));
        })
    }
}

impl Guarded for DescribeGroupsRequest {
    fn repetitions(&self) -> usize {
        count_repetitions(&self.groups)
    }

    fn authorize(&mut self, access: &Access) -> Checked<DescribeGroupsResponse> {
        let refused = take_refused(&mut self.groups, |group| access.check(DESCRIBE_GROUP, group));
        let (access, with_operations) = (access.clone(), self.include_authorized_operations);
        let refusal =
            |(group_id, error_code)| DescribedGroup { group_id, error_code, ..Default::default() };
        Checked::partly(move |response: &mut DescribeGroupsResponse| {
            for group in response.groups.iter_mut().filter(|_| with_operations) {
                group.authorized_operations =
                    access.operations(ResourceType::Group, &group.group_id);
            }
            response.groups.extend(refused.into_iter().map(refusal));
        })
    }
}

impl Guarded for ConsumerGroupDescribeRequest {
    fn repetitions(&self) -> usize {
        count_repetitions(&self.group_ids)
    }

    fn authorize(&mut self, access: &Access) -> Checked<ConsumerGroupDescribeResponse> {
        let refused =
            take_refused(&mut self.group_ids, |group| access.check(DESCRIBE_CONSUMERS, group));
        let (access, with_operations) = (access.clone(), self.include_authorized_operations);
        let refusal =
            |(group_id, error_code)| ConsumerGroup { group_id, error_code, ..Default::default() };
        Checked::partly(move |response: &mut ConsumerGroupDescribeResponse| {
            for group in &mut response.groups {
                if with_operations {
                    group.authorized_operations =
                        access.operations(ResourceType::Group, &group.group_id);
                }
                if !sees_assignments(&access, group) {
                    group.error_code = DESCRIBE_ASSIGNMENT.error().to_wire();
                    group.error_message =
                        Some("members of the group read topics that you may not describe".into());
                    group.members.clear();
                }
            }
            response.groups.extend(refused.into_iter().map(refusal));
        })
    }
}

fn sees_assignments(access: &Access, group: &ConsumerGroup) -> bool {
    let is_seen = |assignment: &Assignment| {
        let mut topics = assignment.topic_partitions.iter();
        topics.all(|topic| access.permits(DESCRIBE_ASSIGNMENT, &topic.topic_name))
    };
    group
        .members
        .iter()
        .all(|member| is_seen(&member.assignment) && is_seen(&member.target_assignment))
}

impl Guarded for ListGroupsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<ListGroupsResponse> {
        if access.permits(LIST_ALL_GROUPS, CLUSTER_NAME) {
            return Checked::Allowed;
        }
        let access = access.clone();
        Checked::partly(move |response: &mut ListGroupsResponse| {
            response.groups.retain(|group| access.permits(LIST_GROUP, &group.group_id));
        })
    }
}

impl Guarded for DeleteGroupsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<DeleteGroupsResponse> {
        let refused =
            take_refused(&mut self.groups_names, |group| access.check(DELETE_GROUP, group));
        if refused.is_empty() {
            return Checked::Allowed;
        }
        let refusal = |(group_id, error_code)| DeletableGroupResult {
            group_id,
            error_code,
            ..Default::default()
        };
        Checked::partly(move |response: &mut DeleteGroupsResponse| {
            response.results.extend(refused.into_iter().map(refusal));
        })
    }
}
