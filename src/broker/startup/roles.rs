//! Opens the metadata and the log directories of a starting node, and registers its broker: one
//! function for a node that is only a broker, and one for a node with a controller.
//!
//! A single node is a cluster of one: it registers with the same commands, in its own metadata log,
//! but sends no heartbeats.

use std::sync::Arc;

use super::branches::Branch;
use super::log_dirs::{self, OpenedDirs};
use super::own_broker::register_own;
use super::quorum_membership::QuorumMembership;
use super::retirement::{require_member, retire, until_controller_has_id};
use super::sockets::Sockets;
use super::start_error::StartError;
use super::waiting::Waiting;
use super::{copies, takeover};
use klog_base::{Protection, with_causes};
use klog_config::{BrokerConfig, ClusterConfig, Topology};
use klog_connections::{NodeLinks, SaslListeners, endpoints};
use klog_dispatch::blocking_or_panic;
use klog_interbroker::{
    self as cluster, RegisterError, Registered, last_broker_epoch, new_incarnation, observe,
};
use klog_log::LogDir;
use klog_os::Os;
use klog_partition::HighWatermarks;
use klog_quorum::{ControllerLink, ControllerStore, MetadataStore};

/// The broker epoch before the registration.
pub(crate) const UNREGISTERED: i64 = -1;

pub(crate) const NO_LEADER: &str =
    "waiting for the active controller, which needs a majority of the quorum, to accept this node";

pub(crate) struct Starting<'a> {
    pub config: &'a Arc<BrokerConfig>,
    pub os: &'a Os,
    pub sockets: &'a Sockets,
    pub links: &'a NodeLinks,
    pub waiting: &'a Waiting,
}

pub(crate) struct Opened {
    pub dirs: OpenedDirs,
    pub store: Arc<dyn MetadataStore>,
    pub controller: Option<(Arc<ControllerStore>, QuorumMembership)>,
    /// `None` unless the node is a broker of a cluster.
    pub high_watermarks: Option<HighWatermarks>,
    pub broker: Registered,
    pub broker_epoch: i64,
}

impl Starting<'_> {
    pub(crate) async fn open_as_broker(
        &self,
        cluster: &ClusterConfig,
    ) -> Result<Opened, StartError> {
        let Starting { config, os, links, waiting, .. } = *self;
        let controllers = (&*cluster.controllers, &links.controllers);
        let observed = async {
            tokio::select! {
                biased;
                observer = observe(config, os, cluster, &links.controllers) => Ok(observer?),
                twin = until_controller_has_id(config, os, controllers) => Err(StartError::from(twin)),
            }
        };
        let observer = waiting.for_controllers((NO_LEADER, None), controllers, observed).await?;
        copies::settle_broker(config, os, observer.cluster_id(), controllers).await?;
        let (shared, id) = ((config.clone(), os.clone()), observer.cluster_id().to_owned());
        let dirs =
            blocking_or_panic(move || log_dirs::open(&shared.0, &shared.1, Some(&id), None, None))
                .await?;
        let has_seen_more = log_dirs::require_known(&dirs, os, config.node_id, &*observer)?;
        let mut opened = self.unregistered(dirs, observer.clone());
        opened.broker.has_seen_more = has_seen_more;
        require_member(config, os, &observer.image(), &opened.broker)?;
        let registered = register(config, os, &*observer, observer.controller(), &opened.broker);
        let broker_epoch =
            waiting.for_controllers((NO_LEADER, None), controllers, registered).await?;
        Ok(Opened { broker_epoch, ..opened })
    }

    /// Finds a controller's place in its quorum, before it opens a directory.
    pub(crate) async fn arrive(
        &self,
        sasl: &SaslListeners,
    ) -> Result<QuorumMembership, StartError> {
        let Starting { config, os, sockets, links, waiting } = *self;
        let bound = sockets.controllers.first().and_then(|it| it.local_addr().ok());
        let mut place = QuorumMembership::find(config, bound, links).await;
        place.settle_copy(config, os, (&sockets.controllers, sasl), waiting).await?;
        place.arrive(config, os, (&sockets.controllers, sasl), waiting).await?;
        Ok(place)
    }

    /// The broker stays unregistered unless this controller leads at once: the quorum needs the
    /// controller first.
    pub(crate) async fn open_as_controller(
        &self,
        place: QuorumMembership,
    ) -> Result<Opened, StartError> {
        let Starting { config, os, .. } = *self;
        let old = match place.has_others() {
            true => None,
            false => takeover::require_stopped(takeover::find(config, os).await?)?,
        };
        let mut dirs = blocking_or_panic({
            let (config, os, place) = (config.clone(), os.clone(), place.clone());
            move || log_dirs::open(&config, &os, place.cluster_id.as_deref(), Some(&place), old)
        })
        .await?;
        let store = Arc::new(dirs.store.take().expect("a controller has its own store"));
        let leads = store.active_epoch().is_some();
        if leads {
            let refused = Branch::new(config, &place, &store).require_no_other().await;
            refused
                .inspect_err(|_| dirs.dirs.iter().for_each(|dir| dir.restore_clean_shutdown()))?;
        }
        let mut opened = self.unregistered(dirs, store.clone());
        if leads && config.topology() != Topology::ControllerOnly {
            opened.broker_epoch = register_own(config, &store, &opened.broker).await?;
        }
        Ok(Opened { controller: Some((store, place)), ..opened })
    }

    fn unregistered(&self, opened: OpenedDirs, store: Arc<dyn MetadataStore>) -> Opened {
        let (os, dirs) = (self.os, &opened.dirs);
        let is_in_cluster =
            matches!(self.config.topology(), Topology::Combined | Topology::BrokerOnly);
        let high_watermarks = is_in_cluster.then(|| HighWatermarks::read(&*os.disk, dirs));
        let is_whole = opened.unopened_dirs.is_empty()
            && high_watermarks.as_ref().is_none_or(HighWatermarks::has_all_logs);
        let broker = Registered {
            cluster_id: opened.cluster_id.clone(),
            endpoints: endpoints::advertised(self.config, &self.sockets.addresses),
            log_dirs: opened.dir_ids.clone(),
            incarnation: new_incarnation(self.config, os),
            previous_epoch: if is_whole { last_broker_epoch(os, dirs) } else { UNREGISTERED },
            was_killed: dirs.iter().any(|dir| dir.was_killed()),
            has_seen_more: false,
        };
        // The mark of a clean stop is gone, and this process may be stopped while it waits.
        if is_in_cluster && !broker.was_killed {
            note_registration(os, dirs, broker.previous_epoch, false);
        }
        Opened {
            dirs: opened,
            store,
            controller: None,
            high_watermarks,
            broker,
            broker_epoch: UNREGISTERED,
        }
    }
}

/// Registers the broker with the active controller, and returns its broker epoch.
///
/// # Errors
/// The controller refuses it. A node that runs twice is retired.
pub(crate) async fn register(
    config: &BrokerConfig,
    os: &Os,
    store: &dyn MetadataStore,
    controller: &ControllerLink,
    broker: &Registered,
) -> Result<i64, StartError> {
    match cluster::register(config, store, controller, broker).await {
        Err(twin @ RegisterError::Twin(_)) if !Protection::Retirement.is_off() => {
            Err(retire(config, os, twin.to_string()).into())
        }
        registered => Ok(registered?),
    }
}

/// Notes the broker epoch: if this process is killed, the next one still has all acknowledged records.
pub(crate) fn note_registration(os: &Os, dirs: &[Arc<LogDir>], epoch: i64, serves: bool) {
    let Some(boot_id) = os.boot_id() else { return };
    for dir in dirs.iter().filter(|dir| !dir.is_offline()) {
        if let Err(error) = dir.note_registration(&boot_id, epoch, serves) {
            tracing::debug!(error = %with_causes(&error), "cannot note the broker epoch");
        }
    }
}
