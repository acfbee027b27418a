//! DescribeDelegationToken (key 41): lists tokens, with what is needed to log in with them (KIP-48).

use bytestring::ByteString;

use super::SecretBytes;
use super::macros::{message, request};

message! {
    /// Null means the tokens of all owners, and an empty list none.
    DescribeDelegationTokenRequest {
        owners: Option<Vec<DescribeDelegationTokenOwner>>, [0..], nullable [0..], default Some(Vec::new());
    }

    DescribeDelegationTokenOwner {
        principal_type: ByteString, [0..];
        principal_name: ByteString, [0..];
    }

    DescribeDelegationTokenResponse {
        error_code: i16, [0..];
        tokens: Vec<DescribedDelegationToken>, [0..];
        throttle_time_ms: i32, [0..];
    }

    DescribedDelegationToken {
        principal_type: ByteString, [0..];
        principal_name: ByteString, [0..];
        token_requester_principal_type: ByteString, [3..];
        token_requester_principal_name: ByteString, [3..];
        issue_timestamp: i64, [0..];
        expiry_timestamp: i64, [0..];
        max_timestamp: i64, [0..];
        token_id: ByteString, [0..];
        hmac: SecretBytes, [0..];
        renewers: Vec<DescribedDelegationTokenRenewer>, [0..];
    }

    DescribedDelegationTokenRenewer {
        principal_type: ByteString, [0..];
        principal_name: ByteString, [0..];
    }
}

request!(DescribeDelegationTokenRequest => DescribeDelegationTokenResponse, "DescribeDelegationToken" 41, [1..=3], flexible 2);
