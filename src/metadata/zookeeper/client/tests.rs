//! Each test plays the server, on loopback.

use bytes::BytesMut;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use super::jute::MAX_FRAME_BYTES;
use super::session::PING_XID;
use super::*;

const SESSION_ID: i64 = 77;
const ZXID: i64 = 9;
const LONG_MS: i32 = 60_000;
const SHORT_MS: i32 = 900;

struct MockServer(TcpListener);

/// The server's end of a connection.
struct Peer {
    stream: TcpStream,
    received: BytesMut,
}

fn fields() -> Fields {
    Fields::default()
}

impl MockServer {
    async fn start() -> MockServer {
        MockServer(TcpListener::bind("127.0.0.1:0").await.expect("a free port"))
    }

    fn address(&self) -> String {
        self.0.local_addr().expect("bound").to_string()
    }

    async fn accept(&self) -> Peer {
        Peer { stream: self.0.accept().await.expect("a client").0, received: BytesMut::new() }
    }

    /// Also returns the zxid, the session id and the password that the client sent.
    async fn grant(&self, timeout_ms: i32) -> (Peer, (i64, i64, Vec<u8>)) {
        let mut peer = self.accept().await;
        let mut request = peer.frame().await;
        assert_eq!(request.int(), Ok(0));
        let (zxid, _timeout) = (request.long().expect("a zxid"), request.int());
        let (id, password) = (request.long().expect("an id"), request.sized().expect("a password"));
        let granted = if timeout_ms > 0 { SESSION_ID } else { 0 };
        peer.write(&fields().int(0).int(timeout_ms).long(granted).sized(b"secret").into_frame())
            .await;
        (peer, (zxid, id, password.to_vec()))
    }

    /// `more` follows this server's address in `zookeeper.connect`.
    async fn session(&self, more: &str, timeout_ms: i32) -> (ZooKeeperClient, Peer) {
        let address = self.address() + more;
        let (client, (peer, _)) = tokio::join!(connect(&address), self.grant(timeout_ms));
        (client.expect("connected"), peer)
    }
}

impl Peer {
    async fn write(&mut self, bytes: &[u8]) {
        self.stream.write_all(bytes).await.expect("the client reads");
    }

    async fn frame(&mut self) -> Frame {
        loop {
            if let Some(frame) = Frame::split(&mut self.received).expect("a valid length") {
                return frame;
            }
            assert_ne!(self.stream.read_buf(&mut self.received).await.expect("readable"), 0);
        }
    }

    /// Checks the next call, and returns its xid.
    async fn expect(&mut self, op_code: i32, path: &str) -> i32 {
        let mut request = self.frame().await;
        let xid = request.int().expect("an xid");
        assert_eq!(request.int(), Ok(op_code));
        assert_eq!(request.sized().expect("a path"), path);
        xid
    }

    async fn respond(&mut self, xid: i32, code: i32, response: Fields) {
        self.write(&fields().int(xid).long(ZXID).int(code).then(&response).into_frame()).await;
    }
}

async fn connect(address: &str) -> Result<ZooKeeperClient, CallError> {
    let timeout = Duration::from_secs(60);
    ZooKeeperClient::connect(&Ensemble::new(address), timeout, Patience::OneRound).await
}

#[test]
fn servers_are_parsed_as_kafka_writes_them() {
    for (text, host, port) in
        [("a", "a", 2181), ("a:1", "a", 1), ("[::1]", "::1", 2181), ("[::1]:2", "::1", 2)]
    {
        assert_eq!(host_and_port(text), Some((host.to_owned(), port)));
    }
    for text in ["", ":1", "a:0", "a:b", "a:65536", "[::1", "[::1]2"] {
        assert_eq!(host_and_port(text), None, "{text}");
    }
}

#[tokio::test]
async fn calls_are_pipelined_below_the_chroot() {
    let server = MockServer::start().await;
    let (client, mut peer) = server.session("/kafka/", LONG_MS).await;
    let (data, children, deleted) =
        (client.get_data("/a"), client.get_children("/b"), client.delete("/c"));
    let first = peer.expect(4, "/kafka/a").await;
    let (second, third) = (peer.expect(8, "/kafka/b").await, peer.expect(2, "/kafka/c").await);
    peer.respond(first, 0, fields().int(-1).long(1).long(2).long(3).long(4).int(5)).await;
    peer.respond(PING_XID, 0, fields()).await;
    peer.respond(second, 0, fields().int(2).sized(b"x").sized(b"y")).await;
    peer.respond(third, -111, fields()).await;
    assert_eq!(data.await.map(|znode| (znode.data, znode.version)), Ok((vec![], 5)));
    assert_eq!(children.await, Ok(vec!["x".to_owned(), "y".to_owned()]));
    let refused = deleted.await.expect_err("not empty").to_string();
    assert_eq!(refused, "the znode has children (error code -111)");
}

#[tokio::test]
async fn missing_parents_are_created_only_below_the_chroot() {
    let server = MockServer::start().await;
    let (client, mut peer) = server.session("/k", LONG_MS).await;
    let serve = async {
        let created = [("/k/a/b/c", -101), ("/k/a/b", -110), ("/k/a/b/c", 0)];
        for (path, code) in created.into_iter().chain([("/k/d/e", -101), ("/k/d", -101)]) {
            let xid = peer.expect(1, path).await;
            peer.respond(xid, code, fields()).await;
        }
    };
    let create = async {
        assert_eq!(client.create_with_parents("/a/b/c").await, Ok(()));
        assert_eq!(client.create_with_parents("/d/e").await, Err(CallError::NoNode));
    };
    tokio::join!(serve, create);
}

#[tokio::test]
async fn server_of_another_protocol_is_skipped() {
    let (first, second) = (MockServer::start().await, MockServer::start().await);
    let babble = async || first.accept().await.write(b"HTTP/1.1 400 Bad Request\r\n").await;
    let (alone, both) = (first.address(), format!("{}, {}", first.address(), second.address()));
    assert_eq!(tokio::join!(connect(&alone), babble()).0.err(), Some(CallError::Unreachable));
    assert!(tokio::join!(connect(&both), babble(), second.grant(LONG_MS)).0.is_ok());
}

#[tokio::test]
async fn session_moves_to_the_next_server() {
    let (first, second) = (MockServer::start().await, MockServer::start().await);
    let (client, mut peer) = first.session(&format!(",{}", second.address()), LONG_MS).await;
    let (answered, in_flight) = (client.delete("/a"), client.delete("/b"));
    let xid = peer.expect(2, "/a").await;
    peer.respond(xid, 0, fields()).await;
    assert_eq!(answered.await, Ok(()));
    drop(peer);
    assert_eq!(in_flight.await, Err(CallError::ConnectionLoss));

    let queued = client.set_data("/c", b"");
    let (mut peer, sent) = second.grant(LONG_MS).await;
    assert_eq!(sent, (ZXID, SESSION_ID, b"secret".to_vec()));
    let xid = peer.expect(5, "/c").await;
    peer.respond(xid, 0, fields()).await;
    assert_eq!(queued.await, Ok(()));
}

#[tokio::test]
async fn session_ends_when_the_server_has_expired_it() {
    let server = MockServer::start().await;
    let (client, peer) = server.session("", LONG_MS).await;
    drop(peer);
    let _refusal = server.grant(0).await;
    client.ended().await;
    assert_eq!(client.delete("/a").await, Err(CallError::SessionExpired));
}

#[tokio::test]
async fn session_pings_and_ends_when_the_server_is_silent() {
    let server = MockServer::start().await;
    let (client, mut peer) = server.session("", SHORT_MS).await;
    let mut ping = peer.frame().await;
    assert_eq!((ping.int(), ping.int()), (Ok(-2), Ok(11)));
    client.ended().await;
}

#[tokio::test]
async fn demand_for_a_login_ends_the_session() {
    let server = MockServer::start().await;
    let (client, mut peer) = server.session("", LONG_MS).await;
    let deleted = client.delete("/a");
    let xid = peer.expect(2, "/a").await;
    peer.respond(xid, -124, fields()).await;
    assert_eq!(deleted.await, Err(CallError::AuthFailed));
    client.ended().await;
}

#[tokio::test]
async fn dropped_client_closes_its_session() {
    let server = MockServer::start().await;
    let (client, mut peer) = server.session("", LONG_MS).await;
    drop(client);
    let mut request = peer.frame().await;
    assert_eq!((request.int(), request.int()), (Ok(1), Ok(-11)));
}

#[tokio::test]
async fn malformed_response_fails_the_call() {
    let header = |xid| fields().int(xid).long(ZXID).int(0);
    let bytes = MAX_FRAME_BYTES + 1;
    for (response, error) in [
        ((bytes as u32).to_be_bytes().to_vec(), CallError::TooLarge { bytes }),
        (vec![0xff; 4], CallError::Malformed),
        (fields().int(1).into_frame(), CallError::Malformed),
        (header(2).int(0).into_frame(), CallError::Malformed),
        (header(1).int(i32::MAX).into_frame(), CallError::Malformed),
        (header(1).int(1).int(5).into_frame(), CallError::Malformed),
        (header(1).int(1).int(-2).into_frame(), CallError::Malformed),
        (header(1).int(1).sized(b"\xff").into_frame(), CallError::Malformed),
    ] {
        let server = MockServer::start().await;
        let (client, mut peer) = server.session("", LONG_MS).await;
        let children = client.get_children("/a");
        peer.expect(8, "/a").await;
        peer.write(&response).await;
        assert_eq!(children.await, Err(error), "{response:?}");
    }
}
