//! ExpireDelegationToken (key 40): lets a token expire sooner, or deletes it (KIP-48).

use super::SecretBytes;
use super::macros::{message, request};

message! {
    ExpireDelegationTokenRequest {
        hmac: SecretBytes, [0..];
        /// Negative: now.
        expiry_time_period_ms: i64, [0..];
    }

    ExpireDelegationTokenResponse {
        error_code: i16, [0..];
        expiry_timestamp_ms: i64, [0..];
        throttle_time_ms: i32, [0..];
    }
}

request!(ExpireDelegationTokenRequest => ExpireDelegationTokenResponse, "ExpireDelegationToken" 40, [1..=2], flexible 2);
