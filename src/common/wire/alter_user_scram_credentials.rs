//! AlterUserScramCredentials (key 51): sets and deletes passwords of SCRAM (KIP-554).

use bytes::Bytes;
use bytestring::ByteString;

use super::SecretBytes;
use super::macros::{message, request};

message! {
    AlterUserScramCredentialsRequest {
        deletions: Vec<ScramCredentialDeletion>, [0..];
        upsertions: Vec<ScramCredentialUpsertion>, [0..];
    }

    ScramCredentialDeletion {
        name: ByteString, [0..];
        mechanism: i8, [0..];
    }

    ScramCredentialUpsertion {
        name: ByteString, [0..];
        mechanism: i8, [0..];
        iterations: i32, [0..];
        salt: Bytes, [0..];
        salted_password: SecretBytes, [0..];
    }

    AlterUserScramCredentialsResponse {
        throttle_time_ms: i32, [0..];
        results: Vec<AlterUserScramCredentialsResult>, [0..];
    }

    AlterUserScramCredentialsResult {
        user: ByteString, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
    }
}

request!(AlterUserScramCredentialsRequest => AlterUserScramCredentialsResponse, "AlterUserScramCredentials" 51, [0..=0], flexible 0);
