//! PushTelemetry (key 72), v0. The metrics appear on `/metrics`.

use super::get_telemetry_subscriptions::subscription;
use crate::api::dispatch::Call;
use crate::os::steady_ms;
use crate::server::Reply;
use crate::wire::Fields;
use crate::wire::push_telemetry::{PushTelemetryRequest, PushTelemetryResponse};

pub fn handle(call: Call<PushTelemetryRequest>) -> Reply<PushTelemetryResponse> {
    let (client, subscription) = subscription(&call, call.request.client_instance_id);
    let pushed = call.node.telemetry.push(&client, &subscription, &call.request, steady_ms());
    Reply::ready(PushTelemetryResponse::failed(pushed.err().unwrap_or_default()))
}
