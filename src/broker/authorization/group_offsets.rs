//! Offsets of groups: a right on the group, and one on each topic.

use super::rights::{
    COMMIT_IN_GROUP, COMMIT_OFFSET, DELETE_IN_GROUP, DELETE_OFFSET, FETCH_IN_GROUP, FETCH_OFFSET,
};
use super::{Access, Checked, Guarded, count_repetitions, take_refused};
use crate::base::TopicId;
use crate::wire::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestTopic, OffsetCommitResponse,
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use crate::wire::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestTopic, OffsetDeleteResponse,
    OffsetDeleteResponsePartition, OffsetDeleteResponseTopic,
};
use crate::wire::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
    OffsetFetchResponse, OffsetFetchResponseGroup, OffsetFetchResponsePartition,
    OffsetFetchResponsePartitions, OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};

impl Guarded for OffsetCommitRequest {
    fn authorize(&mut self, access: &Access) -> Checked<OffsetCommitResponse> {
        let refusal = |(topic, error_code): (OffsetCommitRequestTopic, i16)| {
            let partitions =
                topic.partitions.iter().map(|partition| OffsetCommitResponsePartition {
                    partition_index: partition.partition_index,
                    error_code,
                    ..Default::default()
                });
            OffsetCommitResponseTopic {
                partitions: partitions.collect(),
                name: topic.name,
                topic_id: topic.topic_id,
                ..Default::default()
            }
        };
        if !access.allows(COMMIT_IN_GROUP, &self.group_id) {
            let topics = std::mem::take(&mut self.topics).into_iter();
            let topics =
                topics.map(|topic| refusal((topic, COMMIT_IN_GROUP.error().to_wire()))).collect();
            return Checked::Refused(OffsetCommitResponse { topics, ..Default::default() });
        }
        let refused = take_refused(&mut self.topics, |topic| {
            access.check_topic(COMMIT_OFFSET, access.version >= 10, &topic.name, topic.topic_id)
        });
        if refused.is_empty() {
            return Checked::Allowed;
        }
        Checked::partly(move |response: &mut OffsetCommitResponse| {
            response.topics.extend(refused.into_iter().map(refusal));
        })
    }
}

impl Guarded for OffsetDeleteRequest {
    fn authorize(&mut self, access: &Access) -> Checked<OffsetDeleteResponse> {
        if !access.allows(DELETE_IN_GROUP, &self.group_id) {
            let error_code = DELETE_IN_GROUP.error().to_wire();
            return Checked::Refused(OffsetDeleteResponse { error_code, ..Default::default() });
        }
        let refused =
            take_refused(&mut self.topics, |topic| access.check(DELETE_OFFSET, &topic.name));
        if refused.is_empty() {
            return Checked::Allowed;
        }
        let refusal = |(topic, error_code): (OffsetDeleteRequestTopic, i16)| {
            let partitions =
                topic.partitions.iter().map(|partition| OffsetDeleteResponsePartition {
                    partition_index: partition.partition_index,
                    error_code,
                    ..Default::default()
                });
            let partitions = partitions.collect();
            OffsetDeleteResponseTopic { name: topic.name, partitions, ..Default::default() }
        };
        Checked::partly(move |response: &mut OffsetDeleteResponse| {
            response.topics.extend(refused.into_iter().map(refusal));
        })
    }
}

impl Guarded for OffsetFetchRequest {
    fn repetitions(&self) -> usize {
        let old = self.topics.iter().flatten();
        let old = old.flat_map(|it| it.partition_indexes.iter().map(|at| (&it.name, at)));
        let in_group =
            |group: &OffsetFetchRequestGroup| {
                let topics = group.topics.iter().flatten();
                count_repetitions(topics.flat_map(|it| {
                    it.partition_indexes.iter().map(|at| (&it.name, it.topic_id, at))
                }))
            };
        count_repetitions(old)
            + count_repetitions(self.groups.iter().map(|group| &group.group_id))
            + self.groups.iter().map(in_group).sum::<usize>()
    }

    fn authorize(&mut self, access: &Access) -> Checked<OffsetFetchResponse> {
        if access.version >= 8 { several_groups(self, access) } else { one_group(self, access) }
    }
}

fn one_group(request: &mut OffsetFetchRequest, access: &Access) -> Checked<OffsetFetchResponse> {
    let refusal = |(topic, error_code): (OffsetFetchRequestTopic, i16)| {
        let partitions = topic.partition_indexes.iter().map(|index| OffsetFetchResponsePartition {
            partition_index: *index,
            committed_offset: -1,
            error_code,
            ..Default::default()
        });
        let partitions = partitions.collect();
        OffsetFetchResponseTopic { name: topic.name, partitions, ..Default::default() }
    };
    if !access.allows(FETCH_IN_GROUP, &request.group_id) {
        let topics = request.topics.take().unwrap_or_default().into_iter();
        // Version 1 has no error for the group.
        let topics = topics
            .filter(|_| access.version < 2)
            .map(|topic| refusal((topic, FETCH_IN_GROUP.error().to_wire())));
        return Checked::Refused(OffsetFetchResponse {
            topics: topics.collect(),
            error_code: FETCH_IN_GROUP.error().to_wire(),
            ..Default::default()
        });
    }
    let Some(topics) = &mut request.topics else {
        let access = access.clone();
        return Checked::partly(move |response: &mut OffsetFetchResponse| {
            response.topics.retain(|topic| access.permits(FETCH_OFFSET, &topic.name));
        });
    };
    let refused = take_refused(topics, |topic| access.check(FETCH_OFFSET, &topic.name));
    if refused.is_empty() {
        return Checked::Allowed;
    }
    Checked::partly(move |response: &mut OffsetFetchResponse| {
        // An error of the whole group comes without topics.
        let refused = refused.into_iter().filter(|_| response.error_code == 0);
        response.topics.extend(refused.map(refusal));
    })
}

fn several_groups(
    request: &mut OffsetFetchRequest,
    access: &Access,
) -> Checked<OffsetFetchResponse> {
    let refused =
        take_refused(&mut request.groups, |group| access.check(FETCH_IN_GROUP, &group.group_id));
    let by_id = access.version >= 10;
    let may_fetch = |topic: &OffsetFetchRequestTopics| {
        access.check_topic(FETCH_OFFSET, by_id, &topic.name, topic.topic_id)
    };
    // The refused topics of each group; `None` if it asked for all.
    let refused_in = |group: &mut OffsetFetchRequestGroup| {
        group.topics.as_mut().map(|topics| take_refused(topics, may_fetch))
    };
    let refused_topics: Vec<_> = request.groups.iter_mut().map(refused_in).collect();
    if refused.is_empty() && refused_topics.iter().all(|it| it.as_ref().is_some_and(Vec::is_empty))
    {
        return Checked::Allowed;
    }
    let access = access.clone();
    let is_seen = move |name: &str, id: TopicId| {
        let name = if by_id { access.topic_name(id) } else { Some(name) };
        name.is_some_and(|name| access.permits(FETCH_OFFSET, name))
    };
    Checked::partly(move |response: &mut OffsetFetchResponse| {
        for (group, refused) in response.groups.iter_mut().zip(refused_topics) {
            match refused {
                None => group.topics.retain(|topic| is_seen(&topic.name, topic.topic_id)),
                Some(_) if group.error_code != 0 => {}
                Some(refused) => group.topics.extend(refused.into_iter().map(topic_refusal)),
            }
        }
        response.groups.extend(refused.into_iter().map(|(group, error_code)| {
            OffsetFetchResponseGroup { group_id: group.group_id, error_code, ..Default::default() }
        }));
    })
}

fn topic_refusal(
    (topic, error_code): (OffsetFetchRequestTopics, i16),
) -> OffsetFetchResponseTopics {
    let partitions = topic.partition_indexes.iter().map(|index| OffsetFetchResponsePartitions {
        partition_index: *index,
        committed_offset: -1,
        error_code,
        ..Default::default()
    });
    OffsetFetchResponseTopics {
        partitions: partitions.collect(),
        name: topic.name,
        topic_id: topic.topic_id,
        ..Default::default()
    }
}
