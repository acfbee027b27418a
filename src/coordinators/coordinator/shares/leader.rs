//! The share sessions of this broker, and the share partitions that they read.
//!
//! A group's partitions are in memory only while it has a session here. A frozen member's session may
//! outlive a reset or the group's deletion, so each partition compares itself with the stored state.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use bytestring::ByteString;

use super::losses::RecentLosses;
use super::partition::SharePartition;
use super::read::led;
use super::state_client::StateClient;
use klog_base::{ErrorCode, HashMap, TopicId, TopicName};
use klog_config::ShareGroupConfig;
use klog_image::{Image, NewTopic, share_group_config};
use klog_os::event_loops::LoopMutex;
use klog_os::steady_ms;
use klog_share::ShareKey;

/// The most partitions in a session.
const MAX_PARTITIONS: usize = 100_000;
const MAX_ID_BYTES: usize = 32_000;
const OPEN: i32 = 0;
const CLOSE: i32 = -1;

type PartitionId = (TopicId, i32);

/// Counts since the start.
#[derive(Debug, Default)]
pub struct ShareStats {
    /// Records, by the number of their [`AckType`](klog_share::AckType).
    pub acknowledged: [AtomicU64; 5],
    pub expired_locks: AtomicU64,
    pub given_up: AtomicU64,
    pub lost: AtomicU64,
    pub dead_letters: AtomicU64,
    pub writes: AtomicU64,
}

/// Creates a topic unless it exists, and opens its partitions. The error is for the log.
pub type TopicCreator =
    Box<dyn Fn(NewTopic) -> Pin<Box<dyn Future<Output = Result<(), String>> + Send>> + Send + Sync>;

pub(super) struct Context {
    pub create_topic: TopicCreator,
    pub states: Arc<StateClient>,
    pub stats: ShareStats,
    pub losses: RecentLosses,
}

struct Session {
    next_epoch: i32,
    peer: SocketAddr,
    partitions: BTreeSet<PartitionId>,
    is_open: Arc<AtomicBool>,
}

struct Group {
    sessions: HashMap<ByteString, Session>,
    partitions: HashMap<PartitionId, Arc<SharePartition>>,
    config: Arc<ShareGroupConfig>,
    /// The source of `config`.
    image: Arc<Image>,
}

#[derive(Default)]
struct Groups {
    by_id: HashMap<ByteString, Group>,
    sessions: usize,
}

/// The part of a ShareFetch that changes its session.
#[derive(Default)]
pub struct SessionFetch {
    pub added: Vec<PartitionId>,
    pub forgotten: Vec<PartitionId>,
}

/// A session, for one request.
#[derive(Clone, Debug)]
pub struct ShareSession {
    pub group: ByteString,
    pub member: ByteString,
    pub config: Arc<ShareGroupConfig>,
    /// Each fetch begins at another one.
    pub partitions: Vec<PartitionId>,
    pub is_open: Arc<AtomicBool>,
}

pub struct ShareLeader {
    context: Arc<Context>,
    groups: LoopMutex<Groups>,
}

impl std::fmt::Debug for ShareLeader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ShareLeader").finish_non_exhaustive()
    }
}

impl ShareLeader {
    pub fn new(states: Arc<StateClient>, create_topic: TopicCreator) -> ShareLeader {
        let (stats, losses) = (ShareStats::default(), RecentLosses::default());
        let context = Arc::new(Context { create_topic, states, stats, losses });
        ShareLeader { context, groups: LoopMutex::default() }
    }

    pub fn stats(&self) -> &ShareStats {
        &self.context.stats
    }

    /// The groups and topics that have lost unfinished records within the last hour, with their number.
    pub fn recent_losses(&self) -> Vec<(ByteString, TopicName, u64)> {
        self.context.losses.list()
    }

    /// The number of sessions, and of the records that their members hold.
    pub fn load(&self) -> (usize, i64) {
        let held = |it: &Arc<SharePartition>| it.state.lock().delivery.as_ref().map(|it| it.held());
        let sessions = self.groups.lock().sessions;
        (sessions, self.all_partitions().iter().filter_map(held).sum())
    }

    fn all_partitions(&self) -> Vec<Arc<SharePartition>> {
        let groups = self.groups.lock();
        groups.by_id.values().flat_map(|group| group.partitions.values().cloned()).collect()
    }

    /// Opens or continues a session. Only a fetch opens one. After the epoch −1 the caller
    /// [closes](ShareLeader::close) it.
    ///
    /// # Errors
    /// SHARE_SESSION_NOT_FOUND; INVALID_SHARE_SESSION_EPOCH; SHARE_SESSION_LIMIT_REACHED;
    /// INVALID_REQUEST.
    pub fn session(
        &self,
        (group_id, member): (&str, &str),
        (peer, epoch): (SocketAddr, i32),
        fetch: Option<SessionFetch>,
    ) -> Result<ShareSession, ErrorCode> {
        if [group_id, member].iter().any(|id| id.is_empty() || id.len() > MAX_ID_BYTES) {
            return Err(ErrorCode::InvalidRequest);
        }
        let (groups, storage) = (&mut *self.groups.lock(), &self.context.states.storage);
        if epoch == OPEN {
            fetch.as_ref().ok_or(ErrorCode::InvalidShareSessionEpoch)?;
            self.open(groups, (group_id, member), peer)?;
        }
        let not_found = ErrorCode::ShareSessionNotFound;
        let group = groups.by_id.get_mut(group_id).ok_or(not_found)?;
        let image = storage.image();
        if !Arc::ptr_eq(&group.image, &image) {
            group.config = Arc::new(share_group_config(&storage.config, &image, group_id));
            group.partitions.values().for_each(|partition| partition.configure(&group.config));
            group.image = image;
        }
        let session = group.sessions.get_mut(member).ok_or(not_found)?;
        if epoch != CLOSE && epoch != session.next_epoch {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }
        (session.next_epoch, session.peer) = (session.next_epoch.checked_add(1).unwrap_or(1), peer);
        let mut partitions = Vec::new();
        if let Some(SessionFetch { added, forgotten }) = fetch.filter(|_| epoch != CLOSE) {
            if added.len() + session.partitions.len() > MAX_PARTITIONS {
                return Err(ErrorCode::InvalidRequest);
            }
            session.partitions.extend(added);
            forgotten.iter().for_each(|id| _ = session.partitions.remove(id));
            partitions.extend(&session.partitions);
            let first = epoch as usize % partitions.len().max(1);
            partitions.rotate_left(first);
        }
        let (config, is_open) = (group.config.clone(), session.is_open.clone());
        Ok(ShareSession {
            group: group_id.into(),
            member: member.into(),
            config,
            partitions,
            is_open,
        })
    }

    fn open(
        &self,
        groups: &mut Groups,
        (group_id, member): (&str, &str),
        peer: SocketAddr,
    ) -> Result<(), ErrorCode> {
        let storage = &self.context.states.storage;
        let is_new = groups.by_id.get(group_id).is_none_or(|it| !it.sessions.contains_key(member));
        if is_new && groups.sessions >= storage.config.share_max_sessions {
            return Err(ErrorCode::ShareSessionLimitReached);
        }
        groups.sessions += usize::from(is_new);
        let group = groups.by_id.entry(group_id.into()).or_insert_with(|| {
            let image = storage.image();
            let config = Arc::new(share_group_config(&storage.config, &image, group_id));
            Group { sessions: HashMap::default(), partitions: HashMap::default(), config, image }
        });
        let (partitions, is_open) = (BTreeSet::new(), Arc::new(AtomicBool::new(true)));
        let session = Session { next_epoch: OPEN, peer, partitions, is_open };
        if let Some(old) = group.sessions.insert(member.into(), session) {
            old.is_open.store(false, Relaxed);
        }
        group.partitions.values().for_each(SharePartition::compare_before_delivery);
        Ok(())
    }

    /// The share partition of a session's group, which may still be loading.
    ///
    /// # Errors
    /// This broker does not lead the partition, or the session has ended.
    pub fn partition(
        &self,
        session: &ShareSession,
        (topic_id, partition): PartitionId,
    ) -> Result<Arc<SharePartition>, ErrorCode> {
        let leadership = led(&self.context.states.storage, topic_id, partition)?;
        let mut groups = self.groups.lock();
        let group = groups.by_id.get_mut(&session.group).ok_or(ErrorCode::NotLeaderOrFollower)?;
        let known = group.partitions.get(&(topic_id, partition));
        if let Some(known) = known.filter(|it| it.leadership.is(&leadership) && it.check().is_ok())
        {
            return Ok(known.clone());
        }
        let key = ShareKey { group: session.group.clone(), topic_id, partition };
        let new = SharePartition::open(key, leadership, group.config.clone(), self.context.clone());
        group.partitions.insert((topic_id, partition), new.clone());
        Ok(new)
    }

    /// Ends a session, and releases the member's records. With `are_unused`, their delivery does not
    /// count.
    pub fn close(&self, group_id: &str, member: &str, are_unused: bool) {
        let groups = &mut *self.groups.lock();
        let Some(group) = groups.by_id.get_mut(group_id) else { return };
        let Some(session) = group.sessions.remove(member) else { return };
        session.is_open.store(false, Relaxed);
        groups.sessions -= 1;
        group.partitions.values().for_each(|partition| partition.release(member, are_unused));
        if group.sessions.is_empty() {
            groups.by_id.remove(group_id);
        }
    }

    /// Ends the sessions of a connection.
    pub fn disconnected(&self, peer: SocketAddr) {
        let mut ended = Vec::new();
        for (id, group) in &self.groups.lock().by_id {
            let own = group.sessions.iter().filter(|(_, session)| session.peer == peer);
            ended.extend(own.map(|(member, _)| (id.clone(), member.clone())));
        }
        ended.iter().for_each(|(group, member)| self.close(group, member, false));
    }

    /// Releases records whose locks have run out, and forgets partitions with another leader.
    pub fn upkeep(&self) {
        for group in self.groups.lock().by_id.values_mut() {
            group.partitions.retain(|_, partition| partition.check().is_ok());
        }
        for partition in self.all_partitions() {
            drop(partition.lock(steady_ms()));
            partition.compare_if_idle();
        }
    }
}
