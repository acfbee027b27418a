//! The quota of changes, which come in bursts.

use super::Windows;

/// Holds tokens for changes. The limit refills it, up to what all windows allow together. A change
/// may take more than there is; the next one waits until the debt is paid.
#[derive(Default, Debug)]
pub struct TokenBucket {
    /// `None`: full.
    level: Option<Level>,
}

#[derive(Debug)]
struct Level {
    tokens: f64,
    at_ms: i64,
    full_at_ms: i64,
}

impl TokenBucket {
    /// Takes tokens. Returns how long the client has to pause now, in ms.
    pub fn take(&mut self, amount: f64, limit: f64, now_ms: i64, windows: Windows) -> i64 {
        let tokens = self.refilled(limit, now_ms, windows) - amount;
        let missing = most(limit, windows) - tokens;
        let full_at_ms = now_ms.saturating_add(refill_ms(missing, limit));
        self.level = Some(Level { tokens, at_ms: now_ms, full_at_ms });
        refill_ms(-tokens, limit)
    }

    /// Takes tokens unless earlier changes are still to be paid for.
    ///
    /// # Errors
    /// How long that takes, in ms.
    pub fn try_take(
        &mut self,
        amount: f64,
        limit: f64,
        now_ms: i64,
        windows: Windows,
    ) -> Result<(), i64> {
        let tokens = self.refilled(limit, now_ms, windows);
        if tokens < 0.0 {
            return Err(refill_ms(-tokens, limit).max(1));
        }
        self.take(amount, limit, now_ms, windows);
        Ok(())
    }

    /// Whether the bucket is full.
    pub fn is_unused(&self, now_ms: i64) -> bool {
        self.level.as_ref().is_none_or(|level| now_ms >= level.full_at_ms)
    }

    fn refilled(&self, limit: f64, now_ms: i64, windows: Windows) -> f64 {
        let most = most(limit, windows);
        self.level.as_ref().map_or(most, |level| {
            (level.tokens + limit * (now_ms - level.at_ms) as f64 / 1000.0).min(most)
        })
    }
}

fn most(limit: f64, windows: Windows) -> f64 {
    limit * windows.total_ms() as f64 / 1000.0
}

fn refill_ms(tokens: f64, limit: f64) -> i64 {
    (tokens / limit * 1000.0).round().max(0.0) as i64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debt_of_a_large_change_is_paid_by_a_pause() {
        let windows = Windows { count: 11, length_ms: 1000 };
        let mut bucket = TokenBucket::default();
        assert_eq!(bucket.try_take(56.0, 5.0, 0, windows), Ok(()), "55 tokens are there");
        assert_eq!(bucket.try_take(1.0, 5.0, 0, windows), Err(200));
        assert_eq!(bucket.take(1.0, 5.0, 0, windows), 400);
        assert_eq!(bucket.try_take(1.0, 5.0, 399, windows), Err(1));
        assert_eq!(bucket.try_take(1.0, 5.0, 400, windows), Ok(()));
        assert!(!bucket.is_unused(11_599));
        assert!(bucket.is_unused(11_600));
    }
}
