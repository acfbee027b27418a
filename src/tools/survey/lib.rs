//! Gathers the facts about a cluster that `cluster`, `doctor`, `top`, `export` and `apply` work
//! with. A node that does not answer delays the others by a few seconds at most.
//!
//! A [`Survey`] has nodes, controllers and partitions; [`nodes`], [`partitions`], [`voters`] and
//! [`findings`] judge them. [`probe`] examines a single address, [`settings`] reads configs and
//! ACLs, [`offsets`] the offsets of partitions, and [`lag`] the progress of groups. [`lookup`]
//! reads a few topics and offsets without a survey, and [`activity`] their readers and last records.
//! [`scrub`] compares the records of replicas.

pub mod activity;
mod certificates;
pub mod findings;
pub mod lag;
pub mod lookup;
pub mod nodes;
pub mod offsets;
pub mod partitions;
pub mod probe;
pub mod queues;
pub mod scrub;
pub mod settings;
pub mod stopping;
pub mod voters;

use std::collections::BTreeMap;
use std::time::Duration;

use klog_client::{
    Admin, Client, ClientError, ConnectionError, LogDir, QuorumDescription, Reassignment,
    RegisteredBroker, TopicDescription, Withheld,
};
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The longest wait for a node.
pub const PATIENCE: Duration = Duration::from_secs(5);
/// A running controller has fetched from a new leader by then.
const ELECTION: Duration = Duration::from_secs(2);
/// The key of an API that only brokers with ZooKeeper have.
const LEADER_AND_ISR: i16 = 4;

/// The cluster's description of itself.
pub struct Survey {
    pub brokers: Vec<RegisteredBroker>,
    pub controllers: Controllers,
    /// Sorted by name.
    pub topics: Vec<TopicDescription>,
    pub moving: Vec<Reassignment>,
    /// By node id; `None` for a broker that did not answer in time. Fenced brokers are not asked.
    pub answers: BTreeMap<i32, Option<Told>>,
}

/// The known state of the controllers.
pub enum Controllers {
    Quorum(QuorumDescription),
    /// In a cluster with ZooKeeper, one of the brokers.
    Broker(i32),
    /// No controller is active.
    Missing,
    /// The user may not see them.
    Hidden,
    /// The cluster has no API that shows them.
    Absent,
}

/// A broker's description of itself. Fields are `None` if it refuses.
pub struct Told {
    pub dirs: Option<Vec<LogDir>>,
    /// The reason why `dirs` is missing.
    pub withheld: Option<Withheld>,
    pub klog_version: Option<String>,
    /// The reason why tiered storage does not work.
    pub bucket_failure: Option<String>,
    /// The time when `dirs` arrived.
    pub at: Instant,
}

impl Survey {
    /// Without an active controller, brokers keep some requests waiting, and the next ones on the same
    /// connection too. Those go through `patient`, a second client.
    ///
    /// # Errors
    /// If no broker answers.
    pub async fn make(
        client: &Client,
        patient: &Client,
        within: Duration,
    ) -> Result<Survey, ClientError> {
        Survey::gather(client, patient, within.min(PATIENCE), Some(ELECTION)).await
    }

    /// [`Self::make`] for a caller that looks again soon: does not wait for the end of an election.
    /// Does not ask for controllers that `are_hidden`: Apache Kafka logs each refusal as an error.
    ///
    /// # Errors
    /// If no broker answers.
    pub async fn glance(
        client: &Client,
        patient: &Client,
        within: Duration,
        are_hidden: bool,
    ) -> Result<Survey, ClientError> {
        Survey::gather(client, patient, within, (!are_hidden).then_some(Duration::ZERO)).await
    }

    /// `election` is the longest wait for its end; without it, the controllers are not asked.
    async fn gather(
        client: &Client,
        patient: &Client,
        within: Duration,
        election: Option<Duration>,
    ) -> Result<Survey, ClientError> {
        let (admin, patient_admin) = (&Admin::new(client), &Admin::new(patient));
        let brokers = admin.describe_brokers().await?;
        let of_controllers = async {
            let Some(election) = election else { return (Controllers::Hidden, Vec::new()) };
            let (controllers, moving) = tokio::join!(
                controllers(patient, within, election),
                // Without an active controller, nothing moves.
                tokio::time::timeout(within, patient_admin.list_reassignments()),
            );
            (controllers, moving.ok().and_then(Result::ok).unwrap_or_default())
        };
        let ((controllers, moving), topics, answers) = tokio::join!(
            of_controllers,
            admin.describe_all_topics(),
            answers(admin, &brokers, within)
        );
        Ok(Survey { brokers, controllers, topics: topics?, moving, answers })
    }

    pub fn quorum(&self) -> Option<&QuorumDescription> {
        match &self.controllers {
            Controllers::Quorum(quorum) => Some(quorum),
            Controllers::Broker(_)
            | Controllers::Missing
            | Controllers::Hidden
            | Controllers::Absent => None,
        }
    }

    /// The brokers that have answered.
    pub fn answering(&self) -> impl Iterator<Item = (i32, &Told)> {
        self.answers.iter().filter_map(|(id, told)| Some((*id, told.as_ref()?)))
    }

    /// The reason why the disks and sizes of a broker that has answered are unknown.
    pub fn disks_withheld(&self) -> Option<Withheld> {
        self.answering().find_map(|(_, told)| told.withheld)
    }

    /// Whether a broker was asked and did not answer.
    pub fn is_silent(&self, broker: i32) -> bool {
        self.answers.get(&broker).is_some_and(Option::is_none)
    }

    /// The partitions that lack a leader or an in-sync replica.
    pub fn lacking(&self) -> Vec<partitions::PartitionRow> {
        partitions::lacking(&self.topics, &self.moving, |broker| self.is_silent(broker))
    }

    pub fn topic(&self, name: &str) -> Option<&TopicDescription> {
        let at = self.topics.binary_search_by(|topic| topic.name.as_str().cmp(name)).ok()?;
        self.topics.get(at)
    }
}

async fn controllers(client: &Client, within: Duration, election: Duration) -> Controllers {
    let described =
        tokio::time::timeout(within, settled_quorum(&Admin::new(client), election)).await;
    match described {
        Ok(Ok(quorum)) => Controllers::Quorum(quorum),
        Ok(Err(error)) => match error.withheld() {
            Some(Withheld::Absent) => controller_without_quorum(client).await,
            Some(Withheld::Denied) => Controllers::Hidden,
            None => Controllers::Missing,
        },
        Err(_) => Controllers::Missing,
    }
}

/// Only brokers with ZooKeeper report the real controller. Others report any broker, or none.
async fn controller_without_quorum(client: &Client) -> Controllers {
    let connection = client.any_connection().await;
    if connection.is_ok_and(|it| !it.api_versions().contains_key(&LEADER_AND_ISR)) {
        return Controllers::Absent;
    }
    let controller = Admin::new(client).describe_cluster().await.ok().and_then(|it| it.controller);
    controller.map_or(Controllers::Missing, Controllers::Broker)
}

/// Shortly after an election the new leader has not heard of all voters yet.
async fn settled_quorum(
    admin: &Admin,
    election: Duration,
) -> Result<QuorumDescription, ClientError> {
    let asked = Instant::now();
    loop {
        let quorum = admin.describe_quorum().await?;
        let others = || quorum.voters.iter().filter(|voter| voter.id != quorum.leader);
        let leader = quorum.voters.iter().find(|voter| voter.id == quorum.leader);
        let tells_times = leader.is_some_and(|leader| leader.last_fetch.is_some());
        let is_settled = !tells_times || others().all(|voter| voter.last_fetch.is_some());
        if is_settled || asked.elapsed() >= election {
            return Ok(quorum);
        }
        tokio::time::sleep(election / 10).await;
    }
}

async fn answers(
    admin: &Admin,
    brokers: &[RegisteredBroker],
    within: Duration,
) -> BTreeMap<i32, Option<Told>> {
    let asked = brokers.iter().filter(|broker| !broker.fenced).map(|broker| {
        let (admin, id) = (admin.clone(), broker.info.id);
        async move { (id, tokio::time::timeout(within, ask(&admin, id)).await.ok().flatten()) }
    });
    at_once(asked).await.into_iter().collect()
}

async fn ask(admin: &Admin, broker: i32) -> Option<Told> {
    let (dirs, withheld) = match admin.describe_log_dirs_of(broker).await {
        Ok(dirs) => (Some(dirs), None),
        Err(error @ ClientError::Refused { .. }) => {
            (None, error.withheld().or(Some(Withheld::Absent)))
        }
        Err(error) => {
            let withheld = error.withheld()?;
            // The client has sent no request, so the broker has yet to show that it answers.
            let sign = admin.sample_end_offsets(broker, &[]).await;
            if let Err(ClientError::Connection(ConnectionError::TimedOut { .. })) = sign {
                return None;
            }
            (None, Some(withheld))
        }
    };
    let at = Instant::now();
    let klog_version = admin.klog_version(broker).await.ok().flatten();
    let bucket_failure = match dirs.is_some() && klog_version.is_some() {
        true => admin.bucket_failure(broker).await.ok().flatten(),
        false => None,
    };
    Some(Told { dirs, withheld, klog_version, bucket_failure, at })
}

/// Runs the futures at the same time, and returns their results in any order.
async fn at_once<T: Send + 'static>(
    futures: impl Iterator<Item = impl Future<Output = T> + Send + 'static>,
) -> Vec<T> {
    JoinSet::from_iter(futures).join_all().await
}
