//! Reads the parts of a cluster that files describe.

use std::collections::{BTreeMap, BTreeSet};

use klog_auth::Acl;
use klog_base::{ErrorCode, TopicName, is_secret};
use klog_client::{Admin, ClientError, ConfigEntry, ConfigResource, ConfigSource, Withheld};
use klog_quota::QuotaEntity;
use klog_survey::settings;

/// Moves set these and remove them again. They name brokers, so they fit no other cluster.
const TRANSIENT: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

/// A part of the state, or the reason why this user cannot see it.
pub(crate) type Section<T> = Result<T, Unreadable>;

/// The reason why a part of the cluster is unknown.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub enum Unreadable {
    #[error("this user lacks the permission {0}")]
    Denied(&'static str),
    #[error("{}", Withheld::Absent)]
    Absent,
}

pub(crate) struct State {
    pub cluster_id: String,
    /// The number of running brokers.
    pub brokers: usize,
    pub configs: Section<Values>,
    /// Without the internal ones.
    pub topics: BTreeMap<TopicName, Topic>,
    /// The topics that the brokers name for their schema registry.
    registry_topics: Vec<String>,
    /// `None` if the cluster has no authorizer.
    pub acls: Section<Option<Vec<Acl>>>,
    pub quotas: Section<BTreeMap<QuotaEntity, BTreeMap<String, f64>>>,
}

pub(crate) struct Topic {
    pub partitions: usize,
    /// Of the partition with the fewest replicas: a move adds some for a while.
    pub replication_factor: usize,
    pub configs: Section<Values>,
}

/// The configs of a topic, or those for all brokers.
#[derive(Default)]
pub(crate) struct Values {
    /// Set for exactly this resource.
    pub own: BTreeMap<String, String>,
    /// The values that apply to the other keys.
    pub inherited: BTreeMap<String, String>,
    /// Set for this resource, but not for files.
    pub secrets: BTreeSet<String>,
}

impl Values {
    fn of(entries: Vec<ConfigEntry>, own: ConfigSource) -> Values {
        let mut values = Values::default();
        for ConfigEntry { name, value, source, sensitive, .. } in entries {
            let is_own = source == own && !TRANSIENT.contains(&name.as_str());
            match value.filter(|value| !sensitive && !is_secret(&name, value)) {
                Some(value) if is_own => drop(values.own.insert(name, value)),
                Some(value) => drop(values.inherited.insert(name, value)),
                None if is_own => drop(values.secrets.insert(name)),
                None => {}
            }
        }
        values
    }

    /// The value that applies, if it is known.
    pub(crate) fn effective(&self, key: &str) -> Option<&str> {
        self.own.get(key).or_else(|| self.inherited.get(key)).map(String::as_str)
    }
}

impl State {
    /// Whether the cluster, its registry or a tool keeps its state in the topic.
    pub(crate) fn holds_state(&self, topic: &TopicName) -> bool {
        topic.holds_state() || self.registry_topics.iter().any(|it| it == topic.as_str())
    }

    /// Reads the configs of those topics that are `wanted`; the others seem to have none.
    ///
    /// # Errors
    /// If the cluster does not answer, or refuses for another reason than a missing right or API.
    pub(crate) async fn read(
        admin: &Admin,
        wanted: &dyn Fn(&str) -> bool,
    ) -> Result<State, ClientError> {
        let (cluster, described, acls, quotas) = tokio::join!(
            admin.describe_cluster(),
            admin.describe_all_topics(),
            settings::acls(admin),
            admin.list_quotas(),
        );
        let mut described = described?;
        described.retain(|topic| !topic.internal && !topic.name.is_internal());
        let names = described.iter().map(|topic| topic.name.as_str()).filter(|name| wanted(name));
        let resources = names.map(|name| ConfigResource::Topic(name.to_owned()));
        let all_brokers = ConfigResource::Broker(None);
        let mut configs = settings::configs(admin, resources.chain([all_brokers.clone()])).await;
        let mut configs_of = |resource| configs.remove(&resource).unwrap_or(Ok(Vec::new()));

        let mut topics = BTreeMap::new();
        for topic in described {
            let entries = configs_of(ConfigResource::Topic(topic.name.to_string()));
            let code = entries.as_ref().err().and_then(ClientError::code);
            if code == Some(ErrorCode::UnknownTopicOrPartition) {
                continue; // deleted meanwhile
            }
            let entries = section(entries, "describe-configs on the topic")?;
            let replicas = topic.partitions.iter().map(|it| it.replicas.len()).min();
            let found = Topic {
                partitions: topic.partitions.len(),
                replication_factor: replicas.unwrap_or_default(),
                configs: entries.map(|entries| Values::of(entries, ConfigSource::Topic)),
            };
            topics.insert(topic.name, found);
        }
        let entries = section(configs_of(all_brokers), "describe-configs on cluster")?;
        let quotas = section(quotas, "describe-configs on cluster")?.map(|quotas| {
            let mut all: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
            for quota in quotas {
                all.entry(quota.entity).or_default().insert(quota.key, quota.value);
            }
            all
        });
        let cluster = cluster?;
        Ok(State {
            registry_topics: registry_topics(
                admin,
                cluster.brokers.iter().map(|it| it.id).collect(),
            )
            .await,
            brokers: cluster.brokers.len(),
            cluster_id: cluster.cluster_id,
            configs: entries.map(|it| Values::of(it, ConfigSource::DynamicDefaultBroker)),
            topics,
            acls: section(acls, "describe on cluster")?,
            quotas,
        })
    }
}

/// The topics that these brokers name for their schema registry, if they show their configs.
pub async fn registry_topics(admin: &Admin, brokers: Vec<i32>) -> Vec<String> {
    let brokers = brokers.into_iter().map(|id| ConfigResource::Broker(Some(id)));
    let entries = settings::configs(admin, brokers).await.into_values().flatten().flatten();
    entries.filter(|it| it.name == "klog.schema.registry.topic").filter_map(|it| it.value).collect()
}

fn section<T>(
    result: Result<T, ClientError>,
    right: &'static str,
) -> Result<Section<T>, ClientError> {
    match result {
        Ok(found) => Ok(Ok(found)),
        Err(error) => match error.withheld().ok_or(error)? {
            Withheld::Denied => Ok(Err(Unreadable::Denied(right))),
            Withheld::Absent => Ok(Err(Unreadable::Absent)),
        },
    }
}
