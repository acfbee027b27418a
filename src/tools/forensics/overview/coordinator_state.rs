//! Groups and transactional ids, read from the coordinators' topics.

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;

use super::partition::PartitionView;
use crate::committed_records::for_each_committed_record;
use crate::segment_reader::Segments;
use klog_group::{
    CommittedOffset, ConsumerGroupRecord, CoordinatorRecord, ShareGroupRecord, StreamsGroupRecord,
};
use klog_log::StorageError;
use klog_os::Disk;

/// Identifies a committed offset.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct GroupOffset {
    pub group: ByteString,
    pub topic: ByteString,
    pub partition: i32,
}

/// All groups in a data directory.
#[derive(Clone, Debug, Default)]
pub struct Groups {
    /// Groups with a metadata record, and their types.
    pub known: BTreeMap<ByteString, &'static str>,
    pub committed: BTreeMap<GroupOffset, CommittedOffset>,
}

impl Groups {
    /// Names of all groups, including those with committed offsets only.
    pub fn names(&self) -> BTreeSet<&ByteString> {
        self.known.keys().chain(self.committed.keys().map(|at| &at.group)).collect()
    }

    fn note(&mut self, entry: CoordinatorRecord) {
        match entry {
            CoordinatorRecord::Group(group, Some(_)) => drop(self.known.insert(group, "classic")),
            CoordinatorRecord::Share(group, ShareGroupRecord::Group(Some(_))) => {
                self.known.insert(group, "share");
            }
            CoordinatorRecord::Share(group, ShareGroupRecord::Group(None)) => {
                self.known.remove(&group);
            }
            CoordinatorRecord::Share(..) => {}
            CoordinatorRecord::Consumer(group, ConsumerGroupRecord::Group(Some(_))) => {
                self.known.insert(group, "consumer");
            }
            CoordinatorRecord::Streams(group, StreamsGroupRecord::Group(Some(_))) => {
                self.known.insert(group, "streams");
            }
            CoordinatorRecord::Group(group, None)
            | CoordinatorRecord::Streams(group, StreamsGroupRecord::Group(None))
            | CoordinatorRecord::Consumer(group, ConsumerGroupRecord::Group(None)) => {
                self.known.remove(&group);
            }
            CoordinatorRecord::Offset(group, of, offset) => {
                let (topic, partition) = (of.topic.as_str().into(), of.partition.get());
                let at = GroupOffset { group, topic, partition };
                match offset {
                    Some(offset) => drop(self.committed.insert(at, offset)),
                    None => drop(self.committed.remove(&at)),
                }
            }
            CoordinatorRecord::Consumer(..)
            | CoordinatorRecord::Streams(..)
            | CoordinatorRecord::Unknown(_) => {}
        }
    }
}

/// The last known state of a transactional id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransactionalId {
    pub id: ByteString,
    /// Kafka's name of the state.
    pub state: &'static str,
}

/// Reads a partition of `__consumer_offsets`.
pub(crate) fn groups(
    disk: &dyn Disk,
    view: &PartitionView,
    groups: &mut Groups,
) -> Result<(), StorageError> {
    for_each_committed_record(disk, Segments::Dir(view.folder.clone()), &view.outcomes, |record| {
        let Some(key) = record.key else { return };
        // Other records do not matter here; `--records` shows them.
        if let Ok(entry) = CoordinatorRecord::decode(key, record.value) {
            groups.note(entry);
        }
    })
    .map(drop)
}

/// Reads a partition of `__transaction_state`.
pub(crate) fn transactions(
    disk: &dyn Disk,
    view: &PartitionView,
    transactions: &mut BTreeMap<i64, TransactionalId>,
) -> Result<(), StorageError> {
    let mut last = BTreeMap::new();
    for_each_committed_record(
        disk,
        Segments::Dir(view.folder.clone()),
        &view.outcomes,
        |record| {
            let Some(key) = record.key else { return };
            if let Ok(Some((id, known))) = klog_txn::decode(key, record.value) {
                match known {
                    Some(known) => drop(last.insert(id, known)),
                    None => drop(last.remove(&id)),
                }
            }
        },
    )?;
    transactions.extend(
        last.into_iter().map(|(id, known)| {
            (known.producer_id, TransactionalId { id, state: known.state.name() })
        }),
    );
    Ok(())
}
