//! RenewDelegationToken (key 39), v1 to v2. Lets a token expire later (KIP-48).

use super::common::tokens::set_expiry;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::TokenChange;
use klog_wire::renew_delegation_token::{
    RenewDelegationTokenRequest, RenewDelegationTokenResponse,
};

pub fn handle(call: Call<RenewDelegationTokenRequest>) -> Reply<RenewDelegationTokenResponse> {
    let Call { node, origin, request, .. } = call;
    Reply::later(async move {
        let period_ms = request.renew_period_ms;
        let change = |id, by| TokenChange::Renew { id, by, period_ms };
        let (error_code, expiry_timestamp_ms) =
            set_expiry(&node, origin, &request.hmac.0, change).await;
        RenewDelegationTokenResponse { error_code, expiry_timestamp_ms, ..Default::default() }
    })
}
