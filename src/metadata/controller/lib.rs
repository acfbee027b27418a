//! A controller of a cluster. The active one registers the brokers, watches over their sessions, and
//! decides who leads. Other nodes connect to its own listeners, and this node's broker does too. A
//! single node without such a listener has none of this.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod lost_machines;
mod probe;
mod registration;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use klog_config::BrokerConfig;
use klog_image::records::nodes::BrokerEndpoint;
use klog_image::{ClusterAnswer, ClusterCommand, Command, Image, Sessions};
use klog_os::sync::Mutex;
use klog_os::{Instant, Tasks, steady_ms};
use klog_quorum::{ControllerStore, MetadataStore, SubmitError};

/// How often to look for brokers without a session.
const SESSION_CHECK: Duration = Duration::from_millis(250);
/// How often to look whether internal topics need more replicas, because brokers have joined.
const SPREAD_INTERVAL: Duration = Duration::from_secs(5);
/// How often to elect leaders uncleanly where that is allowed, as Kafka does by default.
const UNCLEAN_ELECTIONS: Duration = Duration::from_secs(300);

/// This node as a controller of other nodes.
#[derive(Debug)]
pub struct Controller {
    pub store: Arc<ControllerStore>,
    pub cluster_id: String,
    /// The address for other nodes.
    pub endpoint: BrokerEndpoint,
    /// The features in its registration.
    features: Vec<(&'static str, i16, i16)>,
    /// Whether it probes the machines of silent brokers. A configured session timeout wins.
    pub probes_machines: bool,
    session_ms: i64,
    /// The sessions of the brokers, which belong to an epoch of the quorum.
    sessions: Mutex<(i32, Sessions)>,
    /// The connections of the brokers' heartbeats.
    heartbeat_connections: Mutex<BTreeMap<i32, SocketAddr>>,
    /// When the last heartbeat of each broker came.
    heard_at: Mutex<BTreeMap<i32, Instant>>,
    /// The brokers whose addresses this node can reach, each with its broker epoch.
    reached: Mutex<BTreeMap<i32, i64>>,
    tasks: Tasks,
}

impl Controller {
    /// Watches over the cluster while this node is the active controller. `topics` are the
    /// internal ones, each with the replicas that it should have.
    pub fn start(
        config: &BrokerConfig,
        store: Arc<ControllerStore>,
        cluster_id: String,
        endpoint: BrokerEndpoint,
        topics: Vec<(String, usize)>,
        tasks: &Tasks,
    ) -> Arc<Controller> {
        let sessions = Sessions::new(config.broker_session_ms, &Image::default(), 0);
        let controller = Arc::new(Controller {
            store,
            cluster_id,
            endpoint,
            features: klog_image::claimed_features(config),
            probes_machines: config.is_default("broker.session.timeout.ms"),
            heard_at: Mutex::default(),
            session_ms: config.broker_session_ms,
            sessions: Mutex::new((0, sessions)),
            heartbeat_connections: Mutex::default(),
            reached: Mutex::default(),
            tasks: tasks.clone(),
        });
        tasks.spawn(watch_sessions(controller.clone()));
        if controller.probes_machines {
            tasks.spawn(lost_machines::watch(controller.clone()));
        }
        tasks.spawn(registration::keep(controller.clone()));
        tasks.spawn(probe::reach_all(controller.clone()));
        let elect = |interval, command| tasks.spawn(repeat(controller.clone(), interval, command));
        elect(UNCLEAN_ELECTIONS, ClusterCommand::ElectUncleanly);
        elect(SPREAD_INTERVAL, ClusterCommand::SpreadInternalTopics { topics });
        if config.leader_rebalance {
            let seconds = u64::try_from(config.imbalance_check_s).unwrap_or(1);
            elect(Duration::from_secs(seconds), ClusterCommand::BalanceLeaders);
        }
        controller
    }

    /// Whether this node decides for the cluster.
    pub fn is_active(&self) -> bool {
        self.store.active_epoch().is_some()
    }

    /// The sessions of the brokers. After an election, each begins again.
    pub fn with_sessions<T>(&self, ask: impl FnOnce(&mut Sessions, &Image, i64) -> T) -> T {
        let (image, now) = (self.store.image(), steady_ms());
        let epoch = self.store.active_epoch().unwrap_or(0);
        let mut sessions = self.sessions.lock();
        if sessions.0 != epoch {
            *sessions = (epoch, Sessions::new(self.session_ms, &image, now));
        }
        ask(&mut sessions.1, &image, now)
    }

    /// Commits a change of the cluster.
    pub async fn submit(&self, command: ClusterCommand) -> Result<ClusterAnswer, SubmitError> {
        let answer = self.store.submit(Command::Cluster(command)).await?;
        Ok(answer.cluster())
    }
}

/// Fences brokers that were not heard of during a session. A new active controller first looks which
/// brokers are there.
async fn watch_sessions(controller: Arc<Controller>) {
    let mut terms = controller.store.terms();
    loop {
        tokio::select! {
            biased;
            changed = terms.changed() => match changed {
                Ok(()) if controller.is_active() => controller.probe_all(),
                Ok(()) => {}
                Err(_) => return,
            },
            () = tokio::time::sleep(SESSION_CHECK) => {}
        }
        if controller.is_active() {
            fence_expired(&controller, "no heartbeat during its session").await;
        }
    }
}

async fn fence_expired(controller: &Controller, reason: &str) {
    let expired = controller.with_sessions(|sessions, image, now| sessions.expired(image, now));
    for command in expired {
        let ClusterCommand::ChangeBroker { id: broker, .. } = command else { continue };
        match controller.submit(command).await {
            Ok(_) => tracing::warn!(broker, reason, "fenced a broker"),
            Err(SubmitError::Stopped) => return,
            // The next active controller has its own sessions.
            Err(_) if !controller.is_active() => return,
            Err(error) => tracing::warn!(broker, reason, %error, "cannot fence a broker; retrying"),
        }
    }
}

/// Submits a command regularly.
async fn repeat(controller: Arc<Controller>, interval: Duration, command: ClusterCommand) {
    loop {
        tokio::time::sleep(interval).await;
        while controller.is_active() {
            match controller.submit(command.clone()).await {
                Ok(ClusterAnswer::Unfinished) => continue,
                Err(error) if controller.is_active() => {
                    tracing::warn!(%error, "cannot change the leaders or replicas of partitions; retrying later");
                }
                Ok(_) | Err(_) => {}
            }
            break;
        }
    }
}
