//! Lists, describes, creates, extends and deletes topics.

use bytestring::ByteString;

use super::super::error::ClientError;
use super::super::handle::topic_error;
use super::topic_defaults::TopicDefaults;
use super::{Admin, is_not_controller};
use klog_base::{ErrorCode, HashMap, Order as _, TopicId, TopicName};
use klog_wire::create_partitions::{
    CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopic,
};
use klog_wire::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
    CreateTopicsResponse,
};
use klog_wire::delete_topics::{DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse};
use klog_wire::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponseTopic};

/// Most topics in one change request. Each topic can cost the broker a disk write.
const BATCH: usize = 100;

/// First version of DeleteTopics with names or ids (Kafka 2.8).
const WITH_STATES: i16 = 6;

/// A short description of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicListing {
    pub name: TopicName,
    /// Zero if the broker did not send one.
    pub id: TopicId,
    /// The number of partitions.
    pub partitions: usize,
    /// The number of replicas of the first partition.
    pub replication_factor: usize,
    /// Whether this is one of Kafka's internal topics.
    pub internal: bool,
}

/// A full description of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicDescription {
    pub name: TopicName,
    /// Zero if the broker did not send one.
    pub id: TopicId,
    /// Whether this is one of Kafka's internal topics.
    pub internal: bool,
    /// Sorted by partition number.
    pub partitions: Vec<PartitionDescription>,
}

/// A partition of a described topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionDescription {
    pub partition: i32,
    /// `None` if the partition has no leader.
    pub leader: Option<i32>,
    /// `None` if the broker did not send one.
    pub leader_epoch: Option<i32>,
    /// The brokers with a replica, preferred leader first.
    pub replicas: Vec<i32>,
    /// The brokers whose replicas are in sync.
    pub isr: Vec<i32>,
    /// The brokers whose replicas are offline.
    pub offline: Vec<i32>,
}

/// A topic to create.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewTopic {
    pub name: TopicName,
    /// `None`: the broker's `num.partitions`.
    pub partitions: Option<i32>,
    /// `None`: the broker's `default.replication.factor`.
    pub replication_factor: Option<i16>,
    /// The brokers of each partition. If not empty, replaces `partitions` and `replication_factor`.
    pub assignments: Vec<Vec<i32>>,
    /// Configs that differ from the broker's defaults.
    pub configs: Vec<(String, String)>,
}

impl NewTopic {
    /// A topic with the broker's defaults.
    pub fn new(name: TopicName) -> NewTopic {
        NewTopic {
            name,
            partitions: None,
            replication_factor: None,
            assignments: Vec::new(),
            configs: Vec::new(),
        }
    }
}

/// The properties of a created topic. The numbers are −1 if the broker did not send them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreatedTopic {
    pub id: TopicId,
    /// The number of partitions.
    pub partitions: i32,
    pub replication_factor: i16,
}

type PerTopic<T> = Vec<(TopicName, Result<T, ClientError>)>;

impl Admin {
    /// Lists all topics, including internal ones, sorted by name.
    ///
    /// # Errors
    /// If no broker answers.
    pub async fn list_topics(&self) -> Result<Vec<TopicListing>, ClientError> {
        let topics = self.metadata(None).await?;
        let mut out: Vec<TopicListing> = topics
            .iter()
            .filter(|topic| topic.error_code == 0)
            .filter_map(|topic| {
                Some(TopicListing {
                    name: TopicName::new(topic.name.as_deref()?).ok()?,
                    id: topic.topic_id,
                    partitions: topic.partitions.len(),
                    replication_factor: topic
                        .partitions
                        .first()
                        .map_or(0, |p| p.replica_nodes.len()),
                    internal: topic.is_internal,
                })
            })
            .collect();
        out.order_by(|a, b| a.name.cmp(&b.name));
        Ok(out)
    }

    /// Whether the client may describe every topic. If not, [`Admin::list_topics`] leaves some out.
    ///
    /// # Errors
    /// If no broker answers.
    pub async fn sees_all_topics(&self) -> Result<bool, ClientError> {
        // ACLs know this name. No topic has it, so brokers answer with another error if the client may.
        let all = MetadataRequestTopic { name: Some("*".into()), ..Default::default() };
        let request = MetadataRequest {
            topics: Some(vec![all]),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        let topics = self.client.call_any_broker(&request).await?.topics;
        let refused = ErrorCode::TopicAuthorizationFailed.to_wire();
        Ok(topics.iter().all(|topic| topic.error_code != refused))
    }

    /// Describes these topics; the results are in the order of `names`. Never creates a topic.
    ///
    /// # Errors
    /// If no broker answers; per topic `UnknownTopic` or `Refused`.
    pub async fn describe_topics(
        &self,
        names: &[TopicName],
    ) -> Result<PerTopic<TopicDescription>, ClientError> {
        let topics = self.metadata(Some(names)).await?;
        let topics: HashMap<&str, _> =
            topics.iter().filter_map(|topic| Some((topic.name.as_deref()?, topic))).collect();
        let described = names.iter().map(|name| {
            let found = topics.get(name.as_str()).copied();
            (name.clone(), describe(name, found))
        });
        Ok(described.collect())
    }

    /// Describes all topics that the client may see, including internal ones, sorted by name.
    ///
    /// # Errors
    /// If no broker answers.
    pub async fn describe_all_topics(&self) -> Result<Vec<TopicDescription>, ClientError> {
        let topics = self.metadata(None).await?;
        let described = topics.iter().filter_map(|topic| {
            describe(&TopicName::new(topic.name.as_deref()?).ok()?, Some(topic)).ok()
        });
        let mut out = Vec::from_iter(described);
        out.order_by(|a, b| a.name.cmp(&b.name));
        Ok(out)
    }

    async fn metadata(
        &self,
        names: Option<&[TopicName]>,
    ) -> Result<Vec<MetadataResponseTopic>, ClientError> {
        let by_name = |name: &TopicName| MetadataRequestTopic {
            name: Some(name.as_str().into()),
            ..MetadataRequestTopic::default()
        };
        let request = MetadataRequest {
            topics: names.map(|names| names.iter().map(by_name).collect()),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        Ok(self.client.call_any_broker(&request).await?.topics)
    }

    /// Creates topics. With `validate_only` the broker only checks the request.
    ///
    /// # Errors
    /// If no broker answers; per topic the broker's error, for example TOPIC_ALREADY_EXISTS.
    pub async fn create_topics(
        &self,
        topics: &[NewTopic],
        validate_only: bool,
    ) -> Result<PerTopic<CreatedTopic>, ClientError> {
        in_batches(topics, async |topics| self.create_some(topics, validate_only).await).await
    }

    /// The replicas and the configs that a topic of this name would get by default. The brokers hide
    /// both from a user who may not describe the topic's configs.
    ///
    /// # Errors
    /// If the topic could not be created.
    pub async fn new_topic_defaults(
        &self,
        name: &TopicName,
    ) -> Result<(Option<usize>, std::collections::BTreeMap<String, String>), ClientError> {
        let response = self.request_topics(&[NewTopic::new(name.clone())], true).await?;
        let topic = missing(response.topics.first(), name)?;
        checked(name, topic.error_code, topic.error_message.as_ref())?;
        let configs = topic.configs.iter().flatten();
        let configs =
            configs.filter_map(|it| Some((it.name.to_string(), it.value.as_ref()?.to_string())));
        Ok((usize::try_from(topic.replication_factor).ok().filter(|it| *it > 0), configs.collect()))
    }

    async fn request_topics(
        &self,
        topics: &[NewTopic],
        validate_only: bool,
    ) -> Result<CreateTopicsResponse, ClientError> {
        let numbers = self.topic_defaults(topics).await?;
        let request = CreateTopicsRequest {
            topics: topics.iter().map(|topic| creatable(topic, numbers)).collect(),
            timeout_ms: self.broker_timeout_ms(),
            validate_only,
            ..CreateTopicsRequest::default()
        };
        let refuses = |response: &CreateTopicsResponse| {
            is_not_controller(response.topics.iter().map(|topic| topic.error_code))
        };
        self.client.call_controller(&request, refuses).await
    }

    async fn create_some(
        &self,
        topics: &[NewTopic],
        validate_only: bool,
    ) -> Result<PerTopic<CreatedTopic>, ClientError> {
        let response = self.request_topics(topics, validate_only).await?;
        let results = topics.iter().map(|topic| {
            let created = response.topics.iter().find(|t| *t.name == *topic.name);
            let result = missing(created, &topic.name).and_then(|t| {
                checked(&topic.name, t.error_code, t.error_message.as_ref())?;
                let (partitions, replication_factor) = (t.num_partitions, t.replication_factor);
                Ok(CreatedTopic { id: t.topic_id, partitions, replication_factor })
            });
            (topic.name.clone(), result)
        });
        Ok(results.collect())
    }

    /// Deletes topics with all their records.
    ///
    /// # Errors
    /// If no broker answers; per topic the broker's error.
    pub async fn delete_topics(&self, names: &[TopicName]) -> Result<PerTopic<()>, ClientError> {
        in_batches(names, async |names| self.delete_some(names).await).await
    }

    async fn delete_some(&self, names: &[TopicName]) -> Result<PerTopic<()>, ClientError> {
        let state = |name: &TopicName| DeleteTopicState {
            name: Some(name.as_str().into()),
            ..DeleteTopicState::default()
        };
        let version = self.client.controller().await?.version::<DeleteTopicsRequest>()?;
        let (by_state, by_name) = match version >= WITH_STATES {
            true => (names, &[][..]),
            false => (&[][..], names),
        };
        let request = DeleteTopicsRequest {
            topics: by_state.iter().map(state).collect(),
            topic_names: by_name.iter().map(|name| name.as_str().into()).collect(),
            timeout_ms: self.broker_timeout_ms(),
            ..DeleteTopicsRequest::default()
        };
        let refuses = |response: &DeleteTopicsResponse| {
            is_not_controller(response.responses.iter().map(|topic| topic.error_code))
        };
        let response = self.client.call_controller(&request, refuses).await?;
        let results = names.iter().map(|name| {
            let deleted = response.responses.iter().find(|t| t.name.as_deref() == Some(name));
            let result = missing(deleted, name)
                .and_then(|t| checked(name, t.error_code, t.error_message.as_ref()));
            (name.clone(), result)
        });
        Ok(results.collect())
    }

    /// Increases the number of partitions to the given totals.
    ///
    /// # Errors
    /// If no broker answers; per topic the broker's error.
    pub async fn create_partitions(
        &self,
        totals: &[(TopicName, i32)],
        validate_only: bool,
    ) -> Result<PerTopic<()>, ClientError> {
        in_batches(totals, async |totals| self.grow_some(totals, validate_only).await).await
    }

    async fn grow_some(
        &self,
        totals: &[(TopicName, i32)],
        validate_only: bool,
    ) -> Result<PerTopic<()>, ClientError> {
        let topic = |(name, count): &(TopicName, i32)| CreatePartitionsTopic {
            name: name.as_str().into(),
            count: *count,
            assignments: None,
            ..CreatePartitionsTopic::default()
        };
        let request = CreatePartitionsRequest {
            topics: totals.iter().map(topic).collect(),
            timeout_ms: self.broker_timeout_ms(),
            validate_only,
            ..CreatePartitionsRequest::default()
        };
        let refuses = |response: &CreatePartitionsResponse| {
            is_not_controller(response.results.iter().map(|topic| topic.error_code))
        };
        let response = self.client.call_controller(&request, refuses).await?;
        let results = totals.iter().map(|(name, _)| {
            let extended = response.results.iter().find(|t| *t.name == **name);
            let result = missing(extended, name)
                .and_then(|t| checked(name, t.error_code, t.error_message.as_ref()));
            (name.clone(), result)
        });
        Ok(results.collect())
    }
}

/// Splits a change into several requests, so that each completes within its timeout.
async fn in_batches<T, R>(
    all: &[T],
    ask: impl AsyncFn(&[T]) -> Result<PerTopic<R>, ClientError>,
) -> Result<PerTopic<R>, ClientError>
where
    T: HasTopicName,
{
    let (mut out, mut failed) = (Vec::with_capacity(all.len()), None::<ClientError>);
    for some in all.chunks(BATCH) {
        let results = match &failed {
            None => ask(some).await,
            Some(cause) => Err(cause.clone()),
        };
        match results {
            Ok(results) => out.extend(results),
            Err(cause) if out.is_empty() => return Err(cause),
            Err(cause) => {
                // Keep the results of earlier requests.
                out.extend(some.iter().map(|one| (one.name().clone(), Err(cause.clone()))));
                failed = Some(cause);
            }
        }
    }
    Ok(out)
}

/// An item of a request about topics.
trait HasTopicName {
    fn name(&self) -> &TopicName;
}

impl HasTopicName for TopicName {
    fn name(&self) -> &TopicName {
        self
    }
}

impl HasTopicName for (TopicName, i32) {
    fn name(&self) -> &TopicName {
        &self.0
    }
}

impl HasTopicName for NewTopic {
    fn name(&self) -> &TopicName {
        &self.name
    }
}

fn describe(
    name: &TopicName,
    topic: Option<&MetadataResponseTopic>,
) -> Result<TopicDescription, ClientError> {
    let topic = topic.ok_or_else(|| ClientError::UnknownTopic { topic: name.clone() })?;
    ErrorCode::from_wire(topic.error_code).ok().map_err(|code| topic_error(name, code))?;
    let mut partitions: Vec<PartitionDescription> = topic
        .partitions
        .iter()
        .map(|p| PartitionDescription {
            partition: p.partition_index,
            leader: Some(p.leader_id).filter(|id| *id >= 0),
            leader_epoch: Some(p.leader_epoch).filter(|epoch| *epoch >= 0),
            replicas: p.replica_nodes.clone(),
            isr: p.isr_nodes.clone(),
            offline: p.offline_replicas.clone(),
        })
        .collect();
    partitions.order_by_key(|p| p.partition);
    let (id, internal) = (topic.topic_id, topic.is_internal);
    Ok(TopicDescription { name: name.clone(), id, internal, partitions })
}

fn creatable(topic: &NewTopic, missing: TopicDefaults) -> CreatableTopic {
    let assigned = !topic.assignments.is_empty();
    let config = |(name, value): &(String, String)| CreatableTopicConfig {
        name: name.as_str().into(),
        value: Some(value.as_str().into()),
        ..CreatableTopicConfig::default()
    };
    let assignment = |(index, brokers): (usize, &Vec<i32>)| CreatableReplicaAssignment {
        partition_index: index as i32,
        broker_ids: brokers.clone(),
        ..CreatableReplicaAssignment::default()
    };
    CreatableTopic {
        name: topic.name.as_str().into(),
        num_partitions: if assigned { -1 } else { topic.partitions.unwrap_or(missing.partitions) },
        replication_factor: match assigned {
            true => -1,
            false => topic.replication_factor.unwrap_or(missing.replication_factor),
        },
        assignments: topic.assignments.iter().enumerate().map(assignment).collect(),
        configs: topic.configs.iter().map(config).collect(),
        ..CreatableTopic::default()
    }
}

fn checked(name: &TopicName, code: i16, message: Option<&ByteString>) -> Result<(), ClientError> {
    ClientError::check(code, message.map(|m| &**m), || format!("topic {name}"))
}

/// A broker omits topics that it does not know.
fn missing<'a, T>(topic: Option<&'a T>, name: &TopicName) -> Result<&'a T, ClientError> {
    topic.ok_or_else(|| ClientError::UnknownTopic { topic: name.clone() })
}
