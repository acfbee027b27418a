//! Keeps this node's claim to the bucket. All writes wait for it, and reads do not.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

use super::Tiering;
use klog_base::millis;
use klog_image::Image;
use klog_remote::{Claim, RemoteError, bucket_id};

/// So many failed rounds in a row are an outage.
const OUTAGE_FAILURES: u32 = 3;
/// The active controller notes the id of the bucket within this time after the first tiered topic.
const ID_WITHIN: Duration = Duration::from_secs(2);

/// Whether this node may write; `None` while it finds that out.
pub(super) type ClaimState = Option<Result<(), RemoteError>>;

impl Tiering {
    /// Waits until this node may write to the bucket. The first call starts the task that keeps the
    /// claim.
    pub async fn claim(self: &Arc<Tiering>) -> Result<(), RemoteError> {
        if self.only_reads {
            return Err(RemoteError::OfOriginal { url: self.folder.url().to_string() });
        }
        let start = || {
            let (sender, receiver) = watch::channel(None);
            self.spawn(self.clone().keep_claim(sender));
            receiver
        };
        let mut state = self.claim.get_or_init(start).clone();
        let known = state.wait_for(Option::is_some).await.ok().and_then(|it| it.clone());
        known.unwrap_or(Err(RemoteError::Outdated))
    }

    pub fn follow_bucket_id(&self, image: &Image) {
        let id = image.bucket_id().map(str::to_owned);
        self.bucket_id.send_if_modified(|known| std::mem::replace(known, id.clone()) != id);
    }

    /// Checks each id in the metadata once. `checked` is the last one.
    async fn check_bucket_id(&self, checked: &mut Option<String>) -> Result<(), RemoteError> {
        let id = self.bucket_id.borrow().clone();
        if let Some(id) = id.filter(|id| Some(id) != checked.as_ref()) {
            bucket_id::require(&self.folder, &id).await?;
            *checked = Some(id);
        }
        Ok(())
    }

    async fn keep_claim(self: Arc<Tiering>, state: watch::Sender<ClaimState>) {
        let claim = Claim::new(&self.folder, self.partitions.replication.broker, &self.os);
        let (mut failures, mut checked) = (0_u32, None);
        // An active controller of a released version notes no id.
        let mut ids = self.bucket_id.subscribe();
        let _has_id = timeout(ID_WITHIN, ids.wait_for(Option::is_some)).await.is_ok();
        loop {
            let round = async {
                self.check_bucket_id(&mut checked).await?;
                self.check_store().await?;
                if !claim.keep().await? {
                    state.send_replace(None);
                    claim.take_over().await?;
                }
                Ok(())
            };
            let outcome = round.await;
            if let Err(twin @ RemoteError::Twin { .. }) = outcome {
                // A copy must not take the bucket while the original restarts.
                tracing::error!(
                    "{twin}, so one of the two is a copy. This node only reads the bucket, and keeps its local segments. To let it write, stop the other node and restart this one"
                );
                *self.outage.lock() = Some(twin.clone());
                state.send_replace(Some(Err(twin)));
                return;
            }
            failures = if outcome.is_ok() { 0 } else { failures.saturating_add(1) };
            *self.outage.lock() = outcome.clone().err().filter(|_| failures >= OUTAGE_FAILURES);
            // The holder keeps its claim while the store fails.
            if *state.borrow() != Some(Ok(()))
                || matches!(outcome, Err(RemoteError::OtherBucket { .. }))
            {
                state.send_replace(Some(outcome));
            }
            tokio::time::sleep(millis(self.config.interval_ms).min(Claim::PERIOD)).await;
        }
    }
}
