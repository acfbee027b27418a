//! The client's promises, against klog's own broker in this process.

use klog::broker::{Broker, Loggers};
use klog::config::{BrokerConfig, Listener};
use klog::os::Os;

/// A broker on a free port, with data in a folder that goes with it.
async fn broker() -> (Broker, String, tempfile::TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let config = BrokerConfig {
        listeners: vec![Listener::plaintext("127.0.0.1", 0)],
        log_dirs: vec![folder.path().join("data")],
        ..BrokerConfig::default()
    };
    let broker = Broker::start(config, Os::real(), Loggers::default()).await.unwrap();
    let address = broker.local_addrs()[0].to_string();
    (broker, address, folder)
}

/// Each spec of a module against a broker of its own.
macro_rules! specs {
    ($from:ident: $($name:ident,)*) => {
        $(#[tokio::test(flavor = "multi_thread")]
        async fn $name() {
            let (broker, address, _folder) = broker().await;
            harness::specs::$from::$name(&address).await;
            broker.shutdown().await.unwrap();
        })*
    };
}

harness::client_specs!(specs);
harness::transaction_specs!(specs);

mod consumer_protocol {
    use harness::specs::consumer_protocol as specs;

    macro_rules! tests {
        ($($name:ident,)*) => {
            $(#[tokio::test(flavor = "multi_thread")]
            async fn $name() {
                specs::$name(klog::testing::Broker::start_with(&specs::SETTINGS).address()).await;
            })*
        };
    }

    harness::consumer_protocol_specs!(tests);
}
