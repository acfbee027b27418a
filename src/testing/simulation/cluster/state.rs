//! The cluster of a run, and the facts that its loads and faults share.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ops::Deref;
use std::rc::Rc;
use std::time::Duration;

use klog_client::{Admin, Client, ClientConfig};
use tokio::time::sleep;

use super::loads::Ledger;
use super::node::Node;
use super::settings::address;
use super::{Invariant, Plan};
use crate::machine::{Bucket, Machine, Process, between, network, note, now_ms, pick};

const POLL: Duration = Duration::from_millis(250);
/// A packet arrives within this time after its link has healed.
const LATE_MS: i64 = 5000;
/// The largest error of a clock. A broker refuses records that are over an hour ahead.
pub(super) const MAX_STEP_MS: i64 = 3_000_000;
const MAX_NODES: usize = 5;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Phase {
    Start,
    Storm,
    Calm,
    /// The writers stop, and the loads check their results.
    Drain,
}

pub(super) struct Cluster {
    pub plan: Rc<Plan>,
    /// With a spare one, which may join.
    pub nodes: Vec<Rc<Node>>,
    /// The machine of the loads. The operator has another one, which no fault reaches.
    pub clients: Rc<Machine>,
    pub bucket: Bucket,
    /// The node that may lack data. It is the only one until the cluster is whole again.
    pub damaged: RefCell<Option<Rc<Node>>>,
    pub has_stepped_clocks: Cell<bool>,
    /// The faults that have not healed yet.
    pub open_faults: Cell<usize>,
    /// The clients that a fault may kill or pause.
    pub programs: RefCell<Vec<Rc<Process>>>,
    /// The histories of all topics.
    pub ledgers: RefCell<Vec<Rc<Ledger>>>,
    /// The number of [`Delaying`]s.
    delays: Cell<usize>,
    timely_from_ms: Cell<i64>,
    phase: Cell<Phase>,
    /// The time of the last success of each kind of work.
    successes: RefCell<BTreeMap<String, i64>>,
}

impl Cluster {
    pub(super) fn new(plan: Plan) -> Rc<Cluster> {
        network(|network| {
            network.quality.delay_ms = pick(&[1, 1, 3, 10]);
            network.quality.window = pick(&[4 << 10, 64 << 10, 1 << 20]);
        });
        let count = MAX_NODES.min(plan.nodes + 1);
        let nodes = Vec::from_iter((0..count).map(|index| Node::new(index, &plan)));
        nodes[plan.nodes..].iter().for_each(|spare| spare.is_member.set(false));
        let sync_ms = pick(&[0, 0, 2, 10]);
        for drive in nodes.iter().flat_map(|node| node.drives()) {
            drive.change(|it| it.sync_ms = between(0, sync_ms));
        }
        Rc::new(Cluster {
            plan: Rc::new(plan),
            nodes,
            clients: Machine::new("client", [10, 0, 1, 1], 0),
            bucket: Bucket::install(),
            damaged: RefCell::default(),
            programs: RefCell::default(),
            ledgers: RefCell::default(),
            delays: Cell::new(0),
            timely_from_ms: Cell::new(0),
            has_stepped_clocks: Cell::new(false),
            open_faults: Cell::new(0),
            phase: Cell::new(Phase::Start),
            successes: RefCell::default(),
        })
    }

    pub(super) fn members(&self) -> Vec<Rc<Node>> {
        self.nodes.iter().filter(|node| node.is_member.get()).cloned().collect()
    }

    /// A node that has never been a member.
    pub(super) fn spare(&self) -> Option<&Rc<Node>> {
        self.nodes.iter().find(|node| !node.is_member.get() && !node.is_leaving.get())
    }

    pub(super) fn brokers(&self) -> Vec<Rc<Node>> {
        self.members().into_iter().filter(|node| self.plan.is_broker(node.index)).collect()
    }

    pub(super) fn node_with_id(&self, id: i32) -> Option<Rc<Node>> {
        self.members().into_iter().find(|node| node.serving_id() == Some(id))
    }

    pub(super) fn phase(&self) -> Phase {
        self.phase.get()
    }

    pub(super) fn enter(&self, phase: Phase) {
        note(format_args!("== {phase:?}"));
        self.phase.set(phase);
    }

    pub(super) fn is_draining(&self) -> bool {
        self.phase() == Phase::Drain
    }

    /// Whether no request has been held up lately. Otherwise one may take effect after its client has
    /// sent it again, and a coordinator that is cut off may still answer.
    pub(super) fn is_timely(&self) -> bool {
        self.delays.get() == 0 && now_ms() >= self.timely_from_ms.get()
    }

    pub(super) fn delaying(self: &Rc<Cluster>) -> Delaying {
        self.delays.update(|count| count + 1);
        Delaying(self.clone())
    }

    /// Requires progress of this work from now on.
    pub(super) fn expect(&self, work: &str) {
        self.successes.borrow_mut().insert(work.to_owned(), -1);
    }

    pub(super) fn dismiss(&self, work: &str) {
        self.successes.borrow_mut().remove(work);
    }

    pub(super) fn succeeded(&self, work: &str) {
        if let Some(last) = self.successes.borrow_mut().get_mut(work) {
            *last = now_ms();
        }
    }

    /// The expected work without a success since a time.
    pub(super) fn stuck_since(&self, since_ms: i64) -> Vec<String> {
        let successes = self.successes.borrow();
        successes.iter().filter(|(_, at)| **at < since_ms).map(|(work, _)| work.clone()).collect()
    }

    /// Waits until all expected work has succeeded once more.
    pub(super) async fn until_progress(&self, when: &str, limit: Duration) {
        let since_ms = now_ms();
        let has_progress = async || match self.stuck_since(since_ms) {
            stuck if stuck.is_empty() => Ok(()),
            stuck => Err(stuck.join(", ")),
        };
        until(&format!("all work succeeds {when}"), limit, has_progress).await;
    }

    /// A client with short timeouts.
    pub(super) async fn client(&self) -> Connected {
        self.connect(Duration::from_secs(4)).await
    }

    /// A client that sends all requests to one node.
    pub(super) async fn client_of(&self, node: &Node) -> Option<Connected> {
        let config = ClientConfig {
            bootstrap: vec![address(node.index)],
            broker_address: Some(address(node.index)),
            api_timeout: Duration::from_secs(4),
            ..ClientConfig::default()
        };
        Client::connect(config).await.ok().map(Connected)
    }

    /// Waits until a broker answers.
    pub(super) async fn connect(&self, request_timeout: Duration) -> Connected {
        loop {
            let mut bootstrap = Vec::from_iter(self.brokers().iter().map(|it| address(it.index)));
            let first = between(0, bootstrap.len() as u64 - 1);
            bootstrap.rotate_left(first as usize);
            let config = ClientConfig {
                bootstrap,
                request_timeout,
                api_timeout: request_timeout * 2,
                connect_timeout: request_timeout / 2,
                allow_auto_create: false,
                ..ClientConfig::default()
            };
            match Client::connect(config).await {
                Ok(client) => return Connected(client),
                Err(_) => sleep(POLL).await,
            }
        }
    }
}

/// A fault that may hold up requests, until this value is dropped.
pub(super) struct Delaying(Rc<Cluster>);

impl Drop for Delaying {
    fn drop(&mut self) {
        self.0.delays.update(|count| count - 1);
        self.0.timely_from_ms.set(now_ms() + LATE_MS);
    }
}

/// A client that closes its connections when it is dropped.
pub(super) struct Connected(Client);

impl Connected {
    pub(super) fn admin(&self) -> Admin {
        Admin::new(&self.0)
    }
}

impl Deref for Connected {
    type Target = Client;

    fn deref(&self) -> &Client {
        &self.0
    }
}

impl Drop for Connected {
    fn drop(&mut self) {
        self.0.close();
    }
}

/// Repeats `attempt` until it succeeds. After `limit`, its last obstacle ends the run.
pub(super) async fn until<T>(
    goal: &str,
    limit: Duration,
    mut attempt: impl AsyncFnMut() -> Result<T, String>,
) -> T {
    let mut obstacle = "no answer".to_owned();
    let repeat = async {
        loop {
            match attempt().await {
                Ok(done) => return done,
                Err(reason) => obstacle = reason,
            }
            sleep(POLL).await;
        }
    };
    if let Ok(done) = tokio::time::timeout(limit, Box::pin(repeat)).await {
        return done;
    }
    Invariant::Progress.broken(format!("waited {limit:?} until {goal}: {obstacle}"));
    std::future::pending().await
}

/// An error as the obstacle of [`until`].
pub(super) fn text(error: impl std::error::Error) -> String {
    klog_base::with_causes(&error)
}
