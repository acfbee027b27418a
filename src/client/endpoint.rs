//! A broker address with at most one connection, which is opened on demand and reopened with
//! backoff.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Mutex, watch};
use tokio::time::Instant;

use super::cluster::Cluster;
use super::config::ClientConfig;
use super::error::ConnectionError;
use super::outage::OutageReporter;
use super::random::backoff;
use super::route::check_route;
use klog_base::with_causes;
use klog_net::RequestConnection;
use klog_os::sync::Mutex as SyncMutex;

#[derive(Debug)]
pub(super) struct Endpoint {
    address: String,
    /// Whether long outages are logged. One endpoint per broker does, so that each outage is one
    /// line.
    logs_outages: bool,
    open: SyncMutex<Option<Arc<RequestConnection>>>,
    /// Locked while connecting: one caller connects, the others wait for the result.
    opening: Mutex<Failures>,
}

#[derive(Debug, Default)]
struct Failures {
    count: u32,
    retry_at: Option<Instant>,
    outage: OutageReporter,
    /// Failures of a login, a tunnel or a route, which say more than "does not answer".
    refusals: OutageReporter,
}

impl Endpoint {
    pub(super) fn new(address: String) -> Endpoint {
        Endpoint {
            address,
            logs_outages: false,
            open: SyncMutex::default(),
            opening: Mutex::default(),
        }
    }

    /// An endpoint for Produce or Fetch. Records wait while their broker is unreachable, so a long
    /// outage is logged.
    pub(super) fn for_records(address: String) -> Endpoint {
        Endpoint { logs_outages: true, ..Endpoint::new(address) }
    }

    pub(super) fn address(&self) -> &str {
        &self.address
    }

    /// The open connection, or a new one. After a failure, waits for the backoff first.
    /// `cluster` has the id that a new connection must confirm.
    ///
    /// # Errors
    /// Why the connection failed.
    pub(super) async fn connection(
        &self,
        config: &ClientConfig,
        cluster: &watch::Sender<Arc<Cluster>>,
    ) -> Result<Arc<RequestConnection>, ConnectionError> {
        if let Some(connection) = self.usable() {
            return Ok(connection);
        }
        let mut failures = self.opening.lock().await;
        if let Some(connection) = self.usable() {
            return Ok(connection);
        }
        if let Some(at) = failures.retry_at {
            tokio::time::sleep_until(at).await;
        }
        let connected = async {
            let connection = self.connect(config, &mut failures.outage).await?;
            let cluster = cluster.borrow().clone();
            Box::pin(check_route(&connection, config, &cluster)).await.map(|()| connection)
        };
        match connected.await {
            Ok(connection) => {
                if failures.outage.end() || failures.refusals.end() {
                    tracing::warn!("{} answers again", self.address);
                }
                *failures = Failures::default();
                *self.open.lock() = Some(connection.clone());
                tracing::debug!(address = self.address, "connected");
                Ok(connection)
            }
            Err(cause) => {
                let (base, max) = (config.reconnect_backoff, config.reconnect_backoff_max);
                let pause = backoff(base, max, failures.count);
                failures.count += 1;
                failures.retry_at = Some(Instant::now() + pause);
                tracing::debug!(address = self.address, %cause, "cannot connect");
                let reporter = match &cause {
                    ConnectionError::Connect { cause, .. } if cause.get_ref().is_some() => {
                        failures.outage.end();
                        &mut failures.refusals
                    }
                    _ => &mut failures.outage,
                };
                if self.logs_outages && reporter.should_report(Instant::now(), Duration::MAX) {
                    tracing::warn!("{}; retrying", with_causes(&cause));
                }
                Err(cause)
            }
        }
    }

    /// Connects, and logs an attempt that takes long: behind a firewall an attempt fails only at
    /// its timeout.
    async fn connect(
        &self,
        config: &ClientConfig,
        outage: &mut OutageReporter,
    ) -> Result<Arc<RequestConnection>, ConnectionError> {
        let settings = config.connection();
        let mut connecting = pin!(RequestConnection::open(&self.address, &settings));
        if !self.logs_outages {
            return connecting.await;
        }
        let report_at = outage.report_at(Instant::now());
        tokio::select! {
            biased;
            connected = &mut connecting => return connected,
            () = tokio::time::sleep_until(report_at) => {}
        }
        if outage.should_report(Instant::now(), Duration::MAX) {
            tracing::warn!("{} does not answer; retrying", self.address);
        }
        connecting.await
    }

    fn usable(&self) -> Option<Arc<RequestConnection>> {
        self.open.lock().as_ref().filter(|c| c.is_open()).cloned()
    }

    /// Closes the connection. A later call opens another one.
    pub(super) fn close(&self) {
        if let Some(connection) = self.open.lock().take() {
            connection.close();
        }
    }
}
