//! The thread of a node of the quorum. It owns the metadata log, takes messages, and tells the state
//! machine of the time.

use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use tokio::sync::{mpsc, oneshot, watch};

use super::branches::Origin;
use super::decisions::Decisions;
use super::{Arrival, Decided, Message, QuorumSettings, quorum_view};
use crate::load::Loaded;
use crate::memory::{Memory, is_rejoining};
use crate::metadata_log::MetadataLog;
use crate::peers::{PeerEvent, Peers};
use crate::published::Published;
use crate::start_error::end_process;
use crate::{StartError, SubmitError, TWIN};
use klog_base::{HashMap, LeaderEpoch, Offset, Protection, quoted, with_causes};
use klog_image::{Image, MetadataRecord};
use klog_log::LogDir;
use klog_os::{Instant, Os, steady_ms, thread};
use klog_raft::{Caller, Input, Raft, Response, Stored, VoterHistory};
use klog_record::control::Voter;

/// The most decisions that share one fdatasync.
const MAX_GROUP: usize = 256;
/// The longest wait for a successor when the node stops.
const HAND_OVER: Duration = Duration::from_secs(2);

type Inbox = mpsc::UnboundedReceiver<Message>;

pub(crate) struct Member {
    pub(super) os: Os,
    node: i32,
    twin_warning_ms: i64,
    pub(super) fetch_timeout_ms: i64,
    pub(super) origin: Origin,
    /// The directory stays a copy until the records of its fork are committed, up to this offset.
    pub(super) fork_end: Option<Offset>,
    /// Whether a full disk makes the node wait. During the start it is an error.
    pub(super) waits_for_room: bool,
    pub(super) raft: Raft,
    pub(super) log: MetadataLog,
    pub(super) memory: Memory,
    /// The committed image, with the log up to `applied`.
    pub(super) image: Image,
    pub(super) applied: Offset,
    /// The first high watermark that a leader has reported.
    pub(super) first_goal: Option<Offset>,
    /// While this node is the active controller.
    pub(super) decisions: Option<Decisions>,
    /// The first records of a new cluster.
    pub(super) formatted: Vec<MetadataRecord>,
    /// `min.insync.replicas` in this node's config file.
    pub(super) min_isr: i32,
    pub(super) callers: HashMap<Caller, oneshot::Sender<Response>>,
    pub(super) last_caller: u64,
    pub(super) peers: Peers,
    /// The received part of a snapshot.
    pub(super) download: BytesMut,
    pub(super) published: Arc<Published>,
    pub(super) active_epoch: watch::Sender<Option<i32>>,
    /// Whether the last change failed on a full disk. The error is logged once.
    pub(super) is_full: bool,
    /// The last epoch whose leader was logged. A node that cannot reach the leader becomes its
    /// follower again after each pre-vote.
    pub(super) logged_epoch: Option<LeaderEpoch>,
}

impl Member {
    /// Opens the log, and takes the first steps: a node that is alone leads afterwards.
    ///
    /// # Errors
    /// See [`StartError`].
    pub(crate) fn start(
        os: &Os,
        dir: &LogDir,
        (settings, origin): (QuorumSettings, Origin),
        (published, active_epoch, inbox): (
            Arc<Published>,
            watch::Sender<Option<i32>>,
            mpsc::UnboundedSender<Message>,
        ),
    ) -> Result<Member, StartError> {
        let mut memory = Memory::read(os.disk.clone(), dir.folder())?;
        if settings.arrival == Arrival::Rejoins && !Protection::EmptyVoters.is_off() {
            memory.set_rejoining(true)?;
        }
        let is_rejoining = is_rejoining(&*os.disk, dir.folder());
        let mut log = MetadataLog::open(os, dir, settings.snapshot_bytes)?;
        let configured = settings.fixed_voters(None).unwrap_or_default();
        let mut loaded = log.load(dir, settings.node.get(), configured)?;
        // A part of the log may name the voters of long ago.
        if !is_rejoining && !Protection::KnownVoters.is_off() {
            fit_voters(&log, &mut loaded, &settings)?;
        }
        let own = own_voter(&settings, &loaded.voters, is_rejoining).ok_or_else(|| {
            StartError::Voters {
                path: log.folder().into(),
                voters: loaded.voters.latest().iter().map(|voter| voter.id).collect(),
            }
        })?;
        if memory.is_copy() && loaded.voters.latest().len() > 1 {
            tracing::warn!(
                "{} is a copy, and may lack metadata: this node votes only once it has heard from all other controllers. If the directory was only moved, stop the node, and run `klog cluster recover --moved --data-dir {}`. If some controllers are lost for good, `klog cluster recover` continues with one",
                dir.folder().display(),
                quoted(dir.folder())
            );
        }
        let stored = Stored {
            is_copy: memory.is_copy() && !Protection::Comparison.is_off(),
            election: log.election()?,
            log: loaded.log,
            voters: loaded.voters,
            committed: memory.committed(),
            is_rejoining,
        };
        let seed = os.random_id().first_chunk().map_or(0, |bytes| u64::from_le_bytes(*bytes));
        let tell = move |event| drop(inbox.send(Message::Peer(event)));
        let mut peers = Peers::new(tell, settings.connection.clone(), settings.identity());
        peers.probes_machines = settings.probes_machines;
        let mut member = Member {
            os: os.clone(),
            node: settings.node.get(),
            twin_warning_ms: steady_ms() + 3 * settings.config.fetch_ms,
            fetch_timeout_ms: settings.config.fetch_ms,
            origin,
            fork_end: None,
            waits_for_room: false,
            raft: Raft::new(settings.raft(own), stored, seed, steady_ms()),
            log,
            memory,
            image: loaded.image,
            applied: loaded.applied,
            first_goal: None,
            decisions: None,
            formatted: loaded.formatted,
            min_isr: settings.min_isr,
            callers: HashMap::default(),
            last_caller: 0,
            peers,
            download: BytesMut::new(),
            published,
            active_epoch,
            is_full: false,
            logged_epoch: None,
        };
        member.published.apply(Some(&member.image), member.applied.get());
        member.step(Input::Time)?;
        member.waits_for_room = true;
        Ok(member)
    }

    /// Whether no other node depends on this one's vote.
    fn is_only_voter(&self) -> bool {
        self.raft.voters().latest().len() == 1 && self.raft.leader().is_some()
    }

    pub(crate) fn run(mut self, inbox: &mut Inbox) {
        while let Some(messages) = self.next_messages(inbox, Duration::MAX) {
            let stop = messages.iter().find_map(|message| match message {
                Message::Stop { hands_over } => Some(*hands_over),
                _ => None,
            });
            let handled = self.handle(messages).and_then(|()| match stop {
                Some(true) => self.hand_over(inbox),
                Some(false) | None => Ok(()),
            });
            match handled {
                Ok(()) if stop.is_some() => break,
                Ok(()) => self.snapshot_if_due(),
                Err(error) if self.is_only_voter() => return self.refuse_changes(&error, inbox),
                Err(error) => end_process(&error),
            }
        }
        if let Err(error) = self.log.close() {
            tracing::error!(error = %with_causes(&error), "cannot close the metadata log");
        }
    }

    /// Waits for messages, or until the state machine has something to do, but not longer than `limit`.
    fn next_messages(&self, inbox: &mut Inbox, limit: Duration) -> Option<Vec<Message>> {
        let wait = u64::try_from(self.raft.wake_at().saturating_sub(steady_ms())).unwrap_or(0);
        let Some(first) = thread::wait(Duration::from_millis(wait).min(limit), inbox.recv()) else {
            return Some(Vec::new());
        };
        let first = first?;
        let rest = std::iter::from_fn(|| inbox.try_recv().ok()).take(MAX_GROUP - 1);
        Some(std::iter::once(first).chain(rest).collect())
    }

    fn handle(&mut self, messages: Vec<Message>) -> Result<(), StartError> {
        let mut commands = Vec::new();
        if messages.is_empty() {
            self.step(Input::Time)?;
        }
        for message in messages {
            match message {
                Message::Decide(command, reply) => commands.push((command, reply)),
                Message::Serve(request, _) if self.is_call_of_parent(&request) => {}
                Message::Admit => self.step(Input::Admitted)?,
                Message::Serve(request, reply) => {
                    let caller = self.add_caller(reply);
                    self.step(Input::Request { caller, request })?;
                }
                Message::RaiseVersion { validate_only, reply } => {
                    let caller = self.add_caller(reply);
                    self.step(Input::RaiseVersion { caller, validate_only })?;
                }
                Message::Peer(PeerEvent::Answered(id, response)) => {
                    let goal = response.as_ref().ok().and_then(Response::high_watermark);
                    self.first_goal = self.first_goal.or(goal);
                    self.warn_of_twin(response.as_ref().ok().and_then(|it| it.leader));
                    self.step(Input::Response { id, response })?;
                }
                Message::Peer(PeerEvent::Unreachable(address)) => {
                    if self.raft.leader_address() == Some(address) {
                        self.step(Input::LeaderUnreachable)?;
                    }
                }
                Message::Describe(reply) => {
                    let view = quorum_view::view(&self.raft, steady_ms(), self.os.clock.now());
                    let _ = reply.send(view); // the caller may have gone
                }
                Message::Stop { .. } => {}
            }
        }
        if commands.is_empty() { Ok(()) } else { self.decide(commands) }
    }

    /// The other voters name a leader that has just lost its disk only until their next election.
    fn warn_of_twin(&mut self, leader: Option<i32>) {
        let is_named = self.raft.is_rejoining() && leader == Some(self.node);
        if is_named && steady_ms() >= self.twin_warning_ms {
            self.twin_warning_ms = i64::MAX;
            tracing::warn!("{TWIN}");
        }
    }

    fn add_caller(&mut self, reply: oneshot::Sender<Response>) -> Caller {
        self.last_caller += 1;
        self.callers.insert(Caller(self.last_caller), reply);
        Caller(self.last_caller)
    }

    /// Lets another node lead the quorum before this one stops.
    fn hand_over(&mut self, inbox: &mut Inbox) -> Result<(), StartError> {
        let deadline = Instant::now() + HAND_OVER;
        self.step(Input::Stop)?;
        while !self.raft.may_exit() && Instant::now() < deadline {
            let rest = deadline.saturating_duration_since(Instant::now());
            let Some(messages) = self.next_messages(inbox, rest) else { break };
            self.handle(messages)?;
        }
        Ok(())
    }

    /// After a failed write nothing can be committed until a restart.
    fn refuse_changes(mut self, error: &StartError, inbox: &mut Inbox) {
        tracing::error!(error = %with_causes(error), "the metadata log failed: topics and configs cannot be changed until klog is restarted");
        let reason = failed(error);
        if let Some(decisions) = self.decisions.take() {
            decisions.fail(&reason);
        }
        self.callers.clear();
        while let Some(Some(message)) = thread::wait(Duration::MAX, inbox.recv()) {
            match message {
                Message::Decide(_, reply) => {
                    let _ = reply.send(Decided::Here(Err(reason.clone()))); // the caller may have gone
                }
                Message::Stop { .. } => return,
                _ => {}
            }
        }
    }
}

pub(super) fn failed(error: &StartError) -> SubmitError {
    SubmitError::Failed(error.to_string().into())
}

/// Compares the configured voters with those that the directory knows.
fn fit_voters(
    log: &MetadataLog,
    loaded: &mut Loaded,
    settings: &QuorumSettings,
) -> Result<(), StartError> {
    let named: Vec<i32> = settings.config.voters.iter().map(|(id, ..)| *id).collect();
    if loaded.voters.kraft_version() > 0 {
        let known = loaded.voters.latest();
        if named.iter().any(|id| known.find(*id).is_none()) {
            let known: Vec<i32> = known.iter().map(|voter| voter.id).collect();
            tracing::warn!(
                "controller.quorum.voters lists {named:?}, but the voters are {known:?}: `klog cluster quorum add NODE` adds one"
            );
        }
        return Ok(());
    }
    let is_written = loaded.log.end() > Offset::ZERO;
    let known = loaded.last_voters.clone();
    let known = known.or_else(|| log.voters_of_last_election().filter(|_| is_written));
    let voters = settings.fixed_voters(known.as_deref()).ok_or_else(|| {
        let (path, known) = (log.folder().into(), known.unwrap_or_default());
        match settings.serves_others() {
            true => {
                let cluster_id = settings.cluster_id.clone();
                StartError::OtherVoters { path, cluster_id, known, named }
            }
            false => StartError::Voters { path, voters: known },
        }
    })?;
    loaded.voters.configure(voters);
    Ok(())
}

/// This node's entry among the voters. `None` for a node without a listener for controllers whose
/// quorum has other voters.
fn own_voter(
    settings: &QuorumSettings,
    voters: &VoterHistory,
    is_rejoining: bool,
) -> Option<Voter> {
    let own = settings.own_voter();
    let known = voters.latest().find(own.id);
    let is_only_one = known.is_some() && voters.latest().len() == 1 && !is_rejoining;
    match known.filter(|_| is_only_one) {
        // Without listeners, the entry stays as Kafka wrote it.
        Some(known) if !settings.serves_others() => Some(known.clone()),
        Some(known) => Some(Voter { directory_id: known.directory_id, ..own }),
        None => settings.serves_others().then_some(own),
    }
}
