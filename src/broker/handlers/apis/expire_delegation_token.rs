//! ExpireDelegationToken (key 40), v1 to v2. Lets a token expire sooner, or deletes it
//! (KIP-48).

use super::common::tokens::set_expiry;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::TokenChange;
use klog_wire::expire_delegation_token::{
    ExpireDelegationTokenRequest, ExpireDelegationTokenResponse,
};

pub fn handle(call: Call<ExpireDelegationTokenRequest>) -> Reply<ExpireDelegationTokenResponse> {
    let Call { node, origin, request, .. } = call;
    Reply::later(async move {
        let period_ms = request.expiry_time_period_ms;
        let change = |id, by| TokenChange::Expire { id, by, period_ms };
        let (error_code, expiry_timestamp_ms) =
            set_expiry(&node, origin, &request.hmac.0, change).await;
        ExpireDelegationTokenResponse { error_code, expiry_timestamp_ms, ..Default::default() }
    })
}
