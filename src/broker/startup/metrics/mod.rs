//! The HTTP pages of a node (`klog.metrics.listener`): `/metrics` for Prometheus, `/healthz` for load
//! balancers and other health checks, and `/readyz` for rolling restarts.
//!
//! The code that serves requests only increments plain counters. A scrape collects and formats
//! them. One scrape runs at a time, on the blocking pool; its cost is limited, and so is the number
//! of its series.

mod clients;
mod cluster;
mod group_lag;
mod groups;
mod health;
mod logs;
mod process;
mod remote;
mod requests;
mod row_limit;
mod shares;
mod token;
mod writer;

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, prometheus_text, text};
use prometheus_client::registry::Registry;
use tokio_util::sync::{CancellationToken, DropGuard};

pub use self::token::{TokenError, check as check_token};

use self::health::Phase;
use self::row_limit::RowLimit;
use self::token::RequiredToken;
use self::writer::MetricsWriter;
use super::start_error::StartError;
use super::waiting::Waiting;
use klog_base::TopicName;
use klog_config::BrokerConfig;
use klog_connections::SecuredListener;
use klog_connections::listener_tls::METRICS;
use klog_dispatch::Node;
use klog_http_server::{Page, PageRequest, PageSource, Server, TlsConfigs};
use klog_net::{BindError, bind_host};
use klog_os::Os;
use klog_os::sync::Mutex;

const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// The HTTP server of a node. It starts before the log directories are opened, and stops last.
#[derive(Debug)]
pub(crate) struct Metrics {
    pages: Arc<Pages>,
    address: SocketAddr,
    task: tokio::task::JoinHandle<()>,
    stop: DropGuard,
}

/// The data behind the pages.
#[derive(Debug)]
struct Pages {
    node: OnceLock<Weak<Node>>,
    state: AtomicU8,
    waiting: Arc<Waiting>,
    started_ms: i64,
    token: Option<RequiredToken>,
    /// Whether the metrics are only for clients with TLS.
    has_tls: bool,
    /// State kept between scrapes. The lock lets one scrape run at a time.
    scrape_state: Mutex<ScrapeState>,
}

/// State kept between scrapes.
#[derive(Debug)]
struct ScrapeState {
    topics: RowLimit<TopicName>,
    groups: groups::GroupRows,
}

impl Metrics {
    /// Starts the HTTP server. Returns `None` if no address is configured.
    ///
    /// # Errors
    /// `Metrics` or `MetricsToken`.
    pub(crate) fn start(
        config: &BrokerConfig,
        os: &Os,
        secured: &[SecuredListener],
        waiting: &Arc<Waiting>,
    ) -> Result<Option<Metrics>, StartError> {
        let Some(listener) = &config.metrics_listener else { return Ok(None) };
        let token = RequiredToken::load(&config.metrics_security)?;
        let own = secured.iter().find(|secured| secured.name == METRICS);
        let tls = own.map(|secured| secured.tls.clone());
        let tls = tls.map(|tls| -> TlsConfigs { Box::new(move || tls.config()) });
        let failed =
            |source| StartError::Metrics(BindError { address: listener.address(), source });
        let sockets = bind_host(&listener.host, listener.port, config.backlog);
        let server = Server::new(sockets.map_err(StartError::Metrics)?);
        let address = server.local_addr().map_err(failed)?;
        let pages = Arc::new(Pages {
            node: OnceLock::new(),
            state: AtomicU8::new(Phase::Starting as u8),
            waiting: waiting.clone(),
            started_ms: os.clock.now().0,
            token,
            has_tls: tls.is_some(),
            scrape_state: Mutex::new(ScrapeState {
                topics: RowLimit::new(config.metrics_max_topics),
                groups: groups::GroupRows::new(config.metrics_max_groups),
            }),
        });
        let stop = CancellationToken::new();
        let scheme = if pages.has_tls { "https" } else { "http" };
        let task = klog_os::spawn(server.run(pages.clone(), tls, stop.clone()));
        tracing::info!(
            "serving metrics on {scheme}://{address}/metrics and health on {scheme}://{address}/healthz"
        );
        Ok(Some(Metrics { pages, address, task, stop: stop.drop_guard() }))
    }

    /// The server's address.
    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }

    /// Notes that the node serves requests.
    pub(crate) fn serving(&self, node: &Arc<Node>) {
        let _ = self.pages.node.set(Arc::downgrade(node));
        self.pages.state.store(Phase::Serving as u8, Ordering::Release);
    }

    /// Notes that the node is stopping. After this returns, no scrape uses the node.
    pub(crate) async fn stopping(&self) {
        self.pages.state.store(Phase::Stopping as u8, Ordering::Release);
        let pages = self.pages.clone();
        let _ = klog_os::blocking(move || drop(pages.scrape_state.lock())).await;
    }

    /// Stops the server.
    pub(crate) async fn stop(self) {
        drop(self.stop);
        let _ = self.task.await;
    }
}

impl Pages {
    fn state(&self) -> Phase {
        Phase::from(self.state.load(Ordering::Acquire))
    }

    /// The node, if it serves requests.
    fn node(&self) -> Option<Arc<Node>> {
        match self.state() {
            Phase::Serving => self.node.get()?.upgrade(),
            Phase::Starting | Phase::Stopping => None,
        }
    }

    fn health(&self) -> health::Health {
        match self.waiting.reason() {
            Some(reason) => health::waiting(reason),
            None => health::of(self.state(), self.node().as_deref()),
        }
    }

    /// Formats all metrics. Blocking.
    fn scrape(self: Arc<Pages>, openmetrics: bool) -> Page {
        let mut registry = Registry::default();
        registry.register_collector(Box::new(Scrape(self)));
        let mut out = String::new();
        let (written, content_type) = if openmetrics {
            (text::encode(&mut out, &registry), OPENMETRICS)
        } else {
            (prometheus_text::encode(&mut out, &registry), prometheus_text::CONTENT_TYPE)
        };
        match written {
            Ok(()) => Page { status: 200, content_type, text: out.into() },
            Err(_) => Page::plain(500, "bug: cannot format the metrics"),
        }
    }
}

impl PageSource for Pages {
    /// Health checks need neither TLS nor a token: most of them can send none.
    async fn page(self: Arc<Pages>, request: PageRequest) -> Page {
        match request.path.as_str() {
            "/healthz" => self.health().page(),
            "/readyz" => match (self.health(), self.node()) {
                (health, Some(node)) if health.is_healthy() => {
                    health::readiness(&node).await.page()
                }
                (health, _) => health.page(),
            },
            "/metrics" if self.has_tls && !request.is_encrypted => {
                Page::plain(400, "the metrics need HTTPS: use https:// in the address")
            }
            "/metrics" => {
                let openmetrics = request.accept.contains("application/openmetrics-text");
                let scrape = klog_os::blocking(move || {
                    match self.token.as_ref().map(|token| token.check(request.token.as_ref())) {
                        None | Some(Ok(())) => self.scrape(openmetrics),
                        Some(Err(why)) => Page::plain(401, why),
                    }
                });
                scrape.await.unwrap_or_else(|_| Page::plain(500, "bug: the scrape panicked"))
            }
            _ => Page::plain(404, "no such page; try /metrics, /healthz or /readyz"),
        }
    }
}

#[derive(Debug)]
struct Scrape(Arc<Pages>);

impl Collector for Scrape {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let pages = &self.0;
        let state = &mut *pages.scrape_state.lock();
        let mut writer = MetricsWriter::new(encoder);
        process::write(&mut writer, pages.started_ms)?;
        writer.gauge(
            "klog_healthy",
            "1 if /healthz returns 200, else 0",
            u64::from(pages.health().is_healthy()),
        )?;
        // The other metrics exist only while the node serves requests.
        let Some(node) = pages.node() else { return Ok(()) };
        requests::write(&mut writer, &node)?;
        logs::write(&mut writer, &node, &mut state.topics)?;
        cluster::write(&mut writer, &node)?;
        shares::write(&mut writer, &node)?;
        remote::write(&mut writer, &node)?;
        clients::write(&mut writer, &node)?;
        groups::write(&mut writer, &node, &mut state.groups)
    }
}
