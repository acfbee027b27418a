//! The state that a metadata store shows to the other parts of the node.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI16, Ordering};

use arc_swap::ArcSwap;
use tokio::sync::watch;

use klog_base::host_port;
use klog_image::Image;
use klog_os::sync::Mutex;
use klog_raft::Raft;

#[derive(Debug)]
pub struct Published {
    pub applied: ArcSwap<Applied>,
    /// Counts the published images.
    pub changes: watch::Sender<u64>,
    pub leader: watch::Sender<Option<Leader>>,
    /// Newest leader epoch and high watermark.
    pub quorum: ArcSwap<(i32, i64)>,
    pub kraft_version: AtomicI16,
    /// See [`super::MetadataStore::is_current`].
    pub is_current: AtomicBool,
    pub is_stopping: AtomicBool,
    pub parent_calls: Mutex<Option<ParentCalls>>,
}

/// The active controller.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Leader {
    pub id: i32,
    pub epoch: i32,
    /// `host:port`
    pub address: String,
}

/// The calls of a leader from before the fork, without a long pause.
#[derive(Clone, Copy, Debug)]
pub struct ParentCalls {
    pub leader: i32,
    pub first_ms: i64,
    pub last_ms: i64,
}

/// An image, and the end of the log that it contains.
#[derive(Debug, Default)]
pub struct Applied {
    pub image: Arc<Image>,
    pub end: i64,
}

impl Published {
    pub fn new() -> Arc<Published> {
        Arc::new(Published {
            applied: ArcSwap::default(),
            changes: watch::channel(0).0,
            leader: watch::channel(None).0,
            quorum: ArcSwap::default(),
            kraft_version: AtomicI16::default(),
            is_current: AtomicBool::default(),
            is_stopping: AtomicBool::default(),
            parent_calls: Mutex::default(),
        })
    }

    /// Shows the metadata up to `end`. `changed` is `None` if the image is still the same.
    pub fn apply(&self, changed: Option<&Image>, end: i64) {
        let image = match changed {
            Some(image) => Arc::new(image.clone()),
            None => self.applied.load().image.clone(),
        };
        self.applied.store(Arc::new(Applied { image, end }));
        if changed.is_some() {
            self.changes.send_modify(|count| *count += 1);
        }
    }

    pub fn set_quorum(&self, raft: &Raft) {
        let quorum = (raft.epoch().get(), raft.high_watermark().get());
        if **self.quorum.load() != quorum {
            self.quorum.store(Arc::new(quorum));
        }
        self.kraft_version.store(raft.voters().kraft_version(), Ordering::Relaxed);
    }

    pub fn set_leader(&self, id: Option<i32>, raft: &Raft) {
        let leader = id.zip(raft.leader_address()).map(|(id, at)| Leader {
            id,
            epoch: raft.epoch().get(),
            address: host_port(&at.host, at.port),
        });
        self.leader.send_if_modified(|known| std::mem::replace(known, leader.clone()) != leader);
    }
}
