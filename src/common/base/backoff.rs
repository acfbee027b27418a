//! The pauses between the attempts of all retries.

use std::time::Duration;

/// The pause after a failure that `earlier` failures in a row came before: `first`, doubled for each
/// of them, and at most `longest`.
pub fn backoff(first: Duration, longest: Duration, earlier: u32) -> Duration {
    first.saturating_mul(1 << earlier.min(30)).min(longest)
}
