//! Translation between topic names, which the classic protocol uses, and topic ids.

use super::Topics;
use crate::assignor::PartitionsById;
use klog_assignment::protocol::PartitionsByName;

/// Leaves out topics that do not exist.
pub(crate) fn by_id(named: &PartitionsByName, topics: &dyn Topics) -> PartitionsById {
    let mut partitions = PartitionsById::new();
    for (name, numbers) in named {
        if let Some((id, _)) = topics.by_name(name) {
            partitions.entry(id).or_default().extend(numbers);
        }
    }
    partitions.retain(|_, numbers| !numbers.is_empty());
    partitions
}

/// Leaves out topics that do not exist.
pub(crate) fn by_name(partitions: &PartitionsById, topics: &dyn Topics) -> PartitionsByName {
    let named = partitions
        .iter()
        .filter_map(|(id, numbers)| Some((topics.name(*id)?, numbers.iter().copied().collect())));
    named.collect()
}
