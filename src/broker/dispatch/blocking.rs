//! Waits for the blocking work of a request, or of a node's start.

/// Runs `work` on the blocking pool. Its panic continues here.
pub async fn blocking_or_panic<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    let done = klog_os::blocking(work).await;
    done.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic()))
}
