//! Starts the broker.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, watch};

use super::admission::Admission;
use super::branches::Branch;
use super::identity_error::IdentityError;
use super::log_dirs::OpenedDirs;
use super::metrics::Metrics;
use super::roles::{Opened, Starting, UNREGISTERED, note_registration};
use super::sockets::Sockets;
use super::start_error::StartError;
use super::waiting::Waiting;
use super::{background, catalog, retirement, stored_configs, takeover};
use klog_config::{BrokerConfig, Topology};
use klog_connections::{Loggers, NodeLinks, Server, sasl_listeners};
use klog_controller::Controller;
use klog_coordinator::CoordinatorTopic;
use klog_dispatch::{Node, blocking_or_panic};
use klog_interbroker::{self as cluster, Cluster, Registered};
use klog_net::{DescriptorLimits, raise_descriptor_limit, split_descriptors};
use klog_os::{Instant, Os, Tasks};
use klog_partition::{FolderOwner, Partitions, Replication, Storage, Tiering, dir_moves};
use klog_quorum::{ControllerStore, copy_of};

/// A running broker.
#[derive(Debug)]
pub struct Broker {
    pub(super) node: Arc<Node>,
    /// The metadata store of a controller.
    pub(super) store: Option<Arc<ControllerStore>>,
    pub(super) addresses: Vec<SocketAddr>,
    pub(super) metrics: Option<Metrics>,
    expelled: watch::Sender<Option<IdentityError>>,
}

impl Broker {
    /// Starts a broker. It serves connections once this returns. Clients may change the levels of
    /// `loggers`.
    ///
    /// # Errors
    /// See [`StartError`]. Only the lock file is left behind then.
    pub async fn start(
        mut config: BrokerConfig,
        os: Os,
        loggers: Loggers,
    ) -> Result<Broker, StartError> {
        let sasl = sasl_listeners(&config).map_err(StartError::Sasl)?;
        let links = NodeLinks::new(&config).map_err(|error| StartError::Sasl(vec![error]))?;
        let bucket = catalog::open_bucket(&config)?;
        fit_descriptor_limit(&mut config);
        takeover::adopt_id(&mut config, &os);
        retirement::forget_if_emptied(&config, &os);
        retirement::require_active(&config, &os)?;
        let (mut config, tasks) = (Arc::new(config), Tasks::default());
        let sockets = Sockets::bind(&config, &os).await?;
        let waiting = Arc::new(Waiting::new());
        let metrics = Metrics::start(&config, &os, &sockets.secured, &waiting)?;
        #[cfg(feature = "schemas")]
        let registry = super::registry::bind(&config)?;
        let mut opened = {
            let (os, sockets, links, waiting) = (&os, &sockets, &links, &*waiting);
            let starting = Starting { config: &config.clone(), os, sockets, links, waiting };
            match &starting.config.cluster {
                Some(cluster) => starting.open_as_broker(cluster).await?,
                None => {
                    let place = starting.arrive(&sasl).await?;
                    if let Some(id) = place.node_id {
                        Arc::make_mut(&mut config).node_id = id;
                    }
                    Starting { config: &config, ..starting }.open_as_controller(place).await?
                }
            }
        };
        let own = opened.controller.take();
        let controller = own.as_ref().and_then(|(store, place)| {
            let (id, topics) =
                (opened.dirs.cluster_id.clone(), CoordinatorTopic::replicas(&config));
            #[cfg(feature = "schemas")]
            let topics = [topics, super::registry::replicas(&config)].concat();
            Some(Controller::start(
                &config,
                store.clone(),
                id,
                place.endpoint.clone()?,
                topics,
                &tasks,
            ))
        });
        let Opened { dirs, store, high_watermarks, broker, broker_epoch, .. } = opened;
        let OpenedDirs { dirs, dir_ids, unopened_dirs, cluster_id, .. } = dirs;
        let (replication, requests) = Replication::new(config.node_id, config.replica_lag_ms);
        let (is_missing, defaults) = (!unopened_dirs.is_empty(), config.topic.clone());
        let partitions =
            Partitions::new(dirs, dir_ids, is_missing, defaults, replication, high_watermarks);
        let (damaged_segments, damaged) = mpsc::unbounded_channel();
        let partitions = partitions.inspect_err(|_| tasks.stop())?.repaired_by(damaged_segments);
        let partitions = Arc::new(partitions.with_bucket(bucket.is_some()));
        let tiering = bucket.map(|bucket| {
            let original = copy_of(&*os.disk, config.metadata_dir());
            let owner =
                original.as_deref().map_or(FolderOwner::Own(&cluster_id), FolderOwner::Original);
            Tiering::new((&config, &os, &tasks), &bucket, owner, partitions.clone())
        });
        let tiering =
            tiering.transpose().map_err(StartError::Threads).inspect_err(|_| tasks.stop())?;
        let shared = (config.clone(), os.clone(), tasks.clone());
        let storage = Storage::new(shared, store.clone(), (partitions, tiering), unopened_dirs);
        let cluster =
            match store.controller().filter(|_| config.topology() != Topology::ControllerOnly) {
                Some(link) => Some(Cluster::start(
                    &storage,
                    links.brokers,
                    &link,
                    broker_epoch,
                    requests,
                    damaged,
                )),
                None => {
                    tasks.spawn(cluster::report_dirs(
                        storage.clone(),
                        move || broker_epoch,
                        requests.dirs,
                    ));
                    None
                }
            };
        let Sockets { clients, controllers, addresses, secured, limits } = sockets;
        let server = Server::new((config, os), store, (sasl, secured), limits);
        let node = Node::new(
            storage,
            server,
            klog_handlers::APIS,
            (cluster, controller),
            cluster_id,
            loggers,
        );
        let (store, place) = own.unzip();
        let expelled = watch::Sender::new(None);
        let this = Broker { node: node.clone(), store, addresses, metrics, expelled };
        node.server.apply_limits();
        on_metadata(&node, |node| async move { node.server.apply_limits() });
        // The broker of this node reaches its own controller here too.
        controllers.into_iter().for_each(|listener| node.serve(listener));
        let admission = this.store.as_ref().zip(place.as_ref());
        let admission = admission.map(|(store, place)| Admission {
            node: &node,
            store,
            place,
            waiting: &waiting,
        });
        if let Some(admission) = &admission {
            let leads = admission.store.active_epoch().is_some();
            let must_ask = broker_epoch == UNREGISTERED && (node.cluster.is_some() || !leads);
            let joined = this.join(admission, must_ask.then_some(&broker)).await;
            joined.inspect_err(|_| this.abandon())?;
        }
        retirement::note_member(&node.config, &node.os);
        stored_configs::check_protections(&node).inspect_err(|_| this.abandon())?;
        catalog::prepare(&node.config, &node.image()).inspect_err(|_| this.abandon())?;
        open_partitions(&node).await;
        background::start(&node);
        catalog::start(&node);
        if let Some(cluster) = &node.cluster {
            note_registration(&node.os, node.partitions.dirs(), cluster.broker_epoch(), true);
            on_metadata(&node, |node| async move { node.apply_metadata().await });
            cluster.serve().await;
        }
        if let Some(admission) = admission.filter(|_| node.cluster.is_some()) {
            admission.until_first_voters().await;
        }
        // Not before: Metadata lists no fenced broker, and librdkafka never recovers from an empty list.
        clients.into_iter().for_each(|listener| node.serve(listener));
        #[cfg(feature = "zookeeper")]
        super::projection::start(&node, this.store.clone());
        #[cfg(feature = "schemas")]
        registry.into_iter().for_each(|server| super::registry::start(&node, server));
        if let Some(metrics) = &this.metrics {
            metrics.serving(&node);
        }
        Ok(this)
    }

    /// Lets a controller into its cluster, and watches for another branch of it.
    async fn join(
        &self,
        admission: &Admission<'_>,
        broker: Option<&Registered>,
    ) -> Result<(), StartError> {
        let Admission { node, store, place, .. } = *admission;
        let branch = Branch::new(&node.config, place, store);
        match broker {
            Some(unregistered) => admission.join(unregistered).await?,
            None => branch.require_first().await?,
        }
        store.admit();
        let expelled = self.expelled.clone();
        if place.endpoint.is_some() {
            node.tasks.spawn(async move {
                let error = branch.until_outlived().await;
                tracing::error!("{error}");
                expelled.send_replace(Some(error));
            });
        }
        Ok(())
    }

    /// Ends the tasks of a node that does not start.
    fn abandon(&self) {
        self.node.tasks.stop();
        self.node.server.close();
    }

    /// The addresses that accept connections: one for each of `listeners`, in their order. A host
    /// with several addresses listens on all of them.
    pub fn local_addrs(&self) -> &[SocketAddr] {
        &self.addresses
    }

    /// The address that serves metrics, if one is configured.
    pub fn metrics_addr(&self) -> Option<SocketAddr> {
        self.metrics.as_ref().map(Metrics::address)
    }

    /// The node's id. A node of `--peers` may learn it from its cluster.
    pub fn node_id(&self) -> i32 {
        self.node.config.node_id
    }

    /// Waits until the node has to stop, because an earlier branch of its cluster still runs.
    pub async fn expelled(&self) -> StartError {
        let mut expelled = self.expelled.subscribe();
        loop {
            if let Some(error) = expelled.borrow_and_update().clone() {
                return error.into();
            }
            let _ = expelled.changed().await; // the sender lives as long as self
        }
    }

    /// Waits until the broker cannot serve its cluster any more, because all its log directories have
    /// failed. A single node has no other that could take over, and still serves its records.
    pub async fn disks_failed(&self) {
        match &self.node.cluster {
            Some(cluster) => cluster.disks_failed().await,
            None => std::future::pending().await,
        }
    }
}

/// Runs `apply` after each change of the metadata.
fn on_metadata<F: Future<Output = ()> + Send + 'static>(
    node: &Arc<Node>,
    apply: fn(Arc<Node>) -> F,
) {
    let (shared, mut changes) = (node.clone(), node.store.changes());
    changes.mark_changed();
    node.tasks.spawn(async move {
        while changes.changed().await.is_ok() {
            apply(shared.clone()).await;
        }
    });
}

/// Opens the partitions, and continues the work that the last stop interrupted.
async fn open_partitions(node: &Arc<Node>) {
    let opening = Instant::now();
    stored_configs::log_unused_configs(&node.config, &node.image());
    stored_configs::log_overruled_configs(node);
    node.server.apply_limits();
    node.apply_metadata().await;
    let storage = node.storage.clone();
    blocking_or_panic(move || {
        storage.partitions.move_stray_folders();
        dir_moves::resume(&storage);
        let unflushed =
            storage.partitions.opened().into_iter().filter(|it| it.log().unflushed() > 0);
        unflushed.for_each(|partition| storage.partitions.mark_dirty(&partition));
        log_recovery(&storage, opening.elapsed());
        // The next start then need not recover the flushed part of the logs again, and a recreated
        // topic does not get the checkpoints of a deleted one.
        storage.partitions.checkpoint();
    })
    .await;
}

/// Lowers the limits for connections and open files to what the process's descriptor limit allows.
fn fit_descriptor_limit(config: &mut BrokerConfig) {
    let limit = raise_descriptor_limit();
    let configured =
        DescriptorLimits { connections: config.max_connections, files: config.open_files };
    let allowed = split_descriptors(limit, configured);
    if allowed != configured {
        tracing::info!(
            limit,
            connections = allowed.connections,
            open_files = allowed.files,
            "lowered the limits for connections and open files to the process's descriptor limit; raise it with ulimit -n or LimitNOFILE"
        );
    }
    (config.max_connections, config.open_files) = (allowed.connections, allowed.files);
}

/// Logs the cost of the recovery after a crash.
fn log_recovery(storage: &Storage, duration: Duration) {
    let recovery = storage.partitions.recovery();
    if recovery.partitions > 0 {
        tracing::info!(
            partitions = recovery.partitions,
            checked_bytes = recovery.checked_bytes,
            cut_bytes = recovery.cut_bytes,
            cut_whole_batches = recovery.cut_batches,
            rebuilt_files = recovery.rebuilt,
            took = ?duration,
            "recovered: the last stop was not clean"
        );
    }
}
