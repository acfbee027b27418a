//! SaslAuthenticate (key 36): carries the tokens of a login (KIP-152, KIP-368).

use bytestring::ByteString;

use super::SecretBytes;
use super::macros::{message, request};

message! {
    SaslAuthenticateRequest {
        auth_bytes: SecretBytes, [0..];
    }

    SaslAuthenticateResponse {
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        auth_bytes: SecretBytes, [0..];
        session_lifetime_ms: i64, [1..], ignorable = true;
    }
}

request!(SaslAuthenticateRequest => SaslAuthenticateResponse, "SaslAuthenticate" 36, [0..=2], flexible 2);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn password_is_not_in_debug_output() {
        let auth_bytes = SecretBytes("\0alice\0hunter2".into());
        let request = SaslAuthenticateRequest { auth_bytes, ..Default::default() };
        let shown = format!("{request:?}");
        assert!(shown.contains("SaslAuthenticateRequest") && !shown.contains("hunter2"), "{shown}");
    }
}
