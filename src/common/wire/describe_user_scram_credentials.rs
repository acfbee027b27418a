//! DescribeUserScramCredentials (key 50): lists the users of SCRAM, without their keys (KIP-554).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    /// Null or no users means all users.
    DescribeUserScramCredentialsRequest {
        users: Option<Vec<UserName>>, [0..], nullable [0..], default Some(Vec::new());
    }

    UserName {
        name: ByteString, [0..];
    }

    DescribeUserScramCredentialsResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        results: Vec<DescribeUserScramCredentialsResult>, [0..];
    }

    DescribeUserScramCredentialsResult {
        user: ByteString, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        credential_infos: Vec<CredentialInfo>, [0..];
    }

    CredentialInfo {
        mechanism: i8, [0..];
        iterations: i32, [0..];
    }
}

request!(DescribeUserScramCredentialsRequest => DescribeUserScramCredentialsResponse, "DescribeUserScramCredentials" 50, [0..=0], flexible 0);
