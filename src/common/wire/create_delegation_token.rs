//! CreateDelegationToken (key 38): makes a token with which other processes log in as its owner (KIP-48).

use bytestring::ByteString;

use super::SecretBytes;
use super::macros::{message, request};

message! {
    /// Without an owner's name, the token is for the client itself.
    CreateDelegationTokenRequest {
        owner_principal_type: Option<ByteString>, [3..], nullable [3..], default Some(ByteString::new());
        owner_principal_name: Option<ByteString>, [3..], nullable [3..], default Some(ByteString::new());
        renewers: Vec<CreatableRenewers>, [0..];
        /// −1: as long as the broker allows.
        max_lifetime_ms: i64, [0..];
    }

    CreatableRenewers {
        principal_type: ByteString, [0..];
        principal_name: ByteString, [0..];
    }

    CreateDelegationTokenResponse {
        error_code: i16, [0..];
        principal_type: ByteString, [0..];
        principal_name: ByteString, [0..];
        token_requester_principal_type: ByteString, [3..];
        token_requester_principal_name: ByteString, [3..];
        issue_timestamp_ms: i64, [0..];
        expiry_timestamp_ms: i64, [0..];
        max_timestamp_ms: i64, [0..];
        token_id: ByteString, [0..];
        hmac: SecretBytes, [0..];
        throttle_time_ms: i32, [0..];
    }
}

request!(CreateDelegationTokenRequest => CreateDelegationTokenResponse, "CreateDelegationToken" 38, [1..=3], flexible 2);
