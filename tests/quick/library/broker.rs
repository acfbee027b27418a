//! The broker in this process, and kcat through its socket.

use std::path::Path;

use klog::broker::{Broker, Loggers};
use klog::config::{BrokerConfig, Listener};
use klog::os::Os;

use harness::process::run;
use harness::wait::PATIENCE;

async fn start(folder: &Path) -> Broker {
    let config = BrokerConfig {
        listeners: vec![Listener::plaintext("127.0.0.1", 0)],
        log_dirs: vec![folder.into()],
        ..BrokerConfig::default()
    };
    Broker::start(config, Os::real(), Loggers::default()).await.unwrap()
}

fn kcat(address: &str, args: &[&str], input: &str) -> String {
    run(harness::kcat::command(address).args(args), input.as_bytes(), PATIENCE).text()
}

#[tokio::test(flavor = "multi_thread")]
async fn kcat_reads_its_records_after_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let broker = start(folder.path()).await;
    let address = broker.local_addrs()[0].to_string();
    let lines: String = (0..1000).map(|line| format!("line {line}\n")).collect();
    for codec in ["none", "gzip", "snappy", "lz4", "zstd"] {
        let topic = format!("events-{codec}");
        kcat(&address, &["-P", "-t", &topic, "-z", codec], &lines);
        assert_eq!(kcat(&address, &["-C", "-t", &topic, "-e", "-q"], ""), lines, "{codec}");
    }
    broker.shutdown().await.unwrap();
    assert!(folder.path().join(".kafka_cleanshutdown").exists());
    let broker = start(folder.path()).await;
    let address = broker.local_addrs()[0].to_string();
    assert_eq!(kcat(&address, &["-C", "-t", "events-zstd", "-e", "-q"], ""), lines);
    broker.shutdown().await.unwrap();
}

#[test]
fn test_broker_applies_settings_and_stops_when_dropped() {
    let settings = [("num.partitions", "3")];
    let (broker, other) =
        (klog::testing::Broker::start_with(&settings), klog::testing::Broker::start());
    let address = broker.address().to_owned();
    kcat(&address, &["-P", "-t", "events"], "hello\n");
    let listed = kcat(&address, &["-L", "-t", "events"], "");
    assert!(listed.contains("topic \"events\" with 3 partitions"), "{listed}");
    drop(broker);
    assert!(std::net::TcpStream::connect(&address).is_err());
    assert!(!kcat(other.address(), &["-L"], "").contains("events"));
}
