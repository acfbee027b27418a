//! One user of the registry's listener takes nothing from the others.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

use super::guarded_node::GuardedNode;
use harness::registry::{LISTENER_KEY, RegistryNode};

const REGISTER: &str = "POST /subjects/news-value/versions";

fn start() -> (GuardedNode, String) {
    let address = harness::ports::free_address();
    (GuardedNode::start(&format!("{LISTENER_KEY}={address}")), address)
}

fn send(address: &str, text: &str) -> TcpStream {
    let mut stream = TcpStream::connect(address).unwrap();
    // Less than the time of an idle connection with a login.
    stream.set_read_timeout(Some(Duration::from_secs(50))).unwrap();
    stream.write_all(text.as_bytes()).unwrap();
    stream
}

fn head(user: &str, line: &str, length: usize) -> String {
    let login = STANDARD.encode(format!("{user}:{user}"));
    format!("{line} HTTP/1.1\r\nAuthorization: Basic {login}\r\nContent-Length: {length}\r\n\r\n")
}

fn status(mut stream: &TcpStream) -> u16 {
    let mut start = [0; 12];
    stream.read_exact(&mut start).unwrap();
    str::from_utf8(&start[9..]).unwrap().parse().unwrap()
}

fn register(address: &str, user: &str, bytes: usize) -> u16 {
    let schema = json!({"type": "record", "name": "R", "doc": "x".repeat(bytes), "fields": []});
    let body = json!({"schema": schema.to_string()}).to_string();
    status(&send(address, &(head(user, REGISTER, body.len()) + &body)))
}

#[test]
fn stalled_connections_hold_only_their_users_part() {
    let (node, at) = start();
    let strangers = ["", "GET /subjects HTTP/1.1\r\n\r\n"].map(|text| send(&at, text));
    let unfinished = || send(&at, &(head("eve", REGISTER, 12_000_000) + &" ".repeat(70_000)));
    assert_eq!(status(&unfinished()), 403);
    node.klog("admin", "acls create --allow User:eve --do write --on topic:news").text();
    let _unfinished = [(); 20].map(|()| unfinished());
    for version in 0..6 {
        assert_eq!(register(&at, "admin", 2_000_000 + version), 200);
    }
    let list = |user| send(&at, &head(user, "GET /schemas", 0));
    let unread = [(); 4].map(|()| list("eve"));
    assert_eq!(unread.iter().filter(|it| status(it) == 429).count(), 2);
    assert_eq!(status(&list("admin")), 200);
    drop(unread);
    assert_eq!(status(&list("eve")), 200);
    for mut stranger in strangers {
        stranger.set_read_timeout(Some(Duration::from_secs(10))).unwrap();
        stranger.read_to_end(&mut Vec::new()).expect("the time for the login is over");
    }
}

#[test]
fn topic_is_not_created_without_rights_or_over_the_trash() {
    let (node, at) = start();
    assert_eq!(register(&at, "eve", 1), 403);
    node.klog("admin", "acls create --allow User:eve --do write --on topic:news").text();
    assert_eq!(status(&send(&at, &head("eve", "GET /subjects", 0))), 200);
    assert!(!node.klog("admin", "topics describe _schemas").ok);
    assert_eq!(register(&at, "eve", 1), 200);
    let topic_names = vec!["_schemas".into()];
    node.client("admin").call(
        5,
        &klog::wire::delete_topics::DeleteTopicsRequest { topic_names, ..Default::default() },
    );
    assert_eq!(register(&at, "admin", 2), 500);
    node.klog("admin", "topics undelete _schemas").text();
    assert_eq!(status(&send(&at, &head("admin", "GET /subjects/news-value/versions/1", 0))), 200);
}

#[test]
fn web_pages_cannot_use_an_open_registry() {
    let node = RegistryNode::start();
    let post =
        |headers| status(&send(&node.address, &format!("POST / HTTP/1.1\r\n{headers}\r\n\r\n")));
    assert_eq!(post("Content-Type: text/json"), 415);
    assert_eq!(post("User-Agent: Mozilla/5.0\r\nHost: page.example"), 403);
    assert_eq!(post("User-Agent: Mozilla/5.0\r\nHost: localhost:8081"), 200);
}
