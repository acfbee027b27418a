//! The metadata store of a controller: a node of the quorum that replicates the metadata log. A
//! thread of its own owns the log and the state machine of [`klog_raft`], and flushes decisions that
//! arrive together with one fdatasync.
//!
//! Only the active controller, the leader of the quorum, decides. A node that is alone is the only
//! voter, and leads at once.

mod branches;
mod commits;
mod decisions;
mod effects;
mod member;
mod quorum_view;
mod settings;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::sync::{mpsc, oneshot, watch};

pub use quorum_view::{QuorumView, ReplicaView};
pub use settings::{Arrival, QuorumSettings};

use super::observer::{ControllerLink, submit};
use super::published::Published;
use super::start_error::StartError;
use super::{MetadataStore, Status, SubmitError, Submitted};
use crate::peers::PeerEvent;
use branches::Origin;
use klog_base::{ErrorCode, TopicId};
use klog_image::{Answer, ClusterCommand, Command, Refused};
use klog_log::{LogDir, StorageError};
use klog_os::Os;
use klog_os::sync::Mutex;
use klog_os::thread::{Thread, exit_with_error};
use klog_raft::{QuorumIdentity, Request, Response};
use member::Member;

/// The metadata store of a controller.
#[derive(Debug)]
pub struct ControllerStore {
    os: Os,
    node: i32,
    directory_id: TopicId,
    published: Arc<Published>,
    /// The epoch in which this node is the active controller.
    active_epoch: watch::Receiver<Option<i32>>,
    inbox: Mutex<Option<mpsc::UnboundedSender<Message>>>,
    thread: Mutex<Option<Thread>>,
    identity: Arc<QuorumIdentity>,
    origin: Origin,
    /// `None` for a node that is alone.
    controller: Option<Arc<ControllerLink>>,
}

/// A message to the store's thread.
enum Message {
    Decide(Command, Reply),
    /// A request of another node of the quorum, or of a broker that reads the log. Without a response
    /// the connection has to be closed.
    Serve(Request, oneshot::Sender<Response>),
    Peer(PeerEvent),
    Admit,
    Describe(oneshot::Sender<QuorumView>),
    RaiseVersion {
        validate_only: bool,
        reply: oneshot::Sender<Response>,
    },
    /// With the permission to wait for another leader of the quorum.
    Stop {
        hands_over: bool,
    },
}

type Reply = oneshot::Sender<Decided>;

/// The outcome of a command.
enum Decided {
    Here(Result<Answer, SubmitError>),
    /// Another node is the active controller, or none is. Nothing was done.
    NotActive(Command),
}

impl ControllerStore {
    /// Opens or creates the metadata log in `dir`. A node that is alone leads a new epoch when this
    /// returns; others still have to find or elect a leader. Blocking. In a cluster, the process ends
    /// if the log fails, because the node would work with wrong data.
    ///
    /// # Errors
    /// See [`StartError`].
    pub fn start(
        os: &Os,
        dir: &LogDir,
        settings: QuorumSettings,
    ) -> Result<ControllerStore, StartError> {
        dir.reserve().release();
        let published = Published::new();
        let (term, active_epoch) = watch::channel(None);
        let (inbox, mut messages) = mpsc::unbounded_channel();
        let identity = Arc::new(settings.identity());
        let controller = settings.serves_others().then(|| {
            let leader = published.leader.subscribe();
            Arc::new(ControllerLink::new(leader, settings.connection.clone()))
        });
        let (node, directory_id) = (settings.node.get(), settings.directory_id);
        let is_in_cluster = settings.serves_others();
        let shared = (published.clone(), term, inbox.clone());
        let origin = Origin {
            cluster_id: settings.cluster_id.clone(),
            is_single_node: !is_in_cluster,
            copy_of: super::copy_of(&*os.disk, dir.folder()),
        };
        let member = Member::start(os, dir, (settings, origin.clone()), shared);
        let member = member.map_err(|error| error.in_folder(dir.folder()))?;
        let run = move || {
            let run = std::panic::AssertUnwindSafe(|| member.run(&mut messages));
            if std::panic::catch_unwind(run).is_err() && is_in_cluster {
                // Without its part in the quorum, the node would look alive to others.
                tracing::error!("stopping this node at once: its controller has failed");
                exit_with_error();
            }
        };
        let thread = Thread::start("metadata", Box::new(run))
            .map_err(StorageError::at("start a thread for", dir.folder()))?;
        Ok(ControllerStore {
            os: os.clone(),
            node,
            directory_id,
            published,
            active_epoch,
            inbox: Mutex::new(Some(inbox)),
            thread: Mutex::new(Some(thread)),
            identity,
            origin,
            controller,
        })
    }

    /// The epoch in which this node is the active controller, if it is.
    pub fn active_epoch(&self) -> Option<i32> {
        *self.active_epoch.borrow()
    }

    /// Changes whenever this node becomes the active controller, or ceases to be it.
    pub fn terms(&self) -> watch::Receiver<Option<i32>> {
        self.active_epoch.clone()
    }

    /// Lets this node join the voters, or change its address among them. The caller has found that no
    /// other running node has its id.
    pub fn admit(&self) {
        let _ = self.send(Message::Admit); // the node may be stopping
    }

    /// The id of the cluster that this one is a copy of.
    pub fn copy_of(&self) -> Option<&str> {
        self.origin.copy_of.as_deref()
    }

    /// Begins a generation, because a broker has seen metadata that this active controller lacks.
    ///
    /// # Errors
    /// See [`SubmitError`].
    pub async fn fork(&self) -> Result<(), SubmitError> {
        let epoch = self.active_epoch().ok_or_else(not_active)?;
        let fork = Box::new(self.origin.fork(&self.os, epoch, self.applied()));
        self.submit(Command::Cluster(ClusterCommand::Fork(fork))).await.map(drop)
    }

    /// The leader of the parent generation, if it has called this node for so long without a pause.
    pub fn parent_calling_for(&self, ms: i64) -> Option<i32> {
        let calls = (*self.published.parent_calls.lock())?;
        (calls.last_ms - calls.first_ms >= ms).then_some(calls.leader)
    }

    /// This node's id.
    pub fn node(&self) -> i32 {
        self.node
    }

    /// A random id.
    pub fn new_id(&self) -> TopicId {
        TopicId(self.os.random_id())
    }

    /// The names that the quorum's messages need.
    pub fn identity(&self) -> &Arc<QuorumIdentity> {
        &self.identity
    }

    /// Serves another node of the quorum, or a broker that reads the metadata log. `None`: close the
    /// connection, because a doubtful response can stop a Kafka controller.
    pub async fn serve(&self, request: Request) -> Option<Response> {
        let (reply, response) = oneshot::channel();
        self.send(Message::Serve(request, reply)).ok()?;
        response.await.ok()
    }

    /// Raises kraft.version to 1, with which the set of voters can change.
    ///
    /// # Errors
    /// This node is not the active controller, or has not heard every voter.
    pub async fn raise_kraft_version(&self, validate_only: bool) -> Result<(), SubmitError> {
        let (reply, response) = oneshot::channel();
        self.send(Message::RaiseVersion { validate_only, reply })?;
        let (code, message) = match response.await.map_err(|_| SubmitError::Stopped)?.error {
            ErrorCode::None => return Ok(()),
            ErrorCode::NotLeaderOrFollower => return Err(not_active()),
            ErrorCode::VoterNotFound => (
                ErrorCode::InvalidUpdateVersion,
                "kraft.version 1 needs every voter to run, with a listener for controllers and a release that supports it",
            ),
            code => (code, "the voters have not confirmed kraft.version 1 yet"),
        };
        Err(Refused { code, message: message.into() }.into())
    }

    /// The voters and observers, as this node knows them.
    ///
    /// # Errors
    /// The node is stopping, or its log has failed.
    pub async fn describe(&self) -> Result<QuorumView, SubmitError> {
        let (reply, view) = oneshot::channel();
        self.send(Message::Describe(reply))?;
        view.await.map_err(|_| SubmitError::Stopped)
    }

    fn send(&self, message: Message) -> Result<(), SubmitError> {
        let inbox = self.inbox.lock();
        match inbox.as_ref().is_some_and(|inbox| inbox.send(message).is_ok()) {
            true => Ok(()),
            false => Err(SubmitError::Stopped),
        }
    }

    /// Decides on what was submitted before, hands the leadership of the quorum over, closes the log
    /// and ends the thread. Blocking.
    pub fn stop(&self) {
        self.end(true);
    }

    /// Stops without a successor, because the whole cluster does. Blocking.
    pub fn stop_with_cluster(&self) {
        self.end(false);
    }

    fn end(&self, hands_over: bool) {
        self.published.is_stopping.store(true, Ordering::Relaxed);
        let _ = self.send(Message::Stop { hands_over }); // the thread may have ended
        self.inbox.lock().take();
        if let Some(thread) = self.thread.lock().take() {
            thread.join();
        }
    }
}

impl Drop for ControllerStore {
    fn drop(&mut self) {
        self.stop();
    }
}

impl MetadataStore for ControllerStore {
    fn published(&self) -> &Published {
        &self.published
    }

    fn is_current(&self) -> bool {
        self.published.is_current.load(Ordering::Acquire)
    }

    /// Decides on the command if this node is the active controller, else passes it on.
    fn submit(&self, command: Command) -> Submitted {
        let (reply, answer) = oneshot::channel();
        let sent = self.send(Message::Decide(command, reply));
        let (controller, published) = (self.controller.clone(), self.published.clone());
        Box::pin(async move {
            sent?;
            match (answer.await, controller) {
                (Ok(Decided::Here(outcome)), _) => outcome,
                (Ok(Decided::NotActive(command)), Some(controller)) => {
                    submit::submit(controller, published, command).await
                }
                (Ok(Decided::NotActive(_)), None) => Err(not_active()),
                (Err(_), _) => Err(SubmitError::Stopped),
            }
        })
    }

    fn status(&self) -> Status {
        let (leader_epoch, high_watermark) = **self.published.quorum.load();
        let leader_id = match self.active_epoch() {
            Some(_) => self.node,
            None => self.published.leader.borrow().as_ref().map_or(-1, |leader| leader.id),
        };
        let is_own = leader_id == self.node;
        Status {
            leader_id,
            leader_directory_id: if is_own { self.directory_id } else { TopicId::ZERO },
            leader_epoch,
            high_watermark,
            kraft_version: self.published.kraft_version.load(Ordering::Relaxed),
            at_ms: self.os.clock.now().0,
        }
    }

    fn controller(&self) -> Option<Arc<ControllerLink>> {
        self.controller.clone()
    }
}

fn not_active() -> SubmitError {
    let message = "this node is not the active controller".to_owned();
    Refused { code: ErrorCode::NotController, message }.into()
}

#[cfg(test)]
mod tests;
