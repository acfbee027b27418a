//! The tasks that replicate partitions: `num.replica.fetchers` for each leader.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use tokio::sync::mpsc;

use super::ClusterContext;
use super::fetcher::Fetcher;
use klog_base::HashMap;
use klog_os::sync::Mutex;
use klog_partition::Partition;
use klog_replica::Role;

/// Passes partitions to a fetcher.
type NewPartitions = mpsc::UnboundedSender<Arc<Partition>>;

#[derive(Debug)]
pub(crate) struct Fetchers {
    context: Arc<ClusterContext>,
    /// By leader and number.
    running: Mutex<HashMap<(i32, usize), NewPartitions>>,
}

impl Fetchers {
    pub(crate) fn new(context: Arc<ClusterContext>) -> Fetchers {
        Fetchers { context, running: Mutex::default() }
    }

    /// Replicates a partition from its leader, with one of `count` fetchers. The fetcher of an
    /// earlier leader notices the change.
    pub(crate) fn follow(&self, partition: &Arc<Partition>, count: usize) {
        let own = self.context.config.node_id;
        let leader = match partition.replica().role() {
            Role::Follower { leader: leader @ 0.., .. } if *leader != own => *leader,
            _ => return,
        };
        let mut hash = DefaultHasher::new();
        partition.id.hash(&mut hash);
        let number = hash.finish() as usize % count.max(1);
        let mut running = self.running.lock();
        let fetcher = running.entry((leader, number)).or_insert_with(|| {
            let (sender, added) = mpsc::unbounded_channel();
            let fetcher = Fetcher::new(self.context.clone(), leader, number, added);
            self.context.tasks.spawn_seated(|seat| fetcher.run(seat));
            sender
        });
        // Fails only while the broker stops.
        let _ = fetcher.send(partition.clone());
    }
}
