//! This broker in a cluster with others: it registers with the controllers and sends heartbeats,
//! follows leaders on other brokers, and asks for changes of in-sync replicas. A single node has none
//! of this.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod apply;
mod comparisons;
mod cuts;
mod dir_assignments;
mod fetch_session;
mod fetcher;
mod fetchers;
mod forwarding;
mod heartbeats;
mod isr_changes;
mod missed_deletes;
pub mod observe;
mod out_of_range;
mod peers;
mod quotas;
mod register;
mod repairs;

use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

pub use self::dir_assignments::report_dirs;
pub use self::observe::{last_broker_epoch, observe};
pub use self::peers::{PeerError, Peers};
pub use self::register::{RegisterError, Registered, register};
pub use heartbeats::new_incarnation;

use self::fetchers::Fetchers;
use self::forwarding::{ControllerVersions, refresh_versions};
use self::heartbeats::{Heartbeats, TargetState};
use self::quotas::ReplicationQuotas;
use futures_util::future::BoxFuture;
use klog_base::millis;
use klog_config::Topology;
use klog_net::{ConnectionSettings, ListenerName};
use klog_partition::{ControllerRequests, DamagedSegment, Partition, Storage};
use klog_quorum::{ControllerLink, Memory};

/// The longest wait until the controller has moved this broker's leaders away, as in Kafka.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(300);

/// How long a stopping broker waits for a controller that does not answer.
const WITHOUT_CONTROLLER: Duration = Duration::from_secs(5);

/// The interval of asking the active controller for its APIs.
const VERSIONS_INTERVAL: Duration = Duration::from_secs(30);

/// The state that the cluster's tasks share.
#[derive(Debug)]
pub struct ClusterContext {
    pub storage: Arc<Storage>,
    pub peers: Arc<Peers>,
    pub quotas: ReplicationQuotas,
    /// Cancelled when the last log directory has failed, and a heartbeat was sent since.
    pub disks_failed: CancellationToken,
    /// Changes of in-sync replicas, by partitions that this broker leads.
    isr_shrinks: AtomicU64,
    isr_expands: AtomicU64,
    /// -1 until this broker is registered.
    broker_epoch: watch::Sender<i64>,
}

impl Deref for ClusterContext {
    type Target = Storage;

    fn deref(&self) -> &Storage {
        &self.storage
    }
}

impl ClusterContext {
    /// Identifies this start of the broker.
    pub fn broker_epoch(&self) -> i64 {
        *self.broker_epoch.borrow()
    }

    /// Waits until this broker is registered.
    pub(crate) async fn until_registered(&self) {
        let _ = self.broker_epoch.subscribe().wait_for(|epoch| *epoch >= 0).await; // it lives as long as self
    }
}

/// This broker's part in its cluster.
#[derive(Debug)]
pub struct Cluster {
    context: Arc<ClusterContext>,
    controller: Arc<ControllerLink>,
    controller_versions: Arc<ControllerVersions>,
    heartbeats: Heartbeats,
    fetchers: Arc<Fetchers>,
}

impl Cluster {
    /// Starts the tasks of a broker, which stays fenced until [`Cluster::serve`]. Without an epoch they
    /// wait for [`Cluster::registered`].
    pub fn start(
        storage: &Arc<Storage>,
        links: ConnectionSettings,
        controller: &ControllerLink,
        broker_epoch: i64,
        requests: ControllerRequests,
        damaged: mpsc::UnboundedReceiver<DamagedSegment>,
    ) -> Cluster {
        let Storage { config, store, tasks, .. } = &**storage;
        let listener = config.inter_broker_listener.as_deref().unwrap_or("PLAINTEXT");
        let peers = Peers::new(store.clone(), ListenerName::new(listener), links);
        let context = Arc::new(ClusterContext {
            storage: storage.clone(),
            quotas: ReplicationQuotas::new(config),
            peers: Arc::new(peers),
            disks_failed: CancellationToken::new(),
            isr_shrinks: AtomicU64::new(0),
            isr_expands: AtomicU64::new(0),
            broker_epoch: watch::Sender::new(broker_epoch),
        });
        let ControllerRequests { isr, dirs } = requests;
        let fetchers = Arc::new(Fetchers::new(context.clone()));
        tasks.spawn(repairs::run(context.clone(), fetchers.clone(), damaged));
        tasks.spawn(isr_changes::run(context.clone(), controller.another(), isr));
        let own = context.clone();
        tasks.spawn(report_dirs(storage.clone(), move || own.broker_epoch(), dirs));
        let (checked, written) = (storage.clone(), storage.clone());
        tasks.every(millis((config.replica_lag_ms / 2).max(1)), move || check_isr(&checked));
        tasks.every(millis(config.hwm_checkpoint_ms.max(1)), move || {
            written.partitions.checkpoint_high_watermarks(&*written.os.disk);
        });
        Cluster {
            heartbeats: Heartbeats::start(context.clone(), controller.another()),
            fetchers,
            controller: Arc::new(controller.another()),
            controller_versions: Arc::default(),
            context,
        }
    }

    /// The connection to the active controller.
    pub fn controller(&self) -> &ControllerLink {
        &self.controller
    }

    /// Notes that the controller has registered this broker.
    pub fn registered(&self, broker_epoch: i64) {
        self.context.broker_epoch.send_replace(broker_epoch);
    }

    /// Identifies this start of the broker.
    pub fn broker_epoch(&self) -> i64 {
        self.context.broker_epoch()
    }

    /// How often the in-sync replicas of a partition shrank and grew.
    pub fn isr_changes(&self) -> (u64, u64) {
        let of = |count: &AtomicU64| count.load(Ordering::Relaxed);
        (of(&self.context.isr_shrinks), of(&self.context.isr_expands))
    }

    pub fn peers(&self) -> &Arc<Peers> {
        &self.context.peers
    }

    pub fn quotas(&self) -> &ReplicationQuotas {
        &self.context.quotas
    }

    /// Asks the controller to let this broker lead partitions, and waits until the metadata of this
    /// node say so.
    pub async fn serve(&self) {
        refresh_versions(&self.controller, &self.controller_versions).await;
        let (controller, versions) = (self.controller.clone(), self.controller_versions.clone());
        // A controller of another version may become active.
        self.context.tasks.spawn(async move {
            loop {
                tokio::time::sleep(VERSIONS_INTERVAL).await;
                refresh_versions(&controller, &versions).await;
            }
        });
        self.heartbeats.aim_at(TargetState::Serve);
        self.heartbeats.until(|state| !state.is_fenced).await;
        let id = self.context.config.node_id;
        let mut changes = self.context.store.changes();
        while !self.context.store.image().brokers().any(|it| it.broker_id == id && !it.fenced) {
            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    /// Waits until all log directories have failed.
    pub async fn disks_failed(&self) {
        self.context.disks_failed.cancelled().await;
    }

    /// Takes the configs of the newest metadata, and replicates partitions that have a new leader.
    pub fn follow<'a>(&self, partitions: impl Iterator<Item = &'a Arc<Partition>>) {
        let config = self.context.effective_config();
        self.context.quotas.set_limits(&config);
        partitions.for_each(|partition| self.fetchers.follow(partition, config.replica_fetchers));
    }

    /// Notes how far a node without a metadata log has read it: controllers that know less at its next
    /// start have lost their metadata. Blocking.
    pub fn remember_metadata(&self) {
        let Storage { partitions, config, os, store, .. } = &*self.context.storage;
        let dir = partitions.dirs().first().filter(|_| config.topology() == Topology::BrokerOnly);
        if let Some(mut memory) = dir.and_then(|it| Memory::read(os.disk.clone(), it.folder()).ok())
        {
            memory.follow(&store.image(), store.applied());
        }
    }

    /// Lets elected replicas lead once they have compared their logs with the others.
    /// `apply` applies the metadata again.
    pub fn compare(
        &self,
        partitions: Vec<Arc<Partition>>,
        apply: Box<dyn Fn() -> BoxFuture<'static, ()> + Send + Sync>,
    ) {
        if !partitions.is_empty() {
            self.context.tasks.spawn(comparisons::run(self.context.clone(), partitions, apply));
        }
    }

    /// Hands this broker's leaders over to other brokers. Followers are served meanwhile.
    pub async fn hand_over(&self) {
        if !self.context.config.controlled_shutdown {
            return;
        }
        self.heartbeats.aim_at(TargetState::ShutDown);
        let done = async {
            tokio::select! {
                biased;
                () = self.heartbeats.until(|state| state.should_shut_down) => true,
                () = self.until_no_controller() => false,
            }
        };
        if !tokio::time::timeout(SHUTDOWN_TIMEOUT, done).await.unwrap_or(false) {
            tracing::warn!("controlled shutdown incomplete; stopping anyway");
        }
    }

    /// Whether a controller has answered within this broker's session.
    pub fn hears_controller(&self) -> bool {
        self.heartbeats.unanswered_for() < klog_base::millis(self.context.config.broker_session_ms)
    }

    /// Waits until no controller has answered for some time: the other nodes may have stopped too.
    async fn until_no_controller(&self) {
        while self.heartbeats.unanswered_for() < WITHOUT_CONTROLLER {
            tokio::time::sleep(WITHOUT_CONTROLLER / 20).await;
        }
    }
}

/// Removes lagging replicas from the in-sync replicas, at half of the time that they may lag.
fn check_isr(storage: &Storage) {
    for partition in storage.partitions.online().iter().filter(|it| it.leads()) {
        let mut replica = partition.replica();
        if replica.leader().is_some_and(|leader| !leader.is_alone()) {
            storage.partitions.change_isr(partition, &mut replica);
        }
    }
}
