//! Connects one client per producer or consumer, so that each has its own connections like a
//! separate program.

use klog_client::{Client, ClientConfig};
use klog_console::connect;
use klog_console::exit::Ended;
use klog_console::signals::Signals;

/// Connects `count` clients.
///
/// # Errors
/// If no broker answers in time, or a signal comes first.
pub async fn connect(
    config: &ClientConfig,
    count: u16,
    signals: &mut Signals,
) -> anyhow::Result<Vec<Client>> {
    until_signal(signals, async {
        let mut clients = Vec::with_capacity(count.into());
        for _ in 0..count {
            clients.push(connect::connect(config.clone()).await?);
        }
        Ok(clients)
    })
    .await
}

/// Runs the preparations of a load; a signal ends them.
///
/// # Errors
/// If `work` fails, or a signal arrives.
pub async fn until_signal<T>(
    signals: &mut Signals,
    work: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<T> {
    tokio::select! {
        done = work => done,
        kind = signals.wait() => Err(Ended::Signal(kind).into()),
    }
}
