//! `klog init`: a secured cluster in four commands.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;

use harness::checkout;
use harness::mirror::{Guarded, QUICK, assert_fails, command, json_lines, klog_in};
use harness::process::Running;
use harness::wait::{PATIENCE, until};

#[test]
fn four_commands_start_three_secured_nodes() {
    let home = tempfile::tempdir().expect("a folder");
    let klog = |line: &str| klog_in(home.path(), line, "");
    // A node also takes the ports 1000 and 2000 above its own, which other tests may be given.
    let host =
        format!("127.77.{}.{}", std::process::id() / 250 % 250, std::process::id() % 250 + 1);
    let is_free =
        |port: u16| [0, 1000, 2000].iter().all(|up| TcpListener::bind((&*host, port + up)).is_ok());
    let ports = (7100..7900).filter(|port| is_free(*port)).take(3);
    let peers: Vec<String> = ports.map(|port| format!("{host}:{port}")).collect();
    let page = fs::read_to_string(checkout::root().join("docs/setup.md")).expect("the page");
    let page = page.replace("localhost:9092,localhost:9093,localhost:9094", &peers.join(","));
    let commands = page.lines().filter_map(|line| line.strip_prefix("klog ")).collect::<Vec<_>>();
    klog(&format!("{} --name admin", commands[0])).output();
    // Renewed certificates work like the first ones.
    let old = fs::read(home.path().join("lab/node1/node.pem")).expect("a certificate");
    klog(&format!("init --peers {} --to lab --renew", peers[0])).output();
    assert_ne!(fs::read(home.path().join("lab/node1/node.pem")).expect("a certificate"), old);

    let nodes = [1, 2, 3].map(|node| {
        let mut serve = command(commands[node].trim_end_matches(" &"));
        serve.args(QUICK.map(|(key, value)| format!("--set={key}={value}")));
        Running::start(serve.current_dir(home.path()), b"")
    });
    nodes.iter().for_each(|node| node.wait_for_lines(1, PATIENCE));
    until("all three vote and are brokers", || {
        let quorum = klog("cluster quorum --profile admin --format json").text();
        let checked = json_lines(&klog("profiles check admin --timeout 1m --format json").text());
        (quorum.matches("observer").count() == 0
            && quorum.lines().count() == 3
            && checked[0]["brokers"] == 3)
            .then_some(())
    });
    assert_fails(klog(&format!("topics list -b {}", peers[0])), &["security.protocol"]);
    let (host, port) = peers[0].split_once(':').expect("a port");
    for above in [1000, 2000] {
        let port = port.parse::<u16>().expect("a port") + above;
        let tls = "-X security.protocol=SSL -X ssl.ca.location=lab/ca.pem";
        assert_fails(klog(&format!("topics list -b {host}:{port} {tls}")), &["certificate"]);
    }
    klog_in(home.path(), "users create eve --profile admin", "eve").output();
    Guarded::new(home.path(), "SCRAM-SHA-512").assert_mirror_needs_few_rights();
}

#[test]
fn secrets_are_private_and_nothing_is_overwritten() {
    let home = tempfile::tempdir().expect("a folder");
    let klog = |line: &str| klog_in(home.path(), line, "");
    let init = "init --peers a.example,b.example:9093,[2001:db8::1] --format json --to";
    klog(&format!("{init} prod --dry-run")).output();
    assert_eq!(fs::read_dir(home.path()).expect("the folder").count(), 0);

    let files = json_lines(&klog(&format!("{init} prod")).text());
    assert_eq!(files.len(), 2 + 3 * 3 + 2);
    for file in files {
        let path = home.path().join(file["file"].as_str().expect("a path"));
        let text = fs::read_to_string(&path).expect("the file");
        let is_secret = text.contains("PRIVATE KEY") || text.contains("jaas");
        let mode = fs::metadata(&path).expect("the file").permissions().mode() & 0o777;
        assert_eq!(
            (file["secret"] == true, is_secret && mode != 0o600),
            (is_secret, false),
            "{file}"
        );
    }
    for node in 1..=3 {
        let files = format!(
            "--set ssl.keystore.location=prod/node{node}/node.pem \
             --set ssl.truststore.location=prod/ca.pem"
        );
        klog(&format!("serve --check --config prod/node{node}/klog.yaml --data-dir data {files}"))
            .output();
    }
    assert_fails(klog(&format!("{init} prod")), &["prod is not empty"]);
    assert_fails(klog(&format!("{init} other/prod")), &["profile prod exists already"]);
    assert!(!home.path().join("other").exists());
    assert_fails(
        klog("init --peers b.example --to prod --renew"),
        &["not the certificate of b.example"],
    );
}

#[test]
fn peers_that_cannot_form_a_cluster_are_refused() {
    let home = tempfile::tempdir().expect("a folder");
    for (peers, cause) in [
        ("a,b,a", "two nodes would listen on a:9092"),
        ("a:9092,a:10092", "two nodes would listen on a:10092"),
        ("a,localhost", "cannot reach localhost:9092"),
        ("0.0.0.0", "no address that clients can connect to"),
        ("a:65000", "not between 1 and 63535"),
    ] {
        assert_fails(klog_in(home.path(), &format!("init --to new --peers {peers}"), ""), &[cause]);
    }
    assert_eq!(fs::read_dir(home.path()).expect("the folder").count(), 0);
}

#[test]
fn added_node_gets_files_of_the_same_cluster() {
    let home = tempfile::tempdir().expect("a folder");
    let klog = |line: &str| klog_in(home.path(), line, "").output();
    let read = |file| fs::read_to_string(home.path().join("prod").join(file)).expect("the file");
    klog("init --peers a.example,b.example,c.example --to prod");
    let kept = ["ca.pem", "node1/node.pem"].map(read);
    klog("init --add d.example --to prod");
    assert_eq!(["ca.pem", "node1/node.pem"].map(read), kept);
    assert!(read("node4/klog.yaml").contains("d.example"));
    let first = read("node4/node.pem");
    klog("init --renew --to prod");
    assert_ne!(read("node4/node.pem"), first);
}
