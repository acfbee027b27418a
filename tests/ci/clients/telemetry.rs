//! The metrics that real clients push appear on `/metrics` (KIP-714).

use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use crate::groups::classic::tool;
use crate::groups::share::klog;
use harness::broker::Broker;
use harness::peers::{java, python};
use harness::ports::free_address;
use harness::process::Running;
use harness::wait::until;

#[test]
fn metrics_of_java_and_librdkafka_reach_prometheus() {
    let metrics = free_address();
    let broker = Broker::klog(None, &[("klog.metrics.listener", &metrics)]);
    let subscribe = "--alter --name all --metrics org.apache.kafka. --interval 200";
    tool(&broker, "org.apache.kafka.tools.ClientMetricsCommand", subscribe).ok();
    assert!(klog(broker.address(), "cluster telemetry").contains("org.apache.kafka."));
    broker.create_topic("t", 1, &[]);
    let mut console = java();
    console.args(["org.apache.kafka.tools.consumer.ConsoleShareConsumer", "--topic", "t"]);
    console.args(["--bootstrap-server", broker.address(), "--command-property", "client.id=java"]);
    let mut share = python("share.py");
    share.args([broker.address(), "g", "t", "1"]);
    let _clients = [&mut console, &mut share].map(|command| Running::start(command, b""));
    until("both clients have pushed", || {
        let (mut http, mut page) = (TcpStream::connect(&metrics).unwrap(), String::new());
        http.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
        http.read_to_string(&mut page).unwrap();
        let has =
            |id| page.lines().any(|it| it.starts_with("kafka_client_consumer_") && it.contains(id));
        (has("client_id=\"java\"") && has("client_id=\"rdkafka\"")).then_some(())
    });
}
