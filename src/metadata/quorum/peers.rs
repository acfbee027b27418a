//! Requests to the other nodes of the quorum: a connection for each address, with one request at a
//! time.

use std::sync::Arc;

use tokio::runtime::Handle;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use klog_base::{HashMap, host_port};
use klog_net::{
    ConnectionError, ConnectionSettings, Link, RequestConnection, SUSPECT_AFTER, is_machine_gone,
};
use klog_raft::{
    Address, Body, Failure, QuorumApi, QuorumIdentity, Request, RequestId, Response, Vote,
};
use klog_wire::add_raft_voter::AddRaftVoterRequest;
use klog_wire::api_versions::ApiVersionsRequest;
use klog_wire::begin_quorum_epoch::BeginQuorumEpochRequest;
use klog_wire::end_quorum_epoch::EndQuorumEpochRequest;
use klog_wire::fetch::FetchRequest;
use klog_wire::fetch_snapshot::FetchSnapshotRequest;
use klog_wire::remove_raft_voter::RemoveRaftVoterRequest;
use klog_wire::update_raft_voter::UpdateRaftVoterRequest;
use klog_wire::vote::VoteRequest;

/// The first version of Vote with pre-votes (KIP-996).
const PRE_VOTE: i16 = 2;

type Queue = UnboundedSender<(RequestId, Request)>;

/// News from another node.
pub(crate) enum PeerEvent {
    Answered(RequestId, Result<Response, Failure>),
    /// No connection to this address can be opened.
    Unreachable(Address),
}

type Inbox = Arc<dyn Fn(PeerEvent) + Send + Sync>;

pub(crate) struct Peers {
    /// `None` outside of a runtime: a node that is alone sends nothing.
    runtime: Option<Handle>,
    inbox: Inbox,
    settings: ConnectionSettings,
    identity: Arc<QuorumIdentity>,
    queues: HashMap<Address, Queue>,
    /// Whether to probe the machine of a node that leaves a fetch unanswered.
    pub probes_machines: bool,
}

impl Peers {
    pub(crate) fn new(
        inbox: impl Fn(PeerEvent) + Send + Sync + 'static,
        settings: ConnectionSettings,
        identity: QuorumIdentity,
    ) -> Peers {
        let (runtime, inbox) = (Handle::try_current().ok(), Arc::new(inbox));
        Peers {
            runtime,
            inbox,
            settings,
            identity: Arc::new(identity),
            queues: HashMap::default(),
            probes_machines: false,
        }
    }

    /// Sends a request. An unanswered one to the same address is given up.
    pub(crate) fn send(&mut self, id: RequestId, address: Address, request: Request) {
        let Some(runtime) = &self.runtime else { return };
        let queue = self.queues.entry(address).or_insert_with_key(|address| {
            let (queue, requests) = unbounded_channel();
            let peer = Peer {
                address: address.clone(),
                inbox: self.inbox.clone(),
                link: Link::new(self.settings.clone()),
                identity: self.identity.clone(),
                probes_machine: self.probes_machines,
            };
            klog_os::spawn_on(runtime, peer.run(requests));
            queue
        });
        let _ = queue.send((id, request)); // its task ends with the runtime only
    }
}

/// Another node, by its address.
struct Peer {
    address: Address,
    inbox: Inbox,
    link: Link,
    identity: Arc<QuorumIdentity>,
    probes_machine: bool,
}

impl Peer {
    async fn run(self, mut requests: UnboundedReceiver<(RequestId, Request)>) {
        let (mut next, mut is_gone) = (requests.recv().await, false);
        while let Some((id, request)) = next {
            let probes = self.probes_machine && matches!(request, Request::Fetch(_));
            let response = tokio::select! {
                biased;
                response = self.ask(&request) => {
                    is_gone &= response.is_err();
                    response
                }
                () = self.machine_gone(is_gone), if probes => {
                    self.link.close().await;
                    is_gone = true;
                    (self.inbox)(PeerEvent::Unreachable(self.address.clone()));
                    Err(Failure::Lost)
                }
                newer = requests.recv() => {
                    self.link.close().await;
                    next = newer;
                    continue;
                }
            };
            (self.inbox)(PeerEvent::Answered(id, response));
            next = requests.recv().await;
        }
    }

    /// Ends once the machine is gone. One that was gone before is probed at once.
    async fn machine_gone(&self, was_gone: bool) {
        if !was_gone {
            tokio::time::sleep(SUSPECT_AFTER).await;
        }
        while !is_machine_gone([(self.address.host.to_string(), self.address.port)]).await {
            tokio::time::sleep(SUSPECT_AFTER).await;
        }
    }

    async fn ask(&self, request: &Request) -> Result<Response, Failure> {
        let address = host_port(&self.address.host, self.address.port);
        let connection = self.link.to(&address).await.map_err(|error| {
            tracing::debug!(%error, "cannot reach a controller");
            (self.inbox)(PeerEvent::Unreachable(self.address.clone()));
            Failure::Lost
        })?;
        let exchange = Exchange { connection: &connection, peer: self, request };
        let response = match request {
            Request::Vote(Vote { pre_vote, .. }) => {
                let version = connection.version::<VoteRequest>().map_err(|it| failure(&it))?;
                if *pre_vote && version < PRE_VOTE {
                    return Err(Failure::UnsupportedVersion);
                }
                exchange.with::<VoteRequest>().await
            }
            Request::BeginQuorumEpoch { .. } => exchange.with::<BeginQuorumEpochRequest>().await,
            Request::EndQuorumEpoch { .. } => exchange.with::<EndQuorumEpochRequest>().await,
            Request::Fetch(_) => exchange.with::<FetchRequest>().await,
            Request::FetchSnapshot(_) => exchange.with::<FetchSnapshotRequest>().await,
            Request::AddVoter { .. } => exchange.with::<AddRaftVoterRequest>().await,
            Request::RemoveVoter(_) => exchange.with::<RemoveRaftVoterRequest>().await,
            Request::UpdateVoter { .. } => exchange.with::<UpdateRaftVoterRequest>().await,
            Request::ApiVersions => exchange.kraft_versions().await,
        };
        if response == Err(Failure::Lost) {
            connection.close();
        }
        response
    }
}

fn failure(error: &ConnectionError) -> Failure {
    match error {
        ConnectionError::Unsupported { .. } => Failure::UnsupportedVersion,
        _ => Failure::Lost,
    }
}

struct Exchange<'a> {
    connection: &'a Arc<RequestConnection>,
    peer: &'a Peer,
    request: &'a Request,
}

impl Exchange<'_> {
    async fn with<R: QuorumApi>(self) -> Result<Response, Failure> {
        let identity = &self.peer.identity;
        let request = R::encode_quorum_request(self.request, identity).ok_or(Failure::Lost)?;
        let response =
            self.connection.call(&request, self.peer.link.settings.request_timeout).await;
        let response = response.map_err(|error| {
            tracing::debug!(%error, "a controller did not answer");
            failure(&error)
        })?;
        R::decode_quorum_response(response, identity).ok_or(Failure::Lost)
    }

    /// The range of kraft.version that a node supports.
    async fn kraft_versions(self) -> Result<Response, Failure> {
        let request = ApiVersionsRequest {
            client_software_name: "klog".into(),
            client_software_version: env!("CARGO_PKG_VERSION").into(),
            ..Default::default()
        };
        let response =
            self.connection.call(&request, self.peer.link.settings.request_timeout).await;
        let response = response.map_err(|error| failure(&error))?;
        let features = response.supported_features.iter();
        let range = features
            .filter(|feature| feature.name == klog_raft::KRAFT_VERSION)
            .map(|feature| (feature.min_version, feature.max_version))
            .next();
        Ok(Response {
            error: klog_base::ErrorCode::None,
            epoch: Default::default(),
            leader: None,
            endpoints: Arc::default(),
            body: Body::ApiVersions(range),
        })
    }
}
