//! CreatePartitions (key 37), v0 to v3. Raises the partition count of each topic independently.
//! Lowering it is error 37, and naming a topic twice error 42. A client beyond its
//! `controller_mutation_rate` gets error 89 for a topic; before v3, it pauses afterwards.

use std::sync::Arc;

use super::common::api_error::{ApiError, error_fields};
use super::common::mutation_quota::MutationQuota;
use crate::authorization::{
    Access, Checked, Guarded, keep_first, repeated, take_refused, unless_repeated,
};
use crate::table::CREATE_PARTITIONS;
use klog_base::{ErrorCode, HashSet, TopicId};
use klog_connections::Reply;
use klog_dispatch::{Call, Node};
use klog_image::{Command, MorePartitions, Refused};
use klog_wire::create_partitions::{
    CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopic,
    CreatePartitionsTopicResult,
};

/// The first version whose client knows THROTTLING_QUOTA_EXCEEDED.
const STRICT_FROM: i16 = 3;

pub fn handle(call: Call<CreatePartitionsRequest>) -> Reply<CreatePartitionsResponse> {
    let Call { node, version, request, quota, .. } = call;
    let quota = MutationQuota::new(quota.filter(|_| !request.validate_only), version, STRICT_FROM);
    Reply::later(async move {
        let duplicates = repeated(request.topics.iter().map(|topic| topic.name.clone()));
        let mut seen = HashSet::default();
        let (repeated, once): (Vec<_>, Vec<_>) = request
            .topics
            .into_iter()
            .filter(|topic| seen.insert(topic.name.clone()))
            .partition(|topic| duplicates.contains(&topic.name));
        let image = node.image();
        let (mut once, mut pausing) = (once, Vec::new());
        once.retain(|topic| {
            let known = image.topic(&topic.name).map_or(usize::MAX, |known| known.partitions.len());
            let wanted = usize::try_from(topic.count).unwrap_or(0);
            let charged = quota.charge(wanted.saturating_sub(known));
            charged.map_err(|error| pausing.push((topic.name.clone(), Err(error)))).is_ok()
        });
        let names: Vec<_> = once.iter().map(|topic| topic.name.clone()).collect();
        let decided = create(&node, once, request.validate_only).await;
        let outcomes: Vec<Result<(), ApiError>> = match decided {
            Ok(outcomes) => {
                outcomes.into_iter().map(|it| it.map(drop).map_err(ApiError::from)).collect()
            }
            Err(failure) => names.iter().map(|_| Err(failure.clone())).collect(),
        };
        let refused = repeated.into_iter().map(|topic| {
            let message = "the request names this topic twice";
            (topic.name, Err(ApiError::new(ErrorCode::InvalidRequest, message)))
        });
        let refused = refused.chain(pausing);
        let results = refused.chain(names.into_iter().zip(outcomes)).map(|(name, outcome)| {
            let (error_code, error_message) = error_fields(&outcome);
            CreatePartitionsTopicResult { name, error_code, error_message, ..Default::default() }
        });
        CreatePartitionsResponse { results: results.collect(), ..Default::default() }
    })
}

/// Decides on each topic independently, in one commit for all.
async fn create(
    node: &Arc<Node>,
    topics: Vec<CreatePartitionsTopic>,
    validate_only: bool,
) -> Result<Vec<Result<TopicId, Refused>>, ApiError> {
    let more = |topic: CreatePartitionsTopic| MorePartitions {
        topic: topic.name.to_string(),
        count: topic.count,
        assignments: topic
            .assignments
            .map(|given| given.into_iter().map(|one| one.broker_ids).collect()),
    };
    let topics = topics.into_iter().map(more).collect();
    let command = Command::CreatePartitions { topics, dirs: node.partitions.dir_loads() };
    if validate_only {
        return Ok(command.decide(&node.image())?.0.topics());
    }
    let committed = node.store.submit(command).await;
    node.apply_metadata().await;
    Ok(committed?.topics())
}

impl Guarded for CreatePartitionsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<CreatePartitionsResponse> {
        let repeated = repeated(self.topics.iter().map(|topic| topic.name.clone()));
        let mut refused = take_refused(&mut self.topics, |topic| {
            let checked = access.check(CREATE_PARTITIONS, &topic.name);
            checked.map_err(|code| unless_repeated(repeated.contains(&topic.name), code))
        });
        keep_first(&mut refused, |topic| topic.name.clone());
        let refusal = |(topic, error_code): (CreatePartitionsTopic, i16)| {
            CreatePartitionsTopicResult { name: topic.name, error_code, ..Default::default() }
        };
        Checked::except(refused, refusal, |response| &mut response.results)
    }
}
