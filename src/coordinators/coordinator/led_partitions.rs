//! The partitions of a coordinator's topic that this broker leads, each with the state that the
//! coordinator has loaded from it. Losing the leadership drops the state, and with it every request
//! that is parked there.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use super::id_partitioner::IdPartitioner;
use super::leadership::Leadership;
use super::topic::{CoordinatorTopic, LoadError, read_all};
use klog_base::{ErrorCode, with_causes};
use klog_config::Topology;
use klog_os::steady_ms;
use klog_os::sync::RwLock;
use klog_partition::{Slot, Storage};
use klog_record::Batch;

/// How long a broker expects a topic that other brokers may know already.
const METADATA_DELAY_MS: i64 = 3000;

/// The partitions of a coordinator's topic as they are now.
#[derive(Debug, Default)]
pub(crate) struct PartitionsNow {
    /// The number of partitions; 0 if the topic does not exist.
    pub count: usize,
    pub led: Vec<Leadership>,
    /// Partitions that this broker should lead, but cannot open.
    pub offline: Vec<i32>,
}

impl PartitionsNow {
    /// The partitions of a coordinator's topic that this broker leads now.
    pub(crate) fn of(storage: &Storage, topic: CoordinatorTopic) -> PartitionsNow {
        let mut now = PartitionsNow::default();
        let Some(logs) = storage.partitions.topic(topic.name()) else { return now };
        let image = storage.image();
        let records = image.topic_by_id(logs.id).map_or(&[][..], |topic| &topic.partitions);
        now.count = logs.slots.len();
        for (index, slot) in (0..).zip(&logs.slots) {
            match slot {
                Slot::Online(partition) => now.led.extend(Leadership::of(partition)),
                Slot::Remote => {}
                Slot::Offline(_) => {
                    let record = records.iter().find(|record| record.partition_id == index);
                    if record.is_some_and(|record| record.leader == storage.config.node_id) {
                        now.offline.push(index);
                    }
                }
            }
        }
        now
    }
}

#[derive(Debug)]
struct LedPartition<S> {
    /// `None` if the log is offline.
    leadership: Option<Leadership>,
    /// The state, or the error for requests until it is loaded.
    state: Result<Arc<S>, ErrorCode>,
}

/// The led partitions with their states `S`.
#[derive(Debug)]
pub(crate) struct LedPartitions<S>(RwLock<Led<S>>);

#[derive(Debug)]
struct Led<S> {
    /// `None` until the topic exists.
    partitioner: Option<IdPartitioner>,
    by_index: BTreeMap<i32, LedPartition<S>>,
    /// The time of the first request that came before the topic.
    first_asked: OnceLock<i64>,
}

impl<S> Default for LedPartitions<S> {
    fn default() -> LedPartitions<S> {
        LedPartitions(RwLock::new(Led {
            partitioner: None,
            by_index: BTreeMap::new(),
            first_asked: OnceLock::new(),
        }))
    }
}

impl<S> LedPartitions<S> {
    /// Takes note of won and lost leaderships: drops the state of partitions that this broker no
    /// longer leads, and returns those to load. `read` is called once no other change is under way.
    ///
    /// More partitions mean that ids belong to other ones. All of them are loaded again then.
    pub(crate) fn follow(&self, read: impl FnOnce() -> PartitionsNow) -> Vec<Leadership> {
        let mut led = self.0.write();
        let PartitionsNow { count, led: now, offline } = read();
        let partitioner = IdPartitioner::new(count);
        let is_same_count = led.partitioner == partitioner;
        let mut before = std::mem::take(&mut led.by_index);
        led.partitioner = partitioner;
        let mut to_load = Vec::new();
        for leadership in now {
            let index = leadership.index();
            let known = before.get(&index).and_then(|known| known.leadership.as_ref());
            if is_same_count
                && known.is_some_and(|known| known.is(&leadership))
                && let Some(unchanged) = before.remove(&index)
            {
                led.by_index.insert(index, unchanged);
                continue;
            }
            to_load.push(leadership.clone());
            let state = Err(ErrorCode::CoordinatorLoadInProgress);
            led.by_index.insert(index, LedPartition { leadership: Some(leadership), state });
        }
        for index in offline {
            let state = Err(ErrorCode::CoordinatorNotAvailable);
            led.by_index.insert(index, LedPartition { leadership: None, state });
        }
        drop(led);
        // Answers parked requests, so without the lock.
        drop(before);
        to_load
    }

    /// Passes each batch of a partition to `replay`, up to the log end offset. Returns false if that
    /// fails, or if the leadership is not the newest one any more. Blocking.
    pub(crate) fn replay<E: std::error::Error + 'static>(
        &self,
        leadership: &Leadership,
        mut replay: impl FnMut(&Batch) -> Result<(), LoadError<E>>,
    ) -> bool {
        let read = read_all(&leadership.partition, |batch| match self.is_current(leadership) {
            true => replay(batch),
            false => Err(LoadError::Superseded),
        });
        if let Err(error) = &read
            && self.loaded(leadership, Err(ErrorCode::CoordinatorNotAvailable))
        {
            tracing::error!(
                partition = %leadership.partition.id,
                error = %with_causes(error),
                "cannot load this partition; its groups or transactions are unavailable until it is repaired"
            );
        }
        read.is_ok()
    }

    /// Whether a leadership is still the newest one of its partition.
    pub(crate) fn is_current(&self, leadership: &Leadership) -> bool {
        let led = self.0.read();
        let newest = led.by_index.get(&leadership.index()).and_then(|it| it.leadership.as_ref());
        newest.is_some_and(|newest| newest.is(leadership))
    }

    /// Serves a partition from now on, or refuses it with an error. Returns false, and changes
    /// nothing, if a newer leadership or a loss of the leadership has superseded this one.
    pub(crate) fn loaded(&self, leadership: &Leadership, state: Result<Arc<S>, ErrorCode>) -> bool {
        let mut led = self.0.write();
        let partition = led.by_index.get_mut(&leadership.index());
        let is_newest = |it: &&mut LedPartition<S>| {
            it.leadership.as_ref().is_some_and(|newest| newest.is(leadership))
        };
        match partition.filter(is_newest) {
            Some(partition) => partition.state = state,
            None => return false,
        }
        true
    }

    pub(crate) fn partitioner(&self) -> Option<IdPartitioner> {
        self.0.read().partitioner
    }

    /// The state of the partition that an id belongs to.
    ///
    /// # Errors
    /// NOT_COORDINATOR if another broker leads the partition; COORDINATOR_LOAD_IN_PROGRESS;
    /// COORDINATOR_NOT_AVAILABLE if the topic does not exist or the partition cannot be read.
    pub(crate) fn find(&self, id: &str) -> Result<Arc<S>, ErrorCode> {
        let led = self.0.read();
        let partitioner = led.partitioner.ok_or(ErrorCode::CoordinatorNotAvailable)?;
        led.at(partitioner.partition_for(id))
    }

    /// As [`LedPartitions::find`], but a partition that this broker is about to open counts as
    /// loading. FindCoordinator may have named the broker already, and librdkafka's consumer with
    /// `assign()` retries no other error.
    ///
    /// # Errors
    /// As [`LedPartitions::find`].
    pub(crate) fn find_for_client(
        &self,
        storage: &Storage,
        topic: CoordinatorTopic,
        id: &str,
    ) -> Result<Arc<S>, ErrorCode> {
        let led = self.0.read();
        if let Some(partitioner) = led.partitioner {
            return led.at(partitioner.partition_for(id));
        }
        let is_coming = match topic.leader_for(&storage.image(), id) {
            Some(leader) => leader == storage.config.node_id,
            None if storage.config.topology() == Topology::Standalone => false,
            // Not for ever: only a FindCoordinator creates the topic.
            None => steady_ms() - led.first_asked.get_or_init(steady_ms) < METADATA_DELAY_MS,
        };
        match is_coming {
            true => Err(ErrorCode::CoordinatorLoadInProgress),
            false => Err(ErrorCode::CoordinatorNotAvailable),
        }
    }

    /// The state of a partition.
    ///
    /// # Errors
    /// As [`LedPartitions::find`].
    pub(crate) fn at(&self, index: i32) -> Result<Arc<S>, ErrorCode> {
        self.0.read().at(index)
    }

    /// The states of all loaded partitions.
    pub(crate) fn all(&self) -> Vec<Arc<S>> {
        let led = self.0.read();
        led.by_index
            .values()
            .filter_map(|partition| partition.state.as_ref().ok().cloned())
            .collect()
    }

    /// Whether some partitions cannot be read.
    pub(crate) fn has_unavailable(&self) -> bool {
        self.0
            .read()
            .by_index
            .values()
            .any(|partition| matches!(partition.state, Err(ErrorCode::CoordinatorNotAvailable)))
    }

    /// Whether some partitions are not loaded yet.
    pub(crate) fn is_loading(&self) -> bool {
        let is_loading = |partition: &LedPartition<S>| {
            matches!(partition.state, Err(ErrorCode::CoordinatorLoadInProgress))
        };
        self.0.read().by_index.values().any(is_loading)
    }
}

impl<S> Led<S> {
    fn at(&self, index: i32) -> Result<Arc<S>, ErrorCode> {
        self.by_index.get(&index).ok_or(ErrorCode::NotCoordinator)?.state.clone()
    }
}

#[cfg(test)]
#[path = "led_partitions_tests.rs"]
mod tests;
