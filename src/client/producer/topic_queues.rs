//! The queues of one topic, and the current partition of the sticky partitioner.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use arc_swap::{ArcSwap, Guard};

use super::super::cluster::Cluster;
use super::super::random::random_u32;
use super::queue::Queue;
use klog_base::TopicName;

#[derive(Debug)]
pub(super) struct TopicQueues {
    name: TopicName,
    /// Indexed by partition; only grows.
    queues: ArcSwap<Vec<Arc<Queue>>>,
    sticky: AtomicUsize,
}

impl TopicQueues {
    pub(super) fn new(name: TopicName) -> TopicQueues {
        let sticky = AtomicUsize::new(random_u32() as usize);
        TopicQueues { name, queues: ArcSwap::default(), sticky }
    }

    pub(super) fn queues(&self) -> Guard<Arc<Vec<Arc<Queue>>>> {
        self.queues.load()
    }

    /// Adds queues up to `count` partitions. `sender_count` numbers the queues of all topics. Not
    /// for concurrent use.
    pub(super) fn grow(&self, count: usize, sender_count: &AtomicUsize) {
        let mut queues: Vec<Arc<Queue>> = self.queues.load().to_vec();
        for partition in queues.len()..count {
            let sender_index = sender_count.fetch_add(1, Ordering::Relaxed);
            queues.push(Arc::new(Queue::new(self.name.clone(), partition as i32, sender_index)));
        }
        self.queues.store(Arc::new(queues));
    }

    /// The current sticky partition.
    pub(super) fn sticky(&self, count: usize) -> usize {
        self.sticky.load(Ordering::Relaxed) % count
    }

    /// Changes to a random partition, preferably one with a leader.
    pub(super) fn next_sticky_partition(&self, cluster: &Cluster, count: usize) -> usize {
        let start = random_u32() as usize % count;
        let led = |at: &usize| cluster.leader(&self.name, *at as i32).is_some();
        let chosen = (0..count).map(|step| (start + step) % count).find(led).unwrap_or(start);
        self.sticky.store(chosen, Ordering::Relaxed);
        chosen
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sticky_partitioner_uses_every_partition() {
        let topic = TopicQueues::new(TopicName::new("t").unwrap());
        topic.grow(4, &AtomicUsize::new(0));
        let mut seen = [0; 4];
        for _ in 0..400 {
            let chosen = topic.next_sticky_partition(&Cluster::default(), 4);
            assert_eq!(topic.sticky(4), chosen);
            seen[chosen] += 1;
        }
        assert!(seen.iter().all(|n| *n > 40), "{seen:?}");
    }
}
