//! SaslAuthenticate (key 36), v0 to v2. Only reached without a SaslHandshake before it;
//! `connections/authentication` answers the others.

use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_wire::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};

pub fn handle(_: Call<SaslAuthenticateRequest>) -> Reply<SaslAuthenticateResponse> {
    Reply::ready(SaslAuthenticateResponse {
        error_code: ErrorCode::IllegalSaslState.to_wire(),
        error_message: Some("SaslAuthenticate must follow SaslHandshake".into()),
        ..Default::default()
    })
}
