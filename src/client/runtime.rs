//! The thread pool of a client, and the sleep of its tasks.

/// A runtime for clients, with one worker thread per two processors, at most four. `block_on` runs
/// its future on the calling thread. More threads cost CPU and latency: each response would wake a
/// thread that finds nothing to do.
///
/// # Errors
/// If the system cannot start a thread.
#[allow(clippy::disallowed_types, reason = "only a real program calls this")]
pub fn runtime() -> std::io::Result<tokio::runtime::Runtime> {
    let workers = klog_os::thread::processors() / 2;
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    builder.worker_threads(workers.clamp(1, 4)).enable_all().build()
}

/// Sleeps for ever if there is no time.
pub(crate) async fn sleep_until(at: Option<tokio::time::Instant>) {
    match at {
        Some(at) => tokio::time::sleep_until(at).await,
        None => std::future::pending().await,
    }
}
