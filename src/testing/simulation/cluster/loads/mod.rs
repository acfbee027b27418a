//! The work of clients. Each load has its own topics, keeps the history of its clients, and checks
//! it: at once where it can, and against the cluster's content after the last fault.

mod admin;
mod groups;
mod housekeeping;
mod ledger;
mod monitor;
mod offsets;
mod pipelining;
mod queue;
mod records;
mod transactions;

use std::rc::Rc;
use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use klog_client::{NewTopic, TopicName};
use tokio::time::sleep;

pub(super) use ledger::Ledger;
pub(super) use records::write_some;

use super::health::PATIENCE;
use super::state::{Cluster, Connected, text, until};
use crate::machine::{Process, pause, pick};

pub(super) const COMPACTED: &str = "compacted";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Load {
    /// Idempotent producers, a consumer, and a client that lists offsets.
    Records,
    /// Transactional producers, with zombies, and a consumer with `read_committed`.
    Transactions,
    /// A group that copies one topic to another in transactions.
    Copies,
    ClassicGroup,
    /// A group with the consumer protocol, and sometimes with classic members too.
    ConsumerGroup,
    ShareGroup,
    Compaction,
    /// Retention and trims.
    Retention,
    /// A tiered topic with trims.
    Tiered,
    /// Partitions that get their last record just before their replicas change.
    Idle,
    /// Changes of topics and configs, reassignments and elections.
    Admin,
    /// Changes of quotas, users, the brokers' settings and a group's offsets.
    Housekeeping,
    /// Requests that do not wait for the responses to earlier ones.
    Pipelining,
    /// Scrapes of the metrics, and the questions of the operator's tools.
    Monitoring,
}

impl Load {
    pub const ALL: [Load; 14] = [
        Load::Records,
        Load::Transactions,
        Load::Copies,
        Load::ClassicGroup,
        Load::ConsumerGroup,
        Load::ShareGroup,
        Load::Compaction,
        Load::Retention,
        Load::Tiered,
        Load::Idle,
        Load::Admin,
        Load::Housekeeping,
        Load::Pipelining,
        Load::Monitoring,
    ];

    /// Works until the phase `Drain`, and checks the results.
    pub(super) fn run(self, cluster: Rc<Cluster>) -> LocalBoxFuture<'static, ()> {
        let work = format!("setup of {self:?}");
        cluster.expect(&work);
        let setup = Setup { cluster, work };
        match self {
            Load::Records => Box::pin(records::plain(setup)),
            Load::Transactions => Box::pin(transactions::with_zombies(setup)),
            Load::Copies => Box::pin(transactions::copies(setup)),
            Load::ClassicGroup => Box::pin(groups::run(setup, true)),
            Load::ConsumerGroup => Box::pin(groups::run(setup, false)),
            Load::ShareGroup => Box::pin(queue::run(setup)),
            Load::Compaction => Box::pin(records::compacted(setup)),
            Load::Retention => Box::pin(records::expiring(setup)),
            Load::Tiered => Box::pin(records::tiered(setup)),
            Load::Idle => Box::pin(records::idle(setup)),
            Load::Admin => Box::pin(admin::run(setup)),
            Load::Housekeeping => Box::pin(housekeeping::run(setup)),
            Load::Pipelining => Box::pin(pipelining::run(setup)),
            Load::Monitoring => Box::pin(monitor::run(setup)),
        }
    }
}

/// A load that prepares its topics. The faults wait for it.
struct Setup {
    cluster: Rc<Cluster>,
    work: String,
}

impl Setup {
    async fn ledger(&self, topic: Topic) -> Rc<Ledger> {
        Ledger::create(&self.cluster, topic).await
    }

    /// Replaces the setup with the work whose progress is required.
    fn finish(self, works: &[&str]) -> Rc<Cluster> {
        works.iter().for_each(|work| self.cluster.expect(work));
        self.cluster.dismiss(&self.work);
        self.cluster
    }
}

/// The topic of a load.
#[derive(Clone, Debug)]
pub(super) struct Topic {
    name: TopicName,
    partitions: i32,
    configs: Vec<(String, String)>,
    assignments: Vec<Vec<i32>>,
}

impl Topic {
    pub(super) fn new(name: &str, partitions: i32) -> Topic {
        let name = TopicName::new(name).expect("the name is valid");
        let topic = Topic { name, partitions, configs: Vec::new(), assignments: Vec::new() };
        topic.with("segment.bytes", pick(&[1024, 4096, 32768]))
    }

    /// A topic with one partition on these brokers, of which one is enough.
    pub(super) fn on_brokers(name: &str, replicas: Vec<i32>) -> Topic {
        let topic =
            Topic::new(name, 1).with("min.insync.replicas", 1).with("segment.bytes", 1 << 20);
        Topic { assignments: vec![replicas], ..topic }
    }

    fn with(mut self, key: &str, value: impl ToString) -> Topic {
        self.configs.retain(|(known, _)| known != key);
        self.configs.push((key.to_owned(), value.to_string()));
        self
    }

    fn config(&self, key: &str) -> Option<&str> {
        self.configs.iter().find(|(known, _)| known == key).map(|(_, value)| value.as_str())
    }

    fn to_new(&self) -> NewTopic {
        NewTopic {
            partitions: self.assignments.is_empty().then_some(self.partitions),
            assignments: self.assignments.clone(),
            configs: self.configs.clone(),
            ..NewTopic::new(self.name.clone())
        }
    }

    /// Waits until all brokers know the topic.
    async fn create(&self, cluster: &Rc<Cluster>) {
        let create = async || {
            let client = cluster.client().await;
            let created = client.admin().create_topics(&[self.to_new()], false).await;
            match created.map_err(text)?.remove(0).1 {
                Err(error) if error.code() != Some(klog_base::ErrorCode::TopicAlreadyExists) => {
                    Err(text(error))
                }
                _ => Ok(()),
            }
        };
        until(&format!("{} is created", self.name), PATIENCE, create).await;
        sleep(Duration::from_millis(500)).await;
    }
}

/// Runs a program on the clients' machine, and again after each end, until the phase `Drain`.
async fn keep_running<F: Future<Output = ()> + 'static>(
    cluster: &Rc<Cluster>,
    program: impl Fn(Rc<Cluster>, Connected) -> F + Clone + 'static,
) {
    while !cluster.is_draining() {
        let process = start_client(cluster, program.clone());
        cluster.programs.borrow_mut().push(process.clone());
        process.ended().await;
        pause(50, 1500).await;
    }
}

fn start_client<F: Future<Output = ()> + 'static>(
    cluster: &Rc<Cluster>,
    program: impl FnOnce(Rc<Cluster>, Connected) -> F + 'static,
) -> Rc<Process> {
    let cluster = cluster.clone();
    Process::start(&cluster.clients.clone(), async move {
        let timeout = if cluster.plan.is_hasty { pick(&[2, 5]) } else { pick(&[5, 30]) };
        let client = cluster.connect(Duration::from_secs(timeout)).await;
        program(cluster, client).await;
    })
}
