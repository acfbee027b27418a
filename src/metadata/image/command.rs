//! Commands: every change of the metadata that a node or a client can ask for. A command is data,
//! so the node that decides need not be the one that asks.

use std::ops::Range;
use std::sync::Arc;

use super::acls::AclCommand;
use super::cluster_command::{ClusterAnswer, ClusterCommand};
use super::configs::{ConfigOp, ConfigScope, alter_configs};
use super::directories::DirLoad;
use super::features::{FeatureChange, update_features};
use super::records::cluster::ProducerIdsRecord;
use super::topics::{self, MorePartitions, NewTopic};
use super::trash::{TrashCommand, TrashTime};
use super::{Image, MetadataRecord};
use klog_auth::Acl;
use klog_base::{ErrorCode, Millis, TopicId};
use klog_config::BrokerConfig;

/// A change to decide on. The command holds everything that the decision needs besides the
/// [`Image`].
#[derive(Clone, Debug)]
pub enum Command {
    /// Creates topics, each with a new random id. A refused topic does not affect the others.
    CreateTopics { topics: Vec<(NewTopic, TopicId)>, dirs: Vec<DirLoad> },
    /// Deletes topics. A refused topic does not affect the others.
    DeleteTopics { ids: Vec<TopicId>, trash: TrashTime },
    /// Restores or removes deleted topics.
    Trash(TrashCommand),
    /// Notes that the bucket has no objects of a discarded topic.
    ForgetTiered(TopicId),
    /// Notes the id of the bucket while topics are tiered, and forgets it afterwards.
    SetBucketId(Option<String>),
    /// Adds partitions to different topics. A refused topic does not affect the others.
    CreatePartitions { topics: Vec<MorePartitions>, dirs: Vec<DirLoad> },
    /// Sets and unsets configs of one resource. `replace` unsets the configs that are not named.
    AlterConfigs {
        scope: ConfigScope,
        changes: Vec<(String, ConfigOp)>,
        replace: bool,
        /// The config of the deciding node: defaults and bounds.
        broker: Arc<BrokerConfig>,
        now: Millis,
    },
    /// Changes the levels of features: all of them or none. `min_isr` is the `min.insync.replicas` of
    /// the deciding node's config file.
    UpdateFeatures { changes: Vec<FeatureChange>, min_isr: i32 },
    /// Reserves the next `count` producer ids for a broker.
    AllocateProducerIds { broker_id: i32, broker_epoch: i64, count: i64 },
    /// Creates or deletes ACLs.
    Acls(AclCommand),
    /// A change of brokers, replicas, users or quotas.
    Cluster(ClusterCommand),
}

/// The answer to a committed [`Command`].
#[derive(Clone, PartialEq, Debug)]
pub enum Answer {
    Done,
    /// The id of each topic of the command, in its order.
    Topics(Vec<Result<TopicId, Refused>>),
    /// The reserved producer ids.
    ProducerIds(Range<i64>),
    /// The deleted ACLs, for each filter of the command.
    Acls(Vec<Vec<Acl>>),
    Cluster(ClusterAnswer),
}

impl Answer {
    /// The id of each topic.
    pub fn topics(self) -> Vec<Result<TopicId, Refused>> {
        match self {
            Answer::Topics(outcomes) => outcomes,
            Answer::Done | Answer::ProducerIds(_) | Answer::Acls(_) | Answer::Cluster(_) => {
                Vec::new()
            }
        }
    }

    /// The answer to a [`ClusterCommand`].
    pub fn cluster(self) -> ClusterAnswer {
        match self {
            Answer::Cluster(answer) => answer,
            Answer::Done | Answer::Topics(_) | Answer::ProducerIds(_) | Answer::Acls(_) => {
                ClusterAnswer::Done
            }
        }
    }

    /// The reserved producer ids.
    pub fn producer_ids(self) -> Range<i64> {
        match self {
            Answer::ProducerIds(ids) => ids,
            Answer::Done | Answer::Topics(_) | Answer::Acls(_) | Answer::Cluster(_) => 0..0,
        }
    }

    /// The deleted ACLs, for each filter.
    pub fn acls(self) -> Vec<Vec<Acl>> {
        match self {
            Answer::Acls(deleted) => deleted,
            Answer::Done | Answer::Topics(_) | Answer::ProducerIds(_) | Answer::Cluster(_) => {
                Vec::new()
            }
        }
    }
}

/// A refused command.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Refused {
    /// The error code for the response.
    pub code: ErrorCode,
    /// The error message for the response.
    pub message: String,
}

pub(super) fn refuse<T>(code: ErrorCode, message: impl Into<String>) -> Result<T, Refused> {
    Err(Refused { code, message: message.into() })
}

impl Command {
    /// Decides on the command: returns the records that change the image, and the answer that holds
    /// once they are committed.
    ///
    /// # Errors
    /// The command is refused as a whole.
    pub fn decide(&self, image: &Image) -> Result<(Answer, Vec<MetadataRecord>), Refused> {
        let done = |records| (Answer::Done, records);
        let topics = |(outcomes, records)| (Answer::Topics(outcomes), records);
        match self {
            Command::CreateTopics { topics: new, dirs } => {
                topics::create_topics(image, new, dirs).map(topics)
            }
            Command::DeleteTopics { ids, trash } => {
                Ok(topics(topics::delete_topics(image, ids, *trash)))
            }
            Command::Trash(command) => command.decide(image).map(done),
            Command::ForgetTiered(id) => Ok(done(super::tiering::forget(image, *id))),
            Command::SetBucketId(id) => {
                Ok(done(super::tiering::set_bucket_id(image, id.as_deref())))
            }
            Command::CreatePartitions { topics: more, dirs } => {
                topics::create_partitions(image, more, dirs).map(topics)
            }
            Command::AlterConfigs { scope, changes, replace, broker, now } => {
                let mut records = alter_configs(image, broker, scope, changes, *replace)?;
                records.extend(super::tiering::note_enabled(image, &records, *now));
                records.extend(super::tiering::note_request(
                    image,
                    scope,
                    (changes, *replace),
                    *now,
                ));
                Ok(done(records))
            }
            Command::UpdateFeatures { changes, min_isr } => {
                update_features(image, changes, *min_isr).map(done)
            }
            Command::AllocateProducerIds { broker_id, broker_epoch, count } => {
                allocate_producer_ids(image, *broker_id, *broker_epoch, *count)
            }
            Command::Acls(command) => command.decide(image),
            Command::Cluster(command) => {
                let (answer, records) = command.decide(image)?;
                Ok((Answer::Cluster(answer), records))
            }
        }
    }
}

fn allocate_producer_ids(
    image: &Image,
    broker_id: i32,
    broker_epoch: i64,
    count: i64,
) -> Result<(Answer, Vec<MetadataRecord>), Refused> {
    let first = image.next_producer_id();
    let Some(next_producer_id) = first.checked_add(count) else {
        return refuse(ErrorCode::UnknownServerError, "all producer ids are used up");
    };
    let record =
        ProducerIdsRecord { broker_id, broker_epoch, next_producer_id, ..Default::default() };
    Ok((Answer::ProducerIds(first..next_producer_id), vec![record.into()]))
}
