//! A controller of a cluster. The active one registers the brokers, watches over their sessions, and
//! decides who leads. Other nodes connect to its own listeners, and this node's broker does too. A
//! single node without such a listener has none of this.

mod allocate_producer_ids;
mod alter_partition;
mod arrival;
mod assign_replicas_to_dirs;
mod broker_heartbeat;
mod broker_registration;
mod controller_registration;
mod describe_cluster;
mod envelope;
mod fetch;
mod lobby;
mod own_broker;
mod probe;
mod quorum_api;
mod quorum_place;
mod served;
mod unregister_broker;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

pub use self::arrival::IdentityError;
pub use self::own_broker::register_own;
pub use self::quorum_place::QuorumPlace;
pub use self::served::controller_served;

use self::quorum_api::{
    self as add_raft_voter, self as begin_quorum_epoch, self as end_quorum_epoch,
    self as fetch_snapshot, self as remove_raft_voter, self as update_raft_voter, self as vote,
};

use super::coordinator_topic::CoordinatorTopic;
use super::dispatch::Call;
use super::endpoints;
use super::reply::Reply;
use crate::base::ErrorCode;
use crate::config::{BrokerConfig, Listener};
use crate::meta::records::nodes::BrokerEndpoint;
use crate::meta::{Answer, ClusterAnswer, ClusterCommand, Command, Image, Sessions};
use crate::net::ListenerName;
use crate::quorum::{ControllerStore, MetadataStore, SubmitError};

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
    endpoint: BrokerEndpoint,
    /// `controller.listener.names`.
    listeners: Vec<String>,
    session_ms: i64,
    /// The sessions of the brokers, which belong to an epoch of the quorum.
    sessions: Mutex<(i32, Sessions)>,
    /// The connections of the brokers' heartbeats.
    lifelines: Mutex<BTreeMap<i32, SocketAddr>>,
    /// The brokers whose addresses this node can reach, each with its broker epoch.
    reached: Mutex<BTreeMap<i32, i64>>,
    stopping: CancellationToken,
    started: Instant,
}

impl Controller {
    /// Watches over the cluster while this node is the active controller.
    pub fn start(
        config: &BrokerConfig,
        store: Arc<ControllerStore>,
        cluster_id: String,
        endpoint: BrokerEndpoint,
        stopping: CancellationToken,
    ) -> Arc<Controller> {
        let sessions = Sessions::new(config.broker_session_ms, &Image::default(), 0);
        let controller = Arc::new(Controller {
            store,
            cluster_id,
            endpoint,
            listeners: config.controller_listeners.clone(),
            session_ms: config.broker_session_ms,
            sessions: Mutex::new((0, sessions)),
            lifelines: Mutex::default(),
            reached: Mutex::default(),
            stopping: stopping.clone(),
            started: Instant::now(),
        });
        tokio::spawn(watch_sessions(controller.clone(), stopping.clone()));
        tokio::spawn(controller_registration::keep(controller.clone(), stopping.clone()));
        tokio::spawn(
            stopping.clone().run_until_cancelled_owned(probe::reach_all(controller.clone())),
        );
        let elect = |interval, command| {
            tokio::spawn(repeat(controller.clone(), interval, command, stopping.clone()));
        };
        elect(UNCLEAN_ELECTIONS, ClusterCommand::ElectUncleanly);
        let topics = CoordinatorTopic::replicas(config);
        elect(SPREAD_INTERVAL, ClusterCommand::SpreadInternalTopics { topics });
        if config.leader_rebalance {
            let seconds = u64::try_from(config.imbalance_check_s).unwrap_or(1);
            elect(Duration::from_secs(seconds), ClusterCommand::BalanceLeaders);
        }
        controller
    }

    /// Whether a listener is for controllers and brokers of the cluster.
    pub fn has_accepted(&self, listener: &ListenerName) -> bool {
        self.listeners.iter().any(|name| listener.is(name))
    }

    /// Whether this node decides for the cluster.
    pub fn is_active(&self) -> bool {
        self.store.active_epoch().is_some()
    }

    fn now_ms(&self) -> i64 {
        i64::try_from(self.started.elapsed().as_millis()).unwrap_or(i64::MAX)
    }

    /// The sessions of the brokers. After an election, each begins anew.
    fn with_sessions<T>(&self, ask: impl FnOnce(&mut Sessions, &Image, i64) -> T) -> T {
        let (image, now) = (self.store.image(), self.now_ms());
        let epoch = self.store.active_epoch().unwrap_or(0);
        let mut sessions = self.sessions.lock();
        if sessions.0 != epoch {
            *sessions = (epoch, Sessions::new(self.session_ms, &image, now));
        }
        ask(&mut sessions.1, &image, now)
    }

    /// Commits a change of the cluster.
    async fn submit(&self, command: ClusterCommand) -> Result<ClusterAnswer, SubmitError> {
        let answer = self.store.submit(Command::Cluster(command)).await?;
        Ok(answer.cluster())
    }
}

/// The address at which other nodes find this one. `bound` is the address of the first controllers'
/// listener.
pub fn endpoint(config: &BrokerConfig, bound: SocketAddr) -> Option<BrokerEndpoint> {
    let listener = config.controller_sockets.first()?;
    let advertised = config.advertised_controllers.iter().find(|at| at.name == listener.name);
    let at = advertised.unwrap_or(listener);
    Some(BrokerEndpoint {
        name: listener.name.as_str().into(),
        host: advertised_host(config, listener).into(),
        port: if at.port == 0 { bound.port() } else { at.port },
        ..Default::default()
    })
}

/// The host under which other nodes know a listener for controllers.
pub fn advertised_host<'a>(config: &'a BrokerConfig, listener: &'a Listener) -> &'a str {
    let advertised = config.advertised_controllers.iter().find(|at| at.name == listener.name);
    let as_voter = config.quorum.voters.iter().filter(|(id, ..)| *id == config.node_id);
    let for_clients = config.advertised_listeners.iter().map(|at| &at.host);
    let own = [&advertised.unwrap_or(listener).host].into_iter();
    let mut hosts = own.chain(as_voter.map(|(_, host, _)| host)).chain(for_clients);
    // Without an address to advertise, only nodes on this machine find the controller.
    hosts.find(|host| !endpoints::is_unspecified(host)).map_or("localhost", |host| host)
}

/// Serves a request that is a command. `respond` makes the response.
fn answer<R, T>(
    call: Call<R>,
    command: impl FnOnce(R) -> ClusterCommand + Send + 'static,
    respond: impl FnOnce(Result<ClusterAnswer, SubmitError>) -> T + Send + 'static,
) -> Reply<T>
where
    R: Send + 'static,
    T: Send + 'static,
{
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let submitted = node.store.submit(Command::Cluster(command(request))).await;
        respond(submitted.map(Answer::cluster))
    })
}

/// The error code of a refused command, for a response.
fn code_of(answer: &Result<ClusterAnswer, SubmitError>) -> i16 {
    answer.as_ref().err().map_or(ErrorCode::None, SubmitError::code).to_wire()
}

/// Fences brokers that were not heard of during a session. A new active controller first looks which
/// brokers are there.
async fn watch_sessions(controller: Arc<Controller>, stopping: CancellationToken) {
    let mut terms = controller.store.terms();
    loop {
        tokio::select! {
            () = stopping.cancelled() => return,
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
async fn repeat(
    controller: Arc<Controller>,
    interval: Duration,
    command: ClusterCommand,
    stopping: CancellationToken,
) {
    loop {
        tokio::select! {
            () = stopping.cancelled() => return,
            () = tokio::time::sleep(interval) => {}
        }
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
