//! RenewDelegationToken (key 39): lets a token expire later (KIP-48).

use super::SecretBytes;
use super::macros::{message, request};

message! {
    RenewDelegationTokenRequest {
        hmac: SecretBytes, [0..];
        renew_period_ms: i64, [0..];
    }

    RenewDelegationTokenResponse {
        error_code: i16, [0..];
        expiry_timestamp_ms: i64, [0..];
        throttle_time_ms: i32, [0..];
    }
}

request!(RenewDelegationTokenRequest => RenewDelegationTokenResponse, "RenewDelegationToken" 39, [1..=2], flexible 2);
