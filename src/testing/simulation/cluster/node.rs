//! A node's machine, with a service manager that keeps `klog serve` running on it.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use klog_base::with_causes;
use klog_os::Os;
use klog_startup::joining::Settings;
use klog_startup::{Broker, Loggers};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use super::settings::host;
use super::state::Cluster;
use super::{Invariant, Plan};
use crate::machine::{Drive, Machine, Process, note, pause, pick, reached, spawn};

/// systemd's default, after which it kills a service that does not stop.
const STOP_TIME: Duration = Duration::from_secs(90);

pub(super) struct Node {
    /// The place in the plan, which decides the node's options.
    pub index: usize,
    pub machine: Rc<Machine>,
    /// False before the node is added to the cluster, and after it is removed.
    pub is_member: Cell<bool>,
    /// The node gets no new replicas.
    pub is_leaving: Cell<bool>,
    /// The node has at some time been no eligible leader, although it had all records.
    pub is_unproven: Cell<bool>,
    /// A fault that takes data is at work.
    pub is_being_damaged: Cell<bool>,
    /// A segment may still wait for its repair, which no page shows.
    pub has_damaged_segment: Cell<bool>,
    /// The node's id while it serves.
    id: Cell<Option<i32>>,
    /// The failed starts since the node last served, and the last reason.
    pub refusals: RefCell<(u32, String)>,
    /// Settings in place of those of the plan, from the next start on.
    pub overrides: RefCell<Settings>,
    process: RefCell<Option<Rc<Process>>>,
    sigterm: RefCell<Rc<Notify>>,
    /// The number of [`Down`]s.
    holds: Cell<u32>,
}

/// Keeps a node from starting again.
pub(super) struct Down(Rc<Node>);

impl Drop for Down {
    fn drop(&mut self) {
        self.0.holds.set(self.0.holds.get() - 1);
    }
}

impl Node {
    pub(super) fn new(index: usize, plan: &Plan) -> Rc<Node> {
        Node::on(Machine::new(&host(index), [10, 0, 0, index as u8 + 1], plan.drives), index)
    }

    pub(super) fn on(machine: Rc<Machine>, index: usize) -> Rc<Node> {
        machine.processors.set(pick(&[1, 2, 8]));
        Rc::new(Node {
            index,
            machine,
            is_member: Cell::new(true),
            is_leaving: Cell::new(false),
            is_unproven: Cell::new(false),
            is_being_damaged: Cell::new(false),
            has_damaged_segment: Cell::new(false),
            id: Cell::new(None),
            refusals: RefCell::default(),
            overrides: RefCell::default(),
            process: RefCell::default(),
            sigterm: RefCell::default(),
            holds: Cell::new(0),
        })
    }

    pub(super) fn name(&self) -> &str {
        &self.machine.name
    }

    pub(super) fn process(&self) -> Option<Rc<Process>> {
        self.process.borrow().clone().filter(|process| !process.has_ended())
    }

    /// The node's id, if its start is complete.
    pub(super) fn serving_id(&self) -> Option<i32> {
        self.process().and(self.id.get())
    }

    pub(super) fn drives(&self) -> Vec<Drive> {
        self.machine.drives.borrow().clone()
    }

    fn hold(self: &Rc<Node>) -> Down {
        self.holds.set(self.holds.get() + 1);
        Down(self.clone())
    }

    /// A node that ends while it starts or stops cannot prove that it has all its records.
    fn interrupt(&self) {
        if self.process().is_some() && self.serving_id().is_none() {
            self.is_unproven.set(true);
        }
    }

    /// kill -9
    pub(super) fn kill(self: &Rc<Node>) -> Down {
        self.interrupt();
        self.process().inspect(|process| process.kill());
        self.hold()
    }

    pub(super) fn cut_power(self: &Rc<Node>) -> Down {
        self.is_unproven.set(true);
        self.machine.cut_power();
        self.hold()
    }

    /// `systemctl stop`. Returns whether the node has ended by itself.
    pub(super) async fn stop(self: &Rc<Node>) -> (Down, bool) {
        let down = self.hold();
        let Some(process) = self.process() else { return (down, true) };
        self.interrupt();
        self.sigterm.borrow().notify_one();
        let has_ended = timeout(STOP_TIME, process.ended()).await.is_ok();
        process.kill();
        (down, has_ended)
    }

    /// Starts the node, and again after each end, while it is a member and no [`Down`] exists.
    pub(super) fn supervise(self: &Rc<Node>, cluster: &Rc<Cluster>) {
        let node = self.clone();
        let plan = cluster.plan.clone();
        spawn(async move {
            while node.is_member.get() {
                if node.holds.get() > 0 {
                    sleep(Duration::from_millis(50)).await;
                    continue;
                }
                node.machine.boot();
                node.start(&plan).ended().await;
                if node.holds.get() == 0 {
                    pause(100, 2000).await;
                }
            }
        });
    }

    pub(super) fn start(self: &Rc<Node>, plan: &Rc<Plan>) -> Rc<Process> {
        let node = self.clone();
        let plan = plan.clone();
        let sigterm = Rc::<Notify>::default();
        self.sigterm.replace(sigterm.clone());
        self.id.set(None);
        self.refusals.borrow_mut().0 += 1;
        let process = Process::start(&self.machine, async move {
            note(format_args!("starts"));
            if let Err(reason) = node.serve(&plan, &sigterm).await {
                note(format_args!("exits: {reason}"));
                reached("exits with an error");
                node.refusals.borrow_mut().1 = reason;
            }
        });
        self.process.replace(Some(process.clone()));
        process
    }

    /// The life of `klog serve`.
    async fn serve(&self, plan: &Plan, sigterm: &Notify) -> Result<(), String> {
        let start = async {
            let overrides = self.overrides.borrow().clone();
            let config = plan.config(self.index, self.name(), overrides).await?;
            let started = Broker::start(config, Os::current(), Loggers::default()).await;
            started.map_err(|error| with_causes(&error))
        };
        let broker = tokio::select! {
            biased;
            started = Box::pin(start) => started?,
            () = sigterm.notified() => return Ok(()),
        };
        note(format_args!("serves as node {}", broker.node_id()));
        self.id.set(Some(broker.node_id()));
        self.refusals.take();
        let reason = tokio::select! {
            biased;
            () = sigterm.notified() => None,
            error = broker.expelled() => Some((with_causes(&error), false)),
            () = broker.disks_failed() => Some(("every log directory has failed".into(), true)),
        };
        self.id.set(None);
        let stopped = match reason {
            Some((_, false)) => broker.shutdown_with_cluster().await,
            _ => broker.shutdown().await,
        };
        stopped.map_err(|error| with_causes(&error))?;
        reason.map_or(Ok(()), |(reason, _)| Err(reason))
    }
}

impl Cluster {
    /// A healthy cluster stops by itself.
    pub(super) async fn stop_all(&self) -> Vec<Down> {
        let members = self.members();
        let stopped = futures_util::future::join_all(members.iter().map(Node::stop)).await;
        for (node, (_, has_ended)) in members.iter().zip(&stopped) {
            Invariant::Progress.check(*has_ended, || format!("{} ignores SIGTERM", node.name()));
        }
        stopped.into_iter().map(|(down, _)| down).collect()
    }
}
