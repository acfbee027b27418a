//! Moves groups and transactional ids to the partition where Kafka looks for them, before the
//! coordinators of a single node load. An id is in another partition if the topic has grown, or if
//! klog f17d341 stored it, which partitioned negative hashes differently.
//!
//! The step works on the logs alone. It writes the missing records to the right partition, waits
//! until they are durable, and then removes them from the wrong one, so a crash in between only
//! leaves the same work to the next start.

mod groups;
mod topic;
mod transactions;

use std::collections::BTreeSet;

use bytestring::ByteString;

use self::topic::{MoveError, SurveyedTopic};
use self::transactions::Transactions;
use super::leadership::Leadership;
use super::topic::CoordinatorTopic;
use klog_base::with_causes;
use klog_partition::Storage;

const IDS_PER_LOG_LINE: usize = 4;

/// Moves ids among these partitions, which no coordinator serves meanwhile. Returns the partitions
/// of both topics that lack ids because the move failed. Blocking.
pub(crate) fn migrate(
    storage: &Storage,
    offsets: &[Leadership],
    transactions: &[Leadership],
) -> [BTreeSet<i32>; 2] {
    let offsets = SurveyedTopic::read(storage, CoordinatorTopic::Offsets, offsets);
    let states = SurveyedTopic::read(storage, CoordinatorTopic::Transactions, transactions);
    if offsets.misplaced_ids().is_empty() && states.misplaced_ids().is_empty() {
        return Default::default();
    }
    let mut transactions = Transactions::new(&states);
    let without_states = finish(&states, "transactional ids", transactions.copy_misplaced());
    let without_groups =
        finish(&offsets, "groups", groups::copy_misplaced(&offsets, &mut transactions));
    [without_groups, without_states]
}

/// Removes the misplaced records once they are copied. Returns the partitions that lack them.
fn finish(topic: &SurveyedTopic<'_>, what: &str, copied: Result<(), MoveError>) -> BTreeSet<i32> {
    let (name, ids) = (topic.kind.name(), topic.misplaced_ids());
    if let Err(error) = copied {
        tracing::error!(
            names = some_of(&ids),
            error = %with_causes(&error),
            "cannot move {what} to the partitions of {name} where Kafka looks for them; these \
             partitions are unavailable until a start succeeds"
        );
        return ids.iter().filter_map(|id| topic.right_index(id)).collect();
    }
    match topic.remove_misplaced() {
        Ok(moved) if moved.is_empty() => {}
        Ok(moved) => tracing::info!(
            count = moved.len(),
            names = some_of(&moved),
            "moved {what} to the partitions of {name} where Kafka looks for them"
        ),
        Err(error) => tracing::warn!(
            error = %with_causes(&error),
            "cannot remove the old copies of moved {what} from {name}; the next start tries again"
        ),
    }
    BTreeSet::new()
}

/// Lists the first few ids for a log line.
fn some_of(ids: &BTreeSet<&ByteString>) -> String {
    let names = Vec::from_iter(ids.iter().take(IDS_PER_LOG_LINE).map(|id| &***id)).join(", ");
    match ids.len().saturating_sub(IDS_PER_LOG_LINE) {
        0 => names,
        more => format!("{names}, {more} more"),
    }
}
