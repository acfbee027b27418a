//! SaslHandshake (key 17): chooses the mechanism of a login (KIP-43).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    SaslHandshakeRequest {
        mechanism: ByteString, [0..];
    }

    SaslHandshakeResponse {
        error_code: i16, [0..];
        mechanisms: Vec<ByteString>, [0..];
    }
}

request!(SaslHandshakeRequest => SaslHandshakeResponse, "SaslHandshake" 17, [0..=1], flexible 32767);
