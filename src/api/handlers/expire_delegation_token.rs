//! ExpireDelegationToken (key 40), v1 to v2. Lets a token expire sooner, or deletes it
//! (KIP-48).

use super::common::tokens::{NO_TIME, check_client, find, submit};
use crate::api::dispatch::Call;
use crate::meta::TokenChange;
use crate::server::Reply;
use crate::wire::expire_delegation_token::{
    ExpireDelegationTokenRequest, ExpireDelegationTokenResponse,
};

pub fn handle(call: Call<ExpireDelegationTokenRequest>) -> Reply<ExpireDelegationTokenResponse> {
    let Call { node, origin, request, .. } = call;
    Reply::later(async move {
        let changed = match check_client(&origin) {
            Ok(()) => {
                let (id, by) = (find(&node, &request.hmac.0), origin.principal);
                let period_ms = request.expiry_time_period_ms;
                submit(&node, TokenChange::Expire { id, by, period_ms }).await
            }
            Err(code) => Err(code),
        };
        let mut response =
            ExpireDelegationTokenResponse { expiry_timestamp_ms: NO_TIME, ..Default::default() };
        match changed {
            Ok(token) => response.expiry_timestamp_ms = token.expiration_timestamp,
            Err(code) => response.error_code = code.to_wire(),
        }
        response
    })
}
