//! Fetches the committed offsets at which a member starts to read new partitions.

use std::collections::BTreeMap;

use super::super::error::ClientError;
use super::super::group_offsets;
use super::super::handle::Purpose;
use super::GroupShared;
use klog_base::ErrorCode;

/// # Errors
/// The error of the request or of one partition. Offsets of other partitions are still applied.
pub(super) async fn fetch_start_offsets(shared: &GroupShared) -> Result<(), ClientError> {
    let (wanted, generation) = {
        let member = &shared.state.lock().member;
        (member.partitions_without_offset(), member.generation)
    };
    if wanted.is_empty() {
        return Ok(());
    }
    shared.client.await_added_partitions(&wanted).await;
    let connection = shared.coordinator.connection(&shared.client, Purpose::General).await?;
    let group = shared.config.group.id.as_deref().unwrap_or_default().into();
    let timeout = shared.client.config().request_timeout;
    let response =
        group_offsets::fetch(&connection, &[group], Some(&wanted), true, timeout).await?;
    let refused = |code: ErrorCode| {
        shared.coordinator.forget_if_moved(code);
        ClientError::Refused { what: "OffsetFetch".into(), code, message: None }
    };
    let group = response.into_iter().next().unwrap_or_default();
    ErrorCode::from_wire(group.error_code).ok().map_err(refused)?;
    let mut offsets: BTreeMap<_, _> =
        group_offsets::by_partition(group.topics).into_iter().collect();
    let mut failed = Ok(());
    let mut state = shared.state.lock();
    if state.member.generation != generation {
        // Another member may have owned the partitions in between, and committed.
        shared.bookkeeping.notify_one();
        return Ok(());
    }
    for key in wanted {
        match offsets.remove(&key).unwrap_or(Err(ErrorCode::CoordinatorNotAvailable)) {
            Ok(committed) => state.member.on_committed(&key, committed),
            Err(code) => failed = Err(refused(code)),
        }
    }
    failed
}
