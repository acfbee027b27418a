//! GetTelemetrySubscriptions (key 71), v0. Only a node with a listener for metrics advertises it. klog
//! asks for sums since the client's start, as Prometheus needs them.

use klog_base::TopicId;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::ResourceKind;
use klog_os::steady_ms;
use klog_record::Codec;
use klog_telemetry::{ClientInstance, Subscription};
use klog_wire::Fields;
use klog_wire::get_telemetry_subscriptions::{
    GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse,
};

pub fn handle(
    call: Call<GetTelemetrySubscriptionsRequest>,
) -> Reply<GetTelemetrySubscriptionsResponse> {
    let (node, given) = (&call.node, call.request.client_instance_id);
    let id = if given.is_zero() { TopicId(node.os.random_id()) } else { given };
    let (client, subscription) = subscription(&call, id);
    if let Err(code) = node.telemetry.subscribe(&client, &subscription, steady_ms()) {
        return Reply::ready(GetTelemetrySubscriptionsResponse::failed(code));
    }
    let codecs = [Codec::Zstd, Codec::Lz4, Codec::Gzip, Codec::Snappy];
    Reply::ready(GetTelemetrySubscriptionsResponse {
        client_instance_id: id,
        subscription_id: subscription.id,
        accepted_compression_types: codecs.map(|codec| codec.id() as i8).into(),
        push_interval_ms: subscription.interval_ms,
        telemetry_max_bytes: node.config.telemetry_max_bytes,
        requested_metrics: subscription.prefixes.into_iter().map(Into::into).collect(),
        ..Default::default()
    })
}

/// The client of a request, and the metrics that it has to push.
pub(super) fn subscription<R>(call: &Call<R>, id: TopicId) -> (ClientInstance, Subscription) {
    let client_id = call.client_id.as_deref().unwrap_or_default();
    let client = call.node.telemetry.client(
        id,
        call.origin.principal.to_string(),
        client_id,
        call.origin.peer,
    );
    let image = call.node.image();
    let subscription = Subscription::of(&client, image.configs_of(ResourceKind::ClientMetrics));
    (client, subscription)
}
