//! Serves the listener of a controller that takes no part in a quorum yet. It tells others whether it
//! is empty, and notices when the nodes of a cluster call it.

use std::sync::{Arc, Once};

use bytes::{Bytes, BytesMut};
use tokio::sync::mpsc;

use klog_auth::Principal;
use klog_base::{Cursor, ErrorCode};
use klog_config::BrokerConfig;
use klog_connections::reply::frame;
use klog_connections::{Admitted, BrokerAccounts, LOGIN_TIME, LoginError, SaslListeners, Session};
use klog_dispatch::{Authorizer, Served};
use klog_handlers::APIS;
use klog_net::{Connection, FileSending, FrameLimits, Listener, MemoryPool};
use klog_os::{Chunk, Instant, Os, TaskSet};
use klog_quorum::{CONTROLLERS, Heard, NodeFacts};
use klog_raft::{QuorumApi, QuorumIdentity, Request as QuorumRequest};
use klog_wire::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse};
use klog_wire::begin_quorum_epoch::BeginQuorumEpochRequest;
use klog_wire::describe_cluster::{DescribeClusterRequest, DescribeClusterResponse};
use klog_wire::fetch::FetchRequest;
use klog_wire::vote::VoteRequest;
use klog_wire::{Fields, Request, RequestHeader, decode_client_id};

/// The requests that count here are small.
const MAX_BYTES: usize = 64 << 10;
/// The most calls that wait for the node.
const CALLS: usize = 16;

/// A node of a cluster has taken this address for one of its controllers.
#[derive(Clone, Debug)]
pub(crate) struct Called {
    pub cluster_id: String,
    /// The id of the calling node.
    pub by: i32,
    /// The leader's address, if the leader calls this node as a voter.
    pub leader: Option<(String, u16)>,
}

/// Serves until it is dropped.
pub(crate) struct Lobby {
    pub calls: mpsc::Receiver<Called>,
    _accepting: TaskSet<()>,
}

struct Shared {
    node: i32,
    os: Os,
    sasl: SaslListeners,
    authorizer: Option<Authorizer>,
    /// The answer to other controllers.
    says: Heard,
    facts: NodeFacts,
    calls: mpsc::Sender<Called>,
    memory: MemoryPool,
    warned: Once,
}

impl Lobby {
    pub(crate) fn open(
        config: &BrokerConfig,
        os: &Os,
        (listeners, sasl): (&[Arc<Listener>], &SaslListeners),
        says: Heard,
        facts: NodeFacts,
    ) -> Lobby {
        let (sender, calls) = mpsc::channel(CALLS);
        let shared = Arc::new(Shared {
            node: config.node_id,
            os: os.clone(),
            sasl: sasl.clone(),
            authorizer: Authorizer::new(config),
            says,
            facts,
            calls: sender,
            memory: MemoryPool::new(None),
            warned: Once::new(),
        });
        let mut accepting = TaskSet::default();
        for listener in listeners {
            accepting.spawn(accept(shared.clone(), listener.clone()));
        }
        Lobby { calls, _accepting: accepting }
    }
}

async fn accept(shared: Arc<Shared>, listener: Arc<Listener>) {
    let mut connections = TaskSet::default();
    loop {
        let connection = listener.accept().await;
        while connections.try_join_next().is_some() {}
        connections.spawn(tokio::time::timeout(LOGIN_TIME, serve(shared.clone(), connection)));
    }
}

/// Serves a connection up to the first request that has no answer here. Nodes connect again.
async fn serve(shared: Arc<Shared>, mut connection: Connection) -> Option<()> {
    let certified = connection.secure(LOGIN_TIME).await.ok()?;
    let accounts =
        BrokerAccounts::without_metadata(&shared.sasl, connection.listener(), &shared.os);
    let mut session = Session::new(accounts.sasl.clone(), certified);
    let limits = FrameLimits {
        max_bytes: MAX_BYTES,
        last_frame: 0,
        idle: None,
        timeout: LOGIN_TIME,
        memory: &shared.memory,
    };
    let nonce = || {
        let mut nonce = [0; 18];
        shared.os.entropy.fill(&mut nonce);
        nonce
    };
    let mut buffer = BytesMut::new();
    loop {
        let bytes = connection.read_frame(&mut buffer, limits).await.ok()??.bytes;
        let mut admitted = session.admit(&bytes, &accounts, Instant::now(), nonce);
        if let Err(LoginError::Pending) = admitted {
            session.prepare(&accounts).await;
            admitted = session.admit(&bytes, &accounts, Instant::now(), nonce);
        }
        let (mut answer, goes_on) = match admitted.ok()? {
            Admitted::Request(client) => {
                (shared.answer(bytes, connection.listener().as_str(), &client)?, true)
            }
            Admitted::Answered(answer) => (answer, true),
            Admitted::Failed { answer, .. } => {
                tokio::time::sleep(accounts.sasl.as_ref()?.failure_delay).await;
                (answer, false)
            }
        };
        connection.send(&mut answer, FileSending::Copy, LOGIN_TIME).await.ok()?;
        goes_on.then_some(())?;
    }
}

impl Shared {
    fn answer(&self, bytes: Bytes, listener: &str, client: &Principal) -> Option<Vec<Chunk>> {
        let mut input = Cursor::new(bytes);
        let header = RequestHeader::decode(&mut input).ok()?;
        let (key, version, id) = (header.api_key, header.api_version, header.correlation_id);
        let served = Served::by_controllers(APIS).find(|served| served.api.key == key)?;
        (served.min..=served.max).contains(&version).then_some(())?;
        decode_client_id(served.api.flexible(version), &mut input).ok()?;
        let body = input.rest().clone();
        if key == ApiVersionsRequest::API.key {
            return frame::<ApiVersionsRequest>(&api_versions().into(), version, id).ok();
        }
        // Without metadata there are no ACLs, so only super users count as nodes.
        let is_node = self.authorizer.as_ref().is_none_or(|it| it.is_super_user(client));
        if key == DescribeClusterRequest::API.key {
            let response = match is_node {
                true => self.description(),
                false => Fields::failed(ErrorCode::ClusterAuthorizationFailed),
            };
            return frame::<DescribeClusterRequest>(&response.into(), version, id).ok();
        }
        if !is_node {
            self.warned.call_once(|| {
                let api = served.api.name;
                tracing::warn!(%client, api, "ignored a request during the start; nodes must be in super.users");
            });
            return None;
        }
        let decoded = match key {
            _ if key == VoteRequest::API.key => decode::<VoteRequest>,
            _ if key == FetchRequest::API.key => decode::<FetchRequest>,
            _ if key == BeginQuorumEpochRequest::API.key => decode::<BeginQuorumEpochRequest>,
            _ => return None,
        };
        let (cluster_id, request) = decoded(version, body, listener)?;
        let (by, leader) = match request {
            QuorumRequest::Vote(vote) => (vote.candidate.id, None),
            QuorumRequest::Fetch(fetch) => (fetch.replica.id, None),
            QuorumRequest::BeginQuorumEpoch { leader, endpoints, voter, .. } => {
                let is_meant = voter.is_none_or(|voter| voter.id == self.node);
                let at = endpoints.iter().find(|(name, ..)| name == listener);
                let at = at.filter(|_| is_meant);
                (leader, at.map(|(_, host, port)| (host.clone(), *port)))
            }
            _ => return None,
        };
        let _ = self.calls.try_send(Called { cluster_id, by, leader }); // nodes call again
        None
    }

    fn description(&self) -> DescribeClusterResponse {
        DescribeClusterResponse {
            endpoint_type: CONTROLLERS,
            cluster_id: self.says.cluster_id().unwrap_or_default().into(),
            controller_id: -1,
            error_message: None,
            unknown_tags: self.facts.tags(matches!(self.says, Heard::Empty(_))),
            ..Default::default()
        }
    }
}

/// Decodes a request of any cluster, and returns the id of that cluster with it.
fn decode<R: QuorumApi>(
    version: i16,
    body: Bytes,
    listener: &str,
) -> Option<(String, QuorumRequest)> {
    let request = R::decode(version, body).ok()?;
    let cluster_id = request.cluster_id()?.to_owned();
    let identity =
        QuorumIdentity { cluster_id: cluster_id.as_str().into(), listener: listener.into() };
    Some((cluster_id, request.decode_quorum_request(&identity)?))
}

/// All APIs of a controller: a caller sends no request that is missing here.
fn api_versions() -> ApiVersionsResponse {
    let api_keys = Served::by_controllers(APIS).map(|served| ApiVersion {
        api_key: served.api.key,
        min_version: served.min,
        max_version: served.max,
        ..Default::default()
    });
    ApiVersionsResponse { api_keys: api_keys.collect(), ..Default::default() }
}
