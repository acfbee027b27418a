//! A replica with its task, which takes the steps of the broker's task in the same order.

use std::cell::{Cell, RefCell};
use std::future::{poll_fn, ready};
use std::path::PathBuf;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::Poll;

use klog_base::{LeaderEpoch, Millis, Offset, TopicPartition};
use klog_config::{TopicConfig, TopicTiering};
use klog_log::{FileCache, Log, RecoveryStart};
use klog_os::Os;
use klog_os::sim::SimOs;
use klog_remote::{
    Archive, ArchiveRules, LocalLog, Manifest, Pages, RemoteError, RemoteFolder, Retention,
    write_segment,
};

const BLOCK_BYTES: usize = 3000;

/// The state that all replicas see.
#[derive(Debug)]
pub(crate) struct Shared {
    pub folder: RemoteFolder,
    pub rules: ArchiveRules,
    pub now: Cell<Millis>,
    pub retention_ms: i64,
    /// The offset of the last DeleteRecords.
    pub trim: Cell<Offset>,
    /// Lets each round look for orphans, as the broker's task does once an hour.
    pub sweeps: Cell<bool>,
}

pub(crate) struct Replica {
    pub log: Rc<RefCell<Log>>,
    os: Os,
    /// The epoch in which the replica takes itself for the leader.
    pub leads: Option<LeaderEpoch>,
    /// An unclean election has lost the records from this offset on, and the replica does not know.
    pub diverged_at: Option<Offset>,
    pub task: Pin<Box<dyn Future<Output = ()>>>,
}

impl Replica {
    pub(crate) fn new(seed: u64, shared: &Rc<Shared>) -> Replica {
        let os = SimOs::new(seed, shared.now.get()).os();
        let tiering = TopicTiering {
            enable: true,
            local_retention_bytes: 4096,
            ..TopicConfig::default().tiering
        };
        let config =
            TopicConfig { segment_bytes: 6000, retention_ms: -1, tiering, ..Default::default() };
        let (folder, files) =
            (PathBuf::from("/t-0"), Arc::new(FileCache::new(os.disk.clone(), 64)));
        os.disk.create_dir_all(&folder).expect("the disk works");
        let id = TopicPartition::from_wire("t", 0).expect("a valid name");
        let start = RecoveryStart { is_new: true, ..RecoveryStart::default() };
        let (log, _) =
            Log::open(&os, &files, folder, id, Arc::new(config), start).expect("a new log");
        let log = Rc::new(RefCell::new(log));
        let task = Box::pin(follow(log.clone(), shared.clone()));
        Replica { log, os, leads: None, diverged_at: None, task }
    }

    /// Starts the task of a role, as after a kill: requests of the old task stay on their way.
    pub(crate) fn assume(&mut self, leads: Option<LeaderEpoch>, shared: &Rc<Shared>) {
        let (log, shared) = (self.log.clone(), shared.clone());
        self.leads = leads;
        self.task = match leads {
            None => Box::pin(follow(log, shared)),
            Some(epoch) => {
                log.borrow_mut().begin_epoch(epoch).expect("the disk works");
                let archive = Archive::new(&shared.folder, self.os.clone(), epoch, shared.rules);
                let epoch_start = log.borrow().end();
                Box::pin(Leader { log, os: self.os.clone(), shared, archive, epoch_start }.run())
            }
        };
    }
}

async fn pause() {
    let mut has_paused = false;
    poll_fn(|_| match std::mem::replace(&mut has_paused, true) {
        true => Poll::Ready(()),
        false => Poll::Pending,
    })
    .await;
}

fn crc_at(log: &RefCell<Log>, offset: Offset) -> Result<Option<u32>, RemoteError> {
    let read = log.borrow().crc_at(offset).map_err(RemoteError::local)?;
    Ok(read.data().expect("this process wrote all records"))
}

fn delete_uploaded(log: &RefCell<Log>, end: Offset, now: Millis) {
    let mut log = log.borrow_mut();
    log.set_uploaded_end(end)
        .and_then(|()| log.enforce_retention(now, 100))
        .expect("the disk works");
    log.delete_pending_files(Millis(i64::MAX)).expect("the disk works");
}

async fn follow(log: Rc<RefCell<Log>>, shared: Rc<Shared>) {
    loop {
        pause().await;
        let now = shared.now.get();
        if !matches!(log.borrow().exceeds_local_retention(now), Ok(Some(_))) {
            continue;
        }
        let Ok(Some((manifest, _))) = Manifest::load(&shared.folder).await else { continue };
        let (offsets, epochs, truncations) = {
            let log = log.borrow();
            ((log.start(), log.high_watermark()), log.epochs().to_vec(), log.truncations())
        };
        let mut pages = Pages::new(&shared.folder);
        let common = pages.common_end(&manifest, offsets, &epochs, |at| crc_at(&log, at)).await;
        if let Some(end) = common.ok().filter(|_| !truncations.is_outdated()) {
            delete_uploaded(&log, end, now);
        }
    }
}

struct Leader {
    log: Rc<RefCell<Log>>,
    os: Os,
    shared: Rc<Shared>,
    archive: Archive,
    epoch_start: Offset,
}

impl Leader {
    async fn run(mut self) {
        loop {
            if self.round().await.is_err() || self.shared.sweeps.get() {
                self.archive.suspect_orphans();
            }
            pause().await;
        }
    }

    async fn round(&mut self) -> Result<(), RemoteError> {
        let (shared, archive) = (&self.shared, &mut self.archive);
        let local = {
            let log = self.log.borrow();
            LocalLog {
                start: log.start(),
                end: log.end(),
                epoch_start: self.epoch_start,
                epochs: log.epochs().to_vec(),
                relies_on_bucket: log.relies_on_bucket(),
                ..LocalLog::default()
            }
        };
        archive.open(&local, |at| crc_at(&self.log, at)).await?;
        archive.raise_start(shared.trim.get().min(local.end)).await?;
        let now = shared.now.get();
        let limits = Retention { ms: shared.retention_ms, bytes: -1, local_bytes: 0, now };
        let start = archive.retain(limits).await?.start();
        self.log.borrow_mut().delete_records(start, now).map_err(RemoteError::local)?;
        let local_start = self.log.borrow().start();
        let from = archive.next_offset(local_start)?;
        let upload = self.log.borrow().next_upload(from, now).map_err(RemoteError::local)?;
        if let Some(upload) = upload.data().expect("this process wrote all records") {
            let written =
                write_segment(&shared.folder, &self.os, (&upload, BLOCK_BYTES), |_| ready(Ok(())));
            archive.append(written.await?, local.end).await?;
        }
        delete_uploaded(&self.log, archive.manifest()?.end(), now);
        for name in archive.take_garbage(0).await? {
            shared.folder.join(&name).delete_all().await?;
        }
        Ok(())
    }
}
