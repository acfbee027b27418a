//! PushTelemetry (key 72), v0. The metrics appear on `/metrics`.

use super::get_telemetry_subscriptions::subscription;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_os::steady_ms;
use klog_wire::Fields;
use klog_wire::push_telemetry::{PushTelemetryRequest, PushTelemetryResponse};

pub fn handle(call: Call<PushTelemetryRequest>) -> Reply<PushTelemetryResponse> {
    let (client, subscription) = subscription(&call, call.request.client_instance_id);
    let pushed = call.node.telemetry.push(&client, &subscription, &call.request, steady_ms());
    Reply::ready(PushTelemetryResponse::failed(pushed.err().unwrap_or_default()))
}
