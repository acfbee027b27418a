//! SaslAuthenticate (key 36), v0 to v2. Only reached without a SaslHandshake before it;
//! `server/authentication` answers the others.

use crate::api::dispatch::Call;
use crate::base::ErrorCode;
use crate::server::Reply;
use crate::wire::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};

pub fn handle(_: Call<SaslAuthenticateRequest>) -> Reply<SaslAuthenticateResponse> {
    Reply::ready(SaslAuthenticateResponse {
        error_code: ErrorCode::IllegalSaslState.to_wire(),
        error_message: Some("SaslAuthenticate must follow SaslHandshake".into()),
        ..Default::default()
    })
}
