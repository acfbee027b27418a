//! The lookups of [`klog_survey::lookup`], with hints in their errors.

use std::collections::BTreeSet;

use klog_base::TopicName;
use klog_client::{Admin, Isolation, OffsetSpec, TopicDescription, Withheld};
use klog_survey::lookup::{self, OffsetsError};
pub use klog_survey::lookup::{Offsets, Partition};

use crate::connect::explain;

pub async fn describe(admin: &Admin, names: &[TopicName]) -> anyhow::Result<Vec<TopicDescription>> {
    lookup::describe(admin, names).await.map_err(explain)
}

pub async fn partitions_of(
    admin: &Admin,
    topic: &TopicName,
    only: &[i32],
) -> anyhow::Result<Vec<Partition>> {
    lookup::partitions_of(admin, topic, only).await.map_err(explain)
}

pub async fn existing(
    admin: &Admin,
    partitions: BTreeSet<Partition>,
) -> anyhow::Result<Vec<Partition>> {
    lookup::existing(admin, partitions).await.map_err(explain)
}

pub async fn readable_ends(
    admin: &Admin,
    partitions: &[Partition],
) -> anyhow::Result<(Offsets, Offsets)> {
    lookup::readable_ends(admin, partitions).await.map_err(explain)
}

pub async fn offsets(
    admin: &Admin,
    partitions: &[Partition],
    at: OffsetSpec,
    isolation: Isolation,
) -> anyhow::Result<Offsets> {
    lookup::offsets(admin, partitions, at, isolation).await.map_err(explain_offsets)
}

/// [`explain`] for a failed lookup of offsets.
pub fn explain_offsets(error: OffsetsError) -> anyhow::Error {
    let failed = error.to_string();
    match error {
        OffsetsError::Client(cause) => explain(cause),
        OffsetsError::Partition { cause, .. } => explain(cause).context(failed),
    }
}

/// Explains the empty cells of a detail that the cluster withholds.
pub fn note_withheld(detail: &str, reason: Withheld) {
    crate::output::note(format!("cannot show {detail}: {reason}"));
}

/// Whether the user may not describe the cluster, so that an empty list proves nothing.
pub async fn is_restricted(admin: &Admin) -> bool {
    klog_survey::settings::acls(admin)
        .await
        .is_err_and(|it| it.withheld() == Some(Withheld::Denied))
}
