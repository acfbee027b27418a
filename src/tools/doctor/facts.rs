//! Gathers all that the checks need. Nothing here fails: a fact that is missing leaves a gap.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, SystemTime};

use klog_auth::Acl;
use klog_base::{Millis, host_port, with_causes};
use klog_client::{
    Admin, Client, ClientConfig, ClientError, ConfigEntry, ConfigResource, Isolation, LogDir,
    OffsetSpec, OpenTransaction, Reassignment, Withheld,
};
use klog_survey::lag::{self, Group};
use klog_survey::lookup::Partition;
use klog_survey::nodes::{self, NodeRow};
use klog_survey::offsets::{self, Edge, Readings};
use klog_survey::probe::{Probe, probe};
use klog_survey::settings::{self, Configs};
use klog_survey::{Controllers, Survey};
use tokio::time::Instant;

use super::stalls::Stalls;

/// Kafka's default of `transaction.max.timeout.ms`.
const LONGEST_TRANSACTION_MS: i64 = 900_000;
/// The share of `retention.ms` after which an unread record is about to be deleted, in percent.
pub(crate) const EXPIRING_PERCENT: i64 = 90;

pub struct Facts {
    pub config: ClientConfig,
    pub now: Millis,
    pub bootstrap: Vec<Probe>,
    /// The advertised address of each unfenced broker.
    pub advertised: Vec<(i32, Probe)>,
    /// `None` if the connections allow no further look.
    pub cluster: Option<Cluster>,
    pub gaps: Gaps,
}

/// The subjects that could not be checked.
pub type Gaps = BTreeMap<&'static str, Obstacle>;

pub enum Obstacle {
    /// In the words of `klog acls`.
    Right {
        operation: &'static str,
        resource: &'static str,
    },
    /// The cluster has no API for the subject.
    Absent,
    Failure(String),
}

const DESCRIBE_CLUSTER: Obstacle = Obstacle::Right { operation: "describe", resource: "cluster" };

impl Obstacle {
    /// `self` is the right that the failed request needs.
    fn or_failure(self, error: &ClientError) -> Obstacle {
        match error.withheld() {
            Some(Withheld::Denied) => self,
            Some(Withheld::Absent) => Obstacle::Absent,
            None => Obstacle::Failure(with_causes(error)),
        }
    }
}

/// The reason why the checks end at the addresses.
#[derive(Debug, thiserror::Error)]
enum GatherError {
    #[error("no advertised address works")]
    NoAddress,
    #[error("an advertised address leads to another cluster")]
    OtherCluster,
    #[error(transparent)]
    Client(#[from] ClientError),
}

pub struct Cluster {
    pub survey: Survey,
    pub nodes: Vec<NodeRow>,
    pub configs: Configs,
    pub acls: Vec<Acl>,
    /// The users with a SCRAM password; `None` if they are unknown.
    pub users: Option<BTreeSet<String>>,
    pub groups: Vec<Group>,
    pub starts: Readings,
    pub ends: Readings,
    /// For partitions with unread records: the offset before which retention will delete soon.
    pub expiring: BTreeMap<Partition, i64>,
    pub hanging: Vec<OpenTransaction>,
    /// Running brokers that should copy replicas, but received no byte while klog watched.
    pub idle_targets: BTreeSet<i32>,
    pub watched: Duration,
    pub stalls: Stalls,
}

impl Facts {
    pub async fn gather(config: ClientConfig) -> Facts {
        let bootstrap = probe(&config, &config.bootstrap).await;
        let first = bootstrap.iter().find_map(|probe| probe.cluster.as_ref().ok());
        let brokers = first.map_or(&[][..], |cluster| &cluster.brokers);
        let addresses = Vec::from_iter(brokers.iter().map(|it| host_port(&it.host, it.port)));
        let advertised = probe(&config, &addresses).await;
        let advertised = Vec::from_iter(brokers.iter().map(|it| it.id).zip(advertised));

        let (mut gaps, mut cluster) = (Gaps::new(), None);
        if let Some(first) = first {
            match Cluster::gather(&config, &first.cluster_id, &advertised, &mut gaps).await {
                Ok(found) => cluster = Some(found),
                Err(error) => {
                    let obstacle = Obstacle::Failure(with_causes(&error));
                    gaps.insert("nodes, topics, groups and ACLs", obstacle);
                }
            }
        }
        Facts { config, now: now(), bootstrap, advertised, cluster, gaps }
    }
}

impl Cluster {
    async fn gather(
        config: &ClientConfig,
        id: &str,
        advertised: &[(i32, Probe)],
        gaps: &mut Gaps,
    ) -> Result<Cluster, GatherError> {
        let answering = advertised.iter().filter(|(_, probe)| probe.cluster.is_ok());
        let answering = Vec::from_iter(answering.map(|(_, probe)| probe));
        if answering.is_empty() {
            return Err(GatherError::NoAddress);
        }
        // A client asks any broker, and would mix the answers of both clusters.
        if answering.iter().any(|probe| probe.cluster_id() != Some(id)) {
            return Err(GatherError::OtherCluster);
        }
        let bootstrap = answering.iter().map(|probe| probe.address.clone()).collect();
        // The probes have shown which brokers are down; waiting for them again finds nothing.
        let reconnect_backoff_max = config.reconnect_backoff;
        let config = ClientConfig { bootstrap, reconnect_backoff_max, ..config.clone() };
        let within = config.api_timeout;
        let (client, patient) =
            tokio::try_join!(Client::connect(config.clone()), Client::connect(config))?;
        let survey = Survey::make(&client, &patient, within).await?;
        let admin = &Admin::new(&client);

        let brokers = survey.answering().map(|(id, _)| ConfigResource::Broker(Some(id)));
        let topics = survey.topics.iter().map(|it| ConfigResource::Topic(it.name.to_string()));
        // The starts come first. A group that keeps up has passed them by the time it is asked.
        let starts = offsets::offsets(admin, &survey, Edge::Start).await;
        let (configs, acls, (groups, unlisted), sees_all) = tokio::join!(
            settings::configs(admin, brokers.chain(topics)),
            settings::acls(admin),
            lag::groups(admin, &survey),
            admin.sees_all_topics(),
        );
        // The ends come last, so that no group has passed them.
        let ends = offsets::offsets(admin, &survey, Edge::End).await;
        note_hidden(&survey, &configs, gaps);
        let right = Obstacle::Right { operation: "describe", resource: "topic:*" };
        match sees_all {
            Ok(true) => {}
            Ok(false) => drop(gaps.insert("all topics", right)),
            Err(error) => drop(gaps.insert("all topics", right.or_failure(&error))),
        }
        if let Some(id) = unlisted.first() {
            // The survey keeps no causes.
            let obstacle = match admin.list_groups(&[], &[]).await {
                Err(error) if error.withheld().is_some() => DESCRIBE_CLUSTER.or_failure(&error),
                _ => Obstacle::Failure(format!("node {id} did not list its own")),
            };
            gaps.insert("all groups", obstacle);
        }
        if let Some(error) = groups.iter().find_map(|group| group.progress.as_ref().err()) {
            let right = Obstacle::Right { operation: "describe", resource: "group:*" };
            gaps.insert("the offsets of all groups", right.or_failure(error));
        }
        let acls = acls.inspect_err(|e| drop(gaps.insert("ACLs", DESCRIBE_CLUSTER.or_failure(e))));
        let acls = acls.ok().flatten().unwrap_or_default();
        // Both need the same right, and Apache Kafka does not answer a user who lacks it.
        let users = if acls.is_empty() { None } else { Some(admin.list_users().await) };
        if let Some(Err(error)) = &users {
            gaps.insert("the users in ACLs", DESCRIBE_CLUSTER.or_failure(error));
        }
        let users = users.and_then(Result::ok);
        let mut cluster = Cluster {
            nodes: nodes::nodes(&survey),
            survey,
            configs,
            acls,
            users: users.map(|users| users.into_iter().map(|user| user.name).collect()),
            groups,
            starts,
            ends,
            expiring: BTreeMap::new(),
            hanging: Vec::new(),
            idle_targets: BTreeSet::new(),
            watched: within,
            stalls: Stalls::default(),
        };
        let (stalls, expiring, hanging, idle_targets) = tokio::join!(
            Stalls::find(admin, &cluster.survey, &cluster.groups, &cluster.ends, now()),
            cluster.find_expiring(admin),
            cluster.find_hanging(admin),
            cluster.find_idle_targets(admin),
        );
        if let Some(error) = &stalls.failure {
            gaps.insert("the losses of share groups", DESCRIBE_CLUSTER.or_failure(error));
        }
        match expiring {
            Ok(expiring) => cluster.expiring = expiring,
            Err(error) => {
                gaps.insert("the age of unread records", Obstacle::Failure(with_causes(&error)));
            }
        }
        match hanging {
            Ok(hanging) => cluster.hanging = hanging,
            Err(error) => {
                let right = Obstacle::Right { operation: "read", resource: "topic:*" };
                gaps.insert("transactions", right.or_failure(&error));
            }
        }
        (cluster.idle_targets, cluster.stalls) = (idle_targets, stalls);
        Ok(cluster)
    }

    /// The configs of the brokers that show them.
    pub fn broker_configs(&self) -> impl Iterator<Item = (i32, &[ConfigEntry])> {
        self.survey.answering().filter_map(|(id, _)| {
            let configs = self.configs.get(&ConfigResource::Broker(Some(id)))?;
            Some((id, configs.as_deref().ok()?))
        })
    }

    pub fn topic_config(&self, topic: &str, key: &str) -> Option<&str> {
        let configs = self.configs.get(&ConfigResource::Topic(topic.to_owned()))?;
        settings::value(configs.as_ref().ok()?, key)
    }

    /// Whether retention applies to a topic. Without its configs: the default.
    pub(crate) fn has_retention(&self, topic: &str) -> bool {
        self.topic_config(topic, "cleanup.policy").is_none_or(|policy| policy.contains("delete"))
    }

    async fn find_expiring(&self, admin: &Admin) -> Result<BTreeMap<Partition, i64>, ClientError> {
        let (now, mut wanted) = (now().0, BTreeMap::new());
        for (topic, positions) in self.groups.iter().flat_map(Group::topics) {
            let retention = self.topic_config(topic, "retention.ms").and_then(|it| it.parse().ok());
            let retention = retention.filter(|ms: &i64| *ms > 0 && self.has_retention(topic));
            let Some(retention) = retention else { continue };
            let old = Millis(now.saturating_sub(retention / 100 * EXPIRING_PERCENT));
            let ends = self.ends.of(topic);
            let unread = positions.iter().filter(|it| {
                ends.value(it.partition).is_some_and(|end| it.lag(Some(end)) > Some(0))
            });
            wanted.extend(unread.map(|it| ((topic.clone(), it.partition), OffsetSpec::At(old))));
        }
        let wanted = Vec::from_iter(wanted.into_iter().map(|((topic, at), old)| (topic, at, old)));
        let listed = admin.list_offsets(&wanted, Isolation::ReadUncommitted).await?;
        let found = listed.into_iter().filter_map(|((topic, partition), first_young)| {
            let offset = first_young.ok()?.offset.or(self.ends.of(&topic).value(partition))?;
            Some(((topic, partition), offset))
        });
        Ok(found.collect())
    }

    async fn find_hanging(&self, admin: &Admin) -> Result<Vec<OpenTransaction>, ClientError> {
        let limits = self.broker_configs().filter_map(|(_, configs)| {
            settings::value(configs, "transaction.max.timeout.ms")?.parse::<i64>().ok()
        });
        let longest = limits.max().unwrap_or(LONGEST_TRANSACTION_MS);
        let idle_since = Millis(now().0.saturating_sub(longest));
        let mut open = Vec::new();
        for (leader, topics) in offsets::by_leader(&self.survey) {
            // A partition without an end offset is changing its leader, and would fail the request.
            let partitions = topics.iter().flat_map(|(topic, numbers)| {
                let ends = self.ends.of(topic);
                let served = numbers.iter().filter(move |at| ends.get(**at).is_some());
                served.map(|at| (topic.clone(), *at))
            });
            let partitions = Vec::from_iter(partitions);
            open.extend(admin.open_transactions(&partitions, Some(leader), idle_since).await?);
        }
        if open.is_empty() { Ok(open) } else { admin.hanging_transactions(open).await }
    }

    /// Judges brokers, not partitions: under a throttle, some partitions wait while others copy.
    async fn find_idle_targets(&self, admin: &Admin) -> BTreeSet<i32> {
        let moving = &self.survey.moving;
        let mut idle = BTreeMap::new();
        for (id, told) in self.survey.answering() {
            if let Some(dirs) = &told.dirs
                && moving.iter().any(|one| one.adding.contains(&id))
            {
                idle.insert(id, copied_bytes(moving, id, dirs));
            }
        }
        let begun = Instant::now();
        while !idle.is_empty() && begun.elapsed() < self.watched {
            tokio::time::sleep(Duration::from_millis(250)).await;
            let still = admin.list_reassignments().await.unwrap_or_default();
            for (id, before) in idle.clone() {
                let dirs = admin.describe_log_dirs_of(id).await;
                let is_same = dirs.is_ok_and(|dirs| copied_bytes(moving, id, &dirs) == before);
                if !is_same || still.iter().all(|one| !one.adding.contains(&id)) {
                    idle.remove(&id);
                }
            }
        }
        idle.into_keys().collect()
    }
}

fn now() -> Millis {
    Millis(SystemTime::UNIX_EPOCH.elapsed().map_or(0, |since| since.as_millis() as i64))
}

/// The size of the replicas that moves add to a broker.
fn copied_bytes(moving: &[Reassignment], broker: i32, dirs: &[LogDir]) -> i64 {
    let added = moving.iter().filter(|one| one.adding.contains(&broker));
    let added = BTreeSet::from_iter(added.map(|one| (one.topic.as_str(), one.partition)));
    let replicas = dirs.iter().flat_map(|dir| &dir.partitions);
    let copies = replicas.filter(|it| added.contains(&(it.topic.as_str(), it.partition)));
    copies.map(|it| it.size_bytes).fold(0, i64::saturating_add)
}

/// Notes the parts of the survey and the configs that the cluster did not show.
fn note_hidden(survey: &Survey, configs: &Configs, gaps: &mut Gaps) {
    if survey.disks_withheld() == Some(Withheld::Absent) {
        gaps.insert("disks", Obstacle::Absent);
    }
    if matches!(survey.controllers, Controllers::Absent) {
        gaps.insert("controllers", Obstacle::Absent);
    }
    let hides_disks = survey.disks_withheld() == Some(Withheld::Denied);
    if hides_disks || matches!(survey.controllers, Controllers::Hidden) {
        gaps.insert("controllers, disks, moves and all groups", DESCRIBE_CLUSTER);
    }
    for (resource, configs) in configs {
        let Err(error) = configs else { continue };
        let (subject, resource) = match resource {
            ConfigResource::Topic(_) => ("the configs of all topics", "topic:*"),
            _ => ("the configs of all nodes", "cluster"),
        };
        let right = Obstacle::Right { operation: "describe-configs", resource };
        gaps.entry(subject).or_insert_with(|| right.or_failure(error));
    }
}
