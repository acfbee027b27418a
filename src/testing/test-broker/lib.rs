//! A real broker for tests, in the test's own process: on a free port of this machine, with its
//! data in a temporary directory.
//!
//! Any Kafka client can use it, of any language. Each [`Broker`] is a cluster of its own, so tests
//! do not see each other's topics. It starts and stops in a fraction of a second.
//!
//! ```
//! # mod klog { pub use {klog_client as client, klog_test_broker as testing}; }
//! use klog::client::{Admin, Client};
//! use klog::testing::Broker;
//!
//! # async fn test() -> Result<(), klog::client::Error> {
//! let broker = Broker::start();
//! let client = Client::connect_to(broker.address()).await?;
//! assert_eq!(Admin::new(&client).list_topics().await?, []);
//! # Ok(())
//! # }
//! # tokio::runtime::Runtime::new().unwrap().block_on(test()).unwrap();
//! ```

use std::net::SocketAddr;
use std::path::Path;
use std::thread::JoinHandle;
use std::time::Duration;

use tempfile::TempDir;
use tokio::sync::oneshot;

use klog_base::with_causes;
use klog_config::{BrokerConfig, Entry, Source};
use klog_os::Os;
use klog_startup::Loggers;

/// How long requests under way may keep a broker from stopping.
const STOPS_WITHIN: Duration = Duration::from_secs(10);

/// A running broker. It stops when it is dropped, and its data is deleted.
///
/// It has threads of its own: tests may use it with or without an async runtime.
#[derive(Debug)]
pub struct Broker {
    address: String,
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
    _folder: TempDir,
}

impl Broker {
    /// Starts a broker with klog's default settings, but for three that save time:
    /// `group.initial.rebalance.delay.ms` is 0, so that a consumer group begins at once, and the
    /// topics for offsets and transactions have one partition.
    ///
    /// # Panics
    /// If the broker cannot start.
    pub fn start() -> Broker {
        Broker::start_with(&[])
    }

    /// Starts a broker with these settings, by their names in `server.properties`.
    ///
    /// ```
    /// # mod klog { pub use klog_test_broker as testing; }
    /// let broker = klog::testing::Broker::start_with(&[
    ///     ("num.partitions", "3"),
    ///     ("auto.create.topics.enable", "false"),
    /// ]);
    /// # drop(broker);
    /// ```
    ///
    /// # Panics
    /// If a setting is unknown or not valid, or the broker cannot start.
    pub fn start_with(settings: &[(&str, &str)]) -> Broker {
        let folder = tempfile::tempdir().expect("the system has a temporary directory");
        let config = config(folder.path(), settings);
        let (stop, stopped) = oneshot::channel();
        let (started, address) = std::sync::mpsc::channel();
        let thread = std::thread::Builder::new()
            .name("test-broker".into())
            .spawn(move || run(config, &started, stopped))
            .expect("the system has a thread left");
        let address = match address.recv() {
            Ok(Ok(address)) => address.to_string(),
            Ok(Err(cause)) => panic!("the test broker cannot start: {cause}"),
            Err(_) => panic!("the test broker panicked while it started"),
        };
        Broker { address, stop: Some(stop), thread: Some(thread), _folder: folder }
    }

    /// The `bootstrap.servers` of its clients: `127.0.0.1:PORT`.
    pub fn address(&self) -> &str {
        &self.address
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        drop(self.stop.take());
        if let Some(thread) = self.thread.take() {
            let _ = thread.join(); // A panic of the broker has been printed.
        }
    }
}

fn config(folder: &Path, settings: &[(&str, &str)]) -> BrokerConfig {
    let data = folder.join("data").display().to_string();
    let defaults = [
        ("listeners", "PLAINTEXT://127.0.0.1:0"),
        ("log.dirs", &*data),
        ("group.initial.rebalance.delay.ms", "0"),
        ("offsets.topic.num.partitions", "1"),
        ("transaction.state.log.num.partitions", "1"),
    ];
    let entry = |(key, value): &(&str, &str)| Entry {
        key: (*key).to_owned(),
        value: (*value).to_owned(),
        source: Source::CommandLine,
        shared: false,
    };
    let entries: Vec<Entry> = defaults.iter().chain(settings).map(entry).collect();
    let loaded = BrokerConfig::load(&entries).unwrap_or_else(|errors| {
        let errors: Vec<String> = errors.iter().map(ToString::to_string).collect();
        panic!("the settings of the test broker are not valid: {}", errors.join("; "))
    });
    assert!(loaded.unknown.is_empty(), "the broker has no settings {:?}", loaded.unknown);
    loaded.config
}

/// Serves until `stopped` is dropped by the other side.
fn run(
    config: BrokerConfig,
    started: &std::sync::mpsc::Sender<Result<SocketAddr, String>>,
    stopped: oneshot::Receiver<()>,
) {
    let runtime = match tokio::runtime::Runtime::new() {
        Ok(runtime) => runtime,
        Err(error) => return drop(started.send(Err(error.to_string()))),
    };
    runtime.block_on(async {
        match klog_startup::Broker::start(config, Os::real(), Loggers::default()).await {
            Ok(broker) => {
                let _ = started.send(Ok(broker.local_addrs()[0]));
                let _ = stopped.await;
                drop(broker);
            }
            Err(error) => drop(started.send(Err(with_causes(&error)))),
        }
    });
    runtime.shutdown_timeout(STOPS_WITHIN);
}
