//! The task of a tiered replica: a round of work every `remote.log.manager.task.interval.ms`, and after
//! each change of its role.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use super::{TieredReplica, Tiering};
use crate::retention::{DeletionReport, delete_expired};
use klog_base::{Offset, millis, quoted};
use klog_log::Deletion;
use klog_os::steady_ms;
use klog_remote::RemoteError;

/// The pause after a first failure. It doubles up to the interval.
const FIRST_PAUSE: Duration = Duration::from_millis(50);
/// After an election, an old leader is fenced a few times before it learns of it.
const QUIET_CONFLICTS: u32 = 8;
/// The time between two log lines about failures of one kind. An outage hits all partitions.
const REPORT_MS: i64 = 10_000;
/// A fenced leader may leave objects behind at any time.
const ROUNDS_PER_SWEEP: u64 = 120;

pub(super) async fn run(replica: TieredReplica) {
    let TieredReplica { tiering, partition, tier } = &replica;
    let (interval, mut failures) = (millis(tiering.config.interval_ms), 0_u32);
    for round in 1_u64.. {
        let is_current = partition.tier.lock().as_ref().is_some_and(|it| Arc::ptr_eq(it, tier));
        if !is_current || partition.is_deleted() {
            return;
        }
        let done = match partition.leads() {
            _ if partition.is_damaged() => Ok(false),
            _ if tiering.only_reads => replica.read_only().await.map(|()| false),
            true => replica.lead(round % ROUNDS_PER_SWEEP == 0).await,
            false => replica.follow().await.map(|()| false),
        };
        replica.check_unreadable().await;
        let pause = match done {
            Ok(has_more) => {
                (failures, *tier.stall.lock()) = (0, None);
                if has_more { Duration::ZERO } else { interval }
            }
            Err(error) => {
                failures = failures.saturating_add(1);
                let is_race =
                    matches!(error, RemoteError::Conflict { .. } | RemoteError::Fenced { .. });
                if !is_race || failures > QUIET_CONFLICTS {
                    replica.report(&error, "tiered storage is stalled, and local segments stay");
                }
                if failures > QUIET_CONFLICTS && error != RemoteError::Outdated {
                    *tier.stall.lock() = Some(error);
                }
                klog_base::backoff(FIRST_PAUSE, interval, failures - 1)
            }
        };
        let _ = tokio::time::timeout(pause, tier.wake.notified()).await; // either begins a round
    }
}

impl TieredReplica {
    /// The round of a replica in a copy of a cluster. Local segments stay: the original may delete its
    /// objects at any time.
    async fn read_only(&self) -> Result<(), RemoteError> {
        let (epoch, end) = (self.partition.leader_epoch(), self.refresh().await?.end());
        self.continue_after(epoch, end)?;
        self.partition.wake();
        Ok(())
    }

    /// Deletes the local segments that are uploaded and beyond local retention.
    pub(super) fn delete_local_copies(&self) -> Result<(), RemoteError> {
        let mut deletion = Deletion::from(self.partition.log().start());
        let now = self.tiering.os.clock.now();
        let done = klog_os::in_place(|| delete_expired(&self.partition, now, &mut deletion));
        DeletionReport::new("local retention deleted segments").add(&self.partition.id, &deletion);
        done.map_err(RemoteError::local)
    }

    pub(super) fn report(&self, error: &RemoteError, effect: &str) {
        self.report_up_to(error, effect, None);
    }

    /// `damage_end` is the offset after the damaged segment, if it is known.
    pub(super) fn report_up_to(
        &self,
        error: &RemoteError,
        effect: &str,
        damage_end: Option<Offset>,
    ) {
        let (id, url) = (&self.partition.id, quoted(self.tier.folder.url().to_string()));
        let topic_url = quoted(self.tier.folder.url().parent().to_string());
        let trim =
            |end| format!("`klog topics trim {} -p {} --before {end}`", id.topic, id.partition);
        let remedy = match (error, damage_end) {
            _ if error.is_about_manifest() => format!(
                "; check klog.remote.url; `klog dump-segment --repair --in-place {topic_url} -p {}` rebuilds the manifest from intact segments. {} gives up all records that are not on this disk",
                id.partition,
                trim(self.partition.log().start())
            ),
            (RemoteError::Missing { .. } | RemoteError::Damaged { .. }, Some(end)) => format!(
                "; bring the object back from a copy. {} gives up its segment and all earlier records",
                trim(end)
            ),
            (RemoteError::Missing { .. } | RemoteError::Damaged { .. }, None) => {
                format!("; `klog dump-segment --verify {url}` lists the objects to bring back")
            }
            (RemoteError::Foreign { local_start, .. }, _) => format!(
                "; check klog.remote.url. {} gives up all records that are not on this disk",
                trim(*local_start)
            ),
            (RemoteError::Twin { .. }, _) => "; stop one of the two".to_owned(),
            _ => "; retrying".to_owned(),
        };
        self.tiering.report(error, format_args!("{id}: {effect}"), &remedy);
    }
}

impl Tiering {
    /// Counts a failure, and logs it unless one of its kind was just logged.
    pub fn report(&self, error: &RemoteError, effect: impl std::fmt::Display, remedy: &str) {
        if *error == RemoteError::Outdated {
            return;
        }
        let (is_damage, now) = (error.is_damage(), steady_ms());
        if is_damage { &self.stats.damage } else { &self.stats.failures }.bump();
        let is_due = |last: i64| (now.saturating_sub(last) >= REPORT_MS).then_some(now);
        match self.reported_ms[usize::from(is_damage)].fetch_update(Relaxed, Relaxed, is_due) {
            Ok(_) if is_damage => tracing::error!("{effect}: {error}{remedy}"),
            Ok(_) => tracing::warn!("{effect}: {error}{remedy}"),
            Err(_) => tracing::debug!("{effect}: {error}"),
        }
    }
}
