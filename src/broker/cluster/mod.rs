//! This broker in a cluster with others: it registers with the controllers and sends heartbeats,
//! follows leaders on other brokers, and asks for changes of in-sync replicas. A single node has none
//! of this.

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
mod observe;
mod out_of_range;
mod peers;
mod quotas;
mod register;
mod repairs;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

pub use self::forwarding::{FORWARDED, is_forwarded};
pub use self::observe::{last_broker_epoch, observe};
pub use self::peers::{PeerError, Peers};
pub use self::register::{RegisterError, Registered, register};

use self::fetchers::Fetchers;
use self::forwarding::{ControllerVersions, refresh_versions};
use self::heartbeats::{Heartbeats, Wish};
use self::quotas::ReplicationQuotas;
use super::coordinator_context::CoordinatorContext;
use super::damaged_segment::DamagedSegment;
use super::dynamic_config::effective_config;
use super::node::Node;
use super::partition::Partition;
use super::partitions::{ControllerRequests, Partitions};
use crate::config::BrokerConfig;
use crate::net::{ConnectionSettings, ListenerName};
use crate::os::Os;
use crate::quorum::{ControllerLink, Memory, MetadataStore};

/// The longest wait until the controller has moved this broker's leaders away, as in Kafka.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(300);

/// How long a stopping broker waits for a controller that does not answer.
const WITHOUT_CONTROLLER: Duration = Duration::from_secs(5);

/// The interval of asking the active controller for its APIs.
const VERSIONS_INTERVAL: Duration = Duration::from_secs(30);

/// The state that the cluster's tasks share.
#[derive(Debug)]
pub struct ClusterContext {
    pub config: Arc<BrokerConfig>,
    pub os: Os,
    pub partitions: Arc<Partitions>,
    pub store: Arc<dyn MetadataStore>,
    pub peers: Arc<Peers>,
    pub quotas: ReplicationQuotas,
    /// Cancelled when the broker stops, after its leaders have moved away.
    pub stopping: CancellationToken,
    /// Cancelled when the last log directory has failed, and a heartbeat was sent since.
    pub disks_failed: CancellationToken,
    /// Changes of in-sync replicas, by partitions that this broker leads.
    isr_shrinks: AtomicU64,
    isr_expands: AtomicU64,
    /// -1 until this broker is registered.
    broker_epoch: watch::Sender<i64>,
}

impl ClusterContext {
    /// Identifies this start of the broker.
    pub fn broker_epoch(&self) -> i64 {
        *self.broker_epoch.borrow()
    }

    /// Waits until this broker is registered.
    pub async fn until_registered(&self) {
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
        broker: &CoordinatorContext,
        links: ConnectionSettings,
        controller: &ControllerLink,
        broker_epoch: i64,
        requests: ControllerRequests,
        damaged: mpsc::UnboundedReceiver<DamagedSegment>,
        stopping: CancellationToken,
    ) -> Cluster {
        let CoordinatorContext { partitions, config, os, metadata } = broker.clone();
        let listener = config.inter_broker_listener.as_deref().unwrap_or("PLAINTEXT");
        let peers = Peers::new(metadata.clone(), ListenerName::new(listener), links);
        let context = Arc::new(ClusterContext {
            quotas: ReplicationQuotas::new(&config),
            config,
            os,
            partitions,
            store: metadata,
            peers: Arc::new(peers),
            stopping,
            disks_failed: CancellationToken::new(),
            isr_shrinks: AtomicU64::new(0),
            isr_expands: AtomicU64::new(0),
            broker_epoch: watch::Sender::new(broker_epoch),
        });
        let ControllerRequests { isr, dirs } = requests;
        let fetchers = Arc::new(Fetchers::new(context.clone()));
        tokio::spawn(repairs::run(context.clone(), fetchers.clone(), damaged));
        tokio::spawn(isr_changes::run(context.clone(), controller.another(), isr));
        tokio::spawn(dir_assignments::run(context.clone(), controller.another(), dirs));
        tokio::spawn(check_isr(context.clone()));
        tokio::spawn(checkpoint(context.clone()));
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
        tokio::spawn(keep_versions(
            self.context.clone(),
            self.controller.clone(),
            self.controller_versions.clone(),
        ));
        self.heartbeats.wish(Wish::Serve);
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

    /// Applies new metadata from now on.
    pub fn follow_metadata(&self, node: &Arc<Node>) {
        let (node, mut changes) = (node.clone(), self.context.store.changes());
        tokio::spawn(async move {
            loop {
                tokio::select! {
                    () = node.stopping.cancelled() => return,
                    changed = changes.changed() => if changed.is_err() { return },
                }
                node.apply_metadata().await;
            }
        });
    }

    /// Takes the configs of the newest metadata, and replicates partitions that have a new leader.
    pub fn follow<'a>(&self, partitions: impl Iterator<Item = &'a Arc<Partition>>) {
        let config = effective_config(&self.context.config, &self.context.store.image());
        self.context.quotas.set_limits(&config);
        partitions.for_each(|partition| self.fetchers.follow(partition, config.replica_fetchers));
    }

    /// Notes how far a node without a metadata log has read it: controllers that know less at its next
    /// start have lost their metadata. Blocking.
    pub fn remember_metadata(&self) {
        let ClusterContext { partitions, config, os, store, .. } = &*self.context;
        let dir = partitions.dirs().first().filter(|_| config.cluster.is_some());
        if let Some(mut memory) = dir.and_then(|it| Memory::read(os.disk.clone(), it.folder()).ok())
        {
            memory.commit(store.applied());
        }
    }

    /// Lets elected replicas lead once they have compared their logs with the others.
    pub fn compare(&self, node: &Arc<Node>, partitions: Vec<Arc<Partition>>) {
        if !partitions.is_empty() {
            let (context, node) = (self.context.clone(), node.clone());
            let changed = move || {
                let node = node.clone();
                async move { node.apply_metadata().await }
            };
            let run = comparisons::run(context, partitions, changed);
            tokio::spawn(self.context.stopping.clone().run_until_cancelled_owned(run));
        }
    }

    /// Hands this broker's leaders over to other brokers. Followers are served meanwhile.
    pub async fn hand_over(&self) {
        if !self.context.config.controlled_shutdown {
            return;
        }
        self.heartbeats.wish(Wish::ShutDown);
        let done = async {
            tokio::select! {
                () = self.heartbeats.until(|state| state.should_shut_down) => true,
                () = self.until_no_controller() => false,
            }
        };
        if !tokio::time::timeout(SHUTDOWN_TIMEOUT, done).await.unwrap_or(false) {
            tracing::warn!("the controller has not moved all leaders away; stopping all the same");
        }
    }

    /// Waits until no controller has answered for some time: the other nodes may have stopped too.
    async fn until_no_controller(&self) {
        while self.heartbeats.unanswered_for() < WITHOUT_CONTROLLER {
            tokio::time::sleep(WITHOUT_CONTROLLER / 20).await;
        }
    }
}

/// Removes lagging replicas from the in-sync replicas, at half of the time that they may lag.
async fn check_isr(context: Arc<ClusterContext>) {
    let half = u64::try_from(context.config.replica_lag_ms / 2).unwrap_or(0).max(1);
    loop {
        tokio::select! {
            () = context.stopping.cancelled() => return,
            () = tokio::time::sleep(Duration::from_millis(half)) => {}
        }
        for partition in context.partitions.online().iter().filter(|it| it.leads()) {
            let mut replica = partition.replica();
            if replica.leader().is_some_and(|leader| !leader.is_alone()) {
                context.partitions.change_isr(partition, &mut replica);
            }
        }
    }
}

/// Notices when a controller of another version becomes active.
async fn keep_versions(
    context: Arc<ClusterContext>,
    controller: Arc<ControllerLink>,
    versions: Arc<ControllerVersions>,
) {
    loop {
        tokio::select! {
            () = context.stopping.cancelled() => return,
            () = tokio::time::sleep(VERSIONS_INTERVAL) => {}
        }
        refresh_versions(&controller, &versions).await;
    }
}

/// Writes the high watermarks every `replica.high.watermark.checkpoint.interval.ms`.
async fn checkpoint(context: Arc<ClusterContext>) {
    let interval = u64::try_from(context.config.hwm_checkpoint_ms).unwrap_or(0).max(1);
    loop {
        tokio::select! {
            () = context.stopping.cancelled() => return,
            () = tokio::time::sleep(Duration::from_millis(interval)) => {}
        }
        let (partitions, disk) = (context.partitions.clone(), context.os.disk.clone());
        let write = move || partitions.checkpoint_high_watermarks(&*disk);
        if let Err(error) = tokio::task::spawn_blocking(write).await {
            tracing::error!(%error, "bug: writing the high watermarks panicked");
        }
    }
}
