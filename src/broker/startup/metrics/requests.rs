//! Metrics of connections and requests.

use std::fmt::Result;

use super::writer::MetricsWriter;
use klog_base::{Counter, Histogram};
use klog_connections::{ApiStats, CloseReason};
use klog_dispatch::{Node, Served};
use klog_handlers::APIS;
use klog_quota::QuotaKey;

/// The totals of one API.
struct ApiTotals {
    name: &'static str,
    key: i16,
    durations: Histogram,
    request_bytes: u64,
    response_bytes: u64,
    parked: i64,
}

/// Writes the metrics. An API without requests has no rows.
pub(crate) fn write(writer: &mut MetricsWriter<'_>, node: &Node) -> Result {
    let totals: Vec<ApiTotals> = Served::by_brokers(APIS)
        .map(|served| totals(node, served.api.name, served.api.key))
        .filter(|api| api.durations.count() > 0 || api.parked > 0)
        .collect();
    let label = |api: &ApiTotals| [("api", api.name)];
    writer.histograms(
        "klog_request_duration_seconds",
        "Time from reading a request to having its response; includes a fetch's wait for records",
        totals.iter().map(|api| (label(api), api.durations)),
    )?;
    writer.counters(
        "klog_request_bytes",
        "Bytes of answered requests, with their length fields",
        totals.iter().map(|api| (label(api), api.request_bytes)),
    )?;
    writer.counters(
        "klog_response_bytes",
        "Bytes of responses, with their length fields",
        totals.iter().map(|api| (label(api), api.response_bytes)),
    )?;
    let errors = totals.iter().flat_map(|api| {
        let counts = node.server.request_stats.errors(api.key);
        counts.map(|(code, count)| ([("api", api.name), ("error", code.name())], count))
    });
    writer.counters(
        "klog_request_errors",
        "Error codes in responses; a response may have one for each partition",
        errors,
    )?;
    writer.gauges(
        "klog_parked_requests",
        "Requests whose responses are pending: fetches wait for records, produces and commits for the disk, joins for members",
        totals.iter().map(|api| (label(api), api.parked)),
    )?;
    write_limits(writer, node)?;
    write_quotas(writer, node)?;
    write_connections(writer, node)
}

fn totals(node: &Node, name: &'static str, key: i16) -> ApiTotals {
    let shards = || node.server.request_stats.api(key);
    let mut durations = Histogram::default();
    shards().for_each(|api| api.durations.add_to(&mut durations));
    let bytes = |of: fn(&ApiStats) -> &Counter| shards().map(|api| of(api).get()).sum();
    ApiTotals {
        name,
        key,
        durations,
        request_bytes: bytes(|api| &api.request_bytes),
        response_bytes: bytes(|api| &api.response_bytes),
        // A request may be parked on one shard and answered on another.
        parked: shards().map(|api| api.parked.get()).sum::<i64>().max(0),
    }
}

fn write_limits(writer: &mut MetricsWriter<'_>, node: &Node) -> Result {
    let heavy = node.server.heavy_pool.load();
    writer.gauge(
        "klog_offloaded_requests_running",
        "Heavy requests that are served on threads of their own",
        heavy.running,
    )?;
    writer.gauge(
        "klog_offloaded_requests_waiting",
        "Heavy requests that wait for such a thread",
        heavy.waiting,
    )?;
    writer.gauge(
        "klog_aside_running",
        "Deprecated: use klog_offloaded_requests_running",
        heavy.running,
    )?;
    writer.gauge(
        "klog_aside_waiting",
        "Deprecated: use klog_offloaded_requests_waiting",
        heavy.waiting,
    )?;
    if let Some(max) = node.server.request_memory.limit_bytes() {
        let held = max.saturating_sub(node.server.request_memory.free_bytes());
        writer.gauge(
            "klog_queued_request_bytes",
            "Bytes of queued.max.request.bytes that large requests hold",
            held,
        )?;
        writer.gauge(
            "klog_queued_request_max_bytes",
            "The limit for these bytes (queued.max.request.bytes)",
            max,
        )?;
    }
    writer.gauge("klog_fetch_sessions", "Fetch sessions in the cache", node.fetch_sessions.count())
}

fn write_quotas(writer: &mut MetricsWriter<'_>, node: &Node) -> Result {
    let pauses =
        || QuotaKey::ALL.map(|key| ([("quota", key.name())], node.server.quotas.pauses(key)));
    writer.counters(
        "klog_quota_pauses",
        "Pauses of clients that exceeded a quota",
        pauses().into_iter().map(|(label, pauses)| (label, pauses.count.get())),
    )?;
    writer.counters(
        "klog_quota_pause_seconds",
        "The length of these pauses",
        pauses().into_iter().map(|(label, pauses)| (label, pauses.total_ms.get() as f64 / 1000.0)),
    )
}

fn write_connections(writer: &mut MetricsWriter<'_>, node: &Node) -> Result {
    let connections = node.server.connection_limits.counts();
    writer.gauge("klog_connections", "Open connections of Kafka clients", connections.open)?;
    writer.gauge("klog_connections_max", "The limit for open connections", connections.max)?;
    writer.counter("klog_connections_opened", "Accepted connections", connections.accepted)?;
    writer.counter(
        "klog_connections_rejected",
        "Connections rejected at the limit for all clients or for one client address",
        connections.rejected,
    )?;
    let rows = node.server.secured_listeners.iter().map(|listener| {
        let days = listener.tls.certificate().days_left(node.now());
        ([("listener", listener.name.clone())], days)
    });
    writer.gauges(
        "klog_certificate_days_left",
        "Days until the certificate of a listener with TLS expires",
        rows,
    )?;
    let closed = |reason, label| ([("reason", label)], node.server.request_stats.closed(reason));
    let rows = CloseReason::ALL.into_iter().map(|(reason, label)| closed(reason, label));
    writer.counters(
        "klog_connections_closed",
        "Ended connections by reason: by_peer, idle, lost, refused, slow, memory (crowded is a deprecated copy of memory)",
        rows.chain([closed(CloseReason::Memory, "crowded")]),
    )
}
