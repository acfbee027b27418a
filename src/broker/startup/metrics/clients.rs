//! The metrics that clients have pushed.

use std::fmt::Result;

use super::writer::MetricsWriter;
use klog_dispatch::Node;

const HELP: &str = "Pushed by a client";

pub(crate) fn write(writer: &mut MetricsWriter<'_>, node: &Node) -> Result {
    let (clients, counts, samples) = node.telemetry.report();
    writer.gauge(
        "klog_telemetry_clients",
        "Clients that have to push metrics to this broker",
        clients as u64,
    )?;
    writer.counter("klog_telemetry_pushes", "Pushes of clients' metrics", counts.pushes)?;
    writer.counter(
        "klog_telemetry_refused_pushes",
        "Pushes that were too early, too large or invalid",
        counts.refused_pushes,
    )?;
    writer.counter(
        "klog_telemetry_dropped_series",
        "Pushed series beyond klog.metrics.max.client.series",
        counts.dropped_series,
    )?;
    for family in Vec::from_iter(&samples).chunk_by(|(one, _), (other, _)| one.name == other.name) {
        let (first, sample) = family[0];
        let rows = family.iter().map(|(series, sample)| (series.labels.clone(), sample.value));
        match sample.is_counter {
            true => writer.counters(&first.name, HELP, rows)?,
            false => writer.gauges(&first.name, HELP, rows)?,
        }
    }
    Ok(())
}
