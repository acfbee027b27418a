//! RenewDelegationToken (key 39), v1 to v2. Lets a token expire later (KIP-48).

use super::common::tokens::{NO_TIME, check_client, find, submit};
use crate::api::dispatch::Call;
use crate::meta::TokenChange;
use crate::server::Reply;
use crate::wire::renew_delegation_token::{
    RenewDelegationTokenRequest, RenewDelegationTokenResponse,
};

pub fn handle(call: Call<RenewDelegationTokenRequest>) -> Reply<RenewDelegationTokenResponse> {
    let Call { node, origin, request, .. } = call;
    Reply::later(async move {
        let changed = match check_client(&origin) {
            Ok(()) => {
                let (id, by) = (find(&node, &request.hmac.0), origin.principal);
                let period_ms = request.renew_period_ms;
                submit(&node, TokenChange::Renew { id, by, period_ms }).await
            }
            Err(code) => Err(code),
        };
        let mut response =
            RenewDelegationTokenResponse { expiry_timestamp_ms: NO_TIME, ..Default::default() };
        match changed {
            Ok(token) => response.expiry_timestamp_ms = token.expiration_timestamp,
            Err(code) => response.error_code = code.to_wire(),
        }
        response
    })
}
