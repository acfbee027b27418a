//! `localhost` means 127.0.0.1 and ::1 for every port of `klog serve`, whatever the hosts file says.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};

use harness::ports::free_address;
use harness::process::Running;
use harness::server::{Server, klog, klog_assert, stderr};
use harness::wait::PATIENCE;

fn port_of(address: &str) -> u16 {
    address.rsplit_once(':').and_then(|(_, port)| port.parse().ok()).expect("a port")
}

/// The loopback addresses that this machine has, with IPv4 first.
fn loopbacks(port: u16) -> Vec<String> {
    let hosts = ["127.0.0.1", "[::1]"].into_iter();
    let hosts = hosts.filter(|host| TcpListener::bind(format!("{host}:0")).is_ok());
    hosts.map(|host| format!("{host}:{port}")).collect()
}

#[test]
fn broker_metrics_and_registry_have_both_families() {
    let data = tempfile::tempdir().expect("a folder");
    let [broker, metrics, registry] = [(); 3].map(|()| port_of(&free_address()));
    let options = [
        "--set",
        &format!("klog.metrics.listener=localhost:{metrics}"),
        "--registry",
        &format!("localhost:{registry}"),
    ];
    let _server = Server::start_at_with(data.path(), &format!("localhost:{broker}"), &options);
    for address in loopbacks(broker) {
        klog_assert(["topics", "list", "-b", &address]).assert().success();
    }
    for (port, path) in [(metrics, "/metrics"), (registry, "/schemas/types")] {
        for address in loopbacks(port) {
            let mut stream = TcpStream::connect(&address).expect(&address);
            write!(stream, "GET {path} HTTP/1.0\r\nHost: localhost\r\n\r\n").expect("it is open");
            let mut response = String::new();
            stream.read_to_string(&mut response).expect("a response");
            assert!(response.contains(" 200 "), "{address}: {response}");
        }
    }
}

#[test]
fn program_on_either_address_stops_the_start() {
    let data = tempfile::tempdir().expect("a folder");
    let port = port_of(&free_address());
    for address in loopbacks(port) {
        let _other = TcpListener::bind(&address).expect("the port is free");
        let mut serve = klog_assert(["serve", "--listen", &format!("localhost:{port}")]);
        let said = stderr(&serve.arg("--data-dir").arg(data.path()).assert().code(1));
        assert!(said.contains(&format!("cannot listen on {address}")), "{said}");
        assert!(said.contains("hint: ") && said.contains("--listen"), "{said}");
    }
}

#[test]
fn cluster_has_both_families_and_advertises_ipv4() {
    let home = tempfile::tempdir().expect("a folder");
    let file = home.path().join("klog.yaml");
    fs::write(&file, "num.partitions: 2\n").expect("it can be written");
    for (folder, config) in [("plain", None), ("configured", Some(&file))] {
        let mut serve = klog();
        serve.args(["serve", "--cluster", "1", "--base-port", "0"]).args(config);
        let cluster = Running::start(serve.arg("--data-dir").arg(home.path().join(folder)), b"");
        cluster.wait_for_lines(1, PATIENCE);
        let line = cluster.lines().remove(0);
        let port = port_of(&line);
        assert_eq!(line, format!("listening on 127.0.0.1:{port}"));
        for address in loopbacks(port) {
            let mut nodes = klog_assert(["cluster", "--format", "json", "-b", &address]);
            let nodes = String::from_utf8(nodes.output().expect("it runs").stdout).expect("text");
            assert!(nodes.contains(&format!(r#""address":"127.0.0.1:{port}""#)), "{nodes}");
        }
        cluster.stop(PATIENCE).output();
    }
}
