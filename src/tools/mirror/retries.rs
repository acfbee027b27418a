//! Paces the attempts of a mirror after transient failures.

use std::time::{Duration, Instant};

use klog_base::{backoff, printable_message};

use crate::error::MirrorError;

const FIRST_PAUSE: Duration = Duration::from_millis(50);
const LONGEST_PAUSE: Duration = Duration::from_secs(2);

/// Decides whether to try again after a failure, and pauses.
pub(crate) struct Retries {
    /// `None` retries for ever.
    limit: Option<Duration>,
    failing_since: Option<Instant>,
    failures: u32,
    reported: String,
}

impl Retries {
    pub(crate) fn new(limit: Option<Duration>) -> Retries {
        Retries { limit, failing_since: None, failures: 0, reported: String::new() }
    }

    pub(crate) fn on_progress(&mut self) {
        self.failing_since = None;
        self.failures = 0;
        self.reported.clear();
    }

    /// # Errors
    /// `error`, unless it is transient and there is time left.
    pub(crate) async fn on_failure(&mut self, error: MirrorError) -> Result<(), MirrorError> {
        let MirrorError::Transient(cause) = error else { return Err(error) };
        let failing = self.failing_since.get_or_insert_with(Instant::now).elapsed();
        if self.limit.is_some_and(|limit| failing >= limit) {
            return Err(MirrorError::RetryLimit(cause));
        }
        let cause = cause.to_string();
        // New topics and moved leaders fail for a moment, which is no news.
        if failing >= Duration::from_secs(1) && self.reported != cause {
            tracing::warn!("{}; retrying", printable_message(&cause));
            self.reported = cause;
        } else {
            tracing::debug!("{}; retrying", printable_message(&cause));
        }
        tokio::time::sleep(backoff(FIRST_PAUSE, LONGEST_PAUSE, self.failures)).await;
        self.failures = self.failures.saturating_add(1);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use klog_base::TopicName;

    use super::*;
    use crate::error::Transient;

    fn transient() -> MirrorError {
        Transient::StaleMetadata { topic: TopicName::new("orders").unwrap() }.into()
    }

    #[tokio::test]
    async fn only_a_transient_failure_is_retried() {
        let mut retries = Retries::new(None);
        assert!(retries.on_failure(transient()).await.is_ok());
        let ended = retries.on_failure(MirrorError::SameCluster).await;
        assert!(matches!(ended, Err(MirrorError::SameCluster)));
    }

    #[tokio::test]
    async fn transient_failure_ends_the_mirror_at_the_limit() {
        let ended = Retries::new(Some(Duration::ZERO)).on_failure(transient()).await;
        assert!(matches!(ended, Err(MirrorError::RetryLimit(Transient::StaleMetadata { .. }))));
    }
}
