//! Types docs/tutorial.md into a terminal, at free addresses and without pauses.
//! `tests/ci/pages/newcomer.rs` types it unchanged, at the pace of a person.

use std::fs;
use std::net::{TcpListener, TcpStream};
use std::process;

use harness::checkout;
use harness::toolkit::reader::Reader;
use harness::wait::until;

/// A node also listens 1000 ports higher. No other test uses this host.
fn free_peers() -> Vec<String> {
    let host = format!("127.78.{}.{}", process::id() / 250 % 250, process::id() % 250 + 1);
    let is_free =
        |port: &u16| [0, 1000].iter().all(|up| TcpListener::bind((&*host, port + up)).is_ok());
    (7100..7900).filter(is_free).take(3).map(|port| format!("{host}:{port}")).collect()
}

#[test]
fn tutorial_prints_what_it_shows() {
    let peers = free_peers();
    let first = &peers[0];
    let mut page = fs::read_to_string(checkout::root().join("docs/tutorial.md")).expect("the page");
    for (peer, port) in peers.iter().zip(9092..) {
        page = page.replace(&format!("localhost:{port}"), peer);
    }
    let page = page.replace("klog serve &>", &format!("klog serve --listen {first} &>"));
    // For ten seconds the node is only fenced.
    let page = page.replace("node 3 is offline", "node 3 is …");
    let mut reader = Reader::new(|shell| shell);
    reader.type_line(&format!("export KLOG_BOOTSTRAP_SERVERS={first}"));
    let blocks = reader.follow(&page, |line| {
        if line.starts_with("echo hello") {
            until("the broker listens", || TcpStream::connect(first).ok());
        }
    });
    assert!(blocks > 10, "only {blocks} blocks were found");
}
