//! Several listeners: each response names the advertised address of the listener that its request
//! came through.

use std::fs;
use std::net::TcpStream;

use klog::wire::describe_cluster::DescribeClusterRequest;
use klog::wire::find_coordinator::FindCoordinatorRequest;
use klog::wire::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponse};
use tempfile::TempDir;

use harness::checkout;
use harness::node_process::NodeProcess;
use harness::peers;
use harness::ports::free_address;
use harness::raw::Raw;
use harness::wait::{ensure, until};

const LISTENER_NOT_FOUND: i16 = 72;

/// A broker with custom listeners.
struct Node {
    process: NodeProcess,
    _home: TempDir,
}

impl Node {
    fn is_kafka() -> bool {
        std::env::var("KLOG_TEST_BROKER").as_deref() == Ok("kafka")
    }

    /// Starts the broker under test, and waits until `address` accepts connections.
    fn start(listeners: &str, advertised: &str, address: &str) -> Node {
        let home = TempDir::new().expect("a temporary folder can be made");
        let controller = free_address();
        let file = home.path().join("server.properties");
        let properties = format!(
            "process.roles=broker,controller\nnode.id=1\nlisteners={listeners},CONTROLLER://{controller}\n\
             advertised.listeners={advertised}\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.bootstrap.servers={controller}\ninter.broker.listener.name=IN\n\
             listener.security.protocol.map=IN:PLAINTEXT,OUT:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
             offsets.topic.replication.factor=1\noffsets.topic.num.partitions=1\nlog.dirs={}\n{}",
            home.path().join("data").display(),
            // Apache Kafka has no such setting.
            if Node::is_kafka() { "" } else { "klog.allow.anonymous.listeners=true\n" },
        );
        fs::write(&file, properties).expect("can be written");
        let mut command = match Node::is_kafka() {
            false => {
                let mut klog = checkout::klog();
                klog.args(["serve", "--config"]).arg(&file);
                klog
            }
            true => {
                let mut format = peers::java();
                format.args(["kafka.tools.StorageTool", "format", "--standalone"]);
                format.args(["--cluster-id", "a2xvZy1pbnRlcm9wLXRlc3", "--config"]).arg(&file);
                assert!(format.output().expect("java runs").status.success());
                let mut kafka = peers::java();
                kafka.arg("kafka.Kafka").arg(&file);
                kafka
            }
        };
        let mut process = NodeProcess::logging(&mut command, &home.path().join("log"));
        process.until_listening(address);
        Node { process, _home: home }
    }
}

fn ports<const N: usize>() -> [String; N] {
    std::array::from_fn(|_| free_address().rsplit(':').next().expect("a port").to_owned())
}

fn metadata(raw: &mut Raw, topic: &str) -> MetadataResponse {
    let topic = MetadataRequestTopic { name: Some(topic.into()), ..Default::default() };
    raw.call(12, &MetadataRequest { topics: Some(vec![topic]), ..Default::default() })
}

/// Every broker address that a client at `address` gets, as `host:port`.
fn addresses_for(address: &str) -> Vec<String> {
    let mut raw = Raw::connect(address);
    raw.make_topic("t");
    let mut named = Vec::new();
    let brokers = metadata(&mut raw, "t").brokers;
    named.extend(brokers.iter().map(|broker| format!("{}:{}", broker.host, broker.port)));
    let cluster = raw.call(1, &DescribeClusterRequest::default());
    named.extend(cluster.brokers.iter().map(|broker| format!("{}:{}", broker.host, broker.port)));
    for version in [2, 4] {
        let (key, coordinator_keys) = match version {
            2 => ("group".into(), vec![]),
            _ => ("".into(), vec!["group".into()]),
        };
        let find = FindCoordinatorRequest { key, coordinator_keys, ..Default::default() };
        named.push(until("a coordinator is found", || {
            let found = raw.call(version, &find);
            let (code, host, port) = match found.coordinators.first() {
                Some(first) => (first.error_code, &first.host, first.port),
                None => (found.error_code, &found.host, found.port),
            };
            ensure(code == 0, code).map(|()| format!("{host}:{port}"))
        }));
    }
    named
}

#[test]
fn listener_names_its_own_advertised_address() {
    let [a, b] = ports();
    let _node = Node::start(
        &format!("IN://127.0.0.1:{a},OUT://127.0.0.1:{b}"),
        &format!("IN://127.0.0.1:{a},OUT://localhost:{b}"),
        &format!("127.0.0.1:{b}"),
    );
    assert_eq!(
        addresses_for(&format!("127.0.0.1:{a}")),
        [(); 4].map(|()| format!("127.0.0.1:{a}"))
    );
    assert_eq!(
        addresses_for(&format!("127.0.0.1:{b}")),
        [(); 4].map(|()| format!("localhost:{b}"))
    );
}

#[test]
fn listener_at_all_addresses_accepts_both_families() {
    let [a, b] = ports();
    let _node = Node::start(
        &format!("IN://0.0.0.0:{a},OUT://:{b}"),
        &format!("IN://127.0.0.1:{a},OUT://127.0.0.1:{b}"),
        &format!("127.0.0.1:{b}"),
    );
    let hosts = ["127.0.0.1", "[::1]"];
    let has_ipv6 = std::net::TcpListener::bind("[::1]:0").is_ok();
    for host in &hosts[..if has_ipv6 { 2 } else { 1 }] {
        for port in [&a, &b] {
            // Kafka opens one listener after the other.
            until(&format!("{host}:{port} is open"), || {
                TcpStream::connect(format!("{host}:{port}"))
            });
        }
    }
}

#[test]
fn listener_without_an_advertised_address_names_no_broker() {
    let [a, b] = ports();
    let node = Node::start(
        &format!("IN://127.0.0.1:{a},OUT://0.0.0.0:{b}"),
        &format!("IN://127.0.0.1:{a}"),
        &format!("127.0.0.1:{b}"),
    );
    Raw::connect(&format!("127.0.0.1:{a}")).make_topic("t");
    let answer = metadata(&mut Raw::connect(&format!("127.0.0.1:{b}")), "t");
    assert!(answer.brokers.is_empty(), "{answer:?}");
    let partition = &answer.topics[0].partitions[0];
    assert_eq!((partition.error_code, partition.leader_id), (LISTENER_NOT_FOUND, -1));
    let says_so = node.process.log().contains("advertised.listeners has no address for it");
    assert!(Node::is_kafka() || says_so, "{}", node.process.log());
}
