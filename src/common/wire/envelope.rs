//! Envelope (key 58): a broker forwards a client's request to the controller (KIP-590).

use bytes::Bytes;

use super::SecretBytes;
use super::macros::{message, request};

message! {
    EnvelopeRequest {
        /// May set a password.
        request_data: SecretBytes, [0..];
        request_principal: Option<Bytes>, [0..], nullable [0..], default Some(Bytes::new());
        client_host_address: Bytes, [0..];
    }

    EnvelopeResponse {
        /// May have a delegation token.
        response_data: Option<SecretBytes>, [0..], nullable [0..];
        error_code: i16, [0..];
    }
}

request!(EnvelopeRequest => EnvelopeResponse, "Envelope" 58, [0..=0], flexible 0);
