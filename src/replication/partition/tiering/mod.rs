//! Tiered storage on this broker: a task for each replica of a tiered topic, and the reads below the
//! start of a local log.
//!
//! All work with the store runs on threads of its own, at a lower priority. A request never waits
//! for the store while it has other work.

mod claim;
mod follower;
mod leader;
mod reads;
mod worker;

use std::sync::atomic::{AtomicBool, AtomicI64};
use std::sync::{Arc, OnceLock};

use tokio::sync::{Notify, OnceCell, Semaphore, watch};
use tokio::time::Instant;

pub use self::reads::RemoteOffset;
use super::local::Partition;
use super::partitions::{Partitions, Slot};
use klog_base::{Counter, HashSet, LeaderEpoch, Millis, Offset};
use klog_config::{BrokerConfig, RemoteConfig, Topology};
use klog_image::Image;
use klog_log::{Log, StorageError};
use klog_os::sync::Mutex;
use klog_os::{LowPriorityPool, Os, Tasks};
use klog_remote::catalog::{cluster_folder, topic_folder};
use klog_remote::{
    Archive, Branch, Lineage, Manifest, Pages, Reader, RemoteError, RemoteFolder, Token,
};
use klog_replica::ReplicationQuota;

/// Threads for the files of a folder that is the bucket. The allocator keeps memory for each.
const BLOCKING_THREADS: usize = 4;
/// Segments that are uploaded at once.
const UPLOADS: usize = 4;
/// Partitions that change or read their manifests at once.
const MANIFEST_REQUESTS: usize = 32;
/// Kafka's defaults of `remote.log.manager.*.quota.window.*`.
const QUOTA_WINDOWS: (i64, i64) = (11, 1);

type Refreshed = Result<Arc<Manifest>, RemoteError>;

#[derive(Debug, Default)]
pub struct TieringStats {
    pub uploaded_bytes: Counter,
    pub uploaded_segments: Counter,
    pub read_bytes: Counter,
    pub failures: Counter,
    pub damage: Counter,
}

/// The cluster whose folder in the bucket a node uses, by its id.
#[derive(Clone, Copy, Debug)]
pub enum FolderOwner<'a> {
    Own(&'a str),
    /// The node's cluster is a copy of this one.
    Original(&'a str),
}

#[derive(Debug)]
pub struct Tiering {
    /// The folder of this cluster.
    pub folder: RemoteFolder,
    /// Whether the folder is that of the cluster that this one is a copy of.
    pub only_reads: bool,
    pub reader: Arc<Reader>,
    pub stats: TieringStats,
    config: RemoteConfig,
    started: Millis,
    is_alone: bool,
    os: Os,
    tasks: Tasks,
    partitions: Arc<Partitions>,
    pool: LowPriorityPool,
    /// Set once the store has passed the check of its conditional writes.
    checked: OnceCell<()>,
    /// The id of the bucket in the newest metadata.
    bucket_id: watch::Sender<Option<String>>,
    claim: OnceLock<watch::Receiver<claim::ClaimState>>,
    uploads: Semaphore,
    manifest_requests: Semaphore,
    copy_quota: Mutex<ReplicationQuota>,
    fetch_quota: Mutex<ReplicationQuota>,
    /// The reason why the store has failed for a while.
    outage: Mutex<Option<RemoteError>>,
    /// The last failures in the log, by the steady clock: of the store, and of its contents.
    reported_ms: [AtomicI64; 2],
}

/// The remote part of a replica.
#[derive(Debug)]
pub(crate) struct Tier {
    folder: RemoteFolder,
    /// The newest manifest that this replica has seen.
    manifest: Mutex<Option<Arc<Manifest>>>,
    /// Held during a read of the manifest: the start and the outcome of the last one.
    refresh: tokio::sync::Mutex<Option<(Instant, Refreshed)>>,
    /// `None` on a follower.
    archive: tokio::sync::Mutex<Option<Archive>>,
    /// The role in which the worker was last woken.
    role: Mutex<Option<(LeaderEpoch, bool)>>,
    wake: Notify,
    /// The offsets that are being loaded for parked fetches.
    loading: Mutex<HashSet<Offset>>,
    /// The offsets whose last read has met damage, with the time by the steady clock.
    damaged: Mutex<Vec<(Offset, i64)>>,
    /// The last offset that consumers could not get, until it is readable or deleted.
    unreadable: Mutex<Option<(Offset, RemoteError)>>,
    is_beginning: AtomicBool,
    /// Whether the leader applies a longer retention than its metadata have.
    is_retention_held: AtomicBool,
    /// The reason why the worker's rounds have failed for a while.
    stall: Mutex<Option<RemoteError>>,
}

impl Tiering {
    /// `bucket` is `klog.remote.url`. Sends no request.
    ///
    /// # Errors
    /// The threads cannot be started.
    pub fn new(
        (config, os, tasks): (&BrokerConfig, &Os, &Tasks),
        bucket: &RemoteFolder,
        owner: FolderOwner<'_>,
        partitions: Arc<Partitions>,
    ) -> std::io::Result<Arc<Tiering>> {
        let threads = klog_os::thread::processors().min(4);
        let pool = LowPriorityPool::new("remote", threads, BLOCKING_THREADS)?;
        let quota = || Mutex::new(ReplicationQuota::new(QUOTA_WINDOWS.0, QUOTA_WINDOWS.1));
        let (FolderOwner::Own(cluster_id) | FolderOwner::Original(cluster_id)) = owner;
        Ok(Arc::new(Tiering {
            folder: cluster_folder(bucket, cluster_id),
            only_reads: matches!(owner, FolderOwner::Original(_)),
            reader: Reader::new(config.remote.cache_bytes, pool.handle()),
            stats: TieringStats::default(),
            config: config.remote.clone(),
            started: os.clock.now(),
            is_alone: config.topology() == Topology::Standalone,
            os: os.clone(),
            tasks: tasks.clone(),
            partitions,
            pool,
            checked: OnceCell::new(),
            bucket_id: watch::Sender::new(None),
            claim: OnceLock::new(),
            uploads: Semaphore::new(UPLOADS),
            manifest_requests: Semaphore::new(MANIFEST_REQUESTS),
            copy_quota: quota(),
            fetch_quota: quota(),
            outage: Mutex::default(),
            reported_ms: [i64::MIN; 2].map(AtomicI64::new),
        }))
    }

    /// Runs a task on the threads for the store, until the node stops.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let _entered = self.pool.handle().enter();
        self.tasks.spawn(task);
    }

    /// The same with a result. The task runs to its end even if the caller stops waiting.
    async fn run<T: Send + 'static>(
        &self,
        task: impl Future<Output = Result<T, RemoteError>> + Send + 'static,
    ) -> Result<T, RemoteError> {
        let (done, result) = tokio::sync::oneshot::channel();
        self.spawn(async move { drop(done.send(task.await)) });
        result.await.unwrap_or(Err(RemoteError::Outdated))
    }

    /// Checks once that the store honours conditional writes.
    pub async fn check_store(&self) -> Result<(), RemoteError> {
        let check = || async {
            let name = format!("probe-{}.json", self.partitions.replication.broker);
            self.folder.check_conditions(&name).await
        };
        self.checked.get_or_try_init(check).await.copied()
    }

    /// The reason why tiered storage does not work on this broker.
    pub fn failure(&self) -> Option<String> {
        const FILLS_UP: &str = "Segments stay on its disks, which fill up";
        let stall = |partition: &Arc<Partition>| {
            let tier = partition.tier.lock().clone()?;
            if let Some(error) = &*tier.stall.lock() {
                return Some(format!("{}: {error}. {FILLS_UP}", partition.id));
            }
            let (offset, error) = tier.unreadable.lock().clone()?;
            Some(format!("{}: {error}. Consumers cannot read offset {offset}", partition.id))
        };
        let outage = self.outage.lock().as_ref().map(|error| format!("{error}. {FILLS_UP}"));
        outage.or_else(|| self.partitions.online().iter().find_map(stall))
    }

    /// Takes the throttles of the newest metadata, and wakes the replicas with a new role.
    pub fn follow_metadata(self: &Arc<Tiering>, image: &Image, config: &BrokerConfig) {
        self.follow_bucket_id(image);
        self.copy_quota.lock().set_limit(config.remote.copy_bytes_per_second);
        self.fetch_quota.lock().set_limit(config.remote.fetch_bytes_per_second);
        for topic in image.tiered_topics().filter_map(|it| self.partitions.topic_by_id(it.id)) {
            for slot in &topic.slots {
                let Slot::Online(partition) = slot else { continue };
                let Ok(tier) = self.tier(partition) else {
                    // Its worker ends.
                    partition.tier.lock().take().inspect(|tier| tier.wake.notify_one());
                    continue;
                };
                let role = Some((partition.leader_epoch(), partition.leads()));
                if std::mem::replace(&mut *tier.role.lock(), role) != role {
                    tier.wake.notify_one();
                }
            }
        }
    }

    /// The remote part of a replica. The first call starts its worker.
    ///
    /// # Errors
    /// `Outdated` if the topic is not tiered.
    fn tier(self: &Arc<Tiering>, partition: &Arc<Partition>) -> Result<Arc<Tier>, RemoteError> {
        if !partition.log().is_tiered() || partition.is_deleted() {
            return Err(RemoteError::Outdated);
        }
        let start = || {
            let topic = topic_folder(&self.folder, partition.id.topic.as_str(), partition.topic_id);
            let tier = Arc::new(Tier {
                folder: topic.join(&partition.id.partition.to_string()),
                manifest: Mutex::default(),
                refresh: Default::default(),
                archive: Default::default(),
                role: Mutex::new(Some((partition.leader_epoch(), partition.leads()))),
                wake: Notify::new(),
                loading: Mutex::default(),
                damaged: Mutex::default(),
                unreadable: Mutex::default(),
                is_beginning: AtomicBool::new(false),
                is_retention_held: AtomicBool::new(false),
                stall: Mutex::default(),
            });
            self.spawn(worker::run(self.replica(partition, &tier)));
            tier
        };
        Ok(partition.tier.lock().get_or_insert_with(start).clone())
    }

    /// Blocking.
    fn lineage(&self, log: &Log) -> Lineage {
        Lineage {
            token: log.bucket_token().and_then(|mark| Token::parse(&mark)),
            forked_ms: log.config().tiering.forked_ms,
            started_ms: self.started.0,
            is_alone: self.is_alone,
        }
    }

    fn replica(self: &Arc<Tiering>, partition: &Arc<Partition>, tier: &Arc<Tier>) -> TieredReplica {
        TieredReplica { tiering: self.clone(), partition: partition.clone(), tier: tier.clone() }
    }

    fn find(self: &Arc<Tiering>, partition: &Arc<Partition>) -> Result<TieredReplica, RemoteError> {
        Ok(self.replica(partition, &self.tier(partition)?))
    }
}

impl Partition {
    /// Of a tiered partition: the bytes and the segments in the bucket, and the bytes in sealed
    /// segments that are not there yet.
    pub fn remote_sizes(&self) -> Option<(u64, u64, u64)> {
        let tier = self.tier.lock().clone()?;
        let manifest = tier.manifest.lock().clone();
        let (bytes, segments, end) =
            manifest.map_or((0, 0, Offset::ZERO), |it| (it.bytes, it.segments, it.end()));
        let log = self.log();
        Some((bytes, segments, log.bytes_from(end).saturating_sub(log.bytes_from(log.end()))))
    }
}

/// Lets the local segments below `end` go. An outdated manifest does not replace the token.
fn set_uploaded(log: &mut Log, end: Offset, token: Option<Token>) -> Result<(), StorageError> {
    let has_uploads = |token: &Token| token.start < token.end || log.bucket_token().is_some();
    if let Some(token) = token.filter(|token| end >= log.start() && has_uploads(token)) {
        log.set_bucket_token(end, &token.to_bytes());
    }
    log.set_uploaded_end(end)
}

/// A replica with its remote part.
#[derive(Clone, Debug)]
struct TieredReplica {
    tiering: Arc<Tiering>,
    partition: Arc<Partition>,
    tier: Arc<Tier>,
}

impl TieredReplica {
    /// Makes a committed manifest known to readers, unless they know a later one. Returns the newest.
    fn publish(&self, manifest: Arc<Manifest>) -> Arc<Manifest> {
        let mut log = self.partition.log();
        let mut known = self.tier.manifest.lock();
        // Ignore the manifest's epoch if it is from an unknown fork, or if this node runs alone.
        let forked_ms = log.config().tiering.forked_ms;
        let epoch = |it: &Manifest| {
            (it.forked_ms <= forked_ms && !self.tiering.is_alone).then_some(it.leader_epoch)
        };
        let age = |it: &Manifest| (epoch(it), it.revision);
        match &*known {
            Some(known) if age(known) > age(&manifest) => return known.clone(),
            _ => *known = Some(manifest.clone()),
        }
        log.set_bucket_start(manifest.start());
        manifest
    }

    /// Reads the manifest. Callers that wait together share one request.
    async fn refresh(&self) -> Result<Arc<Manifest>, RemoteError> {
        let asked = Instant::now();
        let mut last = self.tier.refresh.lock().await;
        if let Some((_, outcome)) = last.as_ref().filter(|(begun, _)| *begun > asked) {
            return outcome.clone();
        }
        let _permit = self.tiering.manifest_requests.acquire().await;
        let (begun, start) = (Instant::now(), self.partition.log().start());
        let outcome = match Manifest::load(&self.tier.folder).await {
            Ok(Some((manifest, _))) => self.own_branch(manifest).await.map(|it| self.publish(it)),
            Ok(None) if self.partition.log().relies_on_bucket() => {
                Err(Manifest::missing(&self.tier.folder))
            }
            // No leader has written one yet.
            Ok(None) => {
                Ok(self.publish(Arc::new(Manifest { start: start.get(), ..Manifest::default() })))
            }
            Err(error) => Err(error),
        };
        *last = Some((begun, outcome.clone()));
        outcome
    }

    /// The manifest with the records that this log has given up, also if a copy of the cluster has
    /// replaced them.
    async fn own_branch(&self, mut manifest: Manifest) -> Result<Arc<Manifest>, RemoteError> {
        let (lineage, local_start) = self.with_log(|replica| {
            Ok::<_, StorageError>((self.tiering.lineage(&replica.log), replica.log.start()))
        })?;
        let folder = &self.tier.folder;
        match Pages::new(folder).take_back(&mut manifest, &lineage, local_start).await? {
            Branch::Foreign
                if lineage.token.is_some_and(|token| token.end == local_start.get()) =>
            {
                Err(RemoteError::Foreign { url: folder.url().to_string(), local_start })
            }
            _ => Ok(Arc::new(manifest)),
        }
    }

    fn crc_at(&self, offset: Offset) -> Result<Option<u32>, RemoteError> {
        let read = || self.partition.read(|log| log.crc_at(offset));
        klog_os::in_place(read).map_err(RemoteError::local)
    }

    /// Work on the local log, which may wait for the disk. The folder may belong to another topic
    /// once the replica is deleted.
    fn with_log<T, E: std::error::Error>(
        &self,
        work: impl FnOnce(&mut klog_replica::Replica) -> Result<T, E>,
    ) -> Result<T, RemoteError> {
        klog_os::in_place(|| {
            let mut replica = self.partition.replica();
            if self.partition.is_deleted() || replica.log.is_offline() || !replica.log.is_tiered() {
                return Err(RemoteError::Outdated);
            }
            work(&mut replica).map_err(RemoteError::local)
        })
    }
}
