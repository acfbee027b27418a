//! Metrics of the process, with the names that Prometheus uses for every program. Values that the
//! system does not provide are left out.

use std::fmt::Result;
use std::fs;

use klog_os::platform::{proc_path, read_proc};
use rustix::process::{Resource, getrlimit};
use rustix::time::{ClockId, clock_gettime};

use super::writer::MetricsWriter;

/// Writes the metrics. A simulated process has none.
pub(crate) fn write(writer: &mut MetricsWriter<'_>, started_ms: i64) -> Result {
    if klog_os::host::simulated().is_some() {
        return Ok(());
    }
    let cpu = clock_gettime(ClockId::ProcessCPUTime);
    writer.counter(
        "process_cpu_seconds",
        "Processor time, user and system",
        cpu.tv_sec as f64 + cpu.tv_nsec as f64 / 1e9,
    )?;
    writer.gauge(
        "process_start_time_seconds",
        "Start time in seconds since 1970",
        started_ms as f64 / 1e3,
    )?;
    if let Some(open) = open_descriptors() {
        writer.gauge("process_open_fds", "Open file descriptors", open)?;
    }
    if let Some(most) = getrlimit(Resource::Nofile).current {
        writer.gauge("process_max_fds", "Limit for open file descriptors", most)?;
    }
    let status = read_proc("self/status").unwrap_or_default();
    let kib = |field| field_value(&status, field).map(|kib| kib * 1024);
    if let Some(bytes) = kib("VmRSS:") {
        writer.gauge("process_resident_memory_bytes", "Resident memory", bytes)?;
    }
    if let Some(bytes) = kib("VmSize:") {
        writer.gauge("process_virtual_memory_bytes", "Virtual memory", bytes)?;
    }
    if let Some(threads) = field_value(&status, "Threads:") {
        writer.gauge("process_threads", "Threads", threads)?;
    }
    writer.gauge(
        "klog_event_loop_max_load",
        "Part of the time in which the busiest event loop works; 1 if it is stuck",
        f64::from(klog_os::event_loops::highest_load()),
    )?;
    writer.gauges(
        "klog_build_info",
        "The version of klog; always 1",
        [([("version", env!("CARGO_PKG_VERSION"))], 1_u64)],
    )
}

fn open_descriptors() -> Option<u64> {
    // Without the descriptor of the listing itself.
    Some((fs::read_dir(proc_path("self/fd")?).ok()?.count() as u64).saturating_sub(1))
}

fn field_value(status: &str, field: &str) -> Option<u64> {
    let line = status.lines().find_map(|line| line.strip_prefix(field))?;
    line.split_whitespace().next()?.parse().ok()
}
